"""What a library says of its own changes is never a note on the user's data."""

import warnings

import numpy as np
import pandas as pd
import pytest
from support.harness.node_processes import called

import ledgerfed as lf
from ledgerfed.cli.progress import plain_warnings

KINDS = (
    DeprecationWarning,
    PendingDeprecationWarning,
    FutureWarning,
    np.exceptions.VisibleDeprecationWarning,
)


def warn_of_all(place):
    for kind in KINDS:
        warnings.warn(f"an old name in {place}", kind, stacklevel=1)
    warnings.warn(f"odd rows in {place}", stacklevel=1)


def warning_first(function, place):
    def call(*args, **kwargs):
        warn_of_all(place)
        return function(*args, **kwargs)

    return call


def test_a_command_leaves_deprecations_to_python(recwarn, capsys):
    with plain_warnings():
        warn_of_all("a command")
    assert capsys.readouterr().err == "note: odd rows in a command\n"
    assert tuple(warning.category for warning in recwarn) == KINDS


@pytest.mark.filterwarnings("always:an old name")
def test_a_risk_report_has_no_deprecation_among_its_notes(tmp_path, monkeypatch):
    rng = np.random.default_rng(0)
    age = rng.normal(60, 10, 300).round()
    died = rng.random(300) < 1 / (1 + np.exp((60 - age) / 10))
    pd.DataFrame({"age": age, "died": died.astype(int)}).to_csv(tmp_path / "cases.csv", index=False)
    monkeypatch.setattr(lf, "simulate_risk", warning_first(lf.simulate_risk, "training"))
    monkeypatch.setattr(lf.RiskSimulation, "rounds", warning_first(lf.RiskSimulation.rounds, "the report"))

    options = "--task risk --target died --members 3 --privacy open --json"
    ended = called("simulate", str(tmp_path / "cases.csv"), *options.split())
    assert {"odd rows in training", "odd rows in the report"} <= set(ended.document["notes"])
    assert "an old name" not in ended.out
