"""Risk prediction in a node: an update is a Newton step, and new outcomes are new data.

Rules:
- the cases behind an update are in the journal before it leaves, and the next update is made from cases that
  differ from all of them by enough events, or from the same (`risk.model.privacy.disclosure`);
- a node has new data while a round is due (`tasks.risk.due`), and when it may send other cases than those
  behind its update in the last certified round;
- it calls for rounds until a refit lacks the cases that it has removed or corrected
  (`risk.model.privacy.refit`), also if it may send nothing itself, and for MOST_ROUNDS at most;
- a member with too few events sends nothing, but scores the others and receives the model;
- an error in the member's files stops the node at its start; later it is reported, and the node goes on with
  the cases that it read before.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import count, takewhile
from typing import Final

from ledgerfed.consensus import RoundInput
from ledgerfed.errors import InvalidValueError
from ledgerfed.node.rounds.context import NodeContext
from ledgerfed.node.rounds.reporting import EVER, HELD_BACK, NO_UPDATE
from ledgerfed.node.rounds.task import NodeTask
from ledgerfed.node.rounds.work import PendingError
from ledgerfed.node.training.self_check import unless_refused
from ledgerfed.node.training.task import RoundStart
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.payload import Update
from ledgerfed.protocol.risk.basis import RiskBasis, read_risk_basis
from ledgerfed.tasks.risk.due import FitStatus, fit_status
from ledgerfed.tasks.risk.kept_cohort import KeptCohort
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.privacy.case_hashes import Behind, PresentCases
from ledgerfed.tasks.risk.model.privacy.disclosure import sendable
from ledgerfed.tasks.risk.model.privacy.rare_cases import without_rare
from ledgerfed.tasks.risk.model.privacy.refit import first_refit, last_round_with_case
from ledgerfed.tasks.risk.model.task import MOST_ROUNDS, RiskTask
from ledgerfed.tasks.risk.refit_calls import RefitCalls

CASES: Final = "cases"
"""The journal's step for the cases behind an update."""
_LOTS: Final = "held back"


class CasesBehind:
    """The journal's record of the cases behind each update.

    A round has a numbered entry for each set of cases: after a crash or a fork, it may get a second update.
    """

    def __init__(self, node: NodeContext) -> None:
        self._chain = node.chain
        self._signing = node.signing
        self._distinct: dict[bytes, Behind] | None = None

    def so_far(self) -> tuple[Behind, ...]:
        """Return the cases behind all earlier updates, each set once, the newest last."""
        return tuple(self._read().values())

    def of_round(self, number: int) -> bytes | None:
        """Return the record of a round's update; None if the node made none."""
        return next(reversed(self.entries(number)), None)

    def add(self, record: bytes) -> None:
        """Write the record of this round's update to the journal."""
        entries = self.entries(self._chain.view.round)
        if entries[-1:] != [record]:
            self._signing.record(CASES, len(entries).to_bytes(4), record)
        _move_last(self._read(), record)

    def _read(self) -> dict[bytes, Behind]:
        if self._distinct is None:
            distinct: dict[bytes, Behind] = {}
            for number in range(1, self._chain.view.round + 1):
                for record in self.entries(number):
                    _move_last(distinct, record)
            self._distinct = distinct
        return self._distinct

    def entries(self, number: int) -> list[bytes]:
        """Return the records of all updates that the node made in a round."""
        found = (self._signing.recalled(CASES, place.to_bytes(4), number) for place in count())
        return list(filter(None, takewhile(bool, found)))


def _move_last(distinct: dict[bytes, Behind], record: bytes) -> None:
    key = keccak(record)
    distinct[key] = distinct.pop(key) if key in distinct else Behind.from_bytes(record)


class _Retractions:
    """Says whether a record of the journal has cases that a cohort lacks, or has with other values."""

    def __init__(self, cohort: Cohort, basis: RiskBasis) -> None:
        self._cohort = cohort
        self._is_log = bool(basis.horizon)
        self._found: dict[bytes, bool] = {}

    def __call__(self, record: bytes) -> bool:
        if record not in self._found:
            self._found[record] = self._present.has_retracted(Behind.from_bytes(record), is_log=self._is_log)
        return self._found[record]

    @cached_property
    def _present(self) -> PresentCases:
        return PresentCases.of(self._cohort)


@dataclass(frozen=True, slots=True, eq=False)
class _Offer:
    """The task on the cases that may be sent, and their record; an empty one if none may.

    `as_written` is the record that an earlier release kept of the same cases. `retracts` compares an earlier
    record with all of the member's cases, and `drops` with those that may be sent.
    """

    task: RiskTask
    record: bytes
    as_written: bytes
    retracts: _Retractions
    drops: _Retractions

    @classmethod
    def of(cls, cases: Cohort | None, cohort: Cohort, config: FederationConfig) -> _Offer:
        """Return the offer of those `cases` of a `cohort` that may be sent; they are None if none may."""
        task, basis = RiskTask.of(cases, config), read_risk_basis(config.basis)
        retracts = _Retractions(cohort, basis)
        if cases is None:
            return cls(task=task, record=b"", as_written=b"", retracts=retracts, drops=retracts)
        return cls(
            task=task,
            record=Behind.of(cases).to_bytes(),
            as_written=Behind.as_written(cases).to_bytes(),
            retracts=retracts,
            drops=retracts if cases is cohort else _Retractions(cases, basis),
        )


