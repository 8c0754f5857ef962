"""Finds the column that tells a table's patients or machines, for statistics, risk models and codebooks.

It is found by the first of these rules that applies:
1. the table's key (`id_columns.find_ids`). A key such as `id` that only numbers the rows yields to rule 2;
2. a heading that names patients, such as `PATIENT` or `Subject No`;
3. a heading that names a machine, an animal or a case, if the column leads the table or stands in blocks;
4. the way in which rows nest, under any heading but that of a time or a place. A *visit* is a column that
   never repeats within a group of rows, where chance would often repeat it. The groups are patients if
   - they are the first column, and the second is their visit; or
   - another column is constant in each, and they have a visit or are blocks of one size; or
   - they have two *traits*, such as age and sex. A trait is constant in each group far beyond chance, and
     does not follow from the size of the group's number, as an age class does from an age. For a first
     column in blocks, one trait is enough; or
   - they are all of one size, and have a visit that is headed as one, such as `Days`.
   The last two ways leave out families and classes. Where only a few groups repeat, they are patients if
   they are the first column and have two traits, one of them with many values;
5. a heading of rule 3 anywhere else. That is only a hint, since `PT` is also a laboratory value.

Rules 3 to 5 look only for repeats.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from enum import Enum, auto
from typing import TYPE_CHECKING, Final

import numpy as np

from ledgerfed.data.modalities.patients.id_columns import (
    LEADING,
    combined,
    find_ids,
    is_added,
    is_of_patients,
    key_columns,
    may_be_ids,
    may_name_subjects,
    names_patients,
    patient_codes,
    value_codes,
)
from ledgerfed.data.tables.dates.time_names import role_of
from ledgerfed.data.tables.layout.headings import has_word
from ledgerfed.data.tables.values.labels import Codes, labels

if TYPE_CHECKING:
    import pandas as pd

_SEARCHED: Final = 30
"""Nesting is looked for among so many first columns, since every pair of them is tried."""
_FEWEST_GROUPS: Final = 15
"""A column with fewer values is rather a treatment or a place."""
_FEWEST_ROWS, _MOST_ROWS = 1.2, 100
"""The rows that a patient has on average."""
_LARGEST_SHARE: Final = 0.5
"""A value in more of the rows may be the day on which follow-up ends, so other values must repeat too."""
_SMALL_SITE: Final = 50
"""A table of up to so many rows may be of fewer than five patients."""
_CHANCE_REPEATS: Final = 14
"""Where chance would give so many repeats, it gives none once in a million tables."""
_ONE_SIZE: Final = 0.8
"""The share of the blocks that must be equally long; some patients miss a visit."""
_CHANCE: Final = 1e-6
_FEWEST_TRAITS: Final = 2
_FEWEST_TURNS: Final = 4
"""Along the sorted ids, a trait goes back so often to a value that it had before."""
_NO_PATIENT: Final = (
    "age|sample|country|state|province|region|county|district|city|school|site|cent(re|er)|hospital|clinic"
)
_OF_SEVERAL: Final = r"family|fam(id)?|household|hh(id)?|class(room)?"
_VISITS: Final = r"visit\w*|occasion|session|wave|period|days?|weeks?|months?|time(point)?"


class Evidence(Enum):
    """What says that a column tells the patients."""

    KEY = auto()
    HEADING = auto()
    LIKENESS = auto()
    """Rules 3 and 4: the rows depend on each other, but their groups could also be wards or schools."""
    HINT = auto()


@dataclass(frozen=True, slots=True)
class PatientColumn:
    """The `name` of the column that tells the patients, and the `evidence` for that."""

    name: str
    evidence: Evidence

    @property
    def is_certain(self) -> bool:
        """Whether rows may be joined by it, and patients known by it, without asking."""
        return self.evidence in (Evidence.KEY, Evidence.HEADING)


def find_patients(
    frame: pd.DataFrame,
    fields: Collection[str | None] = (),
    *,
    member: str | None = None,
    visit: str | None = None,
) -> PatientColumn | None:
    """Return the column of the patients' ids; None if there is none, and each row seems a patient.

    The `fields` are known to be something else. Ids may repeat between the values of the column `member`.
    """

    def repeats(name: str) -> bool:
        return _count(patient_codes(frame, name, member)) < len(frame)

    # Rules 1 and 2.
    key = find_ids(frame, fields, member=member, visit=visit)
    names = [name for name in frame.columns if name not in (*fields, member, visit, key)]
    named = [name for name in names if names_patients(name, frame[name])]
    of_patients = [
        name for name in names if is_of_patients(name) and (name in named or _are_few_ids(frame[name]))
    ]
    repeating = next(filter(repeats, of_patients), None)
    if key is not None and (repeating is None or is_of_patients(key) or repeats(key)):
        return PatientColumn(key, Evidence.KEY)
    if of_patients:
        return PatientColumn(repeating or of_patients[0], Evidence.HEADING)

    # Rules 3 and 4.
    hints = [name for name in named if repeats(name)]
    for name in hints:
        stands_out = name in frame.columns[:LEADING] or _is_in_blocks(patient_codes(frame, name, member))
        if stands_out and may_be_ids(frame[name]) and not has_word(name, _NO_PATIENT):
            return PatientColumn(name, Evidence.LIKENESS)
    nesting = next((name for name in _find_nesting(frame, member) if name in names), None)
    if nesting is not None:
        return PatientColumn(nesting, Evidence.LIKENESS)

    # Rule 5.
    return PatientColumn(hints[0], Evidence.HINT) if hints else None


def searched_columns(names: Collection[str]) -> list[str]:
    """Return the columns of a table that `find_patients` may look at, in their order."""
    keys = key_columns(names)
    return [
        name for at, name in enumerate(names) if at < _SEARCHED or name in keys or may_name_subjects(name)
    ]


def _are_few_ids(cells: pd.Series) -> bool:
    """Return whether too few values for `names_patients` are a small site's ids, and no flag or word."""
    ids = {*labels(cells.head(_SMALL_SITE))} - {""}
    are_numbered = bool(ids) and all(any(map(str.isdigit, text)) for text in ids)
    return len(cells) <= _SMALL_SITE and are_numbered and may_be_ids(cells) and not ids <= {"0", "1"}


