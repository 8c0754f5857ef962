"""What holds a federation up now, or waits for somebody, as sentences with remedies.

Health, metrics, the dashboard and `ledgerfed status` all show what `concerns_in` returns.
"""

from __future__ import annotations

import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from pathlib import Path
from shutil import disk_usage
from typing import Any, Final

from ledgerfed.display.remedies import in_study
from ledgerfed.display.shell import shell_words
from ledgerfed.display.wording import Wording, join
from ledgerfed.errors import RESTORE, LedgerFedError
from ledgerfed.membership.ballot_box import in_words, open_motions
from ledgerfed.membership.consent import open_offers
from ledgerfed.membership.federation_file import ANNOUNCED, FOUNDED, read_federation_file
from ledgerfed.membership.studies.policy import read_policy
from ledgerfed.membership.studies.waiting import HOUR, Awaits, Wait
from ledgerfed.node.runtime.chain.lacking_rounds import (
    host_of,
    invalid_block_in_words,
    lack_in_words,
    remedy_for_invalid_block,
    remedy_for_lack,
)
from ledgerfed.node.runtime.chain.watch import ChainSight
from ledgerfed.node.runtime.health.spare_machines import failing_validators
from ledgerfed.node.runtime.health.standing import (
    Abort,
    Attends,
    LedgerSummary,
    NodeSight,
    RosterSummary,
    Turnout,
    read_sight,
)
from ledgerfed.node.runtime.health.turnout import are_too_many_held, failed_rounds, lacking_since, sitting_out
from ledgerfed.node.runtime.refusal import refusal_to_train
from ledgerfed.node.runtime.studies.choosing import is_bare
from ledgerfed.node.runtime.studies.condition import StudyState, study_condition
from ledgerfed.node.runtime.studies.overview import (
    DAMAGED,
    Part,
    StudySummary,
    awaited_in_words,
    study_overview,
    summary_named,
    way_out_in_words,
)
from ledgerfed.node.runtime.studies.running.lost_contract import is_contract_lost, remedy_for_lost_contract
from ledgerfed.node.runtime.studies.running.start_failure import start_failure
from ledgerfed.protocol.quorum import at_least, sealing_quorum
from ledgerfed.protocol.replay.words import Names, namer
from ledgerfed.store.chain_place import read_host_wait
from ledgerfed.store.drift_note import read_drift_note
from ledgerfed.store.final_rounds import certificates_among, read_final_rounds
from ledgerfed.store.mail_state import read_state
from ledgerfed.store.names import read_names
from ledgerfed.store.port_note import read_port_note
from ledgerfed.store.site_setup import has_setup
from ledgerfed.store.study_folders import consortium_home, is_study, study_folders
from ledgerfed.store.validator_sight import read_validator_sight
from ledgerfed.transport import peers_note
from ledgerfed.transport.certificate import Certificate
from ledgerfed.version import OLDEST_PEER, numbers_of

