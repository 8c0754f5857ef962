"""Small federations on the scheme `sum` with generated rows, played on a chain in one process.

`small_study` has a plan of statistics, and `small_totals` a plug-in's fixed plan. Each is made once in a run.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

from ledgerfed.audit.bundle import write_bundle
from ledgerfed.membership.federation_file import FOUNDED, read_federation_file
from ledgerfed.membership.sum_plan import sum_configuration
from ledgerfed.node.runtime.storage.audit_export import read_directory
from ledgerfed.node.simulation.loop import Until, play_task
from ledgerfed.node.simulation.sum_run import SumRun
from ledgerfed.node.training.answers import AnsweringTask
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.model import GlobalModel, decode_model, encode_model
from ledgerfed.protocol.task import STATISTICS, TaskId
from ledgerfed.protocol.totals import DeclaredSize, FixedPlan, Quantity
from ledgerfed.tasks.statistics.plans.planning import make_plan
from ledgerfed.tasks.statistics.rows import rows_of
from ledgerfed.tasks.statistics.site_sums.answers import SiteAnswers
from support.harness.shared_fixtures import made_once

NAMES = ("north", "south", "east", "west")
ROWS = (120, 60, 200, 30)
STAKES = (DeclaredSize(128), DeclaredSize(64), DeclaredSize(256), DeclaredSize(32))
COLUMNS = {
    "age": {"range": [18, 100]},
    "days": {"range": [0, 400]},
    "dead": {"levels": ["0", "1"]},
    "arm": {"levels": ["control", "treated"]},
}
ANALYSES = (
    {"name": "table1", "kind": "describe", "columns": ["age", "dead"], "by": "arm"},
    {
        "name": "survival",
        "kind": "kaplan_meier",
        "time": "days",
        "event": "dead",
        "by": "arm",
        "times": [50, 100, 200, 300],
    },
    {"name": "hazard", "kind": "cox", "formula": "days ~ age + C(arm)", "event": "dead"},
)
TOTALS = FixedPlan(
    (
        (Quantity("count", 2, 3), Quantity("flag", 3, 5)),
        (Quantity("real", 2, 10), Quantity("pull", 2)),
    )
)
"""Two sums, with each kind of quantity."""


@dataclass(frozen=True)
class Played:
    """A simulation's `workspace`, its audit `bundle`, and the last `model`; tests change none of them."""

    workspace: Path
    bundle: Path
    config: FederationConfig
    model: GlobalModel
    names: tuple[str, ...] = NAMES


@dataclass(frozen=True)
class Figures:
    """Answers to TOTALS that follow from one number."""

    figure: int
    secret: bytes = b""

    @property
    def digest(self) -> bytes:
        return keccak(b"%d" % self.figure)

    def answer(self, ask, progress):
        x = self.figure
        return [[x / 4, -x / 8], [0.25, -x / 2]] if progress.sums else [[x, 2], [0, 5, 5 + x]]


def site_rows(index: int) -> pd.DataFrame:
    """Return the generated patients of one site; the treatment lowers the hazard."""
    rng, rows = np.random.default_rng([45, index]), ROWS[index]
    age, treated = rng.normal(62, 12, rows).clip(18, 100).round(), rng.random(rows) < 0.5
    lives = rng.exponential(300, rows) / np.exp(0.03 * (age - 62) - 0.5 * treated)
    seen = rng.uniform(200, 400, rows)
    return pd.DataFrame(
        {
            "age": age,
            "days": np.ceil(np.minimum(lives, seen)),
            "dead": (lives <= seen).astype(int),
            "arm": np.where(treated, "treated", "control"),
        }
    )


def totals_config(*, hidden: bool, stakes=STAKES, plan: FixedPlan = TOTALS) -> FederationConfig:
    """Return the configuration of a plug-in's fixed plan."""
    task = TaskId("toy", "1")
    return sum_configuration(name="totals", basis=plan.to_bytes(), task=task, stakes=stakes, hidden=hidden)


def totals_run(*, hidden: bool) -> SumRun:
    """Return a run of TOTALS in memory; member i has the figure i + 1."""
    return SumRun(totals_config(hidden=hidden), [AnsweringTask(Figures(i + 1)) for i in range(len(NAMES))])


def study_run(*, hidden: bool) -> SumRun:
    """Return a run of the ANALYSES in memory."""
    plan = make_plan(ANALYSES, COLUMNS)
    config = sum_configuration(
        name="study", basis=plan.to_bytes(), task=TaskId(STATISTICS, "1"), stakes=STAKES, hidden=hidden
    )
    answers = (
        SiteAnswers(plan, rows_of(site_rows(index), plan, place=name), keccak(name.encode()))
        for index, name in enumerate(NAMES)
    )
    return SumRun(config, [*map(AnsweringTask, answers)])


def small_study(factory: pytest.TempPathFactory, *, hidden: bool) -> Played:
    """Return Table 1, survival curves and a Cox model of four sites, after their last sum."""
    return _played(factory, "study", study_run, hidden)


def small_totals(factory: pytest.TempPathFactory, *, hidden: bool) -> Played:
    """Return the two sums of TOTALS, of the plug-in `toy`, which no package provides."""
    return _played(factory, "totals", totals_run, hidden)


def _played(
    factory: pytest.TempPathFactory, name: str, new_run: Callable[..., SumRun], hidden: bool
) -> Played:
    def make(directory: Path) -> None:
        workspace, until = directory / "workspace", Until(spent=True, aborted=True)
        played = play_task(new_run(hidden=hidden), until, lambda *_: None, workspace=workspace, names=NAMES)
        assert not played.sat_out, played.sat_out
        (directory / "model.bin").write_bytes(encode_model(played.model))
        write_bundle(read_directory(workspace, None), directory / "bundle.zip")

    directory = made_once(factory, f"small-{name}-{'hidden' if hidden else 'open'}", make)
    return Played(
        workspace=directory / "workspace",
        bundle=directory / "bundle.zip",
        config=read_federation_file(directory / "workspace" / FOUNDED).config,
        model=decode_model((directory / "model.bin").read_bytes()),
    )
