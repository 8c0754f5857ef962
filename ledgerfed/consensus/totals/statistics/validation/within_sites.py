"""The AUROC within sites: of the pairs of an event and a non-event at the same site, the share in order.

It is the mean of the sites' own AUROCs, weighted by their pairs (van Oirbeek and Lesaffre 2012). Rules:
- its sums are asked for only if `min_sites` sites have both outcomes, and before rules 13 two. Among fewer,
  the pairs, the events and the sites' sizes give each site's events;
- sites divide their pairs by the stratum's rows, so that a site's sums grow no faster than its own rows.
"""

from __future__ import annotations

from ledgerfed.consensus.totals.statistics.figures import Table, figure
from ledgerfed.consensus.totals.statistics.linear import ONE, over
from ledgerfed.consensus.totals.statistics.validation.performance import SQUARES_BOUND, within_unit
from ledgerfed.consensus.totals.statistics.validation.questions import Computation, Question, Step
from ledgerfed.consensus.totals.statistics.validation.strata import Sample, estimate_of
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan
from ledgerfed.protocol.totals import COUNT, REAL, Quantity


def measure_within_sites(plan: AnalysisPlan, sample: Sample, scores: int) -> Computation[Table]:
    """Return a stratum's key `within`, unless too few sites have pairs."""
    fewest_sites = 2
    if plan.rule_set.guards_pairs:
        fewest_sites = plan.min_sites
        if sample.members < fewest_sites:  # even the number of paired sites would tell of one's outcomes
            return {}
    (((sites,),),) = yield [Question(Step.PAIRED_SITES, sample.stratum, (Quantity(COUNT, 1),))]
    if sites < fewest_sites:
        return {}
    squares = Quantity(REAL, 2 * scores - 1, SQUARES_BOUND * sample.weight_bound)
    quantities = Quantity(COUNT, 2, 2), Quantity(REAL, 1 + scores), squares
    (totals,) = yield [Question(Step.PAIRS, sample.stratum, quantities, [[sample.rows]])]
    (events, non_events), (pairs, *in_order), variances = totals
    if pairs <= 0:
        return {}
    areas = [within_unit(over(total, pairs)) for total in in_order]
    values = [*areas, areas[0] - areas[-1]]
    all_pairs = sample.rows * sample.observed * (ONE - sample.observed)
    within: Table = {"events": events, "non_events": non_events, "share": figure(pairs * ONE, all_pairs)}
    for key, value, variance in zip(("auroc", "against", "gain"), values, variances, strict=False):
        within[key] = estimate_of(value, over(variance * ONE, pairs * pairs))
    return {"within": within}
