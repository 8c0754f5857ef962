"""Nodes on one port each: a relay, a partner's door, a move, a removal; and one port beside three."""

import json
import re
import shutil
import signal
from pathlib import Path

import psutil
import pytest
import requests
from support.harness.command_line import PROGRAM
from support.harness.node_processes import Running
from support.harness.ports import reserved_port
from support.harness.processes import finished
from support.harness.waiting import PATIENCE, until

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(1500)]
TABLES = Path(__file__).parents[3] / "docs" / "tutorial"


def ended(name, line):
    """Run a member's command in a process of its own, which knows no other member's key."""
    return finished([*PROGRAM, *line.split(), "--dir", name])


def done(name, line):
    result = ended(name, line)
    assert result.returncode == 0, result.stderr
    return result.stdout


class Nodes(dict):
    def start(self, name, line, key=None):
        self[key or name] = Running(*PROGRAM, *line.split(), "--dir", name, "--json")
        return self[key or name]

    def hear(self, name, event, words=""):
        return self[name].expect(lambda line: line.get("event") == event and words in line["detail"])

    def join(self, name, inviter, options="", inviting=""):
        line = done(inviter, f"invite {name} {inviting}").removeprefix("ledgerfed ")
        self.start(name, f"{line} --data {name}.csv {options}")
        return line

    def found(self, options):
        self.start("north", "up")
        self.hear("north", "partners")
        lines = {name: self.join(name, "north", own) for name, own in options.items()}
        for name in options:
            self.hear(name, "asked")
        done("north", f"approve {' '.join(options)} --yes")
        self.hear("north", "founded")
        return lines

    def dialled_ports(self, name):
        connections = psutil.Process(self[name].process.pid).net_connections()
        return {one.raddr.port for one in connections if one.status == psutil.CONN_ESTABLISHED}


@pytest.fixture
def nodes(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for table in TABLES.glob("*.csv"):
        shutil.copy(table, tmp_path)
    running = Nodes()
    yield running
    for node in running.values():
        node.end(signal.SIGKILL)


def init(port, own):
    line = f"init north.csv --target visits --members 3 --privacy open --address 127.0.0.1:{port}"
    assert finished([*PROGRAM, *line.split()]).returncode == 0
    file = Path("federation.toml")
    file.write_text(re.sub(r"(?m)^ports = .*", own, file.read_text()))


def hears(name, *others):
    peers = (
        json.loads(Path(name, "peers.json").read_text())["peers"] if Path(name, "peers.json").exists() else []
    )
    return {*others} <= {peer["name"] for peer in peers if peer["silent"] is not None and peer["silent"] < 15}


@pytest.mark.threat("G3")
def test_relay_door_chain_and_readers_use_one_port_each_and_a_removed_member_loses_access(nodes):
    north, south, relay = (reserved_port() for _ in range(3))
    init(north, "ports = 1")
    peer = nodes.start("relay", f"relay --listen wss://127.0.0.1:{relay}").expect(
        lambda line: "peer" in line
    )["peer"]
    invitations = nodes.found({"south": f"--listen 127.0.0.1:{south}", "east": f"--peer {peer}"})
    nodes.hear("east", "round", "3 members trained together")
    until(lambda: "it is not a member's there" in done("east", "status"), pause=3)
    shutil.copy("north/founded.json", ".")
    until(lambda: "A link fails" not in done("east", "status"), pause=3)
    assert {north, south, relay} <= nodes.dialled_ports("east")

    done("south", "chain move south")
    for name in ("north", "east"):
        done(name, "chain move south")
    nodes.hear("east", "moved", "following the chain of south")
    assert Path("east/chain.place").read_text().count(f"wss://127.0.0.1:{south}#sha256=") == 1

    nodes.join("west", "south")
    nodes.hear("west", "asked")
    for name in ("south", "north"):
        done(name, "approve west --yes")
    nodes.hear("west", "started")
    until(lambda: hears("west", "north", "south", "east"), pause=1)

    url = nodes.start("west", "serve --port 0", key="serve").expect(lambda line: "url" in line)["url"]
    with requests.Session() as session:
        session.trust_env = False
        until(lambda: "visits" in session.get(f"{url}/v1/federations", timeout=PATIENCE).text, pause=1)
    assert south in nodes.dialled_ports("serve")
    nodes["serve"].end()

    done("north", "remove east")
    nodes.hear("east", "chain away", "it is not a member's there")
    chain = Path("east/chain.url").read_text().strip()
    assert "it is not a member's there" in ended("east", f"audit export -o east.zip --rpc {chain}").stderr
    assert "no such invitation" in ended("again", f"{invitations['east']} --data east.csv").stderr
    done("west", f"audit export -o west.zip --rpc {chain}")


def test_a_federation_on_three_ports_opens_one_beside_them_for_a_newcomer(nodes):
    first, beside = three_ports(), reserved_port()
    init(first, "")
    invitations = nodes.found({"south": "", "east": ""})
    nodes.hear("east", "round", "3 members trained together")
    assert 'set one_port = "HOST:PORT"' in ended("north", "invite west --one-port").stderr

    nodes["north"].end()
    file = Path("federation.toml")
    file.write_text(file.read_text().replace("\npeers =", f'\none_port = "127.0.0.1:{beside}"\npeers ='))
    nodes.start("north", "up")
    assert done("north", "invite south").split(":")[1] == invitations["south"].split(":")[1]
    nodes.join("west", "north", inviting="--one-port")
    nodes.hear("west", "asked")
    done("north", "approve west --yes")
    nodes.hear("west", "started")
    until(lambda: hears("west", "north", "south", "east") and hears("south", "west"), pause=1)
    assert Path("west/chain.url").read_text().startswith(f"wss://127.0.0.1:{beside}#")
    assert f"wss://127.0.0.1:{beside}" in Path("west/joined.json").read_text().partition("contacts")[2]
    for path in Path("south").glob("*.json"):  # an earlier release would refuse it
        assert "wss://" not in path.read_text(), path
    done("west", "audit export -o west.zip")


def three_ports():
    """Return the first of three neighbouring ports that stay free."""
    while True:
        first = reserved_port()
        try:
            reserved_port(first + 1), reserved_port(first + 2)
        except OSError:
            continue
        return first
