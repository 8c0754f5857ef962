"""Reads a site's patients from its file or database.

Rules:
- a patient's rows are joined into one before its cells are held against the codebook
  (`modalities.patient_rows`), and messages name the table's own rows;
- rare words among numbers and labelled codes among measurements are missing, unless they are levels;
- a plan with flags reads every row as a patient, and every such cell as it stands, as its release did;
- a site whose names, units or codes differ from the plan's need not edit its table: `site.columns.toml`
  beside `site.csv` has its column settings (`modalities.column_settings`) under `[statistics]`.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import dataclass, replace
from itertools import takewhile
from math import nan
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from ledgerfed.data.modalities.column_settings import ColumnSettings, column_settings, with_settings
from ledgerfed.data.modalities.id_columns import ID_HEADINGS, find_ids, has_long_numbers, usual_id
from ledgerfed.data.modalities.labels import counted, labels, listed
from ledgerfed.data.modalities.other_names import renaming
from ledgerfed.data.modalities.patient_rows import PatientRows, event_column, patient_rows, without_ids
from ledgerfed.data.modalities.same_ids import plain
from ledgerfed.data.modalities.source import Source as Opened
from ledgerfed.data.modalities.source import find_name, open_source, source_of
from ledgerfed.data.modalities.withdrawn import short_hash
from ledgerfed.data.tables.consistent_read import read_once
from ledgerfed.data.tables.read import read_table, settings_beside
from ledgerfed.data.tables.source import Source
from ledgerfed.data.tables.table import Kind, Table
from ledgerfed.data.tables.totals import TOTAL
from ledgerfed.data.tables.value_labels import says_unknown
from ledgerfed.display.notes import subject_of
from ledgerfed.errors import NotFoundError
from ledgerfed.files import read_toml
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan, Variable
from ledgerfed.tasks.statistics.columns import ROW, read_days, without_missing_words
from ledgerfed.tasks.statistics.levels import are_numbers, level_of
from ledgerfed.tasks.statistics.rows import Rows, rows_of

if TYPE_CHECKING:
    import pandas as pd

SECTION: Final = "statistics"


@dataclass(frozen=True, slots=True)
class SiteSettings:
    """The settings of a table's `columns`, the name of their `file`, and a note if that has none."""

    columns: ColumnSettings
    file: str = ""
    notes: tuple[str, ...] = ()

    @classmethod
    def beside(cls, place: str, named: str | None = None) -> SiteSettings:
        """Return the settings in the `named` file, or beside a table; a LedgerFedError: malformed ones."""
        file = None if "://" in place else settings_beside(Path(place).expanduser())
        file = Path(named) if named else file
        if file is None:
            return cls({})
        written = read_toml(file, "correct it")
        if SECTION not in written:
            return cls({}, notes=(f"{file} is not used: it has no settings under [{SECTION}]",))
        return cls(column_settings(written[SECTION], f"{file}, [{SECTION}]"), file.name)

    def own(self, *names: str | None) -> list[str]:
        """Return these names, and those of the table's columns that get one of them."""
        given = [*filter(None, names)]
        return [*given, *(own for own, one in self.columns.items() if one.name in given)]

    def applied(self, table: Opened) -> Opened:
        """Return the table with the settings applied; InvalidValueError: one does not fit it."""
        changed = open_source(SECTION, with_settings(table, self.columns, self.file), [SECTION], "")
        return replace(changed, notes=(*self.notes, *changed.notes))

    def id_column(self, table: Opened) -> str | None:
        """Return the column to which the settings give a usual name of ids, such as `unique_id`."""
        named = (table.find(one.name) for one in self.columns.values() if one.name in ID_HEADINGS)
        return next(filter(None, named), None)

    def notes_on(self, table: Opened, used: Collection[str | None]) -> Iterator[str]:
        """Yield the notes of a table to which the settings are applied, without those on unused columns."""
        unused = self.own(*(name for name in table.frame.columns if name not in used))
        choosing = [name for name, one in self.columns.items() if one.keep]
        left_out = {name for name in unused if name and name not in choosing}
        return (note for note in table.notes if subject_of(note) not in left_out)


