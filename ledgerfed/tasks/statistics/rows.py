"""A site's rows as the numbers that a plan's analyses need, and the snapshot that a node answers from.

Every row of the table is kept. An analysis leaves out, and counts, the rows that are incomplete for it.
"""

from __future__ import annotations

import hashlib
import io
import json
import zipfile
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import compress
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, cast

import numpy as np
from numpy.typing import NDArray

from ledgerfed.data.modalities.patients.patient_counts import count_patients, number_patients
from ledgerfed.data.modalities.patients.same_ids import merged_note
from ledgerfed.data.modalities.patients.withdrawn import Withdrawn
from ledgerfed.data.modalities.reading.other_names import renaming, similar_name
from ledgerfed.data.modalities.reading.source import find_name
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.conditions.expressions import Value, evaluate_expression, find_undefined_rows
from ledgerfed.data.tables.conditions.precedence import disambiguate
from ledgerfed.data.tables.values.labels import counted, labels, listed
from ledgerfed.errors import InvalidValueError, NotFoundError, StoreError
from ledgerfed.files import write_whole
from ledgerfed.protocol.statistics.analysis_plan import BINOMIAL, AnalysisPlan, Curves, Regression, Variable
from ledgerfed.tasks.statistics.columns import SiteColumn, read_column
from ledgerfed.tasks.statistics.plans.formula import parse

if TYPE_CHECKING:
    import pandas as pd

PATIENT: Final = ""
"""Under a `cluster_col`, the column that numbers each row's patient. No variable has that name."""
_CHUNK: Final = 1 << 14
_MIXING: Final = ((32, np.uint64(0xBF58476D1CE4E5B9)), (29, np.uint64(0x94D049BB133111EB)))
"""Shifts and SplitMix64's odd factors. Each step is one to one, so any changed cell changes its row's sum."""


