"""A member proposes a study, or answers a proposal. Its node, now or when it next runs, tells the others."""

from __future__ import annotations

import time
from collections.abc import Collection, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, Final

from ledgerfed.data.tables.source import Source
from ledgerfed.errors import ConfigurationError, ConflictError, InvalidValueError, NotFoundError
from ledgerfed.ledger.keys import Signer
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.membership.founder_file import Founder
from ledgerfed.membership.join_client import require_named
from ledgerfed.membership.modality_tables import Places, UnknownModalityError, resolved_places
from ledgerfed.membership.own_client import OwnClient
from ledgerfed.membership.retired_rules import is_retired, refusal_of_study
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.studies.genesis import (
    configuration_for,
    named_rules,
    planned_configuration,
    require_fit_for_study,
    settings_of,
    settings_text,
)
from ledgerfed.membership.studies.outline import Outline
from ledgerfed.membership.studies.policy import read_policy
from ledgerfed.membership.studies.record import Stage, StudyRecord
from ledgerfed.membership.table_options import valid_source
from ledgerfed.node.runtime.chain.embedded import BLOCK_SECONDS, known_place
from ledgerfed.node.runtime.founding import measured_block_seconds
from ledgerfed.node.runtime.progress import Reporter, tell_size
from ledgerfed.node.runtime.site import Site, founders_site
from ledgerfed.node.runtime.storage.directory import (
    own_signer,
    remember,
    require_founded,
    require_home,
    startup_of,
)
from ledgerfed.node.runtime.storage.inputs import require_table_spared
from ledgerfed.node.runtime.storage.runnable import open_to_sign
from ledgerfed.node.runtime.studies.member_names import member_names
from ledgerfed.node.runtime.studies.overview import summary_named
from ledgerfed.node.runtime.studies.proposals.new_modality import refusal_in_study
from ledgerfed.node.runtime.studies.proposals.recording import about, about_data, add_own_answer
from ledgerfed.node.runtime.studies.review.check_hash import check_hash, require_checked
from ledgerfed.node.runtime.studies.review.disclosing import may_load
from ledgerfed.node.runtime.studies.review.site_view import admitted, require_allowed
from ledgerfed.node.runtime.studies.stated_sizes import study_sizes
from ledgerfed.node.runtime.task import task_for, task_named
from ledgerfed.protocol.charter import (
    FEWEST_IN_STUDY,
    Answer,
    SignedAnswer,
    SignedProposal,
    Stance,
    StudyProposal,
    require_study_name,
    study_digest,
)
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.hashing import from_hex
from ledgerfed.protocol.risk.rule import Rule, share_of
from ledgerfed.protocol.task import CONSORTIUM
from ledgerfed.protocol.totals import DeclaredSize
from ledgerfed.store.chain_place import remembered_chain
from ledgerfed.store.site_record import note
from ledgerfed.store.study_folders import STUDIES
from ledgerfed.transport import Links

USUAL_LEAST: Final = 4
"""A study starts with so many members, or all that are invited: four tolerate a faulty one."""
USUAL_DAYS, MOST_DAYS = 14.0, 365.0
BLOCK_TIME_LEEWAY: Final = 4
"""By this factor a proposer's measurement of an external chain may differ from an approver's."""
ROWS_ARE_FIXED: Final = (
    "the study has started with the rows that you approved before, and keeps them; for others, propose a "
    "successor"
)
_DAY: Final = 86_400
_NO_SIGNATURE: Final = bytes(65)


