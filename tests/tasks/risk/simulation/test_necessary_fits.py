"""A simulation stops splitting when its verdict is beyond doubt, and other processes give the same folds."""

import numpy as np
import pandas as pd
import pytest

import ledgerfed as lf
from ledgerfed.cli.jobs import pool
from ledgerfed.cli.simulations.line import Line
from ledgerfed.cli.simulations.risk_report import print_report
from ledgerfed.tasks.risk.simulation import splits
from ledgerfed.tasks.risk.simulation.fold_workers import folds_on

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")


def patients(count, effect, seed=0):
    rng = np.random.default_rng(seed)
    X = rng.normal(size=(count, 12))
    return pd.DataFrame(X).add_prefix("x").assign(y=(effect * X.sum(1) + rng.logistic(size=count) > 0) * 1)


def test_a_clear_gain_takes_one_split_and_says_so(monkeypatch, capsys):
    monkeypatch.setattr(splits, "SPLITS", 5)
    fed = lf.simulate_risk(patients(480, effect=0.7), n_members=8, privacy="open")
    print_report(fed, Line(()), [])
    assert len(fed.splits.each) == 1
    assert "One split into folds was enough" in capsys.readouterr().out
    assert "one split into folds was enough" in fed.summary()[0]


@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(1, 12))])
def test_noise_is_never_beyond_doubt(seed):
    assert not lf.simulate_risk(
        patients(160, effect=0, seed=seed), n_members=4, privacy="open"
    ).splits.is_beyond_doubt()


@pytest.mark.slow
def test_workers_give_the_same_risks():
    table = patients(160, effect=0.3)
    here = lf.simulate_risk(table, n_members=2).held_out().risks
    with pool(2) as executor, folds_on(executor):
        there = lf.simulate_risk(table, n_members=2).held_out().risks
    assert [risks.tobytes() for risks in here.values()] == [risks.tobytes() for risks in there.values()]