NODE_STOPPED, CHAIN_AWAY, QUORUM_MISSING = "node-stopped", "chain-away", "quorum-missing"
RULES_MISSING, CHANGE_WAITS, DISK_FULL = "rules-missing", "change-waits", "disk-full"
TOO_FEW_UPDATES, ROUNDS_ABORT, MEMBERS_SIT_OUT = "too-few-updates", "rounds-abort", "members-sit-out"
NODE_SITS_OUT, DATA_UNREADABLE, TERMS_CHANGED = "node-sits-out", "data-unreadable", "terms-changed"
STUDY_FAILS, STUDY_HELD_UP, STUDY_WAITS = "study-fails", "study-held-up", "study-waits"
LINK_FAILS, STUDY_UNSTARTED = "link-fails", "study-unstarted"
POLICY_DAMAGED, MAIL_FAILS = "policy-damaged", "mail-fails"
CERTIFICATE_EXPIRES, MEMBERS_UNHEARD = "certificate-expires", "members-unheard"
MEMBERS_OUTDATED = "members-outdated"
MODEL_DRIFTS, DRIFT_UNMEASURED = "model-drifts", "drift-unmeasured"
INVALID_BLOCK, ROUNDS_LACKING, HOST_WAITS = "invalid-block", "rounds-lacking", "host-waits"
HOST_WAIT_SECONDS: Final = 30
"""A host that waits notes that down every few seconds; after so long without, it has ended."""
RENEWAL_SECONDS: Final = 14 * 86_400
"""So long before its end a certificate is a concern."""
FAILED_IN_A_ROW: Final = 2
"""One round may fail by accident; so many in a row stop the federation."""
STARTING_SECONDS: Final = 20
"""So long the deployment of a study is no concern."""
FULL_BYTES: Final = 1 << 18
"""With less room than this, the documents of a round do not fit."""
TITLES: Final = {
    DISK_FULL: "The disk of this directory is full.",
    NODE_STOPPED: "This member's node does not run.",
    INVALID_BLOCK: "The chain's host has handed out an invalid block, so this member's node signs nothing.",
    ROUNDS_LACKING: "The chain lacks rounds or decisions that this site has seen, so its node signs nothing.",
    HOST_WAITS: "This member's node waits for the others' copies before it runs the chain.",
    CHAIN_AWAY: "The chain does not answer, or makes no blocks.",
    CERTIFICATE_EXPIRES: "The certificate of this node's port expires soon, has expired, or cannot be used.",
    LINK_FAILS: "This member's node cannot link to another node or a relay.",
    QUORUM_MISSING: "Too few members are heard to certify a round.",
    MEMBERS_UNHEARD: "This member's node does not hear all members.",
    MEMBERS_OUTDATED: "Members must upgrade ledgerfed.",
    RULES_MISSING: "This member's node cannot follow the rules in force.",
    TERMS_CHANGED: "New terms disclose more than this member has accepted.",
    POLICY_DAMAGED: "This site's policy cannot be read.",
    MAIL_FAILS: "This site's mail does not go out.",
    TOO_FEW_UPDATES: "Too few members send an update for a round to be certified.",
    ROUNDS_ABORT: "Rounds were given up since the last certified one.",
    MEMBERS_SIT_OUT: "Members send no update.",
    NODE_SITS_OUT: "This member sends no update.",
    DATA_UNREADABLE: "This member's node cannot read its data, and goes on with what it read before.",
    MODEL_DRIFTS: "The certified risk model has drifted on this member's later outcomes.",
    DRIFT_UNMEASURED: "This member's node cannot measure the drift of the certified risk model.",
    CHANGE_WAITS: "A change of members or rules waits.",
    STUDY_FAILS: "A study fails at this site.",
    STUDY_HELD_UP: "A study certifies no rounds.",
    STUDY_WAITS: "A proposed study waits for this site's answer.",
    STUDY_UNSTARTED: "A proposed study cannot start.",
}
"""Each kind of concern in a sentence that names nobody."""
_ABSENCES: Final = {
    Attends.HELD: "the node holds its update back",
    Attends.RESTORED: "restored from a backup, and silent in this round",
    Attends.SPENT: "restored from a backup, so earlier values count as spent",
    Attends.OLD_DATA: "the node cannot read its data, and so has no new observations",
    Attends.WAITING: "no new batch",
}
_FAILURES: Final = {
    "open": "too few updates came for a seal",
    "sealed": "too few of the committee scored in time",
    "scored": "too few of the committee signed the same result in time",
    "disputed": "a dispute left too few on the committee",
}
_OF_ROUNDS: Final = (QUORUM_MISSING, TOO_FEW_UPDATES, ROUNDS_ABORT, MEMBERS_SIT_OUT, NODE_SITS_OUT)
"""These concern neither a consortium without a root study nor retired rules, which have no rounds."""
_OF_OTHERS: Final = (
    QUORUM_MISSING,
    MEMBERS_UNHEARD,
    TOO_FEW_UPDATES,
    MEMBERS_SIT_OUT,
    STUDY_HELD_UP,
    STUDY_UNSTARTED,
)
"""These are not told while the chain is away: its host also passes the members' messages on."""
_ENDED: Final = (StudyState.ELSEWHERE, StudyState.LEFT, StudyState.CLOSED)
_ASK_THEM: Final = "`ledgerfed status` on a member's own machine gives its reason and the remedy."
_WHO_RUNS_IT: Final = "`status` without --study says who runs it, and what to do if that machine is lost."
_OWN_LINE: Final = "This node hears nobody, so first check this machine's own network connection."


@dataclass(frozen=True, slots=True)
class Concern:
    """Something that an operator should know: its `kind` for programs, `what` it is, and its `remedy`.

    One that `stops` keeps rounds from being certified, or this member out of them. It may name
    `members` and `rounds`, and hold `since` a Unix time.
    """

    kind: str
    what: str
    remedy: str
    stops: bool = False
    members: tuple[str, ...] = ()
    rounds: tuple[int, ...] = ()
    since: int | None = None


def concerns_in(
    home: Path,
    chain: ChainSight | None = None,
    standing: LedgerSummary | None = None,
    *,
    at_home: bool = True,
    with_studies: bool = True,
) -> tuple[Concern, ...]:
    """Return the concerns of a directory now, the worst first.

    `chain` and `standing` are what a server knows by itself, besides what the node has noted down. Why the
    member sits out concerns its data, so it is told only `at_home`. A node's directory `with_studies` also
    has the worst concern of each study.
    """
    if is_study(home):
        found = _of_study(home, chain, standing, _wait_of(home), at_home=at_home)
    else:
        found = _of_contract(home, chain, standing, at_home=at_home)
        if not any(one.kind in (QUORUM_MISSING, MEMBERS_UNHEARD) for one in found):  # these name them
            found += tuple(_unheard(home))
        found += tuple(_for_reader(one, at_home) for one in _of_retired_rules(home))
        found += tuple(_of_studies(home, at_home=at_home)) if with_studies else ()
        found += tuple(
            _for_reader(one, at_home) for one in (*_of_policy(home), *_of_certificate(home), *_of_mail(home))
        )
    found = _with_lost_blocks(consortium_home(home), found, at_home=at_home)
    for cause in [one for one in found if one.kind == CHAIN_AWAY]:
        found = tuple(one for one in found if not _follows_from(one, cause))
        if at_home:
            found = tuple(_with_validators(home, one) if one is cause else one for one in found)
    found = tuple(sorted(found, key=lambda one: (not one.stops, [*TITLES].index(one.kind))))
    if disk_usage(home).free >= FULL_BYTES:
        return found
    remedy = (
        "Keep all of ledgerfed's files; make room elsewhere or enlarge the disk, and start the node again."
    )
    return (Concern(DISK_FULL, TITLES[DISK_FULL], remedy, stops=True), *found)


