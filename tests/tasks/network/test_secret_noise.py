"""Nobody can draw a member's privacy noise again, and a simulation without noise repeats."""

import runpy
from importlib import import_module

import numpy as np
import pytest

import ledgerfed as lf
from ledgerfed.membership.own_client import OwnClient
from ledgerfed.tasks.network.clients import randomness
from ledgerfed.tasks.network.own_learners import client_worker

pytestmark = [
    pytest.mark.ci,
    pytest.mark.torch,
    pytest.mark.filterwarnings("ignore:Secure RNG turned off", "ignore:Full backward hook"),
]

CLIENTS = """
import torch
from ledgerfed import TorchClient

def parts(site):
    torch.manual_seed(site)
    x = torch.randn(60, 400)
    return torch.nn.Linear(400, 1, bias=False), (x, (x[:, 0] > 0).long())

def plain(site=0, **options):
    return TorchClient(*parts(site), batch_size=8, **options)

def private(site=0, noise=10, batch=30, **options):
    from opacus import PrivacyEngine
    net, rows = parts(site)
    net, optimizer, loader = PrivacyEngine(accountant="rdp").make_private(
        module=net,
        optimizer=torch.optim.SGD(net.parameters(), lr=0.01),
        data_loader=torch.utils.data.DataLoader(torch.utils.data.TensorDataset(*rows), batch),
        noise_multiplier=noise,
        max_grad_norm=1,
    )
    return TorchClient(net, loader, rows, optimizer=lambda _, lr: optimizer, **options)
"""
FIRST = [np.zeros((1, 400), np.float32)]


@pytest.fixture
def clients(tmp_path):
    (tmp_path / "client.py").write_text(CLIENTS)
    return runpy.run_path(str(tmp_path / "client.py"))


def update(client, round_number=1):
    return client.fit(FIRST, {"server_round": round_number})[0][0].ravel()


@pytest.mark.parametrize("options", [{}, {"seed": 3}])
def test_a_partner_that_knows_code_and_seeds_cannot_subtract_the_noise_of_opacus(clients, options):
    sent, guessed = (update(clients["private"](site, **options)) for site in (0, 1))
    assert np.linalg.norm(sent - guessed) > np.linalg.norm(sent)


def test_which_rows_opacus_samples_is_secret(clients):
    one, other = (update(clients["private"](noise=1e-9)) for _ in range(2))
    assert np.linalg.norm(one - other) > 0.1 * np.linalg.norm(one)


def test_the_number_of_sampled_rows_is_not_told_and_a_batch_may_be_empty(clients):
    client = clients["private"](batch=2)
    for number in range(1, 6):
        weights, examples, metrics = client.fit(FIRST, {"server_round": number})
        assert examples == 60
        assert np.isfinite([metrics["loss"], *weights[0].ravel()]).all()


def test_guessing_pytorchs_seed_does_not_give_a_secret_draw():
    torch = import_module("torch")
    with randomness.drawing_from(None):
        guessed, drawn = torch.Generator().manual_seed(torch.initial_seed()), torch.randn(10_000)
    assert abs(np.corrcoef(drawn, torch.randn(10_000, generator=guessed))[0, 1]) < 0.1
    assert (float(drawn.mean()), float(drawn.std())) == pytest.approx((0, 1), abs=0.1)


def test_no_accelerator_is_left_with_a_known_seed(clients, monkeypatch):
    client, seeds, last = clients["plain"](), [], set()
    monkeypatch.setattr("torch.cuda.manual_seed_all", seeds.append)
    for _ in range(2):
        client.evaluate(FIRST, {})
        last.add(seeds[-1])
    assert len(last) == 2


@pytest.mark.parametrize(("options", "repeats"), [({}, False), ({"seed": 0}, True)])
def test_a_node_trains_from_a_secret_unless_it_is_given_a_seed(clients, tmp_path, options, repeats):
    with client_worker(tmp_path, OwnClient(), spec=f"{tmp_path}/client.py:plain", options=options) as worker:
        first, _, again = (update(worker, number) for number in (1, 2, 1))
    assert np.array_equal(first, again) == repeats


@pytest.mark.parametrize(("kind", "repeats"), [("plain", True), ("private", False)])
def test_a_simulation_repeats_unless_it_has_privacy_noise(clients, kind, repeats):
    one, other = (lf.simulate_network(map(clients[kind], range(4)), rounds=1) for _ in range(2))
    assert (one.model_hash == other.model_hash) == repeats
