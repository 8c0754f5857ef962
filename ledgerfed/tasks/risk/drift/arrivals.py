"""The order in which a member's cases came, which its tables need not say.

Rules:
- the record has short hashes of each present case, and neither values nor risks. A case that is withdrawn
  or removed leaves it;
- the baseline, arrival 0, is what the node had read when it saw its first model. A refit does not change it;
- a case keeps its arrival when its outcome is corrected or its follow-up grows, also in a table without ids;
- after the first FREE_ARRIVALS, there is one a week at most, since each adds a chance of a false alarm.
"""

from __future__ import annotations

import json
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Final, NamedTuple

import numpy as np

from ledgerfed.data.modalities.patients.same_ids import plain
from ledgerfed.data.modalities.patients.withdrawn import Withdrawn, short_hash
from ledgerfed.data.tables.values.labels import Codes
from ledgerfed.errors import NewerVersionError, StoreError
from ledgerfed.files import write_whole
from ledgerfed.node.runtime.storage.withdrawal_record import read_record
from ledgerfed.store.lock import locked
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.privacy.row_identity import without_outcome

FILE, LOCK = "arrivals.json", "arrivals.lock"
VERSION: Final = 1
WEEK: Final = 7 * 86_400
FREE_ARRIVALS: Final = 12


class Arrival(NamedTuple):
    """The hashes of a case's `unit` and of its `key`, its arrival's `number`, and whether it `is_trained` on.

    Cases of a table without ids share a key if they have the same predictors and time.
    """

    unit: bytes
    key: bytes
    number: int
    is_trained: bool


@dataclass(frozen=True, slots=True)
class Arrivals:
    """The `cases`, the hash of the newest `model` if any, and the Unix time at which the baseline `ended`."""

    cases: tuple[Arrival, ...] = ()
    model: str = ""
    ended: int = 0

    @property
    def numbers(self) -> Codes:
        """Each case's arrival."""
        return np.array([case.number for case in self.cases], np.intp)

    def update(self, cohort: Cohort, model: str, now: float) -> Arrivals:
        """Return the record of a cohort, in its order. A new `model` was trained on the cases so far."""
        hashes = [*_hash_cases(cohort)]
        if not model or not self.ended:
            return Arrivals(tuple(Arrival(*case, 0, is_trained=True) for case in hashes), model, int(now))
        newest = int(self.numbers.max(initial=0))
        number = max(newest, min(newest + 1, FREE_ARRIVALS + max(0, int(now - self.ended)) // WEEK))
        same = defaultdict(list)
        for case in reversed(self.cases):
            same[case.unit, case.key].append(case)
        matches = [same[case].pop() if same[case] else None for case in hashes]
        vanished: dict[object, list[Arrival]] = defaultdict(list)
        for (_, key), unmatched in same.items():
            vanished[key] += unmatched
        cases = []
        for (unit, key), match in zip(hashes, matches, strict=True):
            earlier = match or (vanished[key].pop() if vanished[key] else None)
            if earlier is None:
                cases.append(Arrival(unit, key, number, is_trained=False))
            else:
                cases.append(Arrival(unit, key, earlier.number, earlier.is_trained or model != self.model))
        return Arrivals(tuple(cases), model, self.ended)

    def without(self, withdrawn: Withdrawn) -> Arrivals:
        """Return the record without the cases of withdrawn units."""
        if not withdrawn.marks:
            return self
        kept = (case for case in self.cases if withdrawn.mark_of_hash(case.unit) not in withdrawn.marks)
        return replace(self, cases=tuple(kept))


def read_arrivals(home: Path) -> Arrivals:
    """Return a directory's record, or an empty one; StoreError: it is damaged."""
    try:
        document = json.loads((home / FILE).read_bytes())
        if document["version"] > VERSION:
            raise NewerVersionError(f"a later release has written {home / FILE}; upgrade ledgerfed")
        cases = tuple(
            Arrival(bytes.fromhex(unit), bytes.fromhex(key), int(number), bool(is_trained))
            for unit, key, number, is_trained in document["cases"]
        )
        if any(case.number < 0 for case in cases):
            raise ValueError("an arrival is negative")
        return Arrivals(cases, str(document["model"]), int(document["ended"]))
    except FileNotFoundError:
        return Arrivals()
    except (OSError, ValueError, TypeError, KeyError) as error:
        raise StoreError(
            f"{home / FILE} cannot be read ({error}); take it from a backup, or delete it, which makes all "
            "present cases the baseline"
        ) from error


def write_arrivals(home: Path, arrivals: Arrivals) -> None:
    """Write the record without the units that are withdrawn by now; the caller holds LOCK."""
    kept = arrivals.without(read_record(home).withdrawn).cases
    cases = [(case.unit.hex(), case.key.hex(), case.number, case.is_trained) for case in kept]
    document = {"version": VERSION, "model": arrivals.model, "ended": arrivals.ended, "cases": cases}
    write_whole(home / FILE, json.dumps(document, separators=(",", ":")).encode(), private=True)


def has_arrived(home: Path, unit: str) -> bool:
    """Return whether a directory's record has the hash of an id, also if the record is damaged."""
    digest = short_hash(plain(unit).encode()).hex()
    return (home / FILE).exists() and digest.encode() in (home / FILE).read_bytes()


def erase_withdrawn(home: Path) -> tuple[str, ...]:
    """Take the withdrawn units out of a directory's record; return a note if all of it had to go."""
    if not (home / FILE).exists():
        return ()
    with locked(home / LOCK):
        try:
            arrivals = read_arrivals(home)
        except StoreError:
            (home / FILE).unlink()
            return (f"erased the damaged {home / FILE}; all present cases become the baseline for drift",)
        write_arrivals(home, arrivals)
    return ()


def _hash_cases(cohort: Cohort) -> Iterator[tuple[bytes, bytes]]:
    names = {
        unit: (short_hash(plain(unit).encode()), plain(without_outcome(unit)).encode())
        for unit in {*cohort.cases.units}
    }
    for unit, time in zip(cohort.cases.units, cohort.cases.times, strict=True):
        digest, lasting_name = names[unit]
        yield digest, short_hash(time.tobytes() + lasting_name)
