"""Proposals, answers and charters, among directories whose nodes do not run."""

from dataclasses import astuple, replace
from pathlib import Path

import pytest
from support.federations.consortium import NAMES

from ledgerfed.errors import (
    ConflictError,
    InvalidValueError,
    LedgerFedError,
    NotFoundError,
    VerificationError,
)
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.studies.genesis import configuration_of, first_reputations, require_as_chartered
from ledgerfed.membership.studies.record import Stage
from ledgerfed.node.runtime.storage.directory import own_signer, remembered, require_founded
from ledgerfed.node.runtime.studies.proposals.answering import answer_study, hurry_study
from ledgerfed.node.runtime.studies.proposals.exchange import StudyExchange
from ledgerfed.protocol.charter import Charter, SignedStart, Stance, Start, study_digest
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.replay.events import Genesis, OwnershipTransferred, Place
from ledgerfed.protocol.transcript import genesis, registry_hash
from ledgerfed.transport import InProcessTransport

TABLES = Path(__file__).parents[4] / "docs" / "tutorial"


def proposed(sites, approvers=(), **offer):
    sites.propose("south", "visits", TABLES / "south.csv", offer, target="visits")
    sites.share()
    for approver in approvers:
        sites.approve(approver, "visits", TABLES / f"{approver}.csv")
    sites.share()
    return sites.record("south", "visits")


def started(sites):
    proposed(sites, approvers=("north", "east", "west"))
    sites.start_on_paper("south", "visits")
    return sites.record("south", "visits")


def test_a_study_waits_for_the_silent_until_its_deadline_or_an_approvers_word(sites):
    record = proposed(sites, approvers=("north", "east", "west"))
    everybody, deadline = record.proposal.invited, record.proposal.deadline
    assert record.waits_for(sites.address("coast"))
    assert record.due_charter(everybody, deadline - 1) is None
    members = tuple(map(sites.address, ("south", "north", "east", "west")))
    assert record.due_charter(everybody, deadline).members == members
    assert record.due_charter(members, 0).members == members  # the silent one was removed
    with pytest.raises(ConflictError, match="only a member that has approved"):
        hurry_study(sites.home("coast"), "visits")
    assert hurry_study(sites.home("north"), "visits").due_charter(everybody, 0).members == members


def test_an_approval_holds_only_for_as_many_members_as_it_says(sites):
    proposed(sites, approvers=("north", "east"))
    sites.approve("west", "visits", TABLES / "west.csv", least=5)
    sites.share()
    record = sites.record("south", "visits")
    assert record.possible_charter(record.proposal.invited) is None
    all_four = Charter(record.signed, tuple(filter(None, map(record.newest, record.proposal.invited))))
    with pytest.raises(VerificationError, match="approved for 5 members or more, and has 4"):
        all_four.require_authentic()
    sites.approve("coast", "visits", TABLES / "north.csv")
    sites.share()
    assert len(sites.record("south", "visits").possible_charter(record.proposal.invited).members) == 5


def test_the_newest_answer_holds_and_a_proposer_can_withdraw(sites):
    proposed(sites, approvers=("north", "east", "west"))
    answer_study(sites.home("west"), "visits", Stance.LEAVE, "no\ntime")
    sites.share()
    record = sites.record("south", "visits")
    said = record.newest(sites.address("west")).answer
    assert (said.stance, said.reason) == (Stance.DECLINE, "no time")
    assert record.possible_charter(record.proposal.invited) is None
    with pytest.raises(ConflictError, match="only its proposer can withdraw it"):
        answer_study(sites.home("north"), "visits", Stance.CLOSE)
    assert answer_study(sites.home("south"), "visits", Stance.CLOSE).stage is Stage.WITHDRAWN


def test_a_quorum_of_those_who_are_left_closes_a_study(sites):
    started(sites)
    with pytest.raises(ConflictError, match="takes no more approvals"):
        sites.approve("coast", "visits", TABLES / "north.csv")
    for name in ("north", "east"):
        answer_study(sites.home(name), "visits", Stance.CLOSE)
    left = answer_study(sites.home("west"), "visits", Stance.DECLINE)
    assert not left.runs_at(sites.address("west"))
    sites.share()
    assert sites.record("north", "visits").runs_at(sites.address("north"))
    assert answer_study(sites.home("south"), "visits", Stance.CLOSE).stage is Stage.CLOSED


