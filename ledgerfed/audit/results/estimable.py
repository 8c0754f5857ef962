"""Finds the columns of a risk model whose odds ratios would mislead.

A column gets no odds ratio if it is
- masked: more than MOST_HIDDEN of the cases that inform it are, or may be, hidden;
- cut: most of its unusual values are at the limit, so the model has not seen their size;
- separating: one of its sides has a single outcome, or without a ridge its coefficient runs away. If
  such a model is certain of nearly every case, no column has an estimate;
- collinear: the other columns explain all but 1 / INFLATED of its variance. With few cases for the columns
  that always happens, and only duplicates count;
- constant: no member's cases tell anything of it;
- part of the regime: an operating point's intercept, the regime itself, or a feature that has a slope at each
  point. These columns share their effects with the products, which have the odds ratios.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Final, TypeAlias

import numpy as np
import numpy.typing as npt

from ledgerfed.audit.results.newton_steps import JITTER, Floats
from ledgerfed.audit.results.odds_ratios import SWITCHED_OFF, precision_of
from ledgerfed.protocol.column_mark import EVENTS, NON_EVENTS
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.newton import Fit
from ledgerfed.protocol.risk_basis import RiskBasis, Shape
from ledgerfed.protocol.score import ONE

Counts: TypeAlias = npt.NDArray[np.int64]
Flags: TypeAlias = npt.NDArray[np.bool_]
MASKED, CUT, SEPARATION, COLLINEAR, CONSTANT = "masked", "cut", "separation", "collinear", "constant"
REGIME: Final = "regime"
IN_RULES: Final = "interactions"
MOST_HIDDEN: Final = 0.1
"""Hiding this share of a column's cases moves its estimate by about a third of a standard error."""
INFLATED: Final = 500.0
CASES_PER_COLUMN: Final = 5
CERTAIN: Final = 0.02
"""A model is certain if its cases keep this share of the variance that their outcomes have without it."""
RUNAWAY: Final = 3.0
"""A coefficient and a standard error of so many log odds for one scale are no estimate."""


@dataclass(frozen=True, slots=True, eq=False)
class ColumnFacts:
    """What is known of the p columns: from all rows if it `is_exact`, else from what the members publish.

    `hidden` [p] cases are masked at `masking` [p] members, or at most so many, beside about `shown` [p] that
    inform the column. `cut` [p] counts the values at the limit, or else the members that have such. `sides`
    [p, 2] are the outcomes of `protocol.column_mark`. `products` [p, p] are the centred cross-products, None
    if they are not known. `together` are columns that separate the outcomes only jointly.
    """

    is_exact: bool
    hidden: Counts
    masking: Counts
    shown: Floats
    cut: Counts
    mostly_cut: Flags
    sides: Counts
    products: Floats | None
    together: tuple[int, ...] = ()

    @classmethod
    def unknown(cls, p: int) -> ColumnFacts:
        """Return the facts of p columns of which nothing is known."""
        none = np.zeros(p, np.int64)
        return cls(False, none, none, np.zeros(p), none, none > 0, np.zeros((p, 2), np.int64), None)


@dataclass(frozen=True, slots=True, eq=False)
class Findings:
    """The `used` [p] columns, those without an odds ratio by their `reasons`, and the `collinear` groups.

    `lost_intercept` is the position of the intercept if separation leaves it without an estimate.
    """

    used: Flags
    reasons: Mapping[str, Flags] = field(default_factory=dict)
    collinear: tuple[tuple[int, ...], ...] = ()
    lost_intercept: int | None = None

    def withheld(self) -> dict[int, str]:
        """Return why a column has no odds ratio, by its position."""
        said = (", ".join(why for why, has in self.reasons.items() if has[j]) for j in range(len(self.used)))
        intercept = {} if self.lost_intercept is None else {self.lost_intercept: SEPARATION}
        return {j: why for j, why in enumerate(said) if why} | intercept


def levels_of(basis: RiskBasis) -> list[list[int]]:
    """Return the positions of the flags, those of one variable together."""
    found: dict[tuple[str, str], list[int]] = {}
    for j, column in enumerate(basis.columns):
        if column.flag:
            variable = f"={j}" if column.rule else column.feature.partition("=")[0]
            found.setdefault((column.modality, variable), []).append(j)
    return [*found.values()]


def centred(information: Floats, p: int) -> Floats:
    """Return the information [p, p] about the columns beside the common intercept; 0 where it is rounding."""
    ones = information[-1]
    left = (information - np.outer(ones, ones) / max(ones[-1], JITTER))[:p, :p]
    varies = np.diag(left) > 2 * JITTER + 1e-7 * np.trace(information)
    return np.asarray(left * np.outer(varies, varies))


def penalties(basis: RiskBasis, fit: Fit) -> Floats:
    """Return the ridge of each column [p]."""
    return np.array([fit.ridge[column.group] / ONE for column in basis.columns])


