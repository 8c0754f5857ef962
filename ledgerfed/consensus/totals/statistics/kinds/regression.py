"""The sums of generalised linear models, of models for repeated measures, and of Cox models."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final

from ledgerfed.consensus.totals.statistics.closing import Sample, closing_sizes
from ledgerfed.consensus.totals.statistics.cross_counts import numeric_columns
from ledgerfed.consensus.totals.statistics.fits import first_quantities, fit_steps
from ledgerfed.consensus.totals.statistics.grid import grid_sizes
from ledgerfed.consensus.totals.statistics.kinds.kind import OFF_COMMONEST, PLENTY, Cell, Kind, group_cells
from ledgerfed.consensus.totals.statistics.life_tables import BASELINE_BINS, MOST_PARTS, SPLITS, Counting
from ledgerfed.consensus.totals.statistics.linear import triangle_size
from ledgerfed.consensus.totals.statistics.mixed import is_mixed_by_site, mixed_quantities
from ledgerfed.consensus.totals.statistics.narrowing import narrowable_terms, ranges_quantity
from ledgerfed.consensus.totals.statistics.repeated import PIECE, answer_size, piece_quantities
from ledgerfed.consensus.totals.statistics.visit_covariance import count_directions
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan, Regression
from ledgerfed.protocol.statistics.fit_methods import COMMON
from ledgerfed.protocol.totals import COUNT, REAL, Quantity


def _widest_asks(plan: AnalysisPlan, fit: Regression) -> Iterator[Sequence[Quantity]]:
    if fit.propensity is not None:
        yield from widest_asks_of_model(plan, fit.propensity, nuisance=0)

    methods, groups = fit.methods, plan.baselines(fit)
    nuisance = 0  # the parameters of a common baseline, beside the terms
    if methods.baseline == COMMON:
        bins = 2 * BASELINE_BINS if fit.is_weighted else BASELINE_BINS
        nuisance = max(bins, 4 * groups)
    if methods.needs_life_table:
        cells = max(MOST_PARTS, len(fit.edges))
        yield Counting(0, groups, methods.entry is not None).ask("split", [(0, 1)] * cells).quantities
    if nuisance and fit.is_weighted:
        yield [Quantity(REAL, 4 * groups * (len(fit.edges) + SPLITS * MOST_PARTS))]

    yield from widest_asks_of_model(plan, fit, nuisance=nuisance)
    if is_mixed_by_site(fit):
        yield mixed_quantities(fit)
    directions = 0
    if fit.visits is not None:
        directions = count_directions(fit, len(fit.visits.levels))
        yield piece_quantities(min(PIECE, answer_size(fit, len(fit.visits.levels))))
    if fit.has_grid:
        sizes = grid_sizes(fit, has_level=True, directions=directions)
        yield [Quantity(REAL, size) for size in sizes.values() if size]
    sample = Sample(0, PLENTY, [PLENTY] * len(methods.heterogeneity), plan.min_sites)
    yield [Quantity(REAL, size) for size in closing_sizes(fit, sample, nuisance).values() if size]


def widest_asks_of_model(
    plan: AnalysisPlan, fit: Regression, *, nuisance: int
) -> Iterator[Sequence[Quantity]]:
    """Yield the wide asks that a propensity model has too."""
    yield first_quantities(plan, fit, nuisance)
    if narrowable_terms(fit):
        yield [ranges_quantity(fit)]
    if plan.cluster_col is not None and plan.rule_set.counts_patients_by_outcome:
        yield [Quantity(COUNT, 3 * triangle_size(len(fit.slopes) + 1))]


def _cells(plan: AnalysisPlan, fit: Regression) -> Iterator[Cell]:
    yield from _model_cells(fit)
    if fit.visits is not None:
        yield from map(Cell, fit.visits.cell_names)
    if plan.baselines(fit) > 1:  # each stratum has a life table
        yield from group_cells(plan, *fit.methods.strata)
    yield from propensity_cells(fit.propensity)


def propensity_cells(model: Regression | None) -> Iterator[Cell]:
    """Yield the levels of a propensity model, if there is one."""
    if model is not None:
        yield from (
            replace(cell, name=f"{cell.name} in the propensity model") for cell in _model_cells(model)
        )


def _model_cells(fit: Regression) -> Iterator[Cell]:
    """Yield a model's levels. The guards of shapes are none, and some are only counted within each site."""
    of_shapes = {shape.guard for shape in fit.shapes}
    yield from (Cell(name) for at, name in enumerate(fit.guards) if at not in of_shapes)
    yield from map(Cell, fit.interaction_cells)
    columns = (*fit.slopes, fit.outcome)
    for position in numeric_columns(fit):
        yield Cell(f"rows with {columns[position].name} {OFF_COMMONEST}", is_number=True)


KIND: Final[Kind[Regression]] = Kind(steps=fit_steps, widest_asks=_widest_asks, cells=_cells)
