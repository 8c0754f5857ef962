"""A member can leave with one command, and the others have rules under which they can go on."""

from dataclasses import replace

import pytest
from support.federations.founding_settings import DECISIONS

from ledgerfed.errors import ConflictError, NotFoundError
from ledgerfed.ledger.keys import demo_key
from ledgerfed.membership.epochs import with_newcomer, without_member
from ledgerfed.membership.federation_file import FederationFile, own_index
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.federation import Federation
from ledgerfed.transport import Peer

NAMES = ("dell", "alm", "brook", "cairn", "elm", "fir")


def founded(members: int) -> FederationFile:
    peers = tuple(Peer(demo_key(3, i).address, None, NAMES[i]) for i in range(members))
    config = DECISIONS.configuration(members, 1.0)
    return FederationFile(Federation(31337, b"\x07" * 20), 3, b"\x01" * 32, config, peers)


def test_the_others_form_the_committee_and_may_be_the_next_epoch():
    file = founded(5)
    after = without_member(file, [peer.address for peer in file.members], "brook")
    assert after.config.committee == (0, 1, 3, 4)
    assert after.members[2] == Peer(VACANT, name="brook")
    file.config.require_successor(after.config)


def test_who_left_before_stays_away():
    file = founded(6)
    present = [VACANT if peer.name == "alm" else peer.address for peer in file.members]
    after = without_member(file, present, "brook")
    assert [peer.address == VACANT for peer in after.members] == [False, True, True, False, False, False]
    with pytest.raises(NotFoundError, match=r"no member is called 'alm'; there are dell, brook"):
        without_member(file, present, "alm")


def test_who_has_left_is_told_so_by_name():
    file = founded(5)
    present = [VACANT if peer.name == "alm" else peer.address for peer in file.members]
    with pytest.raises(NotFoundError, match="'alm' has left the federation"):
        own_index(present, file, file.members[1].address)


def test_nobody_leaves_the_others_too_few_for_a_round():
    file = founded(2)
    with pytest.raises(ConflictError, match="one member would be left"):
        without_member(file, [peer.address for peer in file.members], "alm")


def test_a_member_leaves_although_the_file_lacks_a_late_joiner():
    file, late = founded(4), demo_key(3, 4).address
    after = without_member(file, [*file.addresses, late], "alm")
    assert (after.config.committee, after.members[4]) == ((0, 2, 3, 4), Peer(late))


def test_late_joiners_get_seats_and_the_thresholds_of_a_new_federation_of_their_number():
    file = founded(4)
    for size in range(5, 16):
        file = with_newcomer(file, Peer(demo_key(3, size).address, name=f"n{size}"))
        assert file.config == replace(DECISIONS.configuration(size, 1.0), depth=file.config.depth)
    assert len(file.config.committee) == 13


def test_a_committee_and_gates_that_were_picked_by_hand_stay_when_a_member_joins():
    file, late = founded(5), Peer(demo_key(3, 5).address, name="fir")
    picked = replace(file, configuration=replace(file.config, committee=(0, 2, 3, 4)))
    assert with_newcomer(picked, late).config == picked.config
    gates = replace(file.config.gates, twin_distance=7)
    after = with_newcomer(replace(file, configuration=replace(file.config, gates=gates)), late).config
    assert (after.gates, len(after.committee)) == (gates, 6)


def test_a_newcomer_needs_a_name_and_a_key_of_its_own():
    file = founded(4)
    with pytest.raises(ConflictError, match="a member is called 'alm' already"):
        with_newcomer(file, Peer(demo_key(3, 4).address, name="alm"))
    with pytest.raises(ConflictError, match="elm asks with the key of alm"):
        with_newcomer(file, Peer(file.addresses[1], name="elm"))
