"""Large and unlike sites count under rules 7, and a claim of size buys little; on generated hospitals."""

from dataclasses import dataclass, replace

import numpy as np
import pandas as pd
import pytest
from scipy.special import expit
from support.histories.second_verifier import second_verifier

import ledgerfed as lf
from ledgerfed.consensus.newton.sizes import GROWTH
from ledgerfed.data.regression import quantise
from ledgerfed.node.simulation.dry_run import TaskRun
from ledgerfed.protocol.risk.newton import NewtonUpdate
from ledgerfed.protocol.score import ONE
from ledgerfed.results.risk import step_scores as rules
from ledgerfed.results.risk.newton_steps import Step, penalty_matrix
from ledgerfed.tasks.risk.defaults import risk_configuration
from ledgerfed.tasks.risk.model.newton import square_root
from ledgerfed.tasks.risk.model.shared_model import in_floats
from ledgerfed.tasks.risk.model.task import RiskTask

TRUTH = np.array([0.8, -0.6, 0.4])


def hospitals(sizes, seed=0, shift=0.0, **options):
    """Return their honest tasks; the log odds of the first hospital are higher by `shift`."""
    random, member = np.random.default_rng(seed), np.repeat(range(len(sizes)), sizes)
    X = random.uniform(-2, 2, (len(member), 3))
    y = random.random(len(member)) < expit(X @ TRUTH - 0.8 + shift * (member == 0))
    table = pd.DataFrame(X, columns=[*"abc"]).rename_axis("unique_id").reset_index()
    outcomes = table[["unique_id"]].assign(y=y.astype(int), member=[f"m{k:02}" for k in member])
    fed = lf.simulate_risk(outcomes, {"t": table}, nonlinear=False, privacy="open", **options)
    return [*fed.trained.tasks.values()]


def played(tasks, rounds=4, **changes):
    run = TaskRun(replace(risk_configuration("test", tasks[-1].basis, len(tasks)), **changes), tasks)
    for _ in range(rounds):
        run.play()
    return run


def weights(run):
    return np.array([verdict.weight / ONE for verdict in run.last.verdicts])


@pytest.mark.ci
@pytest.mark.parametrize(
    "sizes", [(1200, 60, 50, 70, 60), (3000, 1500, 400, 300, 200, 150, 100, 100, 80, 60)]
)
def test_the_rows_of_large_honest_sites_count_and_did_not_before(sizes):
    tasks = hospitals(sizes)
    now, before = (weights(played(tasks, rules=named)) @ sizes / sum(sizes) for named in (7, None))
    assert now > 0.85
    assert before < 0.4


@pytest.mark.ci
def test_a_large_site_with_another_event_rate_keeps_its_reputation_and_lost_it_before():
    tasks = hospitals((4000, *[150] * 9), shift=0.8, site_intercepts=False)
    now, before = played(tasks, 6), played(tasks, 6, rules=None)
    assert now.reputations[0].trainer == now.reputations[1].trainer
    assert before.reputations[0].trainer.value < before.reputations[1].trainer.value
    assert weights(now)[0] > 10 * weights(before)[0]


@dataclass
class Claiming:
    """Sends its own step as that of so many `times` its cases, with the first coefficient off by `bias`."""

    honest: RiskTask
    times: int
    bias: float

    def update(self, start):
        own = self.honest.update(start)
        step, said = Step.of(own, self.times), own.summary
        step = Step(step.information, step.moment + self.bias * step.information[0])
        labels = {"schema": own.schema, "base_model": own.base_model, "family": own.family}
        summary = replace(said, events=self.times * said.events, non_events=self.times * said.non_events)
        return NewtonUpdate.of(quantise(square_root(step, self.times * own.n_samples), **labels), summary)

    def scores(self, index, given, held):
        return self.honest.scores(index, given, held)


@pytest.mark.ci
@pytest.mark.threat("N19")
@pytest.mark.parametrize("members", [5, 12])
@pytest.mark.parametrize("bias", [0.0, 0.5, 3.0])
def test_a_member_that_claims_a_million_cases_gains_little_over_one_that_claims_twice_the_median(
    members, bias
):
    honest = hospitals([100] * members)
    twice, million = (played([Claiming(honest[0], times, bias), *honest[1:]]) for times in (2, 10_000))
    usual, moved = in_floats(twice.models[-1]), in_floats(million.models[-1])
    move = moved.theta - usual.theta
    assert np.sqrt(move @ usual.precision @ move) < 2.2
    assert weights(million) @ [10**6, *[100] * (members - 1)] <= GROWTH * 100 * (members + 1)


