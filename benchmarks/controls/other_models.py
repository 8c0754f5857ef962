"""Predictors of noise stay at chance under secure aggregation, in the Transformer and in `linked`."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import Final

import numpy as np
import pandas as pd

import ledgerfed as lf
from benchmarks.controls.draws import Mapper, mean_at_most
from benchmarks.controls.layouts import LAYOUTS, Study
from benchmarks.controls.noise import ABOVE_CHANCE, above_chance
from benchmarks.limits import Check, head, say
from ledgerfed.data.metrics import auroc

OWN, NEW = "the study's own patients", "new patients"
Figures = dict[str, float]


def by_secure_fit(study: Study, new: Study) -> Figures:
    fed = lf.simulate_risk(
        study.outcomes, study.modalities or None, horizon=study.horizon, privacy="secure-sum"
    )
    on_new = fed.compare(new.outcomes, new.modalities or None)
    return {OWN: above_chance(fed.compare()), NEW: above_chance(on_new)}


def by_transformer(study: Study, new: Study) -> Figures:
    """It needs PyTorch, and takes its predictors as modalities."""
    (outcomes, modalities), tested = _with_modalities(study), _with_modalities(new)
    fed = lf.simulate_risk_transformer(outcomes, modalities, horizon=study.horizon or "")
    return {OWN: above_chance(fed.compare()), NEW: above_chance(fed.compare(*tested))}


def by_linked(study: Study, new: Study) -> Figures:
    """A hospital's scores must not give back the outcomes from which the service's model has learned."""
    outcomes, predictors = study.outcomes[["unique_id", "member", "y"]], ["unique_id", "a", "b"]
    linked = lf.simulate_linked(outcomes, users=study.outcomes[predictors])
    scored = pd.concat(linked.scores.values()).merge(outcomes, on="unique_id")
    risks = linked.predict(new.outcomes[predictors]).risk
    return {
        OWN: auroc(scored.y.to_numpy(np.float64), scored.score.to_numpy()) - 0.5,
        NEW: auroc(new.outcomes.y.to_numpy(np.float64), risks.to_numpy()) - 0.5,
    }


WAYS: Final[dict[str, tuple[Callable[[Study, Study], Figures], Sequence[str]]]] = {
    "secure": (by_secure_fit, ("one row", "repeated rows", "early deaths", "machine runs")),
    "transformer": (by_transformer, ("early deaths", "machine runs")),
    "linked": (by_linked, ("one row",)),
}
"""Each way with its layouts; `linked` reads no other."""


def draw(way: str, layout: str, seed: int) -> Figures:
    """Return the AUROCs above chance on one generated table."""
    rng = np.random.default_rng([seed, [*LAYOUTS].index(layout)])
    return WAYS[way][0](LAYOUTS[layout](rng), LAYOUTS[layout](rng))


def checks(way: str, draws: int, mapper: Mapper) -> Iterator[Check]:
    """Print each layout's mean AUROC above chance, and yield the checks."""
    if way == "transformer":  # each of its tables takes as long as ten of the others
        draws = max(2, draws // 2)
    head(way, OWN, NEW)
    for layout in WAYS[way][1]:
        figures = pd.DataFrame(mapper(partial(draw, way, layout), range(draws)))
        say(layout, *(f"{figures[on].mean():+z.3f}" for on in (OWN, NEW)))
        for on in (OWN, NEW):
            yield mean_at_most(f"{way}, {layout}, {on}: the AUROC above chance", [*figures[on]], ABOVE_CHANCE)


def _with_modalities(study: Study) -> tuple[pd.DataFrame, dict[str, pd.DataFrame]]:
    if study.modalities:
        return study.outcomes, study.modalities
    attributes = study.outcomes[["unique_id", "a", "b"]].drop_duplicates("unique_id")
    return study.outcomes.drop(columns=["a", "b"]), {"patients": attributes}
