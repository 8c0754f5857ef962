"""Names the predictors in a table of outcomes that were filled in at follow-up, and so tell the outcome.

Some are known by their headings (`modalities.cases.later_columns`), and others by their values. Those need
not separate all outcomes, as `risk.model.data_checks.checks.leaks` asks: "died in hospital" names only some
of the dead. A column is suspected if it marks a group that has one outcome almost throughout, far beyond
chance. A group has one level or value, has the column filled in or empty, or lies beyond a threshold.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Final

import numpy as np

from ledgerfed.data.modalities.cases.outcomes import Outcomes
from ledgerfed.data.modalities.encoder import Encoded
from ledgerfed.data.modalities.table_encoders.categories import MOST_LEVELS
from ledgerfed.data.series.arrays import Floats
from ledgerfed.display.notes import alarm
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.tasks.risk.model.cases.one_table import attributes_encoding
from ledgerfed.tasks.risk.model.data_checks.checks import LEAKAGE

PURITY: Final = 0.97
"""So much of a group has the event; or a group has so many fewer events than the others would suggest."""
CHANCE: Final = 1e-10
"""By Chernoff's bound, a group of its size would be so pure at most this often."""
WIDE: Final = 0.5
"""A group without events, or beyond a threshold, has this share of its class: strong predictors, too, have
pure tails, and young patients seldom die."""
_LEAST_RATE: Final = 1e-12
"""A rate is kept so far from 0 and 1, so that its logarithms are finite."""


def follow_up_notes(
    basis: RiskBasis, outcomes: Outcomes, encoded: Mapping[str, Encoded], origins: Mapping[str, str]
) -> Iterator[str]:
    """Yield an alarm on a follow-up time among the predictors, and one on all other such columns."""
    encoding = attributes_encoding(basis.encodings)
    if encoding is None or encoding.name not in encoded:
        return
    attributes = encoded[encoding.name]
    origin = origins[encoding.name]
    used = {column.feature for column in basis.columns if column.modality == encoding.name}
    predictors = {feature.variable for feature in attributes.features if feature.name in used}

    times = [name for name in outcomes.later.times if name in predictors]
    by_values = [name for name in _find_leaking_columns(outcomes, attributes) if name not in times]
    others = [name for name in dict.fromkeys([*outcomes.later.others, *by_values]) if name in predictors]

    # Without a horizon, a follow-up time has a remedy of its own: to make a survival model of it.
    if times and not basis.horizon:
        time = times.pop(0)
        yield alarm(
            f"{origin}: the predictor {time!r} seems to be the follow-up time, which is known only after the "
            "outcome and flatters every figure. Name it with --time and give a --horizon, or leave it out "
            "with --ignore (`time_col`, `horizon` and `ignore` in Python)",
            LEAKAGE,
        )

    names = [*times, *others]
    if names:
        subject = f"the predictor {names[0]!r} seems"
        if len(names) > 1:
            subject = f"the predictors {', '.join(map(repr, names))} seem"
        yield alarm(
            f"{origin}: {subject} to be known only after the outcome, and may give it away. If so, leave "
            "such columns out with --ignore, or name the others with --predictors (`ignore` and "
            "`predictors` in Python)",
            LEAKAGE,
        )


def _find_leaking_columns(outcomes: Outcomes, encoded: Encoded) -> list[str]:
    """Return the variables that mark a pure group."""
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
    return [name for name in dict.fromkeys(variables) if _marks_pure_group(values[:, variables == name], y)]


def _marks_pure_group(features: Floats, y: Floats) -> bool:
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
    if features.shape[1] > 1:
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
