"""Takes the patients or machines that a member has withdrawn out of its cases and tables.

Internal: it may change in any release.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ledgerfed.data.modalities.encoder import Cases
from ledgerfed.data.modalities.labels import counted
from ledgerfed.data.modalities.outcomes import Outcomes
from ledgerfed.data.modalities.withdrawn import Withdrawn
from ledgerfed.errors import InvalidValueError
from ledgerfed.tasks.risk.model.data import Tables, theirs

if TYPE_CHECKING:
    import pandas as pd


def for_training(tables: Tables, outcomes: Outcomes, withdrawn: Withdrawn) -> tuple[Tables, Outcomes]:
    """Return the tables and outcomes of the others; the outcomes' notes say how many cases are left out."""
    if (gone := withdrawn.among(outcomes.cases.units)).any():
        note = f"{outcomes.origin}: {_left_out(int(gone.sum()))}"
        outcomes = replace(outcomes[~gone], notes=(*outcomes.notes, note))
        # a modality that only they had is now one that the member lacks
        of_others = theirs(tables, outcomes.cases)
        tables = {n: t for n, t in tables.items() if n in of_others or not withdrawn.among(t.units).any()}
    return _of_others(tables, withdrawn), outcomes


def for_prediction(
    tables: Tables, cases: Cases, frame: pd.DataFrame, withdrawn: Withdrawn
) -> tuple[Tables, Cases, pd.DataFrame, tuple[str, ...]]:
    """Return the tables, the cases and their rows of the others, and a note on what is left out.

    Raises:
        InvalidValueError: all cases are of withdrawn units.
    """
    if not (gone := withdrawn.among(cases.units)).any():
        return _of_others(tables, withdrawn) or tables, cases, frame, ()
    if gone.all():
        raise InvalidValueError(
            f"{cases.units[0]!r} has been withdrawn, and gets no prediction; ask for other cases"
        )
    return _of_others(tables, withdrawn) or tables, cases[~gone], frame[~gone], (_left_out(int(gone.sum())),)


def _of_others(tables: Tables, withdrawn: Withdrawn) -> Tables:
    if not withdrawn.marks:
        return tables
    kept = {name: ~withdrawn.among(table.units) for name, table in tables.items()}
    return {name: table[kept[name]] for name, table in tables.items() if kept[name].any()}


def _left_out(cases: int) -> str:
    return f"left out {counted(cases, 'case')} of withdrawn patients or machines"
