"""A member can leave with one command, and the others have rules under which they can go on."""

import pytest
from support.founding_settings import DECISIONS

from ledgerfed.errors import ConflictError, NotFoundError
from ledgerfed.ledger.keys import demo_key
from ledgerfed.membership.epochs import without_member
from ledgerfed.membership.federation_file import FederationFile, own_index
from ledgerfed.network import Peer
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.federation import Federation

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
    file = founded(4)
    with pytest.raises(ConflictError, match="3 members would be left"):
        without_member(file, [peer.address for peer in file.members], "brook")


def test_nobody_leaves_while_another_one_joins():
    file, joining = founded(4), demo_key(3, 4).address
    with pytest.raises(ConflictError, match="joining just now"):
        without_member(file, [*(peer.address for peer in file.members), joining], "alm")
