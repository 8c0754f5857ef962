"""Finds the columns of a risk model (a logistic regression) whose odds ratios would mislead.

`findings` decides, from what is known of the columns (`ColumnFacts`). The model still predicts with such a
column; the results only withhold its odds ratio. The reasons are:
- masked: for privacy, a member hides a value that few of its cases have. More than MOST_HIDDEN of the cases
  that inform the column are, or may be, hidden so;
- cut: members cut values at a limit of some standard deviations. Most of the column's unusual values are at
  that limit, so the model has not seen their size;
- separation: all cases on one side of the column have the same outcome, or without a ridge penalty its
  coefficient runs away. If a model without one is certain of nearly every case, no column has an estimate;
- collinear: the other columns explain all but 1 / INFLATED of its variance. With few cases for the columns
  that always happens, and only duplicates count;
- constant: no member's cases tell anything of it;
- unadjusted: under secure aggregation, members that lack a modality move part of its effect to the column;
- unconverged: it is a rare flag with a clear effect, of which the few steps of a descent reach only a part;
- rare: it is a flag that next to no patient has, which a descent leaves out (`consensus.newton.rare_flags`);
- regime: features have separate slopes at the operating points of a regime (`protocol.risk.basis`). The
  products of feature and point have the odds ratios. The point's intercept, the regime and the feature itself
  share their effects with these;
- interactions: a rule (`protocol.risk.rule`) reads it and shares its effect;
- nonlinear: the deviation of its feature clearly has an effect too, so no one odds ratio holds for a rise.

Shapes: p columns, and d coefficients with the intercepts; the last is the common intercept. The columns are
those of the basis (`protocol.risk.basis`); `feature_words` defines a flag.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

import numpy as np
import numpy.typing as npt

from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.risk.basis import RiskBasis, Shape
from ledgerfed.protocol.risk.column_mark import EVENTS, NON_EVENTS
from ledgerfed.protocol.risk.newton import Fit
from ledgerfed.protocol.score import ONE
from ledgerfed.results.risk.newton_steps import JITTER, Floats
from ledgerfed.results.risk.odds_ratios import SWITCHED_OFF, OwnCovariance, find_covariance, precision_of

type Counts = npt.NDArray[np.int64]
type Flags = npt.NDArray[np.bool_]

# The reasons, as results show them.
MASKED, CUT, SEPARATION, COLLINEAR, CONSTANT = "masked", "cut", "separation", "collinear", "constant"
REGIME: Final = "regime"
IN_RULES: Final = "interactions"
NONLINEAR: Final = "nonlinear"
UNADJUSTED, UNCONVERGED, RARE = "unadjusted", "unconverged", "rare"

MOST_HIDDEN: Final = 0.1
"""Hiding this share of a column's cases moves its estimate by about a third of a standard error."""
MOSTLY_HIDDEN: Final = 0.6
"""With more than this share hidden, the ridge leaves too little of a rare value's effect for a risk."""
INFLATED: Final = 500.0
"""A column is collinear above this variance inflation factor."""
CASES_PER_COLUMN: Final = 5
"""With fewer cases for each column, columns explain each other by chance."""
CERTAIN: Final = 0.02
"""A model is certain if its cases keep under this share of the variance that outcomes have without it."""
CERTAIN_WITHIN_SITES: Final = 0.05
"""The same with site intercepts, whose prior and correction of bias stop a fit further from certainty."""
FLAT: Final = 20.0
"""A descent is slow along a column with so many times less information than the intercept has."""
CLEAR: Final = 3.0
"""Of a coefficient of so many standard errors, a slow descent lacks over half a standard error."""
BENT: Final = 3.29
"""A deviation's coefficient has so many standard errors by chance once in a thousand times."""
VARIANCE_OF_DEVIATION: Final = 0.36
"""That of the size of a standard normal value."""
RUNAWAY: Final = 3.0
"""A standardised column has no estimate if its coefficient and its standard error both exceed this."""
_OF_ATTRIBUTES: Final = ("columns", "static")
"""The encoders that give each variable one value for a case; the others read logs."""


