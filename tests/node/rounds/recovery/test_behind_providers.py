"""Nodes, the index and exports on endpoints that limit, lag and forget (`support.chain.provider_proxy`)."""

from __future__ import annotations

import json
import threading
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from support.chain.index_contents import indexed, is_sound
from support.chain.provider_proxy import BESU, HOSTED, Provider, provider
from support.harness.node_processes import called
from support.histories.second_verifier import verify_bundle
from support.risk.other_headers import other_headers
from support.transport.rewriting_proxy import Forward, rewritten

from ledgerfed.audit.bundle import write_bundle
from ledgerfed.audit.history import FederationHistory
from ledgerfed.audit.trust import TrustInputs
from ledgerfed.errors import NotFoundError, VerificationError
from ledgerfed.ledger.anchors import AnchorChain, found_anchors
from ledgerfed.ledger.calls import TransactionKind
from ledgerfed.ledger.keys import demo_key
from ledgerfed.ledger.reader import LedgerReader
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.node.rounds.history import History
from ledgerfed.node.runtime.storage.audit_export import read_history
from ledgerfed.protocol.anchor import Anchor
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.replay import FederationState
from ledgerfed.protocol.replay.events import Certified, OwnershipTransferred
from ledgerfed.protocol.transcript import Phase
from ledgerfed.store.chain_log import block_of
from ledgerfed.store.indexer import Finality, follow, observe
from ledgerfed.store.kept_history import KeptHistory

pytestmark = pytest.mark.integration


@pytest.fixture
def proxy(devnet) -> Iterator[Provider]:
    with provider(devnet.url) as made:
        yield made


def _reader(world: Any, url: str) -> LedgerReader:
    return LedgerReader(JsonRpc(url, sleep=lambda _: None), world.federation)


def _mine(world: Any, blocks: int) -> None:
    world.rpc.call("anvil_mine", hex(blocks))


def _history(world: Any, kept: Path | None = None) -> History:
    unread = FederationState(world.federation, block=world.deployed_in - 1)
    return History(unread, None if kept is None else KeptHistory(kept, world.federation))


def _export(world: Any, url: str) -> FederationHistory:
    return read_history(_reader(world, url), world.deployed_in, world.store(0).blobs.get)


def _is_proved(history: FederationHistory, path: Path) -> bool:
    write_bundle(history, path)
    report = verify_bundle(path, TrustInputs(block_hash=history.head.hash))
    return report.passed and report.proved_by == history.head


@pytest.mark.ci
def test_node_index_and_export_read_a_history_behind_a_hosted_provider(world, proxy, tmp_path) -> None:
    world.run(1)
    _mine(world, 60)
    truth = _history(world).read(world.gateway())[0]
    proxy.habits = replace(HOSTED, log_range=20, batch=3, lag_every=3, busy_every=0, raw_transactions=False)
    ledger, history = _reader(world, proxy.url), _history(world)
    observer = observe(world.store(0), ledger, world.federation, world.deployed_in, Finality(1))
    for _ in range(2):  # the first head may be an older one
        state, rewound = history.read(ledger)
        observer.advance()
        assert not rewound
    assert (state.transcript, state.certified) == (truth.transcript, truth.certified)
    assert indexed(world.store(0)).certified == truth.certified
    assert is_sound(world.store(0))
    assert 1 <= proxy.odd["log_range"] <= 3, "the range that is taken is remembered"
    assert _is_proved(_export(world, proxy.url), tmp_path / "hosted.zip")
    assert proxy.odd["lag_every"] > 3
    assert not proxy.calls().keys() & {"eth_getTransactionByHash", "eth_getRawTransactionByHash"}

    proxy.switch(lag_every=0)
    at = next(e.at for e in ledger.read_events(world.deployed_in, truth.block) if isinstance(e, Certified))
    assert ledger.read_events(at.block_number, 10**9)[0].at == at
    with world.store(0).database.read() as connection:
        seen = ledger.observe(block_of(connection, at.tx_hash), at.tx_hash)
    assert proxy.odd["indexed_blocks"]
    assert seen == world.gateway().observe(at.block_hash, at.tx_hash)
    assert seen.kind is TransactionKind.CERTIFY


@pytest.mark.ci
def test_bundles_of_other_chains_are_proved_to_both_verifiers(world, devnet, tmp_path) -> None:
    world.run(1)
    for kind in ("qbft", "amsterdam"):
        with other_headers(devnet.url, kind) as url, provider(url, BESU) as besu:
            history = _export(world, besu.url)
        assert history.head.hash != world.gateway().head().hash
        assert _is_proved(history, tmp_path / f"{kind}.zip"), kind

    late = [True, True]

    def slowly(method: str, _params: list[Any], forward: Forward) -> dict[str, Any]:
        if method == "eth_getLogs" or (method == "eth_getProof" and late and late.pop()):
            _mine(world, 1)
        return forward()

    with provider(devnet.url, state_blocks=0) as tip_only, rewritten(tip_only.url, slowly) as url:
        assert _is_proved(_export(world, url), tmp_path / "tip.zip")
    assert tip_only.odd["state_blocks"] == 2


