"""A validation from its first sum to its table."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial

from ledgerfed.consensus.totals.statistics.figures import (
    DONE,
    INCONSISTENT,
    TOO_FEW,
    Table,
    figure,
    table_of,
)
from ledgerfed.consensus.totals.statistics.linear import ONE
from ledgerfed.consensus.totals.statistics.validation.calibration import fit_calibration
from ledgerfed.consensus.totals.statistics.validation.follow_up import (
    PooledFollowUp,
    pool_follow_up,
    weights_preface,
    widen_bounds,
)
from ledgerfed.consensus.totals.statistics.validation.heterogeneity import add_named_sites, compare_sites
from ledgerfed.consensus.totals.statistics.validation.performance import count_bands, measure_performance
from ledgerfed.consensus.totals.statistics.validation.questions import (
    Computation,
    InconsistentTotalsError,
    run_in_asks,
    run_together,
)
from ledgerfed.consensus.totals.statistics.validation.strata import (
    Sample,
    Stratum,
    open_stratum,
    strata_of,
)
from ledgerfed.consensus.totals.statistics.validation.within_sites import measure_within_sites
from ledgerfed.consensus.totals.steps import Consent, Steps
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan
from ledgerfed.protocol.statistics.validation import Validation


def validation_steps(plan: AnalysisPlan, analysis: Validation, index: int, consent: Consent) -> Steps:
    """Ask for the sums of a validation, and return its table."""
    pooled: dict[int, PooledFollowUp] = {}
    try:
        if analysis.horizon is not None and plan.rule_set.pools_censoring:
            pooled = yield from run_in_asks(pool_follow_up(len(strata_of(plan, analysis))), index)
        validation = _validate(plan, analysis, pooled)
        table = yield from run_in_asks(
            validation, index, weights_preface(pooled), partial(widen_bounds, pooled)
        )
    except InconsistentTotalsError:
        return table_of(analysis, INCONSISTENT)
    yield from add_named_sites(table.get("heterogeneity", ()), index, consent, plan.min_sites)
    return table


def _validate(
    plan: AnalysisPlan, analysis: Validation, pooled: Mapping[int, PooledFollowUp]
) -> Computation[Table]:
    strata = strata_of(plan, analysis)
    opened = yield from run_together(*(open_stratum(plan, analysis, at) for at in range(len(strata))))
    for at, follow_up in pooled.items():
        counts, sample = opened[at]
        opened[at] = counts | {"is_pooled": True, "short": follow_up.short}, sample
    overall, everybody = opened[0]
    sizes = {key: overall[key] for key in ("rows", "left_out", "members")}
    if everybody is None:
        only_counts = [counts | {"status": TOO_FEW} for counts, _ in opened]
        return table_of(analysis, TOO_FEW, about=analysis.outcome) | sizes | {"strata": only_counts}
    measuring = (
        _measure_stratum(plan, analysis, stratum, counts, sample)
        for stratum, (counts, sample) in zip(strata, opened, strict=True)
    )
    *tables, heterogeneity = yield from run_together(*measuring, compare_sites(everybody, plan.min_sites))
    return table_of(analysis, DONE) | sizes | {"strata": tables, "heterogeneity": heterogeneity}


def _measure_stratum(
    plan: AnalysisPlan, analysis: Validation, stratum: Stratum, counts: Table, sample: Sample | None
) -> Computation[Table]:
    if sample is None:
        return counts | {"status": TOO_FEW}
    computations = [
        measure_performance(sample, len(analysis.scores)),
        fit_calibration(sample, with_slope=False),
        fit_calibration(sample, with_slope=True),
    ]
    if not stratum.is_subgroup:
        compares_risks = analysis.against is not None and plan.variable(analysis.against).is_probability
        computations.append(count_bands(sample, 2 if compares_risks else 1, len(analysis.thresholds)))
    if plan.rule_set.ranks_within_sites:
        computations.append(measure_within_sites(plan, sample, len(analysis.scores)))
    table = counts | {"status": DONE, "expected": figure(sample.expected, ONE)}
    for keys in (yield from run_together(*computations)):
        table |= keys
    return table