def test_a_claim_so_large_that_its_usual_weight_rounds_to_zero_counts_for_nothing():
    honest = hospitals([100] * 5)
    assert weights(played([Claiming(honest[0], 200_000, 3.0), *honest[1:]], 1))[0] == 0


@pytest.mark.ci
@pytest.mark.threat("N19")
def test_n19_a_large_site_that_flips_its_outcomes_is_refused_and_loses_its_reputation():
    first, *others = hospitals((2000, *[150] * 8))
    run = played([RiskTask(first.cohort.flipped(), first.basis), *others])
    assert run.last.verdicts[0].reason == "V8:contradicts"
    assert run.reputations[0].trainer.value < run.config.genesis_reputation.trainer.value


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.threat("N19")
@pytest.mark.parametrize(("members", "share_eliminated"), [(6, 0), (12, 0), (12, 0.05)])
def test_both_verifiers_bound_the_move_alike_and_cut_the_member_that_pulls(members, share_eliminated):
    """Member 0 is large and pulls, member 1 is large and honest, and member 2 has another event rate."""
    basis, random = hospitals([60] * 4)[0].basis, np.random.default_rng(2)
    truth, cases, steps = np.array([*TRUTH, -1.0]), np.array([6000, 1000, *[200] * (members - 2)]), []
    for member, size in enumerate(cases):
        X = np.c_[random.normal(size=(size, 3)), np.ones(size)] * 0.45
        own = truth + {0: np.array([0, 0.3, 0.3, 0]), 2: np.array([0, 0, 0, 0.7])}.get(member, 0)
        steps.append(Step(X.T @ X, X.T @ (X @ own + random.normal(size=size))))
    caps, penalty = np.minimum(1, 400 / cases), penalty_matrix(basis, np.ones(basis.groups))
    full = np.minimum(1, 5000 / cases)
    sizes = rules.Sizes(full, caps, eliminated=share_eliminated * cases)
    ours = rules.shares(steps, caps, basis, truth, penalty, 1.0, sizes=sizes)
    plain = [(step.information.tolist(), step.moment.tolist()) for step in steps]
    told = caps.tolist(), {"ridge": "auto", "intervals": 1}, truth.tolist(), np.diag(penalty).tolist(), 1.0
    theirs = second_verifier().step_scores(
        plain, *told, [False] * members, full.tolist(), caps.tolist(), eliminated=sizes.eliminated.tolist()
    )
    assert theirs == pytest.approx(ONE * ours, abs=1)
    assert caps[0] < ours[0] < 0.6
    assert ours[1] > 0.9


@pytest.mark.parametrize(("own", "is_rejected"), [((-2, 6, 0, 0), False), ((-2, -1, 0, 0), True)])
def test_a_step_that_supports_the_base_model_contradicts_nobody(own, is_rejected):
    """The first member's slope on the others' model is -2. Only it informs the base model's second column."""
    basis, base = hospitals([60] * 4)[0].basis, np.array([0.5, 1, 0, 0])
    informations = [np.diag([20.0, 20, 20, 20]), *[np.diag([40, 0.01, 20, 20])] * 4]
    optima = [own, *[(1, 0, 0, 0)] * 4]
    steps = [Step(matrix, matrix @ optimum) for matrix, optimum in zip(informations, optima, strict=True)]
    penalty, weights = penalty_matrix(basis, np.ones(basis.groups)), np.ones(5)
    plain = [(step.information.tolist(), step.moment.tolist()) for step in steps]
    told = [1.0] * 5, {"ridge": "auto", "intervals": 1}, base.tolist(), np.diag(penalty).tolist(), 1.0
    for number, limits, expected in ((13, rules.LIMITS_13, is_rejected), (12, rules.LIMITS_11, True)):
        ours = rules.shares(steps, weights, basis, base, penalty, 1.0, limits=limits)
        assert (ours[0] < 0) == expected
        theirs = second_verifier().step_scores(plain, *told, [False] * 5, rules=number)
        assert theirs == pytest.approx(ONE * ours, abs=1)
