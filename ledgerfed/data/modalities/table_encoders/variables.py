"""The variables of a table: its columns, or in a long table (`variable`, `value`) the rows of each name."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final

import numpy as np

from ledgerfed.data.modalities.encoder import Flags, ModalityTable, Texts
from ledgerfed.data.modalities.reading.column_proposal import ColumnProposal, Holds, propose_column
from ledgerfed.data.modalities.reading.other_names import as_missing, renaming, similar_name, toml_key
from ledgerfed.data.modalities.reading.source import find_name
from ledgerfed.data.modalities.table_encoders.cells import (
    NO_LEVEL,
    Cells,
    read_cells,
    with_ends_apart,
    with_open_ends,
)
from ledgerfed.data.modalities.table_encoders.long_tables import long_columns, seems_long
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.layout.headings import plain
from ledgerfed.data.tables.table import UNNAMED
from ledgerfed.data.tables.values.labels import Codes, coded, counted, label, listed
from ledgerfed.data.tables.values.numbers import DOTS, ERRORS, is_number, on_errors
from ledgerfed.display.notes import Note, Weight, decisive, on_column, weight_of_loss
from ledgerfed.errors import InvalidValueError

UNUSED_COLUMNS: Final = "unused columns"
"""The kind of the note on a table's columns that the model does not use."""
MIXED_MEASUREMENTS: Final = "mixed measurements"
_AS_READ: Final = "how a column is read"
_NO_VARIABLES: Final = "columns that are no variables"
_LARGEST: Final = 1e100
"""Beyond this a number is no measurement, and its square is near overflow."""
_FEW_COLUMNS: Final = 4
"""A table with more columns of numbers, or of words, is not suspected of being long."""


@dataclass(frozen=True, slots=True, eq=False)
class Variable:
    """The `rows` of the table that hold a variable, and the `cells` of their whole column."""

    name: str
    table: ModalityTable
    rows: Codes | slice
    cells: Cells
    categorical: bool = False
    ordered: bool = False

    def proposal(self) -> ColumnProposal:
        """Return what it seems to hold, for settings that are yet to be pinned."""
        return propose_column(self.cells, self.rows, is_category=self.categorical)

    def as_ordered(self) -> Variable:
        """Return it with its levels as numbers."""
        return replace(self, cells=with_ends_apart(self.cells), ordered=True)

    def is_category(self) -> bool:
        """Return whether it holds words rather than numbers, which may be mistyped or missing by a word."""
        if self.ordered or self.cells.texts is None:
            return self.categorical and not self.ordered
        return self.proposal().kind is Holds.CATEGORY

    def has_levels(self) -> bool:
        """Return whether a table of events takes its cells for words; stored models depend on this rule."""
        if self.cells.codes is None or self.cells.words is None or self.cells.texts is None:
            return self.categorical
        if self.cells.labelled:
            return True
        used = np.unique(self.cells.codes[self.rows])
        words = self.cells.words[used]
        numbers = sum(any(map(str.isdigit, text)) for text in self.cells.texts[used[~words]])
        return self.categorical or int(words.sum()) >= max(numbers, 1)

    def numbers(self) -> Floats:
        """Return the value in each row, NaN for none; InvalidValueError: a cell is no finite number."""
        cells, values = self.cells, self.cells.numbers[self.rows]
        wrong = self._unread(cells.missing_words(self.rows, is_known=True))
        if cells.codes is not None and cells.texts is not None and wrong.any():
            text = cells.texts[cells.codes[self.rows][wrong.argmax()]]
            raise self._error(
                int(wrong.argmax()),
                f"is {text!r}; write a number or leave the cell empty{as_missing(self.name, text)}; "
                "a category is named in the setting 'categories'",
            )
        if cells.doubt:
            raise InvalidValueError(f"{self.table.origin}, {self.name!r}, {cells.doubt}")
        if (huge := np.abs(values) > _LARGEST).any():
            raise self._error(int(huge.argmax()), f"is {values[huge.argmax()]}; leave a missing cell empty")
        return values

    def stand_ins(self, pinned: Collection[str] | None = None) -> list[str]:
        """Return notes on the cells that are not read as they stand: as numbers, or as `pinned` levels."""
        cells = self.cells
        if cells.codes is None or cells.texts is None or cells.marks is None or cells.limits is None:
            return []
        texts, marks, limits = cells.texts, cells.marks, cells.limits
        if pinned is None:
            marks = marks | cells.missing_words(self.rows, is_known=True)
        else:
            marks, limits = np.isin(texts, _dots(texts[marks], pinned)), np.zeros_like(limits)
        errors = np.array([text.lower() in ERRORS for text in texts])
        if not (marks | limits | errors).any():
            return []
        counts, notes = np.bincount(cells.codes[self.rows], minlength=len(texts)), []
        if rows := int(counts[errors].sum()):
            notes.append(on_errors(texts[errors & (counts > 0)].tolist(), rows, int(counts.sum())))
        if rows := int(counts[marks].sum()):
            text = (
                f"{listed(texts[marks & (counts > 0)])} stands for a missing value in {counted(rows, 'row')}"
            )
            notes.append(Note(text, "missing values"))
        if rows := int(counts[limits].sum()):
            used = np.flatnonzero(limits & (counts > 0))
            readings = (
                f"{texts[at]!r} counts as {label(cells.numbers[np.argmax(cells.codes == at)])}" for at in used
            )
            where = counted(rows, "row")
            if self.ordered:
                text = f"its ordered levels are read as numbers; in {where}, {', '.join(readings)}"
                notes.append(Note(text, "ordered levels"))
            else:
                text = (
                    f"the limit stands in for a value beyond it in {where} with {listed(texts[used])}; "
                    f"so {next(readings)}"
                )
                notes.append(Note(text, "limits"))
        return [on_column(self.table.origin, self.name, note) for note in notes]

    def levels(self, pinned: Collection[str] = ()) -> tuple[Codes, Texts]:
        """Return each row's place among the different levels, and those; the level "" is an empty cell.

        So is a dot of SAS or Stata, unless it is a `pinned` level. Value labels give way to their codes if
        the pinned levels are numbers.
        """
        import pandas as pd

        by_code = self.cells.labelled and bool(pinned) and all(map(is_number, pinned))
        if self.cells.codes is None or self.cells.texts is None or by_code:
            return coded(pd.Series(self.cells.numbers[self.rows]))
        codes, used = pd.factorize(self.cells.codes[self.rows])
        texts = self.cells.texts[used]
        dots = _dots(texts, pinned)
        names = ["" if text.lower() in NO_LEVEL or text in dots else text for text in texts]
        return codes, np.array(names, dtype=object)

    def _unread(self, missing: Flags) -> Flags:
        """Return which of its rows have a word that is no number, and none of the `missing` texts."""
        codes = self.cells.codes
        return np.zeros(0, np.bool_) if codes is None else (self.cells.unread() & ~missing)[codes[self.rows]]

    def _error(self, at: int, what: str) -> InvalidValueError:
        unit = self.table.units[self.rows][at]
        return InvalidValueError(f"{self.table.origin}: {self.name!r} of {unit!r} {what}")


