"""Names the predictors that were filled in at follow-up, and so tell the outcome.

A new study refuses a variable of any table that separates all outcomes (`checks.leaks`), and a column beside
the outcomes whose heading or layout shows it to be later (`modalities.cases.later_columns`), if it tells.
Under any heading, it refuses a column that has the marks of censoring (`is_censored_time`).

A column may also mark a group that has one outcome almost throughout, far beyond chance. A group has one
level or value, or has the column filled in or empty. Strong predictors do that too, so without such a
heading only the user can judge it, and it is not refused. A group beyond a threshold, as of height for sex,
counts only under such a heading.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping
from typing import Final, NamedTuple

import numpy as np

from ledgerfed.data.modalities.cases.later_columns import TELLING, find_later_columns, is_surely_follow_up
from ledgerfed.data.modalities.cases.outcomes import Outcomes
from ledgerfed.data.modalities.encoder import Clock, Encoded
from ledgerfed.data.modalities.table_encoders.categories import MOST_LEVELS
from ledgerfed.data.modalities.table_encoders.columns import OwnColumns
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.layout.headings import is_called, plain
from ledgerfed.data.tables.values.labels import listed
from ledgerfed.display.notes import alarm, decisive
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.encoding import KNOWN_BEFORE
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.tasks.risk.model.data_checks.checks import leaks, separation
from ledgerfed.tasks.risk.model.data_checks.faults import LEAKAGE

_OF_FILES: Final = ("bands", "image")
PURITY: Final = 0.97
"""So much of a group has the event; or a group has so many fewer events than the others would suggest."""
CHANCE: Final = 1e-10
"""By Chernoff's bound, a group of its size would be so pure at most this often."""
WIDE: Final = 0.5
"""A group without events, or beyond a threshold, has this share of its class: strong predictors, too, have
pure tails, and young patients seldom die."""
FEWEST_TIMES: Final = 15
"""Events with fewer different values show no marks of censoring; scores such as the GCS have so few."""
AT_THE_END: Final = 0.95
"""If follow-up has one end, so many of those without the event reach it."""
EARLY: Final = 0.85
"""With staggered entry, the times of events are shorter by at least this AUROC."""
EVEN: Final = 0.25
"""Censored times are then this near to uniform between 0 and the longest, by Kolmogorov's distance."""
SOON, TAIL = 0.1, 3.0
"""Half of the events then come in this share of the longest time, and the last take so many times as long."""
_CENSORING: Final = r"delta|cens(or(ed|ing)?)?|cnsr"
_DURATIONS: Final = r"duration|days|weeks|months|years"
"""Beside an outcome that is called as indicators of censoring are, such a column is its time."""
_LEAST_RATE: Final = 1e-12
"""A rate is kept so far from 0 and 1, so that its logarithms are finite."""


class Suspects(NamedTuple):
    """The follow-up `times` and the `others` that a new study refuses, and those of which it is `unsure`."""

    times: list[str]
    others: list[str]
    unsure: list[str]


def leak_notes(
    basis: RiskBasis, outcomes: Outcomes, encoded: Mapping[str, Encoded], origins: Mapping[str, str]
) -> Iterator[str]:
    """Yield an alarm on the predictors that seem to tell the outcome, unless they are `KNOWN_BEFORE` it."""
    for encoding in basis.encodings:
        # A recording or an image may well show a fault for certain, and has no column to leave out.
        if encoding.name not in encoded or encoding.encoder in _OF_FILES:
            continue
        modality, origin = encoded[encoding.name], origins[encoding.name]
        used = {column.feature for column in basis.columns if column.modality == encoding.name}
        variables = {feature.variable for feature in modality.features if feature.name in used}
        vouched = {*map(plain, encoding.settings.get(KNOWN_BEFORE, ()))}
        if known := sorted(name for name in variables if plain(name) in vouched):
            yield decisive(
                f"{origin}: the study takes {listed(known)} as known before the outcome", "known before"
            )
        variables -= {*known}

        if encoding.encoder == OwnColumns.name:
            later = find_later(outcomes, modality, basis.outcome)
            yield from _describe_later(later, variables, origin, basis.horizon)
            continue
        for name, evidence in leaks(outcomes, modality).items():
            if name in variables:
                yield alarm(
                    f"{origin}: {evidence}; remove it or correct its times, or, if it is known before, "
                    f'write {KNOWN_BEFORE} = ["{name}"] in the settings of {encoding.name!r} (`encoders` in '
                    "Python)",
                    LEAKAGE,
                )


