"""Estimates a curve from risk sets whose cumulative counts are rounded, for `study_release_curves`.

Rules:
1. the size, and the events, competing events and censored up to each time, go to the middle of their steps;
2. estimate and interval are Aalen and Johansen's on these counts, and so show nothing that rounding hides;
3. there is none once fewer than two steps seem to be at risk;
4. weights multiply the cumulative hazard, and its relative error, by what they did at the first event of the
   current step. While the events are redacted, that would show their weights, and there is no estimate.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from math import log

import numpy as np

from ledgerfed.audit.results.study_incidence import aalen_johansen, free_of_event
from ledgerfed.audit.results.study_release_counts import Rule
from ledgerfed.audit.results.study_risk_sets import RiskSet


@dataclass(frozen=True, slots=True)
class RoundedEstimate:
    """A curve at one time.

    Attributes:
        at_risk: the rounded number at risk.
        survival: the share without the event; None if it is redacted.
        greenwood: the variance of its logarithm.
        move: how far rounding can have moved it, to first order.
    """

    at_risk: int
    survival: float | None = None
    greenwood: float | None = None
    move: float = 0.0


def estimate_bins(
    size: int, exact: Sequence[RiskSet], rule: Rule, weighted: Sequence[Sequence[float]] | None
) -> list[RoundedEstimate]:
    """Return the estimate at the end of each bin, as long as enough of a group of that `size` are at risk.

    `weighted` has for each risk set with an event: the events so far, the weighted incidence, its variance.
    """
    rounded = [*_round_counts(size, exact, rule)]
    estimates = [
        RoundedEstimate(risk_set.at_risk, survival, greenwood, move)
        for risk_set, (survival, greenwood), move in zip(
            rounded, _estimate(rounded), _moves(rule.midpoint(size), rounded, rule), strict=True
        )
    ]
    if weighted is not None:
        estimates = [*_apply_weights(estimates, exact, iter(weighted), rule)]
    return [estimate for estimate, risk_set in zip(estimates, rounded, strict=True) if risk_set.ends_bin]


def _round_counts(size: int, exact: Sequence[RiskSet], rule: Rule) -> Iterator[RiskSet]:
    events = competing = 0
    for risk_set in exact:
        censored = max(0, size - events - competing - risk_set.at_risk)
        at_risk = rule.midpoint(size) - sum(map(rule.midpoint, (events, competing, censored)))
        if at_risk < rule.fewest_at_risk:
            return
        new_events = min(at_risk, rule.midpoint(events + risk_set.events) - rule.midpoint(events))
        new_competing = rule.midpoint(competing + risk_set.competing) - rule.midpoint(competing)
        yield RiskSet(at_risk, new_events, min(new_competing, at_risk - new_events), risk_set.ends_bin)
        events += risk_set.events
        competing += risk_set.competing


def _estimate(risk_sets: Sequence[RiskSet]) -> list[tuple[float, float | None]]:
    """Return the share without the event after each risk set, and the variance of its logarithm."""
    at_risk, events, competing, _ = np.array(risk_sets, np.float64).reshape(-1, 4).T
    censored = np.maximum(0, -np.diff(at_risk, append=0) - events - competing)
    counts = np.column_stack([censored, events, competing])
    incidence, variance = aalen_johansen(counts, counts, [True] * len(counts))
    return [*map(free_of_event, incidence.tolist(), variance.tolist())]


def _moves(size: int, rounded: Sequence[RiskSet], rule: Rule) -> Iterator[float]:
    """Yield how far the estimate after each risk set can be from the exact one.

    An event moves a curve by a patient's *mass*, which grows as others are censored. Half a step of events
    may be missing, or be counted at another mass. And each mass is off by as much as the numbers at risk.
    """
    half, free, incidence = rule.step / 2, 1.0, 0.0
    for at_risk, events, competing, _ in rounded:
        mass = free / at_risk
        incidence += events * mass
        free -= (events + competing) * mass
        of_events = half * (2 * mass - 1 / size)
        of_masses = rule.step * mass * incidence
        yield (of_events + of_masses) * at_risk / (at_risk - half) if incidence else 0.0


def _apply_weights(
    estimates: Sequence[RoundedEstimate],
    exact: Sequence[RiskSet],
    weighted: Iterator[Sequence[float]],
    rule: Rule,
) -> Iterator[RoundedEstimate]:
    events, lowest = 0, 1.0
    of_step = current = (1.0, 1.0)
    for estimate, risk_set, unweighted in zip(
        estimates, exact, _estimate(exact[: len(estimates)]), strict=False
    ):
        if risk_set.events:
            current = _effect_of_weights(unweighted, free_of_event(*next(weighted)[1:])) or current
            if rule.midpoint(events + risk_set.events) > rule.midpoint(events):
                of_step = current
            events += risk_set.events
        if estimate.survival is None or rule.hides(events):
            yield RoundedEstimate(estimate.at_risk)
            continue
        hazard_factor, variance_factor = of_step
        lowest = min(lowest, estimate.survival**hazard_factor)
        ends = np.clip([estimate.survival - estimate.move, estimate.survival + estimate.move], 0, 1)
        move = float(np.abs(ends ** current[0] - lowest).max())
        greenwood = None if estimate.greenwood is None else estimate.greenwood * variance_factor
        yield RoundedEstimate(estimate.at_risk, lowest, greenwood, move)


def _effect_of_weights(
    unweighted: tuple[float, float | None], weighted: tuple[float, float | None]
) -> tuple[float, float] | None:
    """Return the factors of the cumulative hazard and of its variance; None where a curve is 0 or 1."""
    (plain, plain_variance), (survival, variance) = unweighted, weighted
    if not (plain_variance and variance and plain < 1 and survival < 1):
        return None
    return log(survival) / log(plain), variance / plain_variance