def findings(basis: RiskBasis, model: GlobalModel, fit: Fit, facts: ColumnFacts, cases: int) -> Findings:
    """Return which columns of a model that was fitted to so many `cases` get no odds ratio."""
    p, used = len(basis.columns), penalties(basis, fit) < SWITCHED_OFF
    is_masked = facts.hidden > MOST_HIDDEN * (facts.hidden + facts.shown)
    one_sided = np.isin(facts.sides, (EVENTS, NON_EVENTS))
    separates = one_sided.any(1) | np.isin(np.arange(p), facts.together)
    of_regime = _of_regime(basis, used)
    is_flat, groups = np.zeros(p, np.bool_), list[tuple[int, ...]]()
    is_free = not basis.is_penalised and facts.products is not None
    has_precision = fit.information is None
    if is_free and has_precision and _is_certain(basis, model, fit):
        separates[:] = True
    if facts.products is not None:
        # the information of a model that separates has vanished, though the columns vary
        judged = used & ~of_regime & ~(separates & is_free & (not facts.is_exact))
        is_flat = judged & (np.diag(facts.products) <= 0)
        groups = [*_collinear(facts.products, np.flatnonzero(judged & ~is_flat), cases)]
    is_collinear = np.isin(np.arange(p), [j for group in groups for j in group])
    if is_free and has_precision:
        separates |= _runs_away(model)[:p] & ~is_collinear
    reasons = {
        MASKED: is_masked,
        CUT: facts.mostly_cut,
        SEPARATION: separates,
        COLLINEAR: is_collinear,
        CONSTANT: is_flat & ~is_masked & ~separates,
        REGIME: of_regime,
        IN_RULES: _in_rules(basis),
    }
    # the intercept is the log odds on the lower side of every column
    is_lost = is_free and bool(one_sided[:, 1].any() or separates.all())
    reasons = {why: has & used for why, has in reasons.items()}
    return Findings(used, reasons, tuple(groups), basis.width - 1 if is_lost else None)


def _in_rules(basis: RiskBasis) -> Flags:
    """Return which columns [p] share their effect with rules."""
    read = {(rule.modality, one.feature) for rule in basis.rules for one in rule.conditions}
    return np.array([(column.modality, column.feature) in read for column in basis.columns])


def _of_regime(basis: RiskBasis, used: Flags) -> Flags:
    """Return which columns [p] share their effect with products or points that are `used`."""
    columns = [column for column, is_used in zip(basis.columns, used, strict=True) if is_used]
    shared = {(c.modality, c.feature) for c in columns if c.point}
    shared |= {(c.point.modality, name) for c in columns if c.point for name in c.point.features}
    return np.array(
        [c.shape is not Shape.PRODUCT and (c.modality, c.feature) in shared for c in basis.columns]
    )


def _is_certain(basis: RiskBasis, model: GlobalModel, fit: Fit) -> bool:
    """Return whether nearly all risks of the fitted cases are 0 or 1, as under complete separation."""
    by_chance = fit.events * (1 - fit.events / max(1, fit.cases))
    return not basis.site_intercepts and bool(precision_of(model)[-1, -1] < CERTAIN * by_chance)


def _runs_away(model: GlobalModel) -> Flags:
    errors = np.sqrt(np.abs(np.diag(np.linalg.inv(precision_of(model)))))
    return np.asarray(np.minimum(errors, np.abs(np.ldexp(model.theta.values, -model.theta.scale))) > RUNAWAY)


def _collinear(products: Floats, places: Counts, cases: int) -> Iterator[tuple[int, ...]]:
    """Yield the groups of columns, among those at `places`, that follow from each other."""
    if len(places) < 2:
        return
    spread = np.sqrt(np.diag(products)[places])
    correlation = products[np.ix_(places, places)] / np.outer(spread, spread)
    linked = correlation**2 > 1 - 1 / INFLATED
    if cases >= CASES_PER_COLUMN * len(places):
        linked |= _partners(correlation)
    free = linked.sum(1) > linked.diagonal()
    while free.any():
        group = linked[free.argmax()]
        while ((wider := group | linked[group].any(0)) != group).any():
            group = wider
        free &= ~group
        yield tuple(places[group].tolist())


def _partners(correlation: Floats) -> Flags:
    """Return which columns [k, k] follow from each other given the rest, by their partial correlations."""
    values, vectors = np.linalg.eigh(correlation)
    # rounding may make an eigenvalue zero, and would then inflate every column that it touches
    inverse = vectors / np.maximum(values, 0.01 / INFLATED) @ vectors.T
    inflation = np.diag(inverse)
    partial = inverse**2 / np.outer(inflation, inflation) - np.eye(len(inflation))
    is_close = partial >= np.minimum(0.5, partial.max(1, keepdims=True))
    linked = is_close & (inflation > INFLATED)[:, None]
    return np.asarray(linked | linked.T)
