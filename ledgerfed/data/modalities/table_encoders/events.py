"""The encoder "events": diagnoses, alarms and MEDS. A row says that something occurred, and no row that not.

Rules:
- a code without values is a flag: 1 if the unit has such a row by the case's time, else 0;
- a code with numbers gets the statistics of "window", or its newest value if its rows have no time;
- a code with a few texts is a category;
- MEDS's birth gives the age, and its death is never a feature;
- a list of codes alone is known for every case. In a table with values, a case without any row lacks it.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import asdict, replace
from typing import Final

import numpy as np

from ledgerfed.data.modalities.durations import DAY, duration_text
from ledgerfed.data.modalities.encoder import (
    Cases,
    Clock,
    Encoded,
    Feature,
    Flags,
    ModalityTable,
    Scale,
    Texts,
    Work,
)
from ledgerfed.data.modalities.options import Options
from ledgerfed.data.modalities.patients.patient_counts import count_patients
from ledgerfed.data.modalities.reading.source import find_name
from ledgerfed.data.modalities.table_encoders.categories import LEAST_UNITS
from ledgerfed.data.modalities.table_encoders.code_settings import chosen_bounds, chosen_codes, pin_codes
from ledgerfed.data.modalities.table_encoders.event_rows import BIRTH, DEATH, EventRows, event_rows
from ledgerfed.data.modalities.table_encoders.event_settings import MOST_CODES, Kinds, is_of_life, kinds_of
from ledgerfed.data.modalities.table_encoders.history import Alignment, Series
from ledgerfed.data.modalities.table_encoders.static import cleared_flags
from ledgerfed.data.modalities.table_encoders.tabular import Plan, encode_variables
from ledgerfed.data.modalities.table_encoders.variables import variables_of
from ledgerfed.data.modalities.table_encoders.window import window_plan, window_settings
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.layout.headings import plain
from ledgerfed.data.tables.values.answers import answers_of
from ledgerfed.data.tables.values.labels import coded, counted, listed, positions
from ledgerfed.display.notes import decisive, routine
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.encoding import BOUNDS, Encoding, Settings

_KINDS: Final = ("codes", "variables", "attributes", "flags", "levels")
_SETTINGS: Final = (*_KINDS, "column", "age", "statistics", "recent", "window", "delay", "missing", BOUNDS)
AGE: Final = Feature(BIRTH, "age")
_YEAR: Final = 365.25 * DAY


class Events:
    """Flags of the codes that occurred, and the features of those with values."""

    name = "events"

    def settle(self, table: ModalityTable, chosen: Settings) -> Settings:
        """Return all settings; InvalidValueError: one is malformed, or no code may be published."""
        options = Options(self.name, _SETTINGS, chosen, table)
        given, column = _kinds(options), _column(options)
        if column and not find_name(table.frame.columns, column):
            options.refuse("column", f"a name among {listed(table.frame.columns)}", column)
        events = event_rows(table, column, given.names)
        kinds, age = given if given.names else kinds_of(events), chosen.get("age", _has_births(events))
        if not isinstance(age, bool):
            options.refuse("age", "true or false", age)
        if banned := [*filter(is_of_life, kinds.names)]:
            options.refuse("codes", "no birth, which gives the `age`, and no death", banned[0])
        if len({*map(plain, kinds.names)}) < len(kinds.names):
            options.refuse("codes", "names that no other list has", kinds.names)
        if not kinds.names and not age:
            raise InvalidValueError(
                f"{table.origin} has no code that {LEAST_UNITS} units have, and rarer ones are not "
                "published; list them in the setting 'codes', or leave the table out"
            )
        numbers = [*kinds.variables, *kinds.attributes]
        valued = variables_of(events.long(numbers, events.numbers, ~np.isnan(events.numbers)))
        _span(options)
        if kinds.variables:
            window_plan(options)
        return {
            **asdict(kinds),
            **({"column": events.column} if events.column else {}),
            **({"age": age} if age or "age" in chosen else {}),
            **{key: duration_text(chosen.get(key, "")) for key in ("window", "delay")},
            **(window_settings(options) if kinds.variables else {}),
            **pin_codes(valued, numbers, options),
        }

    def weights(self, settings: Settings) -> str:  # noqa: ARG002
        """Return "": there are no weights."""
        return ""

    def encode(self, table: ModalityTable, cases: Cases, settings: Settings, work: Work) -> Encoded:
        """Return the features; InvalidValueError: the table's numbers cannot be read."""
        if table.clock is Clock.NONE:  # such as one patient's static rows
            table = replace(table, clock=cases.clock)
        options = Options(self.name, _SETTINGS, settings, table)
        kinds, (window, delay) = _kinds(options), _span(options)
        events = event_rows(table, _column(options), kinds.names).with_categories(kinds.levels)
        parts = [_occurred(events, cases, kinds.codes, window, delay), *_valued(events, cases, options, work)]
        parts += [_age(events, cases)] if settings.get("age") else []
        if _is_list(settings):
            as_list = f"{table.origin} is read as a list: a unit without a row of a code does not have it"
            present, notes = np.ones(len(cases), np.bool_), list[str]([routine(as_list)])
        else:
            present, notes = _has_rows(events, cases, delay), []
        notes = [*events.notes, *notes, *_on_unused(events, kinds), *_on_deaths(events, cases)]
        return Encoded(
            tuple(feature for part in parts for feature in part.features),
            np.hstack([part.values for part in parts]),
            present,
            (*notes, *(note for part in parts for note in part.notes)),
        )


