"""A risk model claims nothing for predictors that are inert within sites, in either privacy mode.

No way to a measure shows an AUROC above chance, joining does not pay, and no odds ratio's interval excludes
1, but for chance.

Where cases recur, chance is the AUROC of elapsed time alone, which the result must then show.
"""

from __future__ import annotations

import io
import json
from collections.abc import Iterator
from contextlib import redirect_stderr, redirect_stdout
from dataclasses import asdict
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

import numpy as np
import pandas as pd

import ledgerfed as lf
from benchmarks.controls.draws import Mapper, mean_at_most, share_at_most
from benchmarks.controls.layouts import LAYOUTS, Study, draw_studies
from benchmarks.limits import Check, head, say
from ledgerfed.cli.app import run
from ledgerfed.tasks.risk.model.personalisation.personal import own_comparison
from ledgerfed.tasks.risk.model.predictions.export import export_model

ABOVE_CHANCE: Final = 0.02
MOST_PAYING: Final = 0.05
MOST_CLAIMED: Final = 0.05
MOST_REFUSED: Final = 0.05
COMMAND, PYTHON, NODE, EXPORT = "command", "Python, new patients", "node", "export, validated"
PAYS: Final = "Joining pays"
RATIOS, CLAIMED = "odds ratios", "exclude 1"
SINGLE: Final = "a strong single predictor"
_FEWEST_VALIDATED: Final = 8
"""A site with fewer patients of either outcome validates nothing."""


def above_chance(compared: pd.DataFrame) -> float:
    """Return the mean over members and models of how far the AUROC lies above chance."""
    chance = compared.get("auroc_time_alone", 0.5)
    return float((compared["auroc"].astype(float) - chance).mean())


def by_command(study: Study, folder: Path, privacy: str) -> dict[str, float]:
    """Return the figures of `ledgerfed simulate --json`."""
    study.outcomes.to_csv(folder / "outcomes.csv", index=False)
    words = ["simulate", str(folder / "outcomes.csv"), "--task", "risk", "--event", "1", "--json"]
    words += ["--privacy", privacy]
    if study.horizon:
        words += ["--horizon", study.horizon]
    for name, table in study.modalities.items():
        table.to_csv(folder / f"{name}.csv", index=False)
        words += ["--modality", f"{name}={folder / name}.csv"]
    return figures_of(words)


def figures_of(words: list[str]) -> dict[str, float]:
    """Return the figures of a command with `--json`; RuntimeError, with what it printed: it failed."""
    with redirect_stdout(io.StringIO()) as printed, redirect_stderr(io.StringIO()) as errors:
        if run(words):
            raise RuntimeError(errors.getvalue())
    document = json.loads(printed.getvalue())
    lowest_gain = document["gain"]["gain-lo-95"]
    pays = lowest_gain is not None and lowest_gain > 0 and not document["gains_without_signal"]
    return {COMMAND: above_chance(pd.DataFrame(document["compare"])), PAYS: pays}


def by_python(study: Study, new: Study, folder: Path, privacy: str) -> dict[str, float]:
    """Return the figures on `new` patients, those that members' nodes compute, and those of the export."""
    fed = lf.simulate_risk(study.outcomes, study.modalities or None, horizon=study.horizon, privacy=privacy)
    on_new = fed.compare(new.outcomes, new.modalities or None)
    model, fit = fed.trained.rounds.model, fed.trained.rounds.fit
    figures = {PYTHON: above_chance(on_new)} | count_claims(fed)
    if {*study.outcomes} == {"unique_id", "member", "a", "b", "y"}:  # one row a patient, and no survival time
        figures[SINGLE] = is_named_strong(fed, study.outcomes)
    at_nodes = [own_comparison(own, fed.basis, model, 1.0, fit) for own in fed.trained.cohorts.values()]
    figures[NODE] = above_chance(pd.concat(at_nodes, ignore_index=True))
    if not study.modalities:  # a validation of recurring cases has no AUROC of elapsed time
        (folder / "model.json").write_text(json.dumps(export_model(fed.basis, model, fit, 1)))
        figures[EXPORT] = above_chance(pd.concat(_validate_at_each_site(folder / "model.json", new)))
    return figures


