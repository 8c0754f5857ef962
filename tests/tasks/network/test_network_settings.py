"""A founder writes and reads the settings of a network, and each member names its own client."""

from __future__ import annotations

import sys
from dataclasses import replace
from pathlib import Path

import pytest
from support.harness.node_processes import called, write_tables
from support.network.networks import tiny_federation

from ledgerfed.data.tables.source import Source
from ledgerfed.errors import ConfigurationError, InvalidValueError
from ledgerfed.membership.endpoint_note import EndpointNote
from ledgerfed.membership.epochs import resized
from ledgerfed.membership.founder_file import NO_TABLE
from ledgerfed.membership.own_client import OwnClient, named_options
from ledgerfed.membership.settings_file import read_founder
from ledgerfed.membership.vector_plan import NetworkPlan, share_of
from ledgerfed.node.runtime.progress import CallbackReporter
from ledgerfed.node.runtime.site import Site
from ledgerfed.node.runtime.storage.directory import Startup, remember, remembered
from ledgerfed.protocol.score import ONE
from ledgerfed.tasks.network.settings import NetworkDecisions
from ledgerfed.tasks.network.task import NetworkTraining
from ledgerfed.tasks.transformer.task import TransformerTraining
from ledgerfed.transport import Links

FILE = Path("federation.toml")
CLIENT = """
import numpy as np

class Client:
    def __init__(self, data):
        self.size = len(open(data).read())

    def get_parameters(self, config):
        return [np.ones(self.size * config["factor"], np.float32)]

    def fit(self, parameters, config):
        return parameters, 1, {}

    def evaluate(self, parameters, config):
        return 1.0, 1, {}
"""
BY_HAND = """\
name = "digits"
task = "network"
members = 4
{}
[own]
address = "127.0.0.1:9100"
client = "client.py:Client"
{}
"""


