"""A member gives up no certificate, and acts on no chain that lacks one, whatever its host serves."""

from contextlib import closing, suppress
from dataclasses import astuple, replace
from random import Random

import pytest
from support.harness.node_processes import called

from ledgerfed.errors import (
    ChainAwayError,
    ChainUnreachableError,
    StoreError,
)
from ledgerfed.ledger.gateway import LedgerGateway
from ledgerfed.ledger.keys import LocalSigner
from ledgerfed.node.rounds.history import History
from ledgerfed.node.runtime.chain import move
from ledgerfed.node.runtime.chain.executed_copy import ExecutedCopy
from ledgerfed.node.runtime.chain.finality import GRACE_SECONDS, ChainDiffersError, FinalityGuard
from ledgerfed.node.runtime.chain.follower import Follower
from ledgerfed.node.runtime.chain.round_check import has_round, renewed
from ledgerfed.node.runtime.progress import CallbackReporter
from ledgerfed.node.runtime.storage.directory import PASSWORD
from ledgerfed.node.runtime.storage.workspace import chain_of, connect
from ledgerfed.node.runtime.studies.running.lost_contract import MARK, is_contract_lost, note_contract
from ledgerfed.protocol.charter import Start
from ledgerfed.protocol.hashing import EMPTY
from ledgerfed.protocol.replay import FederationState
from ledgerfed.protocol.replay.rounds import DisputeTrace
from ledgerfed.store.chain_place import CHAIN_COPY, ChainPlace, keep, remember_chain
from ledgerfed.store.final_rounds import FILE, read_final_rounds
from ledgerfed.store.site_record import entries

pytestmark = [pytest.mark.integration, pytest.mark.threat("C9")]
SIGNER = LocalSigner(bytes(31) + b"\1")


class Member:
    """South's node, as far as it follows the chain; it is in the federation's own contract alone."""

    def __init__(self, host, home):
        self.host, self.home, self.now, self.said = host, host.directory(home), 0.0, []
        self.blocks = ExecutedCopy(home, host.file.federation.chain_id)
        self.follower = Follower(host.rpc, self.blocks)
        self.restart()

    def restart(self):
        self.guard = FinalityGuard(self.home, CallbackReporter(self.said.append), lambda: self.now)

    def read(self, rpc=None):
        file = self.host.file
        unread = FederationState(file.federation, block=file.deployed_in - 1)
        return History(unread).read(LedgerGateway(rpc or self.blocks, file.federation))[0]

    def acts(self):
        """Return whether the node takes part, once it has compared the chain where it must."""
        for _ in range(2):
            if self.guard.is_in_doubt and not self.guard.admits_host(self.follower, SIGNER):
                return False
            try:
                self.follower.follow()
                self.guard.require(self.read())
            except ChainDiffersError:
                self.guard.is_in_doubt = True
                continue
            return True
        raise AssertionError("it neither takes part nor stops")

    def acts_at_last(self):
        self.acts()
        self.now += GRACE_SECONDS
        return self.acts()

    def copy(self):
        return self.blocks.read(0, len(self.blocks))

    def lacking(self):
        return {astuple(certificate) for certificate in read_final_rounds(self.home).lacking}


@pytest.fixture
def south(host, tmp_path):
    """It has followed the true chain to its end."""
    member = Member(host, tmp_path / "south")
    host.serve("true")
    assert member.acts()
    with closing(member.blocks):
        yield member


@pytest.mark.slow_after_first
@pytest.mark.parametrize("seed", range(12))
def test_whatever_the_host_serves_a_member_acts_exactly_when_no_certificate_lacks(host, tmp_path, seed):
    rng, member, had = Random(seed), Member(host, tmp_path), set()
    for _ in range(14):
        name = rng.choice(sorted(host.branches))
        whole = len(host.branches[name])
        length = rng.choice([whole, rng.randint(host.founded, whole)])
        host.serve(name, length)
        host.server.chain.mine(host.file.config.windows.challenge)  # else a window could be open again
        if rng.random() < 0.3:
            member.restart()
        served = {tuple(rest) for block, *rest in host.certificates[name] if block < length}

        assert member.acts_at_last() == (had <= served), (name, length)
        assert member.lacking() == had - served
        had = served if had <= served else had
        assert {*map(astuple, member.blocks.certificates_from(0))} == had