def _with_lost_blocks(home: Path, found: tuple[Concern, ...], *, at_home: bool) -> tuple[Concern, ...]:
    """Add that the chain lacks blocks or has an invalid one, in place of what follows from that."""
    try:
        final, wait = read_final_rounds(home), read_host_wait(home)
    except LedgerFedError as error:
        unread = Concern(ROUNDS_LACKING, "The certified rounds cannot be checked.", f"{error}.", stops=True)
        return (_for_reader(unread, at_home), *found)
    consequences = {CHAIN_AWAY, *_OF_OTHERS}
    if wait is not None and abs(time.time() - wait.time) < HOST_WAIT_SECONDS:
        remedy = f"It is {wait.reason}"
        cause = Concern(HOST_WAITS, TITLES[HOST_WAITS], remedy, stops=True)
        consequences.add(NODE_STOPPED)  # it notes nothing else down before its chain runs
    elif final.invalid_block is not None and final.invalid_block.host == host_of(home):
        what = invalid_block_in_words(home, final.invalid_block)
        cause = Concern(INVALID_BLOCK, what, remedy_for_invalid_block(home), stops=True)
    elif lacking := final.lacking:
        rounds = tuple(sorted({certificate.round for certificate in certificates_among(lacking)}))
        what, remedy = lack_in_words(home, lacking), remedy_for_lack(home, lacking)
        cause = Concern(ROUNDS_LACKING, what, remedy, stops=True, rounds=rounds)
    else:
        return found
    return (_for_reader(cause, at_home), *(one for one in found if one.kind not in consequences))


def _with_validators(home: Path, chain_away: Concern) -> Concern:
    """Return the concern with the way past a lost host, or with the members' validators that fail."""
    sight, folder = read_validator_sight(home), consortium_home(home)
    if home == folder and (folder / FOUNDED).exists() and host_of(folder):
        moving = "If its host is lost, a quorum moves it with `ledgerfed chain move NAME`."
        return replace(chain_away, remedy=f"{chain_away.remedy} {moving}")
    if sight is None or not sight.validators or not (folder / FOUNDED).exists():
        return chain_away
    failing = failing_validators(sight, read_federation_file(folder / FOUNDED))
    if sealing_quorum(sight.validators).is_met(sight.running):
        failing.append("enough validators answer, so check that they reach each other (Besu: port 30303)")
    cause = "; ".join(failing)
    remedy = (
        "The chain needs two thirds of its validators, linked to each other. Start those that are "
        "missing, and their members' nodes; rounds then go on by themselves. QBFT's timeout doubles while it "
        "waits, so restart all validators if no block comes soon after that."
    )
    return replace(chain_away, what=f"{chain_away.what} {cause[0].upper()}{cause[1:]}.", remedy=remedy)


def _follows_from(concern: Concern, chain_away: Concern) -> bool:
    """Return whether a concern says only again that the chain's host is away."""
    failure = concern.what.partition(": ")[2].rstrip(".")
    is_same_link = concern.kind == LINK_FAILS and bool(failure) and failure in chain_away.what
    return is_same_link or concern.kind in _OF_OTHERS


def _of_study(
    folder: Path,
    chain: ChainSight | None,
    standing: LedgerSummary | None,
    wait: Wait | None,
    *,
    at_home: bool,
) -> tuple[Concern, ...]:
    """Return the concerns of one study, with remedies that name it; none once it has ended here."""
    condition, name = study_condition(folder), folder.resolve().name
    if condition.state in _ENDED:
        return ()
    found = _of_contract(folder, chain, standing, at_home=at_home)
    if condition.node_runs:
        found = tuple(one for one in found if one.kind != NODE_STOPPED)
    if condition.is_final:
        found = tuple(
            one for one in found if one.kind in (NODE_STOPPED, CHAIN_AWAY, MODEL_DRIFTS, DRIFT_UNMEASURED)
        )
    found = tuple(
        replace(one, remedy=f"{one.remedy} {_WHO_RUNS_IT}") if one.kind == CHAIN_AWAY else one
        for one in found
    )
    reason = condition.reason.rstrip(".")
    way_out = "" if wait is None or wait.awaits is Awaits.SITE else f"{way_out_in_words(wait)}."
    if wait is not None and wait.steps and at_home:
        way_out = wait.steps
        found = tuple(
            replace(one, remedy=way_out, members=one.members or wait.awaited, since=wait.since)
            if one.stops and one.kind in _OF_OTHERS
            else one
            for one in found
        )
    elif way_out:
        found = tuple(
            replace(one, remedy=_add_for_it(one.remedy, way_out))
            if one.stops and one.kind in _OF_OTHERS
            else one
            for one in found
        )
    if condition.state is StudyState.FAILED:
        remedy = (
            f"Mend that; the node tries again by itself. `ledgerfed study approve {name} TABLE` corrects "
            "where your files are."
        )
        if RESTORE in reason:  # the study's journal is damaged, which neither of those mends
            reason, remedy = _split_remedy(reason)
        if is_contract_lost(folder):  # all else follows from that
            found, remedy = (), remedy_for_lost_contract(name)
        found += (
            _for_reader(Concern(STUDY_FAILS, f"It fails here: {reason}.", remedy, stops=True), at_home),
        )
    elif condition.state is StudyState.PAUSED:
        remedy = f"Its results so far stay. {way_out}".strip()
        found = (Concern(STUDY_HELD_UP, f"It is paused: {reason}.", remedy, stops=True), *found)
    return tuple(
        replace(one, what=in_study(one.what, name), remedy=in_study(one.remedy, name)) for one in found
    )


