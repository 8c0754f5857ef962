"""Reports after an aborted round which members were late with their updates, and by how much.

After the seal, a validator waits some time for the members' openings, and then commits to its scores of those
that have come. An update is late if its opening arrives after that, or after the round has ended. Only
validators are sure to receive the openings, so only they report.

The reports help an operator to find the slow member. They decide nothing.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import dataclass, field

from ledgerfed.node.rounds.chain_view import ChainView
from ledgerfed.node.rounds.evidence_pool import EvidencePool
from ledgerfed.node.rounds.inbox import Inbox
from ledgerfed.node.rounds.reporting import Reporter


@dataclass(slots=True)
class _Arrivals:
    """When the openings of one round arrived here, in monotonic seconds.

    Attributes:
        pool: the round's verified messages: `openings` by member, and `commitments` to scores by
            validator. Its `view.round` is the round's number.
        wait_began: when this node first knew the sealed commitments, and so could accept openings.
        wait_ended: when it committed to its scores or the round ended; None while it waits.
        arrived_at: when each opening was first seen, by member.
        reported_as_arrived: for each member that was reported, whether its opening had come by then. So a
            member is reported once as missing, and once more if its opening still arrives.
    """

    pool: EvidencePool
    wait_began: float
    wait_ended: float | None = None
    arrived_at: dict[int, float] = field(default_factory=dict)
    reported_as_arrived: dict[int, bool] = field(default_factory=dict)


class Lateness:
    """Times the openings of the last two sealed rounds, since a late one may come after its round's end.

    Args:
        chain: has this node's index and the contract's state (`view`).
        inbox: has the evidence pool of the present round.
        reporter: writes the node's log.
        clock: returns monotonic seconds.
    """

    def __init__(
        self, chain: ChainView, inbox: Inbox, reporter: Reporter, clock: Callable[[], float] = time.monotonic
    ) -> None:
        self._chain = chain
        self._inbox = inbox
        self._reporter = reporter
        self._clock = clock
        self._rounds: list[_Arrivals] = []

    def look(self) -> None:
        """Note what has come since the node's last step, and report the late members of an aborted round."""
        chain, current_pool, now = self._chain, self._inbox.pool, self._clock()
        if not chain.is_validator:
            return
        accepts_openings = current_pool.sealed is not None and chain.view.seal is not None
        if accepts_openings and all(arrivals.pool is not current_pool for arrivals in self._rounds):
            self._rounds = [*self._rounds[-1:], _Arrivals(current_pool, wait_began=now)]

        for arrivals in self._rounds:
            pool = arrivals.pool
            is_round_over = pool is not current_pool
            has_scored = chain.index in pool.commitments
            if arrivals.wait_ended is None and (is_round_over or has_scored):
                arrivals.wait_ended = now
            for member in pool.openings:
                arrivals.arrived_at.setdefault(member, now)
            aborts = chain.view.aborted  # those since the last certified round
            if aborts and aborts[-1].round == pool.view.round:
                self._report_late_members(arrivals, now)

    def _report_late_members(self, arrivals: _Arrivals, now: float) -> None:
        wait_ended = arrivals.wait_ended or now
        round_number = arrivals.pool.view.round
        committed_members = sorted(arrivals.pool.effective_leaves())
        for member in committed_members:
            arrived_at = arrivals.arrived_at.get(member)
            has_arrived = arrived_at is not None
            was_in_time = arrived_at is not None and arrived_at < wait_ended
            if was_in_time or arrivals.reported_as_arrived.get(member) == has_arrived:
                continue
            arrivals.reported_as_arrived[member] = has_arrived
            if arrived_at is None:
                how_late = f"had not arrived here after {now - arrivals.wait_began:.0f} s"
            else:
                how_late = f"arrived here {arrived_at - wait_ended:.0f} s too late"
            waited = f"the committee waited for {wait_ended - arrivals.wait_began:.0f} s"
            detail = f"aborted: the update of {self._chain.name(member)} {how_late}; {waited}"
            self._reporter.report("late", detail, round_number=round_number)
