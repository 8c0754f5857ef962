"""A site's answer to each step of a regression (docs/protocol/statistics.md).

Where no range bounds an answer, it ends with a count: 1 if the site has scaled it down to fit its bounds.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from itertools import islice
from typing import Final

import numpy as np

from ledgerfed.consensus.totals.quantities import UNIT_BITS
from ledgerfed.consensus.totals.statistics.closing import PARTS
from ledgerfed.consensus.totals.statistics.fits import PROPENSITY, starts_at_zero
from ledgerfed.consensus.totals.statistics.narrowing import narrowable_terms
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.statistics.analysis_plan import BINOMIAL, COX, POISSON, Regression
from ledgerfed.protocol.statistics.fit_methods import CLUSTER, COMMON, FIXED
from ledgerfed.protocol.totals import Ask, Quantity
from ledgerfed.tasks.statistics.site_sums.cases import Cases
from ledgerfed.tasks.statistics.site_sums.counts import Sums, upper_triangle
from ledgerfed.tasks.statistics.site_sums.cross_answers import cross_sums, patient_sums, value_sums
from ledgerfed.tasks.statistics.site_sums.grid_answers import grid_sums
from ledgerfed.tasks.statistics.site_sums.leverage import leverage_sums
from ledgerfed.tasks.statistics.site_sums.likelihoods import LinearPredictor, is_idle, products
from ledgerfed.tasks.statistics.site_sums.narrowed_design import count_in_bins
from ledgerfed.tasks.statistics.site_sums.random_intercepts import marginal
from ledgerfed.tasks.statistics.site_sums.repeated_measures import RepeatedCases, count_visits
from ledgerfed.tasks.statistics.site_sums.site_model import SiteModel
from ledgerfed.tasks.statistics.site_sums.small_sites import NO_STEP, count_estimable, steps_from

_Asked = Sequence[Quantity]
_USABLE_SHARE: Final = 0.99
"""An answer uses at most this share of its bound, which leaves room for rounding it to integers."""


def _answer_guards(model: SiteModel, _numbers: Floats, _asked: _Asked) -> Sums:
    design = model.cases.design
    return [design.guarded, [len(design.z), design.left_out]]


def _answer_ranges(model: SiteModel, _numbers: Floats, _asked: _Asked) -> Sums:
    return [count_in_bins(model.fit, model.cases)]


def _answer_first(model: SiteModel, numbers: Floats, asked: _Asked) -> Sums:
    """Return the first matrix, and all that the fit must know about its rows and members."""
    fit = model.fit
    cases = model.cases
    design = cases.design
    answer_matrix = _answer_matrix if starts_at_zero(fit) else _answer_products
    sums = answer_matrix(model, numbers, asked[:3])  # a matrix has at most three quantities

    row_counts = [*design.guarded]
    if fit.methods.by_patient:
        row_counts.append(len(cases.one_of_each_patient()))
    row_counts += [len(cases), design.left_out]
    sums.append(row_counts)

    idle_rows = 0
    if fit.methods.site_effects == FIXED and is_idle(fit.family, design.y):
        idle_rows = len(cases)
    member_counts = [int(len(cases) > 0), idle_rows, cases.capped]
    compared = fit.methods.heterogeneity
    if asked[len(sums)].size > len(member_counts) + len(compared):  # from rules 13 on
        member_counts += count_estimable(model)
    else:
        member_counts += [int(len(cases) > 1 and term in model.estimates) for term in compared]
    sums.append(member_counts)

    sums.append([cases.weights.sum(), float(cases.weights @ _scale_outcome(model))])
    if cases.treatment is not None:
        sums.append(_sum_balance(cases.treatment, cases.weights))
    if len(asked) > len(sums):  # only a plan with cross counts asks for more
        sums += value_sums(model)
    return sums


def _sum_balance(treatment: Cases, weights: Floats) -> list[float]:
    """Return for the controls and the treated: rows, weight, and the sums of z, z² and weighted z."""
    z = treatment.design.z[:, 1:]
    columns = np.column_stack([np.ones(len(z)), weights, z, z * z, z * weights[:, None]])
    totals: list[float] = []
    for arm in (0, 1):
        totals += columns[treatment.design.y == arm].sum(axis=0).tolist()
    return totals


def _scale_outcome(model: SiteModel) -> Floats:
    """Return the response [n], with counts as shares of the largest that the plan allows."""
    y = model.cases.design.y
    return y / model.fit.outcome.ceiling if model.fit.family == POISSON else y


def _answer_products(model: SiteModel, _numbers: Floats, _asked: _Asked) -> Sums:
    matrices = model.cases.design.z, _scale_outcome(model)[:, None]
    weights = model.cases.weights
    centre = None
    if not model.fit.has_intercept and len(weights):  # centring takes out the site's own intercept
        centre = np.concatenate([weights @ matrix for matrix in matrices]) / weights.sum()
    return [upper_triangle(products(matrices, weights, centre))]


def _answer_start(model: SiteModel, numbers: Floats, _asked: _Asked) -> Sums:
    """Return the first step of IRLS, from the means y + c, or a binary (y + 1/2) / 2; `numbers` is c."""
    cases = model.cases
    z, y = cases.design.z, cases.design.y
    if model.fit.family == BINOMIAL:  # the means are 1/4 and 3/4, so the odds are 1/3 and 3
        mean = (y + 0.5) / 2
        variance = np.full(len(y), 1 / 4 * 3 / 4)
        predictor = (2 * y - 1) * np.log(3)
    else:
        mean = variance = y + numbers[0]
        predictor = np.log(np.where(mean > 0, mean, 1))
    working = variance * (predictor - cases.offset) + y - mean
    return [
        (z.T @ (cases.weights * working)).tolist(),
        upper_triangle(products([z], cases.weights * variance)),
    ]


def _answer_hazard(model: SiteModel, _numbers: Floats, _asked: _Asked) -> Sums:
    return [model.exposures.weighted().ravel().tolist()]


def _answer_gradient(model: SiteModel, theta: Floats, asked: _Asked) -> Sums:
    sums: Sums = [model.derivatives_at(theta).gradient().tolist()]
    if model.fit.methods.baseline == COMMON:
        gradient, _ = _scale_to_bounds(model, sums, asked)  # this step does not ask whether it was scaled
        return [gradient]
    return sums


def _answer_matrix(model: SiteModel, theta: Floats, asked: _Asked) -> Sums:
    derivatives = model.derivatives_at(theta)
    sums: Sums = [derivatives.gradient().tolist(), upper_triangle(derivatives.information())]
    if model.fit.methods.baseline == COMMON:
        return _scale_to_bounds(model, sums, asked)
    if model.fit.family == COX:
        events = int(model.cases.design.y.sum())
        sums.append([events])
    if model.fit.family == POISSON and model.fit.has_intercept and isinstance(derivatives, LinearPredictor):
        sums.append([derivatives.held])
    return sums


def _answer_mixed(model: SiteModel, numbers: Floats, asked: _Asked) -> Sums:
    """Return the derivatives of a model with a random intercept; `numbers` are θ and the scales."""
    if not len(model.cases):
        return _answer_with_zeros(asked)
    theta, scales = numbers.reshape(2, -1)
    derivatives = marginal(model.fit.family, model.cases, theta, scales)
    sums: Sums = [
        derivatives.gradient.tolist(),
        upper_triangle(derivatives.observed),
        upper_triangle(derivatives.expected),
    ]
    if derivatives.restriction is not None:
        sums.append(upper_triangle(derivatives.restriction))
    return _scale_to_bounds(model, sums, asked)


def _answer_visits(model: SiteModel, _numbers: Floats, _asked: _Asked) -> Sums:
    assert model.fit.visits is not None
    return [count_visits(model.fit.visits, model.cases)]


def _answer_repeated(model: SiteModel, numbers: Floats, asked: _Asked) -> Sums:
    """Return a piece of the sums at a covariance; `numbers` are that, θ, and where the piece starts."""
    if not len(model.cases):
        return _answer_with_zeros(asked)
    repeated = RepeatedCases(model.fit, model.cases, numbers)
    theta, start = repeated.rest[:-1], int(repeated.rest[-1])
    return _scale_to_bounds(model, [repeated.sums(theta)[start : start + asked[0].size].tolist()], asked)


def _answer_grid(model: SiteModel, numbers: Floats, asked: _Asked) -> Sums:
    if not len(model.cases):
        return _answer_with_zeros(asked)
    return _scale_to_bounds(model, grid_sums(model, numbers), asked)


def _answer_closing(model: SiteModel, numbers: Floats, asked: _Asked) -> Sums:
    """Return the parts at the estimate.

    `numbers` are their sizes, θ, the rows of the meat, the compared terms, and any scales of the tested ones.
    """
    if not len(model.cases):
        return _answer_with_zeros(asked)
    sizes = dict(zip(PARTS, numbers, strict=False))
    theta, rest = np.split(numbers[len(PARTS) :], [model.size])
    meat_numbers = model.size * len(model.fit.terms) if sizes["meat"] else 0
    meat_rows, rest = np.split(rest, [meat_numbers])
    # A compared term has four moments, and two numbers: its position and its standard error.
    compared_terms, scales = np.split(rest, [int(sizes["moments"]) // 2])

    sums: Sums = []
    if sizes["pearson"]:
        sums.append([model.pearson(theta)])
    if sizes["meat"]:
        derivatives = model.derivatives_at(theta)
        if model.fit.methods.cov_type == CLUSTER:  # the site is one cluster, whose score is its gradient
            scores = derivatives.gradient()[None]
        else:
            scores = model.row_scores(derivatives)
        moves = scores @ meat_rows.reshape(-1, model.size).T
        sums.append(upper_triangle(moves.T @ moves))
    if sizes["within"]:
        derivatives = model.within(theta[1:])  # the site's own intercept replaces the common one
        sums.append(derivatives.gradient().tolist())
        if sizes["within_matrix"]:
            sums.append(upper_triangle(derivatives.information()))
    if sizes["ph"]:
        gradient, information = model.with_time(theta, scales)
        sums += [gradient.tolist(), upper_triangle(information)]
    if sizes["moments"]:
        moments: list[float] = []
        for term, error in compared_terms.reshape(-1, 2):
            distance, precision = _standardise_estimate(model, theta, term, error)
            weighted_distance = precision * distance
            moments += [precision, precision * precision, weighted_distance, weighted_distance * distance]
        sums.append(moments)
    return _scale_to_bounds(model, sums, asked)


def _answer_between(model: SiteModel, numbers: Floats, asked: _Asked) -> Sums:
    """Return the weights of a random-effects estimate times 1 + tau², and those times the site's estimate.

    `numbers` are the answer's size, θ, and each term's position, standard error and tau².
    """
    theta, compared_terms = np.split(numbers[1:], [model.size])
    totals: list[float] = []
    for term, error, tau2 in compared_terms.reshape(-1, 3):
        totals += _weigh_estimate(*_standardise_estimate(model, theta, term, error), tau2)
    return _scale_to_bounds(model, [totals], asked)


def _weigh_estimate(distance: float, precision: float, tau2: float) -> tuple[float, float]:
    weight = precision * (1 + tau2) / (1 + precision * tau2)
    return weight, weight * distance


def _answer_scores(model: SiteModel, numbers: Floats, asked: _Asked) -> Sums:
    """Return the four moments of the site's Newton step in each term, and a fifth of its own variance.

    `numbers` are the answer's size, θ, and each term's position, standard error and unit of information.
    """
    theta, compared_terms = np.split(numbers[1:], [model.size])
    steps = steps_from(model, theta)
    moments: list[float] = []
    for term, error, unit in compared_terms.reshape(-1, 3):
        step = steps.get(int(term), NO_STEP)
        distance, precision = step.length / error, step.information * unit
        weighted_distance = precision * distance
        moments += [precision, precision * precision, weighted_distance, weighted_distance * distance]
        moments.append(precision * precision * step.variance / (error * error))
    return _scale_to_bounds(model, [moments], asked)


def _answer_between_scores(model: SiteModel, numbers: Floats, asked: _Asked) -> Sums:
    """Return the sums of `between` for the site's Newton steps; each term's unit follows its tau²."""
    theta, compared_terms = np.split(numbers[1:], [model.size])
    steps = steps_from(model, theta)
    totals: list[float] = []
    for term, error, tau2, unit in compared_terms.reshape(-1, 4):
        step = steps.get(int(term), NO_STEP)
        totals += _weigh_estimate(step.length / error, step.information * unit, tau2)
    return _scale_to_bounds(model, [totals], asked)


def _answer_constant(model: SiteModel, terms: Floats, _asked: _Asked) -> Sums:
    """Return 1 for each of these terms that varies here, and then the sum of each and of its square."""
    z = model.cases.design.z[:, terms.astype(np.intp)]
    varies = (z != z[:1]).any(axis=0)
    return [
        varies.astype(int).tolist(),
        np.column_stack([z.sum(axis=0), (z * z).sum(axis=0)]).ravel().tolist(),
    ]


def _standardise_estimate(model: SiteModel, theta: Floats, term: float, error: float) -> tuple[float, float]:
    """Return the distance of the site's estimate from the common one, and its precision.

    The unit is the common estimate's standard `error`. Both are 0 if the site has no estimate.
    """
    if len(model.cases) <= 1 or int(term) not in model.estimates:
        return 0.0, 0.0
    estimate, variance = model.estimates[int(term)]
    common_estimate = theta[model.nuisance + int(term)]
    return (estimate - common_estimate) / error, error * error / variance


def _answer_pull(model: SiteModel, numbers: Floats, _asked: _Asked) -> Sums:
    """Return the site's pull on each slope; `numbers` are θ, and then a row of the inverse for each slope."""
    gradient_at = model.gradient
    if model.fit.visits is not None:  # the numbers begin with the covariance
        repeated = RepeatedCases(model.fit, model.cases, numbers)
        gradient_at, numbers = repeated.gradient, repeated.rest
    theta, *inverse_rows = numbers.reshape(-1, model.size)
    inverse = np.reshape(inverse_rows, (-1, model.size))
    gradient = gradient_at(theta) if len(model.cases) else 0 * theta
    return [(inverse @ gradient).tolist()]


