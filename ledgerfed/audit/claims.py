"""The table of an audit's claims: what was proved, what is only signed, and what nobody can check.

An audit verifies a bundle in numbered steps. Each claim names the steps behind it:

     3  configuration        9  signatures             13  block proofs        17  a risk model's scores
     5  first state         10  chain of models        14  proofs of bounds    18  the stated epsilon
     6  contract's events   11  rounds decided again   15  who is in each sum  19  a study's approvals
     8  revealed updates    12  last state             16  the hidden sums     20  a study's messages

Rules:
- a claim is proved only if every step behind it has passed; a bundle that fails proves nothing;
- what a step could have proved, had the reader or the chain given more, is "not checked", with the remedy;
- before any verification, as at the export, what the steps will prove is "provable".
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from enum import StrEnum
from itertools import chain
from typing import Final

from ledgerfed.audit.checkpoint import Checkpoint
from ledgerfed.audit.message_findings import MessageFindings
from ledgerfed.audit.risk_scores import TOLERANCE, RoundScores
from ledgerfed.consensus.intersection.layout import PROTOCOL
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.document import Record
from ledgerfed.protocol.messages import MessagePlan
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.small_federation import caveats
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan
from ledgerfed.protocol.task import CONSORTIUM, RISK

# The numbers of steps in `audit.verify` that other modules need by name.
PLACES: Final = 13
RISK_SCORES: Final = 17
EPSILON: Final = 18
CHARTER: Final = 19
MESSAGES: Final = 20


class Standing(StrEnum):
    """What a claim is worth, in the order of the table."""

    PROVED = "proved"
    PROVABLE = "provable"
    SIGNED = "only signed"
    NOT_CHECKED = "not checked"
    UNCHECKABLE = "nobody can check"


@dataclass(frozen=True, slots=True)
class Claim(Record):
    """A row of the table.

    Attributes:
        standing: what the claim is worth.
        about: a key for programs.
        what: the claim, as a phrase that follows its standing.
        steps: the numbers of the steps that check it.
    """

    standing: Standing
    about: str
    what: str
    steps: tuple[int, ...] = ()


@dataclass(frozen=True, slots=True)
class Checked:
    """What a verification without a failure has covered.

    Attributes:
        passed: the numbers of the steps that passed.
        pinned: the reader gave facts that identify the federation, such as its genesis hash.
        complete: the history ends with the block, or the contract's running hash, that the reader gave.
        located: a chain that the reader trusts has all the blocks with events.
        scores: for each round of a risk model, whose scores follow from the updates.
        anchored: the last round whose certificate was compared with its copy on a second chain.
        stamp: the sentence of a time stamp that was checked.
        confirmed: the checkpoint that the reader gave: another member's hash of the history up to a round.
        messages: what a study's messages show; None without messages, and before a verification.
    """

    passed: Collection[int]
    pinned: bool = False
    complete: bool = False
    located: bool = False
    scores: Sequence[RoundScores] = ()
    anchored: int | None = None
    stamp: str | None = None
    confirmed: Checkpoint | None = None
    messages: MessageFindings | None = None


_SECRECY: Final = Claim(
    Standing.UNCHECKABLE, "secrecy", "that the holders kept their shares apart, and opened no other sum"
)


def claims_of(config: FederationConfig, checked: Checked) -> tuple[Claim, ...]:
    """Return the table of a verified bundle."""
    claims = chain(
        _claims_on_history(checked),
        _claims_on_decisions(config, checked),
        _claims_on_members(config),
        _claims_on_task(config),
        _claims_on_charter(config),
    )
    rows = []
    for claim in claims:
        has_passed = all(step in checked.passed for step in claim.steps)
        rows.append(claim if has_passed else replace(claim, standing=Standing.NOT_CHECKED))
    order = list(Standing)
    return tuple(sorted(rows, key=lambda claim: order.index(claim.standing)))


def claims_before_verifying(config: FederationConfig, *, has_proofs: bool) -> tuple[Claim, ...]:
    """Return the table of a reader with all facts from outside, if the bundle holds and no score is false.

    `has_proofs` says whether the bundle has the block headers and Merkle proofs for step 13.
    """
    steps = set(range(1, MESSAGES + 1))
    if not has_proofs:
        steps.remove(PLACES)
    at_best = claims_of(config, Checked(steps, pinned=True, complete=True, located=has_proofs))
    return tuple(
        replace(claim, standing=Standing.PROVABLE) if claim.standing is Standing.PROVED else claim
        for claim in at_best
    )


def claim_lines(claims: Iterable[Claim]) -> Iterator[str]:
    """Yield the table as plain text."""
    return (f"{claim.standing}: {claim.what}" for claim in claims)


def plug_in_note(config: FederationConfig | None) -> str:
    """Return what an audit says of a task from another package; empty for a built-in task."""
    if config is None or config.plug_in is None:
        return ""
    if config.message_plan is not None:
        result = "its messages"
    elif config.plan is not None:
        result = "the totals"
    else:
        result = "its model"
    return f"task {config.plug_in} is a plug-in; the meaning of {result} is not verified"


def _proved(about: str, what: str, *steps: int) -> Claim:
    """Return a claim that these steps prove; `claims_of` makes it "not checked" unless all have passed."""
    return Claim(Standing.PROVED, about, what, steps)


def _claim_if(has_evidence: bool, claim: Claim, remedy: str) -> Claim:
    """Return the claim if the audit had what it takes, else the same as "not checked", with the remedy."""
    if has_evidence:
        return claim
    return Claim(Standing.NOT_CHECKED, claim.about, f"{claim.what}; {remedy}")


def _claims_on_history(checked: Checked) -> Iterator[Claim]:
    """Yield the claims that the history is the real one: its beginning, its end, its blocks and keys."""
    has_proofs = PLACES in checked.passed
    origin = _proved("origin", "that this is the federation that the reader means", 5)
    yield _claim_if(checked.pinned, origin, "give --genesis")
    end_steps = (12, PLACES) if has_proofs else (12,)
    end = _proved("end", "that no round up to the named end was invented or left out", *end_steps)
    if (checkpoint := checked.confirmed) is None or checked.complete:
        yield _claim_if(checked.complete, end, f"give {'--block' if has_proofs else '--transcript'} or --rpc")
    else:
        what = f"that nothing up to round {checkpoint.round} was invented or left out"
        yield _proved("checkpoint", what, 12)
        later = f", of which the bundle has {checkpoint.later_events}" if checkpoint.later else ""
        remedy = "give --transcript, as the contract holds it now"
        what = f"what followed round {checkpoint.round}{later}; {remedy}"
        yield Claim(Standing.NOT_CHECKED, "end", what)
    if has_proofs:
        places = _proved("places", "in which blocks of the chain the events stand, and when", PLACES)
        yield _claim_if(checked.located, places, "give --rpc")
    else:
        what = "the events' blocks and times, and the contract's code: the bundle has no proofs of them"
        yield Claim(Standing.NOT_CHECKED, "places", what)
    if checked.anchored is not None:
        yield _proved("anchors", f"that the history up to round {checked.anchored} is the anchored one", 12)
    if checked.stamp is not None:
        yield _proved("time stamp", f"that {checked.stamp}")
    yield _proved("signatures", "which keys took part, and that a quorum signed each result", 6, 9)


def _claims_on_decisions(config: FederationConfig, checked: Checked) -> Iterator[Claim]:
    """Yield the claims on what the rounds have computed, which depend on what members send in them."""
    if config.task_name == CONSORTIUM:
        what = "the consortium's studies: each has a bundle of its own, from `ledgerfed audit export --study`"
        yield Claim(Standing.NOT_CHECKED, "studies", what)
        return
    if config.message_plan is not None:
        yield from _claims_on_messages(config.message_plan, checked.messages)
        return
    if config.plan is not None:
        yield from _claims_on_plan(config)
        return
    if config.privacy is not None:
        yield from _claims_on_sums(config)
        return

    # Open updates. The gates are the checks that each must pass; validators then score it.
    yield _proved("gates", "which of the committed updates pass the gates", 8, 11)
    what = "that each weight and each model follow from the updates and the signed scores, bit for bit"
    yield _proved("models", what, 10, 11)
    if config.risk is not None:
        yield from _claims_on_risk_scores(checked.scores)
    else:
        what = (
            "the committee members' scores, which come from their private data. They decide which updates "
            "count: a committee that lies in them steers the model unnoticed"
        )
        yield Claim(Standing.SIGNED, "scores", what)
    yield Claim(Standing.SIGNED, "arrival", "which updates reached the committee in time")


def _claims_on_risk_scores(scores: Sequence[RoundScores]) -> Iterator[Claim]:
    """Yield the claims on a risk model's scores, which the audit computes again from the public updates."""
    doubted = [result.round for result in scores if result.false or result.only_signed]
    what = f"that the committee's scores follow from the public updates, to within {TOLERANCE / ONE:.5f}"
    if not doubted or any(result.confirmed for result in scores):
        if doubted:
            what += f", but for the false or only signed ones in {in_rounds(doubted)}"
        yield _proved("scores", what, RISK_SCORES)
    if false := [result.round for result in scores if result.false]:
        moved = [result.round for result in scores if result.moved]
        effect = f"they changed a weight in {in_rounds(moved)}" if moved else "they changed no weight"
        yield _proved("false scores", f"that scores in {in_rounds(false)} are false; {effect}", RISK_SCORES)
    if signed := [result.round for result in scores if result.only_signed]:
        what = f"scores in {in_rounds(signed)} that rest on an update outside the bundle, or on rounding"
        yield Claim(Standing.SIGNED, "scores", what)


