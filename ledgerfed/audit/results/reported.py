"""What the members of a risk federation publish about a model's quality, pooled for ROC and calibration.

Nobody can check these figures. They are binned, measured on units that each member holds out, and about the
model that the round started from, in each member's personal blend.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from itertools import accumulate, pairwise
from math import sqrt
from typing import Final

from ledgerfed.audit.results.odds_ratios import normal_quantile
from ledgerfed.protocol.newton import WEIGHTED_FIGURES, RiskBin, Summary, Validation
from ledgerfed.protocol.score import ONE

GROUPS: Final = 10
LEVEL: Final = 95


@dataclass(frozen=True, slots=True)
class RocPoint:
    """The shares of non-events and of events in the bins whose mean risk is at least `threshold`."""

    threshold: float
    false_positive_rate: float
    sensitivity: float


@dataclass(frozen=True, slots=True)
class CalibrationGroup:
    """Cases of similar risk: their mean predicted `risk`, and the `observed` share of events.

    `lower` and `upper` are Wilson's 95 % interval of that share, widened by the design effect.
    """

    cases: int
    events: int
    risk: float
    observed: float
    lower: float
    upper: float


@dataclass(frozen=True, slots=True)
class MemberGain:
    """What the member with registry index `node` reports of the federated model and of its local one."""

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
    """The members' reports together; `auroc` is the area under `roc`, and log losses are means by case.

    If all are `weighted` for censoring, there are Brier scores and concordances, also as means by case.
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


def pooled_validation(summaries: Mapping[int, Summary], design_effect: int = ONE) -> PooledValidation | None:
    """Return the pooled reports of members by index; None if none has any. `design_effect` is Q16.

    A report counts if its bins hold events and non-events, and no more of either than the update declares.
    """
    said = {node: s.validation for node, s in sorted(summaries.items()) if s.validation and _is_possible(s)}
    if not said:
        return None
    members = tuple(_gain(node, validation) for node, validation in said.items())
    bins, cases = _by_risk(b for v in said.values() for b in v.bins), sum(m.cases for m in members)
    roc, weighted = _roc(bins), all(validation.brier is not None for validation in said.values())
    means = {
        name: sum(m.cases * getattr(said[m.node], name) for m in members) / (cases * ONE)
        for name in WEIGHTED_FIGURES
        if weighted
    }
    return PooledValidation(
        cases=cases,
        events=sum(m.events for m in members),
        auroc=_area(roc),
        log_loss=sum(m.cases * m.log_loss for m in members) / cases,
        local_log_loss=sum(m.cases * m.local_log_loss for m in members) / cases,
        roc=roc,
        calibration=tuple(_group(part, design_effect / ONE) for part in _parts(bins, cases)),
        members=members,
        weighted=weighted,
        **means,
    )


@dataclass(frozen=True, slots=True)
class _Tie:
    """The cases of all bins with one mean risk."""

    risk: float
    cases: int
    events: int


def _counts(validation: Validation | None) -> tuple[int, int]:
    bins = validation.bins if validation else ()
    return sum(b.cases for b in bins), sum(b.events for b in bins)


def _is_possible(summary: Summary) -> bool:
    cases, events = _counts(summary.validation)
    return 0 < events <= summary.events and 0 < cases - events <= summary.non_events


def _gain(node: int, said: Validation) -> MemberGain:
    figures = said.auroc, said.local_auroc, said.log_loss, said.local_log_loss
    return MemberGain(node, *_counts(said), *(figure / ONE for figure in figures))


def _by_risk(bins: Iterable[RiskBin]) -> list[_Tie]:
    cases, events = Counter[int](), Counter[int]()
    for one in bins:
        cases[one.risk] += one.cases
        events[one.risk] += one.events
    return [_Tie(risk / ONE, cases[risk], events[risk]) for risk in sorted(cases)]


def _roc(ascending: Sequence[_Tie]) -> tuple[RocPoint, ...]:
    """Return a point for each risk, from the highest down; the curve starts before them, at (0, 0)."""
    ties = ascending[::-1]
    found = [*accumulate(tie.events for tie in ties)]
    alarms = [*accumulate(tie.cases - tie.events for tie in ties)]
    return tuple(
        RocPoint(tie.risk, false / alarms[-1], true / found[-1])
        for tie, false, true in zip(ties, alarms, found, strict=True)
    )


def _area(roc: Sequence[RocPoint]) -> float:
    corners = [(0.0, 0.0), *((point.false_positive_rate, point.sensitivity) for point in roc)]
    return sum((x1 - x0) * (y0 + y1) / 2 for (x0, y0), (x1, y1) in pairwise(corners))


def _parts(ascending: Sequence[_Tie], cases: int) -> Iterable[list[_Tie]]:
    """Return at most GROUPS runs of about equal size; a bin goes where its middle lies."""
    parts: dict[int, list[_Tie]] = {}
    for tie, upto in zip(ascending, accumulate(tie.cases for tie in ascending), strict=True):
        parts.setdefault(GROUPS * (2 * upto - tie.cases) // (2 * cases), []).append(tie)
    return parts.values()


def _group(ties: Sequence[_Tie], design_effect: float) -> CalibrationGroup:
    cases, events = sum(tie.cases for tie in ties), sum(tie.events for tie in ties)
    share, k = events / cases, normal_quantile(LEVEL) ** 2 * design_effect / cases
    centre, half = (share + k / 2) / (1 + k), sqrt(k * share * (1 - share) + k * k / 4) / (1 + k)
    risk = sum(tie.cases * tie.risk for tie in ties) / cases
    return CalibrationGroup(cases, events, risk, share, max(0.0, centre - half), min(1.0, centre + half))
