"""The rules of a fit by descent: any bounded totals have an outcome, and the test spares honest members."""

from dataclasses import replace
from math import isqrt
from random import Random

import numpy as np
import pytest
from support.histories.second_verifier import second_verifier
from support.histories.sum_walk import of_risks
from support.risk.risk_sites import cohorts, sites

from ledgerfed.consensus.newton import agreement
from ledgerfed.consensus.newton.descent import DESCENT, MOST_CURVATURE, asks_about_columns, standing
from ledgerfed.consensus.newton.gradient_steps import MOST_CASES, Allowance, ridge_of, weight_within
from ledgerfed.consensus.secagg import Terms
from ledgerfed.consensus.secagg.terms import MAX_RADIUS
from ledgerfed.consensus.secure.rules import BatchStart, OpenedTotal
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.hashing import EMPTY, MAX_NUMBER
from ledgerfed.protocol.model import encode_model
from ledgerfed.protocol.privacy import SecureSum
from ledgerfed.protocol.risk.descent import DEEPEST, FINEST_SCALE, Descent, Stage
from ledgerfed.protocol.risk.newton import MAX_DESIGN_EFFECT
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.sums import Sums
from ledgerfed.protocol.versions import NEWEST_RULES, RULES_12
from ledgerfed.tasks.risk.model.likelihood import RiskRows
from ledgerfed.tasks.risk.model.secure.descent_task import agreement_level
from ledgerfed.tasks.risk.model.secure.gradients import NOISE
from ledgerfed.tasks.risk.simulation.federation import RiskFederation
from ledgerfed.tasks.risk.simulation.sums import Hidden

second = second_verifier()
CONFIG = replace(of_risks(SecureSum(batches=1, rows=1, min_cases=1, steps=4)), rules=7)
LEAST = CONFIG.min_updates
INTERCEPTS = {
    "one": {},
    "intervals": {"horizon": "20", "intervals": 3},
    "knots": {"horizon": "20", "intervals": 3, "knots": (1, 4, 9)},
    "both": {"horizon": "20", "intervals": 5, "knots": (1, 4)},
}


def configured(features=3, steps=4, scale=30, rules=7, **changes):
    columns = tuple(replace(CONFIG.risk.columns[0], feature=f"x{k}") for k in range(features))
    basis = replace(CONFIG.risk, columns=columns, **changes)
    privacy = replace(CONFIG.privacy, steps=steps)
    changed = {"privacy": privacy, "theta_scale": scale, "rules": rules}
    return replace(CONFIG, basis=basis.to_bytes(), width=basis.width, **changed)


def first_sum(config):
    return BatchStart.of(config, config.genesis_model(), None)


def after(before, result):
    sums = Sums.from_bytes(Sums(descent=result.descent).to_bytes())
    return replace(before, base=result.model, sums=sums)


def extreme(random, block, style):
    """Return a block's numbers: all alike, all in one place, zeros, or any."""
    most = block.radius // (isqrt(block.size - 1) + 1)
    if style in (-1, 0, 1):
        return [style * most] * block.size
    if style == "any":
        return [random.randint(-most, most) for _ in range(block.size)]
    place = random.randrange(block.size)
    return [random.choice((-1, 1)) * block.radius * (k == place) for k in range(block.size)]


