"""Which history a new host takes when the copies of seven members differ in the rounds of studies."""

import re
from contextlib import closing
from dataclasses import replace
from types import SimpleNamespace

import pytest
from support.chain.bare_rounds import ADDRESSES, HASH, Copy, certify, configuration, deployed

from chain_devnet import DevnetServer
from ledgerfed.ledger.events import certificate_topic
from ledgerfed.ledger.funding import fund
from ledgerfed.ledger.gateway import LedgerGateway
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.node.runtime.chain import member_copies, recovery, trials
from ledgerfed.node.runtime.chain.forks import Entry, Kind, RivalsError, Told, judge
from ledgerfed.node.runtime.chain.replica import Part, hand_out, question
from ledgerfed.node.runtime.progress import CallbackReporter
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.store.chain_place import OWN_CHAIN, Waiver, keep, read_waiver
from ledgerfed.store.workspace import open_store
from ledgerfed.transport import Peer

HOST, LIARS, PAIR = 1, (5, 6), (3, 4)
"""Member 0, the former host, is lost."""
MOVE = "ledgerfed chain move m1"


def entry(name, block, signers=(), kind=Kind.CERTIFICATE):
    return Entry(kind, name[0].encode(), name.encode(), block, frozenset(ADDRESSES[one] for one in signers))


def judged(*histories, started=()):
    return judge(histories, members=ADDRESSES, committee=range(7), host=HOST, started=started)


OF_PAIR = entry("pair 1", 10, PAIR)
OF_LIARS = tuple(entry(f"liars {number}", 10 + number, LIARS) for number in range(50))
FORGED = Told(OF_LIARS, 0, {1: 9, 2: 9, 5: 99, 6: 99})


def test_two_liars_lose_with_any_number_of_rounds_against_one_that_three_copies_have():
    verdict = judged(FORGED, Told((OF_PAIR,), 0, {1: 9, 2: 11, 3: 11, 4: 11}))
    assert (verdict.kept, verdict.dropped) == ({1: 11}, {*OF_LIARS})


def test_they_lose_against_a_round_that_three_have_signed_and_one_copy_has():
    assert judged(FORGED, Told((entry("trio 1", 10, (0, 3, 4)),), 0, {1: 9, 2: 9, 3: 11})).kept == {1: 11}


def test_they_lose_against_a_round_in_the_hosts_own_copy():
    assert judged(replace(FORGED, reach={5: 99, 6: 99}), Told((OF_PAIR,), 0, {1: 11})).kept == {1: 11}


def test_they_lose_against_a_round_of_the_consortiums_contract_that_one_copy_has():
    assert judged(FORGED, Told((), 1, {1: 9, 2: 9, 3: 11})).kept == {1: 0}


def test_a_certificate_that_they_held_back_does_not_buy_them_the_rounds_that_three_copies_have():
    assert judged(replace(FORGED, rounds=1), Told((OF_PAIR,), 0, {2: 11, 3: 11, 4: 11})).kept == {1: 11}


def test_their_rounds_do_not_undo_another_event_that_three_copies_have():
    removal = entry("removal", 10, kind=Kind.OTHER)
    assert judged(FORGED, Told((removal,), 0, {2: 11, 3: 11, 4: 11})).kept == {1: 0}


def test_where_nothing_shows_which_pair_lies_neither_is_chosen():
    with pytest.raises(RivalsError) as raised:
        judged(Told((), 0, {}), FORGED, Told((OF_PAIR,), 0, {1: 9, 2: 9, 3: 11, 4: 11}))
    assert raised.value.sides == [{*LIARS}, {*PAIR}]


def test_one_liar_has_no_study_and_forces_no_decision():
    alone = Told((entry("own", 10, kind=Kind.DEPLOYMENT), entry("own 1", 12, [6])), 0, {1: 9, 6: 99})
    verdict = judged(alone, Told((OF_PAIR,), 0, {1: 9, 3: 11}))
    assert (verdict.kept, verdict.dropped) == ({1: 11}, frozenset())


@pytest.mark.parametrize(
    ("reach", "started", "kept"),
    [({3: 11}, (), 0), ({3: 11, 4: 11}, (), 11), ({HOST: 11}, (), 11), ({3: 11}, [(b"n", 10)], 11)],
)
def test_a_deployment_is_kept_on_more_than_one_members_word(reach, started, kept):
    told = Told((entry("new", 10, kind=Kind.DEPLOYMENT),), 0, reach)
    assert judged(told, started=started).kept == {0: kept}


