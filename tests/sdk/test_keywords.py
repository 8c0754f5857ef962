"""The commands and the Python functions take the same options, and make the same values of them."""

import inspect
from dataclasses import replace
from pathlib import Path

import pytest
from support.harness.node_processes import called

import ledgerfed as lf
from ledgerfed.data.tables.source import Source
from ledgerfed.membership.own_client import OwnClient
from ledgerfed.sdk import init, node
from ledgerfed.sdk.earlier_signatures import record_known_values

TABLE = {"target": "y", "time": "t", "series": "s", "query": "q", "freq": "D", "agg": "sum"}
TABLE |= {"timezone": "UTC", "country": "DE", "sheet": "one"}
TABLE_FLAGS = [*(f"--{name}={value}" for name, value in TABLE.items()), "--keep-unusual"]
SOURCE = Source("a.csv", keep_unusual=True, **TABLE)
CLIENT = {"client": "c.py:make", "python": "py", "time_limit": 3.0, "public": "p.npy"}
CLIENT |= {"options": {"epochs": 2}, "config": {"rate": "low"}}
CLIENT_FLAGS = (
    "--client c.py:make --python py --time-limit 3 --public p.npy --option epochs=2 --config rate=low"
)


class ReachedError(Exception):
    """Ends a command at the layer below it."""


@pytest.fixture
def calls(monkeypatch, tmp_path):
    """The calls of the layers below, without their last argument, which reports."""
    found = []

    def record(*args, **kwargs):
        found.append((*args[:-1], kwargs))
        raise ReachedError

    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(init, "write_task_settings", record)
    monkeypatch.setattr(node, "run_partner", record)
    monkeypatch.setattr(node, "start_node", record)
    monkeypatch.setattr(node.Invitation, "from_text", str)
    return found


def both(calls, line, function):
    for start in (lambda: called(*line), function):
        with pytest.raises(ReachedError):
            start()
    of_command, of_function = calls
    assert of_command == of_function
    return of_command


def test_init_passes_each_option_on(calls):
    flags = "--name n --members 5 --file f.toml --task cox --modality labs=l.csv --horizon 7 --publish-units"
    flags += " --family ar --privacy open --epsilon 2 --rule median --top-k 0.5 --bits 8 --gossip-steps 1"
    flags += " --predictors age --ignore id --categories sex --min-events 3"
    same = {"task": "cox", "modalities": {"labs": "l.csv"}, "privacy": "open"}
    chosen = {"horizon": "7", "publish_units": True, "family": "ar", "epsilon": 2.0, "min_events": 3}
    chosen |= {"predictors": ["age"], "ignore": ["id"], "categories": ["sex"]}
    chosen |= {"rule": "median", "top_k": 0.5, "bits": 8, "gossip_steps": 1}
    keywords = TABLE | CLIENT | same | chosen | {"name": "n", "members": 5, "file": "f.toml"}
    line = ["init", "a.csv", *TABLE_FLAGS, *CLIENT_FLAGS.split(), *flags.split()]
    found = both(calls, line, lambda: lf.init("a.csv", keep_unusual=True, **keywords))
    wanted = init.Wanted(client=OwnClient(**CLIENT), chosen=chosen, **same)
    assert found == (Path("f.toml"), replace(SOURCE, ignore="id"), "n", 5, wanted, {})


def test_init_chooses_no_setting_by_itself(calls):
    wanted = init.Wanted(task="forecast", privacy=None, modalities={}, client=OwnClient(), chosen={})
    assert both(calls, ["init"], lf.init) == (Path("federation.toml"), Source(""), None, 4, wanted, {})


def test_join_passes_each_option_on(calls):
    flags = "--dir d --listen h:1 --peer h:2 --rpc http://a --rpc http://b --anchor-chain http://c"
    flags += " --other-size --family auto --modality labs=l.csv --rounds 2 --poll 0.5 --task cox"
    same = {"listen": "h:1", "peers": ("h:2",), "rpc": "http://a,http://b", "anchor_chain": "http://c"}
    same |= {"other_size": True, "task": "cox", "family": "auto", "modalities": {"labs": "l.csv"}}
    keywords = TABLE | CLIENT | same | {"directory": "d", "rounds": 2, "poll": 0.5, "keep_unusual": True}
    line = ["join", "text", "a.csv", *TABLE_FLAGS, *CLIENT_FLAGS.split(), *flags.split()]
    found = both(calls, line, lambda: lf.join("text", "a.csv", **keywords))
    partner = node.Partner(invitation="text", source=SOURCE, client=OwnClient(**CLIENT), **same)
    assert found == (Path("d"), partner, node.Run(rounds=2, poll=0.5, upgrade_study=record_known_values), {})


def test_a_member_that_names_its_task_needs_no_table(calls, monkeypatch):
    monkeypatch.setattr(node, "invites_to_consortium", lambda *_: False)
    assert called("join", "text").code == 2
    _, partner, *_ = both(calls, ["join", "text", "--task", "cox"], lambda: lf.join("text", task="cox"))
    assert (partner.task, partner.source) == ("cox", Source(""))


def test_up_passes_each_option_on(calls):
    flags = "--dir d --file f.toml --next e.json --rpc http://a --public-rpc http://b --anchor-chain http://c"
    flags += " --keep-unusual --family auto --private --listen h:1"
    flags += " --bind h:2 --certificate c.pem --certificate-key k.pem --outer-ca a.pem"
    port = {"bind": "h:2", "certificate": "c.pem", "certificate_key": "k.pem", "outer_ca": "a.pem"}
    same = {"rpc": "http://a", "public_rpc": "http://b", "anchor_chain": "http://c", "keep_unusual": True}
    same |= {"family": "auto", "private": True, "listen": "h:1"}
    keywords = CLIENT | same | port | {"directory": "d", "file": "f.toml", "following": ["e.json"]}
    found = both(calls, ["up", *CLIENT_FLAGS.split(), *flags.split()], lambda: lf.up(**keywords))
    run = node.Run(rounds=None, poll=1.0, following=(Path("e.json"),), upgrade_study=record_known_values)
    values = {"client": OwnClient(**CLIENT), "port": node.PortOptions(**port), "peers": ()}
    assert found == (Path("d"), Path("f.toml"), run, same | values)


@pytest.mark.parametrize(("name", "arguments"), [("init", ()), ("join", ("text",)), ("up", ())])
def test_a_function_shows_its_keywords_and_takes_no_other(name, arguments, calls):
    function = getattr(lf, name)
    shown = inspect.signature(function).parameters
    assert str(shown["time_limit"]) == "time_limit: float | None = None"
    assert not any(one.kind is one.VAR_KEYWORD for one in shown.values())
    with pytest.raises(TypeError, match=rf"{name}\(\) got an unexpected keyword argument 'timelimit'"):
        function(*arguments, timelimit=1)
    assert not calls


@pytest.mark.parametrize(("name", "arguments"), [("join", ("text", "a.csv")), ("up", ())])
def test_an_unknown_family_is_refused_before_a_directory_is_made(name, arguments, calls, tmp_path):
    ended = called(name, *arguments, "--family", "nonesuch")
    assert (ended.code, "no model family 'nonesuch'" in ended.err) == (4, True)
    with pytest.raises(lf.NotFoundError, match="no model family 'nonesuch'"):
        getattr(lf, name)(*arguments, family="nonesuch")
    assert (calls, list(tmp_path.iterdir())) == ([], [])
