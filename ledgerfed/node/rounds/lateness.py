"""Says after an abort which members were late with their updates, and by how much.

Only validators hear the updates, so only they say it. An update is late if it is opened after this validator
has given its scores, or after the round has ended.

Internal: it may change in any release.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import dataclass, field

from ledgerfed.node.rounds.chain_view import ChainView
from ledgerfed.node.rounds.evidence_pool import Notebook
from ledgerfed.node.rounds.inbox import Inbox
from ledgerfed.node.rounds.reporting import Reporter


@dataclass(slots=True)
class _Arrivals:
    """When a round's updates could be opened, when the wait ended, and when each was `opened`, by index."""

    notebook: Notebook
    began: float
    ended: float | None = None
    opened: dict[int, float] = field(default_factory=dict)
    told: dict[int, bool] = field(default_factory=dict)


class Lateness:
    """Follows the openings of this round and the last."""

    def __init__(
        self, chain: ChainView, inbox: Inbox, reporter: Reporter, clock: Callable[[], float] = time.monotonic
    ) -> None:
        self._chain, self._inbox, self._reporter, self._clock = chain, inbox, reporter, clock
        self._rounds: list[_Arrivals] = []

    def look(self) -> None:
        """Note what has come since the last step, and report the late members of an aborted round."""
        chain, notebook, now = self._chain, self._inbox.notebook, self._clock()
        if not chain.is_validator:
            return
        may_open = notebook.sealed is not None and chain.view.seal is not None
        if may_open and all(one.notebook is not notebook for one in self._rounds):
            self._rounds = [*self._rounds[-1:], _Arrivals(notebook, now)]
        for arrivals in self._rounds:
            own = arrivals.notebook
            if arrivals.ended is None and (own is not notebook or chain.index in own.commitments):
                arrivals.ended = now
            arrivals.opened |= dict.fromkeys(own.openings.keys() - arrivals.opened.keys(), now)
            if chain.view.aborted and chain.view.aborted[-1].round == own.view.round:
                self._report(arrivals, now)

    def _report(self, arrivals: _Arrivals, now: float) -> None:
        ended, number = arrivals.ended or now, arrivals.notebook.view.round
        for member in sorted(arrivals.notebook.effective_leaves()):
            opened = arrivals.opened.get(member)
            if (opened is not None and opened < ended) or arrivals.told.get(member) == (opened is not None):
                continue
            arrivals.told[member] = opened is not None
            how = (
                f"had not arrived here after {now - arrivals.began:.0f} s"
                if opened is None
                else f"arrived here {opened - ended:.0f} s too late"
            )
            waited = f"the validators waited for {ended - arrivals.began:.0f} s"
            said = f"aborted: the update of {self._chain.name(member)} {how}; {waited}"
            self._reporter.report("late", said, round_number=number)