def _add_for_it(remedy: str, command: str) -> str:
    """Return a remedy with a further sentence, which its plain form lacks."""
    if isinstance(remedy, Wording):
        return join(" ", [remedy, Wording(command, is_for_it=True)])
    return f"{remedy} {command}"


def _wait_of(folder: Path) -> Wait | None:
    with suppress(LedgerFedError):  # its condition has that error
        return summary_named(folder, folder.resolve().name).wait
    return None


def _of_studies(home: Path, *, at_home: bool) -> Iterator[Concern]:
    """Yield the worst of each study. Only one that fails here `stops`: the node and the others go on."""
    try:
        studies = study_overview(home) if study_folders(home) else ()
    except LedgerFedError as error:
        yield _for_reader(
            Concern(STUDY_FAILS, "The studies cannot be read.", f"{error}.", stops=True), at_home
        )
        return
    for study in (one for one in studies if not one.is_root):
        if (concern := _worst_of(study)) is not None:
            yield _for_reader(concern, at_home)
        for drift in _of_drift(study.folder):
            if study.state not in _ENDED:
                what = f"In the study {study.name!r}: {drift.what}"
                remedy = in_study(drift.remedy, study.name)
                yield _for_reader(replace(drift, what=what, remedy=remedy), at_home)


def _of_drift(home: Path) -> Iterator[Concern]:
    note = read_drift_note(home)
    if note.warning:
        remedy = (
            "`ledgerfed model` has the figures. Check the new rows' coding, and that no outcomes are still "
            "missing. If the change is real, tell those who use the risks; `ledgerfed model --reset-drift` "
            "then ends this warning."
        )
        yield Concern(MODEL_DRIFTS, note.warning, remedy, since=note.since)
    if note.problem:
        yield Concern(DRIFT_UNMEASURED, TITLES[DRIFT_UNMEASURED], f"{note.problem}.")


def _of_policy(home: Path) -> Iterator[Concern]:
    try:
        read_policy(home)
    except LedgerFedError as error:
        what = f"{TITLES[POLICY_DAMAGED]} No study is approved or declined, and none gets data."
        yield Concern(POLICY_DAMAGED, what, f"{error}.", stops=True)


def _of_mail(home: Path) -> Iterator[Concern]:
    if (failure := read_state(home).get("failure")) and has_setup(home):
        yield Concern(
            MAIL_FAILS, TITLES[MAIL_FAILS], f"{failure}. Check [mail] in site.toml; the node keeps trying."
        )


def _of_certificate(home: Path) -> Iterator[Concern]:
    """Yield what keeps others from dialling the port, now or soon. Open links stay, so it stops nothing."""
    try:
        port = read_port_note(home)
        if not port.certificate:
            return
        expiry = Certificate(port.certificate, port.certificate_key).expiry()
    except LedgerFedError as error:
        yield Concern(CERTIFICATE_EXPIRES, "The certificate of this node's port cannot be used.", f"{error}.")
        return
    if (left := expiry - time.time()) > RENEWAL_SECONDS:
        return
    when = f"expires in {span(left)}" if left > 0 else f"expired {span(-left)} ago"
    yield Concern(
        CERTIFICATE_EXPIRES,
        f"The certificate of this node's port {when}, at {_clock(expiry)}. From then on nobody can dial it.",
        f"Renew {port.certificate}, with its intermediates and key; the node needs no restart.",
    )


def _unheard(home: Path) -> Iterator[Concern]:
    """Yield whom the node does not hear. A consortium has no quorum of rounds, and stops if that is all."""
    node = read_sight(home)
    if node is None or not node.runs or node.standing is None:
        return
    if node.standing.is_complete and not study_folders(home):  # the partners' nodes end by themselves
        return
    others, name = {*node.standing.members} - {node.note.get("index")}, namer(read_names(home))
    if silent := node.away & others:
        who = "no other member" if silent == others else "only some members"
        remedy = (
            "Ask whether their nodes run, and what `ledgerfed status` says there; `ledgerfed peers` shows "
            "the links to them."
        )
        yield Concern(
            MEMBERS_UNHEARD,
            f"This node hears {who}. Not heard: {listed(silent, name)}.",
            f"{_OWN_LINE} {remedy}" if silent == others else remedy,
            stops=silent == others and is_bare(home),
            members=tuple(map(name, sorted(silent))),
        )


