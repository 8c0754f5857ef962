"""The differences between a model's groups, and their adjusted means, as R's emmeans gives them.

Rules:
1. a group's mean is the model's prediction with each number at its mean, averaged alike over the levels of
   every other category that have rows. The table's `grid` has these means, and that of the sites' own
   intercepts (`consensus.totals.statistics.grid`);
2. each group is compared with each earlier one, on the scale of the coefficients. No p-value is adjusted;
3. a figure that needs an empty cell, or a term without an estimate, is blank. A term that is aliased for
   another reason also blanks all means, and the differences of its column, since other terms stand in for it;
4. a release blanks what needs a redacted term, and then all means. It does not tell empty from small levels.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import combinations
from math import exp, isnan, nan, sqrt
from typing import Final

import numpy as np

from ledgerfed.consensus.totals.statistics.newton import ALIASED, REFERENCE
from ledgerfed.display.notes import routine
from ledgerfed.display.wording import column_name, compose
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.statistics.analysis_plan import (
    BINOMIAL,
    COX,
    MAX_GROUPS,
    MILLION,
    POISSON,
    AnalysisPlan,
    Regression,
)
from ledgerfed.protocol.statistics.fit_methods import FIXED, Category, Contrasts
from ledgerfed.results.statistics.estimable import empty_cells, filled_levels, reasons, reference_in
from ledgerfed.results.statistics.fits import RATIOS
from ledgerfed.results.statistics.freedom import Freedom, Numbers, matrix_of, run_test
from ledgerfed.results.statistics.parts import Part
from ledgerfed.results.statistics.visits import in_time_order
from ledgerfed.results.statistics.words import Row, Table

CONTRASTS: Final = "contrasts"
ADJUSTED_MEANS: Final = "adjusted_means"
_OF_DIFFERENCES: Final = ("estimate", "se", "df", "p", "lower", "upper")
_OF_RATIOS: Final = ("ratio", "ratio_lower", "ratio_upper")
_OF_MEANS: Final = ("mean", "se", "df", "lower", "upper")
_LARGEST_EXPONENT: Final = 700.0
"""`exp` overflows a float a little above 709."""


def levels_of(fit: Regression, column: str) -> tuple[str, ...] | None:
    """Return the groups of a category, the reference first, or of a number from 0 to 1; else None."""
    for category in fit.categories:
        if category.column == column:
            return category.levels
    return None if _position_of_binary(fit, column) is None else ("0", "1")


def require_comparable(fit: Regression, wanted: Contrasts) -> None:
    """Raise InvalidValueError unless a model has these columns as groups."""
    for column in (wanted.column, wanted.by):
        if column is not None and levels_of(fit, column) is None:
            raise InvalidValueError(
                f"{column!r:.80} is no category of the formula {fit.formula!r}; name one that is, and write "
                "a column of numbers as in C(arm)"
            )
    if wanted.column == wanted.by:
        raise InvalidValueError(f"{wanted.by!r} is both compared and given as by; leave by out")
    groups = len(levels_of(fit, wanted.column) or ())
    if groups > MAX_GROUPS:
        raise InvalidValueError(f"{wanted.column!r} has {groups} levels; compare at most {MAX_GROUPS} groups")


def parts(
    fit: Regression, table: Table, wanted: Contrasts | None, *, is_redacting: bool = False
) -> Iterator[Part]:
    """Yield the table of the differences, and that of the means unless the model has none."""
    if wanted is None:
        return
    model = _Model(fit, table, wanted.column, is_redacting=is_redacting)
    groups = levels_of(fit, wanted.column) or ()
    differences: list[Row] = []
    means: list[Row] = []
    levels: Sequence[str | None] = [None] if wanted.by is None else levels_of(fit, wanted.by) or ()
    if fit.visits is not None and wanted.by == fit.visits.column:
        levels = [level for level in in_time_order(fit.visits.levels) if level in levels]
    for level in levels:
        at = {} if wanted.by is None or level is None else {wanted.by: level}
        weights, mean_of = {}, {}
        for group in groups:
            chosen = at | {wanted.column: group}
            own, gaps = model.weights_at(chosen), model.columns_of_gaps(chosen)
            mean_of[group] = model.mean(None if gaps else own)
            weights[group] = None if wanted.column in gaps else own  # other gaps cancel in a difference
        means += ((level, group, *mean_of[group]) for group in groups)
        for reference, group in combinations(groups, 2):
            figures = model.difference(weights[group], weights[reference])
            differences.append((level, group, reference, *figures, mean_of[group][0], mean_of[reference][0]))

    by = "" if wanted.by is None else compose(", by {}", column_name(wanted.by))
    of_ratios = _OF_RATIOS if fit.family in RATIOS else ()
    header = ("level", "group", "reference", *_OF_DIFFERENCES, *of_ratios, "mean", "reference_mean")
    title = compose("Differences between the groups of {}{}", column_name(wanted.column), by)
    yield Part(CONTRASTS, title, header, tuple(differences))
    if why_no_means(fit, table) is None:
        title = compose("Adjusted means in the groups of {}{}", column_name(wanted.column), by)
        yield Part(ADJUSTED_MEANS, title, ("level", "group", *_OF_MEANS), tuple(means))


def why_no_means(fit: Regression, table: Table) -> str | None:
    """Return why a model has no adjusted means; None if it has them."""
    if fit.family == COX:
        return "a Cox model has no intercept"
    if "grid" not in table:
        return 'its plan did not ask for them, as contrasts = "arm" does'
    if not fit.has_intercept and "level" not in table["grid"]:
        return "not every site's own intercept has an estimate, which takes more patients or events"
    return None


def notes(fit: Regression, table: Table, plan: AnalysisPlan) -> Iterator[str]:
    """Yield how to read a plan's contrasts, and how their means were averaged or why there are none."""
    if fit.contrasts is None:
        if fit.visits is not None:
            yield "no groups are compared; name a category as `contrasts`; write a number as C(arm)"
        return
    column, by = fit.contrasts.column, fit.contrasts.by
    if by is not None and _terms_of(fit, column) & _terms_of(fit, by):
        template = "a coefficient of {} alone holds only at the reference level of {}; read the differences"
        yield compose(template, column_name(column), column_name(by))
    if fit.family == COX:
        return
    if why := why_no_means(fit, table):
        yield f"there are no adjusted means, since {why}"
        return
    words = "adjusted means hold numbers at their means, and weigh 0 and 1 and other levels alike"
    if fit.methods.site_effects == FIXED:
        is_few = table["members"] < plan.min_sites
        words += "; so few sites weigh by their size" if is_few else ", and so the sites"
    yield routine(words)