def assert_any_fit_ends_alike_in_both_verifiers(config, random):
    before, told = first_sum(config), second.document(config.to_bytes())
    base = second.before_sum(told, encode_model(before.base), {})
    sizes = [random.choice((1, 7, 100, MOST_CASES, MAX_NUMBER)) for _ in range(7)]
    sizes = random.choice((sizes, sizes[:1] * 7))
    styles, result = None, None
    while result is None or result.fit is None:
        descent, other = standing(before), second.Descent(told, config.hash(), base)
        roster = descent.members or tuple(range(7))
        roster = roster[len(roster) > LEAST and random.random() < 0.2 :]
        choices = {
            Stage.DIRECTIONS: [(1, 20 * ONE, MOST_CURVATURE), (ONE, MAX_DESIGN_EFFECT)],
            Stage.TEST: [(agreement.LOWEST, -12, -5, 0, 9, 16, agreement.HIGHEST)],
            Stage.STEP: [],
            Stage.SKETCH: [],
        }
        if asks_about_columns(before):
            choices[Stage.DIRECTIONS] += [(config.risk.limit, config.risk.limit and 64), (0, 1)]
        votes = {i: tuple(map(random.choice, choices[descent.stage])) for i in roster}
        if styles is None or random.random() < 0.3:
            styles = [random.choice((-1, 0, 1, "any", "one")) for _ in range(7)]
        updates = []
        for i in roster:
            other.check_declared(i, sizes[i], votes[i])
            blocks = Terms(b"", DESCENT.own_blocks(before, i, votes[i]), 4).blocks
            assert [(block.size, block.radius) for block in blocks] == other.blocks(sizes[i])
            if claim := DESCENT.nearness(before, i, votes[i]):
                assert claim.radius == other.claim(i, *votes[i])[2][0][1] <= MAX_RADIUS
            updates.append([x for pair in zip(blocks, styles, strict=False) for x in extreme(random, *pair)])
        total, cases = [*map(sum, zip(*updates, strict=True))], {i: sizes[i] for i in roster}
        points = [bytes([i]) * 33 for i in roster]
        declared = (*cases.values(),), (*votes.values(),), roster, tuple(points)
        result = DESCENT.advance(before, OpenedTotal(tuple(total), len(roster), *declared))
        model, fit, base["descent"] = other.advance(total, cases, votes, points)
        assert second.document(second.canonical(result.descent.document())) == base["descent"]
        assert fit == (result.fit and result.fit.document())
        assert len(result.descent.members) >= LEAST
        before = after(before, result)
    assert model == result.model.hash()


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize("ridge", ["auto", "0", "1e-9", "1e99"])
@pytest.mark.parametrize("intercepts", INTERCEPTS)
def test_extreme_totals_votes_and_sizes_give_provable_bounds_and_a_model(intercepts, ridge):
    random = Random(f"{intercepts} {ridge}")
    for steps, scale in ((1, 30), (3, 0), (8, 30), (32, FINEST_SCALE)):
        for rules in (7, 8, 9, 10):
            changes = {"ridge": ridge, "limit": random.choice((0, 4)), **INTERCEPTS[intercepts]}
            config = configured(random.choice((1, 3, 9)), steps, scale, rules, **changes)
            assert_any_fit_ends_alike_in_both_verifiers(config, random)


@pytest.mark.slow
@pytest.mark.parametrize("intervals", [1, 64])
def test_the_widest_model_is_fitted_from_extreme_totals(intervals):
    config = configured(1024 - intervals, steps=2, rules=8, horizon="64", intervals=intervals)
    assert_any_fit_ends_alike_in_both_verifiers(config, Random(intervals))


@pytest.mark.parametrize("features", [1, 960])
def test_the_largest_member_with_the_most_intervals_can_prove_its_bounds(features):
    basis = configured(features, horizon="64", intervals=64).risk
    descent = Descent(1, EMPTY, usual=MOST_CASES, weight=weight_within(basis, MAX_NUMBER))
    assert max(block.radius for block in Allowance.of(descent, MAX_NUMBER).blocks(basis)) <= MAX_RADIUS


def test_every_level_of_the_largest_federation_can_be_proved():
    members = tuple(range(1 << DEEPEST))
    longest = (len(members) * agreement.RADIUS,)
    descent = Descent(1, EMPTY, members=members, curvature=MOST_CURVATURE, directions=longest)
    assert max(agreement.radius_at(descent, agreement.LOWEST + k, NEWEST_RULES) for k in (0, 1)) <= MAX_RADIUS


@pytest.mark.parametrize(
    ("change", "why"),
    [
        ({"theta_scale": FINEST_SCALE + 1}, "theta_scale of a fit by descent.*37"),
        ({"depth": DEEPEST + 1}, "depth of a fit by descent.*13"),
        ({"rules": None}, "risk models under rules 7"),
    ],
)
def test_a_configuration_that_no_fit_could_follow_is_refused(change, why):
    with pytest.raises(InvalidValueError, match=why):
        replace(CONFIG, **change)