def is_list(encoding: Encoding) -> bool:
    """Return whether a modality is a list of codes alone, so that a unit without a row has none of them."""
    return encoding.encoder == Events.name and _is_list(encoding.settings)


def observations(table: ModalityTable) -> ModalityTable:
    """Return the rows that show when a unit was observed: not those without a time, of birth or of death."""
    usable = np.isfinite(table.times)
    if column := find_name(table.frame.columns, "code"):
        codes, names = coded(table.frame[column])
        usable &= ~np.array([*map(is_of_life, names)])[codes]
    return table[usable]


def _is_list(settings: Settings) -> bool:
    return not any(settings.get(key) for key in ("variables", "attributes", "levels", "age"))


def _kinds(options: Options) -> Kinds:
    codes, variables, attributes, flags = map(options.names, _KINDS[:-1])
    return Kinds(codes, variables, attributes, flags, options.levels())


def _column(options: Options) -> str:
    column = options.given.get("column", "")
    if not isinstance(column, str):
        options.refuse("column", "the heading of the codes", column)
    return column


def _span(options: Options) -> tuple[float | None, float]:
    """Return the window and the delay."""
    if options.given.get("window") or options.given.get("delay"):
        options.require_clock()
    return options.duration("window"), options.duration("delay", zero=True) or 0.0


def _has_births(events: EventRows) -> bool:
    born = events.of(BIRTH)
    patients = count_patients(events.units[born], np.isfinite(events.times[born]))
    return events.table.clock is Clock.DATES and patients >= LEAST_UNITS


def _occurred(
    events: EventRows, cases: Cases, codes: Sequence[str], window: float | None, delay: float
) -> Encoded:
    """Return the flags of the codes. A row whose value is 0 or "no" denies its code."""
    denials = [text for text, answer in answers_of({*events.texts}).items() if answer != 1]
    said = (events.numbers != 0) & (positions(denials, events.texts) < 0)
    values, static = np.zeros((len(cases), len(codes))), np.isneginf(events.times)
    places = {code: at for at, code in enumerate(codes)}
    times = events.table.times.copy()
    times[events.rows[_of_life(events, DEATH)]] = -np.inf  # a case without a time is at its newest row
    for usable, span in ((said & static, None), (said & ~static, window)):
        rows = {code: events.rows[own[usable[own]]] for code in codes if len(own := events.of(code))}
        series = (Series(code, own, np.ones(len(own))) for code, own in rows.items() if len(own))
        for history in Alignment(replace(events.table, times=times), cases, span, delay).histories(series):
            at = [places[code] for code in history.names]
            values[:, at] = np.maximum(values[:, at], history.filled.T)
    features = tuple(Feature(code, scale=Scale.FLAG) for code in codes)
    return Encoded(features, values, np.asarray(values.any(1)))