def _claims_on_plan(config: FederationConfig) -> Iterator[Claim]:
    """Yield the claims on a plan of sums, such as one of statistics, in which each round adds updates up.

    The claims also cover the members' sizes (`results.study`) and pulls (`results.statistics.fits`). An
    `AnalysisPlan` is one of statistics, not a plug-in's; by its version, it opens the pulls or hides them.
    """
    is_hidden = config.privacy is not None
    yield _proved("plan", "that the plan and the members' sizes were fixed before any result", 3, 5, 6)
    what = "that every update in a sum lies within the bounds of its member's size and votes"
    yield _proved("bounds", what, 14 if is_hidden else 11)
    what = "that each total is the sum over the whole roster, with every member counted once"
    yield _proved("sums", what, *((15, 16) if is_hidden else (8, 11)))
    yield _proved("models", "that each next step and each table follow from the totals, bit for bit", 10, 11)
    if isinstance(plan := config.plan, AnalysisPlan) and plan.rule_set.hides_pulls:
        what = "that no member sent false sums, by which it could steer a fit and read other sites' patients"
        yield Claim(Standing.UNCHECKABLE, "steering", what)
    elif isinstance(plan, AnalysisPlan):
        if plan.regressions:
            what = "that the pull that each member sent on a fit is within the bound that it declared"
            yield _proved("pulls", what, 14 if is_hidden else 11)
        what = "that each opened cell has the least size: a false count can have a smaller one opened"
        yield Claim(Standing.UNCHECKABLE, "cells", what)
    if is_hidden:
        yield _SECRECY
    yield Claim(Standing.UNCHECKABLE, "once", "that a member answered every sum from the same rows")


