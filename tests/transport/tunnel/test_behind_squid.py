"""A member whose only way out is squid, which wants a password, allows one port and opens TLS."""

import json
import re
import sys
from urllib.parse import quote

import pytest
from support.harness.command_line import PROGRAM
from support.harness.waiting import until
from support.network.hospital_network import (
    HOSPITAL,
    INTERNET,
    NO_WEBSOCKETS_URL,
    PASSWORD,
    PROXY_URL,
    hospital_network,
)

from ledgerfed.node.runtime.storage.directory import require_founded

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(1500)]
DIALLING = """
import sys
from pathlib import Path
from ledgerfed.node.runtime.own_port import PortOptions, remember_options
from ledgerfed.transport.tunnel.dial import dial
from ledgerfed.transport.tunnel.failures import DialError
from ledgerfed.transport.tunnel.loop import in_loop
from ledgerfed.transport.tunnel.outer import Target
Path("visitor").mkdir(exist_ok=True)
remember_options(Path("visitor"), PortOptions(outer_ca=sys.argv[2]))
try:
    in_loop(dial(Target(sys.argv[1], "door"), bytes(32)))
except DialError as error:
    print(error.cause, error)
"""


@pytest.fixture
def network(tmp_path):
    with hospital_network(tmp_path) as made:
        yield made


def test_each_refusal_of_squid_is_told_with_its_remedy(network):
    def said(place, proxy=PROXY_URL, authority=network.company.file):
        return network.run(HOSPITAL, f"https_proxy={proxy}", sys.executable, "-c", DIALLING, place, authority)

    def start_relay(*options):
        relay = network.start("relay", "relay", "--listen", "wss://relay.example:443", *options)
        relay.expect(lambda line: "peer" in line)
        return relay

    place = "relay.example:443"
    assert re.match("name-not-found .* set https_proxy", said(place, proxy=""))
    assert re.match(
        "proxy-unreachable the proxy proxy.hospital:1 ", said(place, PROXY_URL.replace("3128", "1"))
    )
    assert said(place).startswith("proxy-cannot-connect")
    relay = start_relay()
    assert re.match("self-signed .* needs a `certificate`", said(place))
    relay.end()
    certificate, key = network.public.issue("relay.example")
    start_relay("--certificate", certificate, "--certificate-key", key)
    assert re.match(r"proxy-password .*\(407\)", said(place, PROXY_URL.replace("s3cr", "other")))
    assert re.match(r"proxy-forbids .*\(403\)", said("relay.example:9100"))
    assert re.match("no-websockets .*426.*http_upgrade_request_protocols", said(place, NO_WEBSOCKETS_URL))
    assert re.match("untrusted-authority .*CN=company.*--outer-ca", said(place, authority=""))
    assert said(place).startswith("not-offered")  # it is through: a relay has no door


def test_a_member_behind_squid_joins_trains_a_million_values_and_exports_a_bundle(network):
    joining = network.invite()
    network.start("west", *joining["west"])
    network.hear("west", "waiting", "--outer-ca")
    network.nodes["west"].end()

    network.found(joining)
    network.hear("west", "round", "4 members trained together")
    west = network.folder / "west"
    assert require_founded(west).config.width == 1_000_000
    listening = {place: _open_ports(network, place) for place in (INTERNET, HOSPITAL)}
    assert listening == {INTERNET: ["10.78.0.2:443"], HOSPITAL: []}
    for name in ("south", "east"):
        network.nodes[name].end()  # no more rounds
    network.ledgerfed("west", "audit", "export", "-o", "west.zip")
    first = network.nodes["west"]
    assert "VERIFIED: " in network.run(HOSPITAL, *PROGRAM, "audit", "verify", "west.zip")

    first.end()
    network.start("west", "up", proxy=PROXY_URL.replace("west:", "nobody:"))
    network.hear("west", "waiting", "(407)")
    until(lambda: "(407)" in network.ledgerfed("west", "status", proxy=""), pause=3)
    network.nodes["west"].end()
    again = network.start("west", "up")  # the authority is remembered
    network.hear("west", "started")
    assert "10.78.0.2" in (network.folder / "access.log").read_text()

    printed = json.dumps([first.said, first.errors, again.said, again.errors]).encode()
    stored = {path: path.read_bytes() for path in west.rglob("*") if path.is_file()}
    for secret in (PASSWORD.encode(), quote(PASSWORD, safe="").encode()):
        assert secret not in printed
        assert [path for path, content in stored.items() if secret in content] == []
    for home in (west, network.folder / "north"):
        assert (home / "chain.url").read_text().startswith("wss://north.example:443#sha256=")


def _open_ports(network, place):
    rows = [line.split()[3] for line in network.run(place, "ss", "-Hltn").splitlines()]
    return [row for row in rows if not row.startswith("127.0.0.1:")]
