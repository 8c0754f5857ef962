"""The commands of docs/operate/recover.md, on four real nodes that were founded with the defaults."""

import json
import re
import shlex
import shutil
import signal
from pathlib import Path

import pytest
from support.federations.consortium import NAMES, Sites
from support.harness.command_line import PROGRAM, commands_of
from support.harness.node_processes import Running, called, write_tables
from support.harness.waiting import until

from ledgerfed.node.runtime.storage.directory import free_ports, require_founded

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(900)]
PAGE = Path(__file__).parents[2] / "docs" / "operate" / "recover.md"
FOUNDER, *PARTNERS = NAMES


@pytest.fixture(params=[3, 1], ids=["three ports", "one port"])
def sites(request, tmp_path):
    """A federation with a certified round, in which only the founder listens."""
    sites, file = Sites(tmp_path, NAMES), tmp_path / "federation.toml"
    write_tables(tmp_path, NAMES)
    chosen = "--target", "riders", "--privacy", "open", "--file", str(file)
    assert called("init", str(tmp_path / "north.csv"), *chosen).code == 0
    if request.param == 1:
        file.write_text(re.sub(r"(?m)^ports = \S+", "ports = 1", file.read_text()))
    try:
        sites.start(FOUNDER)
        sites.hear(FOUNDER, "partners")
        for name in PARTNERS:
            line = sites.done(FOUNDER, "invite", name, "--file", file).split()[1:]
            sites.start(name, *line, str(tmp_path / f"{name}.csv"))
        for name in PARTNERS:
            sites.hear(name, "asked")
        sites.done(FOUNDER, "approve", *PARTNERS, "--yes")
        for name in NAMES:
            sites.hear(name, "certified")
        schemes = [peer.url and peer.url[:3] for peer in require_founded(sites.home("west")).members]
        assert schemes == ["wss" if request.param == 1 else "tcp", None, None, None]
        yield sites
    finally:
        for name, node in sites.nodes.items():
            node.end(signal.SIGKILL)
            (tmp_path / f"{name}.log").write_text("".join([*(f"{one}\n" for one in node.said), *node.errors]))


def rounds_of(node: Running):
    return [line["round"] for line in node.said if line["event"] == "certified"]


def test_two_commands_of_each_partner_replace_the_founder_and_no_node_restarts(sites):
    script = commands_of(PAGE, "Go on without the founder")
    commands = re.findall(r"^sudo -iu ledgerfed ledgerfed (.*)$", script, re.MULTILINE)
    move, remove = (
        next(one for one in commands if one.startswith(word)) for word in ("chain move", "remove")
    )
    address = f"127.0.0.1:{free_ports(3, sites.root / 'south')}"
    points = json.loads(sites.done("west", "status", "--json"))["single_points_of_failure"]
    (advice,) = (point["remedy"] for point in points if point["kind"] == "chain-host")
    assert "`ledgerfed chain move NAME --at HOST:PORT`" in advice
    assert f"`ledgerfed {remove}`" in advice

    sites.nodes[FOUNDER].kill()
    shutil.rmtree(sites.home(FOUNDER))
    for name in PARTNERS:
        sites.done(name, *shlex.split(move.replace("south.example:443", address)))
    for name in PARTNERS:
        said = "this node runs the chain" if name == "south" else "following the chain of south"
        sites.nodes[name].expect(lambda line, said=said: said in line["detail"], 240)
    for name in PARTNERS:
        sites.done(name, *shlex.split(remove))
    for name in PARTNERS:
        sites.nodes[name].expect(lambda line: line.get("members") == PARTNERS, 240)

    before = {name: rounds_of(sites.nodes[name]) for name in PARTNERS}
    write_tables(sites.root, PARTNERS, days=121)
    until(
        lambda: all(rounds_of(sites.nodes[name]) != before[name] for name in PARTNERS),
        sites.nodes["west"].last_words,
        seconds=240,
    )
    assert "VERIFIED" in sites.done("west", "audit", "report", "-o", sites.root / "report.html")

    sites.nodes["east"].end()
    with Running(*PROGRAM, "up", "--dir", str(sites.home("east")), "--json", no_proxy="127.0.0.1") as again:
        again.expect(lambda line: line["event"] == "started")