def test_a_longer_chain_with_other_rounds_is_not_followed_and_the_round_is_named(host, south):
    host.serve("rewritten")
    assert len(host.branches["rewritten"]) > len(south.blocks)
    assert not south.acts_at_last()
    assert south.copy() == host.branches["true"].blocks
    (told,) = south.said
    assert told.detail.startswith("The chain of north lacks round 2 of 'trial', which this site has")
    assert "`ledgerfed chain move north --without south`" in told.detail

    host.serve("true")
    assert south.acts()
    assert (south.lacking(), south.said[-1].detail) == (set(), "the chain has round 2 of 'trial' again")


def test_a_study_of_other_members_counts_too(host, south):
    host.serve("without the other")
    assert not south.acts_at_last()
    assert "rounds 1 to 2 of 0x" in south.said[0].detail


def test_a_certificate_that_was_sent_again_is_the_same_one(host, south):
    host.serve("sent again")
    assert not south.acts(), "the host is asked to take the blocks first"
    assert south.acts_at_last()
    assert south.copy() == host.branches["sent again"].blocks
    (kept,) = (south.home / CHAIN_COPY).glob("dropped-*.rlp")
    assert host.branches["true"].blocks[-1] in kept.read_bytes()


def test_empty_blocks_are_given_up_at_once(host, tmp_path):
    member = Member(host, tmp_path)
    host.serve("empty")
    assert member.acts()
    host.serve("true")
    assert member.acts()
    assert (member.copy(), member.said) == (host.branches["true"].blocks, [])


def test_a_state_that_lacks_a_round_stops_all_studies_whatever_its_block(host, south):
    true = south.read()
    host.serve("rewritten")
    forged = replace(south.read(host.rpc), block=true.block, block_hash=true.block_hash)
    host.serve("true")
    with pytest.raises(ChainDiffersError):
        south.guard.require(forged)
    with pytest.raises(ChainDiffersError):  # nor does any other study go on
        south.guard.require(true)


def test_a_member_that_has_lost_its_copy_still_knows_its_rounds(host, south):
    south.blocks.switch(1, (), lambda: True)
    south.restart()
    host.serve("rewritten")
    assert not south.acts_at_last()
    assert [number for _, number, _ in south.lacking()] == [2]


@pytest.mark.ci
@pytest.mark.slow
def test_an_export_reads_the_copy_in_place_of_a_chain_that_lacks_rounds(host, south):
    keep(south.home, ChainPlace(0, host.file.addresses[0], built=True))
    remember_chain(south.home, host.server.url)
    host.serve("early")
    with chain_of(south.home, None, or_copy=True) as url:
        assert connect(url, host.file).state().round == 3
    for rpc, or_copy in ((None, False), (host.server.url, True)):
        refused = pytest.raises(ChainUnreachableError, match="the chain lacks round 2 of 'trial'")
        with refused, chain_of(south.home, rpc, or_copy=or_copy):
            pass


@pytest.mark.parametrize("nonsense", ["0x", "0x00", "0xc1c0", "0xf9ffff00"])
def test_bytes_that_are_no_block_leave_the_copy_as_it_is(host, south, monkeypatch, nonsense):
    monkeypatch.setattr(host.rpc, "batch", lambda calls: [nonsense] * len(calls))
    host.server.chain.mine(1)
    with suppress(ChainAwayError):
        assert not south.guard.admits_host(south.follower, SIGNER)
    assert south.guard.is_in_doubt
    assert south.copy() == host.branches["true"].blocks


def test_a_challenge_overturns_a_certificate_only_within_its_window(host, south):
    (newest,) = read_final_rounds(south.home).newest
    view = south.read()
    dispute = DisputeTrace(None, view.epoch, frozenset({0}), aborted=False, fell=view.certified[-1])
    overturned = replace(view, certified=view.certified[:-1], disputes=(dispute,))
    assert newest.is_settled
    assert not has_round(overturned, newest)
    assert has_round(overturned, replace(newest, is_settled=False))


