"""A member's size is public from its request to join, and no epoch adds rows to a sum."""

from dataclasses import replace

import pytest
from support.federations.founding_settings import DECISIONS

from ledgerfed.errors import ConfigurationError, ConflictError
from ledgerfed.ledger.keys import demo_key
from ledgerfed.membership.consent import Offer
from ledgerfed.membership.declared_sizes import FixedSize, founding_roster, require_as_stated
from ledgerfed.membership.epochs import resized, with_new_key, with_newcomer, without_place
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.membership.invitation import node_document, read_node
from ledgerfed.membership.invitees import Invitee
from ledgerfed.membership.secure_settings import SecureSettings, promises, require_as_shown
from ledgerfed.membership.terms import MemberTerms, weakened
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.totals import DeclaredSize
from ledgerfed.tasks.statistics.plans.planning import make_plan
from ledgerfed.tasks.statistics.settings import StatisticsSettings
from ledgerfed.transport import Peer

both_modes = pytest.mark.parametrize("hidden", [True, False])


def peer(index: int, stake: DeclaredSize | None = None) -> Peer:
    return Peer(demo_key(3, index).address, name=f"site{index}", stake=stake)


def planned(members: int, hidden: bool = True, min_cell: int = 5):
    plan = make_plan([{"kind": "describe", "columns": ["x"]}], {"x": {"range": [0, 9]}}, min_cell=min_cell)
    privacy = SecureSettings() if hidden else None
    return StatisticsSettings(name="s", members=members, privacy=privacy, plan=plan).configuration(members, 1)


def founded(members: int, hidden: bool = True) -> FederationFile:
    asking = [peer(index, DeclaredSize(4 << index, index == 1)) for index in range(members)]
    config = founding_roster(planned(members, hidden), asking)
    peers = tuple(map(peer, range(members)))
    return FederationFile(Federation(31337, b"\x07" * 20), 3, b"\x01" * 32, config, peers)


def test_a_stake_travels_with_the_request_and_other_requests_keep_their_keys():
    asking = replace(peer(0, DeclaredSize(64, True)), name=None)
    assert read_node(node_document(asking)) == asking
    assert node_document(peer(0)).keys() == {"address", "url", "tls"}
    assert Peer.from_document(peer(0).document()) == peer(0)


def test_an_approval_holds_for_the_size_that_was_shown():
    approved = Invitee(b"s", peer(1, DeclaredSize(64)), approved=True)
    assert approved.with_node(peer(1, DeclaredSize(64))) == approved.with_node(peer(1)) == approved
    assert not approved.with_node(peer(1, DeclaredSize(128))).approved
    assert not approved.with_node(peer(1, DeclaredSize(64, True))).approved


def test_nobody_is_founded_with_a_placeholder():
    with pytest.raises(ConfigurationError, match="site3 has asked to join without a size"):
        founding_roster(planned(4), [*(peer(index, DeclaredSize(8)) for index in range(3)), peer(3)])
    other = DECISIONS.configuration(4, 1.0)
    assert founding_roster(other, [*map(peer, range(4))]) == other


@both_modes
def test_later_members_get_size_0_whatever_they_state_and_no_more_faults_than_a_sum_bears(hidden):
    file = first = founded(4, hidden)
    for index in range(4, 9):
        before, file = file, with_newcomer(file, peer(index, DeclaredSize(1024)))
        before.config.require_successor(file.config)
        assert file.config == resized(before.config, file.addresses)  # as a node derives it from the chain
    assert file.config.roster == (*first.config.roster, *[DeclaredSize(0)] * 5)
    assert (file.config.min_updates, file.config.committee) == (4, (0, 1, 2, 3, 4, 5))
    assert {member.stake for member in file.members} == {None}


@both_modes
def test_a_leaver_loses_its_size_keeps_its_word_on_a_restart_and_needs_no_spare(hidden):
    file = founded(5, hidden)
    after = without_place(file, 1)
    file.config.require_successor(after.config)
    assert after.config.roster[1] == DeclaredSize(0, allows_restart=True)
    assert (after.config.min_updates, after.config.committee) == (4, (0, 2, 3, 4))
    three = without_place(after, 2).config
    assert (three.min_updates, three.committee) == (3, (0, 3, 4))


def test_members_without_rows_fill_the_committee_and_no_sum():
    file = with_newcomer(with_newcomer(founded(4), peer(4)), peer(5))
    file = without_place(file, 1)
    pair = without_place(file, 2)
    assert (pair.config.summands, pair.config.committee) == ((0, 3), (0, 3, 4))
    with pytest.raises(ConflictError, match="one member with rows would be left, and a sum needs 2"):
        without_place(pair, 3)
    assert without_place(file, 5).config.min_updates == 3


def test_an_invitee_hears_its_stake_once_the_roster_is_fixed_and_a_new_key_keeps_it():
    file = founded(4)
    assert FixedSize.of(None, "site2") is None
    assert FixedSize.of(file, "late") == FixedSize(file.config, DeclaredSize(0))
    renewed = with_new_key(file, 2, peer(9, DeclaredSize(1024)))
    assert FixedSize.of(renewed, "site2") == FixedSize(file.config, DeclaredSize(16))


@pytest.mark.parametrize("found", [DeclaredSize(32), DeclaredSize(64, allows_restart=True)])
def test_a_partner_refuses_a_roster_with_another_stake_than_its_own(found):
    with pytest.raises(ConfigurationError, match=r"and you stated the size 64\. Nothing was sent"):
        require_as_stated(DeclaredSize(64), found, "s")


@both_modes
def test_a_partner_refuses_another_plan_than_it_was_shown_whatever_the_roster(hidden):
    require_as_shown(planned(4, hidden), founded(4, hidden).config)
    with pytest.raises(ConfigurationError, match="founded with another plan than its inviter showed"):
        require_as_shown(planned(4, hidden, min_cell=10), founded(4, hidden).config)


def test_the_controls_of_a_plan_are_terms_and_other_terms_keep_their_bytes():
    strict, lax = (MemberTerms.of(planned(4, min_cell=least)) for least in (10, 5))
    assert MemberTerms.from_document(strict.document()) == strict
    assert weakened(strict, lax) == ("the least count in a cell of a table (min_cell) falls from 10 to 5",)
    other = MemberTerms(min_series=3)
    assert not other.document().keys() & {"min_cell", "rows_per_column"}
    assert MemberTerms.from_document(other.document()) == other
    assert Offer(1, True, (), other).id == "8ae478f45c7659f2"


def test_the_promises_name_sizes_and_totals_or_that_all_figures_are_public():
    assert "each member's size, and totals over all 5 members" in next(promises(founded(5).config))
    assert "every site's own figures are public" in " ".join(promises(founded(5, hidden=False).config))
