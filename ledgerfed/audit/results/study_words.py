"""What the rows and notes of all analyses share, and the one line of an analysis that failed.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

from ledgerfed.audit.results.odds_ratios import normal_quantile
from ledgerfed.protocol.analysis_plan import (
    COX,
    Analysis,
    AnalysisPlan,
    Curves,
    Describe,
    Regression,
)

ALL: Final = "all"
"""The group of all rows."""
Z_95: Final = normal_quantile(95)
ROUGH: Final = "rough"
_HAVE_RESULTS: Final = ("done", ROUGH)
_FALSE_SUMS: Final = ". Usually the data cause this; false sums can too"

Cell = str | int | float | None
Row = tuple[Cell, ...]
Table = Mapping[str, Any]


def figure(text: str | None) -> float | None:
    """Return a number of a certified table, which writes it as a decimal text."""
    return None if text is None else float(text)


def group_names(by: str | None, plan: AnalysisPlan) -> tuple[str, ...]:
    """Return the levels of `by`, or the one group of all rows."""
    return (ALL,) if by is None else plan.variable(by).levels


def rows_left_out(table: Table, needed: str) -> Iterator[str]:
    """Yield a note if rows were left out, since they lack what is `needed`."""
    if count := table["left_out"]:
        were = "was left out, because it lacks" if count == 1 else "were left out, because they lack"
        yield f"{count:,} of {count + table['rows']:,} rows {were} {needed}"


def problem_of(analysis: Analysis, table: Table, plan: AnalysisPlan) -> str | None:
    """Return why a finished analysis has no result, with value and remedy; None if it has one."""
    status, about = table["status"], table["about"]
    if status in _HAVE_RESULTS:
        return None
    if status == "too-few":
        return _too_few(analysis, about, plan.min_cell if plan.has_flags else 1)
    if status == "inconsistent" or not isinstance(analysis, Regression):
        return (
            f"no rows can give the totals of {analysis.name!r}, so a member has answered falsely or from "
            "changing rows; have all members check their installation and data, and run the plan anew"
        )
    if status == "too-many-columns":
        terms = len(analysis.terms)
        return (
            f"{terms} terms need {max(plan.rows_per_column * terms, terms + 1):,} complete rows, and there "
            f"are {table['rows']:,}; drop terms, or lower rows_per_column = {plan.rows_per_column}"
        )
    if status == "collinear":
        return _collinear(analysis, about)
    if status == "separation":
        return (
            f"separation: the coefficient of {about!r} grows without end, because that term predicts the "
            "outcome (almost) perfectly; drop it, merge its rare levels, or look for an extreme value in it"
            + _FALSE_SUMS
            * (not plan.has_flags)
        )
    return (
        f"no convergence after {table['sums']} sums" + f", least of all for {about!r}" * bool(about) + "; "
        "drop rare or nearly collinear terms, or take the logarithm of skewed ones"
        + _FALSE_SUMS
        * (not plan.has_flags)
    )


def _too_few(analysis: Analysis, about: str, least: int) -> str:
    with_group = f" with {about}" if about else ""
    if isinstance(analysis, Describe):
        what, remedy = f"rows{with_group}", "merge or drop that group" if about else "add rows"
    elif isinstance(analysis, Curves):
        what = f"events{with_group}"
        remedy = f"check the event column {analysis.event!r}" + ", merge or drop that group" * bool(about)
    else:
        what, remedy = about, "merge levels or drop the term"
        if not about.startswith("rows with "):
            remedy = f"check the column {analysis.event or analysis.outcome.name!r}"
    if least <= 1:
        return f"there are no {what}; {remedy}"
    return (
        f"too few {what}: no sum shows min_cell = {least} of them (spread over small members, it takes "
        f"several times as many); {remedy}, or lower min_cell"
    )


def _collinear(fit: Regression, about: str) -> str:
    if about == fit.outcome.name:
        return (
            f"the terms give the outcome {about!r} exactly, or it is constant; drop the term that repeats "
            "it, or narrow the outcome's range if that is far too wide"
        )
    constant = "constant within each member" if fit.family == COX else "constant"
    return (
        f"the term {about!r} is {constant}, or collinear with the terms before it; drop it, or narrow its "
        "range if that is far too wide"
    )
