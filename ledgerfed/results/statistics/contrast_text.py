"""A model's contrasts and adjusted means as people read them, and the figure of the means."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import partial

from ledgerfed.protocol.statistics.analysis_plan import BINOMIAL, Regression
from ledgerfed.results.statistics.contrasts import ADJUSTED_MEANS, CONTRASTS
from ledgerfed.results.statistics.fits import ratio_name
from ledgerfed.results.statistics.parts import Part
from ledgerfed.results.statistics.result import AnalysisResult
from ledgerfed.results.statistics.text import (
    Columns,
    format_cell,
    format_number,
    grid_of_columns,
    label_of,
    with_interval,
)
from ledgerfed.results.statistics.visits import number_levels
from ledgerfed.results.value import Curve, Grid, MeansChart


def format_contrasts(result: AnalysisResult, fit: Regression, part: Part) -> Grid:
    """Return the readable form of the differences, or of the means."""
    assert fit.contrasts is not None
    columns: Columns = {}
    if fit.contrasts.by is not None:
        columns[label_of(result, fit.contrasts.by)] = partial(format_cell, "level")
    groups, ratio = label_of(result, fit.contrasts.column), ratio_name(fit)
    if part.name == CONTRASTS:
        columns[groups] = lambda row: f"{row['group']} against {row['reference']}"
        names = ("ratio", "ratio_lower", "ratio_upper") if ratio else ("estimate", "lower", "upper")
        columns[f"{ratio or 'difference'} (95 % CI)"] = lambda row: with_interval(
            *map(row.get, names), is_ratio=ratio is not None
        )
        columns["p"] = partial(format_cell, "p")
    else:
        columns[groups] = partial(format_cell, "group")
        columns["adjusted mean (95 % CI)"] = lambda row: with_interval(
            row["mean"], row["lower"], row["upper"]
        )
    if not ratio:
        columns["SE"] = partial(format_cell, "se")
    if fit.visits is not None:
        columns["df"] = lambda row: format_number(row["df"], ".0f")
    return grid_of_columns(part, columns)


def means_charts(result: AnalysisResult, fit: Regression) -> Iterator[MeansChart]:
    """Yield the adjusted means over the levels of `by`, a curve for each group, if there are any."""
    part, wanted = result.part(ADJUSTED_MEANS), fit.contrasts
    if part is None or wanted is None or wanted.by is None:
        return
    rows = [row for row in part.records() if row["mean"] is not None]
    if not rows:
        return
    places = _place_levels([*dict.fromkeys(row["level"] for row in rows)])
    rows.sort(key=lambda row: places[row["level"]])
    curves = []
    for group in dict.fromkeys(row["group"] for row in part.records()):
        own = [row for row in rows if row["group"] == group]
        if own:
            figures = ([row[name] for row in own] for name in ("mean", "lower", "upper"))
            curves.append(Curve(group, [places[row["level"]] for row in own], *figures))
    is_column = result.plan is not None and fit.outcome.name in result.plan.codebook
    outcome = label_of(result, fit.outcome.name) if is_column else fit.outcome.name
    yield MeansChart(
        title=f"Adjusted means in {result.name}",
        x_title=label_of(result, wanted.by),
        y_title=f"adjusted {'risk' if fit.family == BINOMIAL else 'mean'} of {outcome}",
        curves=curves,
        caption=f"The model's mean in each group of {label_of(result, wanted.column)}, with 95 % intervals.",
        ticks=sorted((place, level) for level, place in places.items()),
    )


def _place_levels(levels: Sequence[str]) -> dict[str, float]:
    """Return where each level stands: at its number, as in "week 12", or else in the table's order."""
    numbers = number_levels(levels)
    if len({*numbers.values()}) == len(levels):
        return numbers
    return {level: float(place) for place, level in enumerate(levels, 1)}
