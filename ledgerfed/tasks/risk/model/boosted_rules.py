"""The rules that a member proposes: the best splits of gradient-boosted trees on its own cases.

Rules:
- a tree reads one modality, so that a rule is absent, and filled in, together with its modality;
- a threshold is a quantile, rounded to between a twentieth and a half of the feature's spread;
- each side of a split has cases of FEWEST_UNITS patients or machines;
- the same cases give the same rules.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Final

import numpy as np
import numpy.typing as npt

from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.risk.basis import Column, RiskBasis, Shape
from ledgerfed.protocol.risk.rule import MOST_CONDITIONS, Condition, Rule
from ledgerfed.tasks.risk.model.cohort import Cohort

FEWEST_UNITS: Final = 5
FEWEST_TREES: Final = 10
RULES_A_TREE: Final = 3
FEWEST_FEATURES: Final = 16
"""A tree draws so many features, or a sixth of them if that is more."""
BINS: Final = 32
RATE: Final = 0.3
RIDGE: Final = 3.0

Places = npt.NDArray[np.intp]


@dataclass(frozen=True, slots=True, eq=False)
class _Binned:
    """A feature, with the number of its `thresholds` that each case is above."""

    name: str
    thresholds: Sequence[str | None]
    bins: npt.NDArray[np.uint8]


@dataclass(frozen=True, slots=True, eq=False)
class _Tree:
    """What a tree is grown on; the arrays are [n]."""

    features: Sequence[_Binned]
    gradient: Floats
    curvature: Floats
    unit: Places


def propose_rules(basis: RiskBasis, cohort: Cohort, most: int) -> tuple[Rule, ...]:
    """Return at `most` so many rules on the basis's features, the best first."""
    if not 0 < cohort.events < len(cohort):
        return ()
    rng, gains = np.random.default_rng(0), defaultdict[Rule, float](float)
    unit = np.unique(cohort.patients.astype(str), return_inverse=True)[1]
    exposure = np.where(cohort.known, 1.0, cohort.followed)
    log_odds = np.full(len(cohort), np.log(cohort.events / (len(cohort) - cohort.events)))
    first: dict[tuple[str, bytes], Rule] = {}  # rules that hold for the same cases count as one
    for name, rows, features in [*_modalities(basis, cohort)] * max(FEWEST_TREES, most // RULES_A_TREE):
        risk = (1 + np.tanh(log_odds / 2)) / 2
        drawn = rng.permutation(len(features))[: max(FEWEST_FEATURES, len(features) // 6)]
        chosen = [features[k] for k in drawn]
        tree = _Tree(chosen, exposure * (cohort.y - risk), exposure * risk * (1 - risk), unit)
        for gain, path, cases in _grow(tree, rows, (), log_odds):
            tightest = {(one.feature, one.above): one for one in path}
            rule = Rule(name, tuple(tightest[side] for side in sorted(tightest)))
            if len(rule.conditions) > 1 or path[0].threshold is not None:  # a flag is a column already
                rule = first.setdefault((name, cases.tobytes()), rule)
                gains[rule] = max(gains[rule], gain)
    return tuple(sorted(gains, key=gains.__getitem__, reverse=True)[:most])


def _modalities(basis: RiskBasis, cohort: Cohort) -> Iterator[tuple[str, Places, list[_Binned]]]:
    recorded = cohort.design.recorded
    assert recorded is not None
    for m, name in enumerate(basis.modalities):
        features = [
            _binned(column, values)
            for column, values in zip(basis.columns, recorded.T, strict=True)
            if (column.modality, column.shape) == (name, Shape.LINEAR) and np.isfinite(values).any()
        ]
        if features := [one for one in features if one.bins.min() < one.bins.max()]:
            yield name, np.flatnonzero(cohort.design.present[:, m]), features


def _binned(column: Column, values: Floats) -> _Binned:
    if column.flag:
        return _Binned(column.feature, [None], (values > 0).astype(np.uint8))
    known = values[np.isfinite(values)].clip(-1e20, 1e20)
    spread = np.ptp(np.quantile(known, [0.25, 0.75])) or known.std() or 1.0
    digits = min(12, -int(np.floor(np.log10(spread / 2))))
    cuts = sorted({round(float(q), digits) + 0.0 for q in np.quantile(known, np.arange(1, BINS) / BINS)})
    bins = np.where(np.isnan(values), 0, np.searchsorted(cuts, values)).astype(np.uint8)
    return _Binned(column.feature, [np.format_float_positional(cut, trim="-") for cut in cuts], bins)


def _grow(
    tree: _Tree, rows: Places, path: tuple[Condition, ...], log_odds: Floats
) -> Iterator[tuple[float, tuple[Condition, ...], Places]]:
    """Yield each split's gain, with path and cases of its stronger side; add the leaves to `log_odds`."""
    split = _best_split(tree, rows) if len(path) < MOST_CONDITIONS else None
    if split is None:
        log_odds[rows] += RATE * tree.gradient[rows].sum() / (tree.curvature[rows].sum() + RIDGE)
        return
    gain, feature, cut = split
    is_above = feature.bins[rows] > cut
    paths = [(*path, Condition(feature.name, above, feature.thresholds[cut])) for above in (False, True)]
    sides = rows[~is_above], rows[is_above]
    k = int(np.argmax([_score(tree.gradient[own].sum(), tree.curvature[own].sum()) for own in sides]))
    yield gain, paths[k], sides[k]
    for longer, own in zip(paths, sides, strict=True):
        yield from _grow(tree, own, longer, log_odds)


def _best_split(tree: _Tree, rows: Places) -> tuple[float, _Binned, int] | None:
    units, unit = np.unique(tree.unit[rows], return_inverse=True)
    best, weights = None, (tree.gradient[rows], tree.curvature[rows])
    for feature in tree.features if len(units) >= FEWEST_UNITS else ():
        bins, seen = feature.bins[rows], np.zeros((len(units), BINS), np.bool_)
        seen[unit, bins] = True
        lowest, highest = np.sort(seen.argmax(1)), np.sort(BINS - 1 - seen[:, ::-1].argmax(1))
        cuts = np.arange(lowest[FEWEST_UNITS - 1], highest[-FEWEST_UNITS])
        g, h = (np.bincount(bins, own, BINS).cumsum(dtype=np.float64) for own in weights)
        gains = (_score(g, h) + _score(g[-1] - g, h[-1] - h) - _score(g[-1], h[-1]))[cuts]
        if gains.max(initial=0) > (best[0] if best else 0):
            best = float(gains.max()), feature, int(cuts[gains.argmax()])
    return best


def _score(gradient: Floats, curvature: Floats) -> Floats:
    return gradient**2 / (curvature + RIDGE)
