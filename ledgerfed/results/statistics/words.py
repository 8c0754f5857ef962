"""What the rows and notes of all analyses share, and the one line of an analysis that failed.

A statistics study adds up its members' totals in secure *sums*; a regression needs several, one after the
other. The outcome of each analysis is its *certified table*, here a `Table`: a JSON object with
- `status`: "done", "rough", or the kind of failure, and `about`: the term or group that a failure is due to;
- `rows` and `left_out`: how many rows were used, and how many were incomplete;
- `members`, how many sites have rows, and for a regression how many `sums` it took.

The study's *plan* lists the analyses, and has two limits for disclosure: `min_cell`, the smallest count that
may be shown, and `min_sites`, the fewest sites behind a figure that compares sites. Its `rule_set` has the
behaviours of the protocol's version that it was made under.

A `Wording` is a text in two forms: one for a terminal, which names settings, and a plain one for a site's
pages. `compose` is `str.format` that keeps both, where an f-string would drop the plain one.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

from ledgerfed.display.notes import Note, weight_of_loss
from ledgerfed.display.wording import Wording, column_name, compose, setting_value
from ledgerfed.protocol.statistics.analysis_plan import (
    COX,
    Analysis,
    AnalysisPlan,
    Curves,
    Describe,
    Regression,
)
from ledgerfed.protocol.statistics.fit_methods import COMMON, FIXED
from ledgerfed.protocol.statistics.validation import Validation
from ledgerfed.results.risk.odds_ratios import normal_quantile
from ledgerfed.results.value import NO_FIGURE

ALL: Final = "all"
"""The group of all rows."""
Z_95: Final = normal_quantile(95)
"""A 95 % interval reaches so many standard errors to each side: 1.96."""
ROUGH: Final = "rough"
"""The status of a fit whose estimate stands, though the sums ran out before it had fully converged."""
_HAVE_RESULTS: Final = ("done", ROUGH)
_FALSE_SUMS: Final = ". Usually the data cause this; false sums can too"
"""Ends the message on a failed fit, where no member's influence on it is opened that could show a lie."""

Cell = str | int | float | None
"""One entry of a result's table; None where there is no figure."""
Row = tuple[Cell, ...]
Table = Mapping[str, Any]

# Remedies that messages name: first as a terminal says them, and then as a page does.
LOWER_MIN_CELL: Final = Wording("lower min_cell", "lower the plan's smallest count")
ROBUST_ERRORS: Final = Wording('cov_type="HC0"', "robust standard errors")
FIXED_SITES: Final = Wording(f'site_effects="{FIXED}"', "an intercept for each site")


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


def problem_of(analysis: Analysis, table: Table, plan: AnalysisPlan) -> str | None:
    """Return why a finished analysis has no result, with value and remedy; None if it has one."""
    status, about = table["status"], table["about"]
    # An old plan, which does not open all cells, fails where a cell has fewer rows than `min_cell`. A later
    # one fails only where a cell has none, and can even be "done" without any row.
    opens_all_cells = plan.rule_set.opens_all_cells
    if status in _HAVE_RESULTS:
        if table["rows"] or not opens_all_cells:
            return None
        passes = " and passes the filters" if analysis.subset else ""
        return f"no row is complete{passes}; check its columns"

    # A propensity model, which gives the rows their weights, is fitted first and has a table of its own. If
    # that has no coefficients (`params`), the failure is the propensity model's.
    propensity = analysis.propensity if isinstance(analysis, Curves | Regression) else None
    if propensity is not None and "propensity" in table and "params" not in table["propensity"]:
        return compose("in the propensity model, {}", problem_of(propensity, table["propensity"], plan))

    if status == "too-few-sites":
        return compose(
            "{} members have rows, and a random intercept or errors by site would show the own figures of "
            "fewer than {}; use {} and {}, or lower {}",
            table["members"],
            min_sites_words(plan.min_sites),
            FIXED_SITES,
            ROBUST_ERRORS,
            Wording("min_sites", "that limit"),
        )
    if status == "too-few":
        if isinstance(analysis, Validation):
            of_all_patients = table["strata"][0]
            return _explain_too_few_to_validate(analysis, of_all_patients)
        return _explain_too_few(analysis, about, least=1 if opens_all_cells else plan.min_cell)
    if status == "inconsistent" or not isinstance(analysis, Regression):
        return (
            f"no rows can give the totals of {analysis.name!r}, so a member has answered falsely or from "
            "changing rows; have all members check their installation and data, and run the plan anew"
        )
    return _explain_failed_fit(analysis, table, plan)


