"""Takes the subjects that a member has withdrawn out of its cases and tables."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ledgerfed.data.modalities.cases.outcomes import Outcomes
from ledgerfed.data.modalities.encoder import Cases
from ledgerfed.data.modalities.patients.withdrawn import Withdrawn
from ledgerfed.data.tables.values.labels import counted
from ledgerfed.errors import InvalidValueError
from ledgerfed.tasks.risk.model.cases.data import Tables, theirs

if TYPE_CHECKING:
    import pandas as pd


def for_training(tables: Tables, outcomes: Outcomes, withdrawn: Withdrawn) -> tuple[Tables, Outcomes]:
    """Return the tables and outcomes of the others; the outcomes' notes say how many cases are left out."""
    is_withdrawn = withdrawn.among(outcomes.cases.units)
    if is_withdrawn.any():
        note = f"{outcomes.origin}: {_note_left_out(int(is_withdrawn.sum()))}"
        outcomes = replace(outcomes[~is_withdrawn], notes=(*outcomes.notes, note))
        # A modality that only withdrawn subjects had is now one that the member lacks.
        tables_of_others = theirs(tables, outcomes.cases)
        tables = {
            name: table
            for name, table in tables.items()
            if name in tables_of_others or not withdrawn.among(table.units).any()
        }
    return drop_withdrawn_rows(tables, withdrawn), outcomes


def for_prediction(
    tables: Tables, cases: Cases, frame: pd.DataFrame, withdrawn: Withdrawn
) -> tuple[Tables, Cases, pd.DataFrame, tuple[str, ...]]:
    """Return the tables, the cases and their rows of the others, and a note on what is left out.

    Raises:
        InvalidValueError: all cases are of withdrawn units.
    """
    is_withdrawn = withdrawn.among(cases.units)
    notes: tuple[str, ...] = ()
    if is_withdrawn.any():
        if is_withdrawn.all():
            raise InvalidValueError(
                f"{cases.units[0]!r} has been withdrawn, and gets no prediction; ask for other cases"
            )
        cases = cases[~is_withdrawn]
        frame = frame[~is_withdrawn]
        notes = (_note_left_out(int(is_withdrawn.sum())),)

    tables_of_others = drop_withdrawn_rows(tables, withdrawn)
    if not tables_of_others:  # no row is of a case that is left, so none is used
        return tables, cases, frame, notes
    return tables_of_others, cases, frame, notes


def drop_withdrawn_rows(tables: Tables, withdrawn: Withdrawn) -> Tables:
    """Return the tables without the rows of withdrawn subjects; a table that has no others is left out."""
    if not withdrawn.marks:
        return tables
    is_kept = {name: ~withdrawn.among(table.units) for name, table in tables.items()}
    return {name: table[is_kept[name]] for name, table in tables.items() if is_kept[name].any()}


def _note_left_out(cases: int) -> str:
    return f"left out {counted(cases, 'case')} of withdrawn subjects"
