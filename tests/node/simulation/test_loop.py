"""The one loop of all simulations: when it ends, what it reports, and what it records."""

import pytest
from support.forecast.daily_series import daily
from support.network.networks import TinyClient, tiny_clients, tiny_federation

import ledgerfed as lf
from ledgerfed.errors import InvalidValueError, NotFoundError
from ledgerfed.node.simulation.loop import Until, announcing, play_task
from ledgerfed.tasks.network.simulation.rounds import NetworkRun


class AwayInRoundTwo(TinyClient):
    def fit(self, parameters, config):
        if config["server_round"] == 2:
            raise RuntimeError("away")
        return super().fit(parameters, config)


def run_with_an_aborted_round(**options):
    config, learners, shards = tiny_federation([*tiny_clients(2), AwayInRoundTwo(2), AwayInRoundTwo(3)])
    return NetworkRun(config, learners, shards, **options)


def test_an_aborted_round_is_reported_and_recorded_and_the_rounds_go_on():
    told = []
    played = play_task(run_with_an_aborted_round(), Until(rounds=3), announcing(told.append, 3))
    assert told == [f"round {number} of 3 is over" for number in (1, 2, 3)]
    assert [manifest.round for manifest in played.decided] == [1, 3]
    assert [*played.aborted] == [2]
    assert [(one.round, one.index) for one in played.sat_out] == [(2, 2), (2, 3)]
    assert [model.hash() for model in played.models] == [manifest.model for manifest in played.decided]


@pytest.mark.parametrize(
    ("until", "rounds"), [(Until(rounds=0), 0), (Until(rounds=1, aborted=True), 1), (Until(aborted=True), 2)]
)
def test_the_first_reason_to_stop_ends_the_rounds(until, rounds):
    assert len(play_task(run_with_an_aborted_round(), until, lambda *_: None).rounds) == rounds


def test_the_shards_of_earlier_models_are_kept_only_on_request():
    kept = play_task(run_with_an_aborted_round(keep_models=True), Until(rounds=3), lambda *_: None)
    dropped = play_task(run_with_an_aborted_round(), Until(rounds=3), lambda *_: None)
    first = kept.models[0].shards[0]
    assert kept.shards.get(first)
    with pytest.raises(NotFoundError):
        dropped.shards.get(first)


@pytest.mark.parametrize(
    "wrong",
    [{"top_k": 2}, {"bits": 4}, {"gossip_steps": -1}, {"rule": "x"}, {"topology": "star"}, {"degree": 1}],
)
def test_the_transformers_round_options_are_checked_as_a_networks(wrong):
    with pytest.raises(InvalidValueError, match=next(iter(wrong))) as of_network:
        lf.simulate_network(tiny_clients(), **wrong)
    with pytest.raises(InvalidValueError) as of_transformer:
        lf.simulate(daily(40), 2, client="transformer", **wrong)
    assert str(of_transformer.value) == str(of_network.value)


@pytest.mark.parametrize(
    ("name", "value"), [("top_k", 0.1), ("gossip_steps", 2), ("topology", "ring"), ("degree", 6)]
)
def test_the_linear_model_refuses_a_round_option(name, value):
    with pytest.raises(InvalidValueError, match=f'takes no {name}={value!r}; give client="transformer"'):
        lf.simulate(daily(40), 2, **{name: value})
