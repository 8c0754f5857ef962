"""How much the sites' own AUROC, calibration intercept and slope differ (DerSimonian and Laird 1986).

Rules:
- the AUROC is compared on the logit scale;
- sites give an estimate in a *unit* near the pooled standard error, so that its moments keep their digits;
- as for a regression, Q and tau² need `min_sites` sites with an estimate, and their weighted mean one more.
"""

from __future__ import annotations

from collections.abc import Generator, Sequence
from typing import Final

from ledgerfed.consensus.totals.statistics.closing import spread_between
from ledgerfed.consensus.totals.statistics.figures import (
    Table,
    figure,
)
from ledgerfed.consensus.totals.statistics.linear import ONE, over, root, times
from ledgerfed.consensus.totals.statistics.named_sites import SITES, may_name, site_estimates
from ledgerfed.consensus.totals.statistics.validation.questions import (
    Computation,
    InconsistentTotalsError,
    Question,
    Step,
    real_argument,
    run_together,
)
from ledgerfed.consensus.totals.statistics.validation.strata import (
    Sample,
)
from ledgerfed.consensus.totals.steps import Consent, Reply
from ledgerfed.protocol.totals import COUNT, REAL, Ask, Quantity

MEASURES: Final = ("auroc", "intercept", "slope")
MOMENT_BOUND: Final = 1 << 12
"""A site whose moments exceed so much for each row has no usable estimate."""
_LEAST_LOGIT_VARIANCE: Final = ONE >> 30
"""Keeps the slope's unit finite if all risks are equal."""


def compare_sites(sample: Sample, min_sites: int) -> Computation[list[Table]]:
    """Return the table's key `heterogeneity`."""
    variance = over(ONE, sample.rows * times(sample.observed, ONE - sample.observed))
    of_slope = over(variance, max(sample.logit_variance, _LEAST_LOGIT_VARIANCE))
    units = root(variance), root(variance), root(of_slope)
    comparisons = (_compare(sample, measure, unit, min_sites) for measure, unit in enumerate(units))
    return (yield from run_together(*comparisons))


def add_named_sites(
    spread: Sequence[Table], index: int, consent: Consent, min_sites: int
) -> Generator[Ask, Reply]:
    """Add the consenting sites' estimates to the lines of heterogeneity that may have them."""
    lines = [line for line in spread if may_name(consent, line["members"], min_sites)]
    measures = tuple(str(MEASURES.index(line["measure"])) for line in lines)
    estimates = yield from site_estimates(index, consent, len(lines), measures)
    for line, sites in zip(lines, estimates, strict=True):
        line[SITES] = [
            {
                "member": site.member,
                "coef": figure(site.value, ONE),
                "se": figure(site.error, ONE),
                "is_small": site.is_small,
            }
            for site in sites
        ]


def _compare(sample: Sample, measure: int, unit: int, min_sites: int) -> Computation[Table]:
    arguments = [measure], real_argument(unit)
    (((members,),),) = yield [Question(Step.ESTIMATING, 0, (Quantity(COUNT, 1),), arguments)]
    if members > sample.members:
        raise InconsistentTotalsError("more sites have an estimate than have rows")
    table: Table = {"measure": MEASURES[measure], "members": members}
    table |= dict.fromkeys(("q", "tau2", "coef", "variance"))
    if members < min_sites:
        return table

    ((moments,),) = yield [Question(Step.MOMENTS, 0, (Quantity(REAL, 4, MOMENT_BOUND),), arguments)]
    q, tau2 = spread_between(members, *moments)
    squared_unit = times(unit, unit)
    table |= {"q": figure(q, ONE), "tau2": figure(times(tau2, squared_unit), ONE)}
    if members == min_sites:
        return table

    # Sites multiply their weights by 1 + tau², which keeps them near 1.
    quantity = Quantity(REAL, 2, MOMENT_BOUND)
    (((weight, moment),),) = yield [Question(Step.BETWEEN, 0, (quantity,), (*arguments, real_argument(tau2)))]
    if weight > 0:
        table["coef"] = figure(unit * moment // weight, ONE)
        table["variance"] = figure(squared_unit * (ONE + tau2) // weight, ONE)
    return table
