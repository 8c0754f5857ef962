"""Predictors that are inert within sites stay at chance there, in the Transformer and in `linked`."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import Final

import numpy as np
import pandas as pd

import ledgerfed as lf
from benchmarks.controls.draws import Mapper, mean_at_most
from benchmarks.controls.layouts import Study, draw_studies
from benchmarks.controls.noise import ABOVE_CHANCE, above_chance
from benchmarks.limits import Check, head, say
from ledgerfed.data.metrics import auroc
from ledgerfed.errors import FitError

OWN, NEW = "the study's own patients", "new patients"
Figures = dict[str, float]


def by_transformer(study: Study, new: Study) -> Figures:
    """It needs PyTorch, and takes its predictors as modalities."""
    (outcomes, modalities), tested = _with_modalities(study), _with_modalities(new)
    fed = lf.simulate_risk_transformer(outcomes, modalities, horizon=study.horizon or "")
    return {OWN: above_chance(fed.compare()), NEW: above_chance(fed.compare(*tested))}


def by_linked(study: Study, new: Study) -> Figures:
    """A hospital's scores must not give back the outcomes from which the service's model has learned."""
    outcomes, predictors = study.outcomes[["unique_id", "member", "y"]], ["unique_id", "a", "b"]
    try:
        linked = lf.simulate_linked(outcomes, users=study.outcomes[predictors])
    except FitError as error:
        if "too few linked patients" not in str(error):
            raise
        return {}
    scored = pd.concat(linked.scores.values()).merge(outcomes, on="unique_id")
    on_new = new.outcomes.assign(score=linked.predict(new.outcomes[predictors]).score.to_numpy())
    return {OWN: _within_sites(scored) - 0.5, NEW: _within_sites(on_new) - 0.5}


WAYS: Final[dict[str, tuple[Callable[[Study, Study], Figures], Sequence[str]]]] = {
    "transformer": (by_transformer, ("early deaths", "machine runs")),
    "linked": (by_linked, ("one row",)),
}
"""Each way with its layouts; `linked` reads no other."""


def draw(way: str, layout: str, seed: int) -> Figures:
    """Return the AUROCs above chance on one generated table; none if it is refused."""
    return WAYS[way][0](*draw_studies(layout, seed))


def checks(way: str, draws: int, mapper: Mapper) -> Iterator[Check]:
    """Print each layout's mean AUROC above chance, and yield the checks."""
    if way == "transformer":  # each of its tables takes as long as ten of the others
        draws = max(2, draws // 2)
    head(way, OWN, NEW)
    for layout in WAYS[way][1]:
        figures = pd.DataFrame(filter(None, mapper(partial(draw, way, layout), range(draws))))
        say(layout, *(f"{figures[on].mean():+z.3f}" for on in (OWN, NEW)))
        for on in (OWN, NEW):
            yield mean_at_most(f"{way}, {layout}, {on}: the AUROC above chance", [*figures[on]], ABOVE_CHANCE)


def _within_sites(scored: pd.DataFrame) -> float:
    """Return the mean of the members' own AUROCs."""
    sites = [own for _, own in scored.groupby("member") if own.y.nunique() == 2]
    return float(np.mean([auroc(own.y.to_numpy(np.float64), own.score.to_numpy()) for own in sites]))


def _with_modalities(study: Study) -> tuple[pd.DataFrame, dict[str, pd.DataFrame]]:
    if study.modalities:
        return study.outcomes, study.modalities
    attributes = study.outcomes[["unique_id", "a", "b"]].drop_duplicates("unique_id")
    return study.outcomes.drop(columns=["a", "b"]), {"patients": attributes}
