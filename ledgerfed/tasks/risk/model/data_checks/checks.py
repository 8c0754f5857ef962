"""Finds what spoils a risk model without any error: other units, and features that give the outcome away."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import replace
from typing import Final

import numpy as np

from ledgerfed.data.metrics import auroc
from ledgerfed.data.modalities.cases.outcomes import Outcomes
from ledgerfed.data.modalities.encoder import Encoded, Feature, Scale
from ledgerfed.data.series.arrays import Floats, quantiles
from ledgerfed.data.tables.values.labels import Codes
from ledgerfed.protocol.risk.basis import Column
from ledgerfed.tasks.risk.model.cases.units import FEWEST_VALUES, decimal, standardised

Variable = tuple[str, str]
"""The names of a modality and of one of its variables."""
LEVELS: Final = frozenset(("", "last", "first", "recent", "initial", "mean", "min", "max"))
"""The statistics that are values of the variable itself."""
FACTOR: Final = 2.0
FAR: Final = 3.0
"""Other units are suspected where a median is FACTOR times the centre, and beyond FAR scales from it."""
NEARLY_PERFECT: Final = 0.998
"""A feature with this AUROC is suspected of giving the outcome away."""
FEWEST_UNITS: Final = 10
"""A feature is suspected of giving the outcome away only with so many units in each class."""
MOST_CHECKED: Final = 20_000
"""The check for leakage reads at most so many cases, at an even stride."""
CLEARLY_POSITIVE: Final = 2
"""A centre that lies more than so many scales from zero is that of values which seldom come near zero."""
NEAR_ZERO_FACTOR: Final = 10
"""A value that is so many times smaller than such a centre is far out, however few scales away it is."""


def leading(modality: Encoded) -> list[tuple[int, Feature]]:
    """Return the first feature of each measured variable that is a value of it, with its position."""
    first: dict[str, tuple[int, Feature]] = {}
    for position, feature in enumerate(modality.features):
        if feature.scale is Scale.MEASUREMENT and feature.statistic in LEVELS:
            first.setdefault(feature.variable, (position, feature))
    return [*first.values()]


def off_by_a_factor(column: Column, values: Floats) -> float | None:
    """Return the median of a feature's values [n] if it suggests other units than the column's, else None.

    For a public range, it must do so whichever units within the range the founder has.
    """
    scale = float(column.scale)
    if column.coarse:
        # The true centre is within half a scale of the range's, and the true scale at most twice as large.
        centre = float(column.centre)
        medians = []
        for end in (centre - scale / 2, centre + scale / 2):
            extreme_units = replace(column, centre=decimal(end), scale=decimal(2 * scale), coarse=False)
            medians.append(off_by_a_factor(extreme_units, values))
        return None if None in medians else medians[0]

    known = values[~np.isnan(values)]
    expected = usual(column)
    if len(known) < FEWEST_VALUES or not expected:
        return None
    median = quantiles(known, 0.5)
    if 1 / FACTOR < median[0] / expected < FACTOR:
        return None

    # Between the centre and zero there is seldom room for FAR scales, so values near zero are far too.
    is_clear_of_zero = column.log_shift is None and abs(expected) > CLEARLY_POSITIVE * scale
    if is_clear_of_zero and np.abs(known).max() < abs(expected) / NEAR_ZERO_FACTOR:
        return float(median[0])
    distance = abs(standardised(column, median)[0])
    return float(median[0]) if distance > FAR else None


def usual(column: Column) -> float:
    """Return a column's centre as a recorded value."""
    centre = float(column.centre)
    return centre if column.log_shift is None else float(np.exp(centre)) - float(column.log_shift)


def without(encoded: Mapping[str, Encoded], variables: Collection[Variable]) -> dict[str, Encoded]:
    """Return the encodings with every feature of these variables unknown."""
    blanked = dict(encoded)
    for name in {name for name, _ in variables} & blanked.keys():
        modality = blanked[name]
        is_left_out = np.array([(name, feature.variable) in variables for feature in modality.features])
        blanked[name] = replace(modality, values=np.where(is_left_out, np.nan, modality.values))
    return blanked


def leaks(outcomes: Outcomes, modality: Encoded) -> dict[str, str]:
    """Return the variables that tell the outcome alone, by value or by being recorded, with the evidence."""
    stride = 1 + len(outcomes.y) // MOST_CHECKED
    y = outcomes.y[::stride]
    units = outcomes.cases.clusters[::stride]
    units_in_smaller_class = min(len({*units[y == 0]}), len({*units[y == 1]}))
    if units_in_smaller_class < FEWEST_UNITS:
        return {}
    evidence: dict[str, str] = {}
    for feature, values in zip(modality.features, modality.values[::stride].T, strict=True):
        if feature.variable not in evidence and (area := separation(y, values)) >= NEARLY_PERFECT:
            areas = f"AUROC {area:.3f}"
            if outcomes.members is not None:
                sites = np.unique(outcomes.members[::stride], return_inverse=True)[1]
                areas += f" pooled, {separation(y, values, sites=sites):.3f} within sites"
            evidence[feature.variable] = f"{feature.name!r} alone gives the outcome away ({areas})"
    return evidence


def separation(y: Floats, values: Floats, weights: Floats | None = None, sites: Codes | None = None) -> float:
    """Return a feature's AUROC within any `sites`, in its better direction; unknown values go to an end."""
    sites = np.zeros(len(y), np.intp) if sites is None else sites
    w = np.ones(len(y)) if weights is None else weights
    known = ~np.isnan(values)
    if known.all():
        areas = [_auroc_within(y, values, w, sites)]
    else:
        # That a value is missing may itself tell the outcome.
        areas = [_auroc_within(y, np.where(known, values, end), w, sites) for end in (-np.inf, np.inf)]
        # So may the known values alone, if both classes have enough of them.
        if min(y[known].sum(), (1 - y[known]).sum()) >= FEWEST_UNITS:
            areas.append(_auroc_within(y[known], values[known], w[known], sites[known]))
    return 0.5 + max(abs(area - 0.5) for area in areas)


def _auroc_within(y: Floats, values: Floats, w: Floats, sites: Codes) -> float:
    """Return the concordant share of the pairs of an event and a non-event at one site; 0.5 without any."""
    pairs = np.bincount(sites, w * y) * np.bincount(sites, w * (1 - y))
    areas = [auroc(y[own], values[own], w[own]) for own in (sites == site for site in np.flatnonzero(pairs))]
    return float(np.average(areas, weights=pairs[pairs > 0])) if areas else 0.5