@dataclass(frozen=True, slots=True, kw_only=True)
class Offer:
    """What a proposer says besides the settings.

    `invited` are members' names, none for all. The study starts with at `least` so many members, and waits so
    many `days` for answers. `predecessor` names the study that it succeeds.
    """

    name: str
    purpose: str
    invited: Sequence[str] = ()
    least: int | None = None
    days: float = USUAL_DAYS
    predecessor: str | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Contribution:
    """What a site brings to a study; the fields are those of a `Partner`.

    Its approval holds for a study of at `least` so many members, also fewer than the proposal asks for; None
    leaves the number as it is. It accepts that the difference from an
    earlier study shows the figures of the members named in `expose`, and of those that it has named before.
    If it `keeps_rows`, an approval that stands is signed again with these two, and no file is read.
    Whether it proposes `rules` for a risk model stays as in its last approval, if that is None.
    """

    source: Source
    modalities: Places = field(default_factory=dict)
    client: OwnClient = field(default_factory=OwnClient)
    family: str | None = None
    other_size: bool = False
    task: str | None = None
    least: int | None = None
    expose: Sequence[str] = ()
    keeps_rows: bool = False
    rules: bool | None = None

    def site(self, folder: Path, tell: Reporter) -> Site:
        """Return the files and options as a task takes them, for a study in this folder."""
        options = {"family": self.family, "other_size": self.other_size}
        return Site(
            home=folder,
            source=self.source,
            tell=tell,
            modalities=self.modalities,
            client=self.client.resolved(Path.cwd()),
            options={option: value for option, value in options.items() if value},
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class UnsignedProposal:
    """A `record` without signature or answers, its `config`, and the proposer's files and declared size."""

    record: StudyRecord
    config: FederationConfig
    site: Site
    stake: DeclaredSize | None


def invited_to(home: Path, offer: Offer) -> tuple[tuple[bytes, ...], int]:
    """Return the addresses that an offer invites, the proposer's first, and with how few the study starts.

    Raises:
        ConflictError: a study has that name.
        LedgerFedError: the offer is wrong.
    """
    book = StudyBook(home)
    file, signer = _member_of(book.home)
    if book.is_taken(require_study_name(offer.name)):
        raise ConflictError(f"there is a study {offer.name!r} already; choose another name")
    if not 0 <= offer.days <= MOST_DAYS:
        raise InvalidValueError(f"a proposal waits 0 to {MOST_DAYS:g} days for answers, got {offer.days}")
    invited = _invited(file, signer.address, offer.invited)
    least = min(USUAL_LEAST, len(invited)) if offer.least is None else offer.least
    _require_least(least, len(invited))
    return invited, least


def propose_study(
    home: Path, offer: Offer, founder: Founder, tell: Reporter, checked: str | None = None
) -> StudyRecord:
    """Sign a proposal with the settings and the files of a `founder`, and this member's approval of it.

    Raises:
        ConflictError: a study has that name, or the `check_hash` is not the one that was `checked`.
        LedgerFedError: the offer, the settings or the files are wrong; nothing is kept.
    """
    book = StudyBook(home)
    file, signer = _member_of(book.home)
    open_to_sign(book.home)
    with unsigned_proposal(home, offer, founder, tell) as unsigned:
        proposal, site = unsigned.record.proposal, unsigned.site
        if checked is not None:
            require_checked(checked, check_hash(proposal, site.source, site.modalities))
        rows = about_data(book.home, site.source, site.modalities)
        with admitted(proposal, unsigned.config, site):
            signed = SignedProposal(proposal, signer.sign_digest(study_digest(file.federation, proposal)))
            least = read_policy(book.home).least_members
            reason = task_named(proposal.task).statement(site, settings_of(proposal))
            approval = _signed(
                signer, unsigned.record, Stance.APPROVE, stake=unsigned.stake, least=least, reason=reason
            )
            note(book.home, "propose", proposal.name, **about(approval), **rows)
            return book.add_proposal(signed, site.home, approval)


@contextmanager
def unsigned_proposal(
    home: Path, offer: Offer, founder: Founder, tell: Reporter
) -> Iterator[UnsignedProposal]:
    """Yield what `propose_study` signs, in a folder that is removed unless it does; raises as that."""
    book = StudyBook(home)
    file, _ = _member_of(book.home)
    invited, least = invited_to(home, offer)
    if founder.task_name == CONSORTIUM:
        raise ConfigurationError("a study needs a task; name your table, and a --task")
    predecessor = None if offer.predecessor is None else _predecessor(book, file, offer.predecessor)
    decisions = replace(founder.decisions, name=offer.name, members=len(invited))
    require_fit_for_study(decisions, offer.name)
    task, now = task_named(founder.task_name), int(time.time())
    is_embedded = known_place(book.home, file) is not None
    seconds = BLOCK_SECONDS[file.federation.chain_id] if is_embedded else _block_seconds(book.home)
    proposal = StudyProposal(  # before the files are read, which may take long
        federation=file.federation,
        name=offer.name,
        purpose=" ".join(offer.purpose.split()),
        task=founder.task_name,
        settings="",
        planned=bytes(32),
        invited=invited,
        least=least,
        time=now,
        deadline=now + round(offer.days * _DAY),
        block_millis=round(1000 * seconds),
        is_embedded=is_embedded,
        predecessor=predecessor,
    )
    require_table_spared(book.home, founder.source.place, *founder.places.values())
    require_allowed(book.home, offer.name, Outline(task=founder.task_name), len(invited))
    with book.draft() as folder:
        founder = task.found(folder, replace(founder, decisions=decisions), tell)
        stake = task.stake(founders_site(folder, founder, tell), founder.decisions)
        proposal = replace(proposal, settings=settings_text(founder.decisions))
        config = configuration_for(proposal, len(invited))
        tell_size(tell, stake, config)
        proposal = replace(proposal, planned=config.hash())
        configuration_for(proposal, least)  # the settings must also hold with the fewest members
        startup = replace(
            startup_of(founder.decisions, "", None, founder.source.resolved(), Links()),
            family=founder.family,
            modalities=resolved_places(founder.places),
            client=founder.client and founder.client.resolved(Path.cwd()),
        )
        remember(folder, startup)
        record = StudyRecord(folder=folder, signed=SignedProposal(proposal, _NO_SIGNATURE))
        yield UnsignedProposal(record=record, config=config, site=startup.site(folder, tell), stake=stake)


def has_fixed_rows(record: StudyRecord, site: Site) -> bool:
    """Return whether a study has started with rows of this site that no approval can replace."""
    if record.start is None or not may_load(record, None):
        return False
    return task_named(record.proposal.task).has_fixed_rows(site)


def require_approvable(home: Path, name: str) -> bool:
    """Return whether this member is in a study already; raises as `approve_study` if it cannot take part."""
    book = StudyBook(home)
    _, signer = _member_of(book.home)
    record = _named(book, name)
    _require_open(record, signer.address)
    return record.runs_at(signer.address)


def approve_study(
    home: Path, name: str, brought: Contribution, tell: Reporter, checked: str | None = None
) -> StudyRecord:
    """Check a site's files against a proposal, keep where they are, and sign its approval.

    A member of a study that has started only corrects where its files are, and signs whom it exposes.
    Raises:
        ConflictError: the study takes no approval, or none of this member; or the site's policy refuses it.
            Or what was `checked`, by its `check_hash`, is not what the study would use.
        LedgerFedError: the files or options do not fit the study; nothing is signed.
    """
    book = StudyBook(home)
    file, signer = _member_of(book.home)
    open_to_sign(book.home)
    record = _named(book, name)
    _require_open(record, signer.address)
    proposal, folder, exposed = record.proposal, record.folder, _exposed(book, file, brought.expose)
    least, lowers = _least_of(record, signer.address, brought.least, read_policy(book.home).least_members)
    outline = Outline.proposed(proposal, is_proposer=signer.address == proposal.author)
    require_allowed(book.home, name, outline, len(record.invited))
    if checked is not None:
        require_checked(checked, check_hash(proposal, brought.source, brought.modalities))
    elif (
        brought.keeps_rows
        and (given := record.newest(signer.address))
        and given.answer.stance is Stance.APPROVE
    ):
        standing = given.answer
        exposes = tuple(dict.fromkeys([*standing.exposes, *exposed]))
        if (standing.least, standing.lowers, standing.exposes) != (least, lowers, exposes):
            kept: dict[str, Any] = {
                "stake": standing.stake,
                "rules": standing.rules,
                "reason": standing.reason,
            }
            signed = _signed(
                signer, record, Stance.APPROVE, least=least, lowers=lowers, exposes=exposes, **kept
            )
            action = "approve" if exposed else f"approve for {least} members"
            add_own_answer(book, record, signed, action=action)
        return book.record_in(folder)
    require_named(proposal.task, brought.task)
    _require_true_chain(book.home, record)
    settings, config = settings_of(proposal), planned_configuration(proposal)
    task, places = task_for(config), (valid_source(brought.source).place, *brought.modalities.values())
    require_table_spared(book.home, *places)
    site = brought.site(folder, tell)
    try:
        task.check(site, settings)
    except UnknownModalityError as error:
        raise refusal_in_study(error, book, name, signer.address, site, USUAL_LEAST) from error
    stake, rules = task.stake(site, settings), rules_to_sign(record, signer.address, brought, site)
    usual = startup_of(settings, "", None, brought.source, Links())
    startup = replace(
        usual,
        source=replace(brought.source.resolved(), country=usual.source.country),
        family=brought.family or usual.family,
        modalities=resolved_places(brought.modalities),
    )
    startup = replace(startup, client=task.changed_client(startup.site(folder, tell), config, site.client))
    rows = about_data(book.home, site.source, site.modalities)
    reason = task.statement(site, settings)
    record = book.record_in(folder)
    _require_open(record, signer.address)  # it may have started while the files were read
    if has_fixed_rows(record, site):
        if checked is not None:
            raise ConflictError(ROWS_ARE_FIXED)
        tell("note", ROWS_ARE_FIXED)
        rows = {}
        if (standing_answer := record.newest(signer.address)) is not None:  # it is about the fixed rows
            reason = standing_answer.answer.reason
    needs_vote = settings.agrees_on_sizes and record.start is not None  # its node names the vote
    is_signed = _is_approved(record, signer.address, None if needs_vote else stake)
    with admitted(proposal, config, startup.site(folder, tell), has_started=record.start is not None):
        remember(folder, startup)
        newest = record.newest(signer.address)
        before = newest.answer.exposes if newest and newest.answer.stance is Stance.APPROVE else ()
        if is_signed and newest is not None:  # any other would take a member out of a study that has started
            stake = newest.answer.stake
            rules = rules if record.start is None else newest.answer.rules
            is_signed = (newest.answer.least, newest.answer.lowers, newest.answer.rules) == (
                least,
                lowers,
                rules,
            )
            is_signed = is_signed and newest.answer.reason == reason
        else:
            tell_size(tell, stake, config)
        if (exposes := tuple(dict.fromkeys([*before, *exposed]))) != before or not is_signed:
            said: dict[str, Any] = {"stake": stake, "least": least, "lowers": lowers, "exposes": exposes}
            signed = _signed(signer, record, Stance.APPROVE, rules=rules, reason=reason, **said)
            add_own_answer(book, record, signed, **rows)
        elif rows and newest is not None:  # an answer names no rows, so the one that stands covers these
            note(book.home, "approve anew", record.name, **about(newest), **rows)
    record = book.record_in(folder)
    for line in study_sizes(record, file):
        tell("sizes", f"sizes: {line}")
    return record


def rules_to_sign(record: StudyRecord, member: bytes, brought: Contribution, site: Site) -> tuple[Rule, ...]:
    """Return the rules that a member's approval would propose; the proposer's stand in the settings."""
    proposal, newest = record.proposal, record.newest(member)
    has_refrained = newest is not None and newest.answer.stance is Stance.APPROVE and not newest.answer.rules
    is_wanted = not has_refrained if brought.rules is None else brought.rules
    if not is_wanted or record.start is not None or member == proposal.author:
        return ()
    return task_named(proposal.task).rules(site, settings_of(proposal), share_of(len(proposal.invited)))


def answer_study(
    home: Path, name: str, stance: Stance, reason: str = "", expose: Sequence[str] = ()
) -> StudyRecord:
    """Sign that this member declines a study, leaves it, or votes to close it; again, nothing changes.

    Declining a study that has started is leaving it, and the other way round. A member that names itself in
    `expose` allows that the difference from an earlier study shows its figures.
    Raises:
        ConflictError: the member has no part in the study, or closes another's proposal.
    """
    book = StudyBook(home)
    file, signer = _member_of(book.home)
    record, me, exposes = _named(book, name), signer.address, _exposed(book, file, expose)
    _require_invited(record, me)
    if {*exposes} - {me}:
        raise InvalidValueError(
            f"a site that takes no part can only --expose itself, got {', '.join(expose)}"
        )
    if stance is Stance.APPROVE:
        raise InvalidValueError("an approval needs the site's files; call `approve_study`")
    if stance is not Stance.CLOSE:
        stance = Stance.LEAVE if me in record.founders else Stance.DECLINE
    elif record.start is None and me != record.proposal.author:
        raise ConflictError(f"{name!r} has not started, and only its proposer can withdraw it; decline it")
    elif record.start is not None and (me not in record.founders or me in record.leavers):
        raise ConflictError(f"you are no member of {name!r}, so you have no vote on closing it")
    elif record.start is None:
        stance = Stance.DECLINE  # a withdrawal, which nobody can take for a vote on a study that has started
    is_said = me in record.closers if stance is Stance.CLOSE else record.stance_of(me) is stance
    newest = record.newest(me)
    if not is_said or (exposes and newest is not None and not newest.answer.exposes):
        said = " ".join(reason.split()) or (newest.answer.reason if is_said and newest else "")
        add_own_answer(book, record, _signed(signer, record, stance, reason=said, exposes=exposes))
    return book.record_in(record.folder)


def hurry_study(home: Path, name: str) -> StudyRecord:
    """Let a study start with those who have approved so far; ConflictError: it cannot."""
    book = StudyBook(home)
    file, signer = _member_of(book.home)
    record = _named(book, name)
    _require_approver(record, signer.address, "start it")
    if (charter := record.possible_charter(file.addresses)) is None or signer.address not in charter.members:
        raise ConflictError(f"too few members have approved {name!r}: {summary_named(home, name).detail}")
    note(book.home, "start", record.name)
    book.hurry(record)
    return book.record_in(record.folder)


def invite_to_study(home: Path, name: str, guests: Sequence[str]) -> StudyRecord:
    """Sign that this member's approval of a proposal also holds with these further members.

    Raises:
        ConflictError: the study has started, or this member has not approved it.
        LedgerFedError: a name is no member's, or the settings allow no more members.
    """
    book = StudyBook(home)
    file, signer = _member_of(book.home)
    record = _named(book, name)
    approval = _require_approver(record, signer.address, "invite to it")
    named = _addresses(file, guests)
    for address in {*named} & {*record.proposal.invited}:
        who = file.names[file.addresses.index(address)]
        raise ConflictError(f"{who} is invited to {name!r} already, and can approve it until it starts")
    if invites := {*named} - {*approval.invites}:
        configuration_for(record.proposal, len({*record.invited, *named}))
        said = {
            key: getattr(approval, key) for key in ("stake", "least", "lowers", "exposes", "rules", "reason")
        }
        signed = _signed(signer, record, Stance.APPROVE, invites=invites, **said)
        add_own_answer(book, record, signed, action="invite")
    return book.record_in(record.folder)


def _require_approver(record: StudyRecord, member: bytes, does: str) -> Answer:
    """Return a member's approval of a study that has not started; ConflictError: there is none."""
    if record.stage is not Stage.PROPOSED:
        raise ConflictError(f"{record.name!r} is {record.stage} already")
    if (newest := record.newest(member)) is None or newest.answer.stance is not Stance.APPROVE:
        raise ConflictError(f"only a member that has approved {record.name!r} can {does}; ask one that has")
    return newest.answer


def _least_of(record: StudyRecord, member: bytes, asked: int | None, policy: int) -> tuple[int, bool]:
    """Return the least number of members in a new approval, and whether it lowers the proposal's.

    Once the study has started, a higher number than before changes nothing.
    """
    newest, proposal = record.newest(member), record.proposal
    kept = (FEWEST_IN_STUDY, False) if newest is None else (newest.answer.least, newest.answer.lowers)
    if asked is not None:
        _require_least(asked, len(record.invited))
    least = max(policy, kept[0] if asked is None else asked)
    lowers = least < proposal.least and (kept[1] if asked is None else True)
    if record.start is not None and (asked is None or least >= record.fewest(member)):
        return kept
    if lowers:
        configuration_for(proposal, least)  # the settings must hold with so few
    return least, lowers


def _member_of(home: Path) -> tuple[FederationFile, Signer]:
    require_home(home)
    file, signer = require_founded(home), own_signer(home)
    if signer.address not in file.addresses:
        raise NotFoundError(f"the key of {home} is no member of {file.config.name!r}, and can sign nothing")
    return file, signer


def _named(book: StudyBook, name: str) -> StudyRecord:
    """Return a study that was proposed; ConflictError: the name is the root study's."""
    if book.is_taken(name) and not (book.home / STUDIES / name).exists():
        raise ConflictError(
            f"{name!r} runs on the consortium's own contract, so all members are in it and none answers; "
            "`ledgerfed remove` takes a member out of the consortium"
        )
    return book.named(name)


def _require_least(least: int, invited: int) -> None:
    if not FEWEST_IN_STUDY <= least <= invited:
        raise InvalidValueError(
            f"--least is from {FEWEST_IN_STUDY} to the {invited} members that are invited, got {least}; "
            "correct it, or let the proposer invite more"
        )


def _is_approved(record: StudyRecord, member: bytes, stake: DeclaredSize | None) -> bool:
    """Return whether an approval stands with this declared size, or the study has started with it.

    Raises:
        ConflictError: it has started, and the approval does not cover this declared size.
    """
    newest = record.newest(member)
    if newest is None or newest.answer.stance is not Stance.APPROVE:
        return False
    signed = newest.answer.stake
    if record.start is None:
        return signed == stake
    if signed is not None and stake is not None and stake.is_named != signed.is_named:
        raise ConflictError(
            f"{record.name!r} has started {'with' if signed.is_named else 'without'} your consent to be "
            "named, which cannot change now; leave the study, or propose a successor"
        )
    if signed is not None and stake is not None and stake.size > signed.size:
        raise ConflictError(
            f"{record.name!r} has started with at most {signed.size} rows of yours, and these files need the "
            f"size {stake.size}; name those that you approved, or propose a successor"
        )
    return True


def _addresses(file: FederationFile, names: Sequence[str]) -> tuple[bytes, ...]:
    """Return the addresses of these members, in the consortium's order; NotFoundError: one is none."""
    places = file.places
    for name in names:
        if name not in places:
            raise NotFoundError(f"no member is called {name!r:.80}; the members are {', '.join(places)}")
    return tuple(file.addresses[index] for name, index in places.items() if name in names)


def _exposed(book: StudyBook, file: FederationFile, names: Sequence[str]) -> tuple[bytes, ...]:
    """Return the addresses of present or former members, from their names or their addresses."""
    former = {name: one for one, name in member_names(book, file).items() if name not in file.places}
    former |= {name: from_hex("--expose", name, 20) for name in names if name.startswith("0x")}
    present = _addresses(file, [name for name in names if name not in former])
    return *present, *(former[name] for name in names if name in former)


def _invited(file: FederationFile, proposer: bytes, names: Sequence[str]) -> tuple[bytes, ...]:
    """Return the addresses of the proposer and of these members, or all, in the consortium's order."""
    others = [address for address in _addresses(file, names or [*file.places]) if address != proposer]
    if not others:
        raise InvalidValueError("a study needs a partner; invite another member than yourself")
    return proposer, *others


def _predecessor(book: StudyBook, file: FederationFile, name: str) -> bytes:
    """Return the hash of a study's proposal; for the one on the consortium's contract, its genesis."""
    is_roots = name == file.config.name and file.config.task_name != CONSORTIUM
    return file.genesis_transcript if is_roots else book.named(name).proposal.hash()


def _block_seconds(home: Path) -> float:
    if (url := remembered_chain(home)) is None:
        raise NotFoundError(f"{home} has reached no chain yet; start its node once with `ledgerfed up`")
    return measured_block_seconds(JsonRpc(url), time.sleep)


def _require_true_chain(home: Path, record: StudyRecord) -> None:
    """Refuse a proposal that misstates the chain: the time to send, score and object follows from that."""
    proposal, file = record.proposal, require_founded(home)
    stated, is_embedded = proposal.block_millis / 1000, known_place(home, file) is not None
    seconds = BLOCK_SECONDS[file.federation.chain_id] if is_embedded else _block_seconds(home)
    leeway = 1 if is_embedded else BLOCK_TIME_LEEWAY
    if proposal.is_embedded != is_embedded or not seconds / leeway <= stated <= seconds * leeway:
        raise InvalidValueError(
            f"{record.name!r} is proposed for another chain or block time ({stated:g} s) than this site "
            f"finds ({seconds:g} s); decline it, and ask for a new proposal"
        )


def _require_invited(record: StudyRecord, member: bytes) -> None:
    if member not in record.invited:
        remedy = "an approver can invite you" if record.stage is Stage.PROPOSED else "propose a successor"
        raise ConflictError(f"you are not invited to {record.name!r}; {remedy} if you want a part")


def _require_open(record: StudyRecord, member: bytes) -> None:
    _require_invited(record, member)
    if is_retired(record.proposal.task, named_rules(record.proposal.settings)):
        raise ConflictError(refusal_of_study(record.name))
    if record.stage is not Stage.PROPOSED and not record.runs_at(member):
        raise ConflictError(
            f"{record.name!r} is {record.stage}, and takes no more approvals; propose a successor"
        )


def _signed(
    signer: Signer, record: StudyRecord, stance: Stance, *, invites: Collection[bytes] = (), **said: Any
) -> SignedAnswer:
    """Return the member's next answer, with further fields; an approval keeps the guests of earlier ones.

    A guest's approval has all guests so far, whom it has seen among those who are invited.
    """
    earlier = [one.answer for one in record.answers if one.answer.author == signer.address]
    guests = (
        {*invites, *(guest for one in earlier for guest in one.invites)}
        if stance is Stance.APPROVE
        else set()
    )
    if signer.address not in record.proposal.invited:
        guests |= {signer.address, *(record.invited if stance is Stance.APPROVE and not earlier else ())}
    answer = Answer(
        proposal=record.proposal.hash(),
        author=signer.address,
        number=max((one.number for one in earlier), default=0) + 1,
        stance=stance,
        time=int(time.time()),
        invites=tuple(sorted(guests - {*record.proposal.invited})),
        **said,
    )
    return SignedAnswer(answer, signer.sign_digest(study_digest(record.proposal.federation, answer)))
