"""The analyses of a plan as generators, and whether their sums keep the scheme's limits."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from ledgerfed.consensus.totals.statistics import quartile_search
from ledgerfed.consensus.totals.statistics.adjusted_curves import MOST_ENTRIES, entry_quantities
from ledgerfed.consensus.totals.statistics.closing import Sample, closing_sizes
from ledgerfed.consensus.totals.statistics.curves import curve_steps
from ledgerfed.consensus.totals.statistics.describe import describe_steps
from ledgerfed.consensus.totals.statistics.figures import INCONSISTENT, RUNNING, Table, table_of
from ledgerfed.consensus.totals.statistics.fits import first_quantities, fit_steps
from ledgerfed.consensus.totals.statistics.life_tables import (
    BASELINE_BINS,
    MOST_PARTS,
    SPLITS,
    Counting,
    first_spans,
)
from ledgerfed.consensus.totals.statistics.linear import triangle_size
from ledgerfed.consensus.totals.statistics.mixed import mixed_quantities
from ledgerfed.consensus.totals.statistics.narrowing import narrowable_terms, ranges_quantity
from ledgerfed.consensus.totals.statistics.survival import survival_steps
from ledgerfed.consensus.totals.statistics.validation.analysis import validation_steps
from ledgerfed.consensus.totals.statistics.validation.questions import MOST_INTEGERS
from ledgerfed.consensus.totals.steps import NO_CONSENT, Consent, Reply, Steps, salt_ask
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.statistics.analysis_plan import Analysis, AnalysisPlan, Curves, Describe, Regression
from ledgerfed.protocol.statistics.fit_methods import COMMON, RANDOM
from ledgerfed.protocol.statistics.validation import Validation
from ledgerfed.protocol.totals import COUNT, MAX_BLOCKS, MAX_NUMBERS, REAL, Ask, Quantity

_PLENTY: Final = 1 << 40
_MOST_TURNS: Final = 4
_SPARE: Final = 16
"""So many numbers and bounds cover the filters, and what a narrower ask has beyond the widest."""


def steps_of(plan: AnalysisPlan, consent: Consent = NO_CONSENT) -> list[Steps]:
    """Return a new generator for each analysis, in the plan's order."""
    return [_filtered(plan, analysis, index, consent) for index, analysis in enumerate(plan.analyses)]


def running_tables(plan: AnalysisPlan) -> list[Table]:
    """Return the table that each analysis has until it ends."""
    return [{"name": analysis.name, "kind": analysis.kind, "status": RUNNING} for analysis in plan.analyses]


def most_numbers(plan: AnalysisPlan) -> int:
    """Return the most integers that a member can have to send for one sum."""
    return min(MAX_NUMBERS, max(map(_integers, _widest_sums(plan))))


def require_within_limits(plan: AnalysisPlan) -> None:
    """Raise InvalidValueError if a sum of the plan can be larger than the scheme allows.

    From rules 9 on, analyses that do not fit into one sum take turns.
    """
    sums = _widest_sums(plan)
    if plan.rule_set.takes_turns:
        _require_fit("side by side", _integers(sums[0]), _MOST_TURNS * MAX_NUMBERS)
        sums = [_widest_sums(plan, only=at)[0] for at in range(len(plan.analyses))]
    _require_fit("in one sum", max(map(_integers, sums)), MAX_NUMBERS)
    blocks = max(sum(one.blocks for one in quantities) for quantities in sums)
    _require_fit("in one sum", blocks, MAX_BLOCKS, "bounds")


def _require_fit(where: str, needed: int, limit: int, what: str = "numbers") -> None:
    if needed > limit:
        raise InvalidValueError(
            f"the plan needs {needed:,} {what} {where}, and at most {limit:,} fit; "
            "use fewer analyses, columns or groups"
        )


def _integers(quantities: Sequence[Quantity]) -> int:
    return sum(one.integers for one in quantities)


def _filtered(plan: AnalysisPlan, analysis: Analysis, index: int, consent: Consent) -> Steps:
    """Ask first how many rows each filter removes, if there is one."""
    if not analysis.subset:
        return (yield from _steps(plan, analysis, index, consent))
    (removed,) = (yield Ask(index, "filters", (Quantity(COUNT, len(analysis.subset)),))).values
    if min(removed) < 0:
        return table_of(analysis, INCONSISTENT)
    return (yield from _steps(plan, analysis, index, consent)) | {"removed": [*removed]}


