"""Summarises a founder's table, so that the federation's decisions can be proposed from it.

A survey stays on the founder's machine. Partners get column names, the step, and `magnitude`: whether
ordinary values are tens or thousands, so that nobody joins with riders where all others count thousands of
them.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from itertools import compress
from typing import Final

import numpy as np

from ledgerfed.data.regression.basis import ANY, HELD, PAST, ChannelTerm
from ledgerfed.data.regression.features import shared_columns
from ledgerfed.data.regression.observed import Observed
from ledgerfed.data.regression.screening import screen
from ledgerfed.data.series.arrays import Booleans, Floats, usual_size
from ledgerfed.data.series.frequency import Frequency
from ledgerfed.data.series.panel import Panel
from ledgerfed.data.tables.grid.series_rows import LongRows, SeriesRows
from ledgerfed.data.tables.holidays import are_marks, counted, is_flag, marks, tells_of_holidays
from ledgerfed.data.tables.layout.new_study import is_new_study
from ledgerfed.data.tables.layout.schema import Layout, lay_out
from ledgerfed.data.tables.layout.unlike_rows import without_marked
from ledgerfed.data.tables.member import MemberRows, usage
from ledgerfed.data.tables.panels import KNOWN, Covariate, Wanted, all_covariates, to_panels
from ledgerfed.data.tables.questions import require_answers
from ledgerfed.data.tables.source import Source
from ledgerfed.data.tables.table import Kind, Table
from ledgerfed.data.tables.values.faulty_rows import without_faulty_rows
from ledgerfed.data.tables.values.level_columns import own_levels, with_indicators
from ledgerfed.data.tables.values.levels import MOST_LEVELS, Levels
from ledgerfed.errors import InvalidValueError

_FAR: Final = 2.0
"""Values that differ by so many powers of ten cannot be in the same unit."""


@dataclass(frozen=True, slots=True)
class Survey:
    """The summary of a table.

    `step` is the mean seconds between rows, `rows` the usual number of values of a series, `series` their
    names. `known` are columns with values for most rows after the target's last one, `flags` those of them
    with only 0 and 1.
    `magnitude` is the power of ten of an ordinary value: 1 for values around 40.
    `notes` say all this in sentences. `panels` are the series on their grid, with the target alone and
    with the zeros on closed days. `named_in` is the column with the series' names, None if there is none.
    `observed` are the observed covariates that improve the table's forecasts (`data.regression.screening`).
    """

    target: str
    step: int
    rows: int
    series: tuple[str, ...]
    known: tuple[str, ...]
    flags: tuple[str, ...]
    magnitude: int
    notes: tuple[str, ...]
    panels: tuple[Panel, ...]
    named_in: str | None = None
    observed: tuple[Observed, ...] = ()

    @property
    def frequency(self) -> Frequency:
        """The calendar rule of all series."""
        return self.panels[0].frequency


def survey(
    source: Source,
    with_modalities: Callable[[Sequence[Panel], Layout], Sequence[Panel]] | None = None,
    find_withdrawn: Callable[[Sequence[str]], Booleans] | None = None,
) -> Survey:
    """Summarise a table for a new federation.

    `with_modalities` adds further observed covariates to the panels (`forecast.model.training.reading`).
    `find_withdrawn` tells which of the series' names are left out.
    Raises:
        NotFoundError: there is no such table or column.
        InvalidValueError: the source is no table, or the role of a column or of absent rows is ambiguous.
    """
    table = source.read()
    layout = lay_out(table, source.target, source.time, source.series, summed=source.agg is not None)
    table = without_faulty_rows(table, layout)
    free = {name: column for name, column in table.columns.items() if name not in layout.columns}
    others = [n for n in table.of(Kind.NUMBER) if n in free and not (free[n].doubt or free[n].empty)]
    texts = [n for n in table.of(Kind.TEXT) if n in free]
    others += [name for name in texts if are_marks(marks(table.columns[name].cells))]
    wanted = Wanted(layout.target, timing=source.timing, keep_unusual=source.keep_unusual, keep_closed=True)
    levels = own_levels(table, layout, [name for name in texts if name not in others])
    indicators = [name for one in levels for name in one.indicators]
    others += indicators
    rows = source.rows(with_indicators(table, levels), layout, others)
    rows, questions = without_marked(rows, table, layout, source.agg)
    require_answers(questions)
    if find_withdrawn is not None:
        rows = _without_rows(rows, find_withdrawn(rows.names), table.place)
    found = to_panels(rows, wanted, lambda series, *_: _covariates(series, others, texts, indicators))
    if is_new_study():
        require_answers(found.doubts)
    series, step = found.series, found.frequency
    known = tuple(name for name in others if Covariate(name, KNOWN, name, True) in found.covariates)
    flags = tuple(name for name in known if is_flag(np.concatenate([rows.columns[name] for rows in series])))
    usual = int(np.median([rows.values for rows in series]))
    terms = [ChannelTerm(KNOWN, (name,), 0, ANY if name in flags else HELD) for name in known]
    panels = found.panels if with_modalities is None else with_modalities(found.panels, layout)
    observed = screen(panels, shared_columns(layout.target, "", step, usual, terms), usual)
    return Survey(
        layout.target,
        step.period,
        usual,
        tuple(rows.name for rows in series),
        known,
        flags,
        int(np.floor(np.log10(_ordinary([rows.target for rows in series])))),
        (*_notes(table, layout, series, step, known, observed, levels), *found.notes, *found.doubts),
        tuple(replace(panel, modalities=()) for panel in found.panels),
        layout.series,
        observed,
    )


def _without_rows(rows: LongRows, is_withdrawn: Booleans, place: str) -> LongRows:
    """Return the rows of the series that are not withdrawn; InvalidValueError: none is left."""
    if not is_withdrawn.any():
        return rows
    if is_withdrawn.all():
        raise InvalidValueError(f"all series of {place} are withdrawn; name another table")
    kept = ~is_withdrawn
    return rows._replace(
        names=[*compress(rows.names, kept)],
        times=rows.times[kept],
        target=rows.target[kept],
        columns={name: values[kept] for name, values in rows.columns.items()},
        offsets=None if rows.offsets is None else rows.offsets[kept],
    )


def require_magnitude(rows: MemberRows, founders: int) -> None:
    """Raise InvalidValueError if a member's values are about 100 times larger or smaller than the founder's.

    `founders` is the founder's `Survey.magnitude`.
    """
    ordinary = _ordinary([panel.target for panel in rows.panels])
    if abs(np.log10(ordinary) - (founders + 0.5)) < _FAR:
        return
    target, least, about = rows.panels[0].target_name, 10.0**founders, float(f"{ordinary:.1g}")
    raise InvalidValueError(
        f"ordinary values of {target!r} are around {about:,g} here, and from {least:,g} to {10 * least:,g} "
        "at the founder; bring them to the same unit, or confirm that they are right"
    )


def _ordinary(targets: Sequence[Floats]) -> float:
    """Return the median absolute value over all series, without zeros; 1 if all are zero."""
    return usual_size(np.concatenate(list(targets))) or 1.0


def _covariates(
    series: Sequence[SeriesRows], columns: Sequence[str], texts: Sequence[str], indicators: Sequence[str]
) -> list[Covariate]:
    """Return the columns that are known ahead, and those that may be observed covariates."""
    known = [name for name in columns if _is_known(name, series, name in texts)]
    return all_covariates(series, known, [*texts, *indicators])


def _is_known(name: str, series: Sequence[SeriesRows], text: bool) -> bool:
    """Return whether every series has rows after its last value, and the column a value in most of all rows.

    One of text must also have an entry there, or a name that means holidays.
    """
    ahead = [rows.ahead(name)[1] for rows in series]
    told = not text or tells_of_holidays(name) or any(values.any() for values in ahead)
    return (
        told
        and all(rows.mostly_has(name) for rows in series)
        and all(2 * np.isnan(values).sum() < len(values) for values in ahead)
    )


def _notes(
    table: Table,
    layout: Layout,
    series: Sequence[SeriesRows],
    step: Frequency,
    known: Sequence[str],
    observed: Sequence[Observed],
    levels: Sequence[Levels],
) -> tuple[str, ...]:
    levels = [one for one in levels if one.indicators.keys() <= {*known}]
    others = [name for name in known if name in table.columns] + [one.column for one in levels]
    others += [covariate.column for covariate in observed if covariate.modality == PAST]
    target, used = layout.target, (*layout.columns, *others)
    texts = [name for name in table.of(Kind.TEXT) if name not in used]
    worded = [name for name in texts if marks(table.columns[name].cells).mean() > 0.5]
    why = f"not known where {target!r} is still to come"
    return (
        f"{target!r}, one row every {step}",
        usage(table, layout, others, series, why),
        *([f"known ahead: {', '.join(known)}"] if known else []),
        *([f"observed: {', '.join(map(str, observed))}"] if observed else []),
        *(counted(name) for name in known if name in table.of(Kind.TEXT)),
        *_remedies(table, used, target),
        *(f"{one.note()}; partners learn the names of the others" for one in levels),
        *(
            f"{name!r} is text, which is used if it has 2 to {MOST_LEVELS} repeated categories. It must "
            f"also be filled in for the times to forecast, in rows with an empty {target!r}"
            for name in worded
        ),
        *table.notes,
        *layout.notes,
        *table.notes_on(used),
    )


def _remedies(table: Table, used: Sequence[str], target: str) -> list[str]:
    """Return sentences on how the other columns of numbers could be used."""
    idle = [name for name in table.of(Kind.NUMBER) if name not in used]
    doubts = {name: table.columns[name].doubt for name in idle}
    notes = [f"{name!r} cannot be used: {doubt}" for name, doubt in doubts.items() if doubt]
    if late := [name for name, doubt in doubts.items() if not doubt]:
        notes.append(
            f"to use {', '.join(late)}, fill them in for most rows, also to come, with an empty {target!r}"
        )
    return notes