def _explain_failed_fit(fit: Regression, table: Table, plan: AnalysisPlan) -> str:
    """Return the message on a failure that only a regression can have."""
    status, about = table["status"], table["about"]
    if status == "too-many-columns":
        terms = len(fit.terms)
        site_intercepts = table.get("members", 0) if fit.methods.site_effects == FIXED else 0
        # The plan asks for so many rows a term, and any fit needs more rows than it has coefficients.
        rows_needed = max(plan.rows_per_column * terms, terms + site_intercepts + 1)
        return compose(
            "{} terms need {:,} complete rows, and there are {:,}; drop terms, or lower {}",
            terms,
            rows_needed,
            table["rows"],
            Wording(
                f"rows_per_column = {plan.rows_per_column}",
                f"the plan's {plan.rows_per_column} rows for each term",
            ),
        )
    if status == "collinear":
        return _explain_collinearity(fit, about)
    other_cause = _FALSE_SUMS if plan.rule_set.hides_pulls else ""
    if status == "separation":
        return compose(
            "separation: the coefficient of {} grows without end, because that term predicts the outcome "
            "(almost) perfectly; drop it, merge its rare levels, or look for an extreme value in it{}",
            quote_term(about),
            other_cause,
        )
    return compose(
        "no convergence after {} sums{}; drop rare or nearly collinear terms, or take the logarithm of "
        "skewed ones{}",
        table["sums"],
        compose(", least of all for {}", quote_term(about)) if about else "",
        other_cause,
    )


def _explain_too_few_to_validate(analysis: Validation, counts: Table) -> str:
    if counts["unfollowed"] and not counts["rows"]:
        return f"none of the {counts['unfollowed']:,} rows was followed to the horizon, so lower the horizon"
    remedy = f"check the column {analysis.outcome!r} and any filter"
    if counts["censored"] and counts["non_events"] < counts["events"]:
        remedy = f"{counts['censored']:,} rows are censored before the horizon, so lower the horizon"
    if counts["unfollowed"]:  # rows of sites that followed nobody up to the time that the risk refers to
        remedy = (
            f"{counts['unfollowed']:,} rows are of sites that followed nobody so long, so lower the horizon"
        )
    elif counts["left_out"]:
        remedy += f", and why {counts['left_out']:,} rows are incomplete"
    return (
        f"a validation needs 2 patients with an event and 2 without, and there are {counts['events']:,} and "
        f"{counts['non_events']:,}; {remedy}"
    )


def _explain_too_few(analysis: Describe | Curves | Regression, about: str, least: int) -> str:
    """Return the message on a count below `least`.

    `about` is the group that has too few, or empty for all rows. For a regression it is what was counted:
    "rows with …" a level or a term, or else something of the outcome.
    """
    with_group = f" with {about}" if about else ""
    if isinstance(analysis, Describe):
        what = f"rows{with_group}"
        remedy = "merge or drop that group" if about else "add rows"
    elif isinstance(analysis, Curves):
        what = f"events{with_group}"
        remedy = f"check the event column {analysis.event!r}"
        if about:
            remedy += ", merge or drop that group"
    else:
        what = about
        if about.startswith("rows with "):
            remedy = "merge levels or drop the term"
        else:
            remedy = f"check the column {analysis.event or analysis.outcome.name!r}"
    if least <= 1:
        return f"there are no {what}; {remedy}"
    return compose(
        "too few {}: no sum shows {} of them (spread over small members, it takes several times as many); "
        "{}, or {}",
        what,
        min_cell_words(least),
        remedy,
        LOWER_MIN_CELL,
    )


def _explain_collinearity(fit: Regression, about: str) -> str:
    if about == fit.outcome.name:
        return (
            f"the terms give the outcome {about!r} exactly, or it is constant; drop the term that repeats "
            "it, or narrow the outcome's range if that is far too wide"
        )
    return compose("the term {} {}", quote_term(about), explain_aliased_term(fit))


def explain_aliased_term(fit: Regression) -> str:
    """Return what is the matter with a term that the others explain, and the remedy."""
    constant, how_to_compare = "constant", ""
    has_baseline_for_each_site = not fit.has_intercept and fit.methods.baseline != COMMON
    if has_baseline_for_each_site:
        # Each site's own intercept or baseline absorbs a term that differs only between sites.
        constant = "constant within each member"
        if fit.family == COX:
            remedy = Wording('baseline="common"', "a common baseline")
        else:
            remedy = Wording('site_effects="random"', "a random intercept for each site")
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
