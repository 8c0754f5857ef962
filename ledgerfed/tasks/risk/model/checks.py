"""Finds what spoils a risk model without any error: other units, and features that give the outcome away."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace
from typing import Final

import numpy as np

from ledgerfed.data.metrics import auroc
from ledgerfed.data.modalities.encoder import Encoded, Feature, Scale
from ledgerfed.data.modalities.outcomes import Outcomes
from ledgerfed.data.series.arrays import Floats, quantiles
from ledgerfed.display.notes import alarm
from ledgerfed.protocol.risk.basis import Column
from ledgerfed.released import keep_released
from ledgerfed.tasks.risk.model.units import FEWEST_VALUES, decimal, standardised

Variable = tuple[str, str]
"""The names of a modality and of one of its variables."""
LEVELS: Final = frozenset(("", "last", "first", "recent", "initial", "mean", "min", "max"))
"""The statistics that are values of the variable itself."""
FACTOR: Final = 2.0
FAR: Final = 3.0
"""Other units are suspected where a median is FACTOR times the centre, and beyond FAR scales from it."""
NEARLY_PERFECT: Final = 0.998
FEWEST_UNITS: Final = 10
"""A feature is suspected of giving the outcome away only with so many units in each class."""
MOST_CHECKED: Final = 20_000
LEAKAGE: Final = "leakage"
"""The kind of the notes on predictors that give the outcome away."""


def leading(modality: Encoded) -> list[tuple[int, Feature]]:
    """Return the first feature of each measured variable that is a value of it, with its position."""
    first: dict[str, tuple[int, Feature]] = {}
    for k, feature in enumerate(modality.features):
        if feature.scale is Scale.MEASUREMENT and feature.statistic in LEVELS:
            first.setdefault(feature.variable, (k, feature))
    return [*first.values()]


def off_by_a_factor(column: Column, values: Floats) -> float | None:
    """Return the median of a feature's values [n] if it suggests other units than the column's, else None.

    For a public range, it must do so whichever units within the range the founder has.
    """
    if column.coarse:
        centre, scale = float(column.centre), float(column.scale)
        ends = (decimal(centre - scale / 2), decimal(centre + scale / 2))
        widest = (replace(column, centre=end, scale=decimal(2 * scale), coarse=False) for end in ends)
        medians = [off_by_a_factor(one, values) for one in widest]
        return None if None in medians else medians[0]
    known, expected = values[~np.isnan(values)], usual(column)
    if len(known) < FEWEST_VALUES or not expected:
        return None
    median = quantiles(known, 0.5)
    if 1 / FACTOR < median[0] / expected < FACTOR:
        return None
    # below zero there is no room for FAR scales, so a tenth of a centre that is clearly above zero is far too
    vanishes = column.log_shift is None and abs(expected) > 2 * float(column.scale)
    vanishes = vanishes and bool(np.abs(known).max() < abs(expected) / 10)
    return float(median[0]) if vanishes or abs(standardised(column, median)[0]) > FAR else None


def usual(column: Column) -> float:
    """Return a column's centre as a recorded value."""
    centre = float(column.centre)
    return centre if column.log_shift is None else float(np.exp(centre)) - float(column.log_shift)


def without(encoded: Mapping[str, Encoded], variables: Collection[Variable]) -> dict[str, Encoded]:
    """Return the encodings with every feature of these variables unknown."""
    found = dict(encoded)
    for name in {name for name, _ in variables} & found.keys():
        gone = np.array([(name, feature.variable) in variables for feature in found[name].features])
        found[name] = replace(found[name], values=np.where(gone, np.nan, found[name].values))
    return found


def leaks(outcomes: Outcomes, encoded: Mapping[str, Encoded], origins: Mapping[str, str]) -> Iterator[str]:
    """Yield a line for each variable that, by its value or by being recorded, tells the outcome alone."""
    chosen = slice(None, None, 1 + len(outcomes.y) // MOST_CHECKED)
    y, units = outcomes.y[chosen], outcomes.cases.clusters[chosen]
    if min(len({*units[y == 0]}), len({*units[y == 1]})) < FEWEST_UNITS:
        return
    for name, modality in encoded.items():
        named = set[str]()
        for feature, values in zip(modality.features, modality.values[chosen].T, strict=True):
            if feature.variable not in named and (area := separation(y, values)) >= NEARLY_PERFECT:
                named.add(feature.variable)
                yield alarm(
                    f"{origins[name]}: {feature.name!r} alone gives the outcome away (AUROC {area:.3f}); if "
                    f"{feature.variable!r} is not known at prediction time, remove it or correct its ds",
                    LEAKAGE,
                )


def separation(y: Floats, values: Floats, weights: Floats | None = None) -> float:
    """Return the AUROC of a feature in its better direction, with unknown values at either end."""
    known = ~np.isnan(values)
    if not known.any():
        return 0.5
    ends = (0.0,) if known.all() else (-np.inf, np.inf)
    areas = [auroc(y, np.where(known, values, end), weights) for end in ends]
    if not known.all() and min(y[known].sum(), (1 - y[known]).sum()) >= FEWEST_UNITS:
        areas.append(auroc(y[known], values[known], None if weights is None else weights[known]))
    return 0.5 + max(abs(area - 0.5) for area in areas)


keep_released(__name__)
