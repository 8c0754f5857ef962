"""Checks the last model of a simulated federation at each site."""

from __future__ import annotations

from collections.abc import Mapping

from ledgerfed.errors import FitError
from ledgerfed.tasks.network.clients.clients import ClientLearner
from ledgerfed.tasks.network.clients.learner import Learner, Vector
from ledgerfed.tasks.network.cross_site.last_model import LAST_MODEL, last_model_warnings, unchecked_notes
from ledgerfed.tasks.network.cross_site.local import Gap, Score, score_model


def check_last_model(
    learners: Mapping[str, Learner], model: Vector, round_number: int
) -> tuple[list[str], list[str]]:
    """Return the warnings, and notes on the sites without a score; neither if no client gives an agreement.

    Members that distil share no model, and a Flower app's ServerApp decides when its clients evaluate.
    """
    scores, failures = {}, []
    for name, learner in learners.items():
        if not isinstance(learner, ClientLearner):
            continue
        try:
            scores[name] = score_model(learner.with_config(LAST_MODEL), model, round_number)
        except FitError as error:
            scores[name] = Score(gap=Gap.FAILED)
            failures.append(f"as {name!r} scored the last model, {error}")
    if all(score.gap is Gap.NO_METRIC for score in scores.values()):
        return [], []
    return [*last_model_warnings(scores)], [*unchecked_notes(scores), *failures]
