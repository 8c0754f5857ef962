"""Which endpoints are sound, whatever a minority shows."""

from random import Random

import pytest

from ledgerfed.membership.besu import extra_data
from ledgerfed.node.runtime.chain.validators.heads import (
    Head,
    judge,
    listed_validators,
    reference_of,
    validators_of,
)
from ledgerfed.protocol.quorum import faults_among
from ledgerfed.store.validator_sight import Health

TRUE = "0xtrue"


def addresses(count):
    return [bytes([number + 1]) * 20 for number in range(count)]


def at(number, earlier_hash=TRUE, validators=()):
    return Head(number, 1_000_000 + 2 * number, earlier_hash, frozenset(validators))


@pytest.mark.parametrize("seed", range(200))
def test_a_minority_makes_no_honest_endpoint_unsound_and_passes_only_with_the_true_chain(seed):
    rng = Random(seed)
    members = addresses(rng.randint(4, 13))
    liars = rng.sample(members, rng.randint(1, faults_among(len(members))))
    heads = {member: at(1000 + rng.randint(0, 2), validators=members) for member in members}
    false_height, false_hash = rng.choice([0, 990, 1001, 1010, 1 << 60]), rng.choice([TRUE, "0xfalse", None])
    for liar in liars:
        heads[liar] = at(false_height, false_hash, validators=[liar])
        if rng.random() < 0.2:
            del heads[liar]

    verdicts = judge(heads, len(members))

    assert 1000 <= reference_of(heads).number <= 1002
    assert all(verdicts[member] is Health.SOUND for member in members if member not in liars)
    for liar in heads.keys() & liars:
        assert (verdicts[liar] is Health.SOUND) == ((false_height, false_hash) == (1001, TRUE))
    sound = {member: head for member, head in heads.items() if verdicts[member] is Health.SOUND}
    assert validators_of(sound) == {*members}


def test_the_only_validator_that_was_not_away_is_not_left_for_two_that_catch_up():
    stayed, first, second = addresses(3)
    verdicts = judge({stayed: at(1000), first: at(900), second: at(901)}, seats=4)
    assert verdicts[stayed] is Health.SOUND


def test_one_other_member_cannot_draw_a_node_away_from_its_own_validator():
    own, other, third = addresses(3)
    assert judge({own: at(990), other: at(1 << 40)}, 4)[own] is Health.SOUND
    assert judge({own: at(990), other: at(1000), third: at(1000)}, 4)[own] is Health.BEHIND


def test_on_a_fast_chain_a_few_blocks_are_no_lag():
    own, other, third = addresses(3)
    assert judge({own: Head(990, 50), other: Head(1000, 52), third: Head(1000, 52)}, 4)[own] is Health.SOUND
    assert judge({}, 4) == {}


def test_validators_are_read_from_the_newest_block_of_qbft_and_the_first_of_clique():
    founders, now = addresses(4), addresses(5)
    assert listed_validators(extra_data(now), extra_data(founders)) == {*now}
    assert listed_validators(bytes(97), bytes(32) + b"".join(founders) + bytes(65)) == {*founders}


@pytest.mark.parametrize(
    "extra", [b"", b"geth go1.24 linux", b"\xc2\x01\xc0", b"\xc3\x01\xc1\x02", bytes(99)]
)
def test_another_chain_lists_no_validators(extra):
    assert listed_validators(extra, extra) == frozenset()
