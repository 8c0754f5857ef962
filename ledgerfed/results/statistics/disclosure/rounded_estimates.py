"""Estimates one group's curve from rounded counts, for a release.

An exact survival curve falls by events / at risk, and so gives the exact counts back. A released one is
therefore estimated anew. The input is the group's exact `RiskSet`s, in the order of time: those at risk,
their events and competing events, and whether a time bin ends there. The plan's `Rule` divides counts into
*steps*, by default of 6, and `rule.midpoint` gives the middle of a count's step: 3 for 1 to 6, 9 for 7 to 12,
and 0 for 0.

Rules:
1. the size, and the events, competing events and censored up to each time, go to the middle of their steps;
2. estimate and interval are Aalen and Johansen's on these counts, and so show nothing that rounding hides.
   The interval is then widened for the error of the rounding;
3. there is none once fewer than two steps seem to be at risk;
4. weights multiply the cumulative hazard, and its relative error, by what they did at the first event of the
   current step. While the events so far are too few to be shown, that would show their weights, and there is
   no estimate.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from math import hypot, log
from typing import Final, NamedTuple

import numpy as np

from ledgerfed.results.statistics.disclosure.counts import Rule
from ledgerfed.results.statistics.disclosure.risk_sets import RiskSet
from ledgerfed.results.statistics.incidence import aalen_johansen, to_survival

_MARGIN_OF_A_MOVE: Final = 0.5
"""A `move` is the worst case of several roundings at once; about 95 % of errors are within this share."""


@dataclass(frozen=True, slots=True)
class RoundedEstimate:
    """A curve at one time.

    Attributes:
        at_risk: the rounded number at risk.
        survival: the share without the event; None if it is redacted.
        greenwood: the variance of its logarithm; None if the share is redacted or 0.
        move: how far rounding can have moved the share, to first order.
    """

    at_risk: int
    survival: float | None = None
    greenwood: float | None = None
    move: float = 0.0

    def widen(self, share: float, lower: float, upper: float) -> tuple[float, float]:
        """Return the interval of a share with the rounding's margin added in squares, within 0 and 1."""
        margin = _MARGIN_OF_A_MOVE * self.move
        return max(0.0, share - hypot(share - lower, margin)), min(1.0, share + hypot(upper - share, margin))


class _WeightEffect(NamedTuple):
    """By what factors weights multiply the cumulative `hazard`, -log(survival), and its `variance`."""

    hazard: float = 1.0
    variance: float = 1.0


def estimate_bins(
    size: int, exact: Sequence[RiskSet], rule: Rule, weighted: Sequence[Sequence[float]] | None
) -> list[RoundedEstimate]:
    """Return the estimate at the end of each time bin, as long as enough are at risk (rule 3).

    Args:
        size: the exact number of the group's rows.
        exact: its exact risk sets.
        rule: how counts are rounded and redacted.
        weighted: the exact weighted curve, or None without weights. For each risk set with an event, it has
            the events so far, the incidence and its variance.
    """
    rounded = list(_round_counts(size, exact, rule))
    curve = _estimate_curve(rounded)
    moves = _bound_rounding_errors(rule.midpoint(size), rounded, rule)
    estimates = [
        RoundedEstimate(risk_set.at_risk, survival, greenwood, move)
        for risk_set, (survival, greenwood), move in zip(rounded, curve, moves, strict=True)
    ]
    if weighted is not None:
        estimates = list(_apply_weights(estimates, exact, iter(weighted), rule))
    return [estimate for estimate, risk_set in zip(estimates, rounded, strict=True) if risk_set.ends_bin]


def _round_counts(size: int, exact: Sequence[RiskSet], rule: Rule) -> Iterator[RiskSet]:
    """Yield the risk sets that follow from the rounded cumulative counts (rules 1 and 3)."""
    events = competing = 0  # exact, and before the current risk set
    for risk_set in exact:
        censored = max(0, size - events - competing - risk_set.at_risk)
        gone = rule.midpoint(events) + rule.midpoint(competing) + rule.midpoint(censored)
        at_risk = rule.midpoint(size) - gone
        if at_risk < rule.fewest_at_risk:
            return
        # Events appear only where their cumulative count enters a new step, and never exceed those at risk.
        new_events = min(at_risk, rule.midpoint(events + risk_set.events) - rule.midpoint(events))
        new_competing = rule.midpoint(competing + risk_set.competing) - rule.midpoint(competing)
        yield RiskSet(at_risk, new_events, min(new_competing, at_risk - new_events), risk_set.ends_bin)
        events += risk_set.events
        competing += risk_set.competing


