"""The participants of a case with the models that they fit alone."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from experiments.cases.scenarios import Participant
from ledgerfed.data.regression import Information, information
from ledgerfed.data.series.arrays import Floats
from ledgerfed.errors import FitError, InvalidValueError
from ledgerfed.tasks.forecast.families import Family, Fitted, load_family


@dataclass(frozen=True, slots=True, eq=False)
class Trained:
    """A participant with its native model, fitted on its training rows alone.

    `predictions` are the model's of the training rows, `ahead` those of the test rows, with the parameters as
    fitted; `information` is what its rows say before there is a base model.
    """

    participant: Participant
    fitted: Fitted
    exchange_weight: float
    predictions: Floats
    ahead: Floats
    information: Information

    @property
    def rows(self) -> tuple[Floats, Floats]:
        """X [n, d] and y [n] of the training rows, standardised."""
        return self.participant.train.sample()


def train(participant: Participant) -> Trained:
    """Return the participant with its native model fitted.

    Raises:
        FitError: the family finds no fit on these rows, or gives no prediction for one that is asked for; the
            message names the node.
        NotFoundError: no family of that name.
    """
    family = load_family(participant.family)
    try:
        return _fitted(participant, family)
    except (FitError, InvalidValueError) as error:
        raise FitError(f"node {participant.name!r}: {error}") from error


def _fitted(participant: Participant, family: Family) -> Trained:
    fitted = family.fit(participant.train)
    predictions = fitted.one_step(participant.train)[participant.train.rows]
    ahead = fitted.one_step(participant.through)[participant.test]
    if missing := int((~np.isfinite(ahead)).sum()):
        raise FitError(f"{family.name!r} gives no prediction for {missing} of {len(ahead)} rows")
    X, y = participant.train.sample()
    info = information(X, y, predictions, family.exchange_weight)
    return Trained(participant, fitted, family.exchange_weight, predictions, ahead, info)
