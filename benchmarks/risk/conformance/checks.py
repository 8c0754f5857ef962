"""What risk models are held to. A check gets a set's measures, and a measure that is NaN misses it."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass

import numpy as np
import pandas as pd

from benchmarks.risk.conformance.fits import LIGHTGBM, LOCAL, LOGISTIC, MODES, Row

BELOW_LIGHTGBM = {"secure": 0.03, "open": 0.025}
MOST_ROUNDS = 20
ABOVE_SCIKIT_LEARN = 0.01
"""The share of the log loss by which two equally good ridges differ on a few splits."""

Results = Mapping[str, pd.DataFrame]
"""By model, the measures of one set, or of one kind in a layout, with a row for each split."""


@dataclass(frozen=True, slots=True)
class Check:
    """A figure, and the least that it may be."""

    name: str
    value: float
    least: float

    @property
    def holds(self) -> bool:
        return self.value >= self.least - 1e-9


def collected(name: str, rows: Iterable[Row]) -> dict[str, Results]:
    """Return the results of a set under its name, or those of a layout's kinds under `name/kind`."""
    found: dict[str, dict[str, list[Row]]] = {}
    for row in rows:
        label = f"{name}/{row['kind']}" if "kind" in row else name
        found.setdefault(label, {}).setdefault(row["model"], []).append(row)
    return {label: {model: pd.DataFrame(own[model]) for model in own} for label, own in found.items()}


def checks(name: str, results: Results) -> Iterator[Check]:
    """Yield all checks of a set or kind; the models that were fitted on it decide which apply."""
    for mode in MODES:
        ours = results[mode]
        found = [*_beside_pooled(ours, results[LOGISTIC])]
        if mode == "open":
            found.append(Check("converges", worst(ours.converged), 1))
        if "over_alone" in ours:
            found += _of_machines(mode, results)
        if f"{mode}, own kind" in results:
            found += _beside_own_kind(ours, results[f"{mode}, own kind"])
        if f"{mode}, rules" in results:
            found += _of_rules(results[f"{mode}, rules"], ours)
        yield from (Check(f"{name}, {mode}: {one.name}", one.value, one.least) for one in found)
    for model in LOCAL:
        if model in results:
            lead = 1 - mean(results[model].over_scikit_learn)
            yield Check(f"{name}, {model}: beside scikit-learn", lead, -ABOVE_SCIKIT_LEARN)


def beside_lightgbm(sets: Sequence[Results]) -> Iterator[Check]:
    """Yield the checks of the mean AUROC within sites with rules, over these sets.

    LightGBM has no site terms, so its pooled AUROC would also credit it for telling the sites apart.
    """
    for mode, margin in BELOW_LIGHTGBM.items():
        lead = mean([mean(one[f"{mode}, rules"].within - one[LIGHTGBM].within) for one in sets])
        yield Check(f"mean, {mode}: rules beside LightGBM", lead, -margin)


def mean(values: Iterable[float]) -> float:
    """Return the mean; unlike that of pandas it skips no NaN."""
    return float(np.mean([*values]))


def worst(values: Iterable[float]) -> float:
    """Return the least value, or NaN if there is one."""
    return float(np.min([*values]))


def _beside_pooled(ours: pd.DataFrame, pooled: pd.DataFrame) -> Iterator[Check]:
    yield Check("AUROC", worst(ours.auroc - pooled.auroc), -0.02)
    yield Check("log loss", mean(ours.r2 - pooled.r2), -0.05)
    yield Check("mean risk", mean(abs(pooled.ratio - 1) - abs(ours.ratio - 1)), -0.1)
    has_slope = (ours.auroc != 1) & (pooled.auroc != 1)  # risks that separate the outcomes have none
    if has_slope.any():
        nearer = abs(pooled.slope - 1) - abs(ours.slope - 1)
        yield Check("calibration slope", mean(nearer[has_slope]), -0.25)


def _of_machines(mode: str, results: Results) -> Iterator[Check]:
    ours = results[mode]
    yield Check("personal beside alone", worst(ours.over_alone), 0)
    if "over_single" in ours:
        yield Check("beside one modality", worst(ours.over_single), 0)
    if mode != "open":
        yield Check("beside open", worst(ours.auroc - results["open"].auroc), -0.02)


def _beside_own_kind(ours: pd.DataFrame, own: pd.DataFrame) -> Iterator[Check]:
    yield Check("beside own kind", mean(ours.auroc - own.auroc), -0.01)
    yield Check("personal beside own kind", mean(ours.personal - own.personal), -0.01)
    yield Check("cases that count", mean(ours.counted), 0.5)


def _of_rules(ours: pd.DataFrame, without: pd.DataFrame) -> Iterator[Check]:
    yield Check("rules beside none", mean(ours.auroc - without.auroc), -0.015)
    yield Check("rounds to spare with rules", worst(MOST_ROUNDS - ours.rounds), 0)
