"""What one site computes for a cross-site evaluation: a model of its own, and scores of the others' models.

Internal: it may change in any release.
"""

from __future__ import annotations

import math
from collections.abc import Callable
from dataclasses import dataclass
from enum import StrEnum
from typing import Annotated, Final

from ledgerfed.errors import FitError
from ledgerfed.protocol.document import Record
from ledgerfed.tasks.network.clients.learner import REFITTED_LOSS, Learner, Vector
from ledgerfed.tasks.network.clients.scoring_metrics import AGREEMENT, CROSS_SITE_ROWS

CROSS_SITE: Final = {"cross_site": True}
"""What the clients' `config` has throughout."""
LEAST_FITS: Final = 5
LEAST_EXAMPLES: Final = 6400
"""That is 200 batches of 32, so that a small site's model also leaves the first weights behind."""
MOST_FITS: Final = 200
HAS_PERSONAL_LAYERS: Final = (
    "the client keeps personal layers, without which no other site can evaluate its model; share all layers "
    "for the cross-site evaluation"
)


class Gap(StrEnum):
    """Why a site has given no agreement for a model."""

    NO_METRIC = "no metric"
    UNDEFINED = "undefined"
    FAILED = "failed"


@dataclass(frozen=True, slots=True)
class Score(Record):
    """A model's agreement with so many `rows` of another site, in `thousandths`; or else a `gap`."""

    thousandths: Annotated[int, -1000, 1000] = 0
    rows: Annotated[int, 1, CROSS_SITE_ROWS] = 1
    gap: Gap | None = None

    @property
    def agreement(self) -> float:
        """The correlation of the model's predictions with the site's labels."""
        return self.thousandths / 1000


def train_alone(learner: Learner, first: Vector, heading: str, tell: Callable[[str], None]) -> Vector:
    """Return the model that a site reaches without the others; FitError: its client fails."""
    model, examples = first, 0
    for number in range(1, MOST_FITS + 1):
        trained = learner.train(model, number)
        model, examples = trained.vector, examples + trained.examples
        tell(f"{heading}: fit {number}, {examples:,} examples seen")
        if number >= LEAST_FITS and examples >= LEAST_EXAMPLES:
            break
    return model


def score_model(learner: Learner, model: Vector) -> Score:
    """Return how another site's model agrees with this site's labels; FitError: its client fails."""
    evaluated = learner.evaluate(model, 1)
    if not evaluated.metrics.keys() & {AGREEMENT, REFITTED_LOSS}:
        return Score(gap=Gap.NO_METRIC)
    agreement = evaluated.metrics.get(AGREEMENT, math.nan)
    if math.isnan(agreement):
        return Score(gap=Gap.UNDEFINED)
    if abs(round(agreement, 3)) > 1:
        raise FitError(
            f"the client's evaluate returned the agreement {agreement:g}, which is no correlation; take it "
            "from lf.scoring_metrics(outputs, targets)"
        )
    return Score(round(1000 * agreement), min(evaluated.examples, CROSS_SITE_ROWS))