@dataclass(frozen=True, slots=True, eq=False)
class _SiteTable:
    """A table as it was `read`, and as it is `opened` with its `settings`.

    Rows are joined by `id_col`. Patients are withdrawn, and compared with other studies, by `known_by`.
    """

    read: Table
    opened: Opened
    settings: SiteSettings
    id_col: str | None
    known_by: str | None


def read_rows(source: Source, plan: AnalysisPlan) -> Rows:
    """Return a row for each patient, with notes on every line and cell that was not read as it stands.

    Raises:
        NotFoundError: there is no such table, or it lacks a column of the plan.
        InvalidValueError: it is no table, a cell is outside the codebook, or a patient's rows differ and the
            plan does not say which counts.
    """
    table = _open(source, plan)
    frame, patients = table.opened.frame, _patients(table, plan)
    variables = _variables(frame.columns, plan)
    columns = {name: frame[name].iloc[patients.first] for name in frame.columns}
    notes = [*table.settings.notes_on(table.opened, (*variables, patients.id_col, patients.visit_col))]
    notes += [*_summaries(table.read), *patients.notes]
    for name, variable in variables.items() if plan.rule_set.joins_visits else ():
        cells, said = prepare_cells(frame[name], variable, f"{table.opened.origin}, {name!r}", plan.rules)
        rows, on_visits = patients.rows_for(name, cells, own_visit=variable.visit, visit=plan.visit)
        columns[name] = patients.cells_at(cells, rows).rename_axis(ROW)
        notes += [*said, *on_visits]
    found = rows_of(columns, plan, place=table.opened.origin, doubts=table.opened.doubts)
    if plan.cluster_col is not None:
        found = found.of_patients(frame[table.id_col], table.opened.origin)
    return replace(found, notes=(*notes, *found.notes), ids=_hashed_ids(table, patients))


def cells_by_variable(source: Source, plan: AnalysisPlan) -> dict[str, pd.Series]:
    """Return the cells of each variable that the table has, before rows are joined; raises as `read_rows`."""
    opened = _open(source, plan).opened
    return {
        variable.name: prepare_cells(opened.frame[name], variable, repr(name), plan.rules)[0]
        for name, variable in _variables(opened.frame.columns, plan).items()
    }


def id_headings(source: Source, plan: AnalysisPlan | None = None) -> list[str]:
    """Return the table's own names of the ids that the plan or the settings name; raises as `read_rows`."""
    settings = SiteSettings.beside(source.place, source.mapping)
    if plan is not None and (plan.id_col or plan.cluster_col or plan.visit_col):
        return settings.own(_open(source, plan).known_by)[::-1]
    return [own for own, one in settings.columns.items() if one.name in ID_HEADINGS]


def _open(source: Source, plan: AnalysisPlan) -> _SiteTable:
    whole = source.resolved()
    return read_once(
        (whole.place, whole.query, whole.sheet, whole.mapping, plan), lambda: _read(source, plan)
    )


def _read(source: Source, plan: AnalysisPlan) -> _SiteTable:
    settings = SiteSettings.beside(source.place, source.mapping)
    keys = settings.own(plan.id_col, plan.cluster_col, plan.visit_col, *ID_HEADINGS)
    levels = {own: one.levels for one in plan.variables if one.levels for own in settings.own(one.name)}

    def keeps(column: str, code: Any, text: str) -> bool:
        if not plan.rule_set.matches_labels_to_levels or find_name(keys, column):
            return not says_unknown(text)
        own = levels.get(find_name(levels, column) or "", ())
        return level_of(text, own, nan if isinstance(code, str) else code) is not None

    asked = (*keys, *settings.columns, *(variable.name for variable in plan.variables))
    read = read_table(source.place, source.query, sheet=source.sheet, timed=False, keeps=keeps, named=asked)
    numbers = settings.own(*(one.name for one in plan.variables if not one.levels and not one.is_date))
    texts = [*levels, *settings.own(*(one.name for one in plan.variables if one.is_date))]
    texts += [name for name in keys if find_name(numbers, name) is None]
    texts += read.of(Kind.TIME)  # a code such as 20240131 is what the codebook says
    texts += [name for name in read.of(Kind.NUMBER) if has_long_numbers(read.columns[name].values)]
    opened = settings.applied(source_of(read, Path(), texts, time_col=""))
    key, name = ("id_col", plan.id_col) if plan.cluster_col is None else ("cluster_col", plan.cluster_col)
    named = _required(opened, name, key, plan) if name else settings.id_column(opened)
    found = named or find_ids(opened.frame, visit=opened.find(plan.visit_col))
    return _SiteTable(read, opened, settings, found, named or usual_id(opened.frame.columns) or found)


