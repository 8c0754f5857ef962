"""With predictors of noise, no way to a measure shows an AUROC above chance, and joining does not pay.

Where cases recur, chance is the AUROC of elapsed time alone, which the result must then show.
"""

from __future__ import annotations

import io
import json
from collections.abc import Iterator
from contextlib import redirect_stderr, redirect_stdout
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

import numpy as np
import pandas as pd

import ledgerfed as lf
from benchmarks.controls.draws import Mapper, mean_at_most, share_at_most
from benchmarks.controls.layouts import LAYOUTS, Study
from benchmarks.limits import Check, head, say
from ledgerfed.cli.app import run
from ledgerfed.tasks.risk.model.export import export_model
from ledgerfed.tasks.risk.model.personal import own_comparison

ABOVE_CHANCE: Final = 0.02
MOST_PAYING: Final = 0.05
COMMAND, PYTHON, NODE, EXPORT = "command", "Python, new patients", "node", "export, validated"
PAYS: Final = "Joining pays"


def above_chance(compared: pd.DataFrame) -> float:
    """Return the mean over members and models of how far the AUROC lies above chance."""
    chance = compared.get("auroc_time_alone", 0.5)
    return float((compared["auroc"].astype(float) - chance).mean())


def by_command(study: Study, folder: Path) -> dict[str, float]:
    """Return the figures of `ledgerfed simulate --json`."""
    study.outcomes.to_csv(folder / "outcomes.csv", index=False)
    words = ["simulate", str(folder / "outcomes.csv"), "--task", "risk", "--event", "1", "--json"]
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


def by_python(study: Study, new: Study, folder: Path) -> dict[str, float]:
    """Return the figures on `new` patients, those that members' nodes compute, and those of the export."""
    fed = lf.simulate_risk(study.outcomes, study.modalities or None, horizon=study.horizon)
    on_new = fed.compare(new.outcomes, new.modalities or None)
    model, fit = fed.trained.rounds.model, fed.trained.rounds.fit
    at_nodes = [own_comparison(own, fed.basis, model, 1.0, fit) for own in fed.trained.cohorts.values()]
    figures = {PYTHON: above_chance(on_new), NODE: above_chance(pd.concat(at_nodes, ignore_index=True))}
    if not study.modalities:  # a validation of recurring cases has no AUROC of elapsed time
        (folder / "model.json").write_text(json.dumps(export_model(fed.basis, model, fit, 1)))
        validated = lf.validate_model(folder / "model.json", new.outcomes.drop(columns="member"))
        figures[EXPORT] = above_chance(validated.table.head(1))
    return figures


def draw(layout: str, seed: int) -> dict[str, float]:
    """Return the figures of all ways on one generated table."""
    rng = np.random.default_rng([seed, [*LAYOUTS].index(layout)])
    study, new = LAYOUTS[layout](rng), LAYOUTS[layout](rng)
    with TemporaryDirectory() as folder:
        return by_command(study, Path(folder)) | by_python(study, new, Path(folder))


def checks(draws: int, mapper: Mapper) -> Iterator[Check]:
    """Print each layout's mean AUROC above chance by way, and yield the checks."""
    ways, paying = (COMMAND, PYTHON, NODE, EXPORT), []
    head("layout", *ways, f'"{PAYS}", of {draws}')
    for layout in LAYOUTS:
        figures = pd.DataFrame(mapper(partial(draw, layout), range(draws)))
        means = (f"{figures[way].mean():+z.3f}" if way in figures else "" for way in ways)
        say(layout, *means, figures[PAYS].sum())
        for way in figures.columns.intersection(ways):
            yield mean_at_most(f"{layout}, {way}: the AUROC above chance", [*figures[way]], ABOVE_CHANCE)
        yield share_at_most(f"{layout}: the share for which joining pays", [*figures[PAYS]], MOST_PAYING)
        paying += [*figures[PAYS]]
    yield share_at_most("all layouts: the share for which joining pays", paying, MOST_PAYING)
