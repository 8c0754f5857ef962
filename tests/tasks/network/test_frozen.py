"""Frozen weights stay with the members and are pinned by their hash; personal layers stay too."""

from __future__ import annotations

import hashlib
import struct
from types import SimpleNamespace

import numpy as np
import pytest
from support.network.networks import TinyClient

import ledgerfed as lf
from ledgerfed.data.safetensors import read_metadata, read_stored
from ledgerfed.errors import FitError, InvalidValueError
from ledgerfed.protocol.network.basis import MAX_VALUES, NetworkBasis
from ledgerfed.tasks.network.clients import frozen
from ledgerfed.tasks.network.clients.clients import ClientLearner, found

OTHER_WEIGHTS = (
    r"frozen weights have the SHA-256 \w{16}, and the federation's have \w{16}; load the founder's"
)


class OnABody(TinyClient):
    body = 1.0

    def frozen_parameters(self):
        return {"body": np.array([self.body, 2.0])}


def run(clients, rounds=1):
    return lf.simulate_network(clients, rounds, on_progress=lambda _: None)


def test_a_module_pins_from_the_size_at_which_it_could_not_travel():
    assert frozen.MOST_VALUES == MAX_VALUES


def test_the_basis_and_the_export_have_the_hash_of_the_frozen_weights(tmp_path):
    fed = run([OnABody(seed) for seed in range(4)])
    assert fed.basis.pinned == hashlib.sha256(struct.pack("<QQff", 1, 2, 1, 2)).digest()
    assert NetworkBasis.from_bytes(fed.basis.to_bytes()) == fed.basis
    fed.save(tmp_path / "w.safetensors")
    assert read_metadata(tmp_path / "w.safetensors")["frozen_sha256"] == fed.basis.pinned.hex()


def test_a_member_with_other_frozen_weights_is_refused_before_any_round():
    clients = [OnABody(seed) for seed in range(4)]
    clients[2].body = 1.0001
    with pytest.raises(FitError, match=f"^member '2': the client's {OTHER_WEIGHTS}"):
        run(clients)


def test_a_member_that_shows_no_frozen_weights_is_refused():
    with pytest.raises(FitError, match="and the client shows none"):
        ClientLearner(TinyClient(), found(OnABody())[0]).check()


def test_a_federation_that_pins_nothing_takes_any_frozen_weights():
    founder = OnABody()
    founder.pin_frozen = False
    basis, _ = found(founder)
    assert basis.pinned is None
    ClientLearner(OnABody(), basis).check()


@pytest.mark.parametrize(("value", "words"), [(True, "holds no single PyTorch module"), ("yes", "give True")])
def test_a_wish_to_pin_that_cannot_be_met_is_refused(value, words):
    client = TinyClient()
    client.pin_frozen = value
    with pytest.raises(FitError, match=words):
        found(client)


def tuned(body_seed=0):
    """Return a head on a frozen body; the head's two layers are tied."""
    import torch

    torch.manual_seed(body_seed)
    body, head, tied = (torch.nn.Linear(4, 4) for _ in range(3))
    tied.weight = head.weight
    return torch.nn.Sequential(body.requires_grad_(False), torch.nn.BatchNorm1d(4), head, tied)


def adapter(module, seed=0, **options):
    x = np.random.default_rng(seed).standard_normal((32, 4), np.float32)
    return lf.TorchClient(module, (x, x.argmax(1)), learning_rate=0.02, seed=seed, **options)


class WholeState:
    """Deals in the whole `state_dict`, as Flower's examples do."""

    pin_frozen = True

    def __init__(self, net, seed=0):
        self.net, self.inner = net, adapter(net, seed)
        self.get_parameters, self.fit = self.inner.get_parameters, self.inner.fit
        self.evaluate = self.inner.evaluate


SHARED = [
    "1.weight",
    "1.bias",
    "1.running_mean",
    "1.running_var",
    "1.num_batches_tracked",
    "2.weight",
    "2.bias",
]


@pytest.mark.slow
@pytest.mark.torch
@pytest.mark.parametrize("make", [lambda net, seed=0: adapter(net, seed, pin_frozen=True), WholeState])
def test_only_what_is_trained_travels_and_tied_weights_once(make, tmp_path):
    import torch

    fed = run([make(tuned(), seed) for seed in range(4)], 3)
    assert [tensor.name for tensor in fed.basis.tensors] == [*SHARED, "3.bias"]
    fed.save(tmp_path / "w.safetensors")
    net, exported = tuned(), read_stored(tmp_path / "w.safetensors")
    loaded = net.load_state_dict({name: torch.tensor(one) for name, one in exported.items()}, strict=False)
    assert (loaded.missing_keys, loaded.unexpected_keys) == (["0.weight", "0.bias", "3.weight"], [])
    whole = adapter(net)
    assert whole.evaluate(whole.get_parameters(), {})[0] == pytest.approx(fed.evaluate().loss[0])
    with pytest.raises(FitError, match=OTHER_WEIGHTS):
        ClientLearner(make(tuned(1)), fed.basis).check()


