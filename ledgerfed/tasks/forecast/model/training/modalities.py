"""Adds modalities with a source of their own to a member's series, as observed covariates.

Rules:
- a row of a series stands for a period of the calendar (`tables.period_bounds`), mostly the step that begins
  at its time. Its features are made of what is known when that period ends, as its target is; forecasts use
  them from the next row on. The default window is that period, however long the month or the day is;
- times with a zone are compared as instants; a table without one is on the series' local clock;
- a table without the column of the series' names applies to all series; one with some of several key columns
  to those that agree in these;
- a row in which nothing new was recorded has no reading, whatever an encoder repeats there;
- a table without times holds static attributes, which are not used.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from os.path import isfile
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import numpy as np

from ledgerfed.data.modalities.described import described_table
from ledgerfed.data.modalities.durations import length_text
from ledgerfed.data.modalities.encode import encode, settle
from ledgerfed.data.modalities.encoder import Cases, Clock, Encoded, ModalityTable, Texts, Work
from ledgerfed.data.modalities.file_table import by_unit
from ledgerfed.data.modalities.read import Data, read_modality
from ledgerfed.data.modalities.source import open_source
from ledgerfed.data.regression.basis import PAST
from ledgerfed.data.regression.observed import Observed, with_readings
from ledgerfed.data.series import Panel
from ledgerfed.data.series.arrays import Booleans, Floats, Integers
from ledgerfed.data.series.frequency import DAY, Frequency, Rule
from ledgerfed.data.series.zones import Zone
from ledgerfed.data.tables.dataframe import Columns, of_no_use
from ledgerfed.data.tables.keys import named_like, row_names
from ledgerfed.data.tables.panels import KNOWN
from ledgerfed.data.tables.period_bounds import Periods
from ledgerfed.data.tables.runs import run_lengths, run_starts
from ledgerfed.errors import InvalidValueError, NotFoundError
from ledgerfed.protocol.encoding import Encoding

if TYPE_CHECKING:
    import pandas as pd

STATISTICS: Final = ("mean", "last")
EMBEDDING: Final = 8
"""Each feature is tested at several lags, so forecasts take fewer than risk models."""
_EVERY_SERIES: Final = "all series"
_BEFORE_END: Final = 1e-3
"""Seconds: a reading at the very end of a step belongs to the next."""
_USUAL: Final = Columns()
Chosen = Mapping[str, Mapping[str, Any]]
"""The settings that a user has chosen, by modality; `encoder` names the encoder."""


@dataclass(frozen=True, slots=True, eq=False)
class Added:
    """Panels with the features of modalities; `notes` say what of these was not used."""

    panels: tuple[Panel, ...]
    notes: tuple[str, ...]


def read_tables(data: Mapping[str, Data], names: Columns = _USUAL) -> dict[str, ModalityTable]:
    """Return each modality's table. Its series and times are named as in `names`, or `unique_id` and `ds`.

    Raises:
        NotFoundError: there is no such file.
        InvalidValueError: one is no table, or has a reserved name.
    """
    if not isinstance(data, Mapping):
        raise InvalidValueError(
            f'modalities are given by name, as {{"weather": table}}; got {type(data).__name__}'
        )
    if taken := sorted({PAST, KNOWN} & data.keys()):
        raise InvalidValueError(
            f"{taken[0]!r} names columns of the target's table; call the modality otherwise"
        )
    return {name: _read(name, table, names) for name, table in data.items()}


def _read(name: str, data: Data, names: Columns) -> ModalityTable:
    ids = names.series, _USUAL.series, *names.keys
    source = open_source(name, data, ids, names.time)
    dates = [column for column, cells in source.frame.items() if cells.dtype.kind == "M"]
    fallback = dates[0] if len(dates) == 1 else names.time
    time = source.find(names.time) or source.find(_USUAL.time) or fallback
    if time != names.time and source.find(time):
        source = open_source(name, data, ids, time)
    series = source.find(ids[0]) or source.find(ids[1])
    frame, notes = source.frame, source.notes
    if any(keys := [source.find(key) for key in names.keys]) and not source.find(ids[0]):
        units = row_names([frame[key].tolist() if key else None for key in keys])
        series = ids[0]
        frame = frame.drop(columns=[key for key in keys if key]).assign(**{ids[0]: units})
    if series is None:
        series = ids[0]
        frame = frame.assign(**{ids[0]: _EVERY_SERIES})
        notes += (f"{source.origin} has no column {ids[0]!r}, so it applies to all series",)
    table = read_modality(source.origin, frame, id_col=series, time_col=time)
    said = (note.replace(table.origin, source.origin) for note in table.notes)
    return replace(
        table, origin=source.origin, folder=source.folder, notes=(*notes, *said), doubts=source.doubts
    )


def continued(table: ModalityTable, newer: ModalityTable) -> ModalityTable:
    """Return a table with newer rows, which replace those of the same series and time.

    InvalidValueError: the two differ in their kind of times, or only one names series.
    """
    import pandas as pd

    def kind(one: ModalityTable) -> tuple[object, ...]:
        return one.clock, one.zoned, _EVERY_SERIES in one.units

    if kind(table) != kind(newer):
        raise InvalidValueError(
            f"{newer.origin} names series or times otherwise than the earlier rows; write them alike"
        )
    keys = [pd.MultiIndex.from_arrays([one.units, one.times]) for one in (table, newer)]
    older = table[~keys[0].isin(keys[1])]
    frame = older.frame if older.folder == newer.folder else older.frame.apply(_located, folder=older.folder)
    return replace(
        newer,
        frame=pd.concat([frame, newer.frame], ignore_index=True),
        units=np.concatenate([older.units, newer.units]),
        times=np.concatenate([older.times, newer.times]),
    )


def _located(cells: pd.Series, folder: Path) -> pd.Series:
    """Return a column with absolute paths where its cells name files in a folder."""
    texts = () if cells.dtype.kind in "biufM" else cells.dropna().unique()
    files = (cell for cell in texts if any(isfile(folder / f"{cell}{suffix}") for suffix in ("", ".hea")))
    return cells.replace({cell: str((folder / str(cell)).absolute()) for cell in files})


def settle_all(
    tables: Mapping[str, ModalityTable], chosen: Chosen, step: int | Frequency
) -> tuple[Encoding, ...]:
    """Return the encoding of each table with times, for forecasts of rows of a frequency, or `step` s apart.

    Raises:
        NotFoundError: settings are given for a modality that is not there, or there is no such encoder.
        InvalidValueError: a setting is unknown or malformed.
    """
    for name, settings in chosen.items():
        if name not in tables:
            raise NotFoundError(
                f"no modality {name!r} for these settings; there are {', '.join(tables) or 'none'}"
            )
        if not isinstance(settings, Mapping):
            raise InvalidValueError(
                f'the settings of {name!r} are such as {{"delay": "1 day"}}, got {settings!r}'
            )
    timed = {name: table for name, table in tables.items() if table.clock is not Clock.NONE}
    return tuple(
        _settled(name, table, chosen.get(name, {}), Frequency.of(step)) for name, table in timed.items()
    )


def settle_described(
    name: str, chosen: Mapping[str, Any], frequency: Frequency
) -> tuple[Encoding, list[str]]:
    """Return the encoding and the features of a modality that has no table; raises as `settle_all`."""
    table = described_table(name, chosen, _clock(frequency))
    encoding = _settled(name, table, chosen, frequency)
    found = encode(encoding, table, Cases(table.units, table.times, table.clock))
    return encoding, [feature.name for feature in found.features]


def _settled(name: str, table: ModalityTable, chosen: Mapping[str, Any], frequency: Frequency) -> Encoding:
    if table.clock is not _clock(frequency):
        have, give = "numbers", "dates, such as 2026-01-31 14:00"
        if frequency.rule is Rule.STEPS:
            have, give = "dates", "numbers, as the series' rows are counted"
        raise InvalidValueError(f"the times of {table.origin} are {have}; give {give}")
    window = length_text(frequency.period, table.clock)
    suited: dict[str, dict[str, Any]] = {
        "window": {"statistics": STATISTICS, "window": window},
        "events": {"statistics": STATISTICS, "window": window},
        "bands": {"mfcc": 0},
        "image": {"width": EMBEDDING},
    }
    found = settle(name, table, chosen)
    return settle(name, table, {**suited[found.encoder], **chosen}) if found.encoder in suited else found


def static_notes(tables: Mapping[str, ModalityTable], time: str) -> list[str]:
    """Return a note on each table without times."""
    return [of_no_use(f"{t.origin}, which has no {time!r}") for t in tables.values() if t.clock is Clock.NONE]


def unhelpful(encodings: Sequence[Encoding], observed: Sequence[Observed]) -> list[str]:
    """Return a note on each modality of which no feature is among the `observed` covariates."""
    idle = [e.name for e in encodings if all(covariate.modality != e.name for covariate in observed)]
    return [f"not used: the modality {name!r}. None of its features improves the forecasts" for name in idle]


def with_modalities(
    panels: Sequence[Panel],
    encodings: Sequence[Encoding],
    tables: Mapping[str, ModalityTable],
    work: Work,
    zone: str | None = None,
) -> Added:
    """Return the panels with the features of those `encodings` that have a table.

    `zone` names the local clock of series that have none of their own, such as those of dates.
    Raises:
        InvalidValueError: a table's names or times do not go with those of the series, or it cannot be used.
        ConfigurationError: this machine has other weights than an encoding pins.
    """
    notes: list[str] = []
    for encoding in encodings:
        if encoding.name in tables:
            names, values, said = _features(panels, encoding, tables[encoding.name], work, zone)
            panels = [
                with_readings(panel, encoding.name, names, readings)
                for panel, readings in zip(panels, values, strict=True)
            ]
            notes += said
    return Added(tuple(panels), tuple(notes))


def _features(
    panels: Sequence[Panel], encoding: Encoding, table: ModalityTable, work: Work, zone: str | None
) -> tuple[list[str], list[Floats], list[str]]:
    """Return the names of a modality's features, their values [T, features] for each panel, and notes."""
    frequency = panels[0].frequency
    rows = [len(panel) for panel in panels]
    clocks = [panel.zone or (Zone.named(zone) if zone else None) for panel in panels]
    bounds = [_bounds(p, clock if table.zoned else None) for p, clock in zip(panels, clocks, strict=True)]
    ends, lengths = np.concatenate([b[1:] for b in bounds]), np.concatenate([np.diff(b) for b in bounds])
    units, owners = np.unique(_units(panels, table), return_inverse=True)
    owners = np.repeat(owners, rows)
    first, places = _distinct_rows(owners, ends, np.where(lengths > 0, lengths, frequency.period))
    # Hours without a zone may be those of UTC, which needs none; dates have no zone unless one is named.
    without_clock = False if frequency.period >= DAY else None
    zoned = table.zoned if all(clocks) else without_clock
    cases = Cases(units[owners[first]], ends[first] - _BEFORE_END, _clock(frequency), zoned)
    found = _encoded(encoding, table, cases, work, frequency, lengths[first])
    values = np.where(_repeats(table, cases, found.values)[:, None], np.nan, found.values)[places]
    values[lengths == 0] = np.nan  # the clock skips these rows
    notes = [*found.notes]
    if table.zoned and cases.zoned is None:
        notes.append(f"{table.origin} has a time zone; times of the series without one are taken for UTC")
    if table.zoned is False and any(panel.zone for panel in panels):
        notes.append(f"{table.origin} has no time zone; its times are taken for the series' local time")
    return [feature.name for feature in found.features], np.split(values, np.cumsum(rows)[:-1]), notes