@pytest.mark.ci
def test_a_large_narrow_federation_ends_within_two_percent_of_the_pooled_fit():
    basis, members = cohorts(*sites(4, 6000, 20), nonlinear=False)
    named = {f"site {k}": cohort for k, cohort in enumerate(members)}
    config = Hidden().configuration(basis, named)
    config = replace(config, privacy=replace(config.privacy, shared_units=False))
    theta = RiskFederation.train(basis, named, {}, lambda _: None, secure=config).rounds.model.theta
    rows = [cohort.rows(basis) for cohort in members]
    parts = (np.concatenate([getattr(one, part) for one in rows]) for part in ("X", "events", "at_risk"))
    pooled = RiskRows(*parts).fit(ridge_of(basis) / ONE)[:-1]
    found = np.ldexp(theta.values[:-1], -theta.scale)
    assert np.linalg.norm(found - pooled) <= 0.02 * np.linalg.norm(pooled)


@pytest.mark.ci
def test_a_rare_factor_gets_its_effect():
    outcomes, modalities = sites(4, 2000, 20)
    random = np.random.default_rng(20)
    is_rare = random.random(len(outcomes)) < 0.015
    outcomes["y"] = np.where(is_rare, random.random(len(outcomes)) < 0.8, outcomes.y).astype(int)
    modalities["patients"]["coma"] = is_rare.astype(int)
    basis, members = cohorts(outcomes, modalities, nonlinear=False)
    named = {f"site {k}": cohort for k, cohort in enumerate(members)}
    config = Hidden().configuration(basis, named)
    trained = RiskFederation.train(basis, named, {}, lambda _: None, secure=config)
    risks = np.concatenate([trained.predictor(None).risk(one.design) for one in trained.cohorts.values()])
    assert risks[is_rare].mean() == pytest.approx(outcomes.y[is_rare].mean(), abs=0.06)


def test_both_verifiers_give_a_rare_flag_its_momentum():
    config = configured()
    columns = (replace(config.risk.columns[0], flag=True, centre="0"), *config.risk.columns[1:])
    config = replace(config, basis=replace(config.risk, columns=columns).to_bytes())
    for seed in range(6):
        assert_any_fit_ends_alike_in_both_verifiers(config, Random(seed))


def test_another_configuration_begins_another_fit():
    before = first_sum(CONFIG)
    opened = OpenedTotal((0,) * 5, 3, (9,) * 3, ((ONE, ONE),) * 3, (0, 1, 2), (bytes(33),) * 3)
    before = after(before, DESCENT.advance(before, opened))
    assert (standing(before).stage, standing(before).is_open_to(3)) == (Stage.TEST, False)
    changed = standing(replace(before, config=replace(CONFIG, min_updates=LEAST + 1)))
    assert (changed.number, changed.stage, changed.is_open_to(3)) == (2, Stage.DIRECTIONS, True)


@pytest.mark.parametrize(
    ("levels", "failing"),
    [
        ((16, 16, 16, -16), (3,)),
        ((32, 32, 32, -4), ()),
        ((0, 0, 0, -13), ()),
        ((16, 16, 16, 16, 16, -9, -20), (6,)),
        ((16, 16, 16, 16, 16, -10, -20), (6, 5)),
        ((16, 16, 16, 16, 16, 16, agreement.LOWEST), (6,)),
        ((32, 32, 12, 0, -1, -2, -9), ()),
        ((*[8] * 6, -8), (6,)),
        ((*[8] * 7, -8), ()),
    ],
    ids=[
        "reversed",
        "merely unlike",
        "no signal",
        "the worst goes first",
        "two alike go together",
        "claiming nothing",
        "a minority agrees with itself",
        "enough evidence among seven",
        "too little among eight",
    ],
)
def test_who_fails_the_test_of_earlier_rules(levels, failing):
    assert agreement.failing(dict(enumerate(levels)), RULES_12) == failing