@pytest.mark.slow
@pytest.mark.torch
def test_frozen_weights_of_a_small_module_travel_so_they_may_begin_at_random():
    fed = run([adapter(tuned(seed), seed) for seed in range(4)])
    assert fed.basis.pinned is None
    assert [tensor.name for tensor in fed.basis.tensors] == list(tuned().state_dict())
    np.testing.assert_allclose(fed.parameters()[0], tuned()[0].weight, atol=1e-6)


@pytest.mark.slow
@pytest.mark.torch
def test_a_module_that_is_too_large_to_travel_pins_by_itself(monkeypatch):
    monkeypatch.setattr(frozen, "MOST_VALUES", 70)
    basis, _ = found(adapter(tuned()))
    assert (basis.size, basis.pinned) == (41, found(WholeState(tuned()))[0].pinned)


@pytest.mark.slow
@pytest.mark.torch
def test_a_client_that_returns_its_adapters_alone_pins_the_frozen_weights_that_it_leaves_out():
    def client(net):
        arrays = [net[0].bias.numpy(), net[2].weight.detach().numpy()]
        return SimpleNamespace(net=net, pin_frozen=True, get_parameters=lambda config: arrays)

    basis, _ = found(client(tuned()))
    assert basis.pinned.hex() == frozen.frozen_hash([tuned()[0].weight.numpy()])
    with pytest.raises(FitError, match=OTHER_WEIGHTS):
        ClientLearner(client(tuned(1)), basis).check()


@pytest.mark.slow
@pytest.mark.torch
def test_the_unused_original_of_a_layer_that_peft_copies_is_not_pinned():
    from torch import nn

    head = nn.ModuleDict({"original_module": nn.Linear(1, 1), "modules_to_save": nn.Linear(1, 1)})
    net = nn.ModuleDict({"body": nn.Linear(1, 1, bias=False), "head": head}).requires_grad_(False)
    head["modules_to_save"].requires_grad_(True)
    assert list(frozen.frozen_weights(net)) == ["body.weight"]


@pytest.mark.slow
@pytest.mark.torch
def test_a_pinned_weight_must_stay_frozen():
    client = adapter(tuned(), pin_frozen=True)
    client.module.requires_grad_(True)
    with pytest.raises(FitError, match=r"'0\.weight' was pinned as frozen"):
        client.fit(client.get_parameters(), {})


@pytest.mark.slow
@pytest.mark.torch
def test_personal_layers_are_trained_and_stay_with_the_member():
    import torch

    for personal in ("1", ["1.*"], torch.nn.BatchNorm1d):
        client = adapter(tuned(), personal=personal)
        assert list(client.get_personal()) == SHARED[:5]
        assert not {*client.parameter_names} & {*SHARED[:5]}
    client.fit(client.get_parameters(), {})
    again = adapter(tuned(), personal="1")
    assert again.evaluate(client.get_parameters(), {}) != client.evaluate(client.get_parameters(), {})
    again.set_personal(client.get_personal())
    assert again.evaluate(client.get_parameters(), {}) == client.evaluate(client.get_parameters(), {})
    with pytest.raises(FitError, match=r"differ in '1\.bias'"):
        adapter(tuned(), personal="2").set_personal(client.get_personal())


@pytest.mark.slow
@pytest.mark.torch
@pytest.mark.parametrize("personal", ["head", 5, int])
def test_an_unknown_personal_layer_is_refused(personal):
    with pytest.raises(InvalidValueError, match="which is no name or class of a layer with weights"):
        adapter(tuned(), personal=personal)


@pytest.mark.slow
@pytest.mark.torch
def test_the_logits_of_a_hugging_face_output_are_read():
    import torch

    class Wrapped(torch.nn.Linear):
        def forward(self, x):
            return SimpleNamespace(logits=super().forward(x))

    for loss in (None, torch.nn.CrossEntropyLoss(), lambda outputs, y: outputs.logits.sum()):
        client = adapter(Wrapped(4, 4), loss=loss)
        assert "accuracy" in client.evaluate(client.fit(client.get_parameters(), {})[0], {})[2]


@pytest.mark.slow
@pytest.mark.torch
def test_a_tiny_learning_rate_gets_a_finer_grid():
    x = np.eye(4, dtype=np.float32)
    assert found(lf.TorchClient(tuned(), (x, x.argmax(1)), learning_rate=1e-7))[0].scale == 30
