"""Reports what a node has done, and counts it, so that the node knows whether it is idle.

Each report is a `Progress` with the name of a *step*, such as "commit" or "seal"; logs and the dashboard show
them. The node's agent runs the same code many times in a round. So a state that merely lasts, such as a wait,
is passed to `note`, which drops repeats. A *hindrance* is a lasting reason why the member's data do not reach
the rounds; the constants from NO_UPDATE to HELD_BACK are its kinds.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import TypeVar

from ledgerfed.ledger.transactions import MinedTransaction
from ledgerfed.node.rounds.chain_view import ChainView
from ledgerfed.node.training.task import Awaited

EVER = "ever"
"""As `once_in` of `Reporter.note`: report it once while the node runs."""
TOLD_EVERY = 1_000
"""After so many series, a few seconds of work, a node says how far it is."""
NO_UPDATE = "no update"
"""The member may send no update, as when it has too few rows."""
SIT_OUT = "sit out"
"""The member tried to make an update, and that failed."""
OLD_ROWS = "old rows"
"""The member's data cannot be read again, so the node goes on with those that it has."""
IN_DOUBT = "in doubt"
"""The node signs nothing in this round: its record of what it has signed may be incomplete."""
ALL_SPENT = "all spent"
"""After a restore from a backup: all earlier values may have been in a secure sum, and enter no other."""
TERMS = "terms"
"""The federation's rules in force disclose more than the member has accepted."""
HELD_BACK = "held back"
"""The member sends updates, but not with all its cases."""
_T = TypeVar("_T")


@dataclass(frozen=True, slots=True)
class Progress:
    """One thing that a node has done, for logs and displays.

    Attributes:
        round: the round that it belongs to.
        index: the member whose node did it.
        step: its name, such as "commit" or "seal".
        detail: a hash, a block or a reason, as text.
        gas: what its transaction used; 0 without one.
        study: the name of its study; empty for the rounds of a node's own contract.
    """

    round: int
    index: int
    step: str
    detail: str = ""
    gas: int = 0
    study: str = ""


class Reporter:
    """Passes each step of a node to `on_progress`, and remembers why the node sends no updates.

    Attributes:
        actions_taken: the number of reports and published messages; if a step adds none, the node may rest.
        reports: the number of reports.
        repeats: the number of messages that had been published before.
        hindrances: the first round and the reason of each hindrance, by its kind. Whoever finds one gone
            calls `unhindered`; SIT_OUT lasts until the node has committed again.
    """

    def __init__(self, chain: ChainView, on_progress: Callable[[Progress], None]) -> None:
        self._chain = chain
        self._on_progress = on_progress
        self.actions_taken = self.reports = self.repeats = 0
        self.hindrances: dict[str, tuple[int, str]] = {}
        self._last_noted: dict[tuple[str, str], object] = {}  # by step and detail: the block, or `once_in`
        self._queued: deque[tuple[str, str]] = deque()

    @property
    def sits_out(self) -> dict[str, object] | None:
        """The `round` since which the node sends no update and `why`, or None if nothing hinders it.

        The key `waits` is added if that is no fault: the reason is an `Awaited`, as when new data have yet to
        come.
        """
        for kind in (TERMS, NO_UPDATE, IN_DOUBT, SIT_OUT):
            if kind in self.hindrances:
                first_round, why = self.hindrances[kind]
                if not isinstance(why, Awaited):
                    return {"round": first_round, "why": why}
                if ALL_SPENT in self.hindrances:
                    return {"round": first_round, "why": f"{self.hindrances[ALL_SPENT][1]}; {why}"}
                return {"round": first_round, "why": why, "waits": True}
        return None

    def hindered(self, kind: str, why: str) -> None:
        """Remember a hindrance, without a report. One that is known keeps the round in which it began."""
        first_round = self.hindrances[kind][0] if kind in self.hindrances else self._chain.view.round
        self.hindrances[kind] = first_round, why

    def unhindered(self, kind: str) -> None:
        """Forget a hindrance."""
        self.hindrances.pop(kind, None)

    def begin_round(self) -> None:
        """Let obstacles be reported again, except those that are reported once EVER."""
        self._last_noted = {report: when for report, when in self._last_noted.items() if when is EVER}

    def report(self, step: str, detail: str = "", gas: int = 0, round_number: int | None = None) -> None:
        """Report to `on_progress` what this node has done, by default in this round."""
        self.actions_taken += 1
        self.reports += 1
        progress = Progress(round_number or self._chain.view.round, self._chain.index, step, detail, gas)
        if step in (NO_UPDATE, OLD_ROWS):
            self.hindered(step, detail)
        elif step == SIT_OUT and IN_DOUBT not in self.hindrances:
            self.hindrances[SIT_OUT] = progress.round, detail
        elif step == "commit":
            self.unhindered(SIT_OUT)
        self._on_progress(progress)

    def queue(self, step: str, detail: str) -> None:
        """Leave a report for `report_queued`; only this may be called from other threads than the agent's."""
        self._queued.append((step, detail))

    def report_queued(self) -> None:
        """Report what other threads have queued; to be called in the agent's thread."""
        while self._queued:
            self.report(*self._queued.popleft())

    def note(self, step: str, detail: str, once_in: object = None) -> None:
        """Report an obstacle, unless it is a repeat; otherwise a waiting node would count as busy.

        By default it is reported once in each block. With `once_in` it is reported again only when that value
        changes or a round begins: pass the hash that identifies the round, or EVER for a single report.
        """
        if step == NO_UPDATE:  # it may hold again, long after it was reported
            self.hindered(step, detail)
        when = self._chain.head if once_in is None else once_in
        if self._last_noted.get((step, detail)) != when:
            self._last_noted[step, detail] = when
            self.report(step, detail)

    def counted(self, what: str, series: Sequence[_T]) -> Iterator[_T]:
        """Yield each of the series; of many, report the progress of the work that `what` names."""
        for done, item in enumerate(series):
            if done and not done % TOLD_EVERY:
                self.report("note", f"{what}: {done} of {len(series)}")
            yield item

    def sent(self, step: str, mined: MinedTransaction) -> None:
        """Report a mined transaction with its block and gas."""
        self.report(step, f"block {mined.block_number}", mined.gas_used)