@dataclass(frozen=True, slots=True, eq=False)
class Variables:
    """A table's variables by name; `notes` say what of the table is none."""

    table: ModalityTable
    named: Mapping[str, Variable]
    is_long: bool
    notes: tuple[str, ...]

    def find(self, name: str) -> Variable | None:
        """Return the variable of this name; letter case does not matter where only one fits."""
        if name in self.named:
            return self.named[name]
        return self.named.get(find_name(self.named, name) or "")

    def with_ordered(self, names: Collection[str]) -> Variables:
        """Return the variables, those with these `names` as ordered levels."""
        ordered = {one.name: one.as_ordered() for one in map(self.find, names) if one is not None}
        return replace(self, named={**self.named, **ordered})

    def differences(self, pinned: Sequence[str]) -> list[str]:
        """Return the notes, with those on variables that only the table has, or only the settings."""
        found = {name: self.find(name) for name in pinned}
        used = {variable.name for variable in found.values() if variable}
        notes, origin = list(self.notes), self.table.origin
        if lacking := [name for name, variable in found.items() if variable is None]:
            advice = "; if yours has another name, change it in the table or a risk model's column settings"
            remedy = advice if self.named.keys() - used else ""
            text = f"{origin} lacks {listed(lacking)}, which the model takes as unknown{remedy}"
            notes.append(decisive(text, "lacking columns"))
        if unused := [name for name in self.named if name not in used]:
            text = (
                f"{origin}: left out {listed(unused)}, which the model does not use: such a column was not "
                "chosen as a predictor, or is empty, free text or a rare category"
            )
            notes.append(decisive(text, UNUSED_COLUMNS))
        return notes + [
            decisive(
                f"{origin} lacks {name!r} and has {other!r}; if they are the same, write "
                f"{renaming(other, name)} into your column settings",
                "similar columns",
            )
            for name in lacking
            if (other := similar_name(name, unused))
        ]

    def require_any(self, pinned: Sequence[str]) -> None:
        """Raise InvalidValueError if a wide table has none of the pinned variables: it is another table."""
        if not self.is_long and not any(map(self.find, pinned)):
            raise InvalidValueError(
                f"{self.table.origin} has none of the variables {listed(pinned)}, only {listed(self.named)}; "
                "name the columns as the federation does, in the table or in your column settings"
            )