def _units(panels: Sequence[Panel], table: ModalityTable) -> Texts:
    """Return the name under which a modality has the rows for each series."""
    example = next(iter(table.units), "")
    shared = set(table.units) == {_EVERY_SERIES}
    return np.array([_EVERY_SERIES if shared else named_like(p.name, example) for p in panels], dtype=object)


def _distinct_rows(*keys: Integers) -> tuple[Integers, Integers]:
    """Return one position for each combination of the keys, in their order, and the number of each row's."""
    order = np.lexsort(keys[::-1])
    starts = run_starts(*(key[order] for key in keys))
    places = np.empty(len(order), np.int64)
    places[order] = np.repeat(np.arange(len(starts)), run_lengths(starts, len(order)))
    return order[starts], places


def _clock(frequency: Frequency) -> Clock:
    return Clock.NUMBERS if frequency.rule is Rule.STEPS else Clock.DATES


def _bounds(panel: Panel, zone: Zone | None) -> Integers:
    """Return when each row's period begins, and the last one ends, in seconds [T + 1]; with a zone, in UTC.

    A time that the clock shows twice is the earlier instant, and one that it skips is that of the change.
    """
    walls = Periods.dated(panel.frequency, panel.times[0]).starts(np.arange(len(panel) + 1))
    if zone is None:
        return walls.astype(np.int64)
    earlier, later = walls - zone.ahead(walls - DAY), zone.instants(walls)
    instants = np.where((zone.walls(earlier) == walls) | zone.skips(walls), earlier, later).astype(np.int64)
    return np.minimum.accumulate(instants[::-1])[::-1]


