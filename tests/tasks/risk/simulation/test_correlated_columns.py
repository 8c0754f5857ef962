"""A hidden fit finds a small difference of correlated sensors, and unlike plants keep their values."""

from dataclasses import replace
from functools import cache

import numpy as np
import pytest
from support.risk.plants import plants

import ledgerfed as lf
from ledgerfed.consensus.newton.descent import standing
from ledgerfed.consensus.newton.totals import totals_are_due
from ledgerfed.data.metrics import auroc
from ledgerfed.protocol.risk.descent import Stage
from ledgerfed.results.risk.defence_notes import notes_on
from ledgerfed.tasks.risk.model.predictions.export import export_model
from ledgerfed.tasks.risk.simulation.defences import defences_of
from ledgerfed.tasks.risk.simulation.federation import RiskFederation

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")
ALIKE, UNLIKE = (60,) * 4, (60, 60, 35, 110)
HIDDEN = "secure-sum"
BEST = 0.945
"""The AUROC of the true model: a shift of 0.3 against the noise of one sensor and of the mean of five."""


@cache
def trained(points, privacy, idle=0):
    return lf.simulate_risk(plants(points, idle=idle), privacy=privacy, regime="none")


def area(fed, points=ALIKE, idle=0):
    test = plants(points, each=300, idle=idle, seed=1)
    return auroc(test.y.to_numpy(float), fed.predict(test.drop(columns=["y", "member"])).risk.to_numpy())


def area_again(fed, config, attacks):
    again = RiskFederation.train(config.risk, fed.trained.cohorts, attacks, lambda _: None, secure=config)
    return area(replace(fed, _federation=again, _sites=replace(fed._sites, basis=again.basis))), again


class Changed:
    """An honest member, but for what `change` makes of its part in the sums of one stage."""

    def __init__(self, honest, stage, change):
        self.honest, self.stage, self.change = honest, stage, change
        self.lacks, self.everything = honest.lacks, honest.everything

    def summand(self, start):
        own = self.honest.summand(start)
        is_meant = not totals_are_due(start.before) and standing(start.before).stage is self.stage
        return self.change(own, start) if is_meant else own


@pytest.mark.parametrize("idle", [0, pytest.param(25, marks=pytest.mark.slow)])
def test_a_hidden_fit_finds_the_difference_of_correlated_sensors(idle):
    fed = trained(ALIKE, HIDDEN, idle)
    assert area(fed, idle=idle) > BEST - 0.03
    assert [*fed.rounds()["sum"][:5]] == ["shared units", "directions", "sketch", "directions", "test"]
    assert fed.rounds().converged.iloc[-1]
    assert any("has opened a sketch" in note for note in fed.notes)


def test_the_open_ridge_is_found_beyond_a_rise_of_the_held_out_loss():
    assert area(trained(ALIKE, "open", 40), idle=40) > BEST - 0.05


def test_rules_7_open_no_sketch_and_miss_it():
    fed = trained(ALIKE, HIDDEN)
    found, again = area_again(fed, replace(fed.trained.secure, rules=7, sizes=()), {})
    assert found < BEST - 0.1
    assert not any(one.sums.descent.sketched for one in again.rounds.decided[1:])


@pytest.mark.parametrize("privacy", ["open", HIDDEN])
def test_plants_at_other_operating_points_keep_their_values(privacy):
    fed = trained(UNLIKE, privacy)
    assert area(fed, UNLIKE) > BEST - 0.03
    assert (limit := fed.basis.limit) in (16, 32)
    assert any(
        f"cuts at {limit} standard deviations from the mean, and not at 4" in note for note in fed.notes
    )
    rounds = fed.trained.rounds
    assert export_model(fed.basis, rounds.model, rounds.fit, 1)["limit"] == limit


@pytest.mark.slow
@pytest.mark.parametrize("privacy", ["open", HIDDEN])
def test_their_cross_validation_begins_at_the_founders_limit(privacy):
    assert trained(UNLIKE, privacy).compare().query("model == 'federated'").auroc.mean() > BEST - 0.04


def test_a_few_typing_errors_do_not_widen_the_limit():
    table = plants(sensors=1, idle=2)
    table.loc[:19, "idle0"] *= 10
    assert lf.simulate_risk(table, privacy="open").basis.limit == 4


def test_one_far_variable_among_three_does_not_widen_the_limit():
    assert lf.simulate_risk(plants(UNLIKE, sensors=1, idle=2), regime="none", privacy="open").basis.limit == 4


def test_one_member_cannot_make_the_others_open_a_sketch():
    def asking(honest):
        return Changed(honest, Stage.DIRECTIONS, lambda own, _: replace(own, votes=(*own.votes[:2], 64, 1)))

    fed = lf.simulate_risk(plants(sensors=1, idle=3), privacy=HIDDEN, byzantine={"p1": asking})
    assert "sketch" not in {*fed.rounds()["sum"]}
    assert fed.basis.limit == 4


def test_a_false_sketch_gives_no_worse_a_fit_than_none():
    def loudest(own, start):
        (block,) = start.blocks
        noise = np.random.default_rng(0).normal(size=block.size)
        return replace(
            own, values=tuple((noise * 0.99 * block.radius / np.linalg.norm(noise)).astype(int).tolist())
        )

    fed = trained(ALIKE, HIDDEN)
    config, attacks = fed.trained.secure, {"p1": lambda honest: Changed(honest, Stage.SKETCH, loudest)}
    assert (
        area_again(fed, config, attacks)[0] > area_again(fed, replace(config, rules=7, sizes=()), {})[0] - 0.1
    )


def test_a_fit_that_stops_short_says_so():
    fed = lf.simulate_risk(plants(sensors=1, spread=0.01), privacy=HIDDEN)
    config = fed.trained.secure
    _, short = area_again(fed, replace(config, privacy=replace(config.privacy, steps=1)), {})
    assert fed.trained.rounds.fit.converged
    assert not short.rounds.fit.converged
    notes = notes_on(defences_of(short))
    assert "has not converged" in notes[0]
