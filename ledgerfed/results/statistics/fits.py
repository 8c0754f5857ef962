"""The rows and notes of a regression: coefficients with Wald tests and 95 % intervals, and their ratios.

The certified table has the coefficients in `params`, and the upper triangle of their `covariance`, row by
row, both as decimal texts. `blank`, if a caller has added it, has the positions of the terms that get no
figures, because they are not estimable or are redacted.

A member's *pull* is how far a coefficient would move without that member, to first order and in standard
errors. A large one marks a member whose rows differ from the others', or who has added false figures to the
secure sums. In a plan with flags, each member proved a bound on its pull, and the table has these. In later
plans, a member computes its own from its rows.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from math import exp, floor, log10, sqrt
from typing import Final

import numpy as np
from numpy.typing import NDArray

from ledgerfed.display.notes import alarm, decisive
from ledgerfed.display.wording import Wording, column_name, compose, join
from ledgerfed.protocol.payload import row_start
from ledgerfed.protocol.statistics.analysis_plan import BINOMIAL, COX, GAUSSIAN, POISSON, Regression
from ledgerfed.protocol.statistics.plan_words import methods_in_words
from ledgerfed.results.statistics.freedom import Freedom, matrix_of, run_test
from ledgerfed.results.statistics.words import ROUGH, Row, Table, rows_left_out

_HEADER: Final = ("term", "coef", "se", "z", "p", "lower", "upper", "ratio", "ratio_lower", "ratio_upper")
_HEADER_WITH_DF: Final = ("term", "coef", "se", "t", "df", "p", "lower", "upper")
RATIOS: Final = {BINOMIAL: "odds ratio", POISSON: "rate ratio", COX: "hazard ratio"}
"""What the exponential of a coefficient is; a linear model has none."""
LARGE_PULL: Final = 2
"""A member whose pull may be above so many standard errors is named in a note."""
LARGE_REST: Final = 0.25
"""True pulls add up to 0. A total above so many standard errors gets a warning."""
_MODEL_NAMES: Final = {GAUSSIAN: "Linear", BINOMIAL: "Logistic", POISSON: "Poisson", COX: "Cox"}
_LARGEST_EXPONENT: Final = 700.0
"""`exp` overflows a float a little above 709."""


def header_of(fit: Regression) -> tuple[str, ...]:
    """Return the columns of its rows; a model for repeated measures has Student's t, and no ratios."""
    return _HEADER if fit.visits is None else _HEADER_WITH_DF


def model_name(fit: Regression) -> str:
    """Return what stands before the word "regression", such as "Logistic"."""
    if fit.visits is not None:
        return "Repeated-measures (MMRM)"
    return "Fine-Gray" if fit.methods.competing else _MODEL_NAMES[fit.family]


def make_title(fit: Regression) -> str:
    """Return a regression in words: its model, its formula and its methods."""
    model = model_name(fit)
    formula = Wording(fit.formula, "of ", column_name(fit.outcome.name))  # a site's pages show no formula
    event = compose(", with the event {}", column_name(fit.event or "")) if fit.family == COX else ""
    return join(", ", [compose("{} regression {}{}", model, formula, event), *methods_in_words(fit)])


def ratio_name(fit: Regression) -> str | None:
    """Return what the exponential of a coefficient is, unless the model is linear."""
    return "subdistribution hazard ratio" if fit.methods.competing else RATIOS.get(fit.family)


def covariance_of(table: Table) -> NDArray[np.float64]:
    """Return the covariance matrix [terms, terms]; the rows and columns of blank terms are NaN."""
    matrix = matrix_of(table["covariance"])
    blank = list(table.get("blank", ()))
    matrix[blank] = matrix.T[blank] = np.nan
    return matrix