@pytest.fixture(scope="module")
def branches(tmp_path_factory):
    """The consortium's file, and chains that begin alike: with the pair's study, or the liars' work."""
    with DevnetServer() as server:
        url, chain, copies = server.url, server.chain, {}

        def note(name):
            copies[name] = Copy.of(chain)

        def study(members, rounds):
            contract = deployed(url, members).federation.contract
            with open_store(tmp_path_factory.mktemp("outbox")) as store:
                options = {"mine_on_demand": True, "poll_interval": 0.01}
                ledger = LedgerGateway.connect(url, contract, store.outbox, **options)
                for _ in range(rounds):
                    certify(ledger, members)

        fund(JsonRpc(url), ADDRESSES)
        made = deployed(url, range(7))
        note("founded")
        fork = chain.snapshot()
        study(PAIR, rounds=1)
        note("honest")
        chain.revert(fork)
        fork = chain.snapshot()
        study(LIARS, rounds=2)
        note("two liars")
        chain.revert(fork)
        emit = b"\x7f" + certificate_topic() + b"\x60\x00\x60\x00\xa1"  # PUSH32 topic, LOG1 without data
        payer = to_hex(server.accounts[0].address)
        JsonRpc(url).call("eth_sendTransaction", {"from": payer, "data": to_hex(emit * 9), "gas": "0x30000"})
        chain.mine(30)
        note("false logs")
    block, peers = made.transaction.block_number, tuple(map(Peer, ADDRESSES))
    return FederationFile(made.federation, block, HASH, configuration(7), peers), copies


def made_from(branches, directory, held, **keywords):
    """Return blocks and rounds of the chain that the host makes, if members 1 to 6 have these branches."""
    file, copies = branches

    def ask(member, first):
        return Part.from_bytes(hand_out(copies[held[member - 1]], HOST, question(first)))

    lengths = {member: ask(member, 1 << 40) for member in range(1, len(held) + 1)}
    return trials.catch_up(directory / "chain", file, lengths, ask, host=HOST, **keywords)


@pytest.mark.integration
@pytest.mark.slow
def test_one_copy_brings_back_a_study_of_which_the_host_has_not_heard(branches, tmp_path):
    seen = []
    held = "founded", "founded", "honest", "founded", "false logs", "false logs"
    gained = made_from(branches, tmp_path, held, on_studies=lambda: seen.append(True))
    assert (gained, seen) == ((len(branches[1]["honest"]) - 1, 1), [True])


@pytest.mark.integration
@pytest.mark.slow
def test_more_rounds_in_a_contract_of_two_liars_do_not_win(branches, tmp_path):
    dropped = []
    held = "founded", "honest", "honest", "honest", "two liars", "two liars"
    assert made_from(branches, tmp_path, held, on_dropped=dropped.extend)[1] == 1
    assert [one.signers for one in dropped] == [{ADDRESSES[liar] for liar in LIARS}] * 2


@pytest.mark.integration
@pytest.mark.slow
def test_rivals_leave_the_chain_as_it_was_until_one_side_is_left_out(branches, tmp_path):
    held = "founded", "founded", "honest", "honest", "two liars", "two liars"
    with pytest.raises(RivalsError):
        made_from(branches, tmp_path, held)
    assert made_from(branches, tmp_path, held[:4]) == (len(branches[1]["honest"]) - 1, 1)


@pytest.mark.integration
@pytest.mark.slow
def test_a_new_host_says_whom_it_waits_for_and_goes_on_as_its_member_decides(branches, tmp_path, monkeypatch):
    file, copies = branches
    file = replace(file, members=tuple(Peer(one, name=f"m{index}") for index, one in enumerate(ADDRESSES)))
    held = {3: "honest", 4: "honest", 5: "two liars", 6: "two liars"}  # member 2 is away
    network = SimpleNamespace(
        request=lambda member, _, asked, sender: hand_out(copies[held[member]], sender, asked),
        request_all=lambda *asked: [(member, network.request(member, *asked)) for member in held],
        require_sound=lambda: None,
    )
    monkeypatch.setattr(member_copies, "TELL_SECONDS", -1)
    monkeypatch.setattr(recovery, "MOVE_PATIENCE_SECONDS", -1)
    keep(tmp_path, Waiver(former=(ADDRESSES[0],)))
    said = []

    def obey(event):
        """Run the last command that the node names."""
        if event.name == "waiting":
            said.append(event.detail)
            assert len(said) < 3
            names = re.findall(r"--without m(\d)", event.detail.rpartition("ledgerfed")[2])
            keep(tmp_path, Waiver((ADDRESSES[0],), tuple(ADDRESSES[int(one)] for one in names)))

    tell = CallbackReporter(obey)
    recovery.take_over(tmp_path, 1, copies["founded"], file, HOST, network, tell, pause=lambda _: None)
    assert said[0].endswith(f"studies: m2. To go on and give such rounds up, run here: {MOVE} --without m2")
    assert said[1].endswith(
        f"`{MOVE} --without m2 --without m5 --without m6` or `{MOVE} --without m2 --without m3 --without m4`"
    )
    with closing(trials.History(tmp_path / OWN_CHAIN, file.federation.contract)) as chain:
        assert len(chain) == len(copies["two liars"])
    assert read_waiver(tmp_path) is None
