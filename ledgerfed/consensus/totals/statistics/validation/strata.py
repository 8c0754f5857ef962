"""The sets of patients that a validation reports on, and the first totals of each."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from ledgerfed.consensus.totals.statistics.figures import (
    Table,
    figure,
)
from ledgerfed.consensus.totals.statistics.linear import ONE, times
from ledgerfed.consensus.totals.statistics.validation.questions import (
    Computation,
    InconsistentTotalsError,
    Question,
    Step,
)
from ledgerfed.protocol.replay.epochs import MAX_MEMBERS
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan
from ledgerfed.protocol.statistics.validation import Validation
from ledgerfed.protocol.totals import COUNT, REAL, Quantity

COUNTS: Final = (
    "rows",
    "patients",
    "members",
    "events",
    "non_events",
    "censored",
    "unfollowed",
    "heavy",
    "clipped",
    "left_out",
    "weight_bound",
)
LOGIT_BOUND: Final = 1 << 10
"""Bounds a row's terms up to the square of its logit, which sites keep within 18.5 of zero."""
_FEWEST_PATIENTS: Final = 2
"""DeLong's variance needs so many with an event, and so many without."""


@dataclass(frozen=True, slots=True)
class Stratum:
    """The rows in which a `column` has the `level` with this index; without a column, all rows."""

    column: str | None = None
    level: int = 0
    is_subgroup: bool = False


@dataclass(frozen=True, slots=True)
class Sample:
    """What later steps need to know of a stratum. Reals have 128 places.

    Attributes:
        stratum: its place among the strata.
        rows: its rows; their censoring weights add up to the same number.
        members: the sites that have any of them.
        observed: the weighted share of rows with an event.
        expected: the mean risk.
        brier: the weighted mean of the squared errors.
        mean_logit: the weighted mean of the risks' logits.
        logit_variance: their weighted variance.
        is_robust: whether variances are sandwich estimates, for censoring weights or clusters.
        weight_bound: no site's patients have more squared weight for each row. The bound of a sum of
            squares grows by it; the rows themselves would leave a large study no digits.
    """

    stratum: int
    rows: int
    members: int
    observed: int
    expected: int
    brier: int
    mean_logit: int
    logit_variance: int
    is_robust: bool
    weight_bound: int


def strata_of(plan: AnalysisPlan, analysis: Validation) -> list[Stratum]:
    """Return all rows; then, if asked for, those outside and in the training; then the subgroups."""
    strata = [Stratum()]
    if analysis.trained is not None:
        strata += Stratum(analysis.trained, 0), Stratum(analysis.trained, 1)
    if analysis.by is not None:
        strata += (Stratum(analysis.by, level, is_subgroup=True) for level in range(plan.groups(analysis.by)))
    return strata


def is_robust(plan: AnalysisPlan, analysis: Validation) -> bool:
    """Return whether rows can have censoring weights, or share a patient."""
    return analysis.horizon is not None or plan.cluster_col is not None


def open_stratum(
    plan: AnalysisPlan, analysis: Validation, stratum: int
) -> Computation[tuple[Table, Sample | None]]:
    """Return a stratum's COUNTS by name, and its sample unless it has too few patients."""
    quantities = Quantity(COUNT, len(COUNTS), 4), Quantity(REAL, 3, 2), Quantity(REAL, 2, LOGIT_BOUND)
    ((numbers, plain, logits),) = yield [Question(Step.TOTALS, stratum, quantities)]
    counts = dict(zip(COUNTS, numbers, strict=True))
    rows, weight_bound = counts["rows"], counts.pop("weight_bound")
    if not max(counts["events"], counts["non_events"], counts["members"]) <= counts["patients"] <= rows:
        raise InconsistentTotalsError("a stratum has more patients than rows")
    if counts["members"] > MAX_MEMBERS:
        raise InconsistentTotalsError("a stratum has more members than a registry holds")
    if min(counts["events"], counts["non_events"]) < _FEWEST_PATIENTS:
        return counts, None
    observed, expected, brier, mean_logit, mean_square = (total // rows for total in (*plain, *logits))
    if not ONE < observed * rows < (rows - 1) * ONE:
        raise InconsistentTotalsError("the events' weight does not fit their number")
    return counts, Sample(
        stratum=stratum,
        rows=rows,
        members=counts["members"],
        observed=observed,
        expected=expected,
        brier=brier,
        mean_logit=mean_logit,
        logit_variance=max(0, mean_square - times(mean_logit, mean_logit)),
        is_robust=is_robust(plan, analysis),
        weight_bound=max(1, weight_bound),
    )


def estimate_of(value: int, variance: int) -> Table:
    """Return an estimate as a table has it."""
    return {"value": figure(value, ONE), "variance": figure(max(0, variance), ONE)}
