"""Names the predictors in a table of outcomes that were filled in at follow-up, and so tell the outcome.

Some are known by their headings (`modalities.later_columns`), and others by their values. Those need not
separate all outcomes, as `risk.model.checks.leaks` asks: "died in hospital" names only some of the dead. A
column is suspected if it marks a group that has one outcome almost throughout, far beyond chance. A group has
one level or value, has the column filled in or empty, or lies beyond a threshold.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Final

import numpy as np

from ledgerfed.data.modalities.categories import MOST_LEVELS
from ledgerfed.data.modalities.encoder import Encoded
from ledgerfed.data.modalities.outcomes import Outcomes
from ledgerfed.data.series.arrays import Floats
from ledgerfed.display.notes import alarm
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.tasks.risk.model.checks import LEAKAGE
from ledgerfed.tasks.risk.model.one_table import own_encoding

PURITY: Final = 0.97
"""So much of a group has the event; or a group has so many fewer events than the others would suggest."""
CHANCE: Final = 1e-10
"""By Chernoff's bound, a group of its size would be so pure at most this often."""
WIDE: Final = 0.5
"""A group without events, or beyond a threshold, has this share of its class: strong predictors, too, have
pure tails, and young patients seldom die."""


def follow_up_notes(
    basis: RiskBasis, outcomes: Outcomes, encoded: Mapping[str, Encoded], origins: Mapping[str, str]
) -> Iterator[str]:
    """Yield an alarm on a follow-up time among the predictors, and one on all other such columns."""
    own = own_encoding(basis.encodings)
    if own is None or own.name not in encoded:
        return
    used = {column.feature for column in basis.columns if column.modality == own.name}
    predictors = {feature.variable for feature in encoded[own.name].features if feature.name in used}
    origin, later = origins[own.name], outcomes.later
    times = [name for name in later.times if name in predictors]
    by_values = [name for name in _telling_columns(outcomes, encoded[own.name]) if name not in times]
    others = [name for name in dict.fromkeys([*later.others, *by_values]) if name in predictors]
    if times and not basis.horizon:
        time, *further = times
        yield alarm(
            f"{origin}: the predictor {time!r} seems to be the follow-up time, which is known only after the "
            "outcome and flatters every figure. Name it with --time and give a --horizon, or leave it out "
            "with --ignore (`time_col`, `horizon` and `ignore` in Python)",
            LEAKAGE,
        )
        times = further
    if names := [*times, *others]:
        subject = f"the predictor {names[0]!r} seems"
        if len(names) > 1:
            subject = f"the predictors {', '.join(map(repr, names))} seem"
        yield alarm(
            f"{origin}: {subject} to be known only after the outcome, and may give it away. If so, leave "
            "such columns out with --ignore, or name the others with --predictors (`ignore` and "
            "`predictors` in Python)",
            LEAKAGE,
        )


def _telling_columns(outcomes: Outcomes, encoded: Encoded) -> list[str]:
    _, first, unit = np.unique(outcomes.cases.clusters.astype(str), return_index=True, return_inverse=True)
    is_static = np.array_equal(encoded.values, encoded.values[first][unit], equal_nan=True)
    y, values = outcomes.y, encoded.values
    if is_static:  # a patient counts once, with the event if any of its cases has it
        y, values = (np.bincount(unit, y) > 0).astype(np.float64), values[first]
    if not 0 < y.sum() < len(y):
        return []
    owners = np.array([feature.variable for feature in encoded.features], dtype=object)
    return [name for name in dict.fromkeys(owners) if _tells(values[:, owners == name], y)]


def _tells(block: Floats, y: Floats) -> bool:
    """Return whether a variable's features [n, k] mark a pure group of the outcomes [n]."""
    known = ~np.isnan(block[:, 0])
    values = block[known] @ np.arange(1, block.shape[1] + 1)  # a number as it is, a level by its place
    different, codes = np.unique(values, return_inverse=True)
    sizes, events = np.bincount(codes), np.bincount(codes, y[known])
    marked = [(known.sum(), y[known].sum()), ((~known).sum(), y[~known].sum())]
    if len(different) <= MOST_LEVELS:
        marked += zip(sizes, events, strict=True)
    size, hit = np.array(marked, dtype=np.float64).T
    if _is_pure(size, hit, y, 0.0) or _is_pure(size, size - hit, 1 - y, WIDE):
        return True
    if block.shape[1] > 1:
        return False
    size, hit = (np.r_[np.cumsum(part), np.cumsum(part[::-1])].astype(np.float64) for part in (sizes, events))
    return _is_pure(size, hit, y, WIDE)


def _is_pure(size: Floats, hit: Floats, y: Floats, share: float) -> bool:
    """Return whether a group of a `size`, of which `hit` are of the class y = 1, has that `share` of it."""
    size, hit, rate = size[size > 0], hit[size > 0], float(y.mean())
    elsewhere = (len(y) - y.sum() - (size - hit)) / np.maximum(len(y) - size, 1)
    own = np.clip(hit / size, 1e-12, 1 - 1e-12)
    surprise = size * (own * np.log(own / rate) + (1 - own) * np.log((1 - own) / (1 - rate)))
    is_pure = 1 - own <= (1 - PURITY) * elsewhere
    return bool((is_pure & (surprise > -np.log(CHANCE)) & (hit >= share * y.sum())).any())