def _worst_of(study: StudySummary) -> Concern | None:
    named = f"The study {study.name!r}"
    if study.state == DAMAGED:
        return Concern(STUDY_FAILS, f"{named} is damaged here.", f"{study.detail}.", stops=True)
    if study.part is Part.ASKED and study.waits is not None:
        what = f"{named}, which {study.proposer} proposes, waits for this site's answer."
        return Concern(STUDY_WAITS, what, f"`{study.waits}` says what it needs.", since=study.proposed_at)
    if study.contract is None:
        return _of_proposal(study)
    own = _of_study(study.folder, None, None, study.wait, at_home=True)
    stopping = [one for one in own if one.stops and one.kind not in (NODE_STOPPED, CHAIN_AWAY)]
    for one in stopping:
        if one.kind == STUDY_FAILS:
            return replace(one, what=f"{named}{one.what.removeprefix('It')}")
    if not stopping:
        return None
    worst = stopping[0]
    remedy = worst.remedy
    # If this site is among those that send nothing, its reason and its way out are known here.
    for cause in (one for one in own if one.kind == NODE_SITS_OUT):
        if worst.what.endswith(f": {cause.what.partition(': ')[2]}"):  # the pause has that reason already
            continue
        way_out = cause.what.replace("study approve NAME", f"study approve {study.name}")
        remedy = _add_for_it(remedy, way_out)
    what = f"{named} is held up. {worst.what}"
    return replace(worst, kind=STUDY_HELD_UP, what=what, remedy=remedy, stops=False)


def _of_proposal(study: StudySummary) -> Concern | None:
    """Return why a proposal that this site has answered does not start, if more than time is needed."""
    wait = study.wait
    if wait is None or study.part is not Part.APPROVED:
        return None
    what = f"The study {study.name!r} does not start: {awaited_in_words(wait)}."
    if wait.awaits is Awaits.START and (failure := start_failure(study.folder)):
        why, remedy = _split_remedy(failure)
        what = f"This site's node cannot start the study {study.name!r}: {why}."
        return Concern(STUDY_UNSTARTED, what, f"{remedy} The node tries again by itself.")
    if wait.steps:
        return Concern(STUDY_UNSTARTED, what, wait.steps, members=wait.awaited, since=wait.since)
    if wait.awaits is Awaits.ANSWERS and time.time() < (study.deadline or 0):
        return None
    if wait.awaits is Awaits.START and time.time() < wait.until - HOUR + STARTING_SECONDS:
        return None
    return Concern(STUDY_UNSTARTED, what, f"{way_out_in_words(wait)}.", members=wait.awaited)


def _for_reader(concern: Concern, at_home: bool) -> Concern:
    """Return a concern as it is `at_home`; elsewhere it names no study, file or reason."""
    remedy = "`ledgerfed status` on its machine gives the reason."
    return concern if at_home else Concern(concern.kind, TITLES[concern.kind], remedy, stops=concern.stops)


def _of_contract(
    home: Path, chain: ChainSight | None, standing: LedgerSummary | None, *, at_home: bool
) -> tuple[Concern, ...]:
    motions: list[dict[str, Any]] = []
    unread: list[Concern] = []
    try:
        motions = open_motions(home)
    except LedgerFedError as error:
        unread.append(Concern(CHANGE_WAITS, "The votes here cannot be read.", f"{error}."))
    node = read_sight(home)
    terms = tuple(_terms(home))
    of_federation = concerns(node, chain, standing, motions, name=namer(read_names(home)), now=time.time())
    ended = read_sight(consortium_home(home)) if is_study(home) else node
    if ended is not None and ended.error and not ended.runs:
        others = (one for one in of_federation if one.kind != NODE_STOPPED)
        of_federation = (_for_reader(_ended_on_error(ended), at_home), *others)
    of_drift = (_for_reader(concern, at_home) for concern in _of_drift(home))
    found = (*terms, *of_federation, *unread, *of_drift)
    if node is not None and node.runs:
        if stall := node.note.get("stall"):  # the announced epoch, and aborted rounds, follow from it
            others = (one for one in found if one.kind not in (CHANGE_WAITS, ROUNDS_ABORT, TOO_FEW_UPDATES))
            found = (_for_reader(_of_stall(home, stall), at_home), *others)
        roster = None if node.standing is None else node.standing.roster
        is_told = any(one.stops for one in terms) or (roster is not None and bool(roster.halted_by))
        is_told |= node.standing is not None and node.standing.finish is not None
        found += tuple(_of_this_member(node.note, at_home=at_home, is_told=is_told, is_needed=bool(roster)))
    if is_bare(home) or _refusal(home):
        return tuple(one for one in found if one.kind not in _OF_ROUNDS)
    return found


