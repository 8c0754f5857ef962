"""Who has a say in the robust centre, and what distance from it leaves of an update's weight."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest

from ledgerfed.consensus import decide
from ledgerfed.consensus.aggregation.information import ExactInformation, pool, solve
from ledgerfed.errors import InvalidValueError, RoundAbortedError
from ledgerfed.protocol.manifest import Reason
from ledgerfed.protocol.rule import Aggregation
from ledgerfed.protocol.score import ONE

AWAY = (-0.3, 0.1, 0.9)


def weights(outcome):
    return [verdict.weight for verdict in outcome.verdicts]


def theta(outcome):
    model = outcome.model.theta
    return np.array(model.values) / 2.0**model.scale


def wide(scene):
    """The scene without a limit on distances, so that only the rule stands between a liar and the model."""
    return replace(
        scene, config=replace(scene.config, gates=replace(scene.config.gates, outlier_factor=1 << 40))
    )


@pytest.fixture
def misled(scene, disguised):
    """A round in which two of eight agree on another truth."""
    attacked = wide(scene)
    for index in (6, 7):
        attacked = attacked.send(index, disguised(scene.update(index), AWAY, noise=0.5, seed=index))
    return attacked


@pytest.mark.threat("N10")
def test_n10_two_that_agree_on_another_truth_do_not_move_the_model_far(scene, misled):
    outcome = misled.outcome()
    assert np.abs(theta(outcome) - theta(wide(scene).outcome())).max() < 0.2
    assert max(weights(outcome)[6:]) <= max(weights(outcome)[:6])


@pytest.mark.threat("N10")
def test_n10_a_plain_sum_follows_them(scene, misled):
    """So that the test above says something."""
    sums = []
    for sent in (scene, misled):
        updates = [(ExactInformation(sent.update(index)), ONE) for index in range(8)]
        sums.append(np.array(solve(pool(updates, scene.given().prior, 3), 40).values) / 2.0**40)
    assert np.abs(sums[1] - sums[0]).max() > 0.15


def test_a_round_by_an_unknown_rule_aborts_and_is_never_decided_by_another(scene):
    unknown = {Aggregation("vote"): "not by 'vote'", Aggregation("median"): "not by 'median'"}
    for by, said in (unknown | {Aggregation(mixing=True): "name another rule to mix"}).items():
        with pytest.raises(RoundAbortedError, match=said):
            replace(scene, config=replace(scene.config, aggregation=by)).outcome()


def test_a_federation_that_was_founded_with_krum_gives_one_update_all_weight(scene):
    outcome = replace(scene, config=replace(scene.config, aggregation=Aggregation("krum"))).outcome()
    assert sum(verdict.weight > 0 for verdict in outcome.verdicts) == 1


def test_a_round_that_needs_too_few_for_its_hostile_updates_is_refused_with_the_configuration(scene):
    with pytest.raises(InvalidValueError, match="needs at least 5, min_updates is 4"):
        replace(scene.config, aggregation=Aggregation(hostile=2), min_updates=4)


def test_too_few_updates_abort_the_round_and_are_never_averaged_instead(scene):
    few = replace(scene, config=replace(scene.config, min_updates=7))
    with pytest.raises(RoundAbortedError, match="6 updates are good enough to count, 7 are needed"):
        replace(few, shut=frozenset({0, 1})).outcome()


@pytest.mark.threat("N13")
def test_n13_newcomers_have_no_say_in_the_centre(scene, disguised):
    """Five of eight have earned nothing yet and agree on another truth; counted, they would be a majority."""
    newcomer = replace(scene.reputations[0], trainer=replace(scene.reputations[0].trainer, a=0, b=0))
    reputations = tuple(r if i < 3 else newcomer for i, r in enumerate(scene.reputations))
    swamped = replace(scene, reputations=reputations)
    for index in range(3, 8):
        swamped = swamped.send(index, disguised(scene.update(index), AWAY, noise=0.5, seed=index))
    outcome = swamped.outcome()
    assert [v.reason for v in outcome.verdicts[:3]] == [Reason.ADMITTED] * 3
    assert not any(weights(outcome)[3:])
    assert np.abs(theta(outcome) - (0.5, 0.2, 0.1)).max() < 0.3


@pytest.mark.threat("N16")
def test_n16_what_newcomers_claim_does_not_set_the_caps(scene):
    """Five newcomers claim a tenth of everybody's rows, so that the honest three would be cut down to it."""
    newcomer = replace(scene.reputations[0], trainer=replace(scene.reputations[0].trainer, a=0, b=0))
    reputations = tuple(r if i < 3 else newcomer for i, r in enumerate(scene.reputations))
    among = replace(scene, reputations=reputations)
    alone = replace(among, shut=frozenset(range(3, 8)))
    lowered = among
    for index in range(3, 8):
        lowered = lowered.send(index, replace(scene.update(index), n_samples=12))
    assert weights(lowered.outcome())[:3] == weights(alone.outcome())[:3]


@pytest.mark.threat("V6")
def test_v6_the_order_of_the_evidence_changes_no_bit(scene):
    given = scene.given()
    shuffled = replace(given, payloads=dict(reversed(given.payloads.items())))
    assert decide(shuffled).manifest().hash() == decide(given).manifest().hash()


def test_how_a_federation_weighs_is_written_exactly():
    with pytest.raises(InvalidValueError, match="mixing true or false"):
        Aggregation(hostile=1, mixing=1)
    with pytest.raises(InvalidValueError, match="missing keys"):
        Aggregation.from_document({"rule": "redescending", "hostile": 1})


def test_a_federation_that_lost_its_voters_finds_them_again(scene):
    """An aborted round changes no reputation, so without this whoever fell below a quarter stayed there."""
    lost = replace(scene.reputations[0], trainer=replace(scene.reputations[0].trainer, a=0, b=5 * ONE))
    reputations = tuple(r if i < 4 else lost for i, r in enumerate(scene.reputations))
    outcome = replace(scene, reputations=reputations).outcome()
    found = weights(outcome)
    assert max(found[4:]) <= min(found[:4]) // 2
    assert all(outcome.reputations[i].trainer.value > lost.trainer.value for i in range(4, 8))


def test_members_who_could_never_have_a_say_are_refused_with_the_configuration(scene):
    newcomer = replace(scene.reputations[0], trainer=replace(scene.reputations[0].trainer, a=0, b=0))
    with pytest.raises(InvalidValueError, match="have no influence"):
        replace(scene.config, genesis_reputation=newcomer)
