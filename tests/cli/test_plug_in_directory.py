"""No command takes a plug-in for the built-in task of its scheme, and none needs the plug-in's code."""

from dataclasses import replace

import pytest
from support.federations.founding_settings import DECISIONS
from support.harness.node_processes import called
from support.histories.network_walk import genesis_of
from support.histories.risk_walk import risk_basis

from ledgerfed.data.tables.source import Source
from ledgerfed.membership.federation_file import FOUNDED, FederationFile, write_federation_file
from ledgerfed.node.runtime.storage.directory import own_signer
from ledgerfed.node.runtime.storage.member_record import MemberData
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.statement import ANSWERS
from ledgerfed.protocol.task import TaskId
from ledgerfed.tasks.network.defaults import network_config
from ledgerfed.tasks.risk.defaults import risk_configuration
from ledgerfed.transport import Peer

SCHEMES = {
    "information": lambda: DECISIONS.configuration(4, 1.0),
    "newton": lambda: risk_configuration("wards", risk_basis(), 4),
    "vector": lambda: network_config("labs", genesis_of()[0], 4),
}


@pytest.fixture(scope="module", params=SCHEMES)
def home(request, tmp_path_factory):
    """The directory of a member whose federation runs a task that is not installed here."""
    home = tmp_path_factory.mktemp("node")
    config = replace(SCHEMES[request.param](), task=TaskId("absent", "1"), rules=7)
    addresses = [own_signer(home).address, *(bytes([index]) * 20 for index in (1, 2, 3))]
    members = tuple(Peer(address, None, f"site{index}") for index, address in enumerate(addresses))
    file = FederationFile(Federation(31337, b"\x09" * 20), 1, b"\x01" * 32, config, members)
    write_federation_file(home / FOUNDED, file)
    MemberData(Source(""), horizon=1).write(home)
    return home


def succeeded(home, *command):
    ended = called(*command, "--dir", str(home))
    assert ended.code == 0, ended.err
    return ended


@pytest.mark.parametrize(
    "command", ["forecast", "accuracy", "predict", "model", "models", "models --export out", "withdraw P1"]
)
def test_a_command_of_another_task_says_in_one_line_which_task_runs(home, command, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    ended = called(*command.split(), "--dir", str(home))
    assert (ended.code, ended.out) == (2 if "withdraw" in command else 4, "")
    (line,) = ended.err.splitlines()
    assert "'absent'" in line
    assert not list(tmp_path.iterdir())


def test_status_and_rules_name_the_task_and_no_model(home):
    assert succeeded(home, "status", "--json").document["task"] == "absent"
    status = succeeded(home, "status").out
    assert "It runs the plug-in task 'absent', version 1." in status
    assert "It trains" not in status
    rules = succeeded(home, "config", "show").out.splitlines()
    assert "task         absent, version 1" in rules
    headings = {line[:13].strip() for line in rules[1:]} - {"", "updates"}
    assert headings == {
        "hash",
        "task",
        "members",
        "committee",
        "windows",
        "privacy",
        "aggregation",
        "all of it",
    }


def test_a_reader_is_sent_to_what_every_federation_has(home):
    said = succeeded(home, "key", "reader", "dashboard", "--service").out
    assert "/v1/federations\n" in said
    assert "and your" not in said


def test_a_statement_leaves_the_accuracy_to_the_member(home, tmp_path):
    answers = tmp_path / "statement.toml"
    answers.write_text("".join(f'{key} = "said"\n' for key in ANSWERS if key != "accuracy"))
    assert "does not measure the task 'absent'" in succeeded(home, "statement", "sign", str(answers)).out


def test_the_terms_are_shown(home):
    assert succeeded(home, "terms", "--json").document["changes"] == []
