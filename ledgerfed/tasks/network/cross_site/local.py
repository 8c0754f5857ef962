"""What one site computes for a cross-site evaluation: a model of its own, and scores of all sites' models."""

from __future__ import annotations

import math
from collections.abc import Callable
from dataclasses import dataclass
from enum import StrEnum
from typing import Annotated, Final

from ledgerfed.errors import FitError
from ledgerfed.protocol.document import Record
from ledgerfed.tasks.network.clients.learner import AGREEMENT, NULL_LOSS, REFITTED_LOSS, Learner, Vector
from ledgerfed.tasks.network.clients.scoring_metrics import CROSS_SITE_ROWS, NEGLIGIBLE

CROSS_SITE: Final = {"cross_site": True}
"""What the clients' `config` has throughout."""
LEAST_FITS: Final = 5
LEAST_EXAMPLES: Final = 6400
"""That is 200 batches of 32, so that a small site's model also leaves the first weights behind."""
MOST_FITS: Final = 200
NEAR_NULL_LOSSES: Final = 2
"""A model with a larger loss is still moving to the target's mean, and its correlations are artefacts."""
FAR_NULL_LOSSES: Final = 1000
"""A percentage for a fraction costs about 10,000 or more; opposite event rates of 1 in 500 cost 430."""
HAS_PERSONAL_LAYERS: Final = (
    "the client keeps personal layers, without which no other site can evaluate its model; share all layers "
    "for the cross-site evaluation"
)


class Gap(StrEnum):
    """Why a site has given no agreement for a model."""

    NO_METRIC = "no metric"
    CONSTANT_LABELS = "constant labels"
    UNDEFINED = "undefined"
    FAILED = "failed"


@dataclass(frozen=True, slots=True)
class Score(Record):
    """A model's agreement with so many `rows` of a site, in `thousandths`; or else a `gap`.

    Attributes:
        fits_poorly: its refitted loss is no better than a constant's, or its loss is over NEAR_NULL_LOSSES.
        is_far_off: its loss is over FAR_NULL_LOSSES. Both are false if the client gives no null loss.
    """

    thousandths: Annotated[int, -1000, 1000] = 0
    rows: Annotated[int, 1, CROSS_SITE_ROWS] = 1
    gap: Gap | None = None
    fits_poorly: bool = False
    is_far_off: bool = False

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


def score_model(learner: Learner, model: Vector, round_number: int = 1) -> Score:
    """Return how a model agrees with this site's labels; FitError: its client fails."""
    evaluated = learner.evaluate(model, round_number)
    if not evaluated.metrics.keys() & {AGREEMENT, REFITTED_LOSS}:
        return Score(gap=Gap.NO_METRIC)
    agreement = evaluated.metrics.get(AGREEMENT, math.nan)
    null_loss = evaluated.metrics.get(NULL_LOSS, math.nan)
    if math.isnan(agreement):
        is_constant = abs(null_loss) <= NEGLIGIBLE * min(1, evaluated.loss)
        return Score(gap=Gap.CONSTANT_LABELS if is_constant else Gap.UNDEFINED)
    if abs(round(agreement, 3)) > 1:
        raise FitError(
            f"the client's evaluate returned the agreement {agreement:g}, which is no correlation; take it "
            "from lf.scoring_metrics(outputs, targets)"
        )
    null_losses = evaluated.loss / null_loss if null_loss > 0 else math.nan
    refitted_loss = evaluated.metrics.get(REFITTED_LOSS, evaluated.loss)
    return Score(
        thousandths=round(1000 * agreement),
        rows=min(evaluated.examples, CROSS_SITE_ROWS),
        fits_poorly=refitted_loss >= null_loss or null_losses > NEAR_NULL_LOSSES,
        is_far_off=null_losses > FAR_NULL_LOSSES,
    )
