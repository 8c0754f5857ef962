"""Decides which cases may stand behind an update, so that no single patient or machine is published.

An update holds the sum of the rows with an event, and the difference of two updates that of the cases which
changed. Rules:
- behind an update stand at least `min_events` events and as many non-events, each from `min_units` units;
- so do behind its difference to every earlier update, unless there is none. New cases wait until then;
- all spellings of an id are one unit (`modalities.same_ids`), and its rows for one time are one case;
- a case that comes back with the same values under another id is no change: it cancels in the difference;
- a column in which fewer than `min_events` cases differ from the rest is sent as if none did: its
  cross-products would be the rows of those few.

docs/threats.md says what an update reveals all the same.
"""

from __future__ import annotations

import hashlib
import struct
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Final

import numpy as np

from ledgerfed.modalities.labels import counted
from ledgerfed.modalities.same_ids import plain
from ledgerfed.protocol.risk_basis import RiskBasis
from ledgerfed.risk.cohort import Cohort
from ledgerfed.risk.masking import masked as masked

_CASE: Final = struct.Struct("<8s8s8s?")
_Case = tuple[bytes, bytes, bytes, bool]
"""Short hashes of a case's unit, of unit and time, and of its values; and whether it had an event."""


@dataclass(frozen=True, slots=True)
class Behind:
    """The cases behind an update, as hashes; a node keeps them in its journal."""

    cases: frozenset[_Case]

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
        return cls(frozenset(_CASE.iter_unpack(data)))


def shortage(cohort: Cohort, basis: RiskBasis) -> str | None:
    """Return the line for a member that may send no update; None if it has cases enough."""
    for value, kind in ((1, "event"), (0, "non-event")):
        chosen = cohort.y == value
        units = [unit for unit, _ in {*zip(cohort.patients[chosen], cohort.cases.times[chosen], strict=True)}]
        if len(units) < basis.min_events or len({*units}) < basis.min_units:
            return (
                f"{counted(len(units), kind)} from {counted(len({*units}), 'unit')}, and an update needs "
                f"{basis.min_events} from {basis.min_units} patients or machines, or it would disclose them: "
                "this member receives the model but sends nothing until it has more"
            )
    return None


def sendable(cohort: Cohort, basis: RiskBasis, before: Sequence[Behind]) -> tuple[Cohort | None, str | None]:
    """Return the cases for the next update, None if none may be sent, and a line unless these are all.

    `before` are the cases behind the earlier updates, the newest last.
    """
    if short := shortage(cohort, basis):
        return None, short
    hashed = _hashed(cohort)
    renamed = {old[1]: new[:2] for old, new in zip(_hashed(cohort, str), hashed, strict=True)}
    changes = [_changes(frozenset(hashed), earlier.cases, renamed) for earlier in before]
    if all(not (came or gone) or _are_enough([*came, *gone], basis) for came, gone in changes):
        return cohort, None
    came, gone = changes[-1]
    limit = (
        f"{basis.min_events} events and as many non-events have changed, or the difference would show them"
    )
    if not gone:
        waiting, new = f"{len(came)} new cases wait until {limit}", {*came}
        return cohort[np.array([case not in new for case in hashed])], waiting
    changed = len({key for _, key, _, _ in gone})
    return (
        None,
        f"{changed} cases of the last update were corrected or removed; nothing is sent until {limit}",
    )


def _changes(
    now: frozenset[_Case], earlier: frozenset[_Case], renamed: Mapping[bytes, tuple[bytes, bytes]]
) -> tuple[list[_Case], list[_Case]]:
    """Return the cases that came and those that are gone, without pairs that cancel.

    `renamed` maps the key of a case by its id as written, as an earlier release kept it, to unit and key.
    """
    keys = {case[1] for case in now}
    named = (case if case[1] in keys else (*renamed.get(case[1], case[:2]), *case[2:]) for case in earlier)
    before = {*_told_apart(named)}
    came, gone = sorted(now - before), sorted(before - now)
    return _unmatched(came, gone), _unmatched(gone, came)


def _unmatched(cases: Sequence[_Case], others: Sequence[_Case]) -> list[_Case]:
    """Return the cases that are left when each of the others takes one with its values and outcome."""
    free, left = Counter(case[2:] for case in others), []
    for case in cases:
        free[case[2:]] -= 1
        if free[case[2:]] < 0:
            left.append(case)
    return left


def _are_enough(changed: Iterable[_Case], basis: RiskBasis) -> bool:
    """Return whether both classes have enough cases and units; a corrected case counts once."""
    distinct = {key: (unit, event) for unit, key, _, event in sorted(changed, key=lambda case: case[3])}
    by_class = ([unit for unit, event in distinct.values() if event is kind] for kind in (True, False))
    return all(len(units) >= basis.min_events and len({*units}) >= basis.min_units for units in by_class)


def _short(data: bytes) -> bytes:
    return hashlib.blake2b(data, digest_size=8).digest()


def _told_apart(cases: Iterable[_Case]) -> list[_Case]:
    """Return the cases, each repetition with another hash of its values: it counts again in an update."""
    found: dict[_Case, None] = {}
    for case in cases:
        unit, key, values, event = case
        while (unit, key, values, event) in found:
            values = _short(values)
        found[unit, key, values, event] = None
    return [*found]


def _hashed(cohort: Cohort, spelled: Callable[[str], str] = plain) -> list[_Case]:
    # rounded, since running sums may differ in their last bits once a table has grown
    values = np.column_stack([cohort.design.X, cohort.followed]).round(4) + 0.0
    units = (spelled(unit).encode() for unit in cohort.cases.units)
    cases = zip(units, cohort.cases.times, values, cohort.y, strict=True)
    return _told_apart(
        (_short(unit), _short(time.tobytes() + unit), _short(row.tobytes()), bool(y))
        for unit, time, row, y in cases
    )
