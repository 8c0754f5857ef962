"""Fits the service's model to the hospitals' noisy totals.

A reply that is opposed to the others' (`contradiction.py`) is left out first.

1. The model is Fisher's linear discriminant. The covariance is that of all users' rows, and the difference of
   the two means is shrunk by its known error (`difference.py`).
2. A logistic regression on the discriminant gives risks. It needs only the number of events and their mean
   score, and takes the distribution of scores from all users.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from math import hypot
from typing import Final

import numpy as np
from scipy.special import chdtrc

from ledgerfed.data.metrics import expit
from ledgerfed.data.series.arrays import Floats
from ledgerfed.display.notes import decisive
from ledgerfed.errors import FitError
from ledgerfed.tasks.linked.model.contradiction import find_opposed
from ledgerfed.tasks.linked.model.difference import MeanDifference, Population, add_totals, class_sizes
from ledgerfed.tasks.linked.model.directions import Directions
from ledgerfed.tasks.linked.model.linked_model import LinkedModel
from ledgerfed.tasks.linked.model.totals import NoisyTotals
from ledgerfed.tasks.linked.model.users import Users

LEAST_DEVIATIONS: Final = 4.0
"""Noise alone gives a count of so many standard deviations in one study of 30,000."""
FEWEST_OF_A_CLASS: Final = 5
"""Without any noise, a mean of fewer patients still says nothing."""
SIGNAL_LEVEL: Final = 0.05
"""The level of the test that the signals show anything of the outcome."""
NO_SIGNAL: Final = "no signal"
"""The kind of the note that they do not."""
_SLOPE_RIDGE: Final = 1e-3
"""For each user; it keeps the calibration's slope finite where the scores would separate the outcomes."""
_NEWTON_STEPS: Final = 100
_TOLERANCE: Final = 1e-9
_RERUN: Final = "a new study spends epsilon again"


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class Fit:
    """The service's model, and what it knows about it.

    Attributes:
        model: the model.
        own_event_effect: by how much a linked patient's own event has raised its log odds, on average.
        patients: the number of linked patients, with its noise.
        events: the number of those with the event, likewise.
        used: the hospitals whose replies are behind the model.
        contradicting: the hospitals whose replies are opposed to the others'.
        notes: what could change the service's decision to use the model.
    """

    model: LinkedModel
    own_event_effect: float
    patients: float
    events: float
    used: tuple[int, ...]
    contradicting: tuple[int, ...]
    notes: tuple[str, ...]


def fit_model(
    users: Users, directions: Directions, replies: Mapping[int, NoisyTotals], *, keeps_opposed: bool = False
) -> Fit:
    """Return the model of the replies, by hospital, to a table of these users in these directions.

    A study under rules before 13 `keeps_opposed` replies in its model.

    Raises:
        FitError: too few patients are linked, with or without the event; the users do not differ; or all
            replies are opposed to each other.
    """
    if not len(directions) or not replies:
        raise FitError(f"a model needs users that differ, and a reply; got {len(users):,} and {len(replies)}")
    _require_both_classes(add_totals(replies.values()))
    rows = directions.rows(users.columns)
    population = Population.of(rows, directions.shares)
    opposed = find_opposed(replies, population)
    used = tuple(hospital for hospital in replies if keeps_opposed or hospital not in opposed)
    if not used:
        raise FitError(
            "the signs of risk at one hospital are signs of safety at another, and nothing tells which is "
            f"right; ask them whether 1 stands for the event ({_RERUN})"
        )
    totals = add_totals([replies[hospital] for hospital in used])
    _require_both_classes(totals)
    events, others = class_sizes(totals)

    # 1. The discriminant.
    difference = MeanDifference.of(totals, population)
    weights = np.asarray(np.linalg.solve(population.covariance, difference.shrunk), np.float64)

    # 2. Its calibration, around the linked patients' mean.
    scores = (rows - rows.mean(axis=0)) @ weights
    slope, level = _calibrate(scores, events / (events + others), float(weights @ difference.shrunk))
    linked_mean = (totals.with_event + totals.without_event)[: len(directions)] / (events + others)
    model = LinkedModel(
        basis=users.basis,
        headings=users.headings,
        directions=directions,
        weights=slope * weights,
        intercept=float(level - slope * weights @ linked_mean),
    )

    return Fit(
        model=model,
        own_event_effect=float(slope * np.trace(difference.shrinkage) * (1 / events + 1 / others)),
        patients=float(totals.patients),
        events=float(totals.events),
        used=used,
        contradicting=opposed,
        notes=_note_no_signal(difference),
    )


