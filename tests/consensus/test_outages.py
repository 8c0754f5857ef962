"""An outage costs no reputation under rules 10, and repeated misses lose influence (threats N6, V3)."""

from __future__ import annotations

from dataclasses import replace

import pytest
from support.risk.risk_sites import cohorts, sites

from ledgerfed.consensus import decide
from ledgerfed.consensus.reputation import influence
from ledgerfed.consensus.scores import scorer_weight
from ledgerfed.membership.defaults import EARNED
from ledgerfed.node.simulation.dry_run import TaskRun
from ledgerfed.protocol.manifest import Reason
from ledgerfed.protocol.reputation import NEWCOMER, Evidence, Reputation
from ledgerfed.protocol.score import NOT_HELD, ONE
from ledgerfed.tasks.risk.defaults import risk_configuration
from ledgerfed.tasks.risk.model.task import RiskTask

SITE = 3
FOUNDER = Reputation(EARNED, EARNED)
LONG_STANDING = Reputation(Evidence(16 * ONE, 0), Evidence(16 * ONE, 0))
RISING = Reputation(Evidence(4 * ONE, 0), Evidence(4 * ONE, 0))
EVERY_STANDING = pytest.mark.parametrize("first", [FOUNDER, LONG_STANDING, RISING, NEWCOMER])


def play(scene, story, first=FOUNDER, rules=10):
    """Return the last manifest after a round for each letter.

    The site is good (g), absent (a), or misses both deadlines (m). Or its update reaches only two validators
    (t), or it gets one (o) or none (n) of the other updates.
    """
    site, others = frozenset({SITE}), range(SITE)
    changes = {
        "g": {},
        "a": {"payloads": {index: scene.payloads[index] for index in others}, "absent": site},
        "m": {"shut": site, "silent": site},
        "t": {"scores": {(0, SITE): NOT_HELD}, "absent": site},
        "o": {"scores": {(SITE, index): NOT_HELD for index in others[1:]}},
        "n": {"scores": {(SITE, index): NOT_HELD for index in others}},
    }
    scene = replace(scene, config=replace(scene.config, rules=rules))
    rounds = {letter: replace(scene, **changes[letter]).given() for letter in set(story)}
    last, reputations = None, (FOUNDER,) * SITE + (first,)
    for letter in story:
        last = decide(replace(rounds[letter], reputations=reputations, last=last)).manifest()
        reputations = last.reputations
    return last


@EVERY_STANDING
@pytest.mark.parametrize("story", ["m", "t", "a", "m" + "a" * 20])
def test_an_outage_of_any_length_leaves_both_reputations_and_brings_no_quarantine(small, story, first):
    assert play(small, story, first).reputations[SITE] == first


@EVERY_STANDING
@pytest.mark.parametrize("story", ["o", "nnnn", "omaao"])
def test_a_validator_that_lacks_updates_loses_at_most_two_hundredths(small, story, first):
    assert first.validator.value - play(small, story, first).reputations[SITE].validator.value <= ONE // 50


def test_a_validator_of_newton_steps_is_not_charged_for_scores_from_fewer_updates():
    basis, members = cohorts(*sites(4))
    config = replace(risk_configuration("test", basis, 4), rules=10)  # these also cut alike members
    run = TaskRun(config, [RiskTask(cohort, basis) for cohort in members])
    honest_scores = run.scores
    run.scores = lambda index, given, held: honest_scores(
        index, given, held - {1, 2} if index == SITE else held
    )
    outcome = run.play()
    assert outcome.scorers[SITE].deviation > 0
    assert outcome.reputations[SITE].validator == EARNED
    assert outcome.reputations[0].validator.value > EARNED.value


def test_an_update_that_reaches_too_few_scorers_is_a_miss(small):
    verdict = play(small, "t").verdicts[SITE]
    assert (verdict.reason, dict(verdict.measures)["probation"]) == (Reason.UNSCORED, 8)


def test_a_second_miss_costs_a_quarter_of_the_penalty_however_long_the_absence_between(small):
    last = play(small, "m" + "a" * 10 + "m", LONG_STANDING)
    assert last.reputations[SITE] == Reputation(Evidence(15 * ONE, ONE), Evidence(15 * ONE, ONE))
    assert last.verdicts[SITE].measures == (("probation", 16), ("validator_probation", 16))


@pytest.mark.parametrize(("good", "is_free"), [(7, False), (8, True)])
def test_eight_good_rounds_end_the_probation(small, good, is_free):
    before, after = (play(small, "m" + "g" * good + end).reputations[SITE] for end in ("", "m"))
    assert (before.trainer == after.trainer, before.validator == after.validator) == (is_free, is_free)


@pytest.mark.threat("N6", "V3")
@pytest.mark.parametrize("first", [FOUNDER, LONG_STANDING])
@pytest.mark.parametrize("story", ["m" * 10, "aam" * 10, "gm" * 15, "ggm" * 25], ids=lambda story: story[:3])
def test_repeated_misses_lose_all_influence_and_voice(small, story, first):
    reputation = play(small, story, first).reputations[SITE]
    assert (influence(reputation), scorer_weight(reputation)) == (0, 0)


def test_rules_9_charge_the_first_miss_in_full_and_say_only_what_is_known(small):
    last = play(small, "m", rules=9)
    verdict = last.verdicts[SITE]
    assert round(last.reputations[SITE].trainer.value / ONE, 2) == 0.45
    assert (verdict.reason.value, verdict.measures) == ("V3:withheld", ())
    assert verdict.reason.words == "committed to an update that did not arrive in time"
