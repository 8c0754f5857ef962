"""A proposal states a network's bytes, and its windows follow from them; the weights are generated."""

import tomllib
from dataclasses import replace

import numpy as np
import pytest

import ledgerfed as lf
from ledgerfed.protocol.network.basis import Training
from ledgerfed.protocol.score import ONE
from ledgerfed.tasks.network.clients.clients import basis_of
from ledgerfed.tasks.network.clients.vectors import Compressor
from ledgerfed.tasks.network.defaults import network_config
from ledgerfed.tasks.network.traffic import estimate_traffic, traffic_in_words

WEIGHTS = np.random.default_rng(0).normal(0, 0.05, 100_000).astype(np.float32)
CLIENT = """
import numpy as np

class Client:
    def get_parameters(self, config):
        return [np.zeros(2_000_000, np.float32)]
    def fit(self, parameters, config):
        return [parameters[0] + 0.01], 10, {}
    def evaluate(self, parameters, config):
        return 1.0, 10, {}
"""


def config_of(members, **training):
    return network_config("net", basis_of({"w": WEIGHTS})[0], members, training=Training(**training))


@pytest.mark.parametrize("bits", [8, 16])
@pytest.mark.parametrize("top_k", [ONE, 3 * ONE // 4, ONE // 4, ONE // 30, ONE // 500])
def test_an_updates_estimate_is_near_its_real_bytes(bits, top_k):
    config = config_of(4, bits=bits, top_k=top_k)
    real = sum(map(len, Compressor(config.network, config.training).shards(WEIGHTS)))
    assert estimate_traffic(config, 4).update == pytest.approx(real, rel=0.1)


def test_members_outside_the_committee_also_fetch_the_model():
    config = config_of(20)
    traffic = estimate_traffic(config, 20)
    assert traffic.behind_one_port == 19 * 19 * traffic.update + 7 * 300_000
    drawn = estimate_traffic(replace(config, training=Training(fraction=ONE // 2)), 20)
    assert drawn.behind_one_port == 19 * 10 * traffic.update + 7 * 300_000


def test_a_small_study_is_told_its_bytes_without_remedies():
    assert traffic_in_words(config_of(4, rounds=20), 4) == (
        "with 4 members, the busiest site sends about 904 kB a round if only one listens, "
        "and 302 kB if all do; the first model takes up to 900 kB more",
        "each site needs about 11 MB of disk after round 20; the final bundle adds 8.3 MB",
    )


@pytest.mark.integration
def test_a_large_proposal_names_the_remedies_and_has_longer_windows(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "client.py").write_text(CLIENT)
    notes = " ".join(lf.init(client="client.py:Client", privacy="open", members=8, address="127.0.0.1:8443"))
    assert all(part in notes for part in ("98 MB a round", "1.7 GB of disk", "--listen", "--top-k"))
    settings = tomllib.loads((tmp_path / "federation.toml").read_text())
    assert (settings["score_seconds"], settings["certify_seconds"]) == (509, 149)
