"""A site's answers to the questions of a statistics plan: plain sums over its rows.

`training.answers` turns them into the integers of a sum. The questions follow from certified totals
(`consensus.totals.statistics`), and their real numbers are integers at the scale 2^64.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import cache, cached_property
from itertools import islice
from typing import Any

import numpy as np

from ledgerfed.consensus.totals.quantities import UNIT_BITS
from ledgerfed.consensus.totals.statistics.fits import PROPENSITY
from ledgerfed.consensus.totals.statistics.life_tables import blocks_with_events, cells_from_numbers
from ledgerfed.consensus.totals.statistics.narrowing import narrowable_terms
from ledgerfed.data.series.arrays import Floats
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan, Curves, Describe, Regression
from ledgerfed.protocol.statistics.fit_methods import COMMON
from ledgerfed.protocol.statistics.validation import Validation
from ledgerfed.protocol.totals import Ask, Progress
from ledgerfed.tasks.statistics.plans.planning import require_derivable
from ledgerfed.tasks.statistics.rows import Rows
from ledgerfed.tasks.statistics.site_sums.cases import Cases, cases_of
from ledgerfed.tasks.statistics.site_sums.common_baseline import PooledTimes
from ledgerfed.tasks.statistics.site_sums.counts import (
    Sums,
    cell_sizes,
    grouped,
    part_counts,
    table_one,
    value_counts,
)
from ledgerfed.tasks.statistics.site_sums.curve_answers import CurveRows
from ledgerfed.tasks.statistics.site_sums.fit_answers import FIT_STEPS
from ledgerfed.tasks.statistics.site_sums.follow_up import FollowUp, event_windows, merged_life_table
from ledgerfed.tasks.statistics.site_sums.named_answers import fill_slots, regression_estimates
from ledgerfed.tasks.statistics.site_sums.site_model import SiteModel
from ledgerfed.tasks.statistics.site_sums.validation_answers import ValidationAnswers
from ledgerfed.tasks.statistics.subsets import passing


class SiteAnswers:
    """The `Answers` of one site; `secret` keys its salt and its flags.

    Raises:
        InvalidValueError: the plan's terms or guards do not follow from its formulas.
    """

    def __init__(self, plan: AnalysisPlan, rows: Rows, secret: bytes) -> None:
        require_derivable(plan)
        self.secret = secret
        self.released_digest = cache(rows.released_digest)
        self._plan, self._rows = plan, rows
        self._cases: dict[int, Cases] = {}
        self._models: dict[int, tuple[object, SiteModel]] = {}
        self._validations: dict[str, ValidationAnswers] = {}

    @cached_property
    def digest(self) -> bytes:
        """The checksum of the rows."""
        return self._rows.digest

    @property
    def notes(self) -> tuple[str, ...]:
        """How the rows were read."""
        return self._rows.notes

    def validation_answers(self, validation: Validation) -> ValidationAnswers:
        """Return the site's part in one of the plan's validations."""
        if validation.name not in self._validations:
            rows, _ = passing(self._rows, validation.subset, self._plan)
            self._validations[validation.name] = ValidationAnswers(self._plan, validation, rows)
        return self._validations[validation.name]

    def answer(self, ask: Ask, progress: Progress | None = None, /) -> Sums:
        """Return the sums for each quantity of an ask; InvalidValueError: its analysis has no such step."""
        del progress  # an ask has all that its answer depends on
        plan, analysis, numbers = self._plan, self._plan.analyses[ask.analysis], [*map(int, ask.numbers)]
        if isinstance(analysis, Curves | Regression) and ask.step.removeprefix(PROPENSITY) in FIT_STEPS:
            rest = iter(numbers)
            model = self._model(ask, analysis, rest)
            with np.errstate(all="ignore"):  # far from any fit; what is not finite is held or refused
                return FIT_STEPS[ask.step.removeprefix(PROPENSITY)](model, _reals(rest), ask.quantities)
        rows, removed = passing(self._rows, analysis.subset, plan)
        match analysis, ask.step:
            case _, "filters":
                return [removed]
            case Describe() as table, "cells":
                return cell_sizes(plan, table, rows)
            case Describe() as table, "counts":
                return table_one(plan, table, rows, numbers)
            case Describe() as table, "values":
                return value_counts(plan, table, rows, numbers)
            case Describe() as table, "parts":
                return part_counts(plan, table, rows, numbers)
            case Curves() as curves, "windows":
                return event_windows(self.curve_rows(curves).followed, curves)
            case Curves() as curves, "life" if not plan.rule_set.has_fine_time_bins:
                own = self.curve_rows(curves)
                return [*merged_life_table(own.followed, curves, numbers), [own.left_out]]
            case Curves() as curves, "life":
                return self.curve_rows(curves).life(numbers)
            case Curves() as curves, "split":
                return [self.curve_rows(curves).followed.fates(numbers)]
            case Curves() as curves, "fates":
                return self.curve_rows(curves).fates(iter(numbers))
            case Validation() as validation, "validate" | "sites":
                return self.validation_answers(validation).answer(ask)
            case Regression() as fit, "sites":
                rest = iter(numbers)
                model = self._model(ask, fit, rest)
                with np.errstate(all="ignore"):  # an own fit may have no finite estimate
                    return fill_slots(regression_estimates(plan, model, _reals(rest)), ask.quantities)
            case Regression() as fit, "life" | "split":
                return [FollowUp.of_cases(plan, fit, self.cases(ask.analysis, fit)).fates(numbers)]
        raise InvalidValueError(f"the analysis {analysis.name!r} has no step {ask.step!r}; upgrade ledgerfed")

    def pull(self, index: int, table: Mapping[str, Any]) -> Floats:
        """Return how far the site pulls each slope of a fit that stands, in standard errors; nobody asks."""
        (found,) = self.answer(Ask(index, "pull", (), tuple(table["influence"])))
        return np.array(found)

    def described_rows(self, table: Describe) -> Rows:
        """Return the site's rows in a Table 1."""
        return grouped(passing(self._rows, table.subset, self._plan)[0], table.by)[0]

    def curve_rows(self, curves: Curves) -> CurveRows:
        """Return the site's rows in some curves."""
        return CurveRows.of(self._plan, curves, self._rows)

    def cases(self, index: int, fit: Regression) -> Cases:
        """Return the site's cases of the regression that is the analysis `index`."""
        if index not in self._cases:
            self._cases[index] = cases_of(self._plan, fit, self._rows)
        return self._cases[index]

    def _model(self, ask: Ask, fit: Curves | Regression, numbers: Iterator[int]) -> SiteModel:
        """Return the model of an ask, and take propensity, life table and ranges from its numbers."""
        if isinstance(fit, Curves):
            if fit.propensity is None:
                raise InvalidValueError(
                    f"the analysis {fit.name!r} has no step {ask.step!r}; upgrade ledgerfed"
                )
            return SiteModel(
                fit.propensity, self.curve_rows(fit).treatment, ranges=_ranges(fit.propensity, numbers)
            )
        cases = self.cases(ask.analysis, fit)
        if ask.step.startswith(PROPENSITY) and fit.propensity is not None and cases.treatment is not None:
            return SiteModel(fit.propensity, cases.treatment, ranges=_ranges(fit.propensity, numbers))
        theta = [*islice(numbers, 0 if fit.propensity is None else len(fit.propensity.terms))]
        cells = cells_from_numbers(numbers, self._plan.baselines(fit)) if fit.methods.needs_life_table else []
        blocks = blocks_with_events(cells)
        hazard = [*islice(numbers, 2 * blocks * (fit.methods.baseline == COMMON and fit.is_weighted))]
        ranges = _ranges(fit, numbers)
        if self._models.get(ask.analysis, (None,))[0] != (theta, cells, hazard, ranges):
            weighted = cases.weighted(_reals(iter(theta)), fit.methods.estimand) if theta else cases
            model = SiteModel(fit, weighted, PooledTimes(cells, hazard) if cells else None, ranges)
            self._models[ask.analysis] = (theta, cells, hazard, ranges), model
        return self._models[ask.analysis][1]


def _ranges(fit: Regression, numbers: Iterator[int]) -> list[int]:
    """Return the ends of the narrowed ranges; an ask before they are known has no numbers left."""
    return [*islice(numbers, 2 * len(narrowable_terms(fit)))]


def _reals(numbers: Iterator[int]) -> Floats:
    return np.array([number / (1 << UNIT_BITS) for number in numbers])
