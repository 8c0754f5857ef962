"""What the members of a risk federation publish about a model's quality, pooled for ROC and calibration.

Nobody can check these figures. They are binned, measured on units that each member holds out, and about the
model that the round started from, in each member's personal blend. A member's figures are the *summary* that
it sends with an open update. They are fixed-point integers with 16 binary places (Q16), in which ONE stands
for 1.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise
from math import nan, sqrt
from statistics import fmean
from typing import Final

from ledgerfed.protocol.risk.newton import WEIGHTED_FIGURES, RiskBin, Summary, Validation
from ledgerfed.protocol.score import ONE
from ledgerfed.results.risk.odds_ratios import normal_quantile

GROUPS: Final = 10
"""The most groups of a calibration table: deciles of risk."""
LEVEL: Final = 95
"""The confidence level of intervals, in per cent."""


@dataclass(frozen=True, slots=True)
class RocPoint:
    """A point of the ROC curve.

    Attributes:
        threshold: the bins whose mean risk is at least this are flagged.
        false_positive_rate: the share of the non-events that are in these bins.
        sensitivity: the share of the events that are.
    """

    threshold: float
    false_positive_rate: float
    sensitivity: float


@dataclass(frozen=True, slots=True)
class CalibrationGroup:
    """Cases of similar risk.

    Attributes:
        cases: their number.
        events: how many had the outcome.
        risk: their mean predicted risk.
        observed: the share that had the outcome.
        lower: the lower end of Wilson's 95 % interval of that share, widened by the design effect.
        upper: its upper end.
    """

    cases: int
    events: int
    risk: float
    observed: float
    lower: float
    upper: float


@dataclass(frozen=True, slots=True)
class MemberGain:
    """What one member reports of the federated model, and of the one from its own cases alone.

    Attributes:
        node: the member's registry index.
        cases: on how many cases it has measured.
        events: how many of them had the outcome.
        auroc: the federated model's area under the ROC curve.
        local_auroc: the local model's.
        log_loss: the federated model's log loss; lower is better.
        local_log_loss: the local model's.
    """

    node: int
    cases: int
    events: int
    auroc: float
    local_auroc: float
    log_loss: float
    local_log_loss: float

    @property
    def gains(self) -> bool:
        """Whether the federated model has the lower log loss."""
        return self.log_loss < self.local_log_loss


@dataclass(frozen=True, slots=True)
class PooledValidation:
    """The members' reports together. A mean weights each member by its cases.

    Attributes:
        cases: the cases of all reports.
        events: how many of them had the outcome.
        auroc: the area under `roc`, which also compares the cases of different members.
        log_loss: the federated model's mean log loss.
        local_log_loss: that of the members' local models.
        roc: the ROC curve of all members' bins, from the highest threshold down.
        calibration: at most GROUPS groups of about equal size, by ascending risk.
        members: each member's own figures.
        weighted: whether all reports are weighted for censoring. Otherwise the next four are None.
        brier: the federated model's mean Brier score.
        local_brier: that of the local models.
        concordance: the federated model's mean concordance.
        local_concordance: that of the local models.
        auroc_within_sites: the members' AUROCs, each weighted by its pairs of an event and a non-event.
    """

    cases: int
    events: int
    auroc: float
    log_loss: float
    local_log_loss: float
    roc: tuple[RocPoint, ...]
    calibration: tuple[CalibrationGroup, ...]
    members: tuple[MemberGain, ...]
    weighted: bool = False
    brier: float | None = None
    local_brier: float | None = None
    concordance: float | None = None
    local_concordance: float | None = None
    auroc_within_sites: float = nan


def pooled_validation(summaries: Mapping[int, Summary], design_effect: int = ONE) -> PooledValidation | None:
    """Return the pooled reports of members by index; None if none has any. `design_effect` is Q16.

    A report counts if its bins hold events and non-events, and no more of either than the update declares.
    """
    reports = {
        node: summary.validation
        for node, summary in sorted(summaries.items())
        if summary.validation and _is_possible(summary)
    }
    if not reports:
        return None
    members = tuple(_read_gain(node, report) for node, report in reports.items())
    cases = sum(member.cases for member in members)
    ties = _merge_equal_risks(risk_bin for report in reports.values() for risk_bin in report.bins)
    roc = _trace_roc(ties)

    weighted = all(report.brier is not None for report in reports.values())
    weighted_means = {}
    if weighted:
        for name in WEIGHTED_FIGURES:
            total = sum(member.cases * getattr(reports[member.node], name) for member in members)
            weighted_means[name] = total / (cases * ONE)
    return PooledValidation(
        cases=cases,
        events=sum(member.events for member in members),
        auroc=_measure_area(roc),
        log_loss=sum(member.cases * member.log_loss for member in members) / cases,
        local_log_loss=sum(member.cases * member.local_log_loss for member in members) / cases,
        roc=roc,
        calibration=tuple(_summarise_group(run, design_effect / ONE) for run in _split_by_risk(ties, cases)),
        members=members,
        weighted=weighted,
        auroc_within_sites=fmean(
            [m.auroc for m in members], [m.events * (m.cases - m.events) for m in members]
        ),
        **weighted_means,
    )


@dataclass(frozen=True, slots=True)
class _Tie:
    """All bins with one mean risk.

    Attributes:
        risk: that risk, from 0 to 1.
        cases: the cases in these bins.
        events: the events among them.
    """

    risk: float
    cases: int
    events: int


def _count_cases_and_events(report: Validation | None) -> tuple[int, int]:
    bins = report.bins if report else ()
    return sum(risk_bin.cases for risk_bin in bins), sum(risk_bin.events for risk_bin in bins)


def _is_possible(summary: Summary) -> bool:
    cases, events = _count_cases_and_events(summary.validation)
    return 0 < events <= summary.events and 0 < cases - events <= summary.non_events


def _read_gain(node: int, report: Validation) -> MemberGain:
    figures = report.auroc, report.local_auroc, report.log_loss, report.local_log_loss
    return MemberGain(node, *_count_cases_and_events(report), *(figure / ONE for figure in figures))


def _merge_equal_risks(bins: Iterable[RiskBin]) -> list[_Tie]:
    """Return the bins of all members, by ascending risk."""
    cases, events = Counter[int](), Counter[int]()
    for risk_bin in bins:
        cases[risk_bin.risk] += risk_bin.cases
        events[risk_bin.risk] += risk_bin.events
    return [_Tie(risk / ONE, cases[risk], events[risk]) for risk in sorted(cases)]


def _trace_roc(ascending: Sequence[_Tie]) -> tuple[RocPoint, ...]:
    """Return a point for each risk, from the highest down; the curve starts before them, at (0, 0)."""
    events = sum(tie.events for tie in ascending)
    non_events = sum(tie.cases for tie in ascending) - events
    points = []
    true_positives = false_positives = 0
    for tie in reversed(ascending):
        true_positives += tie.events
        false_positives += tie.cases - tie.events
        points.append(RocPoint(tie.risk, false_positives / non_events, true_positives / events))
    return tuple(points)


def _measure_area(roc: Sequence[RocPoint]) -> float:
    """Return the area under the curve, by the trapezoidal rule."""
    corners = [(0.0, 0.0), *((point.false_positive_rate, point.sensitivity) for point in roc)]
    return sum((x1 - x0) * (y0 + y1) / 2 for (x0, y0), (x1, y1) in pairwise(corners))


def _split_by_risk(ascending: Sequence[_Tie], cases: int) -> Iterable[list[_Tie]]:
    """Return at most GROUPS runs of about equal size; a bin goes where its middle lies."""
    groups: dict[int, list[_Tie]] = {}
    cases_before = 0
    for tie in ascending:
        twice_middle = 2 * cases_before + tie.cases
        groups.setdefault(GROUPS * twice_middle // (2 * cases), []).append(tie)
        cases_before += tie.cases
    return groups.values()


def _summarise_group(ties: Sequence[_Tie], design_effect: float) -> CalibrationGroup:
    cases, events = sum(tie.cases for tie in ties), sum(tie.events for tie in ties)
    risk = sum(tie.cases * tie.risk for tie in ties) / cases
    share = events / cases
    # Wilson's interval, with k = z² / n for the effective number of cases n.
    k = normal_quantile(LEVEL) ** 2 * design_effect / cases
    centre = (share + k / 2) / (1 + k)
    half_width = sqrt(k * share * (1 - share) + k * k / 4) / (1 + k)
    lower, upper = max(0.0, centre - half_width), min(1.0, centre + half_width)
    return CalibrationGroup(cases, events, risk, share, lower, upper)
