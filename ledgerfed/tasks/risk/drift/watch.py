"""Keeps a directory's record of arrivals and its warning of drift up to date."""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Final, Protocol

import numpy as np

from ledgerfed.errors import LedgerFedError
from ledgerfed.node.runtime.progress import Reporter
from ledgerfed.node.runtime.storage.inputs import file_stamp
from ledgerfed.node.runtime.storage.member_record import FILE as MEMBER_FILE
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.store.drift_note import DriftNote, read_drift_note, write_drift_note
from ledgerfed.store.lock import locked
from ledgerfed.tasks.risk.certified import Certified
from ledgerfed.tasks.risk.drift.arrivals import FILE, LOCK, Arrivals, read_arrivals, write_arrivals
from ledgerfed.tasks.risk.drift.measurement import Drift
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.measures.certified_risks import certified_log_odds
from ledgerfed.tasks.risk.model.measures.measuring import measured_cases
from ledgerfed.tasks.risk.model.secure.totals import in_units

RETRY_SECONDS: Final = 60.0


class Member(Protocol):
    """What drift needs of a `RiskMember`, which documents it."""

    @property
    def directory(self) -> Path: ...

    def cohort(self) -> Cohort: ...

    def has_model(self) -> bool: ...

    def certified(self) -> Certified: ...

    def basis_of(self, certified: Certified) -> RiskBasis: ...


class DriftWatch:
    """Returns the cases that `read` does, and measures drift whenever they or the model have changed.

    A failure is told and noted, and stops no round.
    """

    def __init__(self, member: Member, read: Callable[[], Cohort], tell: Reporter) -> None:
        self._member = member
        self._home = member.directory
        self._read = read
        self._tell = tell
        self._seen: object = None
        self._measured: object = None
        self._retry_at = np.inf

    def __call__(self) -> Cohort:
        cohort = self._read()
        seen = cohort, file_stamp(self._home / MEMBER_FILE), file_stamp(self._home / FILE)
        if seen != self._seen or time.monotonic() >= self._retry_at:
            self._seen, self._retry_at = seen, np.inf
            try:
                with locked(self._home / LOCK):
                    self._update_note(cohort)
            except (LedgerFedError, OSError, np.linalg.LinAlgError) as error:
                self._measured, self._retry_at = None, time.monotonic() + RETRY_SECONDS
                self._tell.once("warning", f"drift is not measured: {error}")
        return cohort

    def _update_note(self, cohort: Cohort) -> None:
        before = read_drift_note(self._home)
        try:
            note = self._next_note(cohort, before)
        except (LedgerFedError, OSError, np.linalg.LinAlgError) as error:
            write_drift_note(self._home, replace(before, problem=str(error)))
            raise
        if note != before:
            write_drift_note(self._home, note)
        if note.warning and not before.warning:
            self._tell("drift", f"{note.warning} `ledgerfed model` has the figures")

    def _next_note(self, cohort: Cohort, before: DriftNote) -> DriftNote:
        last = self._member.certified() if self._member.has_model() else None
        model = "" if last is None else to_hex(last.model.hash())
        if self._measured == (cohort, model, file_stamp(self._home / FILE)):
            return before
        arrivals = read_arrivals(self._home).update(cohort, model, time.time())
        write_arrivals(self._home, arrivals)
        self._measured = cohort, model, file_stamp(self._home / FILE)
        if last is None or cohort.log_alarm or not arrivals.numbers.any():
            return DriftNote()
        drift = _measure(self._member, last, cohort, arrivals)
        return DriftNote(drift.verdict(), before.since or int(time.time())) if drift.warns else DriftNote()


def measure_drift(member: Member) -> Drift:
    """Return the drift on the member's files as they are now; nothing is written."""
    last, cohort = member.certified(), member.cohort()
    cohort.require_subjects()
    arrivals = read_arrivals(member.directory).update(cohort, to_hex(last.model.hash()), time.time())
    return _measure(member, last, cohort, arrivals)


def reset_baseline(member: Member) -> None:
    """Make all present cases the baseline, and end any warning."""
    home, now = member.directory, int(time.time())
    model, cohort = to_hex(member.certified().model.hash()), member.cohort()
    with locked(home / LOCK):
        cases = read_arrivals(home).update(cohort, model, now).cases
        write_arrivals(home, Arrivals(tuple(case._replace(number=0) for case in cases), model, now))
        write_drift_note(home, DriftNote())


def _measure(member: Member, last: Certified, cohort: Cohort, arrivals: Arrivals) -> Drift:
    basis = member.basis_of(last)
    cohort = in_units(cohort, basis)
    trained = np.array([case.is_trained for case in arrivals.cases], np.bool_)
    log_odds = certified_log_odds(cohort, basis, last.model, last.fit, weight=last.weight, trained=trained)
    was_warned = bool(read_drift_note(member.directory).warning)
    return Drift(cohort, log_odds, arrivals.numbers, was_warned, measured_cases(basis, cohort))
