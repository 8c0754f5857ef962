"""What `chain move` and `up --peer` leave in a directory, and whom a new host then waits for."""

import socket
from dataclasses import replace
from pathlib import Path

import pytest
from support.harness.node_processes import called
from support.harness.ports import reserved_port

from ledgerfed.data.tables.source import Source
from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.federation_file import FOUNDED, write_federation_file
from ledgerfed.node.runtime.chain.awaited import Awaited
from ledgerfed.node.runtime.chain.embedded import first_place
from ledgerfed.node.runtime.chain.move import ChainNotes
from ledgerfed.node.runtime.members.addresses import AddressWatch, add_peers, founders_peers, readdressed
from ledgerfed.node.runtime.node_setup import NodeSetup
from ledgerfed.node.runtime.progress import CallbackReporter
from ledgerfed.node.runtime.running import Again
from ledgerfed.node.runtime.storage.directory import (
    Startup,
    own_signer,
    remember,
    remembered,
    require_founded,
)
from ledgerfed.store.chain_place import ChainPlace, keep, read_ballot
from ledgerfed.store.port_note import PortNote, write_port_note
from ledgerfed.transport import InProcessTransport, Links

pytestmark = pytest.mark.integration

TABLES = Path(__file__).parents[3] / "docs" / "tutorial"
STARTUP = Startup("https://north.example:9102", None, Source(""), 1, 1, Links())
QUIET = CallbackReporter(lambda _: None)


@pytest.fixture
def sites(sites):
    """North has founded; the others only dial."""
    for name in sites.names[1:]:
        remember(sites.home(name), STARTUP)
    return sites


def own_port():
    return f"127.0.0.1:{reserved_port()}"


def refusal(sites, name, *words):
    ended = called("chain", "move", *words, "--dir", str(sites.home(name)))
    assert ended.code == 2
    (line,) = ended.err.splitlines()
    return line


@pytest.mark.parametrize(("is_one_port", "scheme"), [(False, "tcp"), (True, "wss")])
def test_one_line_opens_the_new_hosts_port_and_lets_the_others_dial_it(sites, is_one_port, scheme):
    at, chain = own_port(), () if is_one_port else ("--listen", own_port())
    for name in sites.names:
        write_port_note(sites.home(name), PortNote(is_usual=is_one_port))
        own = chain if name == "south" else ()
        assert "needs no restart" in sites.done(name, "chain", "move", "south", "--at", at, *own)
    url = f"{scheme}://{at}"
    assert remembered(sites.home("south")).url == url
    assert remembered(sites.home("east")).links.contacts == founders_peers(sites.home("north")) == (url,)


def test_a_vote_that_cannot_travel_says_what_to_add(sites):
    assert "chain move south --at HOST:PORT" in sites.done("east", "chain", "move", "south")
    assert "--at HOST:PORT" in refusal(sites, "south", "south")
    assert "--at" not in sites.done("east", "chain", "move", "south", "--at", "south.example:9100")


@pytest.mark.parametrize("at", ["south", "0.0.0.0:9100", "south:0", "[::1", "a:1#key", ""])
def test_an_address_that_nobody_can_dial_changes_nothing(sites, at):
    assert "give --at HOST:PORT" in refusal(sites, "east", "south", "--at", at)
    assert (remembered(sites.home("east")), read_ballot(sites.home("east"))) == (STARTUP, None)


def test_a_port_that_is_taken_changes_nothing(sites):
    with socket.create_server(("127.0.0.1", 0)) as taken:
        at = f"127.0.0.1:{taken.getsockname()[1]}"
        assert "another port with --at" in refusal(sites, "south", "south", "--at", at)
    assert (remembered(sites.home("south")), read_ballot(sites.home("south"))) == (STARTUP, None)


@pytest.mark.parametrize("name", ["north", "south"])
def test_peers_add_up_until_they_are_forgotten_and_a_running_node_takes_them(sites, name):
    home = sites.home(name)
    setup = NodeSetup.of(home, STARTUP, QUIET)
    watch = AddressWatch(home, setup)
    watch.look()
    add_peers(home, ["relay.example:1"])
    add_peers(home, ["east.example:2", "relay.example:1"])
    with pytest.raises(Again):
        watch.look()
    with pytest.raises(InvalidValueError, match=r"at most 16.*--peer none"):
        add_peers(home, [f"many.example:{port}" for port in range(1, 16)])
    assert readdressed(home, setup).links.contacts == ("tls://relay.example:1", "tls://east.example:2")
    add_peers(home, ["none"])
    assert readdressed(home, setup) == setup


def test_a_new_host_waits_for_all_but_the_former_one_and_those_that_it_gives_up(sites):
    home = sites.home("south")
    sites.propose(
        "west", "pair", TABLES / "west.csv", {"invited": ["coast"]}, target="visits", privacy="open"
    )
    sites.share()
    sites.approve("coast", "pair", TABLES / "east.csv")
    sites.start_on_paper("west", "pair")
    sites.done("south", "chain", "move", "south", "--at", own_port(), "--listen", own_port())
    keep(home, ChainPlace(1, sites.address("south")))
    awaited = Awaited(home, require_founded(home), 1)
    assert awaited.unheard([2]) == [3, 4]
    assert awaited.waiting([3]).endswith(
        "west (in pair). To go on and give such rounds up, run here: "
        "ledgerfed chain move south --without west"
    )
    assert "rounds that only they have are lost" in sites.done(
        "south", "chain", "move", "south", "--without", "west"
    )
    assert (awaited.unheard([2]), awaited.left_out()) == ([4], {3})
    assert awaited.waiting([4]).endswith("--without west --without coast")


def test_only_a_host_that_waits_goes_on_without_others(sites):
    assert "only the new host" in refusal(sites, "east", "south", "--without", "west")
    assert "own copy always counts" in refusal(sites, "south", "south", "--without", "south")
    assert "waits for no copy" in refusal(sites, "north", "north", "--without", "west")


@pytest.mark.parametrize(
    ("urls", "warnings"),
    [
        (["tls://north.example:1"], 1),
        (["tcp://127.0.0.1:1"], 0),
        (["tls://a.example:1", "tls://b.example:1"], 0),
    ],
)
def test_a_node_warns_once_while_the_chains_host_has_the_only_port(sites, urls, warnings):
    home, said = sites.home("west"), []
    file = require_founded(home)
    listening = (replace(peer, url=url) for peer, url in zip(file.members, urls, strict=False))
    write_federation_file(home / FOUNDED, replace(file, members=(*listening, *file.members[len(urls) :])))
    notes = ChainNotes(home, own_signer(home), InProcessTransport(), 3, CallbackReporter(said.append))
    for _ in range(2):
        notes.look(first_place(file), away=False)
    assert [event.name for event in said] == ["single point"] * warnings
