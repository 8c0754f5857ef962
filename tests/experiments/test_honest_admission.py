"""The default gates admit honest members of every kind of panel, and the study counts their updates."""

from __future__ import annotations

import numpy as np
import pandas as pd
import pytest

from experiments.honest_admission import main
from experiments.honest_panels import KINDS
from ledgerfed.data.regression.features import shared_columns
from ledgerfed.tasks.forecast.defaults import configuration
from ledgerfed.tasks.forecast.families import load_family
from ledgerfed.tasks.forecast.model.training.local import fit_local, prepare_and_fit
from ledgerfed.tasks.forecast.simulation.attacks import FreeRider, SignFlip
from ledgerfed.tasks.forecast.simulation.dry_run import DryRun


def refusals(kind, families=("ar",), members=4, attacks=None):
    """Return who is refused in each of two rounds."""
    panels = KINDS[kind](np.random.default_rng(3), members)
    rows = int(np.median([np.isfinite(panel.target).sum() for panel in panels]))
    basis = shared_columns(panels[0].target_name, panels[0].unit, panels[0].frequency, rows, yearly=True)
    series = [prepare_and_fit(panel, basis, 1)[0] for panel in panels]
    models = [fit_local(one, load_family(families[i % len(families)])) for i, one in enumerate(series)]
    run = DryRun(configuration("honest", basis, members), series, models, attacks or {})
    return [[v.index for v in run.play().verdicts if not v.admitted] for _ in range(2)]


@pytest.mark.parametrize(
    "kind",
    [
        "5-minute random walks",
        "hourly, autocorrelation 0.99",
        "intermittent months",
        "short seasonal quarters",
        "unrelated months",
        "unrelated days",
        "level shifts",
        "health",
    ],
)
def test_four_honest_members_are_admitted_however_unlike_they_are(kind):
    assert refusals(kind) == [[], []]


@pytest.mark.parametrize(
    ("kind", "families"),
    [
        ("yearly random walks, 150 rows", ("theta",)),
        ("intermittent months", ("intermittent",)),
        ("level shifts", ("seasonal_profile", "ar", "intermittent", "theta")),
    ],
)
def test_distilled_updates_are_admitted_when_their_models_coincide_or_do_not_suit(kind, families):
    assert refusals(kind, families, members=6) == [[], []]


@pytest.mark.parametrize("kind", ["hourly load", "unrelated months"])
def test_a_sign_flip_and_a_free_rider_are_refused_among_them(kind):
    assert refusals(kind, members=7, attacks={0: SignFlip(), 1: FreeRider(0)}) == [[0, 1], [0, 1]]


@pytest.mark.slow
def test_a_csv_file_gets_a_row_with_honest_members_and_attackers(tmp_path, capsys):
    walks = 100 + np.random.default_rng(0).standard_normal((240, 8)).cumsum(axis=0)
    pd.DataFrame(walks, pd.date_range("2000-01-01", periods=240, freq="MS")).to_csv(tmp_path / "walks.csv")
    main([str(tmp_path / "walks.csv"), "--federations", "1", "--kind"])
    assert "| walks.csv | 0 of 12 |" in (row := capsys.readouterr().out.splitlines()[2])
    assert row.endswith("| 0 of 3 | 3 of 3 | 3 of 3 |")
