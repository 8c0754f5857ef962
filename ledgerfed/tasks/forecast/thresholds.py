"""Derives the thresholds of the gates that depend on chance, from a stated false-rejection rate.

Each is the value that an honest update exceeds with a probability of FALSE_REJECTION at most, given the
number of columns d, the number of members, and the fewest rows that an update may claim, 3 d.
docs/protocol/information.md has the formulas, and `python -m experiments.honest_admission` measures the rate.
"""

from __future__ import annotations

import math
from dataclasses import replace
from statistics import NormalDist
from typing import Final

from ledgerfed.data.regression.own_error import MOST_FOR_NOISE, TWINS, least_variance, nearest
from ledgerfed.data.regression.random_effects import FAINTEST
from ledgerfed.protocol.configuration import SAMPLES_PER_COLUMN
from ledgerfed.protocol.round_limits import Gates
from ledgerfed.protocol.score import ONE
from ledgerfed.tasks.forecast.model.training.discount import FROM_BASE

FALSE_REJECTION: Final = 0.001
"""How often one gate may refuse an honest update."""


def derived(fixed: Gates, width: int, members: int, rate: float = FALSE_REJECTION) -> Gates:
    """Return the `fixed` gates with the thresholds for so many columns and members, at this `rate`."""
    twins = math.floor(ONE * twin_distance(width, max(1, members - 1) * (1 + fixed.copy_memory), rate))
    return replace(
        fixed,
        moment_band=round(ONE / rate),  # Markov's inequality: a standardised column has a mean square of 1
        twin_distance=twins,
        ring_distance=twins,
        misfit_limit=math.ceil(ONE * misfit_limit(width, rate)),
    )


def twin_distance(width: int, compared: int, rate: float) -> float:
    """Return how near an honest update comes to any of so many others at this `rate` (Bonferroni).

    Every honest update has an error of its own, of a known least variance (`data.regression.own_error`).
    """
    variance = min(least_variance(width), MOST_FOR_NOISE)
    return min(TWINS, variance * nearest(width, rate / compared))


def misfit_limit(width: int, rate: float) -> float:
    """Return the misfit that an honest update exceeds at this `rate`.

    Its rows have a misfit of 1 at most, and it overstates their residual by FAINTEST at most. An added error
    of v a row raises the misfit by v + 2 c sqrt(v), where the cosine c between that error and the distance
    from the base model has the variance 1/d.
    """
    added = max(least_variance(width), FROM_BASE) / SAMPLES_PER_COLUMN
    cosine = min(1.0, NormalDist().inv_cdf(1 - rate) / math.sqrt(width))
    return 1 + FAINTEST + added + 2 * cosine * math.sqrt(added)