def find_later(outcomes: Outcomes, attributes: Encoded, outcome: str) -> Suspects:
    """Return the attributes in a table of outcomes that seem to be known only after the outcome."""
    features = defaultdict[str, list[Floats]](list)
    for feature, values in zip(attributes.features, attributes.values.T, strict=True):
        features[feature.variable].append(values)
    headed_times = [name for name in outcomes.later.times if name in features]
    times = [name for name in headed_times if is_surely_follow_up(name, features[name][0], outcomes.y)]
    times += [
        name
        for name, (values, *levels) in features.items()
        if name not in times and not levels and _is_unnamed_time(name, values, outcome, outcomes.y)
    ]

    headed = [name for name in outcomes.later.others if name in features]
    pure = _find_leaking_columns(outcomes, attributes, headed)
    telling = [
        name
        for name in headed
        if name in pure or max(separation(outcomes.y, values) for values in features[name]) >= TELLING
    ]
    others = [name for name in dict.fromkeys([*telling, *leaks(outcomes, attributes)]) if name not in times]
    unsure = [name for name in dict.fromkeys([*headed, *pure]) if name not in (*times, *others)]
    return Suspects(times, others, unsure)


def is_censored_time(values: Floats, y: Floats) -> bool:
    """Return whether values [n] lie as the times to the events `y` [n] or to censoring do.

    Either follow-up ends at one time, which those without an event reach. Or subjects enter one by one: then
    their times are spread evenly from zero on, and those of events crowd at the start.
    """
    events, others = (np.sort(values[(y == label) & ~np.isnan(values)]) for label in (1, 0))
    if len(np.unique(events)) < FEWEST_TIMES or len(others) < FEWEST_TIMES or min(events[0], others[0]) < 0:
        return False
    end = others[-1]
    if np.median(events) <= 0 or np.mean(events <= end) < AT_THE_END:
        return False
    if np.mean(others == end) >= AT_THE_END:
        return bool(np.mean(events < end) >= EARLY and events[0] < EVEN * end)

    unevenness = np.abs(others / end - (np.arange(len(others)) + 0.5) / len(others)).max()
    shorter = np.searchsorted(events, others).mean() / len(events)
    # A measurement that is low in one class is seldom as low in the other. But censoring can come at once,
    # and a few events come late.
    first, middle, last = np.quantile(events, [1 - AT_THE_END, 0.5, AT_THE_END])
    has_early_events = first > 0 and middle < SOON * end and last > TAIL * middle
    return bool(unevenness < EVEN and shorter >= EARLY and has_early_events and others[0] <= first)


def _is_unnamed_time(name: str, values: Floats, outcome: str, y: Floats) -> bool:
    """Return whether a column is the follow-up time, though its heading alone does not say so."""
    if is_called(outcome, _CENSORING) and is_called(name, _DURATIONS):
        return len(np.unique(values[~np.isnan(values)])) >= FEWEST_TIMES
    return is_censored_time(values, y) or is_censored_time(values, 1 - y)  # 1 may stand for survival


def require_prediction_times(outcomes: Outcomes, time_col: str) -> None:
    """Raise InvalidValueError if the times of cases without a horizon are their follow-up times."""
    import pandas as pd

    cases = outcomes.cases
    if cases.clock is not Clock.NUMBERS or len({*cases.clusters}) < len(cases):
        return
    could_be = find_later_columns(pd.DataFrame({time_col: cases.times}), None).times
    if could_be and is_surely_follow_up(time_col, cases.times, outcomes.y):
        raise InvalidValueError(
            f"{outcomes.origin}: {time_col!r} seems to be the time to the event or to censoring; give a "
            "--horizon (`horizon` in Python), or, if it is the time of each prediction, call the column 'ds'"
        )


def _describe_later(later: Suspects, used: Collection[str], origin: str, horizon: str) -> Iterator[str]:
    """Yield an alarm on a follow-up time among the `used` predictors, and one on all other such columns."""
    times = [name for name in later.times if name in used]

    # Without a horizon, a follow-up time has a remedy of its own: to make a survival model of it.
    if times and not horizon:
        yield alarm(
            f"{origin}: the predictor {times.pop(0)!r} seems to be the follow-up time, which is known only "
            "after the outcome. Name it with --time and give a --horizon, leave it out with --ignore, or, if "
            "it is known before, name it in --predictors (`time_col`, `horizon`, `ignore` and `predictors` "
            "in Python)",
            LEAKAGE,
        )

    for columns, kind in (([*times, *later.others], LEAKAGE), (later.unsure, "possible leakage")):
        names = [name for name in columns if name in used]
        if not names:
            continue
        subject = f"the predictor {names[0]!r} seems"
        if len(names) > 1:
            subject = f"the predictors {', '.join(map(repr, names))} seem"
        yield alarm(
            f"{origin}: {subject} to be known only after the outcome. Leave such columns out with --ignore, "
            "or name all that are known before in --predictors (`ignore` and `predictors` in Python)",
            kind,
        )


