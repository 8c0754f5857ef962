"""Attacks on a small generated federation, which is the one that `simulate` makes of the same table."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pandas as pd
import pytest

import ledgerfed as lf
from ledgerfed.cli.evaluation.attacks import trials
from ledgerfed.cli.evaluation.attacks.accuracy import DIVERGED, growth, one_step_mse
from ledgerfed.cli.evaluation.attacks.baselines import federated_average, weighted_median
from ledgerfed.cli.evaluation.attacks.catalogue import ATTACKS, Setting, find_attack
from ledgerfed.cli.evaluation.attacks.report import QUICK, parts
from ledgerfed.cli.evaluation.attacks.runs import honest_run, run
from ledgerfed.cli.evaluation.attacks.scenarios import SEEDS, Scenario, members_of
from ledgerfed.cli.evaluation.attacks.scores import Silent
from ledgerfed.data.regression import information
from ledgerfed.data.series import Panel
from ledgerfed.errors import NotFoundError
from ledgerfed.protocol.hashing import to_hex

ROWS, TESTED, H = 60, 15, 2


def panels():
    """Six autoregressions with the coefficient 0.8, a row a minute."""
    noise = np.random.default_rng(0).normal(size=(6, ROWS))
    times = np.datetime64("2026-01-05", "s") + np.arange(ROWS) * np.timedelta64(60, "s")
    series = (np.convolve(shocks, 0.8 ** np.arange(ROWS))[:ROWS] for shocks in noise)
    return [Panel(f"member {i}", 60, times, y, "y", "") for i, y in enumerate(series)]


@pytest.fixture(scope="module")
def members():
    return members_of(Scenario("generated", panels, H, TESTED))


def test_without_attack_the_global_model_is_that_of_simulate_bit_for_bit(members):
    rows = [pd.DataFrame({"unique_id": p.name, "ds": p.times, "y": p.target})[:-TESTED] for p in panels()]
    simulated = lf.simulate(pd.concat(rows), H, rounds=2, privacy="open")
    assert to_hex(honest_run(members, 2).model.hash()) == simulated.model


def test_over_the_seeds_each_member_is_byzantine_once(members):
    settings = [members.setting(seed) for seed in range(SEEDS)]
    assert sorted(index for at in settings for index in at.ring) == list(range(6))
    assert all(len(at.ring) == 2 and sorted(at.ring + at.honest) == list(range(6)) for at in settings)


def test_the_global_model_is_tested_on_the_rows_after_the_training_rows(members):
    y = members.series[0].whole.y
    assert not members.series[0].train.rows[ROWS - TESTED :].any()
    (mse,) = one_step_mse(members, (0,), np.zeros(members.basis.width))
    assert mse == pytest.approx(np.mean(y[ROWS - TESTED : ROWS] ** 2))


@pytest.mark.slow
def test_a_sign_flip_is_refused_and_ruins_fedavg(members):
    found = trials.trial(members, find_attack("sign flip"), 2.5, 0)
    assert (found["hostile"], found["hostile_admitted"], found["honest"], found["aborted"]) == (6, 0, 12, 0)
    assert found["global_growth_honest_only"] == pytest.approx(1, abs=0.05)
    assert found["growth_honest_only"] == pytest.approx(1, abs=0.05)
    assert found["FedAvg"] > 1.5


def test_a_run_whose_rounds_all_abort_ends_with_the_genesis_model(members):
    at, kind = members.setting(0), find_attack("more than f silent")
    silent = run(members, 1, kind.play(1, at).players((0, 1, 2, 3)))
    assert (silent.aborted, silent.outcomes) == (1, ())
    assert silent.model == members.config.genesis_model()


def test_the_strength_that_harms_the_global_model_most_is_tried_with_the_other_rings(members, monkeypatch):
    def made_up(_members, _kind, strength, seed):
        return {"strength": strength, "seed": seed, "global_growth": 2 - abs(strength)}

    monkeypatch.setattr(trials, "trial", made_up)
    found = trials.trials(members, replace(find_attack("ALIE"), strengths=(1, 0, -1)))
    assert [(t["strength"], t["seed"]) for t in found] == [(1, 0), (0, 0), (-1, 0), (0, 1), (0, 2)]


@pytest.mark.slow
@pytest.mark.parametrize("kind", ATTACKS, ids=lambda kind: kind.name)
def test_every_attack_of_the_catalogue_is_played_and_counted(members, kind):
    found = trials.trial(members, kind, kind.strengths[0], 0)
    assert found["honest"] == 4 * (kind.rounds - found["aborted"])
    assert (found["hostile"] == 0) == kind.beyond
    assert sum(found["hostile_reasons"].values()) == found["hostile"]
    assert 0 < found["growth"] < DIVERGED


def test_only_as_many_scorers_lie_as_a_committee_stands():
    setting = Setting(0, (1, 4, 6, 9), (0, 2, 3, 5, 7, 8))
    players = find_attack("silent scorers").play(2.0, setting).players(setting.ring)
    assert [isinstance(player.scores, Silent) for player in players.values()] == [True, True, True, False]


def test_a_full_run_has_every_attack_on_every_scenario_and_a_quick_one_a_few_on_one():
    assert len({piece.name for piece in parts("all", quick=False)}) == 3 * (1 + len(ATTACKS))
    quick = [piece.part for piece in parts("all", quick=True)]
    assert {part.scenario for part in quick} == {"transit"}
    assert tuple(find_attack(part.attack).name for part in quick[1:]) == QUICK
    with pytest.raises(NotFoundError, match="'finance'; one of all, transit, health, industry"):
        parts("finance", quick=False)


def test_fedavg_weighs_by_rows_and_the_median_by_precision():
    rng = np.random.default_rng(0)
    sent = []
    for rows, slope, s2 in ((20, 1.0, 1.0), (20, 2.0, 1.0), (60, 7.0, 0.25)):
        X = rng.normal(size=(rows, 1))
        sent.append(information(X, slope * X[:, 0], slope * X[:, 0], 1.0, s2))
    assert federated_average(sent) == pytest.approx([4.8], rel=1e-2)
    assert weighted_median(sent) == pytest.approx([7], rel=1e-2)
    assert weighted_median([replace(info, s2=1.0) for info in sent]) == pytest.approx([2], rel=1e-2)


def test_growth_is_a_geometric_mean_and_bounded():
    assert growth(np.array([2.0, 8.0]), np.ones(2)) == pytest.approx(4)
    assert growth(np.array([np.inf, np.nan]), np.ones(2)) == pytest.approx(DIVERGED)