def _position_of_binary(fit: Regression, column: str) -> int | None:
    spellings = column, f'Q("{column}")', f"Q('{column}')"
    for position, term in enumerate(fit.terms):
        if term.name in spellings and not term.is_indicator and (term.low, term.high) == (0, MILLION):
            return position
    return None


def _products_of(fit: Regression, position: int) -> set[int]:
    """Return the terms that have a numeric term as a factor, with that term itself."""
    factor = f":{fit.terms[position].name}:"
    return {at for at, term in enumerate(fit.terms) if factor in f":{term.name}:"}


def _terms_of(fit: Regression, column: str) -> set[int]:
    if (position := _position_of_binary(fit, column)) is not None:
        return _products_of(fit, position)
    own = (category.terms for category in fit.categories if category.column == column)
    return {term for levels in own for terms in levels for term in terms}


@dataclass(frozen=True, slots=True)
class _Level:
    """The sites' mean linear predictor `value` at the `centre` [terms], and its `spreads` [any, 1+terms]."""

    value: float
    centre: Numbers
    spreads: Numbers


class _Model:
    """A fit's figures for the groups of a `column`. Weights are those of its coefficients, or None."""

    def __init__(self, fit: Regression, table: Table, column: str, *, is_redacting: bool) -> None:
        self._fit, self._table, self._is_redacting = fit, table, is_redacting
        self._params = np.array(table["params"], float)
        self._covariance = matrix_of(table["covariance"])
        self._freedom = None if fit.visits is None else Freedom(table)

        grid, why = table.get("grid", {}), reasons(table)
        numeric = [position for position, term in enumerate(fit.terms) if not term.is_indicator]
        self._values = dict(zip(numeric, map(float, grid.get("values", [nan] * len(numeric))), strict=True))
        self._level = _Level(0.0, 0 * self._params, np.zeros((1, 1 + len(fit.terms))))
        if "level" in grid:
            self._level = _Level(
                float(grid["level"]), np.array(grid["centre"], float), np.array(grid["spreads"], float)
            )

        # A term that is dropped for an empty reference or cell has the coefficient 0, and hides nothing.
        self._empty_cells, harmless = ([], set()) if is_redacting else empty_cells(fit, table)
        harmless |= {term for term, reason in why.items() if reason == REFERENCE}
        blank = {*why, *table.get("blank", ())} - harmless
        self._blank = sorted(blank - {0} if fit.has_intercept else blank)
        aliased = [term for term in blank if why.get(term) == ALIASED]
        self._has_means = (
            why_no_means(fit, table) is None and not aliased and not (is_redacting and self._blank)
        )
        self._has_differences = _terms_of(fit, column).isdisjoint(aliased)

    def columns_of_gaps(self, chosen: Mapping[str, str]) -> set[str]:
        """Return the columns of the empty cells over which the prediction at these levels would average."""
        touched = (
            cell
            for cell in self._empty_cells
            if all(chosen.get(name, cell[name]) == cell[name] for name in cell)
        )
        return {column for cell in touched for column in cell}

    def weights_at(self, chosen: Mapping[str, str]) -> Numbers | None:
        """Return the weights of the prediction at a level of some columns; None if one has no row."""
        fit, weights = self._fit, np.ones(len(self._params))
        for category in fit.categories:
            levels = self._filled_levels(category)
            if category.column in chosen:
                if chosen[category.column] not in levels:
                    return None
                levels = [chosen[category.column]]
            for level, terms in zip(category.levels[1:], category.terms, strict=True):
                weights[[*terms]] *= (level in levels) / len(levels)

        values = dict(self._values)
        for column, level in chosen.items():
            if (position := _position_of_binary(fit, column)) is not None:
                values[position] = float(level)
        in_categories = {term for category in fit.categories for terms in category.terms for term in terms}
        for position, value in values.items():
            is_product = sum(position in _products_of(fit, other) for other in values) > 1
            if position not in in_categories and not is_product:
                products = [term for term in _products_of(fit, position) if weights[term]]
                weights[products] *= value
        return weights

    def difference(self, group: Numbers | None, reference: Numbers | None) -> Row:
        """Return the figures of the difference between two predictions."""
        has_ratio = self._fit.family in RATIOS
        blank = (None,) * (len(_OF_DIFFERENCES) + has_ratio * len(_OF_RATIOS))
        if group is None or reference is None or not self._has_differences:
            return blank
        # A mean that the table lacks does not matter where both groups have it.
        weights = np.where(np.isnan(group) & np.isnan(reference), 0, group - reference)
        if weights[self._blank].any() or isnan(weights.sum()):
            return blank
        estimate, variance = float(weights @ self._params), float(weights @ self._covariance @ weights)
        error, df = sqrt(max(0, variance)), None
        if self._freedom is not None:
            df = self._freedom.of(variance, self._freedom.derivatives @ weights @ weights)
        _, p, lower, upper = run_test(estimate, error, df)
        ratios = [exp(min(value, _LARGEST_EXPONENT)) for value in (estimate, lower, upper) if has_ratio]
        return estimate, error, df, p, lower, upper, *ratios

    def mean(self, weights: Numbers | None) -> Row:
        """Return the figures of a prediction, on the scale of the outcome."""
        if weights is None or not self._has_means or weights[self._blank].any():
            return (None,) * len(_OF_MEANS)
        away = weights - self._level.centre
        own, *own_derivatives = self._level.spreads @ np.append(1, 2 * away)
        estimate = self._level.value + float(away @ self._params)
        variance = float(own + away @ self._covariance @ away)
        error, df = sqrt(max(0, variance)), None
        if self._freedom is not None:
            gradient = self._freedom.derivatives @ away @ away
            df = self._freedom.of(variance, gradient + own_derivatives if own_derivatives else gradient)
        _, _, lower, upper = run_test(estimate, error, df)
        mean, slope = self._respond(estimate)
        return mean, slope * error, df, self._respond(lower)[0], self._respond(upper)[0]

    def _respond(self, predictor: float) -> tuple[float, float]:
        """Return the outcome's mean at a linear predictor, and its derivative there."""
        if self._fit.family == BINOMIAL:
            risk = 1 / (1 + exp(min(-predictor, _LARGEST_EXPONENT)))
            return risk, risk * (1 - risk)
        if self._fit.family == POISSON:
            rate = exp(min(predictor, _LARGEST_EXPONENT))
            return rate, rate
        return predictor, 1.0

    def _filled_levels(self, category: Category) -> list[str]:
        if self._is_redacting:  # a release names the reference, but no later level that is empty
            return [*category.levels[reference_in(category, self._table) :]]
        return filled_levels(category, self._table)
