"""Rounds are written down on a second chain, so that nobody can rewrite the first one unnoticed (ADR 46)."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from threading import Event

import pytest
from node.rounds.conftest import NODES, key
from support.harness.ports import reserved_port

from chain_devnet import DevnetServer
from ledgerfed.audit.bundle import write_bundle
from ledgerfed.audit.trust import TrustInputs
from ledgerfed.audit.verify import verify_bundle
from ledgerfed.errors import ConfigurationError
from ledgerfed.ledger.anchors import AnchorChain, found_anchors
from ledgerfed.node.rounds.anchoring import PATIENCE, Anchoring
from ledgerfed.node.runtime.storage.audit_export import read_history
from ledgerfed.protocol.anchor import Anchor
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.typed_data import certificate_digest


@pytest.fixture(scope="module")
def second() -> Iterator[DevnetServer]:
    with DevnetServer(fund={f"0x{key(i).address.hex()}": 10**21 for i in range(NODES)}) as server:
        yield server


class Clock:
    now = 0.0

    def __call__(self) -> float:
        return self.now


@pytest.fixture
def anchored(new_world, second):
    """A federation whose members write every second round down on the second chain."""
    world = new_world(config={"anchors": found_anchors(second.url, key(0), every=2)})
    world.start()
    world.clock, world.second = Clock(), second.url
    return world


def duty(world, index: int) -> Anchoring:
    agent, store = world.agents[index], world.store(index)
    return Anchoring(agent.node, lambda place: AnchorChain(world.second, place, store.outbox), world.clock)


def written(world) -> list[Anchor]:
    return list(AnchorChain(world.second, world.config.anchors).read())


@pytest.mark.ci
def test_one_transaction_stands_for_all_rounds_since_the_last(anchored) -> None:
    duties = [duty(anchored, index) for index in range(NODES)]
    for last in range(1, 6):
        anchored.run(last)
        for one in duties:
            one.check_anchors()
    certified = {done.round: done.transcript for done in anchored.view().certified}
    assert [(a.round, a.transcript) for a in written(anchored)] == [(2, certified[2]), (4, certified[4])]


@pytest.mark.ci
def test_the_next_member_writes_when_the_first_one_does_not(anchored) -> None:
    anchored.run(2)
    last = duty(anchored, 3)
    last.check_anchors()
    assert not written(anchored)
    anchored.clock.now += 3 * PATIENCE
    last.check_anchors()
    assert [a.round for a in written(anchored)] == [2]


@pytest.mark.ci
def test_a_member_that_dies_between_anchors_writes_down_what_it_missed(anchored) -> None:
    anchored.run(1)
    anchored.stop(0)
    anchored.run(3)
    anchored.start(0)
    anchored.run(3)
    duty(anchored, 0).check_anchors()
    assert [a.round for a in written(anchored)] == [3]
    duty(anchored, 0).check_anchors()
    assert len(written(anchored)) == 1


def signed(world, round_number: int, transcript: bytes, signers) -> Anchor:
    digest = certificate_digest(world.federation, round_number, transcript)
    return Anchor(round_number, transcript, tuple(world.key(i).sign_digest(digest) for i in signers))


def put(world, anchor: Anchor) -> None:
    AnchorChain(world.second, world.config.anchors, world.store(0).outbox).write(world.key(0), anchor)


def bundle(world, path):
    ledger = world.gateway()
    write_bundle(read_history(ledger, world.deployed_in, world.store(0).blobs.get), path)
    return path


@pytest.mark.ci
def test_another_history_that_a_quorum_has_signed_is_noticed(anchored, tmp_path) -> None:
    anchored.run(2)
    agreed = duty(anchored, 0)
    agreed.check_anchors()
    other = signed(anchored, 1, keccak(b"another history"), signers=(0, 1, 2))
    put(anchored, other)
    before = len(anchored.seen)
    duty(anchored, 1).check_anchors()
    told = anchored.seen[before:]
    assert [p.step for p in told] == ["rewritten"]
    assert "round 1 is anchored with the transcript" in told[0].detail
    report = verify_bundle(
        bundle(anchored, tmp_path / "b.zip"), TrustInputs(anchors=tuple(written(anchored)))
    )
    assert not report.passed
    assert "the ledger has 0x" in report.verdict


@pytest.mark.ci
def test_what_fewer_than_a_quorum_have_written_down_means_nothing(anchored, tmp_path) -> None:
    anchored.run(2)
    put(anchored, signed(anchored, 2, keccak(b"another history"), signers=(0, 1)))
    before = len(anchored.seen)
    duty(anchored, 0).check_anchors()
    assert [p.step for p in anchored.seen[before:]] == ["anchor"]
    report = verify_bundle(
        bundle(anchored, tmp_path / "b.zip"), TrustInputs(anchors=tuple(written(anchored)))
    )
    assert report.passed, report.verdict
    assert "anchored up to round 2" in report.steps[11].found


@pytest.mark.ci
def test_an_auditor_learns_that_the_last_rounds_were_left_out(anchored, tmp_path) -> None:
    anchored.run(1)
    early = bundle(anchored, tmp_path / "early.zip")
    anchored.run(2)
    duty(anchored, 0).check_anchors()
    report = verify_bundle(early, TrustInputs(anchors=tuple(written(anchored))))
    assert not report.passed
    assert "the ledger ends before it" in report.verdict


@pytest.mark.ci
def test_a_second_chain_that_is_away_is_told_once_and_missed_by_no_round(anchored) -> None:
    anchored.second, stop = f"http://127.0.0.1:{reserved_port()}", Event()
    waits = iter((False, False, True))
    anchored.run(1)
    stop.wait = lambda _: next(waits)
    duty(anchored, 0).run(stop)
    anchored.run(2)
    assert anchored.steps(0).count("no anchor") == 1
    assert len(anchored.view().certified) == 2


def test_only_the_contract_of_the_anchors_is_written_to(anchored) -> None:
    elsewhere = replace(anchored.config.anchors, contract=key(0).address)
    with pytest.raises(ConfigurationError, match="no contract for anchors"):
        AnchorChain(anchored.second, elsewhere)