def _estimate_curve(risk_sets: Sequence[RiskSet]) -> list[tuple[float, float | None]]:
    """Return the share without the event after each risk set, and the variance of its logarithm."""
    at_risk, events, competing, _ = np.array(risk_sets, np.float64).reshape(-1, 4).T
    # Whoever is not in the next risk set, and had no event, was censored.
    censored = np.maximum(0, -np.diff(at_risk, append=0) - events - competing)
    counts = np.column_stack([censored, events, competing])
    # Each row weighs 1, so the counts are the sums of the weights and of their squares.
    incidence, variance = aalen_johansen(weights=counts, squares=counts, are_tied=[True] * len(counts))
    return list(map(to_survival, incidence.tolist(), variance.tolist()))


def _bound_rounding_errors(size: int, rounded: Sequence[RiskSet], rule: Rule) -> Iterator[float]:
    """Yield how far the estimate after each risk set can be from the exact one.

    An event moves a curve by a patient's *mass*, which starts at 1 / `size` and grows as others are censored.
    Half a step of events may be missing, or be counted at another mass. And each mass is off by as much as
    the numbers at risk.
    """
    half_step = rule.step / 2
    event_free, incidence = 1.0, 0.0
    for at_risk, events, competing, _ in rounded:
        mass = event_free / at_risk
        incidence += events * mass
        event_free -= (events + competing) * mass
        from_events = half_step * (2 * mass - 1 / size)
        from_masses = rule.step * mass * incidence
        if incidence:
            yield (from_events + from_masses) * at_risk / (at_risk - half_step)
        else:  # a count of no events is not rounded
            yield 0.0


def _apply_weights(
    estimates: Sequence[RoundedEstimate],
    exact: Sequence[RiskSet],
    weighted: Iterator[Sequence[float]],
    rule: Rule,
) -> Iterator[RoundedEstimate]:
    """Yield the unweighted `estimates` with the effect of the weights (rule 4)."""
    events, survival = 0, 1.0
    # The estimate uses the effect at the step's first event. The latest effect enters only its `move`.
    step_effect = latest_effect = _WeightEffect()
    exact_curve = _estimate_curve(exact[: len(estimates)])
    for estimate, risk_set, unweighted in zip(estimates, exact, exact_curve, strict=False):
        if risk_set.events:
            _, incidence, variance = next(weighted)
            effect = _measure_weight_effect(unweighted, to_survival(incidence, variance))
            if effect is not None:
                latest_effect = effect
            starts_step = rule.midpoint(events + risk_set.events) > rule.midpoint(events)
            if starts_step:
                step_effect = latest_effect
            events += risk_set.events
        if estimate.survival is None or rule.hides(events):
            yield RoundedEstimate(estimate.at_risk)
            continue

        # A factor of the hazard is a power of the survival. The curve must not rise where that factor falls.
        survival = min(survival, estimate.survival**step_effect.hazard)
        unweighted_range = np.clip(
            [estimate.survival - estimate.move, estimate.survival + estimate.move], 0, 1
        )
        move = float(np.abs(unweighted_range**latest_effect.hazard - survival).max())
        greenwood = None if estimate.greenwood is None else estimate.greenwood * step_effect.variance
        yield RoundedEstimate(estimate.at_risk, survival, greenwood, move)


def _measure_weight_effect(
    unweighted: tuple[float, float | None], weighted: tuple[float, float | None]
) -> _WeightEffect | None:
    """Compare two exact curves at one time, each as survival and greenwood; None where one is 0 or 1."""
    unweighted_survival, unweighted_greenwood = unweighted
    survival, greenwood = weighted
    if not (unweighted_greenwood and greenwood and unweighted_survival < 1 and survival < 1):
        return None
    return _WeightEffect(log(survival) / log(unweighted_survival), greenwood / unweighted_greenwood)
