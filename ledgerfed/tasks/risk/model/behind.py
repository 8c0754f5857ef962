"""The cases behind an update as hashes, and how a member's present cases differ from them.

Rules:
- all spellings of an id are one unit (`modalities.same_ids`), and its rows for one time are one case;
- a case that comes back with the same values under another id is no change: it cancels in a difference.

Internal: it may change in any release.
"""

from __future__ import annotations

import hashlib
import struct
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Final, NamedTuple

import numpy as np

from ledgerfed.data.modalities.same_ids import plain
from ledgerfed.data.modalities.withdrawn import short_hash
from ledgerfed.tasks.risk.model.cohort import Cohort

_CASE: Final = struct.Struct("<8s8s8s?")


class Case(NamedTuple):
    """Short hashes of a case's unit, of unit and time, and of its values; and whether it had an event."""

    unit: bytes
    key: bytes
    values: bytes
    event: bool


@dataclass(frozen=True, slots=True)
class Behind:
    """The cases behind an update, as hashes; a node keeps them in its journal."""

    cases: frozenset[Case]

    @classmethod
    def of(cls, cohort: Cohort) -> Behind:
        """Return the hashes of a cohort's cases."""
        return cls(frozenset(_hashed(cohort)))

    @classmethod
    def as_written(cls, cohort: Cohort) -> Behind:
        """Return them as earlier releases kept them, by the ids as they are written."""
        return cls(frozenset(_hashed(cohort, str)))

    def to_bytes(self) -> bytes:
        """Return the same bytes for the same cases."""
        return b"".join(_CASE.pack(*case) for case in sorted(self.cases))

    @classmethod
    def from_bytes(cls, data: bytes) -> Behind:
        """Read what `to_bytes` wrote."""
        return cls(frozenset(map(Case._make, _CASE.iter_unpack(data))))


@dataclass(frozen=True, slots=True, eq=False)
class Present:
    """The hashes of a cohort's `cases`, in its order.

    `renamed` maps the key of a case by its id as written, as an earlier release kept it, to unit and key.
    """

    cases: Sequence[Case]
    renamed: Mapping[bytes, tuple[bytes, bytes]]

    @classmethod
    def of(cls, cohort: Cohort) -> Present:
        """Return the hashes of a cohort's cases."""
        hashed = _hashed(cohort)
        return cls(hashed, {old.key: new[:2] for old, new in zip(_hashed(cohort, str), hashed, strict=True)})

    def named(self, earlier: Behind) -> frozenset[Case]:
        """Return the cases behind an earlier update under the present spelling of their ids."""
        keys = {case.key for case in self.cases}
        named = (
            case if case.key in keys else Case(*self.renamed.get(case.key, case[:2]), *case[2:])
            for case in earlier.cases
        )
        return frozenset(_told_apart(named))

    def retract(self, earlier: Behind, *, is_log: bool) -> bool:
        """Return whether a case behind an earlier update has been removed or corrected since.

        A unit that is gone counts even if another has its values, so that the journal shows it is out.
        In an event log, a case without an event gets other values whenever its unit is followed for longer.
        That is a new outcome, and no correction.
        """
        before = self.named(earlier)
        if {case.unit for case in before} - {case.unit for case in self.cases}:
            return True
        _, gone = changes(frozenset(self.cases), before)
        if not is_log:
            return bool(gone)
        values = {case.key: case.values for case in self.cases}
        return any(case.event or values.get(case.key, case.values) == case.values for case in gone)

    def seed(self) -> bytes:
        """Return a hash that changes with any of the cases."""
        return hashlib.sha256(Behind(frozenset(self.cases)).to_bytes()).digest()


def changes(now: frozenset[Case], before: frozenset[Case]) -> tuple[list[Case], list[Case]]:
    """Return the cases that came and those that are gone, without pairs that cancel."""
    came, gone = sorted(now - before), sorted(before - now)
    return _unmatched(came, gone), _unmatched(gone, came)


def _unmatched(cases: Sequence[Case], others: Sequence[Case]) -> list[Case]:
    """Return the cases that are left when each of the others takes one with its values and outcome."""
    free, left = Counter(case[2:] for case in others), []
    for case in cases:
        free[case[2:]] -= 1
        if free[case[2:]] < 0:
            left.append(case)
    return left


def _told_apart(cases: Iterable[Case]) -> list[Case]:
    """Return the cases, each repetition with another hash of its values: it counts again in an update."""
    found: dict[Case, None] = {}
    for case in cases:
        apart = case
        while apart in found:
            apart = apart._replace(values=short_hash(apart.values))
        found[apart] = None
    return [*found]


def _hashed(cohort: Cohort, spelled: Callable[[str], str] = plain) -> list[Case]:
    # rounded, since running sums may differ in their last bits once a table has grown
    since_entry = () if cohort.cases.since_entry is None else (cohort.cases.since_entry,)
    values = np.column_stack([cohort.design.X, cohort.followed, *since_entry]).round(4) + 0.0
    units = (spelled(unit).encode() for unit in cohort.cases.units)
    cases = zip(units, cohort.cases.times, values, cohort.y, strict=True)
    return _told_apart(
        Case(short_hash(unit), short_hash(time.tobytes() + unit), short_hash(row.tobytes()), bool(y))
        for unit, time, row, y in cases
    )
