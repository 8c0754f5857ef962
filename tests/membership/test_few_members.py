"""Two or three members: their configuration, how a federation shrinks and grows, and what they are told."""

from dataclasses import replace
from itertools import pairwise

import pytest
from support.federations.founding_settings import DECISIONS
from support.histories.risk_walk import risk_basis

from ledgerfed.errors import InvalidValueError
from ledgerfed.ledger.keys import demo_key
from ledgerfed.membership.epochs import require_holders, with_new_key, with_newcomer, without_place
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.membership.owner_limits import needs_quorum
from ledgerfed.membership.secure_settings import SecureSettings
from ledgerfed.membership.terms import MemberTerms, weakened
from ledgerfed.node.runtime.health.weak_points import Dependencies, weak_points
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.noise import Noise
from ledgerfed.protocol.noise_budget import budget_of, honest_members
from ledgerfed.protocol.quorum import corroborated
from ledgerfed.protocol.small_federation import caveats, planned_caveats
from ledgerfed.protocol.versions import RULES
from ledgerfed.tasks.risk.defaults import risk_configuration
from ledgerfed.tasks.risk.noise_defaults import with_noise
from ledgerfed.transport import Peer

HIDDEN = replace(DECISIONS, privacy=SecureSettings())


def peer(index):
    return Peer(demo_key(3, index).address, name=f"site{index}")


def founded(members, decisions=DECISIONS):
    config = replace(decisions, members=members).configuration(members, 1.0)
    peers = tuple(map(peer, range(members)))
    return FederationFile(Federation(31337, b"\x07" * 20), 3, b"\x01" * 32, config, peers)


def weaker(before, after):
    return weakened(MemberTerms.of(before.config), MemberTerms.of(after.config))


@pytest.mark.parametrize(
    ("members", "decisions", "updates"),
    [(2, DECISIONS, 2), (3, DECISIONS, 2), (2, HIDDEN, 2), (3, HIDDEN, 3)],
)
def test_all_must_sign_and_a_secure_sum_has_all_members(members, decisions, updates):
    config = founded(members, decisions).config
    assert (config.quorum, config.min_updates, config.document()["rules"]) == (
        members,
        updates,
        RULES.version,
    )
    assert FederationConfig.from_bytes(config.to_bytes()) == config


@pytest.mark.parametrize("decisions", [DECISIONS, HIDDEN], ids=["open", "hidden"])
def test_a_federation_from_before_rules_7_shrinks_to_two_and_grows_back_to_its_thresholds(decisions):
    files = [founded(4, replace(decisions, rules=None))]
    assert files[0].config.rules is None
    for index in (1, 3):
        files.append(without_place(files[-1], index))
    for index in (4, 5):
        files.append(with_newcomer(files[-1], peer(index)))
    for before, after in pairwise(files):
        before.config.require_successor(after.config)
    assert [len(file.config.committee) for file in files] == [4, 3, 2, 3, 4]
    count = 1 if decisions.privacy is None else 2  # the second is on sums
    assert [len(caveats(file.config)) for file in files] == [0, count, count, count, 0]
    assert (files[-1].config.min_updates, files[-1].config.rules) == (3, 7)
    with pytest.raises(InvalidValueError, match="an epoch cannot change rules"):
        files[0].config.require_successor(files[-1].config)
    files[0].config.require_successor(files[-1].config, was_small=True)
    with pytest.raises(InvalidValueError, match="an epoch cannot change rules"):
        files[-1].config.require_successor(files[0].config)


def test_only_the_step_to_a_pair_needs_each_members_consent():
    four = founded(4, HIDDEN)
    three = without_place(four, 3)
    pair = without_place(three, 2)
    assert weaker(four, three) == weaker(three, four) == weaker(pair, three) == ()
    assert [line.split(" falls ")[1] for line in weaker(three, pair)] == ["from 3 to 2", "from 2 to 1"]


def test_larger_sums_that_members_accepted_do_not_fall_unnoticed():
    four = founded(4, replace(DECISIONS, privacy=SecureSettings(min_members=4)))
    [line] = weaker(four, without_place(four, 3))
    assert line.endswith("(min_members) falls from 4 to 3")


def test_the_owner_of_three_may_replace_a_lost_key_without_the_quorum_that_is_lost_with_it():
    three = founded(3, HIDDEN)
    assert not needs_quorum(three, with_new_key(three, 2, peer(9)))
    assert not needs_quorum(three, without_place(three, 2))
    assert needs_quorum(three, with_newcomer(three, peer(9)))
    four = founded(4, HIDDEN)
    assert needs_quorum(four, without_place(four, 2))


def test_no_setting_or_proposal_gives_few_holders_a_smaller_sum_than_of_all_members():
    three = founded(3, HIDDEN)
    with pytest.raises(InvalidValueError, match="with 3 holders, secure aggregation needs 3 updates"):
        replace(three.config, min_updates=2)
    with pytest.raises(InvalidValueError, match="a smaller one names rules 7"):
        replace(three.config, rules=None)
    with pytest.raises(InvalidValueError, match="it has 2 holders, and 3 members need 3"):
        require_holders(replace(three, configuration=replace(three.config, committee=(0, 1), min_updates=2)))
    with pytest.raises(InvalidValueError, match="holders is 3, and 5 members need 4"):
        replace(DECISIONS, members=5, privacy=SecureSettings(holders=3))
    with pytest.raises(InvalidValueError, match="min_members is from 3 to 3, got 2"):
        replace(DECISIONS, members=3, privacy=SecureSettings(min_members=2))


@pytest.mark.parametrize("members", [2, 3, 4])
def test_the_others_noise_gives_epsilon_against_a_member_that_subtracts_its_own(members):
    noise = Noise("1", "0.00001", 1 << 20)
    config = with_noise(risk_configuration("r", risk_basis(), members), noise, members)
    each = noise.member_scale(honest_members(config))
    assert (config.min_updates - 1) * each**2 >= noise.scale**2
    assert f"at most 1 of the {config.min_updates} " in budget_of(config).promise
    assert caveats(config) == planned_caveats(members, has_noise=True)


def test_of_three_members_one_word_is_not_enough_and_larger_committees_keep_f_plus_one():
    assert [corroborated(range(seats)).needed for seats in range(1, 8)] == [1, 1, 2, 2, 2, 2, 3]


def test_an_invitee_hears_the_present_number_of_members_only_where_it_is_or_was_small():
    for planned, now, told in ((2, 5, 5), (5, 3, 3), (4, 6, 4)):
        assert replace(DECISIONS, members=planned).in_force(founded(now).config, now).members == told


def test_the_weak_points_say_it_and_promise_no_move_of_the_chain_without_its_host():
    layout = Dependencies(
        chain_host="site0",
        endpoints=1,
        dialled=("site0", "site1"),
        standing=None,
        owner=None,
        away=frozenset(),
        backup_age=1.0,
        is_private=True,
        free_bytes=10**10,
        caveats=caveats(founded(2, HIDDEN).config),
    )
    host, few, _ = weak_points(layout, str)
    assert "without its backup, the federation ends" in host.remedy
    assert few.what.startswith("No fault is tolerated: both members")
    assert few.what.endswith("each can work out the other's update.")