def _of_stall(home: Path, stall: Mapping[str, Any]) -> Concern:
    """Return that handovers keep the node from signing, as it has noted down a `witnesses.Stall`."""
    what = f"This node {stall['words']}."
    if not stall["missing"]:
        remedy = "Make the same change of members or rules again; rounds go on in that epoch."
        return Concern(RULES_MISSING, what, remedy, stops=True)
    announced = home.absolute() / ANNOUNCED
    command = shell_words("ledgerfed", "up", "--dir", consortium_home(home).absolute(), "--next", announced)
    remedy = (
        "Start the nodes of the committee members that are away. If the handovers can never come, compare "
        f"the members and rules in {announced} with the other members' files. If all agree, each member "
        f"stops its node, and starts it once with `{command}`."
    )
    plain = "Tell your IT. If the handovers can never come, all sites' IT confirm the change together."
    return Concern(RULES_MISSING, what, Wording(remedy, plain, is_for_it=True), stops=True)


def _refusal(home: Path) -> str:
    with suppress(LedgerFedError):  # whoever reads the directory next says what is wrong with it
        return refusal_to_train(home)
    return ""


def _of_retired_rules(home: Path) -> Iterator[Concern]:
    """Yield that the node does not train its own federation, unless that has finished or has a successor."""
    refusal = _refusal(home)
    if not refusal or study_condition(home).reason != refusal:
        return
    root, *studies = study_overview(home)
    if not any(study.predecessor == root.name and study.contract for study in studies):
        what, remedy = _split_remedy(refusal)
        yield Concern(STUDY_HELD_UP, f"{what}.", remedy, stops=not studies)


def _ended_on_error(node: NodeSight) -> Concern:
    ended = f"This member's node ended on an error {span(time.time() - node.error_at)} ago"
    why, remedy = _split_remedy(node.error)
    what = Wording(f"{ended}: {why}.", f"{ended}.", is_for_it=True)
    return Concern(
        NODE_STOPPED, what, f"{remedy} Then `ledgerfed up` starts it again.", stops=True, since=node.error_at
    )


def _split_remedy(message: str) -> tuple[str, str]:
    """Return what an error's message says has happened, and its remedy as a sentence."""
    why, _, remedy = message.rstrip(".").partition("; ")
    remedy = remedy or "mend that"
    return why, f"{remedy[:1].upper()}{remedy[1:]}."


def concerns(
    node: NodeSight | None,
    chain: ChainSight | None,
    standing: LedgerSummary | None,
    motions: Sequence[Mapping[str, Any]],
    name: Names,
    now: float,
) -> tuple[Concern, ...]:
    """Return the concerns that follow from these facts; `node` is None where no node has run."""
    found = []
    if node is not None and not node.runs:
        what = f"This member's node last ran {span(node.age)} ago."
        found.append(Concern(NODE_STOPPED, what, "`ledgerfed up` starts it again.", stops=True))
    live = node if node is not None and node.runs else None
    for seen in (None if live is None else live.chain, chain):
        if seen is not None and seen.is_away:
            found.append(_chain_away(seen, now))
            break
    if live is not None:
        found += _outdated_members(live, name)
    if live is not None and live.standing is not None:
        roster = live.standing.roster
        is_complete = live.standing.is_complete
        if not is_complete:
            found += _awaited_members(live, live.standing, name)
        if live.obstacle:
            remedy = "It asks the other members for them; if nobody has them, announce other rules."
            what = f"This member's node cannot follow the rules in force: {live.obstacle}."
            found.append(Concern(RULES_MISSING, what, remedy, stops=True))
        is_explained = any(one.stops for one in found)
        is_halted = roster is not None and bool(roster.halted_by)
        if not is_complete and not is_halted:
            found += _turnout(
                live.standing, live.turnout, away=live.away, name=name, now=now, is_explained=is_explained
            )
    elif standing is not None:
        found += _turnout(standing, None, away=frozenset(), name=name, now=now, is_explained=False)
    noted = node.standing if node else None
    is_note_newest = noted is not None and (live is not None or standing is None)
    newest = noted if is_note_newest else standing
    return (*found, *_changes(newest, motions))


def _outdated_members(node: NodeSight, name: Names) -> Iterator[Concern]:
    """Yield the members whose nodes were last heard with a release before OLDEST_PEER.

    They miss messages, as if their links lost them. If rounds stop for that, another concern says so.
    """
    outdated = {}
    for peer in node.note.get("peers", ()):
        version = peer.get("version")  # None until the member has been heard
        if version is not None and numbers_of(version) < numbers_of(OLDEST_PEER):
            outdated[peer["index"]] = version
    if not outdated:
        return
    members = ", ".join(f"{name(index)} (runs {version})" for index, version in outdated.items())
    yield Concern(
        MEMBERS_OUTDATED,
        f"{members} must upgrade to ledgerfed {OLDEST_PEER} or later. An older node misses messages of this "
        "one, and counts among the faulty members that a committee tolerates.",
        "There, make a backup, stop the node, install the new release, and run `ledgerfed up`.",
        members=tuple(map(name, outdated)),
    )


def span(seconds: float) -> str:
    """Return a duration in its largest unit of which it has two."""
    for unit, length in (("days", 86_400), ("hours", 3_600), ("minutes", 60)):
        if seconds >= 2 * length:
            return f"{int(seconds // length)} {unit}"
    return f"{max(0, int(seconds))} s"


def listed(members: Iterable[int], name: Names) -> str:
    """Return the names of members, in registry order."""
    return ", ".join(name(index) for index in sorted(members))