def _find_nesting(frame: pd.DataFrame, member: str | None) -> Iterator[str]:
    """Yield the columns of rule 4."""
    import pandas as pd

    names = [name for name in frame.columns[:_SEARCHED] if name != member and not is_added(name)]
    kinds = {name: pd.api.types.infer_dtype(frame[name]) for name in names}
    names = [name for name in names if not kinds[name].startswith("mixed")]  # such as lists
    columns: dict[str, Codes] = {}
    unordered: dict[str, int] = {}
    for name in names:
        if role_of(name) is not None or has_word(name, _NO_PATIENT) or not may_be_ids(frame[name]):
            continue
        own = value_codes(frame[name])
        if _count(own) < _FEWEST_GROUPS:
            continue
        groups = patient_codes(frame, name, member)
        if not 1 < len(frame) / _count(groups) <= _MOST_ROWS:
            continue
        is_first, repeats_rarely = name == names[0], _repeats_rarely(own, groups)
        if repeats_rarely and not is_first:
            continue

        columns = columns or {other: value_codes(frame[other]) + 1 for other in names}
        others = {other: codes for other, codes in columns.items() if other != name}
        members = np.zeros_like(own) if member is None else value_codes(frame[member])
        is_of_several = has_word(name, _OF_SEVERAL)
        traits = [] if is_of_several else _find_traits(frame[name], others, groups, members)
        if repeats_rarely:
            if len(traits) >= _FEWEST_TRAITS and max(map(_count, traits)) >= _FEWEST_GROUPS:
                unordered[name] = _count(groups)
            continue
        leads_visits = is_first and len(names) > 1 and _is_visit(others[names[1]], groups)
        has_traits = len(traits) >= (1 if is_first and _is_in_blocks(groups) else _FEWEST_TRAITS)
        if leads_visits or (_has_constant(others, groups, members) and _are_visits(others, groups)):
            yield name
        elif has_traits or (not is_of_several and _is_balanced(others, groups)):
            unordered[name] = _count(groups)
    # A baseline value nests rows nearly as well as the ids do, but some patients share it.
    yield from sorted(unordered, key=lambda name: -unordered[name])