def _encoded(
    encoding: Encoding,
    table: ModalityTable,
    cases: Cases,
    work: Work,
    frequency: Frequency,
    lengths: Integers,
) -> Encoded:
    """Return the features of the cases; a window of one step has the `lengths` of their periods."""
    found = encode(encoding, table, cases, work)
    if encoding.settings.get("window") != length_text(frequency.period, cases.clock):
        return found
    values = found.values.copy()
    for length in np.setdiff1d(lengths, [0, frequency.period]).tolist():
        fitted = replace(encoding, settings={**encoding.settings, "window": length_text(length, cases.clock)})
        values[lengths == length] = encode(fitted, table, cases[lengths == length], work).values
    return replace(found, values=values)


def _repeats(table: ModalityTable, cases: Cases, values: Floats) -> Booleans:
    """Return which cases have the features of their unit's case before, and no new row of the table."""
    seen = np.zeros(len(cases), np.int64)
    rows = by_unit(table.units)
    for unit, asking in by_unit(cases.units).items():
        if unit in rows:
            seen[asking] = np.searchsorted(np.sort(table.times[rows[unit]]), cases.times[asking], "right")
    same = ((values[1:] == values[:-1]) | np.isnan(values[1:])).all(axis=1)
    return np.append(False, same & (seen[1:] == seen[:-1]) & (cases.units[1:] == cases.units[:-1]))