def _chain_away(seen: ChainSight, now: float) -> Concern:
    since = "yet" if seen.looked is None else f"for {span(now - seen.looked)}"
    if seen.error or seen.looked is None or now - seen.looked > seen.patience:
        what = f"The chain has not answered {since}"
        if seen.error:
            what += f": {seen.error}"
    else:
        what = f"The chain has made no block after {seen.block} for {span(now - seen.moved)}"
    remedy = "Start the node or the validators that run it; rounds then go on by themselves."
    if seen.looked is None:
        remedy += " If it runs, ask the others whether this member was removed: it then has no access."
    return Concern(CHAIN_AWAY, what if what.endswith((".", "?")) else f"{what}.", remedy, stops=True)


def _awaited_members(node: NodeSight, standing: LedgerSummary, name: Names) -> Iterator[Concern]:
    """Yield whose absence stops the rounds, or else delays this one."""
    others = {*standing.members} - {node.note.get("index")}
    silent = node.away & others
    stopping = [*_held_up(standing.roster, node.away, name)] or [*_too_few(standing, node.away, name)]
    for concern in stopping:
        is_cut_off = concern.kind == QUORUM_MISSING and silent == others
        yield replace(concern, remedy=f"{_OWN_LINE} {concern.remedy}") if is_cut_off else concern
    if not stopping and (takeover := node.takeover) is not None:
        what = f"Round {takeover.round} {takeover.words(name)}."
        if len(silent) > 1:
            what += f" Not heard: {listed(silent, name)}."
        yield Concern(
            MEMBERS_UNHEARD,
            what,
            f"The round then goes on by itself, or sooner if the node of {name(takeover.relayer)} is back.",
            members=tuple(map(name, sorted(silent))),
            rounds=(takeover.round,),
        )


def _held_up(roster: RosterSummary | None, away: frozenset[int], name: Names) -> Iterator[Concern]:
    """Yield why an unfinished plan cannot go on with its fixed roster."""
    if roster is None:
        return
    if roster.halted_by:
        yield Concern(
            TOO_FEW_UPDATES,
            f"The plan is halted: {listed(roster.halted_by, name)} left without having agreed to a restart.",
            Wording(
                "The results so far stay. The same sums over the others would show the leaver's figures, so "
                "none follows; a further study needs a new federation.",
                "The results so far stay. Further sums would show the leaver's figures, so none follows.",
            ),
            stops=True,
            members=tuple(map(name, roster.halted_by)),
        )
    elif silent := away.intersection(roster.summands):
        yield Concern(
            QUORUM_MISSING,
            f"Every sum needs all {len(roster.summands)} members of the roster. Not heard: "
            f"{listed(silent, name)}.",
            "The plan goes on once they start their nodes with `ledgerfed up`.",
            stops=True,
            members=tuple(map(name, sorted(silent))),
        )


def _too_few(standing: LedgerSummary, away: frozenset[int], name: Names) -> Iterator[Concern]:
    remedy = "Ask them to start their nodes with `ledgerfed up`; `ledgerfed peers` shows the links to them."
    for among, needed, who, what in (
        (standing.committee, standing.quorum, "of the committee", "signatures"),
        (standing.senders, standing.min_updates, "members", "updates"),
    ):
        silent = away.intersection(among)
        if not at_least(needed, among).without(silent).is_met(among):
            said = f"A round needs {needed} {what}, and only {len(among) - len(silent)} {who} can take part."
            if silent:
                yield Concern(
                    QUORUM_MISSING, f"{said} Not heard: {listed(silent, name)}.", remedy, stops=True
                )
            else:
                anew = Wording(
                    "Announce an epoch with another committee.",
                    "Ask your IT to agree on another committee with the other sites.",
                )
                yield Concern(QUORUM_MISSING, said, anew, stops=True)
            return


def _turnout(
    standing: LedgerSummary,
    turnout: Turnout | None,
    *,
    away: frozenset[int],
    name: Names,
    now: float,
    is_explained: bool,
) -> Iterator[Concern]:
    """Yield what follows from the members' updates; `is_explained`: another concern says why they lack."""
    seen = turnout or Turnout(faults=0)
    since = None if is_explained else lacking_since(standing, seen, away, now)
    out = sitting_out(standing, seen, away, is_lacking=since is not None)
    names = tuple(map(name, out))
    are_held = not is_explained and turnout is not None and are_too_many_held(standing, seen, away)
    if since is not None and seen.in_fit:
        yield _fit_held_up(standing, seen, since, name)
    elif since is not None or are_held:
        what = _too_few_updates(standing, seen, since, name)
        if out:
            what += f" Heard, but skipping rounds: {', '.join(names)}."
        if silent := away & {*standing.senders}:
            what += f" Not heard: {listed(silent, name)}."
        yield Concern(
            TOO_FEW_UPDATES,
            what,
            remedy=f"No round is certified until more members send. {_ASK_THEM}",
            stops=True,
            members=names,
            rounds=(standing.round,),
            since=int(since) if since else None,
        )
    if failed := failed_rounds(standing, since):
        yield _given_up(failed, seen.unsigned, name)
    if out:
        number = standing.round if since is not None else standing.last_certified
        yield Concern(MEMBERS_SIT_OUT, _absences(out, number, name), _ASK_THEM, members=names)


