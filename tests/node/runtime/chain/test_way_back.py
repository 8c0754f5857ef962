"""What a host takes from the members' copies at a start, and for whom it waits."""

import time
from contextlib import closing
from types import SimpleNamespace

import pytest
from support.chain.bare_rounds import Copy

from chain_devnet import ChainConfig, DevnetServer, open_chain
from chain_devnet.pyevm import PyEvmBackend
from ledgerfed.node.runtime.chain import member_copies, trials
from ledgerfed.node.runtime.chain.appeals import FIRST_PAUSE, Appeals
from ledgerfed.node.runtime.chain.member_copies import MemberCopies
from ledgerfed.node.runtime.chain.replica import BLOCKS, Part, hand_out
from ledgerfed.node.runtime.progress import CallbackReporter
from ledgerfed.store.chain_place import BEHIND, OWN_CHAIN, WAIT, Waiver, keep, read_host_wait
from ledgerfed.store.final_rounds import read_final_rounds

pytestmark = [pytest.mark.integration, pytest.mark.threat("C7", "C9")]


class North:
    """The host's directory with a chain of these `blocks`, and the `copies` of the members that answer."""

    def __init__(self, host, home, blocks, copies):
        self.host, self.home, self.copies, self.said = host, host.directory(home, 0), copies, []
        self.on_pause = lambda: None
        with closing(self._opened()) as chain:
            chain.extend(blocks[1:])

    def start(self):
        """Return the blocks of the chain with which the host starts."""
        network = SimpleNamespace(
            request=self._request, request_all=self._request_all, require_sound=lambda: None
        )
        members = MemberCopies(
            home=self.home,
            network=network,
            index=0,
            file=self.host.file,
            protocol=BLOCKS,
            patience=0,
            tell=CallbackReporter(self.said.append),
            pause=lambda _: self.on_pause(),
        )
        if members.have_more(self.home / OWN_CHAIN, seconds=0.01):
            members.make(self.home / OWN_CHAIN)
        with closing(self._opened()) as chain:
            return Copy.of(chain).blocks

    def _opened(self):
        return open_chain(self.home / OWN_CHAIN, ChainConfig(), PyEvmBackend())

    def _request(self, member, _protocol, asked, sender):
        return hand_out(self.copies[member], sender, asked)

    def _request_all(self, *asked):
        return [(member, self._request(member, *asked)) for member in self.copies]


@pytest.fixture
def north(host, tmp_path, monkeypatch):
    """Returns a host with one branch, whose members 1, 2, ... have the others."""
    monkeypatch.setattr(member_copies, "HEARING_SECONDS", 0.01)
    monkeypatch.setattr(member_copies, "TELL_SECONDS", -1)

    def with_branches(own, *others):
        copies = {member: host.branches[name] for member, name in enumerate(others, 1)}
        return North(host, tmp_path, host.branches[own].blocks, copies)

    return with_branches


def test_a_host_from_a_snapshot_gets_all_back_without_any_mark(host, north):
    assert north("early", "true", "true", "true").start() == host.branches["true"].blocks


def test_so_does_one_that_has_made_more_blocks_of_its_own_since(host, north, monkeypatch):
    monkeypatch.setattr(trials, "PART_BLOCKS", 2)  # it looks for the fork in several steps
    assert north("empty", "true").start() == host.branches["true"].blocks


@pytest.mark.parametrize("members", [(), ("early", "true")], ids=["all are away", "none has more"])
def test_an_ordinary_start_tries_nothing_and_says_nothing(host, north, monkeypatch, members):
    monkeypatch.delattr(member_copies, "catch_up")
    site = north("true", *members)
    assert (site.start(), site.said) == (host.branches["true"].blocks, [])


@pytest.mark.ci
@pytest.mark.slow
def test_a_host_gives_up_no_certificate_for_more_of_them(host, north):
    site = north("true", "rewritten", "rewritten", "rewritten")
    assert site.start() == host.branches["true"].blocks
    assert "does not take all blocks of south, east, west" in site.said[-1].detail


@pytest.mark.ci
@pytest.mark.slow
def test_a_certificate_that_was_held_back_does_not_undo_an_event_that_two_validators_have(host, north):
    assert north("abort", "abort", "abort", "true").start() == host.branches["abort"].blocks


def test_one_member_cannot_keep_the_chain_from_starting_with_endless_blocks(host, north, monkeypatch):
    monkeypatch.setattr(member_copies, "UNCONFIRMED_SECONDS", -1)
    site = north("early", "empty")
    assert site.start() == host.branches["early"].blocks
    assert "south has not handed out its blocks" in site.said[0].detail
    assert not (site.home / BEHIND).exists()


@pytest.mark.ci
@pytest.mark.slow
def test_a_host_that_is_known_to_be_old_waits_for_the_last_member_and_notes_why(host, north):
    site, noted = north("early", "true", "true"), []

    def go_on_without_west():
        if (wait := read_host_wait(site.home)) is not None:
            noted.append(wait.reason)
            keep(site.home, Waiver(without=(host.file.addresses[3],)))

    site.on_pause = go_on_without_west
    assert site.start() == host.branches["true"].blocks
    assert noted[0].endswith("run here: ledgerfed chain move north --without west")
    assert not (site.home / WAIT).exists()
    assert [one.what for one in read_final_rounds(site.home).given_up] == [
        "made the chain without the copies of west"
    ]


@pytest.mark.parametrize("ahead", [600, 86_400])
def test_blocks_come_back_whose_times_lie_in_the_hosts_future(host, tmp_path, ahead):
    with DevnetServer(clock=lambda: int(time.time()) + ahead) as lost:
        lost.chain.mine(5)
        copy = Copy.of(lost.chain)

    def ask(_member, first):
        return Part.from_bytes(hand_out(copy, 0, first.to_bytes(8, "big")))

    assert trials.catch_up(tmp_path / OWN_CHAIN, host.file, {1: ask(1, 9), 2: ask(2, 9)}, ask) == (5, 0)
    with DevnetServer(tmp_path / OWN_CHAIN, clock=lambda: 2_000_000_000) as again:
        again.chain.mine()
        assert again.chain.head.header.timestamp == 2_000_000_000, "its own clock counts from then on"


def test_a_member_that_appeals_without_end_is_heard_ever_less_often():
    now, heard = 0.0, []
    appeals = Appeals(lambda: now)
    for now in range(int(8 * FIRST_PAUSE)):
        appeals.hear(3)
        heard += [now / FIRST_PAUSE] * appeals.are_due
        appeals.are_due = False
    assert heard == [0, 1, 3, 7]
    appeals.hear(2)
    assert appeals.are_due
