"""From rules 10, every stated size is agreed, and only a quorum exempts a member."""

from dataclasses import replace

import pytest
from membership.test_network_sizes import KEYS, founded, peer

from ledgerfed.errors import ConfigurationError, InvalidValueError, NotFoundError
from ledgerfed.membership.declared_sizes import FixedSize, with_sizes
from ledgerfed.membership.epochs import with_new_key, with_newcomer, without_place
from ledgerfed.membership.exemptions import (
    exemptions_in_words,
    require_exemptions_as_shown,
    with_exempt,
    with_named_exemptions,
)
from ledgerfed.membership.motions import Admission, Amendment, NewKey, Removal, is_up_to_owner, label
from ledgerfed.membership.network_sizes import require_sizes_as_shown, sizes_in_force, with_named_sizes
from ledgerfed.membership.vector_plan import NetworkPlan
from ledgerfed.protocol.totals import DeclaredSize

FIVE = founded(600, 100, 100, 100, 100, rules=10)
EXEMPT = with_named_exemptions(FIVE, ["site1"])


def with_plan(file, **settings):
    return replace(file, configuration=NetworkPlan(**settings).applied(file.config))


@pytest.mark.parametrize(("rules", "agreed"), [(9, (0, 100, 0, 100)), (10, (800, 100, 0, 100))])
def test_a_giants_stated_size_is_agreed_from_rules_10(rules, agreed):
    assert founded(800, 100, None, 100, rules=rules).config.training.sizes == agreed


def test_members_see_each_share_who_states_none_and_that_a_giant_is_checked():
    shares, unstated, giant = sizes_in_force(founded(800, 100, None, 100, rules=10))
    assert shares == "site0 800 (80 %); site1 100 (10 %); site3 100 (10 %)"
    assert unstated == "no size is agreed for site2 (--size), so the first claim stands for it"
    assert "checked like any other unless it is exempt" in giant


def test_the_only_member_that_states_a_size_is_not_called_a_giant():
    size, unstated = sizes_in_force(founded(100, None, None, rules=10))
    assert size == "site0 100"
    assert "site1, site2" in unstated


def test_a_later_members_size_is_part_of_its_admission():
    admission = Admission(peer(5, 111))
    assert admission.applied(FIVE).config.training.sizes == (600, 100, 100, 100, 100, 111)
    assert admission.words(FIVE).endswith("(site5 gets the size 111, which is about 10 % of the weight)")
    assert is_up_to_owner(admission, FIVE, KEYS[0])
    assert label(admission) != label(Admission(peer(5, 112)))
    assert "its first claim will stand" in Admission(peer(5)).words(FIVE)
    assert admission.applied(founded(100, 100, 100, rules=9)).config.training.sizes == (100, 100, 100)


def test_a_newcomer_accepts_other_newcomers_but_no_other_size_than_it_stated_or_saw():
    joined = with_newcomer(with_newcomer(FIVE, peer(5, 70)), peer(6, 80))
    require_sizes_as_shown(joined, KEYS[6], stated=DeclaredSize(80), shown=FIVE.config)
    for sizes in ({"site6": 8}, {"site0": 6000}):
        with pytest.raises(ConfigurationError, match="other sizes than were stated or shown"):
            require_sizes_as_shown(
                with_named_sizes(joined, sizes), KEYS[6], stated=DeclaredSize(80), shown=FIVE.config
            )


def test_a_partner_refuses_a_founding_that_drops_all_sizes():
    unbounded = replace(FIVE, configuration=with_sizes(FIVE.config, ()))
    with pytest.raises(ConfigurationError, match="other sizes"):
        require_sizes_as_shown(unbounded, KEYS[1], stated=DeclaredSize(100), shown=None)


@pytest.mark.parametrize(
    ("before", "after", "words"),
    [
        (FIVE, EXEMPT, "wrong labels at that site can ruin the model"),
        (EXEMPT, with_named_exemptions(EXEMPT, [], ["site1"]), "--no-exempt site1: it is checked"),
        (FIVE, replace(FIVE, configuration=with_exempt(FIVE.config, [5])), "--exempt 'member 5'"),
        (FIVE, with_named_sizes(FIVE, {"site1": 101}), "site1 gets the size 101"),
        (FIVE, with_plan(FIVE, scoring_loss="refitted"), "--scoring-loss refitted"),
        (with_plan(FIVE, scoring_loss="refitted"), FIVE, "--scoring-loss plain"),
        (EXEMPT, with_new_key(EXEMPT, 1, peer(6)), "--exempt site1"),
    ],
)
def test_the_owner_alone_changes_no_exemption_size_or_scoring_loss(before, after, words):
    assert not is_up_to_owner(Amendment(0, after), before, KEYS[0])
    assert words in Amendment(0, after).words(before)


def test_a_new_key_keeps_an_exemption_and_who_leaves_loses_it():
    assert with_new_key(EXEMPT, 1, peer(6)).config.training.exempt == (1,)
    assert without_place(EXEMPT, 2).config.training.exempt == (1,)
    assert without_place(EXEMPT, 1).config.training.exempt == ()
    assert is_up_to_owner(Removal(1), EXEMPT, KEYS[0])


def test_only_a_quorum_passes_an_exemption_on_to_a_new_key():
    assert not is_up_to_owner(NewKey(1, peer(6)), EXEMPT, KEYS[0])
    assert "the new key is exempt too" in NewKey(1, peer(6)).words(EXEMPT)
    assert is_up_to_owner(NewKey(2, peer(6)), EXEMPT, KEYS[0])


@pytest.mark.parametrize("members", [2, 3])
def test_the_owner_of_few_members_replaces_a_lost_key_without_its_exemption(members):
    file = with_named_exemptions(founded(*[100] * members, rules=10), ["site0", "site1"])
    motion = NewKey(1, peer(6))
    assert is_up_to_owner(motion, file, KEYS[0])
    assert motion.applied(file).config.training.exempt == (0,)
    assert "its exemption ends" in motion.words(file)
    still_exempt = replace(motion.applied(file), configuration=file.config)
    assert not is_up_to_owner(Amendment(0, still_exempt), file, KEYS[0])


def test_an_invitee_is_shown_exemptions_and_refuses_others():
    unsized = founded(None, None, None, rules=10)
    file = with_named_exemptions(unsized, ["site0"])
    shown = FixedSize.of(file, "late").configuration
    assert next(exemptions_in_words(shown)).startswith("member 0 is exempt: ")
    require_exemptions_as_shown(file, shown)
    with pytest.raises(ConfigurationError, match=r"site0 is exempt.*Nothing was sent"):
        require_exemptions_as_shown(file, unsized.config)


def test_a_wrong_exemption_is_refused_with_a_remedy():
    with pytest.raises(InvalidValueError, match=r"exempt needs rules 10.*rules 9; .*found a new study"):
        with_named_exemptions(founded(100, 100, 100, rules=9), ["site0"])
    with pytest.raises(NotFoundError, match="'nobody'; there are site0"):
        with_named_exemptions(FIVE, [], ["nobody"])
    with pytest.raises(InvalidValueError, match="leave one out"):
        with_named_exemptions(FIVE, ["site0"], ["site0"])


def test_voters_read_a_change_of_the_scoring_loss_and_the_rule_that_suits_it():
    refitted = with_plan(FIVE, scoring_loss="refitted", rule="mean")
    assert "lf.scoring_metrics" in Amendment(0, refitted).words(FIVE)
    plain = with_plan(refitted, scoring_loss="plain")
    assert "the default is --rule centered-clipping" in Amendment(0, plain).words(refitted)
    assert "the default" not in Amendment(0, FIVE).words(refitted)