def variables_of(table: ModalityTable, pinned: Collection[str] = ()) -> Variables:
    """Return the variables of a wide or a long table; `pinned` are those that the settings name."""
    frame = table.frame
    if columns := long_columns(table, pinned):
        return _long(table, *columns)
    others = [n for n in frame.columns if frame[n].dtype.kind in "Mm" or plain(n).startswith(UNNAMED)]
    cells = {name: _cells(table, name) for name in frame if name not in others}
    named = {
        label(name): Variable(label(name), table, slice(None), read, frame[name].dtype == "category")
        for name, read in cells.items()
    }
    notes = [on_column(table.origin, name, read.note, _AS_READ) for name, read in cells.items() if read.note]
    if others:
        text = f"{table.origin}: left out {listed(others)}; times and unnamed columns are no variables"
        notes.append(Note(text, _NO_VARIABLES))
    categories = [name for name in cells if named[label(name)].is_category()]
    if 0 < len(cells) - len(categories) <= _FEW_COLUMNS and len(categories) <= _FEW_COLUMNS:
        notes += [
            Note(
                f"{table.origin}: rows of one unit and time differ in {name!r}. If it names what was "
                "measured, call it 'variable' and the measurements 'value'; if all rows measure the same, "
                f"write {toml_key(name)} = {{unit_confirmed = true}} in the column settings",
                MIXED_MEASUREMENTS,
                Weight.DECISIVE,
                about=name,
            )
            for name in categories
            if seems_long(table, name)
        ][:1]
    return Variables(table, named, False, tuple(notes))


def _cells(table: ModalityTable, column: str) -> Cells:
    return with_open_ends(read_cells(table.frame[column], table.doubts.get(column)))


def _dots(texts: Texts, pinned: Collection[str]) -> list[str]:
    levels = {level.lower() for level in pinned}
    return [text for text in texts if text.lower() in DOTS and text.lower() not in levels]


def _long(table: ModalityTable, name_column: str, value_column: str) -> Variables:
    codes, names = coded(table.frame[name_column])
    usual = _usual_spellings(names, np.bincount(codes, minlength=len(names)))
    codes = usual.astype(np.min_scalar_type(len(names)))[codes]
    ends = np.cumsum(np.bincount(codes, minlength=len(names)))
    rows = dict(zip(names, np.split(np.argsort(codes, kind="stable"), ends[:-1]), strict=True))
    cells = _cells(table, value_column)
    notes = [on_column(table.origin, value_column, cells.note, _AS_READ)] if cells.note else []
    notes += [
        Note(
            f"{table.origin}: the variable {name!r} is taken for {meant!r}; if they differ, rename one",
            "spellings of a variable",
        )
        for name, meant in zip(names, names[usual], strict=True)
        if name != meant
    ]
    if (plain(name_column), plain(value_column)) != ("variable", "value"):
        text = (
            f"{table.origin} is read as a long table, with a variable for each {name_column!r} and its "
            f"values in {value_column!r}; if these are two variables, name them in the setting 'variables'"
        )
        notes.append(Note(text, "long table"))
    if nameless := len(rows.pop("")):
        text = f"{table.origin}: left out {counted(nameless, 'row')} without {name_column!r}"
        notes.append(Note(text, "rows without a variable", weight_of_loss(nameless, len(codes))))
    if others := [name for name in table.frame.columns if name not in (name_column, value_column)]:
        text = f"{table.origin}: left out {listed(others)}; a long table has 'variable' and 'value'"
        notes.append(Note(text, _NO_VARIABLES))
    named = {name: Variable(name, table, rows[name], cells) for name in sorted(rows) if len(rows[name])}
    return Variables(table, named, True, tuple(notes))


def _usual_spellings(names: Texts, counts: Codes) -> Codes:
    """Return for each name the place of the most frequent one that differs only as "HR" does from "hr"."""
    usual = {plain(names[at]): at for at in np.argsort(counts, kind="stable")}
    return np.array([usual[plain(name)] for name in names], dtype=np.intp)