def _require_both_classes(totals: NoisyTotals) -> None:
    """Raise FitError unless the counts with and without the event stand out from their noise."""
    noise = totals.noise
    if not np.isfinite([*totals.with_event, *totals.without_event, totals.events, totals.patients]).all():
        raise FitError("a reply has a total that is no number; ask the hospitals to check their nodes")
    if totals.patients < max(LEAST_DEVIATIONS * noise.patients, FEWEST_OF_A_CLASS):
        raise FitError(
            f"hardly anybody is linked: the replies count {max(totals.patients, 0):,.0f} patients, give or "
            f"take {noise.patients:,.0f} of noise; agree with the hospitals on the kind of id and on each "
            f"case's time ({_RERUN})"
        )
    classes = {
        "with": (totals.events, noise.events),
        "without": (totals.patients - totals.events, hypot(noise.patients, noise.events)),
    }
    for word, (count, deviation) in classes.items():
        needed = max(LEAST_DEVIATIONS * deviation, FEWEST_OF_A_CLASS)
        if count < needed:
            raise FitError(
                f"too few linked patients {word} the event: the replies count {max(count, 0):,.0f}, give or "
                f"take {deviation:,.0f} of noise, and a model needs {np.ceil(needed):,.0f}; link more "
                f"patients, or agree on a larger epsilon ({_RERUN})"
            )


def _calibrate(scores: Floats, rate: float, gap: float) -> tuple[float, float]:
    """Return slope and intercept of the logistic regression on centred scores [users], by Newton's method.

    Outcomes enter only by the `rate` of events, and the `gap` between the two classes' mean scores.
    """
    design = np.column_stack([scores, np.ones(len(scores))])
    observed = np.array([rate * (1 - rate) * gap, rate])
    penalty = np.diag([_SLOPE_RIDGE, _TOLERANCE])
    coefficients = np.array([0.0, np.log(rate / (1 - rate))])
    for _ in range(_NEWTON_STEPS):
        risks = expit(design @ coefficients)
        gradient = observed - risks @ design / len(design) - penalty @ coefficients
        information = design.T * (risks * (1 - risks)) @ design / len(design) + penalty
        step = np.linalg.solve(information, gradient)
        coefficients += step / max(1.0, np.abs(step).max())
        if np.abs(step).max() < _TOLERANCE:
            break
    return float(coefficients[0]), float(coefficients[1])


def _note_no_signal(difference: MeanDifference) -> tuple[str, ...]:
    chance = _chance_without_signal(difference)
    if chance <= SIGNAL_LEVEL:
        return ()
    text = (
        f"the totals show no signal beyond noise (p = {chance:.2f}); only a test on known outcomes can tell "
        "a weak model from chance"
    )
    return (decisive(text, NO_SIGNAL),)


def _chance_without_signal(difference: MeanDifference) -> float:
    """Return the p-value of equal means: a Wald test weighted by the prior, with Satterthwaite's degrees."""
    statistic = difference.value @ np.linalg.solve(difference.error, difference.shrunk)
    mean, half_variance = (
        np.trace(difference.shrinkage),
        np.trace(difference.shrinkage @ difference.shrinkage),
    )
    return float(chdtrc(mean**2 / half_variance, max(statistic, 0.0) * mean / half_variance))