def _claims_on_messages(plan: MessagePlan, messages: MessageFindings | None) -> Iterator[Claim]:
    """Yield the claims on a plan whose rounds carry messages, of which long ones come in parts."""
    yield _proved("plan", "that the plan and the members' sizes were fixed before any message", 3, 5, 6)
    what = (
        "that each certified step has one signed message of every member that had not left, and that the "
        "parts in the bundle are those that the messages name"
    )
    yield _proved("messages", what, 8, 9, 11)
    if messages is not None and messages.lacking:
        yield Claim(Standing.NOT_CHECKED, "parts", "the content of the messages whose parts the bundle lacks")
    if messages is not None and messages.uncertified:
        rounds = in_rounds([sealed.round for sealed in messages.uncertified])
        what = f"the messages that were sealed in {rounds} and not certified: no bundle holds them"
        yield Claim(Standing.NOT_CHECKED, "uncertified", what)
    if plan.protocol == PROTOCOL:
        yield from _claims_on_intersection(messages)
    else:
        what = f"what the messages say: this audit does not know the protocol {plan.protocol!r}"
        yield Claim(Standing.NOT_CHECKED, "content", what)
    if plan.epsilon is not None:
        what = f"that the members added the noise that the declared epsilon {plan.epsilon} needs"
        yield Claim(Standing.UNCHECKABLE, "noise", what)