def _required(table: Opened, name: str, key: str, plan: AnalysisPlan) -> str:
    if (found := table.find(name)) is None:
        read = (one.name for one in plan.variables if one.expression is None and one.name != name)
        others = ", ".join(repr(one) for one in read if table.find(one) is None)
        raise NotFoundError(
            f"{table.origin} has no column {name!r}, which is the plan's {key}, only "
            f"{listed(table.frame.columns)}; rename yours, or write {renaming('YOURS', name)} into your "
            "column settings" + (f". It also lacks {others}" if others else "")
        )
    return found


def _patients(table: _SiteTable, plan: AnalysisPlan) -> PatientRows:
    """Return the patients; a table with a row for each needs no column of visits."""
    origin, frame = table.opened.origin, table.opened.frame
    visit_col = table.opened.find(plan.visit_col) if plan.visit_col else event_column(frame)
    rows = patient_rows(origin, frame, id_col=None, visit_col=visit_col)
    if plan.id_col == "" or plan.cluster_col is not None:
        return rows
    if table.id_col is None:
        if not plan.rule_set.joins_visits:
            return rows
        has_visits = bool(visit_col and (plan.visit_col or plan.visit))
        return replace(rows, notes=without_ids(origin, frame, has_visits=has_visits))
    joined = patient_rows(origin, frame, id_col=table.id_col, visit_col=visit_col)
    if joined.repeats and plan.visit_col:
        _required(table.opened, plan.visit_col, "visit_col", plan)
    if plan.rule_set.joins_visits:
        return joined if plan.id_col else joined.unless_stray(frame[name] for name in frame.columns)
    note = (
        f"{origin}: {table.id_col!r} repeats, and this plan of an earlier release counts its "
        f"{counted(len(frame), 'row')}, not its {counted(len(joined), 'patient')}; keep one row for each "
        "patient, or propose a new plan, which joins them"
    )
    return replace(rows, notes=(note,) if joined.repeats else ())


def _variables(names: Collection[str], plan: AnalysisPlan) -> dict[str, Variable]:
    """Return the plan's variables by the table's names; `rows_of` says which it lacks."""
    wanted = {one.name: one for one in plan.variables if one.expression is None}
    spare = [name for name in names if name not in wanted]
    found = {name if name in names else find_name(spare, name): one for name, one in wanted.items()}
    return {name: one for name, one in found.items() if name is not None}


def prepare_cells(
    cells: pd.Series, variable: Variable, place: str, rules: int | None
) -> tuple[pd.Series, list[str]]:
    """Return a column after what must be decided on all its rows: how dates are written, and what is rare."""
    if variable.is_date:
        return read_days(cells, place, rules)
    if not are_numbers(variable.levels):
        return cells, []
    return without_missing_words(cells, place, is_known=True)


def _hashed_ids(table: _SiteTable, patients: PatientRows) -> tuple[str, ...]:
    if table.known_by is None:
        return ()
    cells = table.opened.frame[table.known_by]
    ids = labels(patients.cells_at(cells, patients.filled(cells)))
    return tuple(short_hash(plain(one).encode()).hex() for one in ids)


def _summaries(table: Table) -> Iterator[str]:
    """Yield a note on each last row that begins as a total or a mean does; only a true sum was left out."""
    first = next(iter(table.columns.values())).cells
    for row in takewhile(lambda row: TOTAL.fullmatch(first[row]), reversed(range(len(first)))):
        yield (
            f"{table.place}: row {row + 1} begins with {first[row]!r}, and is used like any other; remove it "
            "if it sums up the rows above"
        )
