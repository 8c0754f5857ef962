"""Finds each case's value of a column that a validation names, such as a subgroup or an existing score.

Rules:
- the column is that of the table of outcomes, or else of the first modality that has it;
- a case has the value of its patient's newest row by its time. An event log's times are those of the events,
  so there a patient has one value.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import numpy as np
import pandas as pd

from ledgerfed.data.modalities.encoder import Cases, ModalityTable
from ledgerfed.data.modalities.reading.read import read_modality
from ledgerfed.data.modalities.reading.source import find_name, open_source
from ledgerfed.data.tables.values.labels import labels, listed
from ledgerfed.errors import InvalidValueError, NotFoundError
from ledgerfed.tasks.risk.model.cases.cohort import EncodedCases


def further_columns(
    read: EncodedCases, names: Sequence[str], *, is_log: bool
) -> tuple[dict[str, pd.Series], dict[str, str]]:
    """Return each column's cells by case, and why the numbers of some cannot be trusted.

    Raises:
        NotFoundError: no table has a column.
        InvalidValueError: a patient has two values at one time.
    """
    tables, data = [*read.tables.values()], read.data
    if names and not data.is_joint:
        source = open_source("outcomes", data.outcomes, [data.id_col], data.time_col, timed=False)
        if any(map(source.find, names)):
            outcomes = read_modality("outcomes", data.outcomes, id_col=data.id_col, time_col=data.time_col)
            if is_log:
                outcomes = replace(outcomes, times=np.full(len(outcomes.units), -np.inf))
            tables.insert(0, outcomes)
    cells, doubts = {}, {}
    for name in names:
        table, heading = _find_column(tables, name)
        cells[name] = _cells_by_case(table, heading, read.outcomes.cases)
        if heading in table.doubts:
            doubts[name] = table.doubts[heading]
    return cells, doubts


def _find_column(tables: Sequence[ModalityTable], name: str) -> tuple[ModalityTable, str]:
    for table in tables:
        if (heading := find_name(table.frame.columns, name)) is not None:
            return table, heading
    headings = [heading for table in tables for heading in table.frame.columns]
    raise NotFoundError(
        f"the validation needs the column {name!r}, and your tables have only {listed(headings)}; add it to "
        "the table of outcomes, empty if it was not recorded, or rename yours in the column settings"
    )


def _cells_by_case(table: ModalityTable, heading: str, cases: Cases) -> pd.Series:
    cells = table.frame[heading].reset_index(drop=True)
    rows = pd.DataFrame({"unit": table.units, "time": table.times, "text": labels(cells), "row": cells.index})
    filled = rows[rows["text"] != ""].drop_duplicates(["unit", "time", "text"])
    if (twice := filled.duplicated(["unit", "time"])).any():
        raise InvalidValueError(
            f"{table.origin}: {filled['unit'][twice].iloc[0]!r} has several values of {heading!r} for one "
            "case; keep one, or give the column in a modality with its times"
        )
    asked = pd.DataFrame({"unit": cases.units, "time": cases.times, "case": range(len(cases))})
    # At one time, an empty cell comes before a filled one, and the case after both.
    timeline = pd.concat([rows.sort_values("text"), asked], ignore_index=True)
    timeline = timeline.sort_values("time", kind="stable")
    timeline["row"] = timeline.groupby("unit")["row"].ffill()
    newest = timeline.dropna(subset="case").sort_values("case")["row"]
    return cells.reindex(newest.fillna(-1).astype(int)).reset_index(drop=True)
