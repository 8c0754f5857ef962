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
from ledgerfed.tasks.statistics.site_sums.counts import Sums, triangle
from ledgerfed.tasks.statistics.site_sums.cross_answers import cross_sums, patient_sums, value_sums
from ledgerfed.tasks.statistics.site_sums.leverage import leverage_sums
from ledgerfed.tasks.statistics.site_sums.likelihoods import LinearPredictor, is_idle, products
from ledgerfed.tasks.statistics.site_sums.narrowed_design import count_in_bins
from ledgerfed.tasks.statistics.site_sums.random_intercepts import marginal
from ledgerfed.tasks.statistics.site_sums.site_model import SiteModel

_Asked = Sequence[Quantity]


def _guards(model: SiteModel, numbers: Floats, asked: _Asked) -> Sums:
    del numbers, asked
    design = model.cases.design
    return [design.guarded, [len(design.z), design.left_out]]


def _ranges(model: SiteModel, numbers: Floats, asked: _Asked) -> Sums:
    del numbers, asked
    return [count_in_bins(model.fit, model.cases)]


def _first(model: SiteModel, numbers: Floats, asked: _Asked) -> Sums:
    fit, cases, design = model.fit, model.cases, model.cases.design
    matrix = (_matrix if starts_at_zero(fit) else _products)(model, numbers, asked[:3])
    idle = len(cases) * (fit.methods.site_effects == FIXED and is_idle(fit.family, design.y))
    estimating = [int(len(cases) > 1 and term in model.estimates) for term in fit.methods.heterogeneity]
    patients = [len(cases.one_of_each_patient())] if fit.methods.by_patient else []
    sums: Sums = [
        *matrix,
        [*design.guarded, *patients, len(cases), design.left_out],
        [int(len(cases) > 0), idle, cases.capped, *estimating],
        [cases.weights.sum(), float(cases.weights @ _outcome(model))],
        *([] if cases.treatment is None else [_balance(cases.treatment, cases.weights)]),
    ]
    return [*sums, *value_sums(model)] if len(asked) > len(sums) else sums


def _balance(treatment: Cases, weights: Floats) -> list[float]:
    """Return for the controls and the treated: rows, weight, and the sums of z, z² and weighted z."""
    z = treatment.design.z[:, 1:]
    columns = np.column_stack([np.ones(len(z)), weights, z, z * z, z * weights[:, None]])
    return [total for arm in (0, 1) for total in columns[treatment.design.y == arm].sum(axis=0).tolist()]


def _outcome(model: SiteModel) -> Floats:
    y = model.cases.design.y
    return y / model.fit.outcome.ceiling if model.fit.family == POISSON else y


def _products(model: SiteModel, numbers: Floats, asked: _Asked) -> Sums:
    del numbers, asked
    both, weights, centre = (model.cases.design.z, _outcome(model)[:, None]), model.cases.weights, None
    if not model.fit.has_intercept and len(weights):
        centre = np.concatenate([weights @ one for one in both]) / weights.sum()
    return [triangle(products(both, weights, centre))]


def _start(model: SiteModel, numbers: Floats, asked: _Asked) -> Sums:
    """Return the first step of IRLS, from the means y + c, or a binary (y + 1/2) / 2; `numbers` is c."""
    del asked
    z, y, weights = model.cases.design.z, model.cases.design.y, model.cases.weights
    if model.fit.family == BINOMIAL:
        mean, variance, predictor = (y + 0.5) / 2, np.full(len(y), 3 / 16), (2 * y - 1) * np.log(3)
    else:
        mean = variance = y + numbers[0]
        predictor = np.log(np.where(mean > 0, mean, 1))
    working = variance * (predictor - model.cases.offset) + y - mean
    return [(z.T @ (weights * working)).tolist(), triangle(products([z], weights * variance))]


def _hazard(model: SiteModel, numbers: Floats, asked: _Asked) -> Sums:
    del numbers, asked
    return [model.exposures.weighted().ravel().tolist()]


def _gradient(model: SiteModel, theta: Floats, asked: _Asked) -> Sums:
    sums: Sums = [model.at(theta).gradient().tolist()]
    return _bounded(model, sums, asked)[:1] if model.fit.methods.baseline == COMMON else sums


def _matrix(model: SiteModel, theta: Floats, asked: _Asked) -> Sums:
    found = model.at(theta)
    sums: Sums = [found.gradient().tolist(), triangle(found.information())]
    if model.fit.methods.baseline == COMMON:
        return _bounded(model, sums, asked)
    if model.fit.family == COX:
        sums.append([int(model.cases.design.y.sum())])
    if model.fit.family == POISSON and model.fit.has_intercept and isinstance(found, LinearPredictor):
        sums.append([found.held])
    return sums