@pytest.fixture(autouse=True)
def _here(tmp_path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("client.py").write_text(CLIENT)
    Path("rows.txt").write_text("12345")


def refusal(line: str) -> str:
    ended = called(*line.split())
    assert (ended.code, ended.err.count("\n")) == (2, 1), ended.err
    return ended.err


@pytest.mark.slow
@pytest.mark.integration
def test_the_settings_that_init_writes_give_the_same_model_from_any_folder(monkeypatch) -> None:
    Path("elsewhere").mkdir()
    own = "--client client.py:Client --option data=rows.txt --config factor=3"
    written = called(
        *f"init {own} --top-k 0.05 --privacy open --gossip-steps 2 --file elsewhere/f.toml".split()
    )
    assert "a model of 15 values" in written.out, written.err
    assert "reconstructed" in written.out
    assert "top_k = 0.05 " in Path("elsewhere/f.toml").read_text()

    monkeypatch.chdir("elsewhere")
    shown = called("config", "show", "--file", "f.toml", "--json").document
    assert (shown["width"], shown["training"]) == (15, {"top_k": 3277, "bits": 8, "gossip_steps": 2})
    assert "client.py" not in str(shown)


def test_partners_are_told_the_terms_and_no_code() -> None:
    FILE.write_text(BY_HAND.format("stale_rounds = 3\nscore_seconds = 900", "options = {secret = 1}"))
    decisions = replace(read_founder(FILE).decisions, basis=tiny_federation()[0].network)
    told = str(EndpointNote(decisions, "").document())
    assert ("client" in told, "secret" in told) == (False, False)
    assert NetworkDecisions.from_document(decisions.document()) == decisions
    config = decisions.configuration(4, 2.0)
    assert (config.gates.stale_rounds, config.windows.score) == (3, 450)
    grown = resized(config, [bytes([at + 1]) * 20 for at in range(7)])
    assert (grown.gates, grown.aggregation, len(grown.committee)) == (config.gates, config.aggregation, 7)


@pytest.mark.parametrize(
    ("above", "own", "words"),
    [
        ('privacy = "secure-sum"', "", "is not for networks"),
        ("top_k = 5", "", "top_k is a share"),
        ('top_k = "5%"', "", "top_k is a share"),
        ("top_k = 0", "", "top_k is a share"),
        ("bits = 4", "", "bits is 8 or 16"),
        ('rule = "average"', "", "rule is one of"),
        ("gossip_steps = true", "", "gossip_steps is a whole number"),
        ("score_seconds = 0", "", "score_seconds is a whole number"),
        ('python = "python3"', "", "move it below [own]"),
        ("", "top_k = 0.1", "move it above [own]"),
        ("", 'data = "north.csv"', "reads its own data"),
        ("", "time_limit = 0", "time_limit is a number"),
        ("", "timeout = 60", "timeout is no setting"),
        ("", "options = {since = 2026-01-01}", "options is a table"),
        ('transformer = "text"', "", 'transformer is "forecast" or "risk"'),
        ("topk = 0.1", "", "topk"),
    ],
)
def test_a_wrong_setting_gets_one_line(above: str, own: str, words: str) -> None:
    FILE.write_text(BY_HAND.format(above, own))
    assert words in refusal("config show")


@pytest.mark.parametrize(
    ("line", "words"),
    [
        ("init", "name your table"),
        ("init --task network", "need a client"),
        ("init north.csv --top-k 0.1", "need a client"),
        ("init --client client.py", "such as client.py:make_client"),
        ("init north.csv --client client.py:Client --privacy open", "reads its own data"),
        ("init --client client.py:Client --privacy secure-sum", "is not for networks"),
        ("init --client client.py:Client --option data", "KEY=VALUE"),
        ("init --client client.py:Client --file client.py --privacy open", "exists"),
        ("init --client transformer --privacy open", "trains on your table"),
        ("up --time-limit 5", "under [own]"),
        ("simulate --task network", "simulate_network"),
        ("config propose", "name either"),
        ("models --round 2", "belongs to --export"),
    ],
)
def test_options_that_do_not_go_together_get_one_line(line: str, words: str) -> None:
    assert words in refusal(line)
    assert not FILE.exists()


def test_without_pytorch_the_transformer_names_the_extra(monkeypatch) -> None:
    monkeypatch.setitem(sys.modules, "torch", None)
    write_tables(Path(), ["north"])
    assert "the extra `torch`" in refusal("init north.csv --client transformer --privacy open")


def test_a_partner_must_name_what_the_federation_trains() -> None:
    def site(client, source=NO_TABLE):
        return Site(home=Path(), source=source, tell=CallbackReporter(lambda _: None), client=client)

    basis, own = tiny_federation()[0].network, OwnClient("c.py:make")
    NetworkTraining().require_suitable(site(own), "x", basis)
    for task, partner, trained, words in [
        (NetworkTraining(), site(OwnClient(), Source("north.csv")), basis, "--client FILE.py:NAME"),
        (NetworkTraining(), site(replace(own, public="p.npy")), basis, "leave out --public"),
        (NetworkTraining(), site(own), replace(basis, public=b"\x01" * 32), "SHA-256 0101"),
        (TransformerTraining(), site(own), replace(basis, builtin="{}"), "name your table"),
    ]:
        with pytest.raises(ConfigurationError, match=words):
            task.require_suitable(partner, "x", trained)


def test_a_directory_keeps_its_client_with_absolute_paths_and_the_link_of_an_environment(tmp_path) -> None:
    Path("env/bin").mkdir(parents=True)
    Path("env/bin/python").symlink_to(sys.executable)
    own = OwnClient("client.py:Client", "env", options={"data": "rows.txt", "family": "auto"}).resolved(
        tmp_path
    )
    assert (own.client, own.python) == (f"{tmp_path}/client.py:Client", f"{tmp_path}/env/bin/python")
    remember(tmp_path, Startup("http://chain", None, NO_TABLE.resolved(), 1, 1, Links(), client=own))
    assert (remembered(tmp_path).client, remembered(tmp_path).source) == (own, NO_TABLE)

    later = own.changed(OwnClient(time_limit=5, options={"data": "new.txt"}).resolved(Path("/")))
    assert later == replace(own, time_limit=5, options={"data": "new.txt", "family": "auto"})
    assert own.changed(OwnClient("other:make")).options == {}


def test_an_option_is_json_or_stays_text() -> None:
    given = ["n=2", "rate=1e-3", "on=true", "site=007", "x=NaN", "y=null", 'z="2"', "path=a=b.csv", "l=[1,2]"]
    assert [*named_options(given).values()] == [2, 0.001, True, "007", "NaN", "null", "2", "a=b.csv", [1, 2]]


def test_every_share_is_written_so_that_it_is_read_again() -> None:
    for q16 in (*range(1, ONE, 257), ONE):
        assert NetworkPlan.written({"top_k": share_of(q16)}).top_k == q16


def test_a_plan_changes_only_what_it_names_and_may_follow_the_epoch() -> None:
    config = tiny_federation()[0]
    after = NetworkPlan.written({"rule": "median", "bits": 16, "stale_discount": 0.5}).applied(config)
    config.require_successor(after)
    expected = replace(NetworkPlan.of(config), rule="median", bits=16, stale_discount=ONE // 2)
    assert NetworkPlan.of(after) == expected
    with pytest.raises(InvalidValueError, match="top_k"):
        NetworkPlan.written({"top_k": 0.1}).applied(after)
