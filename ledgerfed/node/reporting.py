"""Reports what a node has done, and counts it, so that the node knows whether it is idle."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import TypeVar

from ledgerfed.ledger.transactions import MinedTransaction
from ledgerfed.node.chain_view import ChainView

EVER = "ever"
TOLD_EVERY = 1_000
"""After so many series, a few seconds of work, a node says how far it is."""
_ABSENCES = ("sit out", "no update")
_T = TypeVar("_T")


@dataclass(frozen=True, slots=True)
class Progress:
    """One thing that a node has done, for logs and displays: the step's name and details."""

    round: int
    index: int
    step: str
    detail: str = ""
    gas: int = 0


class Reporter:
    """Passes each step of a node to `on_progress`; `actions_taken` counts reports and published messages.

    `sits_out` has the `round` in which the node last said that it sends no update, and `why`; it is None once
    the node has committed to one again.
    """

    def __init__(self, chain: ChainView, on_progress: Callable[[Progress], None]) -> None:
        self._chain = chain
        self._on_progress = on_progress
        self.actions_taken = 0
        self.sits_out: dict[str, object] | None = None
        self._noted: dict[tuple[str, str], object] = {}
        self._queued: deque[tuple[str, str]] = deque()

    def begin_round(self) -> None:
        """Let obstacles be reported again, except those that are reported once EVER."""
        self._noted = {said: when for said, when in self._noted.items() if when is EVER}

    def report(self, step: str, detail: str = "", gas: int = 0, round_number: int | None = None) -> None:
        """Report to `on_progress` what this node has done, by default in this round."""
        self.actions_taken += 1
        progress = Progress(round_number or self._chain.view.round, self._chain.index, step, detail, gas)
        if step in _ABSENCES:
            self.sits_out = {"round": progress.round, "why": detail}
        elif step == "commit":
            self.sits_out = None
        self._on_progress(progress)

    def queue(self, step: str, detail: str) -> None:
        """Leave a report for `report_queued`; only this may be called from other threads than the agent's."""
        self._queued.append((step, detail))

    def report_queued(self) -> None:
        while self._queued:
            self.report(*self._queued.popleft())

    def note(self, step: str, detail: str, once_in: object = None) -> None:
        """Report an obstacle once per block, or `once_in` a round (its transcript) or EVER.

        Otherwise a waiting node would count as busy.
        """
        when = self._chain.head if once_in is None else once_in
        if self._noted.get((step, detail)) != when:
            self._noted[step, detail] = when
            self.report(step, detail)

    def counted(self, what: str, series: Sequence[_T]) -> Iterator[_T]:
        """Yield each of the series; of many, report the progress of the work that `what` names."""
        for done, one in enumerate(series):
            if done and not done % TOLD_EVERY:
                self.report("note", f"{what}: {done} of {len(series)}")
            yield one

    def sent(self, step: str, mined: MinedTransaction) -> None:
        """Report a mined transaction with its block and gas."""
        self.report(step, f"block {mined.block_number}", mined.gas_used)