class NodeRisk(NodeTask):
    """The `NodeTask` of a member that predicts risks; `read` returns the same object for unchanged files."""

    def __init__(self, node: NodeContext, basis: RiskBasis, read: Callable[[], Cohort]) -> None:
        self._node = node
        self._chain = node.chain
        self._reporter = node.reporter
        self._basis = basis
        self._cohort = KeptCohort(node.reporter, read)
        self._behind = CasesBehind(node)
        self._calls = RefitCalls(node)
        self._offered: _Offer | None = None
        self._known_status: tuple[object, FitStatus] | None = None
        self._recent: tuple[bytes, list[Manifest]] = b"", []
        self._first_seen: int | None = None

    def renew(self) -> None:
        self._read_again()
        self._calls.listen()
        if self._needs_refit():
            self._calls.call()

    def may_send(self) -> bool:
        return bool(self._offer().record)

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
        rounds = len(self._chain.view.certified)
        status = self._fit_status()
        if self._first_seen is None:
            self._first_seen = rounds
        if status is None or not rounds or self._is_due():
            return False
        return rounds > self._first_seen or not self._has_new_cases()

    def update(self, start: RoundStart) -> Update:
        offer = self._offer()
        if not offer.record:
            raise InvalidValueError("too few events stand behind an update of this member")
        status = self._fit_status() or FitStatus()
        began = start.round - status.streak
        update = unless_refused(start, offer.task.update(replace(start, fit_began=began)))
        self._read_again()
        if self._offer().record != offer.record:
            raise PendingError("the cases have changed during the fit, as by a withdrawal")
        self._behind.add(offer.record)
        return update

    def scores(self, index: int, given: RoundInput, held: frozenset[int]) -> tuple[int, ...]:
        return self._offer().task.scores(index, given, held)

    def _read_again(self) -> None:
        before = self._cohort()
        self._cohort.renew()
        if self._cohort() is not before:
            self._offered = None

    def _offer(self) -> _Offer:
        """Return what the next update is made from; say once what is held back, and why."""
        if self._offered is None:
            cohort = self._cohort()
            basis = self._basis
            secret = self._node.signing.lasting_secret(_LOTS)
            cases, note = sendable(self._without_rare(cohort), basis, self._behind.so_far(), secret)
            self._reporter.unhindered(HELD_BACK)
            if note is not None:
                if cases is None:
                    self._reporter.note(NO_UPDATE, note, EVER)
                else:
                    self._reporter.note("note", note, EVER)
                    self._reporter.hindered(HELD_BACK, note)
            self._offered = _Offer.of(cases, cohort, self._chain.config)
        return self._offered

    def _without_rare(self, cohort: Cohort) -> Cohort:
        fitted = without_rare(cohort, self._chain.config)
        if left_out := len(cohort) - len(fitted):
            said = f"{left_out} of {len(cohort)} cases are left out for a value too rare to send"
            self._reporter.note("note", said, EVER)
        return fitted

    def _is_due(self) -> bool:
        """Return whether all members have a reason for a round."""
        status = self._fit_status()
        if status is None:
            return False
        missed = self._node.inbox.pool.leaves.keys() - status.present
        is_due = not status.stalled and (status.unsettled or bool(missed))
        if is_due or self._needs_refit() or self._calls.are_followed():
            return True
        if status.unsettled:
            said = (
                f"the fit has not settled in {MOST_ROUNDS} rounds; the last model stays until new outcomes "
                "come. A larger `ridge` or fewer features help"
            )
            self._reporter.note("stall", said, EVER)
        return False

    def _needs_refit(self) -> bool:
        """Return whether the last model, or this round's update, has cases that were removed or corrected.

        So has a round of which the journal knows nothing, as after a restore.
        """
        view = self._chain.view
        entries = self._behind.entries
        retracts = self._offer().retracts
        if any(map(retracts, entries(view.round))):
            return True
        if self._fit_status() is None:
            return False
        if self._recent[0] != view.opened_at:
            manifests = [self._node.archive.manifest(done.manifest) for done in view.certified[-MOST_ROUNDS:]]
            self._recent = view.opened_at, manifests
        recent = self._recent[1]

        def may_have_retracted_cases(number: int) -> bool:
            return not entries(number) or any(map(retracts, entries(number)))

        last = last_round_with_case(recent, self._chain.index, may_have_retracted_cases)
        return last is not None and first_refit(recent, last) is None

    def _has_new_cases(self) -> bool:
        """Return whether the last model lacks cases that this member may send."""
        certified = self._chain.view.certified
        status = self._fit_status()
        offer = self._offer()
        if status is None or not offer.record:
            return False
        if self._chain.index not in status.present:
            return True
        last = self._behind.of_round(certified[-1].round)
        if last in (offer.record, offer.as_written):
            return False
        # a longer follow-up alone is not worth the cases that would be held back for it
        return last is None or offer.retracts(last) or not offer.drops(last)

    def _tell_waiting(self) -> None:
        """Say that one member's new outcomes start no round by themselves (`node.rounds.round_trigger`)."""
        status = self._fit_status()
        needed = self._chain.config.faults + 1
        if status is not None and self._chain.index in status.present and needed > 1:
            cases = len(self._cohort())
            said = f"{cases} cases are ready; a round begins once {needed} members have new outcomes"
            self._reporter.note("note", said, EVER)

    def _fit_status(self) -> FitStatus | None:
        """Return where the fit stands; None while the manifests have not arrived."""
        view = self._chain.view
        now = view.opened_at, view.epoch.transcript, self._chain.obstacle
        if self._known_status is None or self._known_status[0] != now:
            if not all(self._node.fetcher.has(done.manifest) for done in view.certified[-MOST_ROUNDS:]):
                return None
            self._known_status = now, fit_status(self._node.archive, self._chain.config, view)
        return self._known_status[1]