def test_a_studys_folder_has_the_consortiums_key_and_the_sites_own_file(sites):
    proposed(sites, approvers=("north",))
    folder = sites.record("north", "visits").folder
    assert own_signer(folder).address == sites.address("north")
    (link := sites.root / "shortcut").symlink_to(folder)
    assert own_signer(link).address == sites.address("north")
    assert not (folder / "key.json").exists()
    assert remembered(folder).source.place == str(TABLES / "north.csv")
    assert remembered(sites.record("east", "visits").folder) is None


@pytest.mark.parametrize(
    ("offer", "words"),
    [
        ({"name": "../up"}, "small letters"),
        ({"name": "nul"}, "no device's"),
        ({"purpose": " "}, "needs a purpose"),
        ({"purpose": "\x1b[2J"}, "printable"),
        ({"invited": ["nobody"]}, "no member is called 'nobody'"),
        ({"invited": ["south"]}, "needs a partner"),
        ({"least": 6}, "invite more"),
        ({"days": -1}, "0 to 365 days"),
        ({"predecessor": "earlier"}, "no study 'earlier'"),
    ],
)
def test_a_wrong_offer_is_refused_and_leaves_nothing(sites, offer, words):
    with pytest.raises(LedgerFedError, match=words):
        proposed(sites, **offer)
    assert not [*sites.home("south").glob("studies/*")]


def test_a_table_that_does_not_fit_signs_nothing(sites, tmp_path):
    proposed(sites)
    (tmp_path / "short.csv").write_text("day,visits\n2024-01-01,3\n2024-01-02,4\n")
    with pytest.raises(NotFoundError, match="no column 'holiday'"):
        sites.approve("north", "visits", tmp_path / "short.csv")
    assert sites.record("north", "visits").waits_for(sites.address("north"))


def test_a_node_takes_up_only_the_contract_that_the_charter_describes(sites):
    record = started(sites)
    study, members = record.federation, record.founders
    config = configuration_of(record.charter)
    assert FederationConfig.from_bytes(config.to_bytes()).charter == record.charter.hash()
    with pytest.raises(InvalidValueError, match="cannot change charter"):
        config.require_successor(replace(config, charter=None))

    def events(config=config, members=members, owner=study.contract, **changes):
        at = Place(9, bytes(32), bytes(32), 0, 9)
        parts = (
            config.hash(),
            registry_hash(members),
            config.genesis_model().hash(),
            first_reputations(config, 4),
        )
        rules = config.committee, config.depth, astuple(config.windows), config.min_updates, False
        first = replace(Genesis(at, *parts, genesis(study, *parts), *rules), **changes)
        return first, OwnershipTransferred(at, bytes(20), owner)

    assert require_as_chartered(events(), study, config, members) == events()[0].transcript
    for wrong in (
        events(members=(*members[:3], sites.address("coast"))),
        events(config=replace(config, min_series=2)),
        events(committee=(0,)),
        events(min_updates=1),
        events(owner=members[0]),
        (),
    ):
        with pytest.raises(VerificationError, match="nothing runs on your data"):
            require_as_chartered(wrong, study, config, members)


def exchanges(sites, names, refused):
    transport, consortium = InProcessTransport(), require_founded(sites.home("north")).federation
    return [
        StudyExchange(
            StudyBook(sites.home(name)),
            transport,
            consortium=consortium,
            index=index,
            on_refused=lambda _, error: refused.append(str(error)),
        )
        for index, name in enumerate(names)
    ]


def test_two_proposals_of_one_name_both_reach_everybody(sites):
    for name in ("north", "south"):
        sites.propose(name, "visits", TABLES / f"{name}.csv", target="visits")
    refused, members = [], require_founded(sites.home("north")).addresses
    nodes = exchanges(sites, NAMES, refused)
    seen = [[node.look(members) for node in nodes] for _ in range(3)][-1]
    assert len({frozenset((one.signed, one.answers) for one in records) for records in seen}) == 1
    other = sites.record("south", "visits").proposal.hash().hex()[:8]
    assert {one.name for one in seen[0]} == {"visits", f"visits-{other}"}
    assert not refused


def test_a_proposal_with_a_stranger_waits_until_that_one_is_a_member(sites):
    sites.propose("south", "visits", TABLES / "south.csv", target="visits")
    refused, members = [], require_founded(sites.home("north")).addresses
    north, south = exchanges(sites, ("north", "south"), refused)
    south.look(members)
    assert north.look(members[:4]) == []
    assert refused == ["the proposal 'visits' is not among this consortium's members"]
    assert [one.name for one in north.look(members)] == ["visits"]