def _steps(plan: AnalysisPlan, analysis: Analysis, index: int, consent: Consent = NO_CONSENT) -> Steps:
    if isinstance(analysis, Describe):
        return describe_steps(plan, analysis, index)
    if isinstance(analysis, Curves):
        return (survival_steps if plan.rule_set.has_fine_time_bins else curve_steps)(plan, analysis, index)
    if isinstance(analysis, Validation):
        return validation_steps(plan, analysis, index, consent)
    return fit_steps(plan, analysis, index, consent)


def _widest_sums(plan: AnalysisPlan, only: int | None = None) -> list[list[Quantity]]:
    """Return sums that none exceeds: each analysis's widest ask, or with flags the first two sums."""
    chosen = {at: one for at, one in enumerate(plan.analyses) if only in (None, at)}
    analyses = [_steps(plan, analysis, index) for index, analysis in chosen.items()]
    first = [*map(next, analyses)]
    if plan.rule_set.opens_all_cells:
        widest = (
            max([ask.quantities, *_later(plan, analysis)], key=_integers)
            for ask, analysis in zip(first, chosen.values(), strict=True)
        )
        spare = [Quantity(COUNT, 1)] * (_SPARE * len(first))
        return [[*(one for own in widest for one in own), *spare, *salt_ask(len(first)).quantities]]
    second = [steps.send(_plenty(ask)) for steps, ask in zip(analyses, first, strict=True)]
    return [[quantity for ask in asks for quantity in ask.quantities] for asks in (first, second)]


def _later(plan: AnalysisPlan, analysis: Analysis) -> Iterator[Sequence[Quantity]]:
    """Yield the quantities of the asks that can be wider than an analysis's first."""
    if isinstance(analysis, Validation):
        yield [Quantity(COUNT, MOST_INTEGERS)]
        return
    if isinstance(analysis, Curves):
        yield Counting(0, plan.groups(analysis.by)).ask("split", [(0, 1)] * MOST_PARTS).quantities
    if isinstance(analysis, Curves) and analysis.is_adjusted:
        yield entry_quantities(analysis, MOST_ENTRIES)
        yield Counting(0, plan.groups(analysis.by)).ask("life", first_spans(analysis.edges)).quantities
    if isinstance(analysis, Describe) and plan.rule_set.searches_quartiles:
        ranks = 6 * (plan.groups(analysis.by) + 1) * sum(one.is_numeric for one in plan.described(analysis))
        yield [Quantity(COUNT, 1 + min(ranks, quartile_search.MOST_CELLS) * quartile_search.MOST_PARTS)]
    if not isinstance(analysis, Describe) and analysis.propensity is not None:
        yield from _of_any_model(plan, analysis.propensity, 0)
    if not isinstance(analysis, Regression):
        return
    methods, groups = analysis.methods, plan.baselines(analysis)
    nuisance = max(BASELINE_BINS * (1 + analysis.is_weighted), 4 * groups) * (methods.baseline == COMMON)
    if methods.needs_life_table:
        cells = max(MOST_PARTS, len(analysis.edges))
        yield Counting(0, groups, methods.entry is not None).ask("split", [(0, 1)] * cells).quantities
    if nuisance and analysis.is_weighted:
        yield [Quantity(REAL, 4 * groups * (len(analysis.edges) + SPLITS * MOST_PARTS))]
    yield from _of_any_model(plan, analysis, nuisance)
    if methods.site_effects == RANDOM:
        yield mixed_quantities(analysis)
    sample = Sample(0, _PLENTY, [_PLENTY] * len(methods.heterogeneity), plan.min_sites)
    yield [Quantity(REAL, size) for size in closing_sizes(analysis, sample, nuisance).values() if size]


def _of_any_model(plan: AnalysisPlan, fit: Regression, nuisance: int) -> Iterator[Sequence[Quantity]]:
    yield first_quantities(plan, fit, nuisance)
    if narrowable_terms(fit):
        yield [ranges_quantity(fit)]
    if plan.cluster_col is not None and plan.rule_set.counts_patients_by_outcome:
        yield [Quantity(COUNT, 3 * triangle_size(len(fit.slopes) + 1))]


def _plenty(ask: Ask) -> Reply:
    return Reply(tuple((_PLENTY,) * quantity.size for quantity in ask.quantities))
