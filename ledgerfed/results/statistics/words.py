"""What the rows and notes of all analyses share.

A statistics study adds up its members' totals in secure sums; a regression needs several, one after the
other. The outcome of each analysis is its *certified table*, here a `Table`: a JSON object of exact totals
and estimates, with
- `status`: "done", "rough", or the kind of failure, and `about`: the term or group that a failure is due to;
- `rows` and `left_out`: how many rows were used, and how many were incomplete;
- `members`, how many sites have rows, and for a regression how many `sums` it took.

The study's plan has two limits for disclosure: `min_cell`, the smallest count that may be shown, and
`min_sites`, the fewest sites behind a figure that compares sites. Its `rule_set` has the behaviours of the
protocol's version that it was made under.

A `Wording` is a text in two forms: one for a terminal, which names settings, and a plain one for a site's
pages. `compose` is `str.format` that keeps both, where an f-string would drop the plain one.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

from ledgerfed.display.notes import Note, weight_of_loss
from ledgerfed.display.wording import Wording, column_name, compose, setting_value
from ledgerfed.protocol.statistics.analysis_plan import (
    COX,
    AnalysisPlan,
    Regression,
)
from ledgerfed.protocol.statistics.fit_methods import COMMON, FIXED
from ledgerfed.results.risk.odds_ratios import normal_quantile
from ledgerfed.results.value import NO_FIGURE

ALL: Final = "all"
"""The group of all rows."""
Z_95: Final = normal_quantile(95)
"""A 95 % interval reaches so many standard errors to each side: 1.96."""
ROUGH: Final = "rough"
"""The status of a fit whose estimate stands, though the sums ran out before it had fully converged."""

Cell = str | int | float | None
"""One entry of a result's table; None where there is no figure."""
Row = tuple[Cell, ...]
Table = Mapping[str, Any]

# Remedies that messages name: first as a terminal says them, and then as a page does.
LOWER_MIN_CELL: Final = Wording("lower min_cell", "lower the plan's smallest count")
ROBUST_ERRORS: Final = Wording('cov_type="HC0"', "robust standard errors")
START_AS_ENTRY: Final = Wording("their start as `entry`", "their start as the time of delayed entry")
FIXED_SITES: Final = Wording(f'site_effects="{FIXED}"', "an intercept for each site")
RANDOM_SITES: Final = Wording('site_effects="random"', "a random intercept for each site")
NO_SITES: Final = Wording('site_effects="none"', "one intercept for all sites")


def min_cell_words(least: int) -> Wording:
    """Return a plan's `min_cell`, as a sentence compares a count with it."""
    return setting_value("min_cell", least, "the plan's smallest count")


def min_sites_words(least: int) -> Wording:
    """Return a plan's `min_sites`, as a sentence compares a number of sites with it."""
    return setting_value("min_sites", least, "the plan's fewest sites")


def quote_term(term: str) -> Wording:
    """Return the name of a term or a column in quotes; a page has its label."""
    return Wording(repr(term), "“", column_name(term), "”")


def figure(text: str | float | None) -> float | None:
    """Return a number of a certified table, which writes it as a decimal text."""
    return None if text is None else float(text)


def p_value(p: float | None) -> str:
    """Return a p-value with three decimals, or that it is smaller."""
    if p is None:
        return NO_FIGURE
    return "< 0.001" if p < 0.001 else f"{p:.3f}"


def group_names(by: str | None, plan: AnalysisPlan) -> tuple[str, ...]:
    """Return the levels of the column that an analysis is grouped `by`, or the one group of all rows."""
    return (ALL,) if by is None else plan.variable(by).levels


def rows_left_out(table: Table, needed: str) -> Iterator[str]:
    """Yield a note if rows were left out, since they lack what is `needed`."""
    if count := table["left_out"]:
        were_left_out = "was left out, because it lacks" if count == 1 else "were left out, because they lack"
        total = count + table["rows"]
        text = f"{count:,} of {total:,} rows {were_left_out} {needed}"
        # The note's weight, which says how prominently it is shown, depends on the share that was lost.
        yield Note(text, "rows left out", weight_of_loss(count, total))


def too_few_words(what: str, remedy: str, plan: AnalysisPlan) -> str:
    """Return the message on a count that is too small; `what` was counted, such as "rows with arm = A"."""
    # A plan with flags fails where a cell has fewer rows than `min_cell`, and a later one where it has none.
    if plan.rule_set.opens_all_cells or plan.min_cell <= 1:
        return f"there are no {what}; {remedy}"
    return compose(
        "too few {}: no sum shows {} of them (spread over small members, it takes several times as many); "
        "{}, or {}",
        what,
        min_cell_words(plan.min_cell),
        remedy,
        LOWER_MIN_CELL,
    )


def by_group_words(by: str | None) -> str:
    """Return such as " by arm" for a title; nothing for an analysis without groups."""
    return "" if by is None else compose(" by {}", column_name(by))


def without_left_out(table: Table) -> Table:
    """Return a table whose notes do not give the exact number of incomplete rows, for a release."""
    return {**table, "left_out": 0}


def explain_aliased_term(fit: Regression) -> str:
    """Return what is the matter with a term that the others explain, and the remedy."""
    constant, how_to_compare = "constant", ""
    has_baseline_for_each_site = not fit.has_intercept and fit.methods.baseline != COMMON
    if has_baseline_for_each_site:
        # Each site's own intercept or baseline absorbs a term that differs only between sites.
        constant = "constant within each member"
        remedy = Wording('baseline="common"', "a common baseline") if fit.family == COX else RANDOM_SITES
        how_to_compare = compose(". To compare sites, use {}", remedy)
    if fit.narrows_ranges:  # the fit has itself narrowed the declared ranges to the rows
        return compose(
            "is {}, or too nearly collinear with the terms before it; drop it, subtract a usual value before "
            "you take powers, or give a skewed column's spline its logarithm or fewer knots{}",
            constant,
            how_to_compare,
        )
    return compose(
        "is {}, or collinear with the terms before it; drop it, or narrow its range if that is far too "
        "wide{}",
        constant,
        how_to_compare,
    )
