"""The rules that a member proposes: the best splits of gradient-boosted trees on its own cases.

Rules:
- a tree reads one modality, so that a rule is absent, and filled in, together with its modality;
- a threshold is a quantile, rounded to between a twentieth and a half of the feature's spread;
- each side of a split has cases of FEWEST_UNITS subjects;
- the same cases give the same rules.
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
from ledgerfed.tasks.risk.model.cases.cohort import Cohort

FEWEST_UNITS: Final = 5
FEWEST_TREES: Final = 10
RULES_A_TREE: Final = 3
FEWEST_FEATURES: Final = 16
DRAWN_ONE_IN: Final = 6
"""A tree draws FEWEST_FEATURES features, or one in so many if that is more."""
BINS: Final = 32
LEARNING_RATE: Final = 0.3
RIDGE: Final = 3.0
"""The penalty on the log odds that a leaf adds."""
_LARGEST_VALUE: Final = 1e20
_MOST_DECIMALS: Final = 12
"""These two bound the length of a threshold, which is written without an exponent."""

Places = npt.NDArray[np.intp]


@dataclass(frozen=True, slots=True, eq=False)
class _Binned:
    """A feature as a tree sees it.

    Attributes:
        name: the feature's name.
        thresholds: where it may be split, ascending; a flag has the single threshold None.
        bins: how many of the thresholds each case [n] is above.
    """

    name: str
    thresholds: Sequence[str | None]
    bins: npt.NDArray[np.uint8]


@dataclass(frozen=True, slots=True, eq=False)
class _Tree:
    """What a tree is grown on.

    Attributes:
        features: those that it may split.
        gradient: the derivative of each case's log likelihood [n] by its log odds.
        curvature: the negative second derivative [n].
        unit: the number of each case's subject [n].
    """

    features: Sequence[_Binned]
    gradient: Floats
    curvature: Floats
    unit: Places


def propose_rules(basis: RiskBasis, cohort: Cohort, most: int) -> tuple[Rule, ...]:
    """Return at `most` so many rules on the basis's features, the best first."""
    if not 0 < cohort.events < len(cohort):
        return ()
    rng = np.random.default_rng(0)  # the same cases give the same rules
    _, unit = np.unique(cohort.patients.astype(str), return_inverse=True)
    exposure = np.where(cohort.known, 1.0, cohort.followed)
    log_odds = np.full(len(cohort), np.log(cohort.events / (len(cohort) - cohort.events)))
    modalities = list(_bin_modalities(basis, cohort))
    trees_a_modality = max(FEWEST_TREES, most // RULES_A_TREE)

    gains = defaultdict[Rule, float](float)
    rule_by_cases: dict[tuple[str, bytes], Rule] = {}
    for modality, rows, features in modalities * trees_a_modality:
        risk = (1 + np.tanh(log_odds / 2)) / 2  # the logistic function, without overflow
        drawn = rng.permutation(len(features))[: max(FEWEST_FEATURES, len(features) // DRAWN_ONE_IN)]
        tree = _Tree(
            features=[features[position] for position in drawn],
            gradient=exposure * (cohort.y - risk),
            curvature=exposure * risk * (1 - risk),
            unit=unit,
        )
        for gain, path, cases in _grow_tree(tree, rows, (), log_odds):
            # A later condition on the same side of a feature implies the earlier one.
            tightest = {(condition.feature, condition.above): condition for condition in path}
            rule = Rule(modality, tuple(tightest[side] for side in sorted(tightest)))
            is_single_flag = len(rule.conditions) == 1 and path[0].threshold is None
            if is_single_flag:  # that is a column already
                continue
            # Rules that hold for the same cases count as the first of them.
            rule = rule_by_cases.setdefault((modality, cases.tobytes()), rule)
            gains[rule] = max(gains[rule], gain)
    best_first = sorted(gains, key=gains.__getitem__, reverse=True)
    return tuple(best_first[:most])


def _bin_modalities(basis: RiskBasis, cohort: Cohort) -> Iterator[tuple[str, Places, list[_Binned]]]:
    """Yield each modality that can be split, with the positions of its cases and with its features."""
    recorded = cohort.design.recorded
    assert recorded is not None
    for position, modality in enumerate(basis.modalities):
        features = []
        for column, values in zip(basis.columns, recorded.T, strict=True):
            if column.modality != modality or column.shape != Shape.LINEAR or not np.isfinite(values).any():
                continue
            feature = _bin_feature(column, values)
            if feature.bins.min() < feature.bins.max():
                features.append(feature)
        if features:
            yield modality, np.flatnonzero(cohort.design.present[:, position]), features


def _bin_feature(column: Column, values: Floats) -> _Binned:
    if column.flag:
        return _Binned(column.feature, [None], (values > 0).astype(np.uint8))
    known = values[np.isfinite(values)].clip(-_LARGEST_VALUE, _LARGEST_VALUE)

    # All members see a threshold, and a quantile can be one case's value. So it is rounded by the spread.
    interquartile_range = np.ptp(np.quantile(known, [0.25, 0.75]))
    spread = interquartile_range or known.std() or 1.0
    decimals = min(_MOST_DECIMALS, -int(np.floor(np.log10(spread / 2))))
    quantiles = np.quantile(known, np.arange(1, BINS) / BINS)
    cuts = sorted({round(float(quantile), decimals) + 0.0 for quantile in quantiles})  # never -0.0

    # A missing value is above no threshold, as in `units.rule_values`.
    bins = np.where(np.isnan(values), 0, np.searchsorted(cuts, values)).astype(np.uint8)
    thresholds = [np.format_float_positional(cut, trim="-") for cut in cuts]
    return _Binned(column.feature, thresholds, bins)


def _grow_tree(
    tree: _Tree, rows: Places, path: tuple[Condition, ...], log_odds: Floats
) -> Iterator[tuple[float, tuple[Condition, ...], Places]]:
    """Yield each split's gain, with path and cases of its stronger side; add the leaves to `log_odds`."""
    split = _find_best_split(tree, rows) if len(path) < MOST_CONDITIONS else None
    if split is None:
        log_odds[rows] += LEARNING_RATE * tree.gradient[rows].sum() / (tree.curvature[rows].sum() + RIDGE)
        return
    gain, feature, cut = split
    is_above = feature.bins[rows] > cut
    sides = rows[~is_above], rows[is_above]
    paths = [(*path, Condition(feature.name, above, feature.thresholds[cut])) for above in (False, True)]
    scores = [_score_leaf(tree.gradient[side].sum(), tree.curvature[side].sum()) for side in sides]
    stronger = int(np.argmax(scores))
    yield gain, paths[stronger], sides[stronger]
    for side_path, side in zip(paths, sides, strict=True):
        yield from _grow_tree(tree, side, side_path, log_odds)


def _find_best_split(tree: _Tree, rows: Places) -> tuple[float, _Binned, int] | None:
    """Return the gain, the feature and the threshold's position of the best split; None if none gains."""
    units, unit_of_row = np.unique(tree.unit[rows], return_inverse=True)
    if len(units) < FEWEST_UNITS:
        return None
    gradient = tree.gradient[rows]
    curvature = tree.curvature[rows]

    best_split = None
    best_gain = 0.0
    for feature in tree.features:
        # A cut needs FEWEST_UNITS subjects with a case at or below it, and as many with a case above it.
        bins = feature.bins[rows]
        unit_has_bin = np.zeros((len(units), BINS), np.bool_)
        unit_has_bin[unit_of_row, bins] = True
        lowest_bins = np.sort(unit_has_bin.argmax(1))
        highest_bins = np.sort(BINS - 1 - unit_has_bin[:, ::-1].argmax(1))
        cuts = np.arange(lowest_bins[FEWEST_UNITS - 1], highest_bins[-FEWEST_UNITS])

        gradient_below = np.bincount(bins, gradient, BINS).cumsum(dtype=np.float64)
        curvature_below = np.bincount(bins, curvature, BINS).cumsum(dtype=np.float64)
        below = _score_leaf(gradient_below, curvature_below)
        above = _score_leaf(gradient_below[-1] - gradient_below, curvature_below[-1] - curvature_below)
        unsplit = _score_leaf(gradient_below[-1], curvature_below[-1])
        gains = (below + above - unsplit)[cuts]
        if gains.max(initial=0) > best_gain:
            best_gain = float(gains.max())
            best_split = best_gain, feature, int(cuts[gains.argmax()])
    return best_split


def _score_leaf(gradient: Floats | float, curvature: Floats | float) -> Floats:
    """Return twice the penalised log likelihood that a Newton step gains in a leaf with these sums."""
    return np.asarray(gradient**2 / (curvature + RIDGE))
