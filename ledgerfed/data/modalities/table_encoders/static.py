"""The encoder "static": a unit's attributes, such as age, sex or the type of a machine."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from typing import Final

import numpy as np

from ledgerfed.data.modalities.encoder import Cases, Clock, Encoded, Feature, ModalityTable, Scale, Work
from ledgerfed.data.modalities.options import Options
from ledgerfed.data.modalities.reading.column_proposal import Holds
from ledgerfed.data.modalities.table_encoders.categories import pin_variables
from ledgerfed.data.modalities.table_encoders.code_settings import (
    chosen_bounds,
    chosen_codes,
    pin_codes,
    without_codes,
)
from ledgerfed.data.modalities.table_encoders.tabular import Plan, encode_variables
from ledgerfed.data.modalities.table_encoders.variables import Variable, Variables, variables_of
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.values.labels import counted
from ledgerfed.display.notes import Note, Weight, kind_of, subject_of
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.encoding import BOUNDS, Settings

INDICATORS: Final = "indicators"
OTHER_CODES: Final = "other codes of a flag"
"""The kind of note that says that a flag has other values than 0 and 1."""
_SETTINGS: Final = ("variables", "categories", "levels", "flags", "ordered", "missing", INDICATORS, BOUNDS)


class StaticAttributes:
    """Numbers as they are and flags for categories; with times, those of the newest row known."""

    name = "static"

    def settle(self, table: ModalityTable, chosen: Settings) -> Settings:
        """Return all settings; InvalidValueError: one is malformed, or the table has no variable."""
        options = Options(self.name, _SETTINGS, chosen, table)
        found = variables_of(
            table, [*options.names("variables"), *options.names("categories"), *options.levels()]
        )
        found = found.with_ordered(_ordered(found, options))
        variables, levels = pin_variables(found, options)
        numbers = [name for name in variables if name not in levels]
        if not set(chosen_ordered := options.names("ordered")) <= set(numbers):
            options.refuse("ordered", "variables that hold numbers", chosen_ordered)
        ordered = [n for n in numbers if n in chosen_ordered or ((one := found.find(n)) and one.ordered)]
        missing = pin_codes(found, numbers, options)
        codes = chosen_codes(replace(options, given=missing))
        flags = options.names(
            "flags", [name for name in numbers if _is_flag(found.find(name), codes.get(name))]
        )
        if not set(flags) <= set(numbers):
            options.refuse("flags", "variables that hold 0 and 1", flags)
        pinned = {"variables": variables, "levels": levels, "flags": flags, **missing}
        if INDICATORS in chosen:
            if not set(indicators := options.names(INDICATORS)) <= set(numbers):
                options.refuse(INDICATORS, "variables that hold numbers", indicators)
            pinned[INDICATORS] = indicators
        return pinned | ({"ordered": ordered} if ordered else {})

    def weights(self, settings: Settings) -> str:  # noqa: ARG002
        """Return "": there are no weights."""
        return ""

    def encode(self, table: ModalityTable, cases: Cases, settings: Settings, work: Work) -> Encoded:
        """Return the attributes; InvalidValueError: a unit has two values of one, and no times."""
        options = Options(self.name, _SETTINGS, settings, table)
        variables, flags = options.names("variables"), options.names("flags")
        found = variables_of(table, variables).with_ordered(options.names("ordered"))
        if table.clock is Clock.NONE and len(set(table.units)) < len(table.units):
            found = _joined(found, variables, options.levels())
        plan = Plan(
            variables,
            lambda name: [Feature(name, scale=Scale.FLAG if name in flags else Scale.MEASUREMENT)],
            lambda history: [history.spread(history.last())],
            options.levels(),
            keep_empty=True,
            codes=chosen_codes(options),
            bounds=chosen_bounds(options),
        )
        encoded = encode_variables(found, cases, plan, work)
        encoded = replace(encoded, notes=(*encoded.notes, *cleared_flags(encoded, flags, table.origin)))
        return _with_indicators(encoded, found, options.names(INDICATORS))


class Indicator(Feature):
    """A missing indicator; unlike other flags, it is no value or level of its variable."""


def indicator_of(variable: str) -> Indicator:
    """Return the flag that is 1 where an attribute has no value."""
    return Indicator(variable, "missing", Scale.FLAG)


def _with_indicators(encoded: Encoded, found: Variables, names: Sequence[str]) -> Encoded:
    """Return the features with the indicators of these attributes, unknown where a table lacks the column."""
    if not names:
        return encoded
    places = {feature.name: k for k, feature in enumerate(encoded.features)}
    has_column = np.array([found.is_long or found.find(name) is not None for name in names])
    is_empty = np.isnan(encoded.values[:, [places[name] for name in names]])
    indicators = np.where(encoded.present[:, None] & has_column, is_empty, np.nan)
    features = (*encoded.features, *map(indicator_of, names))
    return replace(encoded, features=features, values=np.hstack([encoded.values, indicators]))


def _ordered(found: Variables, options: Options) -> list[str]:
    """Return the chosen attributes with ordered levels, and all others that have such and are no category."""
    categories = [found.find(name) for name in (*options.names("categories"), *options.levels())]
    kinds = {name: one.proposal().kind for name, one in found.named.items() if one not in categories}
    return [*options.names("ordered"), *(name for name in kinds if kinds[name] is Holds.ORDERED_LEVELS)]


def _is_flag(variable: Variable | None, codes: Sequence[float] | None) -> bool:
    if variable is None or variable.ordered:
        return False
    values, _ = without_codes(variable, codes)
    known = values[~np.isnan(values)]
    return bool(len(known) and np.isin(known, (0, 1)).all())


def cleared_flags(encoded: Encoded, flags: Sequence[str], origin: str) -> Iterator[str]:
    """Make the values of flags unknown that are neither 0 nor 1, and yield a note on each such flag."""
    for feature, values in zip(encoded.features, encoded.values.T, strict=True):
        if feature.name in flags and (other := ~np.isnan(values) & ~np.isin(values, (0, 1))).any():
            text = (
                f"{origin}: {feature.name!r} is 0 or 1 in the federation, and is taken as unknown in "
                f"{counted(int(other.sum()), 'case')} with such as {values[other][0]:g}; recode the column"
            )
            yield Note(text, OTHER_CODES, Weight.DECISIVE, about=feature.name)
            values[other] = np.nan


def recoded_flags(encoded: Encoded) -> Iterator[str]:
    """Yield the flags that had other codes, and never 0 or never 1: with 1 and 2, the 1 is misread too."""
    with_other_codes = {subject_of(note) for note in encoded.notes if kind_of(note) == OTHER_CODES}
    for feature, values in zip(encoded.features, encoded.values.T, strict=True):
        if (
            feature.name in with_other_codes
            and not np.isin((0, 1), values).all()
            and not is_rare_count(values)
        ):
            yield feature.variable


def is_rare_count(values: Floats) -> bool:
    """Return whether all but one or two of many values are 0, so that these show no codes of their own."""
    return bool(np.count_nonzero(values) <= 2 < np.count_nonzero(values == 0))


def _joined(found: Variables, variables: Sequence[str], categories: Collection[str]) -> Variables:
    """Return the variables in one row for each unit: one that has a value, if any has."""
    table, named = found.table, dict(found.named)
    for name in variables:
        if (variable := found.find(name)) is not None:
            named[variable.name] = _in_one_row(variable, is_category=name in categories)
    rows, units = counted(len(table.units), "row"), counted(len({*table.units}), "unit")
    notes = () if found.is_long else (Note(f"{table.origin}: {rows} are joined into {units}", "joined rows"),)
    return replace(found, named=named, notes=(*found.notes, *notes))


def _in_one_row(variable: Variable, *, is_category: bool) -> Variable:
    import pandas as pd

    codes, names = variable.levels()
    rows = pd.DataFrame(
        {"unit": variable.table.units[variable.rows], "value": names[codes]},
        np.arange(len(variable.table.units))[variable.rows],
    )
    filled = names[codes] != "" if is_category else ~np.isnan(variable.numbers())
    pairs = rows[filled].drop_duplicates()
    if (again := pairs["unit"].duplicated()).any():
        unit = pairs["unit"][again].iloc[0]
        one, other, *_ = pairs["value"][pairs["unit"] == unit]
        raise InvalidValueError(
            f"{variable.table.origin}: {unit!r} has rows with the {variable.name!r} {one!r} and {other!r}; "
            "keep one, as `keep` in your column settings does, or add the column 'ds' with the time from "
            "which each holds; a long table needs the columns 'variable' and 'value'"
        )
    return replace(variable, rows=np.sort(pd.concat([pairs, rows]).drop_duplicates("unit").index))