def test_a_member_that_has_no_answer_just_after_a_restart_is_not_blamed(sites):
    sites.propose("south", "visits", TABLES / "south.csv", target="visits")
    refused, members = [], require_founded(sites.home("north")).addresses
    north, south, again = exchanges(sites, ("north", "south", "south"), refused)
    south.look(members)
    south._held = {}
    assert north.look(members) == []
    again.look(members)
    assert [one.name for one in north.look(members)] == ["visits"]
    assert not refused


def test_a_damaged_study_hides_no_other(sites):
    record = proposed(sites)
    sites.propose("south", "other", TABLES / "south.csv", target="visits")
    path = record.folder / "proposal.json"
    path.write_bytes(path.read_bytes().replace(b"To try", b"To buy"))
    book = StudyBook(sites.home("south"))
    assert [*book.read()] == ["other"]
    assert "proposal.json cannot be read" in str(book.damaged["visits"])
    with pytest.raises(NotFoundError, match="it knows other"):
        book.named("third")


def start_at(sites, name, block, signer=None):
    """Let a member keep a start that nobody else knows yet; return the contract."""
    record, contract = sites.record(name, "visits"), bytes([block]) * 20
    approvals = record.possible_charter(record.invited).approvals
    start = Start(
        proposal=record.proposal.hash(), approvals=approvals, contract=contract, block=block, time=9
    )
    signature = own_signer(sites.home(signer or name)).sign_digest(
        study_digest(record.proposal.federation, start)
    )
    StudyBook(sites.home(name)).add_start(record, SignedStart(start, signature))
    return contract


def test_only_an_approver_can_sign_a_start(sites):
    proposed(sites, approvers=("north", "east", "west"))
    with pytest.raises(VerificationError, match="who has not approved"):
        start_at(sites, "north", 9, signer="coast")


def test_a_start_that_nobody_has_heard_of_gives_way_to_the_one_in_use(sites):
    proposed(sites, approvers=("north", "east", "west"))
    members, own = require_founded(sites.home("north")).addresses, sites.address("south")
    start_at(sites, "south", 5)  # and its node stops
    in_use = start_at(sites, "north", 9)
    north, south, east = exchanges(sites, NAMES[:3], [])
    for _ in range(3):
        north.look(members), east.look(members)
    assert north.is_shared(sites.record("north", "visits"), members[0], members)
    for node in (south, north, east, south):
        node.look(members)
    for _ in range(2):
        record = sites.record("south", "visits")
        if record.start.author(record.proposal) == own:
            assert not south.is_shared(record, own, members)
    assert {sites.record(name, "visits").federation.contract for name in NAMES[:3]} == {in_use}


@pytest.mark.slow_after_first
@pytest.mark.parametrize("blocks", [(7, 5, 6), (5, 6, 7), (5, 7, 6), (6, 5, 7), (6, 7, 5), (7, 6, 5)])
def test_three_starts_that_nobody_else_holds_become_the_oldest_and_nobody_is_told_to_leave(sites, blocks):
    proposed(sites, approvers=("north", "east", "west"))
    names, members, refused = NAMES[:3], require_founded(sites.home("north")).addresses, []
    oldest = min(start_at(sites, name, block) for name, block in zip(names, blocks, strict=True))
    nodes = exchanges(sites, names, refused)
    for node in nodes * 2:
        node.look(members)
    for name, own, node in [*zip(names, members, nodes, strict=False)] * 2:
        record = sites.record(name, "visits")
        if record.start.author(record.proposal) == own:
            node.is_shared(record, own, members)
        node.look(members)
    assert {sites.record(name, "visits").federation.contract for name in names} == {oldest}
    assert not refused


def test_documents_that_several_members_list_are_fetched_once(sites, monkeypatch):
    record = proposed(sites, approvers=("north", "east"))
    answer_study(sites.home("west"), "visits", Stance.DECLINE)
    members, asked, request = record.proposal.invited, [], InProcessTransport.request

    def counted(transport, peer, protocol, data, sender):
        asked.append(sender)
        return request(transport, peer, protocol, data, sender)

    monkeypatch.setattr(InProcessTransport, "request", counted)
    nodes = exchanges(sites, NAMES, [])
    seen = [[node.look(members) for node in nodes] for _ in range(4)][-1]
    assert {len(one.answers) for (one,) in seen} == {4}
    assert [asked.count(index) for index, name in enumerate(NAMES) if name != "west"] == [1] * (
        len(NAMES) - 1
    )