def _find_leaking_columns(outcomes: Outcomes, encoded: Encoded, headed: Collection[str]) -> list[str]:
    """Return the variables that mark a pure group; only the `headed` ones may do so by a threshold."""
    _, first_cases, unit = np.unique(
        outcomes.cases.clusters.astype(str), return_index=True, return_inverse=True
    )
    y, values = outcomes.y, encoded.values
    is_static = np.array_equal(values, values[first_cases][unit], equal_nan=True)
    if is_static:  # a patient counts once, with the event if any of its cases has it
        y = (np.bincount(unit, y) > 0).astype(np.float64)
        values = values[first_cases]
    has_both_classes = 0 < y.sum() < len(y)
    if not has_both_classes:
        return []
    variables = np.array([feature.variable for feature in encoded.features], dtype=object)
    return [
        name
        for name in dict.fromkeys(variables)
        if _marks_pure_group(values[:, variables == name], y, by_threshold=name in headed)
    ]


def _marks_pure_group(features: Floats, y: Floats, *, by_threshold: bool) -> bool:
    """Return whether a variable's features [n, k] mark a pure group of the outcomes [n]."""
    known = ~np.isnan(features[:, 0])
    values = features[known] @ np.arange(1, features.shape[1] + 1)  # a number as it is, a level by its place
    distinct_values, codes = np.unique(values, return_inverse=True)
    sizes_by_value = np.bincount(codes)
    events_by_value = np.bincount(codes, y[known])

    # 1. The cases with the column filled in, those with it empty, and those with one value of a few.
    groups = [(known.sum(), y[known].sum()), ((~known).sum(), y[~known].sum())]
    if len(distinct_values) <= MOST_LEVELS:
        groups += zip(sizes_by_value, events_by_value, strict=True)
    sizes, events = np.array(groups, dtype=np.float64).T
    if _has_pure_group(sizes, hits=events, y=y, least_share=0.0):
        return True
    if _has_pure_group(sizes, hits=sizes - events, y=1 - y, least_share=WIDE):
        return True

    # 2. The cases up to each threshold, and those from it on. The levels of a category have no order.
    if features.shape[1] > 1 or not by_threshold:
        return False
    sizes = np.r_[np.cumsum(sizes_by_value), np.cumsum(sizes_by_value[::-1])].astype(np.float64)
    events = np.r_[np.cumsum(events_by_value), np.cumsum(events_by_value[::-1])].astype(np.float64)
    return _has_pure_group(sizes, hits=events, y=y, least_share=WIDE)


def _has_pure_group(sizes: Floats, *, hits: Floats, y: Floats, least_share: float) -> bool:
    """Return whether a group is almost all of the class y = 1, far beyond chance.

    Args:
        sizes: the number of cases in each group [groups].
        hits: how many of these are of that class [groups].
        y: the classes of all cases [n].
        least_share: how much of the class a group must hold.
    """
    is_filled = sizes > 0
    sizes, hits = sizes[is_filled], hits[is_filled]
    overall_rate = float(y.mean())
    rate = np.clip(hits / sizes, _LEAST_RATE, 1 - _LEAST_RATE)

    # Purity is relative to the other cases, since most groups have few of a class that is rare everywhere.
    misses_elsewhere = len(y) - y.sum() - (sizes - hits)
    miss_rate_elsewhere = misses_elsewhere / np.maximum(len(y) - sizes, 1)
    is_pure = 1 - rate <= (1 - PURITY) * miss_rate_elsewhere

    # Chernoff's bound is exp(-size * divergence), with the Kullback-Leibler divergence of the two rates.
    divergence = rate * np.log(rate / overall_rate) + (1 - rate) * np.log((1 - rate) / (1 - overall_rate))
    is_beyond_chance = sizes * divergence > -np.log(CHANCE)

    is_wide = hits >= least_share * y.sum()
    return bool((is_pure & is_beyond_chance & is_wide).any())