@pytest.fixture
def give_up(host, south, monkeypatch):
    """Runs the command with which south gives up its rounds."""
    keep(south.home, ChainPlace(0, host.file.addresses[0], built=True))
    (south.home / "site.toml").touch()
    (south.home / PASSWORD).touch()
    monkeypatch.setattr(move, "own_signer", lambda _: host.file.members[1])
    return lambda: called("chain", "move", "north", "--without", "south", "--dir", str(south.home))


def test_only_the_sites_people_give_a_round_up_and_the_site_records_it(host, south, give_up):
    assert "there is none to give up" in give_up().err
    host.serve("rewritten")
    assert not south.acts_at_last()
    lacking = south.lacking()
    assert "gives up its certified rounds that the chain lacks" in give_up().out

    assert south.acts()
    assert south.copy() == host.branches["rewritten"].blocks
    (recorded,) = read_final_rounds(south.home).given_up
    assert recorded.what == "gave up round 2 of 'trial', which the chain lacks"
    assert {*map(astuple, recorded.certificates)} == lacking
    assert [(entry["action"], entry["what"]) for entry in entries(south.home)] == [
        ("give up rounds", recorded.what)
    ]
    for _ in range(2):  # its validator may sign these rounds again, and those of no other study
        assert (south.guard.era(host.file.federation.contract), south.guard.era(bytes(20))) == (1, 0)
        south.restart()
    host.serve("true")
    assert not south.acts_at_last(), "the decision holds once"


def test_a_decision_covers_only_the_rounds_that_were_shown(host, south, give_up):
    host.serve("rewritten")
    assert not south.acts_at_last()
    give_up()
    host.serve("early")
    assert not south.acts_at_last()
    host.serve("rewritten")
    assert not south.acts_at_last()
    assert not read_final_rounds(south.home).given_up


@pytest.mark.parametrize("content", [b"", bytes(40), b"[]", b'{"version": 1, "newest": [{}]}'])
def test_a_damaged_file_is_named_with_its_remedy(tmp_path, content):
    (tmp_path / FILE).write_bytes(content)
    with pytest.raises(StoreError, match="move it away"):
        read_final_rounds(tmp_path)


def test_a_branch_on_which_a_challenge_window_is_open_again_is_not_followed(host, tmp_path):
    """No agent has seen the window end: the copy has."""
    member, ((certified_in, *_),) = Member(host, tmp_path), host.certificates["empty"]
    host.serve("empty", certified_in + 1)
    assert member.acts()
    host.serve("empty")
    member.follower.follow()

    host.serve("empty", certified_in + 1)
    assert not member.acts_at_last()
    assert [number for _, number, _ in member.lacking()] == [1]
    host.server.chain.mine(host.file.config.windows.challenge)
    assert member.acts()


def test_a_branch_without_the_founding_is_not_followed(host, tmp_path):
    member = Member(host, tmp_path)
    host.serve("early", host.founded)
    assert member.acts()
    host.serve("early", host.file.deployed_in)
    host.server.chain.mine(50)
    with pytest.raises(ChainDiffersError, match="lacks the federation's founding"):
        member.acts_at_last()
    assert len(member.blocks) == host.founded


def test_only_an_agent_writes_down_a_round_of_a_later_epoch(host, south):
    (before,) = read_final_rounds(south.home).newest
    host.serve("sent again")
    view = south.read(host.rpc)
    assert renewed(view, before, 0).certificate.round == 3
    later = replace(view, epochs=(*view.epochs, replace(view.epoch, number=1, round=3)))
    assert renewed(later, before, 0).certificate.round == 2


@pytest.mark.parametrize("is_own", [True, False])
def test_a_closed_study_has_its_contract_back_only_if_it_is_in_the_block_of_its_start(host, tmp_path, is_own):
    host.serve("early")
    block = host.file.deployed_in if is_own else host.file.deployed_in - 1
    start = Start(proposal=EMPTY, approvals=(), contract=host.file.federation.contract, block=block, time=1)
    (tmp_path / MARK).touch()
    assert note_contract(tmp_path, start, host.rpc, [start], is_closed=True) == is_own
    assert is_contract_lost(tmp_path) != is_own
