"""Says how far a study of messages has come, as tables and sentences.

Each certified round completes one step of the plan (`consensus.message_parts`), with a message of every
member that takes part. Members declare sizes, as in any fixed plan (`results.study`). The plan goes on if a
member leaves, unless that is its proposer.

All of this follows from the certified model, which here is only a record of the steps. Nothing here reads a
message, so a member's refusal counts as one; `audit.message_checks` reads them. Members are given by their
index in the contract's registry; a method's `name` gives the name for an index.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.messages import PROPOSER, MessagePlan
from ledgerfed.protocol.replay.words import Names
from ledgerfed.protocol.totals import Progress, sizes_of
from ledgerfed.results.statistics.result import AnalysisResult
from ledgerfed.results.statistics.words import Row
from ledgerfed.results.value import DONE

MESSAGES: Final = "messages"
"""The kind of these tables."""
_ON_STEPS: Final = "a message can be a refusal; the audit report names those"
_ON_SIZES: Final = "a size is the public limit of a member's rows, which it has agreed to at joining"


@dataclass(frozen=True, slots=True)
class MessageProgress:
    """A plan of messages with its certified steps.

    Attributes:
        config: the newest configuration, in whose `roster` of sizes a member that has left has 0.
        plan: the name of the `protocol`, the names of its `steps`, and the declared `epsilon` and `delta`.
        progress: what the newest certified model holds: the members' `sizes` once a step is certified, and
            in `sums` a record for each certified step, whose `entries` are None where a member sent nothing.
    """

    config: FederationConfig
    plan: MessagePlan
    progress: Progress

    @property
    def is_finished(self) -> bool:
        """Whether every step is certified."""
        return len(self.progress.sums) == len(self.plan.steps)

    @property
    def is_halted(self) -> bool:
        """Whether the proposer has left before the last step."""
        return not self.is_finished and not self.config.size_of(PROPOSER)

    @property
    def sizes(self) -> tuple[int, ...]:
        """The members' sizes in the first step, by registry index."""
        return self.progress.sizes or sizes_of(self.config.roster)

    @property
    def leavers(self) -> list[int]:
        """The members that had a size in the first step, and have none now."""
        return [member for member, size in enumerate(self.sizes) if size and not self.config.size_of(member)]

    def state_in_words(self, name: Names) -> str:
        """Return how far the plan is, who has left, and for a halted plan the remedy."""
        done, total = len(self.progress.sums), len(self.plan.steps)
        if self.is_halted:
            return (
                f"The plan is halted after {done} of {total} steps: its proposer {name(PROPOSER)} has left. "
                "Close the study, and propose a new one."
            )
        if self.is_finished:
            words = f"The plan is finished, after {total} {'step' if total == 1 else 'steps'}."
        else:
            words = (
                f"The plan is under way: {done} of {total} steps are certified, and the next is "
                f"{self.plan.steps[done]!r}."
            )
        if self.leavers:
            words += f" Members that have left: {', '.join(map(name, self.leavers))}."
        return words

    @property
    def disclosure(self) -> str:
        """Who may read the messages, and the epsilon that the plan declares."""
        words = f"Every member may read every message of the protocol {self.plan.protocol!r}."
        if self.plan.epsilon is None:
            return f"{words} The plan declares no differential privacy."
        return (
            f"{words} The plan declares differential privacy with epsilon {self.plan.epsilon} and delta "
            f"{self.plan.delta} for each patient of a member other than the proposer. That does not protect "
            "the proposer's data, and nobody can check that the noise was added."
        )

    def tables(self, name: Names) -> tuple[AnalysisResult, AnalysisResult]:
        """Return the table of the steps, and that of the members."""
        steps = _build_table(
            "steps",
            title="The steps of the plan, and who has a message in each",
            header=("step", "name", "state", "messages from"),
            rows=[self._step_row(step, name) for step in range(len(self.plan.steps))],
            note=_ON_STEPS,
        )
        members = _build_table(
            "members",
            title="The members, and their declared sizes",
            header=("member", "size", "part"),
            rows=[self._member_row(member, name) for member in range(len(self.config.roster))],
            note=_ON_SIZES,
        )
        return steps, members

    def _step_row(self, step: int, name: Names) -> Row:
        done = len(self.progress.sums)
        if step < done:
            entries = self.progress.sums[step].entries
            senders = [name(member) for member, entry in enumerate(entries) if entry is not None]
            return step + 1, self.plan.steps[step], "certified", ", ".join(senders)
        if self.is_halted:
            return step + 1, self.plan.steps[step], "halted", ""
        return step + 1, self.plan.steps[step], "due" if step == done else "to come", ""

    def _member_row(self, member: int, name: Names) -> Row:
        size = self.sizes[member] if member < len(self.sizes) else 0
        if not size:
            return name(member), 0, "none: it left before the first step, or joined later"
        part = "proposer" if member == PROPOSER else "member"
        return name(member), size, f"{part}; has left" if member in self.leavers else part


def _build_table(
    name: str, *, title: str, header: tuple[str, ...], rows: list[Row], note: str
) -> AnalysisResult:
    return AnalysisResult(
        name=name,
        kind=MESSAGES,
        status=DONE,
        header=header,
        rows=tuple(rows),
        notes=(note,),
        problem=None,
        table={},
        title=title,
    )
