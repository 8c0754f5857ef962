"""Decides which cases may stand behind an update, so that no single patient or machine is published.

An update holds the sum of the rows with an event, and the difference of two updates that of the cases which
changed. Rules:
- behind an update stand at least `min_events` events and as many non-events, each from `min_units` units;
- so do behind its difference to every earlier update, unless there is none. New cases wait until then;
- a column in which fewer than `min_events` cases differ from the rest is sent as if none did: its
  cross-products would be the rows of those few.

docs/threats.md says what an update reveals all the same.
"""

from __future__ import annotations

import hashlib
import struct
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Final

import numpy as np

from ledgerfed.modalities.labels import counted
from ledgerfed.protocol.risk_basis import RiskBasis
from ledgerfed.risk.cohort import Cohort
from ledgerfed.risk.units import Design, modality_of_columns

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
        units = cohort.unit[cohort.y == value]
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
    now = frozenset(hashed)
    if all(now == earlier.cases or _are_enough(now ^ earlier.cases, basis) for earlier in before):
        return cohort, None
    last = before[-1].cases
    limit = (
        f"{basis.min_events} events and as many non-events have changed, or the difference would show them"
    )
    if last <= now:
        waiting = f"{len(now - last)} new cases wait until {limit}"
        return cohort[np.array([case in last for case in hashed])], waiting
    changed = len({key for _, key, _, _ in last - now})
    return (
        None,
        f"{changed} cases of the last update were corrected or removed; nothing is sent until {limit}",
    )


def masked(design: Design, basis: RiskBasis) -> Design:
    """Return the design without the values of a modality or column that only a few cases have."""
    present = design.present & (design.present.sum(0) >= basis.min_events)
    X, owner = np.zeros_like(design.X), modality_of_columns(basis)
    for m in np.flatnonzero(present.any(0)):
        block = np.ix_(present[:, m], owner == m)
        values = design.X[block]
        common = np.median(values, 0)
        X[block] = np.where((values != common).sum(0) < basis.min_events, common, values)
    return Design(X, present)


def _are_enough(changed: Iterable[_Case], basis: RiskBasis) -> bool:
    """Return whether both classes have enough cases and units; a corrected case counts once."""
    distinct = {key: (unit, event) for unit, key, _, event in sorted(changed, key=lambda case: case[3])}
    by_class = ([unit for unit, event in distinct.values() if event is kind] for kind in (True, False))
    return all(len(units) >= basis.min_events and len({*units}) >= basis.min_units for units in by_class)


def _hashed(cohort: Cohort) -> list[_Case]:
    def short(data: bytes) -> bytes:
        return hashlib.blake2b(data, digest_size=8).digest()

    # rounded, since running sums may differ in their last bits once a table has grown
    values = np.column_stack([cohort.design.X, cohort.followed]).round(4) + 0.0
    cases = zip(cohort.cases.units, cohort.cases.times, values, cohort.y, strict=True)
    return [
        (short(unit.encode()), short(time.tobytes() + unit.encode()), short(row.tobytes()), bool(y))
        for unit, time, row, y in cases
    ]
