"""How people choose a server optimiser and FedProx, and what a configuration may say of them."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest
from support.consensus.exact_optimizers import optimizer
from support.histories.network_walk import genesis_of
from support.network.networks import TinyClient, tiny_federation

import ledgerfed as lf
from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.vector_plan import NetworkPlan
from ledgerfed.node.training.self_check import NOWHERE
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.model import encode_model
from ledgerfed.protocol.network.basis import Tensor, Training
from ledgerfed.protocol.predecessor import Predecessor
from ledgerfed.tasks.network.defaults import network_config

PLAIN = tiny_federation()[0]


def applied(config=PLAIN, **written):
    return NetworkPlan.written(written).applied(config)


def test_a_configuration_names_every_number_and_the_plan_gives_them_back():
    config = applied(
        optimizer="fedadam", tau=1e-9, beta_1=0, server_learning_rate=np.float64(20), proximal_mu=0.1
    )
    numbers = {"server_learning_rate": "20", "beta_1": "0", "beta_2": "0.99", "tau": "0.000000001"}
    assert config.training.document()["optimizer"] == {"name": "fedadam", **numbers}
    assert FederationConfig.from_bytes(config.to_bytes()) == config
    plan = NetworkPlan.of(config)
    assert NetworkPlan.from_document(plan.document()) == plan
    assert applied(**plan.as_written()) == config
    assert (plan.as_written()["tau"], plan.as_written()["proximal_mu"]) == (1e-9, 0.1)


def test_fedavg_without_a_proximal_term_leaves_no_trace():
    assert applied(optimizer="fedavg", proximal_mu=-0.0).to_bytes() == PLAIN.to_bytes()


@pytest.mark.parametrize(
    ("written", "words"),
    [
        ({"optimizer": "adam"}, "optimizer is one of fedavg, fedavgm, .*'adam'"),
        ({"optimizer": ["fedadam"]}, "optimizer is one of"),
        ({"server_momentum": 0.9}, "server_momentum needs a server optimiser; .* to fedavgm$"),
        (
            {"optimizer": "fedadagrad", "beta_1": 0.9},
            "fedadagrad takes server_learning_rate, tau; leave out beta_1",
        ),
        ({"optimizer": "fedavgm", "server_momentum": 1}, "from 0 to below 1, such as 0.9; got 1$"),
        *(
            ({"tau": bad}, "tau is a number above 0")
            for bad in (0, -1, np.nan, np.inf, 1e6, 1e-99, True, "0.1")
        ),
        ({"proximal_mu": -0.5}, "proximal_mu is a number from 0 .* got -0.5"),
    ],
)
def test_a_wrong_choice_is_named(written, words):
    with pytest.raises(InvalidValueError, match=words):
        applied(**written)


@pytest.mark.parametrize("tau", [None, 0.1, 1, "0.10", ".1", "1e-3", "01", "1.", "0.1\n", "\u0661", "0"])
def test_a_document_has_one_spelling_of_a_number(tau):
    document = Training(optimizer=optimizer("fedadagrad")).document()
    document["optimizer"]["tau"] = tau
    with pytest.raises(InvalidValueError, match="tau"):
        Training.from_document(document)


def test_an_epoch_changes_the_numbers_and_nothing_that_state_or_clients_rest_on():
    before = applied(optimizer="fedadam", beta_1=0.5)
    after = applied(before, server_learning_rate=0.01)
    assert after.training.optimizer == optimizer("fedadam", beta_1="0.5", server_learning_rate="0.01")
    before.require_successor(after)
    for name in "fedavg", "fedyogi":
        with pytest.raises(InvalidValueError, match=f"optimizer from fedadam to {name}"):
            before.require_successor(applied(before, optimizer=name))
    with pytest.raises(InvalidValueError, match=r"proximal_mu from 0 to 0\.1"):
        before.require_successor(applied(before, proximal_mu=0.1))


def test_a_later_study_keeps_the_numbers_only_of_the_same_optimiser():
    earlier = NetworkPlan.of(applied(optimizer="fedadam", beta_1=0.5))
    same, other = (earlier.changed(NetworkPlan(optimizer=name)) for name in ("fedadam", "fedavgm"))
    assert same == earlier
    assert other.training(Training()).optimizer == optimizer("fedavgm")


@pytest.mark.parametrize(
    ("basis", "written", "words"),
    [
        (genesis_of(public=bytes(32))[0], {"optimizer": "fedavgm"}, "members that distil"),
        (genesis_of(public=bytes(32))[0], {"proximal_mu": 1}, "members that distil"),
        (genesis_of(builtin="{}")[0], {"proximal_mu": 1}, "transformer adds no proximal term"),
        (
            genesis_of((Tensor("w", (3000,)),), 8)[0],
            {"optimizer": "fedadam"},
            "make the shards larger than 8",
        ),
    ],
)
def test_what_would_have_no_effect_or_no_room_is_refused(basis, written, words):
    with pytest.raises(InvalidValueError, match=words):
        applied(network_config("labs", basis, 4), **written)


def test_a_federation_of_the_last_release_takes_no_optimiser():
    released = replace(PLAIN, rules=None, gates=replace(PLAIN.gates, step_memory=0))
    with pytest.raises(InvalidValueError, match="optimizer needs rules 7"):
        applied(released, optimizer="fedavgm")


def test_a_successor_takes_no_optimiser():
    model, reputations = encode_model(PLAIN.genesis_model()), (PLAIN.genesis_reputation,) * 4
    successor = replace(PLAIN, predecessor=Predecessor(NOWHERE, bytes(32), 4, model, reputations))
    with pytest.raises(InvalidValueError, match="no state for this optimizer"):
        applied(successor, optimizer="fedavgm")


class Listening(TinyClient):
    def fit(self, parameters, config):
        self.heard = config
        return super().fit(parameters, config)


def test_a_simulation_moves_by_its_optimiser_and_tells_clients_the_proximal_weight():
    clients = [Listening(seed) for seed in range(4)]
    plain = lf.simulate_network(clients, 1).parameters()[0]
    assert "proximal_mu" not in clients[0].heard
    chosen = {"optimizer": "fedavgm", "server_learning_rate": 2, "proximal_mu": 0.25}
    doubled = lf.simulate_network(clients, 1, config={"epochs": 3}, **chosen).parameters()[0]
    assert np.array_equal(doubled, 2 * plain)
    assert clients[3].heard.items() >= {"proximal_mu": 0.25, "proximal-mu": 0.25, "epochs": 3}.items()
