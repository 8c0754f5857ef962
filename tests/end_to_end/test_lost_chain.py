"""The chain in a founder's directory is brought up to date from members' copies, or made anew from them."""

from __future__ import annotations

import os
import shutil
import threading
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, closing
from functools import partial
from pathlib import Path

import pytest
from support.federations.founding_settings import DECISIONS
from support.harness.ports import reserved_port
from support.harness.waiting import PATIENCE, until

from chain_devnet import ChainConfig, DevnetServer, open_chain
from chain_devnet.pyevm import PyEvmBackend
from ledgerfed.cli.progress import TerminalReporter
from ledgerfed.ledger.funding import fund
from ledgerfed.ledger.keys import demo_key
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.membership.federation_file import FOUNDED, FederationFile, write_federation_file
from ledgerfed.node.runtime.chain.executed_copy import ExecutedCopy
from ledgerfed.node.runtime.chain.follower import Follower
from ledgerfed.node.runtime.chain.recovery import bring_back
from ledgerfed.node.runtime.chain.replica import BLOCKS, Part, hand_out, question
from ledgerfed.node.runtime.chain.trials import SCRATCH, catch_up
from ledgerfed.protocol.federation import Federation
from ledgerfed.store.chain_place import BEHIND, OWN_CHAIN
from ledgerfed.transport import Links, Peer
from ledgerfed.transport.peer import peer_url
from ledgerfed.transport.zenoh_transport import ZenohTransport

pytestmark = pytest.mark.integration

ADDRESS = f"127.0.0.1:{reserved_port()}"
KEYS = [demo_key(7, index) for index in range(4)]
MEMBERS = tuple(Peer(key.address, None if index else peer_url(ADDRESS)) for index, key in enumerate(KEYS))
FILE = FederationFile(Federation(31337, b"\x11" * 20), 1, bytes(32), DECISIONS.configuration(4, 1.0), MEMBERS)


@pytest.fixture
def lost(tmp_path: Path) -> Iterator[tuple[Path, bytes, list[ExecutedCopy]]]:
    """A chain as it was at the backup, the hash of the newest block of the lost one, and members' copies."""
    with DevnetServer(tmp_path / "lost") as founder, ExitStack() as stack:
        rpc = JsonRpc(founder.url)
        fund(rpc, [MEMBERS[0].address])
        shutil.copytree(tmp_path / "lost", tmp_path / OWN_CHAIN)
        founder.chain.mine(20)
        fund(rpc, [MEMBERS[1].address])
        copies = []
        for name in ("south", "east", "west"):
            copy = stack.enter_context(closing(ExecutedCopy(tmp_path / name, FILE.federation.chain_id)))
            Follower(rpc, copy).follow()
            copies.append(copy)
        yield tmp_path / OWN_CHAIN, founder.chain.head.hash, copies


def _caught_up(chain: Path, members: Sequence[ExecutedCopy]) -> tuple[int, int]:
    def ask(member: int, first: int) -> Part:
        return Part.from_bytes(hand_out(members[member - 1], 0, question(first)))

    return catch_up(chain, FILE, {member: ask(member, 99) for member in range(1, len(members) + 1)}, ask)


def _newest(directory: Path) -> bytes:
    chain = open_chain(directory, ChainConfig(), PyEvmBackend())
    chain.close()
    return chain.head.hash


def test_a_chain_from_a_backup_gets_its_newest_blocks_back(
    lost: tuple[Path, bytes, list[ExecutedCopy]],
) -> None:
    chain, newest, members = lost
    assert _caught_up(chain, members) == (21, 0)
    assert _newest(chain) == newest
    assert _caught_up(chain, members) == (0, 0)
    assert [path.name for path in chain.iterdir()] == ["chain.sqlite"]
    assert not chain.with_name(SCRATCH).exists()


def test_a_chain_that_is_gone_is_made_anew(lost: tuple[Path, bytes, list[ExecutedCopy]]) -> None:
    chain, newest, members = lost
    shutil.rmtree(chain)
    chain.with_name(SCRATCH).mkdir()  # a process was killed before
    assert _caught_up(chain, members) == (22, 0)
    assert _newest(chain) == newest


def test_without_members_the_chain_stays_as_it_is(lost: tuple[Path, bytes, list[ExecutedCopy]]) -> None:
    chain, _, _ = lost
    before = _newest(chain)
    assert _caught_up(chain, []) == (0, 0)
    assert _newest(chain) == before


def _bring_back(home: Path) -> None:
    write_federation_file(home / FOUNDED, FILE)
    (home / BEHIND).touch()
    bring_back(home, ADDRESS, Links(), KEYS[0], TerminalReporter(as_json=True))
    assert not (home / BEHIND).exists()


@pytest.mark.integration
@pytest.mark.threat("C7")
def test_a_founder_asks_the_members_over_their_network_and_a_liar_changes_nothing(
    lost: tuple[Path, bytes, list[ExecutedCopy]], capsys: pytest.CaptureFixture[str]
) -> None:
    chain, newest, members = lost

    def lie(_sender: int, asked: bytes) -> bytes:
        told = Part.from_bytes(hand_out(members[0], 0, asked))
        return Part(told.count + 50, bytes(32), told.blocks[:-5] + told.blocks[:1] * 55).to_bytes()

    with ExitStack() as stack:
        for index, answer in enumerate(
            [lie, partial(hand_out, members[1]), partial(hand_out, members[2])], 1
        ):
            who = FILE.federation, index, KEYS[index], MEMBERS, os.urandom(32)
            stack.enter_context(ZenohTransport(*who)).serve(index, BLOCKS, answer)
        _bring_back(chain.parent)
    assert _newest(chain) == newest
    assert "gave back: 21; certified rounds in them: 0" in capsys.readouterr().out


@pytest.mark.integration
@pytest.mark.slow
def test_a_founder_whose_members_never_come_back_waits_until_it_is_told_otherwise(
    lost: tuple[Path, bytes, list[ExecutedCopy]], capsys: pytest.CaptureFixture[str]
) -> None:
    chain, _, _ = lost
    before, said = _newest(chain), ""
    founder = threading.Thread(target=_bring_back, args=(chain.parent,), daemon=True)
    founder.start()

    def names_the_file() -> bool:
        nonlocal said
        said += capsys.readouterr().out
        return f"delete {chain.parent / BEHIND}" in said

    try:
        until(names_the_file, needs=[founder])
        assert founder.is_alive()
    finally:
        (chain.parent / BEHIND).unlink(missing_ok=True)
        founder.join(PATIENCE)
    assert not founder.is_alive()
    assert _newest(chain) == before