def _valued(events: EventRows, cases: Cases, options: Options, work: Work) -> Iterator[Encoded]:
    """Yield the features of the variables, the attributes and the categories."""
    kinds, measured, origin = _kinds(options), ~np.isnan(events.numbers), events.table.origin
    newest = Plan(
        kinds.attributes,
        lambda name: [Feature(name, scale=Scale.FLAG if name in kinds.flags else Scale.MEASUREMENT)],
        lambda history: [history.spread(history.last())],
        delay=_span(options)[1],
        codes=chosen_codes(options),
        bounds=chosen_bounds(options),
    )
    parts: list[tuple[Plan, Floats | Texts, Flags]] = [(newest, events.numbers, measured)]
    if kinds.variables:
        plan = replace(window_plan(options), levels={})
        parts.append((plan, events.numbers, measured & np.isfinite(events.times)))
    parts.append(
        (replace(newest, variables=[*kinds.levels], levels=kinds.levels), events.texts, events.texts != "")
    )
    for plan, values, usable in (part for part in parts if part[0].variables):
        found = encode_variables(variables_of(events.long(plan.variables, values, usable)), cases, plan, work)
        unread = {name: int((~usable[events.of(name)]).sum()) for name in plan.variables}
        notes = [*found.notes, *cleared_flags(found, kinds.flags, origin)]
        if lacking := [name for name, rows in unread.items() if rows]:
            rows = counted(sum(unread.values()), "row")
            notes.append(f"{origin}: left out {rows} of {listed(lacking)} without a usable value or time")
        yield replace(found, notes=tuple(notes))


def _per_case(events: EventRows, chosen: Flags, cases: Cases) -> Floats:
    """Return the earliest time among the chosen events of each case's unit, NaN if it has none."""
    import pandas as pd

    first = pd.Series(events.times[chosen]).groupby(pd.Index(events.units[chosen], dtype=object)).min()
    times: Floats = first.reindex(pd.Index(cases.units, dtype=object)).to_numpy(np.float64)
    return times


def _of_life(events: EventRows, *codes: str) -> Flags:
    stems = [plain(name).partition("//")[0] for name in events.names]
    return np.asarray(np.isin(stems, [*map(plain, codes)])[events.codes])


def _age(events: EventRows, cases: Cases) -> Encoded:
    """Return the age in years. A case without a time is taken at its first row: the last may be its death."""
    dated = np.isfinite(events.times)
    entry = _per_case(events, dated & ~_of_life(events, BIRTH, DEATH), cases)
    born = _per_case(events, dated & _of_life(events, BIRTH), cases)
    years = (np.where(np.isfinite(cases.times), cases.times, entry) - born) / _YEAR
    return Encoded((AGE,), np.where(years >= 0, years, np.nan)[:, None], years >= 0)


def _has_rows(events: EventRows, cases: Cases, delay: float) -> Flags:
    return _per_case(events, ~_of_life(events, DEATH), cases) <= cases.times - delay


def _on_unused(events: EventRows, kinds: Kinds) -> Iterator[str]:
    pinned = {*map(plain, kinds.names)}
    unused = [own for key, own in events.by_name.items() if key not in pinned and not is_of_life(key)]
    if unused:
        unused.sort(key=len, reverse=True)
        yield (
            f"{events.table.origin}: left out {counted(len(unused), 'code')} in "
            f"{counted(sum(map(len, unused)), 'row')}, {listed(map(events.spelling, unused))}, which the "
            f"settings do not name; by default they name the {MOST_CODES} most frequent ones that "
            f"{LEAST_UNITS} of the founder's units have"
        )


def _on_deaths(events: EventRows, cases: Cases) -> Iterator[str]:
    if not (dead := _of_life(events, DEATH)).any():
        return
    yield routine(f"{events.table.origin}: {DEATH} is never a feature, since it would give the outcome away")
    late = np.isfinite(cases.times) & (_per_case(events, dead, cases) <= cases.times)
    if late.any():
        yield decisive(
            f"{events.table.origin}: {counted(int(late.sum()), 'case')}, such as one of "
            f"{cases.units[late.argmax()]!r}, are at or after the death; remove them, or correct their "
            "times"
        )
