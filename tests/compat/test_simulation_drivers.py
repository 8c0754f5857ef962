"""The released drivers of simulations take their calls."""

from importlib import import_module

import pytest
from support.forecast.daily_series import daily
from support.network.networks import tiny_federation

import ledgerfed as lf
from ledgerfed.errors import ConfigurationError
from ledgerfed.neural.schedule import Schedule
from ledgerfed.simulation.sum_run import SumRun
from ledgerfed.tasks.forecast.defaults import configuration
from ledgerfed.tasks.network.simulation.rounds import NetworkRun
from ledgerfed.tasks.transformer.simulation import forecast

pytestmark = pytest.mark.filterwarnings("ignore:ledgerfed.simulation:FutureWarning")


def released(name):
    return import_module(f"ledgerfed.simulation.{name}")


def model_after(rounds):
    run = NetworkRun(*tiny_federation())
    return [run.play() for _ in range(rounds)][-1].model


@pytest.fixture(scope="module")
def federation():
    return lf.simulate(daily(200), 2, family="ar", privacy="secure-sum")


def test_a_networks_rounds_in_memory():
    old, seen = released("network_run"), []
    played = old.play_in_memory(old.NetworkRun(*tiny_federation()), 2, lambda one, *_: seen.append(one))
    assert played.model == model_after(2)
    assert isinstance(played, old.NetworkRounds)
    assert [one.number for one in seen if isinstance(one, old.NetworkRound)] == [1, 2]


@pytest.mark.slow
@pytest.mark.integration
def test_a_networks_rounds_on_a_ledger(tmp_path):
    config, learners, shards = tiny_federation()
    named = dict(zip("abcd", learners, strict=True))
    played = released("network_run").play_on_ledger(tmp_path, config, named, shards, 1, lambda *_: None)
    assert played.model == model_after(1)


def test_nodes_on_a_ledger_need_an_empty_workspace(tmp_path):
    (tmp_path / "notes.txt").touch()
    nodes = released("risk_rounds").on_ledger(tmp_path, tiny_federation()[0], {"a": object()})
    with pytest.raises(ConfigurationError, match="is not empty"), nodes:
        pass


def test_all_sums_yields_the_outcomes_of_a_simulations_sums(federation):
    old, played = released("secure_rounds"), federation.played
    panels = [panel.head(len(panel) - played.ahead) for panel in played.panels]
    config = configuration(released("rounds").NAME, played.basis, len(panels))
    secure = old.secure_configuration(config, played.basis, panels, 4)
    run = SumRun(secure, old.sum_tasks([[panel] for panel in panels], {}))
    assert [outcome.model for outcome in old.all_sums(run)] == [*played.models] != []


def test_a_simulation_with_a_schedule_trains_the_transformer(federation, monkeypatch):
    schedules = []

    def play_transformer(*_, schedule, **__):
        schedules.append(schedule)
        return federation.played

    monkeypatch.setattr(forecast, "play_transformer", play_transformer)
    read = federation._rows, federation._frames, federation._table
    with pytest.warns(FutureWarning, match="schedule"):
        lf.Simulation(*read, 2, {}, 1, None, keep_unusual=False, schedule=Schedule(steps=3))
    assert schedules == [Schedule(steps=3)]