def _claims_on_intersection(messages: MessageFindings | None) -> Iterator[Claim]:
    """Yield the claims on an intersection sum, in which hospitals reply to a service's encrypted table.

    Before a verification there is no `content`, and the claims are those that it could prove.
    """
    content = None if messages is None else messages.intersection
    what = (
        "that the service's table has at most its declared size, rounded up to whole parts, and that every "
        "encrypted row lies within the bound on which epsilon rests"
    )
    has_table = content is None or content.rows is not None
    yield _claim_if(has_table, _proved("table", what, MESSAGES), "the bundle has no whole table")
    what = (
        "that each hospital has at most one certified reply, in the step for it, and none to a table that it "
        "had refused"
    )
    yield _proved("replies", what, MESSAGES)
    if content is None or content.used is not None:
        yield _proved("used", "that the service names only hospitals that replied", MESSAGES)
        what = "the hash of the service's model, and that it used the replies that it names"
        yield Claim(Standing.SIGNED, "model", what)
    uncheckable = {
        "linkage": "that the service answered the ids truly, and that the right people were linked",
        "outcomes": "that a reply holds a hospital's true outcomes: one false hospital can spoil the model",
        "fit": "that the model and the sealed scores follow from the replies",
        "once": "that no hospital gave the service anything besides its certified messages",
        "keys": "that the service erased its keys, in its backups too",
    }
    yield from (Claim(Standing.UNCHECKABLE, about, what) for about, what in uncheckable.items())


def _claims_on_sums(config: FederationConfig) -> Iterator[Claim]:
    """Yield the claims on a model that is trained under secure aggregation.

    The validators are the holders; `consensus.summed_round` defines them and the roster.
    """
    yield _proved("bounds", "that every hidden update in a sum lies within its bounds", 14)
    yield _proved("sums", "that each sum is that of the updates on a roster that a quorum signed", 15, 16)
    yield _proved("models", "that each model follows from these sums, bit for bit", 10, 11)
    yield Claim(
        Standing.SIGNED, "arrival", "whose shares reached the holders in time, and so who is in a sum"
    )
    yield _SECRECY
    if config.has_descent:
        yield from _claims_on_descent()
    else:
        yield Claim(Standing.UNCHECKABLE, "once", "that a patient or a value entered only one sum")
    if config.privacy is not None and (noise := config.privacy.noise) is not None:
        what = f"that noise of the agreed scale gives epsilon {noise.epsilon} at delta {noise.delta}"
        yield _proved("epsilon", what, EPSILON)
        yield Claim(Standing.UNCHECKABLE, "noise", "that the members added that noise")