def _scale_to_bounds(model: SiteModel, sums: Sums, asked: _Asked) -> Sums:
    """Return the sums, all divided by one factor if any is too long, and then a count that is 1 if so."""
    rows = max(1, len(model.cases))
    shares_of_bounds = [
        np.linalg.norm(vector) / (_USABLE_SHARE * quantity.bound * rows)
        for vector, quantity in zip(sums, asked, strict=False)
    ]
    excess = float(np.max(shares_of_bounds))
    if excess <= 1:
        return [*sums, [0]]
    if not np.isfinite(excess):  # no factor makes such sums finite
        return [*([0.0] * len(vector) for vector in sums), [1]]
    return [*([value / excess for value in vector] for vector in sums), [1]]


def _answer_with_zeros(asked: _Asked) -> Sums:
    return [[0] * quantity.size for quantity in asked]


FIT_STEPS: Final[Mapping[str, Callable[[SiteModel, Floats, _Asked], Sums]]] = {
    "ranges": _answer_ranges,
    "first": _answer_first,
    "guards": _answer_guards,
    "products": _answer_products,
    "start": _answer_start,
    "hazard": _answer_hazard,
    "gradient": _answer_gradient,
    "matrix": _answer_matrix,
    "mixed": _answer_mixed,
    "visits": _answer_visits,
    "repeated": _answer_repeated,
    "closing": _answer_closing,
    "grid": _answer_grid,
    "between": _answer_between,
    "scores": _answer_scores,
    "between-scores": _answer_between_scores,
    "constant": _answer_constant,
    "cross": cross_sums,
    "patients": patient_sums,
    "leverage": leverage_sums,
    "pull": _answer_pull,
}


def is_fit_step(ask: Ask) -> bool:
    """Return whether an ask is a step of a model's fit, or of that of its propensity model."""
    return ask.step.removeprefix(PROPENSITY) in FIT_STEPS


def answer_fit_step(ask: Ask, model: SiteModel, numbers: Iterable[int]) -> Sums:
    """Return the sums of such a step; `numbers` are those of the ask that do not define the model."""
    compute_sums = FIT_STEPS[ask.step.removeprefix(PROPENSITY)]
    with np.errstate(all="ignore"):  # far from any fit; what is not finite is held or refused
        return compute_sums(model, read_reals(numbers), ask.quantities)


def read_ranges(fit: Regression, numbers: Iterator[int]) -> list[int]:
    """Take the ends of the narrowed ranges from an ask's numbers; before they are known, it has none left."""
    return list(islice(numbers, 2 * len(narrowable_terms(fit))))


def read_reals(numbers: Iterable[int]) -> Floats:
    """Return the real numbers for which an ask has fixed-point integers."""
    return np.array([number / (1 << UNIT_BITS) for number in numbers])