@dataclass(frozen=True, slots=True, eq=False)
class Rows:
    """The `values` float64 [n] of each variable: its number, or the index of its level; NaN if missing.

    `notes` say how cells were read. They hold the site's own values and counts, so they stay at the site.
    `ids` has each row's id in hex as `short_hash` gives it, or none at all; a final snapshot has none.
    `left_out` has a snapshot's keyed marks of all who withdrew before it was final.
    """

    values: Mapping[str, Floats]
    notes: tuple[str, ...] = ()
    ids: tuple[str, ...] = ()
    left_out: tuple[str, ...] = ()

    def __len__(self) -> int:
        return len(next(iter(self.values.values())))

    def __getitem__(self, chosen: NDArray[np.bool_] | NDArray[np.integer[Any]]) -> Rows:
        """Return some of the rows, without notes and ids."""
        return Rows({name: values[chosen] for name, values in self.values.items()})

    @property
    def patients(self) -> int:
        """How many there are; each row is one, unless the plan has a `cluster_col`."""
        return count_patients(self.values[PATIENT].astype(np.intp)) if PATIENT in self.values else len(self)

    def of_patients(self, ids: pd.Series, place: str) -> Rows:
        """Return the rows with their patients' numbers; InvalidValueError: one has no id."""
        texts = np.array(labels(ids), object)
        if lacking := int((texts == "").sum()):
            raise InvalidValueError(
                f"{place}: {counted(lacking, 'row')} without a patient in {ids.name!r}, the cluster_col; "
                "fill it in, or drop them"
            )
        # All spellings of an id get the number of the first; an approved digest of rows holds these numbers.
        written, place_of_row = np.unique(texts, return_inverse=True)
        _, first, patient = np.unique(number_patients(written), return_index=True, return_inverse=True)
        numbers = first[patient][place_of_row].astype(np.float64)
        merged = merged_note(written, "patient") if len(first) < len(written) else None
        notes = self.notes if merged is None else (*self.notes, f"{place}: {merged}")
        return replace(self, values={**self.values, PATIENT: numbers}, notes=notes)

    @property
    def digest(self) -> bytes:
        """The SHA-256 of the names and of the rows' sorted checksums of 64 bits.

        The order of rows and columns does not matter, as in a sum. It shows an accidental change of the
        member's own rows, and is never sent.
        """
        names, sums = sorted(self.values), np.zeros(len(self), "<u8")
        for start in range(0, len(self), _CHUNK):
            part = sums[start : start + _CHUNK]
            for name in names:
                cells = np.fmin(self.values[name][start : start + _CHUNK], np.inf) + 0.0  # one NaN, one zero
                part ^= cells.view(np.uint64)
                for shift, factor in _MIXING:
                    part ^= part >> shift
                    part *= factor
        sums.sort()
        return hashlib.sha256(json.dumps(names).encode() + sums.tobytes()).digest()

    def released_digest(self) -> bytes:
        """Return the digest that 2e47c226 wrote to the journal; it takes far longer."""
        names = sorted(self.values)
        table = np.array([self.values[name] for name in names], dtype="<f8")
        table[np.isnan(table)] = np.inf  # a NaN has many bit patterns, and no value is infinite
        return hashlib.sha256(json.dumps(names).encode() + table[:, np.lexsort(table)].tobytes()).digest()

    def dealt(self, positions: Mapping[str, NDArray[np.integer[Any]]]) -> dict[str, Rows]:
        """Return each site's rows, and keep none here: a large table then is in memory once."""
        left = cast("dict[str, Floats]", self.values)
        sites: dict[str, dict[str, Floats]] = {site: {} for site in positions}
        for name in [*left]:
            values = left.pop(name)
            for site, own in positions.items():
                sites[site][name] = values[own]
        return {site: Rows(own) for site, own in sites.items()}

    def without(self, withdrawn: Withdrawn) -> Rows:
        """Return the rows of those who are not withdrawn, with a note on the others."""
        marks = (withdrawn.mark_of_hash(bytes.fromhex(one)) for one in self.ids if withdrawn.marks)
        if not (gone := np.array([mark in withdrawn.marks for mark in marks], np.bool_)).any():
            return self
        note = f"left out {counted(int(gone.sum()), 'row')} of withdrawn patients"
        return Rows(self[~gone].values, (*self.notes, note), tuple(compress(self.ids, ~gone)))

    def has(self, names: Iterable[str]) -> NDArray[np.bool_]:
        """Return which rows [n] have a value in all of these columns."""
        has_all = np.ones(len(self), np.bool_)
        for name in names:
            has_all &= ~np.isnan(self.values[name])
        return has_all

    def complete(self, names: Iterable[str]) -> dict[str, Floats]:
        """Return these columns in the rows that have a value in all of them."""
        columns = {name: self.values[name] for name in (*names, *self.values.keys() & {PATIENT})}
        has_all = self.has(columns)
        return columns if has_all.all() else {name: values[has_all] for name, values in columns.items()}

    def save(self, path: Path, secret: bytes) -> None:
        """Write the rows and the secret of their flags in one step, to a file that only its owner reads."""
        ids = {"ids": self.ids, "left_out": self.left_out}
        about = json.dumps({"names": [*self.values], "notes": self.notes, "secret": secret.hex(), **ids})
        file = io.BytesIO()  # names come from the plan, so none becomes the name of an entry
        np.savez(file, about=np.frombuffer(about.encode(), np.uint8), values=[*self.values.values()])
        write_whole(path, file.getvalue(), private=True)

    @classmethod
    def load(cls, path: Path) -> tuple[Rows, bytes]:
        """Return the rows and the secret that `save` wrote; StoreError: the file is missing or damaged."""
        try:
            with path.open("rb") as file, np.load(file, allow_pickle=False) as stored:
                about = json.loads(stored["about"].tobytes())
                values = dict(zip(about["names"], stored["values"], strict=True))
            ids, left_out = tuple(about.get("ids", ())), tuple(about.get("left_out", ()))
            return cls(values, tuple(about["notes"]), ids, left_out), bytes.fromhex(about["secret"])
        except (OSError, ValueError, KeyError, TypeError, EOFError, zipfile.BadZipFile) as error:
            raise StoreError(
                f"{path} cannot be read as this member's rows ({error}); restore it from a backup"
            ) from error


def rows_of(
    cells: Mapping[str, Any] | pd.DataFrame,
    plan: AnalysisPlan,
    *,
    place: str,
    doubts: Mapping[str, str] | None = None,
) -> Rows:
    """Return the rows of a table, given by its columns; `place` names it in messages.

    `doubts` say why the numbers of some columns of a file cannot be trusted.
    Raises:
        NotFoundError: the table lacks a column of the plan.
        InvalidValueError: a cell is outside the codebook, or the columns differ in length.
    """
    values, notes = values_of(cells, plan.variables, place=place, events=_events(plan), doubts=doubts)
    return Rows(values, (*notes, *(f"{place}, {one}" for one in _on_expressions(plan, values))))