def _fit_held_up(standing: LedgerSummary, turnout: Turnout, since: float, name: Names) -> Concern:
    awaited = sorted({*turnout.in_fit} - {*turnout.sent})
    return Concern(
        TOO_FEW_UPDATES,
        f"The fit under way needs {standing.min_updates} of its {len(turnout.in_fit)} members in each sum, "
        f"and no other can join it. Awaited since {_clock(since)}: {listed(awaited, name)}.",
        remedy="It goes on once they send. Otherwise change any rule with `ledgerfed config propose`, such "
        "as `max_payload_bytes` by one: a new fit then begins, with all members that can send.",
        stops=True,
        members=tuple(map(name, awaited)),
        rounds=(standing.round,),
        since=int(since),
    )


def _absences(out: Mapping[int, Attends], number: int | None, name: Names) -> str:
    missed = f"no update in round {number}" if number else "no update"
    alike = {word: [index for index in out if out[index] is word] for word in out.values()}
    said = (f"{listed(members, name)} ({_ABSENCES.get(word, missed)})" for word, members in alike.items())
    return f"Skipping rounds: {'; '.join(said)}."


def _too_few_updates(standing: LedgerSummary, turnout: Turnout, since: float | None, name: Names) -> str:
    needs = f"Round {standing.round} needs {standing.min_updates} updates"
    if since is None:
        return f"{needs}, and too few members can send new ones."
    came = f"only from {listed(turnout.sent, name)}" if turnout.sent else "from nobody"
    return f"{needs}. They are awaited since {_clock(since)}, and have come {came}."


def _given_up(failed: Sequence[Abort], unsigned: Sequence[int], name: Names) -> Concern:
    first, last = failed[0], failed[-1]
    what = f"Round {first.round} was given up at {_clock(first.at)}"
    if len(failed) > 1:
        which = f"from round {first.round} at {_clock(first.at)} to round {last.round}"
        what = f"The last {len(failed)} rounds were given up, {which}"
    what += f": {'; '.join(dict.fromkeys(_FAILURES[abort.phase] for abort in failed))}."
    if unsigned:
        what += f" In the last one, this node missed {listed(unsigned, name)}."
    remedy = (
        "The nodes try again by themselves. If that fails too, `ledgerfed peers` shows who is silent, and "
        "`ledgerfed status` on each member's machine why it skips rounds."
    )
    return Concern(
        ROUNDS_ABORT,
        what,
        remedy,
        stops=len(failed) >= FAILED_IN_A_ROW,
        members=tuple(map(name, unsigned)),
        rounds=tuple(abort.round for abort in failed),
        since=first.at,
    )


def _of_this_member(
    note: Mapping[str, Any], *, at_home: bool, is_told: bool, is_needed: bool = False
) -> Iterator[Concern]:
    """Yield what keeps this member from sending; `is_told`: another concern says that.

    A member `is_needed` if every sum has the whole roster.
    """

    def concern(kind: str, what: str, remedy: str) -> Concern:
        if at_home:
            return Concern(kind, f"{what.rstrip('.')}.", remedy)
        return Concern(kind, TITLES[kind], "`ledgerfed status` on its machine gives the reason.")

    is_excused = is_told or peers_note.awaits_batch(note)
    if not is_excused and (why := peers_note.sitting_out(note)):
        remedy = "It sends again by itself once that is over or mended; no restart is needed."
        if is_needed:
            remedy = "Every sum needs this member, so the plan waits for it."
        yield concern(NODE_SITS_OUT, why, remedy)
    for failure in (note.get("link_failures") or {}).values():
        why, remedy = _split_remedy(failure)
        yield concern(LINK_FAILS, f"A link fails: {why}", remedy)
    if unread := note.get("unread"):
        remedy = "Mend the file or the database; the node reads it again by itself."
        yield concern(DATA_UNREADABLE, f"This member's data cannot be read: {unread}", remedy)


def _terms(home: Path) -> Iterator[Concern]:
    try:
        offers = open_offers(home)
    except LedgerFedError as error:
        yield Concern(TERMS_CHANGED, "The accepted terms cannot be read.", f"{error}.", stops=True)
    else:
        yield from (Concern(TERMS_CHANGED, one.what, one.remedy, stops=one.in_force) for one in offers)


def _clock(moment: float) -> str:
    return datetime.fromtimestamp(moment, UTC).strftime("%Y-%m-%d %H:%M UTC")


def _changes(standing: LedgerSummary | None, motions: Sequence[Mapping[str, Any]]) -> Iterator[Concern]:
    if standing is not None and standing.announced:
        what = f"Epoch {standing.epoch + 1} is announced, with other members or rules, and not in force yet."
        yield Concern(CHANGE_WAITS, what, "It begins between two rounds; keep the members' nodes running.")
    for motion in motions:
        remedy = "Members vote with the same command, and keep their nodes running until it is in force."
        yield Concern(CHANGE_WAITS, f"A motion waits: {in_words(motion)}.", remedy)