@pytest.mark.ci
def test_without_proofs_a_trusted_endpoint_is_asked_for_the_transcript(world, proxy, tmp_path) -> None:
    proxy.switch(without=("eth_getProof",))
    before = _export(world, proxy.url)
    world.run(1, until=lambda: world.phase() is Phase.SEALED)
    whole = _export(world, proxy.url)
    cut = replace(before, head=replace(whole.head, transcript=before.head.transcript))
    world.run(1)
    assert not whole.proofs
    write_bundle(whole, tmp_path / "whole.zip")
    write_bundle(cut, tmp_path / "cut.zip")
    known = ("--genesis", to_hex(before.head.transcript), "--rpc", proxy.url, "--json")
    for state_blocks in (None, 0):
        proxy.switch(state_blocks=state_blocks)
        ended = called("audit", "verify", str(tmp_path / "whole.zip"), *known)
        assert (ended.code, json.loads(ended.out)["trusted"]) == (0, True)
        ended = called("audit", "verify", str(tmp_path / "cut.zip"), *known)
        assert ended.code == 3
        assert "the last transcript (against what you trust)" in ended.out


@pytest.mark.ci
def test_an_idle_look_is_one_call_and_an_older_head_is_no_fork(new_world, proxy) -> None:
    world = new_world()
    ledger, history = _reader(world, proxy.url), _history(world)
    observer = observe(world.store(0), ledger, world.federation, world.deployed_in, Finality(0))
    for look in (lambda: history.read(ledger), observer.advance):
        look()
        for blocks, calls in ((0, 1), (1, 1), (3, 3), (300, 16)):
            if blocks:
                _mine(world, blocks)
            proxy.forget()
            look()
            assert 1 <= proxy.calls().total() <= calls, (blocks, proxy.calls())
    newest = history.read(ledger)[0]
    proxy.switch(lag_every=1, lag=5)
    assert history.read(ledger) == (newest, False)
    observer.advance()
    assert indexed(world.store(0)).block == newest.block
    with pytest.raises(NotFoundError, match="the endpoint lags"):
        History(replace(newest, block=newest.block - 2)).read(ledger)


@pytest.mark.ci
def test_logs_that_were_once_left_out_are_read_again(world, devnet) -> None:
    history, empty = _history(world), [True]

    def lagging(method: str, _params: list[Any], forward: Forward) -> dict[str, Any]:
        told = forward()
        return (
            {"result": []} if method == "eth_getLogs" and told["result"] and empty and empty.pop() else told
        )

    history.read(world.gateway())
    with rewritten(devnet.url, lagging) as url:
        world.run(1, until=lambda: world.phase() is Phase.SEALED)
        assert history.read(_reader(world, url))[0].phase is Phase.SEALED
        assert not empty
        world.run(1)
        assert history.read(_reader(world, url))[0].transcript == world.gateway().transcript()
        _mine(world, 20)
        empty.append(True)
        assert _history(world).read(_reader(world, url))[0].round == 2
        empty.append(True)
        assert _export(world, url).head.transcript == world.gateway().transcript()
        assert not empty


@pytest.mark.ci
def test_node_index_and_export_miss_no_event_that_the_transcript_does_not_cover(new_world, devnet) -> None:
    world, lost = new_world(owner=demo_key(11, 0).address), []
    heir = world.key(1).address
    world.start(0)

    def forgetful(method: str, _params: list[Any], forward: Forward) -> dict[str, Any]:
        told = forward()
        if method == "eth_getLogs" and lost and any(log["blockHash"] == block for log in told["result"]):
            lost.pop()
            return {"result": [log for log in told["result"] if log["blockHash"] != block]}
        return told

    with rewritten(devnet.url, forgetful) as url:
        ledger, history = _reader(world, url), _history(world)
        observer = observe(world.store(0), ledger, world.federation, world.deployed_in, Finality(0))
        history.read(ledger)
        observer.advance()
        block = to_hex(world.gateway(world.store(0)).propose_owner(world.key(0), heir).block_hash)
        lost += [True]
        observer.advance()
        assert (indexed(world.store(0)).successor, lost) == (heir, [])
        lost += [True]
        assert (_export(world, url).events[-1].successor, lost) == (heir, [])
        lost += [True] * 2
        with pytest.raises(NotFoundError, match="has not told all events"):
            history.read(ledger)
        assert (history.read(ledger)[0].successor, lost) == (heir, [])

        block = to_hex(world.gateway(world.store(0)).propose_owner(world.key(0), bytes(20)).block_hash)
        _mine(world, 9)
        lost += [True] * 9
        with pytest.raises(VerificationError, match="the contract has the successor 0x0000"):
            history.read(ledger)