def values_of(
    cells: Mapping[str, Any] | pd.DataFrame,
    variables: Sequence[Variable],
    *,
    place: str,
    events: Collection[str | None] = (),
    doubts: Mapping[str, str] | None = None,
) -> tuple[dict[str, Floats], tuple[str, ...]]:
    """Return the values and the notes of `rows_of`; derived columns follow those that they use."""
    import pandas as pd

    given, values, notes = {str(name): name for name in cells}, dict[str, Floats](), list[str]()
    read = [variable for variable in variables if variable.expression is None]
    for variable, name in zip(read, _own_names(given, [one.name for one in read], place), strict=True):
        column = SiteColumn(
            place=f"{place}, {name!r}",
            cells=pd.Series(cells[given[name]]),
            variable=variable,
            is_event=variable.name in events,
            doubt=(doubts or {}).get(name),
        )
        values[variable.name], said = read_column(column)
        if name != variable.name:
            notes.append(f"{column.place}: taken for the plan's column {variable.name!r}")
        notes += said
    if len(lengths := {len(column) for column in values.values()}) > 1:
        raise InvalidValueError(f"{place} has columns of {listed(sorted(lengths))} rows; give one length")
    codebook = {one.name: one for one in variables}
    for variable in variables:
        if variable.expression is not None:
            derived = pd.Series(_as_cells(evaluate_expression(variable.expression, values, codebook)))
            about = f"{place}, {variable.name!r} = {variable.expression}"
            column = SiteColumn(about, derived, replace(variable, is_date=False), variable.name in events)
            values[variable.name], said = read_column(column)
            notes += said
    return values, tuple(notes)


def _on_expressions(plan: AnalysisPlan, values: Mapping[str, Floats]) -> Iterator[str]:
    """Yield where filters and derived columns are undefined, or do not mean what they seem to."""
    texts = {f"{one.name!r} = {one.expression}": one.expression for one in plan.variables if one.expression}
    texts |= {f"the filter {text}": text for analysis in plan.analyses for text in analysis.subset}
    for about, text in texts.items():
        if (worded := disambiguate(text)) != text:
            yield (
                f"{about}: this plan applies & and | first, as earlier releases did; if {worded!r} is meant, "
                "propose a new plan"
            )
        if rows := int(find_undefined_rows(text, values, plan.codebook).sum()):
            undefined = f"undefined in {counted(rows, 'row')}, as x / 0, log(0) or sqrt(-1) is"
            yield f"{about}: {undefined}; it is missing there"


def _as_cells(found: Value) -> NDArray[Any]:
    """Return a derived column as a table would have it: numbers and NaN, or texts and None."""
    if not found.levels:
        return found.numbers
    return np.asarray(
        np.array([*found.levels, None], object)[np.nan_to_num(found.numbers, nan=-1).astype(np.intp)]
    )


def _own_names(names: Iterable[str], wanted: Sequence[str], place: str) -> list[str]:
    """Return the table's name of each variable; one column never stands for two."""
    spare = [name for name in names if name not in wanted]
    found = {name: name if name in names else find_name(spare, name) for name in wanted}
    taken = [*found.values()]
    if lacking := [name for name, own in found.items() if own is None or taken.count(own) > 1]:
        similar = similar_name(lacking[0], spare)
        has = f"only {listed(names)}" if similar is None else f"but it has {similar!r}"
        raise NotFoundError(
            f"{place} has no column {', '.join(map(repr, lacking))}, {has}; name the columns as the plan "
            "does, and add an empty one for what was not recorded. For a file such as ours.csv, column "
            f"settings can rename them: write {renaming(similar or 'YOURS', lacking[0])} under [statistics] "
            "in ours.columns.toml beside it"
        )
    return [*filter(None, taken)]


def _events(plan: AnalysisPlan) -> set[str | None]:
    weighted: tuple[Curves | Regression, ...] = (*plan.curves, *plan.regressions)
    fits = (*plan.regressions, *filter(None, (one.propensity for one in weighted)))
    outcomes = (parse(fit.formula).outcome.column for fit in fits if fit.family == BINOMIAL)
    competing = (
        *(one.competing for one in plan.curves),
        *(fit.methods.competing for fit in plan.regressions),
        *(name for check in plan.validations for name in (check.outcome, check.trained, check.competing)),
    )
    return {*outcomes, *competing, *(one.event for one in weighted)}
