"""Step 20 of an audit, for linked outcomes: checks an intersection sum as far as that needs no secret.

The service, which is the study's PROPOSER, learns noisy sums of its users' rows by outcome. The outcomes are
those that the other members, the hospitals, have of some of the same people (`tasks.linked`). Each step is
one round, in which every member sends a message (a body, and parts if it is long) or a refusal
(docs/protocol/linked.md):

    step      the service sends                           each hospital sends
    TABLE     its encrypted rows, with proofs of bounds   its patients' ids, blinded
    ANSWERS   its answers to the blinded ids              nothing, or a refusal of the table
    REPLIES   nothing                                     its reply: encrypted totals with noise
    SCORES    a summary of its fit, and sealed scores     nothing
    RECEIPTS  nothing                                     nothing

A hospital's differential privacy holds for one reply to a table with bounded rows. So the audit fails if:
1. the service's table is false;
2. a hospital sends content after its ids in another step than that of the replies;
3. a hospital replies to a table that it has refused;
4. the service says that it used a hospital without a well-formed reply.

Any other malformed message is only a finding in the report: its receivers leave it out, and no promise rests
on it. So is the refusal of a table that holds. If the bundle lacks parts, only the body is judged.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator
from functools import partial

from ledgerfed.audit.decisions import Progress
from ledgerfed.audit.message_findings import Finding, IntersectionSum
from ledgerfed.audit.round_checks import same
from ledgerfed.consensus.intersection.ids import require_answers, require_ids
from ledgerfed.consensus.intersection.layout import ANSWERS, RECEIPTS, REPLIES, SCORES, STEPS, TABLE
from ledgerfed.consensus.intersection.reply import require_reply
from ledgerfed.consensus.intersection.scores import FitSummary, require_scores
from ledgerfed.consensus.intersection.table import verify_table
from ledgerfed.errors import InvalidValueError, VerificationError
from ledgerfed.protocol.messages import PROPOSER, Content, Message, MessageLog

NotWhole = Collection[tuple[int, int]]
"""The step and the sender of each message of which the bundle lacks a part."""


def check_intersection(
    log: MessageLog, not_whole: NotWhole, progress: Progress | None = None
) -> tuple[IntersectionSum, list[Finding]]:
    """Return what the messages show, and the findings.

    Args:
        log: the messages, as `log.steps[step][sender]`; it has only the steps that a round has certified.
        not_whole: the messages whose parts cannot be read.
        progress: is told how many rows of the table are verified, and of how many.

    Raises:
        VerificationError: the plan has other steps, or one of cases 1 to 4 applies.
    """
    same("the steps of an intersection sum", log.plan.steps, STEPS)
    verdicts_on_table = _select_hospital_messages(log, ANSWERS)
    replies = _select_hospital_messages(log, REPLIES)
    refusers = [hospital for hospital, message in verdicts_on_table.items() if message.refusal]
    repliers = [hospital for hospital, message in replies.items() if _has_content(message)]
    findings = list(_find_malformed_messages(log, not_whole))

    # Case 1. The `context` ties the proofs to this study, and the service's declared size bounds the rows.
    row_count = None
    if _is_readable(log, TABLE, PROPOSER, not_whole):
        try:
            row_count = verify_table(log.context, log.content(TABLE, PROPOSER), log.sizes[PROPOSER], progress)
        except VerificationError as error:
            raise VerificationError(
                f"the table of the service, node {PROPOSER}, is false: {error}. Hospitals that refused it: "
                f"{_join_nodes(refusers)}. Hospitals that replied all the same, and may have exposed their "
                f"patients: {_join_nodes(repliers)}"
            ) from error
        for hospital in refusers:
            reason = verdicts_on_table[hospital].refusal
            findings.append(Finding(ANSWERS, hospital, "refused a table whose proofs hold", reason))

    # Case 2.
    for step in (ANSWERS, SCORES, RECEIPTS):
        messages = _select_hospital_messages(log, step)
        if senders := [hospital for hospital, message in messages.items() if _has_content(message)]:
            raise VerificationError(
                f"{_join_nodes(senders)} sent content in the step {STEPS[step]!r}, where a hospital has none "
                "to send; it may be a further reply, for which epsilon does not hold"
            )

    # Case 3.
    if inconsistent := [hospital for hospital in repliers if hospital in refusers]:
        raise VerificationError(
            f"{_join_nodes(inconsistent)} refused the service's table, and then replied to it"
        )

    well_formed = tuple(hospital for hospital in repliers if _is_reply(replies[hospital]))
    if well_formed and log.steps[TABLE][PROPOSER].refusal:
        what = "replied although the service had sent no table"
        findings += [Finding(REPLIES, hospital, what) for hospital in well_formed]

    # Case 4.
    used = _read_used_hospitals(log)
    if silent := [hospital for hospital in used or () if hospital not in well_formed]:
        raise VerificationError(
            f"the service, node {PROPOSER}, says that it used a reply of {_join_nodes(silent)}, and no such "
            "reply is certified"
        )
    replied = well_formed if len(log.steps) > REPLIES else None
    return IntersectionSum(rows=row_count, replied=replied, used=used), findings


def _find_malformed_messages(log: MessageLog, not_whole: NotWhole) -> Iterator[Finding]:
    """Yield a finding on each message that lacks the form of its step; the table is checked apart."""

    def is_malformed(step: int, member: int, require: Callable[[Content], object]) -> bool:
        if not _is_readable(log, step, member, not_whole):
            return False
        try:
            require(log.content(step, member))
        except InvalidValueError:
            return True
        return False

    for hospital in _select_hospital_messages(log, TABLE):
        if is_malformed(TABLE, hospital, partial(require_ids, size=log.sizes[hospital])):
            yield Finding(TABLE, hospital, "sent malformed ids")
    if is_malformed(ANSWERS, PROPOSER, partial(require_answers, sizes=log.sizes)):
        yield Finding(ANSWERS, PROPOSER, "sent malformed answers")
    for hospital, message in _select_hospital_messages(log, REPLIES).items():
        if not message.refusal and not _is_reply(message):
            yield Finding(REPLIES, hospital, "sent a malformed reply")
    if len(log.steps) > SCORES and not log.steps[SCORES][PROPOSER].refusal:
        has_summary = _read_used_hospitals(log) is not None
        if not has_summary or is_malformed(SCORES, PROPOSER, require_scores):
            yield Finding(SCORES, PROPOSER, "sent malformed scores")
    for step in (REPLIES, RECEIPTS):
        if step < len(log.steps) and _has_content(log.steps[step][PROPOSER]):
            yield Finding(step, PROPOSER, "sent content where none is due")


def _read_used_hospitals(log: MessageLog) -> tuple[int, ...] | None:
    """Return the hospitals whose replies the service says it used; None if no such summary is certified."""
    if len(log.steps) <= SCORES:
        return None
    try:
        return FitSummary.from_bytes(log.steps[SCORES][PROPOSER].body).used
    except InvalidValueError:  # a refusal or a malformed body, each of which is a finding
        return None


def _select_hospital_messages(log: MessageLog, step: int) -> dict[int, Message]:
    """Return the hospitals' messages of a step; none if it is not certified."""
    messages = log.steps[step] if step < len(log.steps) else {}
    return {member: message for member, message in messages.items() if member != PROPOSER}


def _is_readable(log: MessageLog, step: int, member: int, not_whole: NotWhole) -> bool:
    """Return whether a message is certified, whole in the bundle, and no refusal."""
    return step < len(log.steps) and not log.steps[step][member].refusal and (step, member) not in not_whole


def _has_content(message: Message) -> bool:
    return bool(message.body or message.parts)


def _is_reply(message: Message) -> bool:
    """Return whether a message has the form of a reply, which is a body without parts."""
    try:
        require_reply(message.body)
    except InvalidValueError:
        return False
    return not message.parts


def _join_nodes(members: Iterable[int]) -> str:
    return ", ".join(f"node {member}" for member in members) or "none"
