"""A federation's embedded chain is closed, its gas is free, and a member's copy of it can be read alone."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import replace
from pathlib import Path

import pytest
from support.federations.founding_settings import DECISIONS
from support.harness.ports import reserved_port
from support.harness.waiting import until

from chain_devnet import DevnetServer, dev_accounts
from chain_devnet.producer import Tempo
from ledgerfed.errors import ChainUnreachableError
from ledgerfed.ledger.chain import block_number
from ledgerfed.ledger.deployment import deploy
from ledgerfed.ledger.fees import present_fees
from ledgerfed.ledger.keys import LocalSigner
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.ledger.rpc_errors import RpcError
from ledgerfed.ledger.transactions import next_nonce, receipt_of, sign
from ledgerfed.membership.federation_file import FOUNDED, FederationFile, write_federation_file
from ledgerfed.node.runtime.chain.embedded import (
    EARLIER_ID,
    EMBEDDED_ID,
    first_place,
    known_place,
    move_at,
)
from ledgerfed.node.runtime.chain.executed_copy import ExecutedCopy
from ledgerfed.node.runtime.chain.follower import Follower
from ledgerfed.node.runtime.chain.hosting import Hosting
from ledgerfed.node.runtime.chain.raw_blocks import has_transactions
from ledgerfed.node.runtime.chain.recovery import clear_for_founding
from ledgerfed.node.runtime.storage.workspace import chain_of, connect
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import keccak, to_hex
from ledgerfed.store.chain_place import OWN_CHAIN, keep, remember_chain
from ledgerfed.store.privacy import keep_private
from ledgerfed.transport import Peer
from ledgerfed.transport.tls import TlsKey

pytestmark = pytest.mark.integration

KEYS = [LocalSigner(keccak(bytes([index]))) for index in range(4)]
MEMBERS = tuple(Peer(key.address) for key in KEYS)
CONFIG = DECISIONS.configuration(4, 0.25)


def file_on(chain_id: int) -> FederationFile:
    return FederationFile(Federation(chain_id, b"\x11" * 20), 1, bytes(32), CONFIG, MEMBERS)


@contextmanager
def hosted(home: Path, chain_id: int = EMBEDDED_ID) -> Iterator[Hosting]:
    home.mkdir(exist_ok=True)
    keep_private(home)
    hosting = Hosting(home, f"127.0.0.1:{reserved_port()}", 0, file_on(chain_id), KEYS[0])
    hosting.start()
    try:
        yield hosting
    finally:
        hosting.stop()


def signed(rpc: JsonRpc, key: LocalSigner, chain_id: int) -> bytes:
    nonce, fees = next_nonce(rpc, key.address, "pending"), present_fees(rpc, key.address)
    return sign(key, chain_id, nonce, 21_000, key.address, b"", fees)


def send(rpc: JsonRpc, key: LocalSigner, chain_id: int) -> None:
    raw = signed(rpc, key, chain_id)
    rpc.call("eth_sendRawTransaction", to_hex(raw))
    until(lambda: receipt_of(rpc, keccak(raw)) is not None)


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize("chain_id", [EMBEDDED_ID, EARLIER_ID])
def test_on_a_closed_chain_members_send_without_money_and_nobody_else_does_anything(
    tmp_path: Path, chain_id: int
) -> None:
    if chain_id == EARLIER_ID:
        with DevnetServer(tmp_path / OWN_CHAIN) as before:
            before.chain.mine(3)
    with hosted(tmp_path, chain_id) as hosting, closing(ExecutedCopy(tmp_path, chain_id)) as copy:
        rpc = JsonRpc(hosting.url)
        for method in ("anvil_setBalance", "evm_mine", "eth_sendTransaction", "debug_traceCall"):
            with pytest.raises(RpcError, match="switched off"):
                rpc.call(method, to_hex(KEYS[1].address), "0x1")
        assert (rpc.call("eth_accounts"), rpc.call("eth_gasPrice")) == ([], "0x0")
        with pytest.raises(RpcError, match="only members may"):
            send(rpc, LocalSigner(dev_accounts()[0].key), chain_id)
        send(rpc, KEYS[1], chain_id)
        with pytest.raises(ChainUnreachableError, match="another key"):
            block_number(JsonRpc(hosting.url.partition("#")[0] + TlsKey(KEYS[1]).pin))
        Follower(rpc, copy).follow()
        assert copy.read(0, len(copy)) == hosting.read(0, len(copy))
        assert any(map(has_transactions, copy.read(0, len(copy))))
    assert known_place(tmp_path, file_on(chain_id)) == first_place(file_on(chain_id))


def test_several_blocks_a_second_keep_to_the_clock_and_nobody_is_rich() -> None:
    with DevnetServer(free=True, clock=lambda: 1_800_000_000) as server:
        server.chain.mine(9)
        assert server.chain.head.header.timestamp == 1_800_000_000
        assert (
            JsonRpc(server.url).call("eth_getBalance", to_hex(dev_accounts()[0].address), "latest") == "0x0"
        )


def test_a_resting_chain_wakes_for_those_who_count_blocks() -> None:
    with DevnetServer(block_time=0.01, idle_blocks=2, tempo=lambda _: Tempo()) as server:
        server.stay_awake(2)
        until(lambda: server.chain.head.header.number == 2)
        server.stay_awake(5)
        until(lambda: server.chain.head.header.number >= 7)
        time.sleep(0.1)
        assert server.chain.head.header.number == 7


@pytest.mark.ci
def test_a_member_reads_its_copy_alone_and_sends_nothing_to_it(tmp_path: Path, caplog) -> None:
    partner = tmp_path / "partner"
    with hosted(tmp_path / "founder") as hosting, closing(ExecutedCopy(partner, EMBEDDED_ID)) as copy:
        addresses = tuple(key.address for key in KEYS)
        made = deploy(hosting.url, KEYS[0], CONFIG, addresses, CONFIG.genesis_model().hash(), b"\1" * 32)
        file = replace(
            file_on(EMBEDDED_ID), federation=made.federation, deployed_in=made.transaction.block_number
        )
        write_federation_file(partner / FOUNDED, file)
        remember_chain(partner, hosting.url)
        rpc = JsonRpc(hosting.url)
        Follower(rpc, copy).follow()
        count = len(copy)
        with chain_of(partner, None, or_copy=True) as url:
            assert JsonRpc(url).call("debug_getRawBlock", hex(count - 1)) == to_hex(
                copy.read(count - 1, 1)[0]
            )
            count = block_number(JsonRpc(url)) + 1
        keep(partner, replace(first_place(file), number=1, host=KEYS[2].address))  # that host is a former one
        with pytest.raises(ChainUnreachableError, match="ledgerfed chain move"), chain_of(partner, None):
            pass
    with chain_of(partner, None, or_copy=True) as url:
        rpc = JsonRpc(url)
        assert connect(url, file).state().round == 1
        raw = to_hex(signed(rpc, KEYS[1], EMBEDDED_ID))
        for ask in (lambda: rpc.call("evm_mine"), lambda: rpc.batch([("eth_sendRawTransaction", [raw])] * 2)):
            with pytest.raises(RpcError, match="switched off"):
                ask()
        assert block_number(rpc) == count - 1
    assert f"reading this member's copy, which ends at block {count - 1}" in caplog.text


def test_a_development_chain_is_not_taken_for_an_embedded_one(tmp_path: Path) -> None:
    with DevnetServer(tmp_path / OWN_CHAIN, guarded=True) as server:
        assert move_at(server.url) is None
    assert known_place(tmp_path, file_on(EARLIER_ID)) is None
    clear_for_founding(tmp_path)
    with hosted(tmp_path) as hosting:
        assert move_at(hosting.own_url) == 0
