"""Risk prediction in a node: an update is a Newton step, and new outcomes are news.

Rules:
- the cases behind an update are in the journal before it leaves, and the next update is made from cases that
  differ from all of them by enough events, or from the same (`risk.disclosure`);
- a node has news while a round is due (`node.risk_rounds`), and when it may send other cases than those
  behind its update in the last certified round;
- a member with too few events sends nothing, but scores the others and receives the model;
- an error in the member's files stops the node at its start; later it is reported, and the node goes on with
  the cases that it read before.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from itertools import count, takewhile
from typing import Final

from ledgerfed.consensus import RoundInput
from ledgerfed.errors import InvalidValueError
from ledgerfed.node.context import NodeContext
from ledgerfed.node.kept_cohort import KeptCohort
from ledgerfed.node.reporting import EVER
from ledgerfed.node.risk_rounds import Standing, standing
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.payload import Update
from ledgerfed.protocol.risk_basis import RiskBasis
from ledgerfed.risk.cohort import Cohort
from ledgerfed.risk.disclosure import Behind, sendable
from ledgerfed.risk.task import MOST_ROUNDS, RiskTask
from ledgerfed.training.self_check import unless_refused
from ledgerfed.training.task import RoundStart

_CASES: Final = "cases"


class CasesBehind:
    """The journal's record of the cases behind each update.

    A round has a numbered entry for each set of cases: after a crash or a fork, it may get a second update.
    """

    def __init__(self, node: NodeContext) -> None:
        self._chain, self._signing = node.chain, node.signing
        self._distinct: dict[bytes, Behind] | None = None

    def so_far(self) -> tuple[Behind, ...]:
        """Return the cases behind all earlier updates, each set once, the newest last."""
        return tuple(self._read().values())

    def of_round(self, number: int) -> bytes | None:
        """Return the record of a round's update; None if the node made none."""
        return next(reversed(self._entries(number)), None)

    def add(self, record: bytes) -> None:
        """Write the record of this round's update to the journal."""
        entries = self._entries(self._chain.view.round)
        if entries[-1:] != [record]:
            self._signing.record(_CASES, len(entries).to_bytes(4), record)
        _move_last(self._read(), record)

    def _read(self) -> dict[bytes, Behind]:
        if self._distinct is None:
            distinct: dict[bytes, Behind] = {}
            for number in range(1, self._chain.view.round + 1):
                for record in self._entries(number):
                    _move_last(distinct, record)
            self._distinct = distinct
        return self._distinct

    def _entries(self, number: int) -> list[bytes]:
        found = (self._signing.recalled(_CASES, place.to_bytes(4), number) for place in count())
        return list(filter(None, takewhile(bool, found)))


def _move_last(distinct: dict[bytes, Behind], record: bytes) -> None:
    key = keccak(record)
    distinct[key] = distinct.pop(key) if key in distinct else Behind.from_bytes(record)


@dataclass(frozen=True, slots=True, eq=False)
class _Offer:
    """The task on the cases that may be sent, and their record; an empty one if none may.

    `as_written` is the record that an earlier release kept of the same cases.
    """

    task: RiskTask
    record: bytes
    as_written: bytes


class NodeRisk:
    """The `NodeTask` of a member that predicts risks; `read` returns the same object for unchanged files."""

    def __init__(self, node: NodeContext, basis: RiskBasis, read: Callable[[], Cohort]) -> None:
        self._node, self._chain, self._reporter = node, node.chain, node.reporter
        self._basis, self._cohort = basis, KeptCohort(node.reporter, read)
        self._behind = CasesBehind(node)
        self._offered: _Offer | None = None
        self._stood: tuple[object, Standing] | None = None
        self._first_seen: int | None = None

    def renew(self) -> None:
        before = self._cohort()
        self._cohort.renew()
        if self._cohort() is not before:
            self._offered = None

    def may_send(self) -> bool:
        return bool(self._offer().record)

    def may_score(self) -> bool:
        return True

    def news(self) -> object | None:
        if not self._is_due():
            if not self._has_new_cases():
                return None
            self._tell_waiting()
        return len(self._chain.view.certified), self._offer().record

    def without_news(self) -> str:
        return "no new outcomes here; this member joins the round with the cases that it has sent before"

    def is_finished(self) -> bool:
        """Return whether no round is due; cases that were new at the start get a round first."""
        rounds, stands = len(self._chain.view.certified), self._standing()
        if self._first_seen is None:
            self._first_seen = rounds
        if stands is None or not rounds or self._is_due():
            return False
        return rounds > self._first_seen or not self._has_new_cases()

    def update(self, start: RoundStart) -> Update:
        offer = self._offer()
        if not offer.record:
            raise InvalidValueError("too few events stand behind an update of this member")
        began = start.round - (self._standing() or Standing()).streak
        update = unless_refused(start, offer.task.update(replace(start, fit_began=began)))
        self._behind.add(offer.record)
        return update

    def scores(self, index: int, given: RoundInput, held: frozenset[int]) -> tuple[int, ...]:
        return self._offer().task.scores(index, given, held)

    def _offer(self) -> _Offer:
        """Return what the next update is made from; say once what is held back, and why."""
        if self._offered is None:
            cases, note = sendable(self._cohort(), self._basis, self._behind.so_far())
            if note is not None:
                self._reporter.note("no update" if cases is None else "note", note, EVER)
            record = b"" if cases is None else Behind.of(cases).to_bytes()
            as_written = b"" if cases is None else Behind.as_written(cases).to_bytes()
            self._offered = _Offer(RiskTask(cases, self._basis), record, as_written)
        return self._offered

    def _is_due(self) -> bool:
        """Return whether all members have a reason for a round."""
        stands = self._standing()
        if stands is None:
            return False
        if stands.stalled and stands.unsettled:
            said = (
                f"the fit has not settled in {MOST_ROUNDS} rounds; the last model stays until new outcomes "
                "come. A larger `ridge` or fewer features help"
            )
            self._reporter.note("stall", said, EVER)
        missed = self._node.inbox.notebook.leaves.keys() - stands.present
        return not stands.stalled and (stands.unsettled or bool(missed))

    def _has_new_cases(self) -> bool:
        """Return whether the last model lacks cases that this member may send."""
        certified, stands, offer = self._chain.view.certified, self._standing(), self._offer()
        if stands is None or not offer.record:
            return False
        if self._chain.index not in stands.present:
            return True
        return self._behind.of_round(certified[-1].round) not in (offer.record, offer.as_written)

    def _tell_waiting(self) -> None:
        """Say that one member's new outcomes start no round by themselves (`node.round_trigger`)."""
        stands = self._standing()
        if stands is not None and self._chain.index in stands.present:
            needed, cases = self._chain.config.faults + 1, len(self._cohort())
            said = f"{cases} cases are ready; a round begins once {needed} members have new outcomes"
            self._reporter.note("note", said, EVER)

    def _standing(self) -> Standing | None:
        """Return where the fit stands; None while the manifests have not arrived."""
        view = self._chain.view
        now = view.opened_at, view.epoch.transcript, self._chain.obstacle
        if self._stood is None or self._stood[0] != now:
            if not all(self._node.fetcher.has(done.manifest) for done in view.certified[-MOST_ROUNDS:]):
                return None
            self._stood = now, standing(self._node.archive, self._chain.config, view)
        return self._stood[1]
