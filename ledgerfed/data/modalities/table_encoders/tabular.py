"""What the encoders of tables share: each number gets statistics of its history, each category flags."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

import numpy as np

from ledgerfed.data.modalities.encoder import Cases, Encoded, Feature, ModalityTable, Work
from ledgerfed.data.modalities.table_encoders.categories import flag_features, flags, level_numbers
from ledgerfed.data.modalities.table_encoders.code_settings import without_codes
from ledgerfed.data.modalities.table_encoders.history import Alignment, History, Series
from ledgerfed.data.modalities.table_encoders.long_tables import long_columns
from ledgerfed.data.modalities.table_encoders.variables import Variables, variables_of
from ledgerfed.data.series.arrays import Floats


@dataclass(frozen=True, slots=True, eq=False)
class Plan:
    """What to compute for the `variables`, of which those with `levels` are categories.

    `features` returns those of a variable with numbers, and `statistics` their values for a history, each as
    [variables, cases]. With `keep_empty`, an empty cell replaces an older value. `codes` are the
    numbers that stand for a missing value, by variable; outside its `bounds`, all usual codes do.
    """

    variables: Sequence[str]
    features: Callable[[str], list[Feature]]
    statistics: Callable[[History], Sequence[Floats]]
    levels: Mapping[str, Sequence[str]] = field(default_factory=dict)
    window: float | None = None
    delay: float = 0.0
    keep_empty: bool = False
    codes: Mapping[str, Sequence[float]] = field(default_factory=dict)
    bounds: Mapping[str, Sequence[float]] = field(default_factory=dict)


def kept_variables(table: ModalityTable, pinned: Collection[str]) -> Variables:
    """Return `variables_of`; a table's rows are sorted into variables once, for settling and encoding."""
    form = long_columns(table, pinned)
    if form not in table.kept:
        table.kept[form] = variables_of(replace(table), pinned)  # of a copy, so that no cycle holds the rows
    kept: Variables = table.kept[form]
    return kept


def encode_variables(found: Variables, cases: Cases, plan: Plan, work: Work) -> Encoded:
    """Return the features of the cases; InvalidValueError: a variable of numbers holds something else."""
    found.require_any(plan.variables)
    features, places = _layout(plan)
    values, present = np.full((len(features), len(cases)), np.nan), np.zeros(len(cases), dtype=np.bool_)
    notes = found.differences(plan.variables)
    alignment, done = Alignment(found.table, cases, plan.window, plan.delay), 0
    for history in alignment.histories(_numbers(found, plan, notes), keep_empty=plan.keep_empty):
        for offset, statistic in enumerate(plan.statistics(history)):
            values[[places[name].start + offset for name in history.names]] = statistic
        present |= history.known
        done += len(history.names)
        if done < len(plan.variables):
            work.on_progress(found.table.origin, done, len(plan.variables))
    for history in alignment.histories(_levels(found, plan, notes), keep_empty=plan.keep_empty):
        for name, last in zip(history.names, history.spread(history.last()), strict=True):
            values[places[name]] = flags(last, plan.levels[name])
        present |= history.known
    work.on_progress(found.table.origin, len(plan.variables), len(plan.variables))
    values[:, ~present] = np.nan
    return Encoded(features, values.T, present, tuple(notes))


def _layout(plan: Plan) -> tuple[tuple[Feature, ...], dict[str, slice]]:
    features: list[Feature] = []
    places = {}
    for name in plan.variables:
        own = flag_features(name, plan.levels[name]) if name in plan.levels else plan.features(name)
        places[name] = slice(len(features), len(features) + len(own))
        features += own
    return tuple(features), places


def _numbers(found: Variables, plan: Plan, notes: list[str]) -> Iterator[Series]:
    """Yield the variables with numbers.

    A long table without a row of a variable has measured it zero times. Were the count unknown instead, a
    case's features would change with the first such row of any other unit.
    """
    for name in plan.variables:
        if name in plan.levels:
            continue
        if (variable := found.find(name)) is not None:
            values, on_codes = without_codes(variable, plan.codes.get(name), plan.bounds.get(name))
            notes += [*variable.stand_ins(), *on_codes]
            yield Series(name, variable.rows, values)
        elif found.is_long:
            yield Series(name, slice(0), np.empty(0))


def _levels(found: Variables, plan: Plan, notes: list[str]) -> Iterator[Series]:
    for name in plan.variables:
        if name in plan.levels and (variable := found.find(name)) is not None:
            places, unknown = level_numbers(variable, plan.levels[name])
            notes += [*unknown, *variable.stand_ins(plan.levels[name])]
            yield Series(name, variable.rows, places)