@pytest.mark.parametrize(
    ("levels", "failing"),
    [
        ((4, 4, 4, -12), ()),
        ((10, 10, 10, -12), (3,)),
        ((*[12] * 6, -12), (6,)),
        ((*[12] * 7, -12), ()),
        ((16, 16, 16, 16, 16, -10, -24), (6,)),
    ],
    ids=["chance", "reversed", "enough among seven", "too little among eight", "the worst goes first"],
)
def test_who_fails_the_test(levels, failing):
    assert agreement.failing(dict(enumerate(levels)), NEWEST_RULES) == failing


@pytest.mark.threat("H11")
def test_h11_members_that_understate_their_levels_make_nobody_else_fail():
    random = Random(0)
    for _ in range(500):
        levels = {index: random.randint(-24, 32) for index in range(random.randint(4, 20))}
        liars = {index: random.randint(agreement.LOWEST, levels[index]) for index in range(len(levels) // 3)}
        assert {*agreement.failing(levels | liars, NEWEST_RULES)} <= {
            *agreement.failing(levels, NEWEST_RULES),
            *liars,
        }


def failing_in_trials(members, features, trials, *, signal=0.0, liars=0, flippers=0):
    """Yield who fails on generated directions, whose first feature has a `signal` in standard errors.

    The first members are `liars`, which all send the longest direction along that feature, or `flippers`.
    """
    rng, everybody = np.random.default_rng(0), tuple(range(members))
    longest = agreement.LENGTH / ONE * np.sqrt(agreement.dimensions(features, NEWEST_RULES))
    for _ in range(trials):
        directions = rng.normal(size=(members, features))
        directions[:, 0] += signal
        directions[:flippers] *= -1
        directions = (directions + rng.normal(0, NOISE, directions.shape)) / longest
        directions /= np.maximum(1, np.linalg.norm(directions, axis=1, keepdims=True))
        directions[:liars] = np.eye(features)[0]
        sent = (directions * agreement.RADIUS).astype(int)
        descent = Descent(1, EMPTY, members=everybody, curvature=ONE, directions=tuple(sent.sum(0).tolist()))
        levels = [agreement_level(descent, own, NEWEST_RULES) for own in sent.tolist()]
        yield agreement.failing(dict(enumerate(levels)), NEWEST_RULES)


def share_failing(members, features, liars=0, trials=150, signal=0.0):
    """Return the share of honest members that fail."""
    trials_failed = failing_in_trials(members, features, trials, signal=signal, liars=liars)
    return sum(index >= liars for failed in trials_failed for index in failed) / (trials * (members - liars))


@pytest.mark.parametrize("features", [1, 3])
def test_a_weak_signal_costs_hardly_any_federation_an_honest_member(features):
    assert sum(map(bool, failing_in_trials(4, features, 300, signal=1.2))) <= 9


def test_a_clearly_reversed_member_fails_with_a_single_feature():
    assert {*failing_in_trials(4, 1, 50, signal=5, flippers=1)} == {(0,)}


@pytest.mark.parametrize("members", [4, 7])
def test_few_fail_where_there_is_no_signal_and_directions_cancel(members):
    assert share_failing(members, features=1) <= 0.02


@pytest.mark.slow
@pytest.mark.parametrize(("members", "percent"), [(4, [0.6, 1.0]), (7, [0.3, 1.6]), (20, [0.1, 0.5])])
def test_honest_members_fail_as_often_as_the_protocol_says(members, percent):
    worst = [
        max(
            share_failing(members, features, liars, trials=4000 // members, signal=signal)
            for features in (1, 3, 16)
            for signal in (0, -1, -1.5)
        )
        for liars in (0, (members - 1) // 3)
    ]
    assert [round(100 * share, 1) for share in worst] == percent


@pytest.mark.threat("H11")
def test_h11_a_minority_with_one_direction_has_few_others_rejected():
    assert share_failing(20, 3, liars=6, trials=50) <= 0.03
