"""The cases behind an update as hashes, and how a member's present cases differ from them.

Rules:
- all spellings of an id are one unit (`modalities.patients.same_ids`), and its rows for one time are one
  case;
- a case that comes back with the same values under another id is no change: it cancels in a difference.
"""

from __future__ import annotations

import hashlib
import struct
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Final, NamedTuple

import numpy as np

from ledgerfed.data.modalities.patients.same_ids import plain
from ledgerfed.data.modalities.patients.withdrawn import short_hash
from ledgerfed.tasks.risk.model.cases.cohort import Cohort

_CASE: Final = struct.Struct("<8s8s8s?")
_HASHED_DECIMALS: Final = 4
"""Values are rounded, since running sums may differ in their last bits once a table has grown."""


class Case(NamedTuple):
    """A case as short hashes.

    Attributes:
        unit: the hash of its subject's id.
        key: the hash of that id and the case's time. A corrected case keeps its key.
        values: the hash of its features and its follow-up.
        event: whether it had an event.
    """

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
        return cls(frozenset(_hash_cases(cohort)))

    @classmethod
    def as_written(cls, cohort: Cohort) -> Behind:
        """Return them as earlier releases kept them, by the ids as they are written."""
        return cls(frozenset(_hash_cases(cohort, spell=str)))

    def to_bytes(self) -> bytes:
        """Return the same bytes for the same cases."""
        return b"".join(_CASE.pack(*case) for case in sorted(self.cases))

    @classmethod
    def from_bytes(cls, data: bytes) -> Behind:
        """Read what `to_bytes` wrote."""
        return cls(frozenset(map(Case._make, _CASE.iter_unpack(data))))


@dataclass(frozen=True, slots=True, eq=False)
class PresentCases:
    """The hashes of the cases that a member has now.

    Attributes:
        cases: the hashes, in the order of the cohort.
        renamed: each case's unit and key, by the key that an earlier release made of its id as written.
    """

    cases: Sequence[Case]
    renamed: Mapping[bytes, tuple[bytes, bytes]]

    @classmethod
    def of(cls, cohort: Cohort) -> PresentCases:
        """Return the hashes of a cohort's cases."""
        cases = _hash_cases(cohort)
        as_written = _hash_cases(cohort, spell=str)
        renamed = {old.key: (new.unit, new.key) for old, new in zip(as_written, cases, strict=True)}
        return cls(cases, renamed)

    def respell(self, earlier: Behind) -> frozenset[Case]:
        """Return the cases behind an earlier update under the present spelling of their ids."""
        present_keys = {case.key for case in self.cases}
        cases = []
        for case in earlier.cases:
            if case.key not in present_keys and case.key in self.renamed:
                unit, key = self.renamed[case.key]
                cases.append(Case(unit, key, case.values, case.event))
            else:
                cases.append(case)
        return frozenset(_distinguish_repeats(cases))

    def has_retracted(self, earlier: Behind, *, is_log: bool) -> bool:
        """Return whether a case behind an earlier update has been removed or corrected since."""
        before = self.respell(earlier)

        # A unit that is gone counts even if another has its values, so that the journal shows it is out.
        removed_units = {case.unit for case in before} - {case.unit for case in self.cases}
        if removed_units:
            return True

        _, gone = diff_cases(frozenset(self.cases), before)
        if not is_log:
            return bool(gone)

        # In an event log, a case without an event gets other values whenever its unit is followed for longer.
        # That is a new outcome, and no correction.
        present_values = {case.key: case.values for case in self.cases}
        for case in gone:
            has_other_values = case.key in present_values and present_values[case.key] != case.values
            if case.event or not has_other_values:
                return True
        return False

    def seed(self) -> bytes:
        """Return a hash that changes with any of the cases."""
        return hashlib.sha256(Behind(frozenset(self.cases)).to_bytes()).digest()


def diff_cases(now: frozenset[Case], before: frozenset[Case]) -> tuple[list[Case], list[Case]]:
    """Return the cases that came and those that are gone, without pairs that cancel."""
    came = sorted(now - before)
    gone = sorted(before - now)
    return _drop_matched(came, others=gone), _drop_matched(gone, others=came)


def _drop_matched(cases: Sequence[Case], others: Sequence[Case]) -> list[Case]:
    """Return the cases that are left when each of the others takes one with its values and outcome."""
    free_matches = Counter((case.values, case.event) for case in others)
    unmatched = []
    for case in cases:
        content = case.values, case.event
        if free_matches[content] > 0:
            free_matches[content] -= 1
        else:
            unmatched.append(case)
    return unmatched


def _distinguish_repeats(cases: Iterable[Case]) -> list[Case]:
    """Return the cases, each repetition with another hash of its values: it counts again in an update."""
    distinct: dict[Case, None] = {}  # a set that keeps its order
    for case in cases:
        candidate = case
        while candidate in distinct:
            candidate = candidate._replace(values=short_hash(candidate.values))
        distinct[candidate] = None
    return list(distinct)


def _hash_cases(cohort: Cohort, spell: Callable[[str], str] = plain) -> list[Case]:
    """Return the cohort's cases in its order; `spell` gives the spelling in which an id is hashed."""
    columns = [cohort.design.X, cohort.followed]
    if cohort.cases.since_entry is not None:
        columns.append(cohort.cases.since_entry)
    # Adding 0.0 turns -0.0, which has other bytes, into 0.0.
    values = np.column_stack(columns).round(_HASHED_DECIMALS) + 0.0

    cases = []
    for written_id, time, row, y in zip(
        cohort.cases.units, cohort.cases.times, values, cohort.y, strict=True
    ):
        unit = spell(written_id).encode()
        case = Case(
            unit=short_hash(unit),
            key=short_hash(time.tobytes() + unit),
            values=short_hash(row.tobytes()),
            event=bool(y),
        )
        cases.append(case)
    return _distinguish_repeats(cases)