def make_rows(fit: Regression, table: Table, *, rounded: bool = False) -> Iterator[Row]:
    """Yield a row for each term.

    If `rounded`, a coefficient and its standard error end at the error's third significant digit, and all
    other figures follow from these two. A ratio is None if it is too large for a float, and for a piece of a
    spline, which cannot change while the other pieces stay.
    """
    blank, spline_terms = table.get("blank", ()), fit.spline_terms
    freedom = None if fit.visits is None else Freedom(table)
    for position, (term, coefficient_text) in enumerate(zip(fit.terms, table["params"], strict=True)):
        if position in blank:
            yield term.name, *[None] * (len(header_of(fit)) - 1)
            continue
        coefficient = float(coefficient_text)
        # Each row of the upper triangle starts on the diagonal.
        variance = float(table["covariance"][row_start(position, len(fit.terms))])
        error = sqrt(max(variance, 0.0))
        if rounded and error:
            decimals = 2 - floor(log10(error))
            coefficient, error = round(coefficient, decimals), round(error, decimals)

        if freedom is not None:
            df = freedom.of(variance, freedom.derivatives[:, position, position])
            t, *rest = run_test(coefficient, error, df)
            yield term.name, coefficient, error, t, df, *rest
            continue
        z, p, lower, upper = run_test(coefficient, error, None)
        has_ratio = fit.family in RATIOS and position not in spline_terms
        ratios = [
            exp(value) if has_ratio and value < _LARGEST_EXPONENT else None
            for value in (coefficient, lower, upper)
        ]
        yield term.name, coefficient, error, z, p, lower, upper, *ratios


def make_notes(fit: Regression, table: Table) -> Iterator[str]:
    """Yield notes on the rows that were left out, and on a fit that has not fully converged."""
    needed = "a value that the model needs"
    if fit.weights is not None:
        needed += ", or a weight above 0"
    if fit.methods.entry:
        needed += ", or a time after entry"
    yield from rows_left_out(table, needed)
    if table["status"] == ROUGH:
        yield decisive(
            f"the sums ran out before the fit had converged, least of all for {table['about']}: "
            "estimates may be off by a tenth of a standard error, and standard errors by several per "
            "cent"
        )


def large_pulls(bounds: Mapping[str, int]) -> Iterator[str]:
    """Yield a note on the members with a large pull, from `bounds` by name that their own rows gave."""
    if members := _list_large_pulls(bounds):
        yield decisive(
            f"large pulls on a coefficient, in standard errors: {members}. Such a member differs from the "
            "others, or balances one that has answered falsely; check its data"
        )


def read_proved_pulls(table: Table, names: Mapping[int, str]) -> dict[str, int]:
    """Return each member's proved bound on its pull, by name; members of one name get their index, too.

    The table's bounds and `names` are by registry index. A member without rows has the bound 0, and no entry.
    """
    bounds = {index: bound for index, bound in enumerate(table["pulls"]) if bound}
    member_names = [names.get(index, f"member {index}") for index in bounds]
    bounds_by_name = {}
    for index, name in zip(bounds, member_names, strict=True):
        unique_name = name if member_names.count(name) == 1 else f"{name} (member {index})"
        bounds_by_name[unique_name] = bounds[index]
    return bounds_by_name


def note_proved_pulls(bounds: Mapping[str, int], total: float) -> Iterator[str]:
    """Yield the notes of a plan with flags on the `bounds` that members proved, and on the pulls' `total`."""
    if members := _list_large_pulls(bounds):
        yield decisive(
            f"large proved pulls on a coefficient, in standard errors: {members}. Such a member differs "
            "from the others, has answered falsely, or balances one that has; check its data"
        )
    if total > LARGE_REST:
        yield alarm(
            f"the members' pulls add up to {total:.2f} standard errors, and true ones to 0: a member has "
            "answered inconsistently, and nobody can tell which; do not rely on this fit"
        )


def _list_large_pulls(bounds: Mapping[str, int]) -> str:
    """Return a text such as "North up to 8, South up to 4", the largest first; empty if none is large."""
    names = [name for name, bound in bounds.items() if bound > LARGE_PULL]
    names.sort(key=lambda name: -bounds[name])
    return ", ".join(f"{name} up to {bounds[name]:,}" for name in names)
