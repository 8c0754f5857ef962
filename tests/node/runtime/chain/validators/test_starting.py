"""What a node's directory keeps of its chain and its peers, and what follows from a member's validator."""

import tomllib

import pytest
from support.chain.anvil_process import running_anvil
from support.federations import consortium
from support.forecast.daily_series import daily
from support.harness.node_processes import called
from support.harness.ports import reserved_port

from chain_devnet import DevnetServer
from ledgerfed.data.tables.source import Source
from ledgerfed.errors import ConfigurationError
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.node.runtime import founder, start
from ledgerfed.node.runtime.chain.validators.endpoints import usable_here, validator_url
from ledgerfed.node.runtime.control import Control, Stopped
from ledgerfed.node.runtime.founding import measured_block_seconds
from ledgerfed.node.runtime.node_setup import Run
from ledgerfed.node.runtime.progress import CallbackReporter
from ledgerfed.node.runtime.storage.directory import Startup, remember
from ledgerfed.sdk.functions import init
from ledgerfed.store.chain_place import OWN_CHAIN, read_place, remember_chain
from ledgerfed.store.port_note import PortNote, write_port_note
from ledgerfed.store.validator_sight import ValidatorSight, write_validator_sight
from ledgerfed.transport import Links

PORT = "wss://192.0.2.7:31303#sha256=" + "ab" * 32
LOCAL = "http://127.0.0.1:8545"


def up(home, file, *, told=None, **options):
    """Start a node, which is stopped at its first wait."""
    control = Control(CallbackReporter(lambda event: told is not None and told.append(event.detail)))
    control.stop.set()
    options = {"rpc": None, "public_rpc": None, "anchor_chain": None, "keep_unusual": False} | options
    start.start_node(home, file, Run(rounds=None, poll=1), control, **options)


@pytest.fixture
def founders_file(tmp_path):
    init(
        consortium=True, members=4, file=tmp_path / "federation.toml", address=f"127.0.0.1:{reserved_port()}"
    )
    return tmp_path / "federation.toml"


@pytest.fixture
def partner(tmp_path, monkeypatch):
    """A partner's directory, and the list of what its node is run with."""
    home, runs = tmp_path / "south", []
    assert called("chain", "key", "--dir", str(home)).code == 0
    remember(home, Startup(LOCAL, None, Source(""), news_rows=1, horizon=1, links=Links()))
    write_port_note(home, PortNote(is_usual=True))
    monkeypatch.setattr(start, "run_node", lambda _home, startup, *_: runs.append(startup))
    return home, runs


@pytest.mark.parametrize("more", [{}, {"rpc": "http://127.0.0.1:8546"}, {"listen": "127.0.0.1:9300"}])
def test_a_peer_is_dialled_at_once_and_kept_whatever_else_is_given(partner, tmp_path, more):
    home, runs = partner
    up(home, tmp_path / "none.toml", peers=["192.0.2.8:9100"], **more)
    up(home, tmp_path / "none.toml")
    assert [startup.links.contacts for startup in runs] == [("wss://192.0.2.8:9100",)] * 2


def test_a_partner_listens_once_it_has_a_validator_and_keeps_an_address_that_it_names(partner, tmp_path):
    home, runs = partner
    up(home, tmp_path / "none.toml")
    assert called("chain", "key", "192.0.2.8", "--dir", str(home), "-o", str(tmp_path / "besu")).code == 0
    up(home, tmp_path / "none.toml")
    up(home, tmp_path / "none.toml", listen="south.example:443")
    up(home, tmp_path / "none.toml")
    named = "wss://south.example:443"
    assert [startup.address for startup in runs] == [None, "wss://192.0.2.8:31303", named, named]


def test_a_member_without_a_validator_does_not_look_for_one_on_its_machine(tmp_path):
    assert usable_here(tmp_path, f"{LOCAL},{PORT}") == PORT
    assert usable_here(tmp_path, LOCAL) == LOCAL, "a development chain, or a tunnel of its own"


def test_only_an_endpoint_on_the_members_machine_is_offered():
    assert validator_url(f"https://rpc.example/KEY,{PORT}") == LOCAL
    assert validator_url(f"https://rpc.example/KEY,/run/besu.ipc,{LOCAL}") == "/run/besu.ipc"


@pytest.mark.integration
def test_a_founder_stays_on_its_chain_before_the_founding_even_after_a_start_without_it(
    founders_file, tmp_path
):
    home, away, told = tmp_path / "north", f"http://127.0.0.1:{reserved_port()}", []
    for rpc in (None, away, None):
        with pytest.raises(Stopped):
            up(home, founders_file, rpc=rpc, told=told)
    assert read_place(home) is None
    assert not (home / OWN_CHAIN).exists()
    assert any(line.startswith(f"founding on the chain at {away}, as at the last start") for line in told)


@pytest.mark.integration
def test_a_chain_that_was_refused_is_not_kept(founders_file, tmp_path):
    home = tmp_path / "north"
    with running_anvil("--hardfork", "berlin") as url, pytest.raises(ConfigurationError, match="Cancun"):
        up(home, founders_file, rpc=url)
    with pytest.raises(Stopped):
        up(home, founders_file)
    assert (home / OWN_CHAIN).exists()


def test_a_founder_starts_with_its_own_endpoint_whichever_it_has_used_last(
    founders_file, tmp_path, monkeypatch
):
    home, given = tmp_path / "north", []
    home.mkdir()
    remember_chain(home, f"{PORT},{LOCAL}")
    monkeypatch.setattr(founder, "run_founder", lambda _home, _file, rpc, *_, **__: given.append(rpc))
    up(home, founders_file)
    assert given == [LOCAL]


@pytest.mark.integration
def test_a_night_without_blocks_is_no_block_time():
    now = [1_800_000_000]
    with DevnetServer(clock=lambda: now[0]) as server:
        for number in range(60):
            now[0] += 40_000 if number == 40 else 2
            server.chain.mine(1)
        assert measured_block_seconds(JsonRpc(server.url), lambda _: None) == 2


@pytest.mark.parametrize(("has_validators", "seconds"), [(False, None), (True, 25)])
def test_a_forecast_study_on_validators_has_shorter_windows(tmp_path, has_validators, seconds):
    sites, table, file = consortium.on_paper(tmp_path), tmp_path / "north.csv", tmp_path / "study.toml"
    daily(names=("north",))[["ds", "y"]].to_csv(table, index=False)
    if has_validators:
        write_validator_sight(sites.home("north"), ValidatorSight())
    sites.done("north", "study", "propose", "visits", table, "--purpose", "To plan", "--write", file)
    assert tomllib.loads(file.read_text()).get("window_seconds") == seconds
