"""Odds ratios of a certified risk model, with Wald confidence intervals from its precision.

A risk model is a logistic regression with a ridge penalty, which may be 0. Three values describe it:
- the `RiskBasis` lists its columns, each a feature standardised by a `centre` and a `scale` that all members
  share, and then its intercepts. The last of the d coefficients is the common intercept;
- the `GlobalModel` has the coefficients `theta` and their precision, as integers over 2 to the power `scale`;
- the `Fit` has the ridge of each group of columns, the *design effect* (the factor by which several cases of
  one patient inflate a variance) and any `offset` to the common intercept, as integers in which ONE is 1.

A column's `shape` is LINEAR for the feature itself, and DEVIATION for its distance from the centre. A model
may also have slopes at each operating point of a regime (`protocol.risk.basis`). A POINT column is then the
point's intercept, and a PRODUCT column is a feature at that point.

A model that was fitted by gradient descent under secure aggregation has no precision. Its intervals need one
member's rows (`OwnCovariance`), and are NaN without them.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import asdict, dataclass, replace
from math import exp, isnan, log, nan, sqrt
from statistics import NormalDist
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from ledgerfed.display.numbers import ratio_text, ratio_texts
from ledgerfed.display.wording import Wording, compose
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.risk.basis import Column, Point, RiskBasis, Shape
from ledgerfed.protocol.risk.newton import Fit
from ledgerfed.protocol.score import ONE
from ledgerfed.results.risk.feature_words import choose_change

SWITCHED_OFF: Final = 1e7
"""A ridge this large switches a group of columns off; held-out members did not support it."""
MEAN_DEVIATION: Final = 0.8
"""What is subtracted from the size of a deviation, so that a missing value, 0, stands for a usual one."""
NO_INTERVALS: Final = compose(
    "the odds ratios have no confidence intervals here: this fit publishes no information matrix, since that "
    "would show patients; {}, from its own cases",
    Wording("`ledgerfed model` estimates them on a member's machine", "a site's custodian gets estimates"),
)
FOR_EFFECTS: Final = Wording(
    "`glm` of the task `statistics`", "a logistic regression in a study of statistics"
)
OWN_INTERVALS: Final = compose(
    "this fit publishes no information matrix, so intervals and {} are estimated from one member's cases, "
    "and are missing for a column that too few of those inform",
    Wording("`shrinkage`", "the ridge's share"),
)
_LARGEST_EXPONENT: Final = 700.0
"""`exp` overflows a float a little above 709."""
_NONE: Final[Mapping[int, str]] = {}


@dataclass(frozen=True, slots=True)
class OddsRatio:
    """One term of a risk model; an intercept has no `modality`.

    A product's term is the feature's whole slope at its operating point. The feature's own term is then its
    slope where the regime is unknown.

    Attributes:
        modality: the kind of data that the feature comes from.
        feature: its label.
        coefficient: the log odds for one unit of the feature as members record it, or of its logarithm.
        std_error: its standard error; NaN if the term is withheld, or the precision is unknown.
        per: the change that the odds ratio is for, in those units: the scale, or 1 for a 0/1 column.
            `in_round_steps` gives it the value that people read.
        odds_ratio: the factor of the odds; NaN if the term is withheld.
        lower: the lower end of its interval, which is widened by the fit's design effect; NaN where
            `std_error` is.
        upper: the upper end, likewise.
        shrinkage: the share of the coefficient's precision that is the ridge; NaN if that is unknown.
        withheld: why an odds ratio would mislead; empty if it would not. The model still predicts with the
            `coefficient`.
    """

    modality: str
    feature: str
    coefficient: float
    std_error: float
    per: float
    odds_ratio: float
    lower: float
    upper: float
    shrinkage: float = 0.0
    withheld: str = ""

    @property
    def text(self) -> str:
        """The odds ratio with any interval as every table prints it, or why there is none."""
        if self.withheld:
            return f"none: {self.withheld}"
        if isnan(self.lower):
            return ratio_text(self.odds_ratio)
        return "{} ({} to {})".format(*ratio_texts(self.odds_ratio, self.lower, self.upper))

    def document(self) -> dict[str, Any]:
        """Return the JSON object, with None for NaN."""
        fields = asdict(self)
        for name, value in fields.items():
            if isinstance(value, float) and isnan(value):
                fields[name] = None
        return fields


@dataclass(frozen=True, slots=True, eq=False)
class OwnCovariance:
    """The covariance of a model's d coefficients, as one member estimates it from its own cases.

    Attributes:
        matrix: the covariance [d, d].
        known: for each coefficient [d], whether these cases tell of it.
    """

    matrix: npt.NDArray[np.float64]
    known: npt.NDArray[np.bool_]


def normal_quantile(level: float) -> float:
    """Return the half width of a two-sided interval in standard errors, such as 1.96 for the `level` 95.

    Raises:
        InvalidValueError: the level is no number from 1 to below 100.
    """
    if isinstance(level, bool) or not isinstance(level, int | float) or not 1 <= level < 100:
        raise InvalidValueError(f"a level is a percentage such as 95, got {level!r}")
    return NormalDist().inv_cdf(0.5 + level / 200)


def odds_ratios(
    basis: RiskBasis,
    model: GlobalModel,
    fit: Fit,
    level: float = 95,
    withheld: Mapping[int, str] = _NONE,
    own: OwnCovariance | None = None,
) -> list[OddsRatio]:
    """Return the model's terms in the order of its columns, without those that are switched off.

    The last is the intercept: the log odds where every feature, or its logarithm, is zero. Under a ridge,
    estimates are shrunk, and an interval is that of the Gaussian posterior.

    Args:
        basis: the model's columns.
        model: its coefficients and their precision.
        fit: its ridge, design effect and offset.
        level: the confidence level of the intervals, in per cent.
        withheld: why a term gets no odds ratio, by its position (`estimable` finds these).
        own: stands in for the precision of a model that has none.
    """
    errors_per_half_width = normal_quantile(level) * sqrt(fit.design_effect / ONE)
    covariance, is_known = find_covariance(model, fit, own)

    # The model is fitted on standardised columns, and shown in the units that members record.
    to_natural = to_natural_units(basis)
    coefficients = to_natural @ np.ldexp(model.theta.values, -model.theta.scale)
    coefficients[-1] += (fit.offset or 0) / ONE
    variances = np.einsum("ij,ij->i", to_natural @ covariance, to_natural)  # the diagonal of T C T'
    errors = np.sqrt(abs(variances))
    errors[~is_known] = nan

    columns = [
        (column.modality, column.label, _scale_of(column), fit.ridge[column.group] / ONE)
        for column in basis.columns
    ]
    columns += [("", name, 1.0, 0.0) for name in basis.intercept_names]
    terms = []
    for position, (modality, label, per, ridge) in enumerate(columns):
        if ridge >= SWITCHED_OFF:
            continue
        coefficient, why_withheld = float(coefficients[position]), withheld.get(position, "")
        error = ratio = lower = upper = nan
        if not why_withheld:
            error = float(errors[position])
            ratio, lower, upper = exponentiate(per * coefficient, per * errors_per_half_width * error)
        shrinkage = nan
        if is_known[position]:
            shrinkage = min(1.0, ridge * abs(float(covariance[position, position])))
        terms.append(
            OddsRatio(
                modality=modality,
                feature=label,
                coefficient=coefficient,
                std_error=error,
                per=per,
                odds_ratio=ratio,
                lower=lower,
                upper=upper,
                shrinkage=shrinkage,
                withheld=why_withheld,
            )
        )
    return terms


def in_round_steps(basis: RiskBasis, terms: Iterable[OddsRatio]) -> list[OddsRatio]:
    """Return the terms as people read them: each for the change that `feature_words` names."""
    changes = {(column.modality, column.label): choose_change(basis, column) for column in basis.columns}
    restated = []
    for term in terms:
        per = changes[term.modality, term.feature] if term.modality else term.per
        ratios = term.odds_ratio, term.lower, term.upper
        ratio, lower, upper = (_raise_ratio(ratio, per / term.per) for ratio in ratios)
        restated.append(replace(term, per=per, odds_ratio=ratio, lower=lower, upper=upper))
    return restated


def _raise_ratio(ratio: float, power: float) -> float:
    """Return a ratio to a power, without an overflow; 0 and NaN stay."""
    return exp(min(power * log(ratio), _LARGEST_EXPONENT)) if ratio > 0 else ratio


def precision_of(model: GlobalModel) -> npt.NDArray[np.float64]:
    """Return a model's precision [d, d] in floats; the model stores its upper triangle."""
    upper = np.zeros((model.width, model.width))
    upper[np.triu_indices(model.width)] = np.ldexp(model.precision.values, -model.precision.scale)
    return upper + np.triu(upper, 1).T