def _mixed(model: SiteModel, numbers: Floats, asked: _Asked) -> Sums:
    """Return the derivatives of a model with a random intercept; `numbers` are θ and the scales."""
    if not len(model.cases):
        return _nothing(asked)
    found = marginal(model.fit.family, model.cases, *numbers.reshape(2, -1))
    matrices = (one for one in (found.observed, found.expected, found.restriction) if one is not None)
    return _bounded(model, [found.gradient.tolist(), *map(triangle, matrices)], asked)


def _closing(model: SiteModel, numbers: Floats, asked: _Asked) -> Sums:
    """Return the parts at the estimate.

    `numbers` are their sizes, θ, the rows of the meat, the compared terms, and any scales of the tested ones.
    """
    if not len(model.cases):
        return _nothing(asked)
    sizes = dict(zip(PARTS, numbers, strict=False))
    theta, rest = np.split(numbers[len(PARTS) :], [model.size])
    rows, rest = np.split(rest, [model.size * len(model.fit.terms) * bool(sizes["meat"])])
    terms, scales = np.split(rest, [int(sizes["moments"]) // 2])
    sums: Sums = [[model.pearson(theta)]] if sizes["pearson"] else []
    if sizes["meat"]:
        is_by_member, derivatives = model.fit.methods.cov_type == CLUSTER, model.at(theta)
        scores = derivatives.gradient()[None] if is_by_member else model.row_scores(derivatives)
        moves = scores @ rows.reshape(-1, model.size).T
        sums.append(triangle(moves.T @ moves))
    if sizes["within"]:
        derivatives = model.within(theta[1:])
        sums.append(derivatives.gradient().tolist())
        if sizes["within_matrix"]:
            sums.append(triangle(derivatives.information()))
    if sizes["ph"]:
        gradient, information = model.with_time(theta, scales)
        sums += [gradient.tolist(), triangle(information)]
    if sizes["moments"]:
        own = (_own_estimate(model, theta, *term) for term in terms.reshape(-1, 2))
        sums.append([moment for b, v in own for moment in (v, v * v, v * b, v * b * b)])
    return _bounded(model, sums, asked)


def _between(model: SiteModel, numbers: Floats, asked: _Asked) -> Sums:
    """Return the weights of a random-effects estimate times 1 + tau², and those times the own one."""
    theta, terms = np.split(numbers[1:], [model.size])
    found: list[float] = []
    for term, error, tau2 in terms.reshape(-1, 3):
        b, v = _own_estimate(model, theta, term, error)
        found += [v * (1 + tau2) / (1 + v * tau2) * factor for factor in (1, b)]
    return _bounded(model, [found], asked)


def _own_estimate(model: SiteModel, theta: Floats, term: float, error: float) -> tuple[float, float]:
    """Return its distance from the common estimate and its precision, in that one's standard `error`."""
    if len(model.cases) <= 1 or int(term) not in model.estimates:
        return 0.0, 0.0
    estimate, variance = model.estimates[int(term)]
    return (estimate - theta[model.nuisance + int(term)]) / error, error * error / variance


def _pull(model: SiteModel, numbers: Floats, asked: _Asked) -> Sums:
    """Return the site's pull on each slope; `numbers` are θ, and then a row of the inverse for each slope."""
    del asked
    theta, *inverse = numbers.reshape(-1, model.size)
    return [
        (
            np.reshape(inverse, (-1, model.size)) @ (model.gradient(theta) if len(model.cases) else 0 * theta)
        ).tolist()
    ]


def _bounded(model: SiteModel, sums: Sums, asked: _Asked) -> Sums:
    rooms = (0.99 * quantity.bound * max(1, len(model.cases)) for quantity in asked)
    excess = float(np.max([np.linalg.norm(one) / room for one, room in zip(sums, rooms, strict=False)]))
    if excess <= 1:
        return [*sums, [0]]
    return [*([value / excess if np.isfinite(excess) else 0.0 for value in one] for one in sums), [1]]


def _nothing(asked: _Asked) -> Sums:
    return [[0] * quantity.size for quantity in asked]


FIT_STEPS: Final[Mapping[str, Callable[[SiteModel, Floats, _Asked], Sums]]] = {
    "ranges": _ranges,
    "first": _first,
    "guards": _guards,
    "products": _products,
    "start": _start,
    "hazard": _hazard,
    "gradient": _gradient,
    "matrix": _matrix,
    "mixed": _mixed,
    "closing": _closing,
    "between": _between,
    "cross": cross_sums,
    "patients": patient_sums,
    "leverage": leverage_sums,
    "pull": _pull,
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
