"""In a committee of two or three, one member's word lowers neither another's weight nor its reputation."""

from dataclasses import replace

import pytest

from ledgerfed.errors import RoundAbortedError
from ledgerfed.protocol.manifest import Reason
from ledgerfed.protocol.score import GATED, ONE


@pytest.fixture(scope="module")
def few(scene_of):
    def of(members, rules=7):
        scene = scene_of(nodes=members, committee=members, depth=2)
        return replace(scene, config=replace(scene.config, min_updates=2, rules=rules))

    return of


def standing(scene):
    outcome = scene.outcome()
    return [(verdict.reason, verdict.weight) for verdict in outcome.verdicts], outcome.reputations


def test_one_of_three_slanders_in_vain_and_two_refuse_an_update(few):
    three = few(3)
    assert standing(replace(three, scores={(2, 0): -ONE})) == standing(three)
    refused = replace(three, scores={(1, 0): -ONE, (2, 0): -ONE}).outcome()
    assert refused.verdicts[0].reason is Reason.LOW_SCORE


def test_a_committee_of_three_under_earlier_rules_decides_as_it_did(few):
    earlier = replace(few(3, rules=None), scores={(2, 0): -ONE}, silent=frozenset({1}))
    assert earlier.outcome().verdicts[0].reason is Reason.LOW_SCORE


@pytest.mark.parametrize("members", [2, 3])
def test_a_proposer_cannot_leave_out_the_scores_of_another(few, members):
    with pytest.raises(RoundAbortedError, match=f"{members - 1} score reveals, {members} are needed"):
        replace(few(members), silent=frozenset({1})).outcome()


def test_one_of_a_pair_can_stop_a_round_and_cannot_take_the_others_weight(few):
    pair = few(2)
    pair = replace(pair, reputations=(pair.reputations[0], pair.outcome().reputations[1]))
    assert standing(replace(pair, scores={(1, 0): -ONE // 9}))[0] == standing(pair)[0]
    assert standing(replace(pair, scores={(1, 0): GATED}))[0] == standing(pair)[0]
    with pytest.raises(RoundAbortedError, match="1 updates are good enough to count, 2 are needed"):
        replace(pair, scores={(1, 0): -ONE}).outcome()


def test_an_unlike_pair_is_admitted_whole_where_earlier_rules_kept_one_of_the_two(few, trained):
    def unlike(scene):
        return scene.send(1, trained(1, scene.base, truth=(-0.5, 0.2, 0.1)))

    assert standing(unlike(few(2)))[0] == [(Reason.ADMITTED, ONE)] * 2
    with pytest.raises(RoundAbortedError):
        unlike(few(2, rules=None)).outcome()