def find_covariance(
    model: GlobalModel, fit: Fit, own: OwnCovariance | None
) -> tuple[npt.NDArray[np.float64], npt.NDArray[np.bool_]]:
    """Return the covariance [d, d], and the coefficients [d] of which it is known."""
    if fit.information is None:  # not a fit by descent, so the model has its precision
        return np.asarray(np.linalg.inv(precision_of(model))), np.ones(model.width, np.bool_)
    if own is None:
        return np.zeros((model.width, model.width)), np.zeros(model.width, np.bool_)
    return own.matrix, own.known


def _scale_of(column: Column) -> float:
    """Return by how many recorded units a column changes for the odds ratio that programs get."""
    return 1.0 if column.flag or column.shape is Shape.POINT else float(column.scale)


def exponentiate(log_odds: float, half_width: float) -> tuple[float, float, float]:
    """Return the odds ratio and the ends of its interval."""
    exponents = (log_odds, log_odds - half_width, log_odds + half_width)
    ratio, lower, upper = (exp(min(exponent, _LARGEST_EXPONENT)) for exponent in exponents)
    return ratio, lower, upper


def to_natural_units(basis: RiskBasis) -> npt.NDArray[np.float64]:
    """Return the matrix T [d, d] that turns standardised coefficients into those of recorded values."""
    linear_columns = {}
    point_intercepts: dict[Point | None, int] = {}
    for position, column in enumerate(basis.columns):
        if column.shape is Shape.LINEAR:
            linear_columns[column.modality, column.feature] = position
        elif column.shape is Shape.POINT:
            point_intercepts[column.point] = position

    matrix = np.eye(basis.width)
    for position, column in enumerate(basis.columns):
        scale = float(column.scale)
        matrix[position, position] = 1 / scale
        if column.shape is Shape.POINT:
            continue
        # What the column is where its recorded value is 0 goes into its point's intercept, or the common one.
        at_zero = -MEAN_DEVIATION if column.shape is Shape.DEVIATION else -float(column.centre) / scale
        matrix[point_intercepts.get(column.point, -1), position] = at_zero
        # A product's term is the whole slope at its point, so the feature's own slope is added.
        linear = linear_columns.get((column.modality, column.feature))
        if column.shape is Shape.PRODUCT and linear is not None:
            matrix[position, linear] = 1 / float(basis.columns[linear].scale)
    return matrix
