"""What step 20 of an audit has found in a study's messages, as values and as sentences for the report.

A *finding*, such as a member's refusal in a step of the plan (`consensus.message_parts`), is something that
the report names while the audit still passes. The audit reads the content of one protocol, the *intersection
sum*: a service sends an encrypted table of its users, and hospitals reply with encrypted totals over those
who are their patients.

Members are given by their index in the contract's registry; a method's `name` gives the name for an index.
A refusal's reason is a member's own text. Sentences quote it, and pages print it without any markup.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import asdict, dataclass
from typing import Any

from ledgerfed.protocol.messages import MessagePlan
from ledgerfed.protocol.replay.words import Names


@dataclass(frozen=True, slots=True, order=True)
class Finding:
    """A refusal, or a fault of one message that the plan can go on without.

    Attributes:
        step: the message's step, from 0.
        member: its sender's registry index.
        what: what the member did, to follow its name.
        reason: the text of a refusal; empty for any other message.
    """

    step: int
    member: int
    what: str
    reason: str = ""


@dataclass(frozen=True, slots=True)
class LackingParts:
    """A message that is not whole in the bundle, for a reason that the rules allow.

    Attributes:
        step: the message's step, from 0.
        member: its sender's registry index.
        lacking: how many of its parts are not there.
        parts: how many it has.
        has_left: whether its sender has left; if not, its step is the newest of an unfinished plan.
    """

    step: int
    member: int
    lacking: int
    parts: int
    has_left: bool


@dataclass(frozen=True, slots=True)
class UncertifiedRound:
    """A round whose commitments reached the chain, and that has no certificate. No bundle has its messages.

    Attributes:
        step: the step that was due, from 0.
        round: the round's number.
    """

    step: int
    round: int


@dataclass(frozen=True, slots=True, kw_only=True)
class IntersectionSum:
    """What the messages of an intersection sum show to anybody.

    Attributes:
        rows: the rows of the service's table, whose proofs hold; None if no table was verified.
        replied: the hospitals with a well-formed reply; None before that step is certified.
        used: the hospitals whose replies the service says it has used; None if it has not said.
    """

    rows: int | None
    replied: tuple[int, ...] | None
    used: tuple[int, ...] | None


@dataclass(frozen=True, slots=True, kw_only=True)
class MessageFindings:
    """The result of the audit's step on messages.

    Attributes:
        plan: the name of the `protocol`, the names of its `steps`, and the declared `epsilon` and `delta`.
        steps: how many of its steps are certified.
        messages: how many messages these have.
        parts: how many parts of them the bundle has.
        findings: refusals and faults, by step and member.
        lacking: the messages that are not whole.
        uncertified: the sealed rounds without a certificate.
        intersection: the content of an intersection sum; None for any other protocol, which is unknown here.
    """

    plan: MessagePlan
    steps: int
    messages: int
    parts: int
    findings: tuple[Finding, ...]
    lacking: tuple[LackingParts, ...]
    uncertified: tuple[UncertifiedRound, ...]
    intersection: IntersectionSum | None

    @property
    def on_lacking(self) -> str:
        """What a verdict must add about lacking parts; empty if the bundle has all."""
        count = sum(message.lacking for message in self.lacking)
        if not count:
            return ""
        return f"INCOMPLETE: it lacks {count} {'part' if count == 1 else 'parts'} of messages"

    @property
    def on_findings(self) -> str:
        """What a verdict must add about refusals and faults; empty if there are none."""
        count = len(self.findings)
        if not count:
            return ""
        return "1 refusal or faulty message" if count == 1 else f"{count} refusals or faulty messages"

    @property
    def on_protocol(self) -> str:
        """What a verdict must add about a protocol that the audit does not know; else empty."""
        if self.intersection is not None:
            return ""
        return f"of the protocol {self.plan.protocol!r}, only the messages' hashes are checked"

    def content_in_words(self, name: Names) -> Iterator[str]:
        """Yield sentences on what was read of the messages."""
        if (content := self.intersection) is None:
            yield f"This audit does not know the protocol {self.plan.protocol!r}, and checked only hashes."
            return
        if content.rows is None:
            yield "No table of the service was verified."
        else:
            yield f"The service's encrypted table has {content.rows:,} rows, and all its proofs hold."
        if content.replied is not None:
            yield f"Hospitals with one certified, well-formed reply: {_join_names(content.replied, name)}."
        if content.used is not None:
            yield f"The service says that it used the replies of: {_join_names(content.used, name)}."

    def findings_in_words(self, name: Names) -> Iterator[str]:
        """Yield a sentence on each refusal and fault."""
        for finding in self.findings:
            reason = f' It says: "{finding.reason}"' if finding.reason else ""
            step = self.plan.steps[finding.step]
            yield f"In the step {step!r}, {name(finding.member)} {finding.what}.{reason}"

    def gaps_in_words(self, name: Names) -> Iterator[str]:
        """Yield a sentence on each message and round whose content the bundle lacks."""
        for message in self.lacking:
            why = (
                "That member has left" if message.has_left else "That step is the newest; export again later"
            )
            yield (
                f"The bundle lacks {message.lacking} of {message.parts} parts of the message of "
                f"{name(message.member)} in the step {self.plan.steps[message.step]!r}, so its content was "
                f"not checked. {why}."
            )
        for sealed in self.uncertified:
            yield (
                f"Round {sealed.round} sealed messages for the step {self.plan.steps[sealed.step]!r}, and "
                "has no certificate. Members may have read them. The bundle does not hold them, so it does "
                "not show that they equal the certified ones."
            )

    def lines(self, name: Names) -> Iterator[str]:
        """Yield the sentences on content, findings and gaps."""
        yield from self.content_in_words(name)
        yield from self.findings_in_words(name)
        yield from self.gaps_in_words(name)

    def document(self) -> dict[str, Any]:
        """Return all of it as one JSON object; steps are called by their names."""

        def with_step_name(record: Finding | LackingParts | UncertifiedRound) -> dict[str, Any]:
            return asdict(record) | {"step": self.plan.steps[record.step]}

        return {
            "protocol": self.plan.protocol,
            "epsilon": self.plan.epsilon,
            "delta": self.plan.delta,
            "certified_steps": [*self.plan.steps[: self.steps]],
            "messages": self.messages,
            "parts": self.parts,
            "findings": [*map(with_step_name, self.findings)],
            "lacking_parts": [*map(with_step_name, self.lacking)],
            "uncertified_rounds": [*map(with_step_name, self.uncertified)],
            "intersection_sum": None if self.intersection is None else asdict(self.intersection),
        }


def _join_names(members: tuple[int, ...], name: Names) -> str:
    return ", ".join(map(name, members)) or "none"