def _validate_at_each_site(model: Path, new: Study) -> Iterator[pd.DataFrame]:
    for _, own in new.outcomes.groupby("member"):
        if own.y.value_counts().reindex([0, 1], fill_value=0).min() >= _FEWEST_VALIDATED:
            yield lf.validate_model(model, own.drop(columns="member")).table.head(1)


def count_claims(fed: lf.RiskSimulation) -> dict[str, float]:
    """Return how many odds ratios have intervals, and how many of these exclude 1."""
    ratios = fed.coefficients().dropna(subset="lower")
    ratios = ratios[ratios.modality != ""]
    claimed = ratios[(ratios.lower > 1) | (ratios.upper < 1)]
    return {RATIOS: len(ratios), CLAIMED: len(claimed)}


def is_named_strong(fed: lf.RiskSimulation, outcomes: pd.DataFrame) -> bool:
    """Return whether `a` is among the strongest predictors, with an AUROC beyond chance."""
    counts = pd.crosstab(outcomes.member, outcomes.y)
    pairs = counts.prod(axis=1)
    error = np.sqrt(pairs @ (counts.sum(axis=1) + 1) / 12) / pairs.sum()  # of Mann and Whitney's statistic
    listed = [asdict(predictor) for predictor in fed.single_predictors if predictor.feature == "a"]
    return any(one.get("auroc_within_sites", one["auroc"]) > 0.5 + 1.96 * error for one in listed)


def draw(privacy: str, layout: str, seed: int) -> dict[str, float]:
    """Return the figures of all ways on one generated table; none if the command refuses to measure it."""
    study, new = draw_studies(layout, seed)
    with TemporaryDirectory() as folder:
        try:
            of_command = by_command(study, Path(folder), privacy)
        except RuntimeError as error:
            if "cannot be held out" not in str(error):
                raise
            return {}
        return of_command | by_python(study, new, Path(folder), privacy)


def checks(privacy: str, draws: int, mapper: Mapper) -> Iterator[Check]:
    """Print each layout's mean AUROC above chance by way, and its claims; yield the checks."""
    ways = COMMAND, PYTHON, NODE, EXPORT
    head(f"layout, {privacy}", *ways, f'"{PAYS}", of {draws}', RATIOS, CLAIMED, "refused")
    by_layout, is_refused = {}, []
    for layout in LAYOUTS:
        drawn = [*mapper(partial(draw, privacy, layout), range(draws))]
        is_refused += [not of_table for of_table in drawn]
        figures = pd.DataFrame(filter(None, drawn))
        if layout == "drifting sensors":  # such a sensor does tell the time, so its odds ratio is not 1
            figures[[RATIOS, CLAIMED]] = 0
        means = (f"{figures[way].mean():+z.3f}" if way in figures else "" for way in ways)
        counts = figures[[PAYS, RATIOS, CLAIMED]].astype(int).sum()
        say(layout, *means, *counts, draws - len(figures))
        for way in figures.columns.intersection(ways):
            if (layout, way) == ("patients at two sites", NODE):  # a node cannot see them, and always says so
                continue
            name = f"{privacy}, {layout}, {way}: the AUROC above chance"
            yield mean_at_most(name, [*figures[way].dropna()], ABOVE_CHANCE)
        by_layout[layout] = figures
    yield share_at_most(f"{privacy}: the share of refused tables", is_refused, MOST_REFUSED)
    for layout, figures in (by_layout | {"all layouts": pd.concat(by_layout.values())}).items():
        name = f"{privacy}, {layout}: the share"
        yield share_at_most(f"{name} for which joining pays", [*figures[PAYS]], MOST_PAYING)
        if SINGLE in figures:
            yield share_at_most(f"{name} with {SINGLE}", [*figures[SINGLE].dropna()], MOST_CLAIMED)
        if ratios := int(figures[RATIOS].sum()):
            is_claimed = np.arange(ratios) < figures[CLAIMED].sum()
            yield share_at_most(f"{name} of odds ratios that exclude 1", [*is_claimed], MOST_CLAIMED)
