"""The plots of a risk model as SVG: ROC, calibration, odds ratios, gain by member, and convergence.

ROC, calibration and losses are what the members have `said` of their held-out patients, pooled; no audit can
check them. A member's *local* model is fitted on its own data alone, and its *personal* one is the global
model, adapted to those data. A term's `modality` is the source of its feature; an intercept has none.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from math import ceil, isnan, sqrt
from typing import Final

from markupsafe import Markup

from ledgerfed.consensus.newton.decision import CONVERGED, CONVERGED_WITHOUT_RIDGE
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.score import ONE
from ledgerfed.report.figures import draw_forest, phone_svg_of
from ledgerfed.report.plot import (
    INK,
    OTHER,
    Axis,
    Plot,
    Point,
    linear_axis,
    log_axis,
    plot_with_rows,
)
from ledgerfed.results.risk.figures import RiskRound
from ledgerfed.results.risk.odds_ratios import OddsRatio
from ledgerfed.results.risk.reported import MemberGain, PooledValidation
from ledgerfed.results.value import Estimate, ForestPlot

STRONGEST: Final = 15
"""The most features in the forest plot."""
MOST_MEMBERS: Final = 40
"""The most members for whom a page plots the gain."""


def roc_plot(said: PooledValidation) -> Markup:
    """Return the ROC curve beside the diagonal of chance."""
    x = linear_axis("false positive rate (1 − specificity)", 0, 1, ".0%")
    plot = Plot(
        f"ROC curve, pooled AUROC {said.auroc:.3f}, self-reported", x, linear_axis("sensitivity", 0, 1, ".0%")
    )
    plot.line([(0, 0), (1, 1)], INK, dashed=True)
    plot.line([(0, 0), *((point.false_positive_rate, point.sensitivity) for point in said.roc)])
    return plot.svg()


def calibration_plot(said: PooledValidation) -> Markup:
    """Return observed against predicted risk, with intervals."""
    top = max(max(group.risk, group.upper) for group in said.calibration)
    x, y = (linear_axis(title, 0, top, ".0%") for title in ("predicted risk", "observed share of events"))
    plot = Plot("Calibration plot, self-reported", x, y)
    plot.line([(0, 0), (x.high, y.high)], INK, dashed=True)
    for group in said.calibration:
        plot.line([(group.risk, group.lower), (group.risk, group.upper)])
        plot.dot((group.risk, group.observed))
    return plot.svg()


def strongest(terms: Sequence[OddsRatio]) -> list[OddsRatio]:
    """Return the features whose coefficients are most standard errors from zero, highest odds ratio first.

    Where no standard error is known, they are those whose odds ratios are farthest from 1.
    """
    features = [term for term in terms if term.modality and term.std_error > 0]
    features.sort(key=lambda term: -abs(term.coefficient) / term.std_error)
    if not features:
        features = [term for term in terms if term.modality and not term.withheld and isnan(term.std_error)]
        features.sort(key=lambda term: -abs(term.coefficient * term.per))
    return sorted(features[:STRONGEST], key=lambda term: -term.odds_ratio)


def forest_plot(terms: Sequence[OddsRatio], *, words: Mapping[tuple[str, str], str] | None = None) -> Markup:
    """Return odds ratios with their intervals, if known; any `words` are labels, by modality and feature.

    The plot for phones follows it.
    """
    has_intervals = not any(isnan(term.lower) for term in terms)
    estimates = []
    for term in terms:
        label = words[term.modality, term.feature] if words else f"{term.modality}: {term.feature}"
        ends = (term.lower, term.upper) if has_intervals else (term.odds_ratio, term.odds_ratio)
        estimates.append(Estimate(label, term.odds_ratio, *ends))
    figure = ForestPlot(
        title="Forest plot of odds ratios",
        x_title="odds ratio: below 1 lower risk, above 1 higher risk",
        estimates=estimates,
        caption="With 95 % intervals.",
        of_ratios=True,
    )
    plot = draw_forest(figure, has_intervals=has_intervals)
    return plot + phone_svg_of(replace(figure, x_title="odds ratio"))


def gain_plot(members: Sequence[MemberGain], name: Callable[[int], str]) -> Markup:
    """Return each member's AUROC with its local model and with its personal one."""
    areas = [area for member in members for area in (member.auroc, member.local_auroc)]
    x = linear_axis("AUROC: higher is better", min(areas), max(areas))
    names = [name(member.node) for member in members]
    plot = plot_with_rows(
        "AUROC of each member, local and personal", x, names, label_room=110, axis_length=250
    )
    for row, member in enumerate(members):
        plot.line([(member.local_auroc, -row), (member.auroc, -row)], INK, dashed=True)
        plot.dot((member.local_auroc, -row), OTHER, hollow=True)
        plot.dot((member.auroc, -row))
    return plot.svg()


def step_plot(rounds: Sequence[RiskRound], basis: RiskBasis) -> Markup:
    """Return how far the coefficients moved in each round, beside the limit of convergence, if any."""
    points = [(float(risk_round.number), risk_round.step) for risk_round in rounds]
    # The protocol's limits are on the mean square of the coefficients' moves, in fixed point.
    limit = sqrt((CONVERGED if basis.is_penalised else CONVERGED_WITHOUT_RIDGE) / ONE)
    decades = [10.0**power for power in range(-3, 5)]
    y = log_axis("step, in standard errors", [limit, *(step for _, step in points)], decades)
    plot = Plot("Newton step by round", _rounds_axis(rounds), y, height=240)
    if not rounds[-1].hidden:  # by secure aggregation
        plot.line([(plot.x.low, limit), (plot.x.high, limit)], INK, dashed=True)
    _draw_dotted_line(plot, points)
    return plot.svg()


def loss_plot(rounds: Sequence[RiskRound]) -> Markup:
    """Return the log loss that members report in each round, beside their local models'; empty if none."""
    reports = [
        (float(risk_round.number), risk_round.validation) for risk_round in rounds if risk_round.validation
    ]
    if not reports:
        return Markup()
    losses = [loss for _, report in reports for loss in (report.log_loss, report.local_log_loss)]
    y = linear_axis("held-out log loss", min(losses), max(losses))
    plot = Plot("Held-out log loss by round", _rounds_axis(rounds), y, height=240)
    local = [(number, report.local_log_loss) for number, report in reports]
    plot.line(local, OTHER, dashed=True)
    for point in local:
        plot.dot(point, OTHER, hollow=True)
    _draw_dotted_line(plot, [(number, report.log_loss) for number, report in reports])
    return plot.svg()


def _draw_dotted_line(plot: Plot, points: Sequence[Point]) -> None:
    plot.line(points)
    for point in points:
        plot.dot(point)


def _rounds_axis(rounds: Sequence[RiskRound]) -> Axis:
    first, last = rounds[0].number, rounds[-1].number
    numbers = range(first, last + 1, ceil((last - first + 1) / 8))
    return Axis("round", first - 0.5, last + 0.5, [(number, str(number)) for number in numbers])
