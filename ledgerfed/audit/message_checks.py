"""Steps 8 and 20 of an audit, for a study whose rounds carry messages in place of updates.

`consensus.message_parts` defines such a study's plan, steps and parts. The replay of the rounds has already
checked that each certified round completes one step, with one message of every member that takes part.

Rules:
1. The audit bundle holds every part. A round certifies only their hashes, but members go on only once they
   have the parts of all who are still present. So a part may be lacking only if its sender has no message in
   the next certified step, and either has left or the plan has further steps.
2. If a member has nothing to give, its refusal and the reason are a finding (`audit.message_findings`).
3. Content is checked for the one protocol that the audit knows, the intersection sum, by which a service and
   hospitals link their records. Of any other, only the hashes are.
4. The report names each round that was sealed and has no certificate. Members may have read its messages, and
   no bundle holds them.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from ledgerfed.audit.decisions import Progress
from ledgerfed.audit.intersection_checks import check_intersection
from ledgerfed.audit.message_findings import Finding, LackingParts, MessageFindings, UncertifiedRound
from ledgerfed.consensus.intersection.layout import PROTOCOL
from ledgerfed.consensus.message_parts import may_lack_parts
from ledgerfed.errors import VerificationError
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.messages import MAX_PART_BYTES, Message, MessageLog
from ledgerfed.protocol.replay.events import Certified
from ledgerfed.protocol.replay.rounds import RoundTrace


def check_parts(
    newest: FederationConfig, steps: Sequence[Mapping[int, Message]], blobs: Mapping[bytes, bytes]
) -> tuple[LackingParts, ...]:
    """Return the messages of which the bundle lacks parts.

    Args:
        newest: the last configuration, in which a member that has left has the size 0.
        steps: for each certified step, its messages by their senders' indices.
        blobs: the bundle's documents by hash. One that is too long for a part counts as lacking.

    Raises:
        VerificationError: the bundle may not lack such a part (rule 1).
    """
    lacking = []
    for step, messages in enumerate(steps):
        for sender, message in sorted(messages.items()):
            absent = [
                part for part in message.parts if part not in blobs or len(blobs[part]) > MAX_PART_BYTES
            ]
            if not absent:
                continue
            if not may_lack_parts(newest, steps, sender=sender, step=step):
                raise VerificationError(
                    f"the part {to_hex(absent[0])} of the message of node {sender} in step {step + 1} is not "
                    f"in the bundle, or has more than {MAX_PART_BYTES} bytes; get another member's bundle"
                )
            has_left = not newest.size_of(sender)
            lacking.append(LackingParts(step, sender, len(absent), len(message.parts), has_left))
    return tuple(lacking)


def check_messages(
    log: MessageLog,
    lacking: Sequence[LackingParts],
    rounds: Sequence[RoundTrace],
    progress: Progress | None = None,
) -> MessageFindings:
    """Return what the certified messages show.

    Args:
        log: the plan, and the messages of its certified steps.
        lacking: what `check_parts` has returned.
        rounds: the contract's events of every round, also of those without a certificate.
        progress: is told how many rows of an intersection sum's table are verified, and of how many.

    Raises:
        VerificationError: a member has broken the plan's protocol so that its promises do not hold.
    """
    # Rule 2. A message has one finding at most, so a fault that the protocol's check finds replaces this one.
    findings: dict[tuple[int, int], Finding] = {}
    for step, member, message in log.messages():
        if message.refusal:
            findings[step, member] = Finding(step, member, "sent a refusal", message.refusal)

    # Rule 3.
    intersection = None
    if log.plan.protocol == PROTOCOL:
        not_whole = {(gap.step, gap.member) for gap in lacking}
        intersection, faults = check_intersection(log, not_whole, progress)
        for fault in faults:
            findings[fault.step, fault.member] = fault

    named_parts = sum(len(message.parts) for _, _, message in log.messages())
    return MessageFindings(
        plan=log.plan,
        steps=len(log.steps),
        messages=sum(len(messages) for messages in log.steps),
        parts=named_parts - sum(gap.lacking for gap in lacking),
        findings=tuple(sorted(findings.values())),
        lacking=tuple(lacking),
        uncertified=tuple(_find_uncertified_rounds(rounds, len(log.plan.steps))),
        intersection=intersection,
    )


def _find_uncertified_rounds(rounds: Sequence[RoundTrace], plan_steps: int) -> Iterator[UncertifiedRound]:
    """Yield the rounds of rule 4, each with the step that was due; every certified round completes one."""
    step = 0
    for trace in rounds:
        if isinstance(trace.ended, Certified):
            step += 1
        elif trace.sealed is not None and step < plan_steps:
            yield UncertifiedRound(step, trace.number)
