"""Tells the patients of a table without ids apart by what their rows hold, for the privacy rules.

Rules:
- a patient is named by hashes of its predictors and of its outcome, and by its number among identical rows.
  So the order of rows, other rows, unused columns and the spelling of numbers do not matter;
- a corrected row is therefore a new name, and its old one is gone. For secure sums, a row counts as spent if
  it differs from a vanished spent one only in its outcome, its time and one of PARTS groups of predictors;
- ids cannot be matched with rows: where one kind is spent, so is every patient of the other kind;
- in fits by descent, such a patient is not spent, but takes over the uses of its earlier names.
"""

from __future__ import annotations

import hashlib
import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from typing import Final

import numpy as np

from ledgerfed.data.modalities.cases.outcomes import Outcomes
from ledgerfed.data.modalities.encoder import Encoded
from ledgerfed.data.modalities.patients.same_ids import plain
from ledgerfed.data.series.arrays import Floats
from ledgerfed.node.training.spent import Span, Spent

Use = tuple[int, int]
"""The first and the last of a span."""
PARTS: Final = 4
_LETTERS: Final = str.maketrans("0123456789", "ghijklmnop")
"""`modalities.patients.same_ids` would take the zeros of a hash for padding."""
_HASH_BYTES: Final = 6
_HASH_PATTERN: Final = f"[a-p]{{{2 * _HASH_BYTES}}}"
_NAME: Final = re.compile(rf"row(?P<parts>(?:-{_HASH_PATTERN}){{{PARTS}}})-{_HASH_PATTERN}-[0-9]+")
"""A row's name: a hash for each part of its predictors, one of its cases, and its number among equal rows."""


def name_rows_by_content(outcomes: Outcomes, attributes: Encoded) -> Outcomes:
    """Return the outcomes with each row's patient named by its `attributes` and its cases."""
    cases = outcomes.cases
    units, first_case, unit_of_case = np.unique(
        cases.units.astype(str), return_index=True, return_inverse=True
    )

    # The variables are dealt out to the parts in turn, each with all its features. So a corrected value
    # changes the hash of one part only.
    variables = list(dict.fromkeys(feature.variable for feature in attributes.features))
    part_of_feature = np.array([variables.index(feature.variable) % PARTS for feature in attributes.features])
    predictors = attributes.values[first_case]
    parts = [_canonicalise(predictors[:, part_of_feature == part]) for part in range(PARTS)]

    follow_up = _canonicalise(np.column_stack([cases.times, outcomes.y, outcomes.followed]))
    sorted_by_unit = follow_up[np.argsort(unit_of_case, kind="stable")]
    ends_of_units = np.cumsum(np.bincount(unit_of_case))
    follow_up_by_unit = np.split(sorted_by_unit, ends_of_units[:-1])

    occurrences = Counter[str]()
    names = np.empty(len(units), dtype=object)
    for unit in np.argsort(first_case):
        hashes = [_hash_values(part[unit]) for part in parts]
        hashes.append(_hash_values(follow_up_by_unit[unit]))
        content = "-".join(hashes)
        occurrences[content] += 1
        names[unit] = f"row-{content}-{occurrences[content]}"
    return replace(outcomes, cases=replace(cases, units=names[unit_of_case]))


def is_row_name(patient: str) -> bool:
    """Return whether a patient was named by `name_rows_by_content`."""
    return _NAME.fullmatch(patient) is not None


def without_outcome(patient: str) -> str:
    """Return the part of a row's name that stands for its predictors; an id as it is."""
    name = _NAME.fullmatch(patient)
    return patient if name is None else f"row{name['parts']}"


def with_corrections(spent: Spent, patients: Iterable[str], prefix: str = "") -> Spent:
    """Return what is spent, and those `patients` who may be spent under another name.

    The `Span.subject` of a patient is its name behind the `prefix`.
    """
    present = set(patients)
    spent_names = {subject.removeprefix(prefix) for subject in spent.spans if subject.startswith(prefix)}
    present_rows = set(filter(is_row_name, present))
    spent_rows = set(filter(is_row_name, spent_names))

    # An id stays the same when its row is corrected.
    if not present_rows and not spent_rows:
        return spent

    # Ids cannot be matched with rows, so any present patient may be a spent one.
    are_all_rows = present_rows == present and spent_rows == spent_names
    if not are_all_rows:
        return spent.plus(Span(prefix + name) for name in present)

    # A new row that resembles a vanished spent one may be its correction.
    vanished_keys = {key for name in spent_names - present for key in _list_match_keys(name)}
    corrected = []
    if vanished_keys:
        new_rows = present - spent_names
        corrected = [name for name in new_rows if not vanished_keys.isdisjoint(_list_match_keys(name))]
    return spent.plus(Span(prefix + name) for name in corrected)


def carried_uses(spans: Mapping[str, Iterable[Span]], patients: Iterable[str]) -> dict[str, set[Use]]:
    """Return for each of the `patients` without `spans` those of the vanished names that it may have had."""
    plain_names = {patient: plain(patient) for patient in patients}

    uses_of_ids = set[Use]()
    uses_of_rows = set[Use]()
    uses_by_key = defaultdict[tuple[str, ...], set[Use]](set)
    for vanished in spans.keys() - plain_names.values():
        uses = {(span.first, span.last) for span in spans[vanished]}
        if is_row_name(vanished):
            uses_of_rows |= uses
            for key in _list_match_keys(vanished):
                uses_by_key[key] |= uses
        else:
            uses_of_ids |= uses

    carried = {}
    for patient, plain_name in plain_names.items():
        if plain_name in spans:
            continue
        if is_row_name(patient):
            # A new row may be any vanished id, or the correction of a vanished row that it resembles.
            carried[patient] = uses_of_ids.union(*(uses_by_key[key] for key in _list_match_keys(patient)))
        else:
            # A new id may be any vanished row.
            carried[patient] = uses_of_rows
    return carried


def _list_match_keys(name: str) -> Iterator[tuple[str, ...]]:
    """Yield the hashes of a row's predictors, with each part left open in turn.

    So two rows share a key if their predictors differ in one part at most.
    """
    hashes = name.split("-")[1 : PARTS + 1]
    return ((*hashes[:part], "", *hashes[part + 1 :]) for part in range(PARTS))


def _canonicalise(values: Floats) -> Floats:
    """Return numbers with one NaN and one zero, at the precision that survives another file format."""
    return np.where(np.isnan(values), np.nan, values + 0.0).astype("<f4")


def _hash_values(values: Floats) -> str:
    return hashlib.blake2b(values.tobytes(), digest_size=_HASH_BYTES).hexdigest().translate(_LETTERS)