def _repeats_rarely(values: Codes, groups: Codes) -> bool:
    """Return whether the groups hardly repeat, apart from those of a value that most rows have."""
    is_commonest = values == np.bincount(values[values >= 0]).argmax()
    counted = groups[~is_commonest] if is_commonest.mean() > _LARGEST_SHARE else groups
    return len(counted) < _FEWEST_ROWS * len(np.unique(counted))


def is_constant_within(patient: Codes, codes: Codes, strata: Codes) -> bool:
    """Return whether each patient has one value, which a shuffle within the strata would hardly ever give."""
    patient, strata, codes = patient[codes >= 0], strata[codes >= 0], codes[codes >= 0]
    first = np.unique(patient, return_index=True)[1]
    if not len(first) or int(combined([patient, codes]).max()) + 1 > len(first):
        return False
    cells = combined([strata, codes])
    shares = np.bincount(cells)[cells] / np.bincount(strata)[strata]
    return bool(np.log(np.delete(shares, first)).sum() < np.log(_CHANCE))


def _find_traits(ids: pd.Series, columns: Mapping[str, Codes], groups: Codes, members: Codes) -> list[Codes]:
    first_rows = np.unique(groups, return_index=True)[1]
    first_row = first_rows[groups]
    constant = [values for values in columns.values() if (values == values[first_row]).all()]
    if not constant:
        return []
    sizes = ids.iloc[first_rows].to_numpy(str if ids.dtype.kind == "O" else np.float64, na_value=np.nan)
    by_size = first_rows[np.argsort(sizes, kind="stable")]
    traits = []
    for values in constant:
        turns = np.count_nonzero(np.diff(values[by_size])) + 1 - len(np.unique(values))
        if turns >= _FEWEST_TURNS and is_constant_within(groups, values - 1, members + 1):
            traits.append(values)
    return traits


def _is_balanced(columns: Mapping[str, Codes], groups: Codes) -> bool:
    sizes = np.bincount(groups)
    if sizes.min() < sizes.max():
        return False
    visits = (values for name, values in columns.items() if has_word(name, _VISITS))
    return any(_is_visit(values, groups) for values in visits if len(np.unique(values)) == sizes[0])


def _are_visits(columns: Mapping[str, Codes], groups: Codes) -> bool:
    return _has_one_size(groups) or any(_is_visit(values, groups) for values in columns.values())


def _is_visit(values: Codes, groups: Codes) -> bool:
    sizes, shares = np.bincount(groups), np.bincount(values) / len(values)
    chance_of_repeat = (shares**2).sum() - 1 / len(values)
    by_chance = float(chance_of_repeat * (sizes * (sizes - 1) / 2).sum())
    are_few = _count(values) <= max(len(sizes) / 2, int(sizes.min()) + 1) or _is_in_blocks(groups)
    return are_few and by_chance >= _CHANCE_REPEATS and _count(combined([groups, values])) == len(values)


def _has_constant(columns: Mapping[str, Codes], groups: Codes, members: Codes) -> bool:
    """Return whether a column has one value in each group, and is no other name of groups or members."""
    first_row = np.unique(groups, return_index=True)[1][groups]
    for values in columns.values():
        if (values == values[first_row]).all():
            kinds = _count(combined([members, values]))
            if _count(combined([members])) < kinds < _count(groups):
                return True
    return False


def _has_one_size(groups: Codes) -> bool:
    groups_by_size = np.bincount(np.bincount(groups))
    return _is_in_blocks(groups) and int(groups_by_size[2:].max()) >= _ONE_SIZE * _count(groups)


def _is_in_blocks(groups: Codes) -> bool:
    return bool((np.diff(groups) >= 0).all())  # they are numbered in the order in which they come


def _count(codes: Codes) -> int:
    return int(codes.max(initial=-1)) + 1
