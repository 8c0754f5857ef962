"""A site's answers to the questions of a statistics plan: plain sums over its rows.

`training.answers` turns them into the integers of a sum. The questions follow from certified totals
(`consensus.totals.statistics`), and their real numbers are integers at the scale 2^64.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

import numpy as np

from ledgerfed.consensus.totals.quantities import UNIT_BITS
from ledgerfed.consensus.totals.statistics.newton import HELD_AT
from ledgerfed.data.series.arrays import Floats
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.analysis_plan import (
    BINOMIAL,
    COX,
    POISSON,
    AnalysisPlan,
    Curves,
    Describe,
    Regression,
)
from ledgerfed.protocol.totals import Ask, Progress
from ledgerfed.tasks.statistics import likelihoods
from ledgerfed.tasks.statistics.counts import Sums, cell_sizes, event_windows, life_table, table_one
from ledgerfed.tasks.statistics.design import Design, design_of, model_of
from ledgerfed.tasks.statistics.planning import require_derivable
from ledgerfed.tasks.statistics.rows import Rows


class SiteAnswers:
    """The `Answers` of one site; `secret` keys its salt and its flags.

    Raises:
        InvalidValueError: the plan's terms or guards do not follow from its formulas.
    """

    def __init__(self, plan: AnalysisPlan, rows: Rows, secret: bytes) -> None:
        require_derivable(plan)
        self.secret, self.digest = secret, rows.digest
        self._plan, self._rows = plan, rows
        self._designs: dict[int, Design] = {}

    def answer(self, ask: Ask, progress: Progress | None = None, /) -> Sums:
        """Return the sums for each quantity of an ask; InvalidValueError: its analysis has no such step."""
        del progress  # an ask has all that its answer depends on
        plan, rows, numbers = self._plan, self._rows, [*map(int, ask.numbers)]
        match plan.analyses[ask.analysis], ask.step:
            case Describe() as table, "cells":
                return cell_sizes(plan, table, rows)
            case Describe() as table, "counts":
                return table_one(plan, table, rows, numbers)
            case Curves() as curves, "windows":
                return event_windows(plan, curves, rows)
            case Curves() as curves, "life":
                return life_table(plan, curves, rows, numbers)
            case Regression() as fit, step if step in _FIT_STEPS:
                reals = np.array([number / (1 << UNIT_BITS) for number in numbers])
                return _FIT_STEPS[step](fit, self._design(ask.analysis, fit), reals)
        name = plan.analyses[ask.analysis].name
        raise InvalidValueError(f"the analysis {name!r} has no step {ask.step!r}; upgrade ledgerfed")

    def pull(self, index: int, table: Mapping[str, Any]) -> Floats:
        """Return how far the site pulls each slope of a fit that stands, in standard errors; nobody asks."""
        (found,) = self.answer(Ask(index, "pull", (), tuple(table["influence"])))
        return np.array(found)

    def _design(self, index: int, fit: Regression) -> Design:
        if index not in self._designs:
            codebook = {variable.name: variable for variable in self._plan.variables}
            described = self._plan.describe if self._plan.has_flags else None
            model = model_of(fit.formula, fit.family, fit.event, codebook=codebook, described=described)
            self._designs[index] = design_of(model, self._rows, codebook)
        return self._designs[index]


def _guards(fit: Regression, design: Design, numbers: Floats) -> Sums:
    del fit, numbers
    return [design.guarded, [len(design.z), design.left_out]]


def _first(fit: Regression, design: Design, numbers: Floats) -> Sums:
    matrix = (_matrix if fit.family == COX else _products)(fit, design, numbers)
    return [*matrix, [*design.guarded, len(design.z), design.left_out]]


def _products(fit: Regression, design: Design, numbers: Floats) -> Sums:
    del numbers
    y = design.y / fit.outcome.ceiling if fit.family == POISSON else design.y
    both = np.column_stack([design.z, y])
    return [_triangle(both.T @ both)]


def _start(fit: Regression, design: Design, numbers: Floats) -> Sums:
    """Return a Poisson fit's first step of IRLS, from the means y + c; `numbers` is c."""
    del fit
    z, mean = design.z, design.y + numbers[0]
    working = mean * np.log(np.where(mean > 0, mean, 1)) - numbers[0]
    return [(z.T @ working).tolist(), _triangle((z.T * mean) @ z)]


def _gradient(fit: Regression, design: Design, theta: Floats) -> Sums:
    return [_derivatives(fit, design, theta).gradient().tolist()]


def _matrix(fit: Regression, design: Design, theta: Floats) -> Sums:
    found = _derivatives(fit, design, theta)
    sums: Sums = [found.gradient().tolist(), _triangle(found.information())]
    if fit.family == COX:
        sums.append([int(design.y.sum())])
    if fit.family == POISSON:
        sums.append([found.held])
    return sums


def _pull(fit: Regression, design: Design, numbers: Floats) -> Sums:
    """Return the site's pull on each slope; `numbers` are θ, and then a row of the inverse for each slope."""
    theta, *inverse = numbers.reshape(-1, len(fit.terms))
    return [(np.array(inverse) @ _derivatives(fit, design, theta).gradient()).tolist()]


_FIT_STEPS: Final = {
    "first": _first,
    "guards": _guards,
    "products": _products,
    "start": _start,
    "gradient": _gradient,
    "matrix": _matrix,
    "pull": _pull,
}


def _derivatives(fit: Regression, design: Design, theta: Floats) -> likelihoods.Derivatives:
    if fit.family == COX:
        return likelihoods.cox(design.z, design.outcome, design.y, theta)
    if fit.family == POISSON:
        largest = HELD_AT * fit.outcome.ceiling
        return likelihoods.poisson(design.z, design.y, theta, largest_mean=largest)
    family = likelihoods.binomial if fit.family == BINOMIAL else likelihoods.gaussian
    return family(design.z, design.y, theta)


def _triangle(matrix: Floats) -> Sequence[float]:
    upper: list[float] = matrix[np.triu_indices(len(matrix))].tolist()
    return upper
