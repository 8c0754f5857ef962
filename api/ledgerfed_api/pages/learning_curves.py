"""The member's learning curves: a chart for each metric that its client reports."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from hashlib import sha256
from math import isnan
from typing import Final

from markupsafe import Markup

from ledgerfed.errors import LedgerFedError
from ledgerfed.limits import some_of
from ledgerfed.store.round_metrics import (
    EVALUATE,
    FIT,
    RoundMetrics,
    by_round,
    metric_names,
    weighted_means,
)
from ledgerfed_api.own_metrics import metrics_of
from ledgerfed_api.pages.figures import FAINT, Axis, Curve, figure
from ledgerfed_api.view import View

_LARGEST: Final = 1e100
"""No axis is drawn beyond this, nor between 0 and its inverse."""
_KINDS: Final = {EVALUATE: "together", FIT: "alone"}


@dataclass(frozen=True, slots=True)
class MetricChart:
    """The `chart` of a metric, its `newest` value and round, and the rounds whose values are `undrawn`."""

    name: str
    chart: Markup
    stage: str
    newest: str
    round: int
    undrawn: str


@dataclass(frozen=True, slots=True)
class LearningCurves:
    """`charts` of so many `members`' metrics, the number of `further` metrics, and what is amiss."""

    charts: Sequence[MetricChart] = ()
    members: int = 0
    further: int = 0
    notes: Sequence[str] = ()


def learning_curves(
    view: View, name: Callable[[int], str], rounds: range, *, most: int, best: int | None = None
) -> LearningCurves:
    """Return at most so many charts of these rounds: the loss first, then the other metrics of `evaluate`.

    The `best` round of an early stop is marked.
    """
    try:
        kept = metrics_of(view)
    except LedgerFedError as error:
        return LearningCurves(notes=[str(error)])
    entries = [one for one in kept.entries if one.round in rounds]
    metrics = metric_names(sorted(entries, key=lambda one: one.stage != EVALUATE))
    charts = [_chart(metric, _only(metric, entries), name, best) for metric in metrics[:most]]
    return LearningCurves(
        charts=charts,
        members=len({one.member for one in entries}),
        further=len(metrics) - len(charts),
        notes=kept.notes,
    )


def _only(metric: str, entries: Sequence[RoundMetrics]) -> list[RoundMetrics]:
    return [replace(one, values={metric: one.values[metric]}) for one in entries if metric in one.values]


def _chart(
    metric: str, entries: Sequence[RoundMetrics], name: Callable[[int], str], best: int | None
) -> MetricChart:
    means = {place: weighted_means(group)[metric] for place, group in by_round(entries).items()}
    places = sorted({number for number, _ in means})
    stages = [stage for stage in _KINDS if any(one.stage == stage for one in entries)]
    shown = stages[0]
    members = sorted({one.member for one in entries})
    own = {(one.member, one.round): one.values[metric] for one in entries if one.stage == shown}
    curves = [
        Curve(name(member), FAINT, [_drawn(own.get((member, number))) for number in places])
        for member in (members if members[1:] else ())
    ]
    curves += [
        Curve(stage, _KINDS[stage], [_drawn(means.get((n, stage))) for n in places]) for stage in stages
    ]
    marked = [_drawn(means.get((number, shown))) if number == best else None for number in places]
    curves.append(Curve("best round", "mark", marked))
    last = max(number for number, stage in means if stage == shown)
    undrawn = sorted({number for (number, _), value in means.items() if _drawn(value) is None})
    key = f"curve-{sha256(metric.encode()).hexdigest()[:12]}"  # a zoom stays with its metric
    return MetricChart(
        name=metric,
        chart=figure(key, f"{metric} in each round", Axis(places), curves),
        stage=shown,
        newest=f"{means[last, shown]:.4g}",
        round=last,
        undrawn=some_of([*map(str, undrawn)]) if undrawn else "",
    )


def _drawn(value: float | None) -> float | None:
    if value is None or isnan(value) or abs(value) > _LARGEST:
        return None
    return value if abs(value) * _LARGEST >= 1 else 0.0