def test_anchors_are_read_in_the_ranges_that_are_taken(new_world, devnet, proxy) -> None:
    world = new_world()
    place, anchor = found_anchors(devnet.url, world.key(0), 1), Anchor(1, bytes(32), (bytes(65),))
    _mine(world, 12)
    AnchorChain(devnet.url, place, world.store(0).outbox).write(world.key(0), anchor)
    _mine(world, 3)
    proxy.switch(log_range=5, lag_every=3, lag=6)
    anchors = AnchorChain(proxy.url, place)
    assert [*anchors.read(), *anchors.read(), *anchors.read()] == [anchor]
    assert proxy.odd["log_range"]


def test_the_index_waits_out_errors_and_tells_them(new_world, proxy, caplog) -> None:
    world, stop, errors = new_world(), threading.Event(), []
    ledger = _reader(world, proxy.url)
    observer = observe(world.store(0), ledger, world.federation, world.deployed_in, Finality(0))
    faults = [{"limited_every": 1}, {"without": ("eth_getLogs",)}, {"status": 503}, {}]

    def source() -> LedgerReader:
        errors.append((observer.last_look, observer.last_error))
        proxy.switch(**{"limited_every": 0, "without": (), "status": None} | faults.pop(0))
        return _reader(world, proxy.url)

    follow(observer, stop, 0.01, stop.set, source)
    assert [(when, bool(error)) for when, error in errors] == [(None, False)] + [(None, True)] * 3
    assert (observer.last_error, bool(observer.last_look)) == (None, True)
    assert indexed(world.store(0)).complete
    assert caplog.text.count("the index waits") == 1


@pytest.mark.ci
def test_a_restart_goes_on_from_what_was_kept_whatever_happened_to_it(world, proxy, tmp_path, caplog) -> None:
    ledger, kept = _reader(world, proxy.url), KeptHistory(tmp_path, world.federation)
    snapshot = world.rpc.call("evm_snapshot")
    world.run(1)
    _mine(world, 20)
    truth = _history(world, tmp_path).read(ledger)[0]
    whole, blocks = kept.path.read_bytes(), kept.load()

    def restarted() -> FederationState:
        proxy.forget()
        return _history(world, tmp_path).read(ledger)[0]

    assert restarted() == truth
    assert proxy.calls() == {"eth_getBlockByNumber": 1, "eth_call": 4}
    assert not caplog.text

    lines = whole.splitlines(keepends=True)
    owner = next(e.owner for e in blocks[0][1] if isinstance(e, OwnershipTransferred))
    other_owner = whole.replace(b'"owner":"0x' + owner.hex().encode(), b'"owner":"0x' + b"1" * 40)
    for damaged in (
        whole[:-9],
        whole[: len(whole) // 2],
        b"\0" * 99,
        b"".join(lines[:1] + lines[2:]),
        other_owner,
    ):
        assert damaged != whole
        kept.path.write_bytes(damaged)
        caplog.clear()
        assert restarted() == truth
        assert "the chain is read again" in caplog.text
        assert kept.path.read_bytes() == whole
    for left_out in (
        1,
        3,
    ):  # sound checksums: the replay finds the seal missing, the contract the certificate
        KeptHistory(tmp_path, world.federation).save(
            blocks[:left_out] + blocks[left_out + 1 : -1], blocks[-1][0]
        )
        assert restarted() == truth

    assert world.rpc.call("evm_revert", snapshot)
    world.rpc.call("evm_increaseTime", 1000)
    _mine(world, 2)
    assert restarted() == _history(world).read(world.gateway())[0]
    assert [events for _, events in kept.load()] == [blocks[0][1], ()]


def test_a_history_that_cannot_be_kept_is_said_once_and_read_all_the_same(
    new_world, tmp_path, caplog
) -> None:
    world, later = new_world(), tmp_path / "missing"
    history = _history(world, later)
    for _ in range(2):
        _mine(world, 1)
        assert history.read(world.gateway())[0].complete
    assert caplog.text.count("cannot be written") == 1
    later.mkdir()
    _mine(world, 1)
    newest = history.read(world.gateway())[0].block
    assert [header.number for header, _ in KeptHistory(later, world.federation).load()] == [
        world.deployed_in,
        newest,
    ]