@dataclass(frozen=True, slots=True, eq=False)
class ColumnFacts:
    """What is known of the p columns.

    Attributes:
        is_exact: whether the facts are counted on all rows, as in a simulation. Otherwise they are inferred
            from what the members publish.
        hidden: how many cases [p] have a masked value; if not exact, at most so many.
        masking: how many members [p] mask the column; if not exact, at most so many.
        shown: about how many cases [p] inform the column, by a value other than the usual one.
        cut: how many values [p] are at the limit; if not exact, how many members have such values.
        mostly_cut: whether most of a column's unusual values are at the limit [p].
        sides: the outcomes [p, 2] on a column's upper and lower side: EVENTS, NON_EVENTS, the union of their
            bits, or 0 if none is known. A flag's upper side is the cases that have it. Any other column has
            single outcomes only if a threshold divides the events from the non-events.
        products: the columns' centred cross-products [p, p]; None if they are not known.
        together: the positions of columns that separate the outcomes only jointly.
        unadjusted: the positions of columns whose estimates are biased by members that lack a modality.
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
    unadjusted: tuple[int, ...] = ()

    @classmethod
    def unknown(cls, p: int) -> ColumnFacts:
        """Return the facts of p columns of which nothing is known."""
        zeros = np.zeros(p, np.int64)
        return cls(
            is_exact=False,
            hidden=zeros,
            masking=zeros,
            shown=np.zeros(p),
            cut=zeros,
            mostly_cut=np.zeros(p, np.bool_),
            sides=np.zeros((p, 2), np.int64),
            products=None,
        )


@dataclass(frozen=True, slots=True, eq=False)
class Findings:
    """Which columns get no odds ratio, and why.

    Attributes:
        used: the columns [p] that the ridge has not switched off. Only these have reasons.
        reasons: for each reason, the columns [p] to which it applies.
        collinear: the groups of columns that follow from each other, as positions.
        lost_intercept: the position of the common intercept, if separation leaves it without an estimate.
    """

    used: Flags
    reasons: Mapping[str, Flags] = field(default_factory=dict)
    collinear: tuple[tuple[int, ...], ...] = ()
    lost_intercept: int | None = None

    def withheld(self) -> dict[int, str]:
        """Return the reasons of each coefficient without an odds ratio, as one text, by its position."""
        texts = {}
        for position in range(len(self.used)):
            reasons = [reason for reason, applies in self.reasons.items() if applies[position]]
            if reasons:
                texts[position] = ", ".join(reasons)
        if self.lost_intercept is not None:
            texts[self.lost_intercept] = SEPARATION
        return texts


def levels_of(basis: RiskBasis) -> list[list[int]]:
    """Return the positions of the flags, in one list for each variable.

    The flags of a category's levels are named "variable=level". A rule is always a variable of its own.
    """
    by_variable: dict[tuple[str, str], list[int]] = {}
    for position, column in enumerate(basis.columns):
        if column.flag:
            variable = f"={position}" if column.rule else column.feature.partition("=")[0]
            by_variable.setdefault((column.modality, variable), []).append(position)
    return [*by_variable.values()]


def centred(information: Floats, p: int) -> Floats:
    """Return the information [p, p] about the first p columns, once the common intercept is fitted.

    That is the Schur complement of the last row, and equals centring the columns. A column that has no more
    left than rounding and the JITTER on the diagonal explain is constant, and gets zeros.
    """
    intercept_row = information[-1]
    explained = np.outer(intercept_row, intercept_row) / max(intercept_row[-1], JITTER)
    remainder = (information - explained)[:p, :p]
    varies = np.diag(remainder) > 2 * JITTER + 1e-7 * np.trace(information)
    return np.asarray(remainder * np.outer(varies, varies))


def penalties(basis: RiskBasis, fit: Fit) -> Floats:
    """Return the ridge penalty of each column [p]; the fit has a fixed-point one for each group of them."""
    return np.array([fit.ridge[column.group] / ONE for column in basis.columns])


def findings(
    basis: RiskBasis,
    model: GlobalModel,
    fit: Fit,
    facts: ColumnFacts,
    cases: int,
    own: OwnCovariance | None = None,
    *,
    withholds_bent: bool = True,
    dropped: Sequence[int] = (),
) -> Findings:
    """Return which columns get no odds ratio.

    Args:
        basis: the model's columns.
        model: its coefficients and their precision.
        fit: the state of its fit, with the penalties and the numbers of cases and events.
        facts: what is known of the columns.
        cases: the effective number of cases behind the model.
        own: a member's estimate of the covariance after a descent.
        withholds_bent: False for a study under earlier rules, which keeps the odds ratios that it gave.
        dropped: the positions of the flags that a descent has left out.
    """
    p = len(basis.columns)
    used = penalties(basis, fit) < SWITCHED_OFF
    is_masked = facts.hidden > MOST_HIDDEN * (facts.hidden + facts.shown)
    is_of_regime = _find_regime_columns(basis, used)

    # Separation shows in the outcomes on a column's sides. Without a ridge, it also shows in the model.
    has_one_outcome = np.isin(facts.sides, (EVENTS, NON_EVENTS))
    separates = has_one_outcome.any(1) | np.isin(np.arange(p), facts.together)
    can_diverge = not basis.is_penalised and facts.products is not None
    has_precision = fit.information is None  # a fit by gradient descent has that one number in its place
    if can_diverge and has_precision and _is_certain(basis, model, fit):
        separates[:] = True

    is_constant = np.zeros(p, np.bool_)
    collinear_groups: list[tuple[int, ...]] = []
    if facts.products is not None:
        is_examined = used & ~is_of_regime
        if can_diverge and not facts.is_exact:
            # These products are the model's information. Separation makes it vanish, though the columns vary.
            is_examined &= ~separates
        is_constant = is_examined & (np.diag(facts.products) <= 0)
        varying = np.flatnonzero(is_examined & ~is_constant)
        collinear_groups = [*_find_collinear_groups(facts.products, varying, cases)]
    is_collinear = np.isin(np.arange(p), [position for group in collinear_groups for position in group])

    # Collinear columns can run away too, without any separation.
    if can_diverge and has_precision:
        separates |= _find_runaways(model)[:p] & ~is_collinear

    reasons = {
        MASKED: is_masked,
        CUT: facts.mostly_cut,
        SEPARATION: separates,
        COLLINEAR: is_collinear,
        CONSTANT: is_constant & ~is_masked & ~separates,
        UNADJUSTED: np.isin(np.arange(p), facts.unadjusted),
        UNCONVERGED: _find_slow_flags(basis, model, fit, own),
        RARE: np.isin(np.arange(p), dropped),
        REGIME: is_of_regime,
        IN_RULES: _find_columns_in_rules(basis),
        NONLINEAR: _find_bent_columns(basis, model, fit, own, used) & withholds_bent,
    }
    # The intercept is the log odds on the lower side of every column.
    is_intercept_lost = can_diverge and bool(has_one_outcome[:, 1].any() or separates.all())
    return Findings(
        used=used,
        reasons={reason: applies & used for reason, applies in reasons.items()},
        collinear=tuple(collinear_groups),
        lost_intercept=basis.width - 1 if is_intercept_lost else None,
    )


def find_unlearned(
    basis: RiskBasis, facts: ColumnFacts, is_masked: Flags, informing: Floats
) -> tuple[int, ...]:
    """Return the positions of the masked features of whose rare values the model knows next to nothing.

    So many cases [p] are `informing` it. They can be far fewer than are shown: a member that alone shows a
    strong effect disagrees with the others, and loses weight.
    """
    encoders = {encoding.name: encoding.encoder for encoding in basis.encodings}
    first_of_variable: dict[tuple[str, str], int] = {}
    positions = []
    for position, column in enumerate(basis.columns):
        variable = column.feature if column.flag else column.feature.rpartition(".")[0]
        first = first_of_variable.setdefault((column.modality, variable), position)
        if column.shape is not Shape.LINEAR or not is_masked[position]:
            continue
        hidden, shown = facts.hidden[position], facts.shown[position]
        if encoders[column.modality] in _OF_ATTRIBUTES:
            is_mostly_hidden = hidden > MOSTLY_HIDDEN * (hidden + informing[position])
            # Fewer than `min_events` are what remains of a column that differs between sites, and in none.
            is_unlearned = not shown or (shown >= basis.min_events and is_mostly_hidden)
        else:
            # A log has many rare codes, and a model that pools the rows learns little of each either. The
            # rare change of a measurement does not count, if the model has learned its level.
            is_unlearned = not shown and bool(is_masked[first])
        if is_unlearned:
            positions.append(position)
    return tuple(positions)


def find_attributes(basis: RiskBasis, positions: Sequence[int]) -> tuple[int, ...]:
    """Return those positions whose columns are attributes of a case, and not features of a log."""
    encoders = {encoding.name: encoding.encoder for encoding in basis.encodings}
    return tuple(at for at in positions if encoders[basis.columns[at].modality] in _OF_ATTRIBUTES)


def _find_slow_flags(basis: RiskBasis, model: GlobalModel, fit: Fit, own: OwnCovariance | None) -> Flags:
    """Return the flags [p] whose coefficients a descent has left too near to zero."""
    p = len(basis.columns)
    if own is None or fit.information is None:
        return np.zeros(p, np.bool_)
    variances = np.diag(own.matrix)[:p]
    coefficients = np.ldexp(model.theta.values, -model.theta.scale)[:p]
    is_flag = np.array([column.flag for column in basis.columns])
    is_flat = variances * fit.information / ONE > FLAT
    return np.asarray(is_flag & is_flat & (coefficients**2 > CLEAR**2 * variances))


def _find_bent_columns(
    basis: RiskBasis, model: GlobalModel, fit: Fit, own: OwnCovariance | None, used: Flags
) -> Flags:
    """Return the linear columns [p] of the features whose deviation is `used`, and clearly not zero."""
    covariance, is_known = find_covariance(model, fit, own)
    # Where no member's cases tell the variance after a descent, that of a normal feature stands in.
    usual = ONE / (VARIANCE_OF_DEVIATION * max(1, fit.information or 0))
    variances = np.where(is_known, np.abs(np.diag(covariance)), usual) * fit.design_effect / ONE
    is_clear = np.ldexp(model.theta.values, -model.theta.scale) ** 2 > BENT**2 * variances
    bent = {
        (column.modality, column.feature)
        for position, column in enumerate(basis.columns)
        if column.shape is Shape.DEVIATION and used[position] and is_clear[position]
    }
    return np.array(
        [
            column.shape is Shape.LINEAR and (column.modality, column.feature) in bent
            for column in basis.columns
        ]
    )


def _find_columns_in_rules(basis: RiskBasis) -> Flags:
    """Return which columns [p] belong to a feature that a rule reads."""
    features = {(rule.modality, condition.feature) for rule in basis.rules for condition in rule.conditions}
    return np.array([(column.modality, column.feature) in features for column in basis.columns])


def _find_regime_columns(basis: RiskBasis, used: Flags) -> Flags:
    """Return which columns [p] share their effect with products or operating points that are `used`."""
    features = set()
    for column, is_used in zip(basis.columns, used, strict=True):
        if is_used and column.point:  # a product, or the intercept of a point
            features.add((column.modality, column.feature))
            features.update((column.point.modality, feature) for feature in column.point.features)
    return np.array(
        [
            column.shape is not Shape.PRODUCT and (column.modality, column.feature) in features
            for column in basis.columns
        ]
    )


def _is_certain(basis: RiskBasis, model: GlobalModel, fit: Fit) -> bool:
    """Return whether nearly all risks of the fitted cases are 0 or 1, as under complete separation.

    The common intercept's precision is the sum of risk * (1 - risk) over the cases, unless members have
    intercepts of their own. Then the best informed column stands in, since it varies by about one scale.
    """
    variance_without_model = fit.events * (1 - fit.events / max(1, fit.cases))
    precisions = np.diag(precision_of(model))
    if basis.site_intercepts:
        return bool(precisions[: len(basis.columns)].max() < CERTAIN_WITHIN_SITES * variance_without_model)
    return bool(precisions[-1] < CERTAIN * variance_without_model)


def _find_runaways(model: GlobalModel) -> Flags:
    """Return which coefficients [d] exceed RUNAWAY in their size and in their standard error."""
    errors = np.sqrt(np.abs(np.diag(np.linalg.inv(precision_of(model)))))
    coefficients = np.ldexp(model.theta.values, -model.theta.scale)  # from fixed-point integers
    return np.asarray(np.minimum(errors, np.abs(coefficients)) > RUNAWAY)


def _find_collinear_groups(products: Floats, positions: Counts, cases: int) -> Iterator[tuple[int, ...]]:
    """Yield the groups of columns, among those at these `positions`, that follow from each other."""
    if len(positions) < 2:
        return
    deviations = np.sqrt(np.diag(products)[positions])
    correlation = products[np.ix_(positions, positions)] / np.outer(deviations, deviations)
    linked = correlation**2 > 1 - 1 / INFLATED  # duplicates
    if cases >= CASES_PER_COLUMN * len(positions):
        linked |= _link_by_partial_correlation(correlation)

    # The groups are the connected components of these links, without the columns that stand alone.
    ungrouped = linked.sum(1) > linked.diagonal()
    while ungrouped.any():
        group = linked[ungrouped.argmax()]
        while True:
            with_neighbours = group | linked[group].any(0)
            if np.array_equal(with_neighbours, group):
                break
            group = with_neighbours
        ungrouped &= ~group
        yield tuple(positions[group].tolist())


def _link_by_partial_correlation(correlation: Floats) -> Flags:
    """Return which pairs [k, k] of k columns follow from each other, given the rest.

    A column above INFLATED is linked to those with which its squared partial correlation is at least a half,
    or else to its closest one.
    """
    eigenvalues, eigenvectors = np.linalg.eigh(correlation)
    # Rounding may make an eigenvalue zero, and would then inflate every column that it touches.
    inverse = eigenvectors / np.maximum(eigenvalues, 0.01 / INFLATED) @ eigenvectors.T
    inflation = np.diag(inverse)
    squared_partial = inverse**2 / np.outer(inflation, inflation) - np.eye(len(inflation))
    is_close = squared_partial >= np.minimum(0.5, squared_partial.max(1, keepdims=True))
    linked = is_close & (inflation > INFLATED)[:, None]
    return np.asarray(linked | linked.T)