def _claims_on_descent() -> Iterator[Claim]:
    """Yield the claims on a risk model that is fitted by gradient descent, on sums of hidden gradients.

    Such a fit tests each member's direction against the sum of the others' (`consensus.newton.descent`).
    """
    what = (
        "that each hidden direction agrees with the others' at least as far as its member declared, and "
        "that each rejection follows from these levels"
    )
    yield _proved("test", what, 11, 14)
    yield Claim(Standing.SIGNED, "votes", "the members' votes on curvature and design effect")
    what = "why a member failed the test, and that one that passed it sent true gradients afterwards"
    yield Claim(Standing.UNCHECKABLE, "intent", what)
    what = "that a member used the same patients in every sum of a fit, and each in few fits"
    yield Claim(Standing.UNCHECKABLE, "once", what)
    yield Claim(Standing.UNCHECKABLE, "noise", "that the members added noise to their gradients")


def _claims_on_members(config: FederationConfig) -> Iterator[Claim]:
    """Yield what rests on the members' word: their reports, their data, and who they are."""
    if config.task_name == CONSORTIUM:
        yield Claim(Standing.UNCHECKABLE, "names", "who stands behind a key")
        return
    reported = "their statements, and how much data they have"
    if config.privacy is None and config.task_name == RISK:
        reported = "their statements, their numbers of cases and events, and how well the model predicts"
    yield Claim(Standing.SIGNED, "reports", f"what members report: {reported}")
    data = "that a member trained on true data of its own"
    if config.plan is not None:
        data = "that a member answered from true rows of its own, which no other member has"
    if config.message_plan is not None:
        data = "that a member wrote its messages from true data of its own"
    if config.network is not None:
        data += ", with the agreed code, and put no backdoor into its update"
    yield Claim(Standing.UNCHECKABLE, "data", data)
    if weaknesses := caveats(config):  # of a federation too small to tolerate a dishonest member
        what = f"that every member was honest; {'; '.join(weaknesses)}"
        yield Claim(Standing.UNCHECKABLE, "few members", what)
    yield Claim(Standing.UNCHECKABLE, "names", "who stands behind a key, and that the model suits a purpose")


def _claims_on_charter(config: FederationConfig) -> Iterator[Claim]:
    """Yield the claims on a consortium's study that concern its charter."""
    if config.charter is None:
        return
    what = "that every founding member approved this purpose and these settings before the study began"
    yield _proved("charter", what, CHARTER)
    what = "that the contract named itself its first owner, and a quorum signed each change while it was"
    yield _proved("owner", what, CHARTER)
    what = "when members proposed, approved, left or voted to close: each time is its signer's own"
    yield Claim(Standing.SIGNED, "times", what)
    if config.message_plan is not None:
        compared = "epsilon and delta"
    elif config.plug_in:
        compared = "privacy mode"
    else:
        compared = "plan and privacy mode"
    yield _proved("approved", f"that the study ran with the approved {compared}", CHARTER)
    what = "that the rest of its configuration follows from the approved settings; each node checks that"
    yield Claim(Standing.NOT_CHECKED, "settings", what)
    what = "that the signers were members of the consortium, and what the study's predecessor was"
    yield Claim(Standing.NOT_CHECKED, "consortium", what)
    what = "that the exporter left out no later answer, such as a member's leaving; compare another's bundle"
    yield Claim(Standing.NOT_CHECKED, "answers", what)


def _claims_on_task(config: FederationConfig) -> Iterator[Claim]:
    if note := plug_in_note(config):
        yield Claim(Standing.NOT_CHECKED, "task", note)


def in_rounds(numbers: Sequence[int]) -> str:
    """Return "round 2" or "rounds 1 to 3, 7"."""
    noun = "rounds" if len(numbers) > 1 else "round"
    return f"{noun} {ranges(numbers)}"


def ranges(numbers: Sequence[int]) -> str:
    """Return ascending numbers, neighbours as a range: 1 to 3, 7."""
    runs: list[list[int]] = []
    for number in numbers:
        if runs and number == runs[-1][-1] + 1:
            runs[-1].append(number)
        else:
            runs.append([number])
    return ", ".join(str(run[0]) if len(run) == 1 else f"{run[0]} to {run[-1]}" for run in runs)
