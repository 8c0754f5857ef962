"""The gates and the decision of the risk task, on generated hospitals."""

from dataclasses import dataclass, replace
from fractions import Fraction

import numpy as np
import pytest
from support.risk.risk_sites import cohorts, sites

from ledgerfed.data.regression import dequantise, model_to_theta, quantise
from ledgerfed.errors import RoundAbortedError
from ledgerfed.node.simulation.dry_run import TaskRun
from ledgerfed.protocol.manifest import Conduct, Manifest, Reason
from ledgerfed.protocol.risk.newton import MAX_RIDGE, NewtonUpdate
from ledgerfed.protocol.score import ONE
from ledgerfed.results.risk.newton_steps import Step
from ledgerfed.tasks.risk.defaults import risk_configuration
from ledgerfed.tasks.risk.model.shared_model import total
from ledgerfed.tasks.risk.model.task import RiskTask


@pytest.fixture(scope="module")
def tasks():
    basis, found = cohorts(*sites(7))
    return [RiskTask(cohort, basis) for cohort in found]


@dataclass
class Changed:
    honest: RiskTask
    change: object = lambda update, start: update
    rescore: object = lambda scores: scores

    def update(self, start):
        return self.change(self.honest.update(start), start)

    def scores(self, index, given, held):
        return self.rescore(self.honest.scores(index, given, held))


def run_of(tasks, rules=7, **changes):
    hostile = [Changed(tasks[0], **changes), *tasks[1:]]
    return TaskRun(replace(risk_configuration("test", tasks[0].basis, len(tasks)), rules=rules), hostile)


def scaled(update, R=1.0, z=1.0):
    said = dequantise(update)
    labels = {"schema": update.schema, "base_model": update.base_model, "family": update.family}
    return NewtonUpdate.of(quantise(replace(said, R=R * said.R, z=z * said.z), **labels), update.summary)


def declaring(**values):
    return lambda update, _: replace(update, summary=replace(update.summary, **values))


@pytest.mark.ci
def test_honest_steps_are_admitted_before_and_after_convergence_and_agreeing_scorers_are_heard(tasks):
    run = run_of(tasks)
    outcomes = [run.play() for _ in range(7)]
    assert all(v.admitted for outcome in outcomes for v in outcome.verdicts)
    assert {scorer.conduct for outcome in outcomes for scorer in outcome.scorers} == {Conduct.HEARD}
    assert [outcome.fit.converged for outcome in (outcomes[0], *outcomes[-2:])] == [False, True, True]
    assert (outcomes[-1].fit.cases, outcomes[-1].fit.events) == (840, sum(t.cohort.events for t in tasks))
    assert Manifest.from_bytes(run.last.to_bytes()) == run.last


def test_the_model_solves_the_weighted_sum_with_the_voted_penalties(tasks):
    run, basis = run_of(tasks), tasks[0].basis
    outcome = run.play()
    sent = [task.update(run.start(k, (), run.models[0])) for k, task in enumerate(tasks)]
    whole = total([Step.of(update, v.weight / ONE) for update, v in zip(sent, outcome.verdicts, strict=True)])
    ridge = np.array([*(outcome.fit.ridge[c.group] / ONE for c in basis.columns), 0]) + Fraction(1, 1024)
    expected = np.linalg.solve(whole.information + np.diag(ridge.astype(float)), whole.moment)
    assert model_to_theta(outcome.model) == pytest.approx(expected, abs=1e-8)


@pytest.mark.parametrize(
    ("change", "reason"),
    [
        (declaring(events=1, non_events=119), Reason.TOO_FEW_EVENTS),
        (declaring(events=116, non_events=4), Reason.TOO_FEW_EVENTS),
        (declaring(events=500), Reason.INCONSISTENT_INFORMATION),
        (declaring(ridge=()), Reason.INCONSISTENT_INFORMATION),
        (declaring(absent=(2,)), Reason.INCONSISTENT_INFORMATION),
        (lambda update, _: scaled(update, R=8), Reason.INCONSISTENT_INFORMATION),
        (lambda update, _: scaled(update, z=100), Reason.OUT_OF_RANGE),
        (lambda update, _: scaled(update, z=-1), Reason.CONTRADICTS),
        (lambda update, _: replace(update, base_model=b"\1" * 32), Reason.WRONG_BASE),
    ],
)
def test_a_false_step_is_refused_with_its_reason_and_costs_reputation(tasks, change, reason):
    outcome = run_of(tasks, change=change).play()
    assert [v.reason for v in outcome.verdicts] == [reason] + [Reason.ADMITTED] * 6
    assert outcome.reputations[0].trainer.value < outcome.reputations[1].trainer.value


def test_the_step_that_another_member_sent_last_round_is_a_copy(tasks):
    def copying(update, start):
        return replace(start.history[3].update, base_model=update.base_model) if start.history else update

    run = run_of(tasks, change=copying)
    run.play()
    verdicts = run.play().verdicts
    assert (verdicts[0].reason, dict(verdicts[0].measures)["copy_of"]) == (Reason.COPY, 3)
    assert verdicts[3].admitted


def test_one_member_moves_neither_the_penalties_nor_the_scores(tasks):
    vote = declaring(ridge=(MAX_RIDGE,) * tasks[0].basis.groups, design_effect=1000 * ONE)
    lying = run_of(tasks, change=vote, rescore=lambda scores: (*[-ONE] * 7, *scores[7:])).play()
    assert lying.model == run_of(tasks).play().model
    assert lying.scorers[0].conduct is Conduct.OUTLIER


def test_before_rules_7_claimed_cases_count_up_to_twice_the_median(tasks):
    def inflating(update, _):
        counts = replace(update.summary, events=600, non_events=600)
        return replace(update, n_samples=1200, summary=counts)

    assert run_of(tasks, None, change=inflating).play().verdicts[0].weight <= ONE // 5


def test_a_round_with_too_few_updates_aborts(tasks):
    silent = [RiskTask(None, tasks[0].basis)] * 5
    assert run_of([*tasks[:3], *silent[:4]]).play().model.contributors == 3
    assert isinstance(run_of([*tasks[:2], *silent]).play(), RoundAbortedError)


@pytest.mark.parametrize(
    ("rules", "counts", "reason"),
    [
        (11, {"patients": 20, "early_events": 5}, Reason.ADMITTED),
        (10, {"patients": 20}, Reason.UNDECODABLE),
        (11, {"patients": 10**6}, Reason.INCONSISTENT_INFORMATION),
        (11, {"patients": 4, "early_events": 5}, Reason.INCONSISTENT_INFORMATION),
    ],
)
def test_counts_of_patients_need_rules_11_and_must_fit_the_cases(tasks, rules, counts, reason):
    assert run_of(tasks, rules, change=declaring(**counts)).play().verdicts[0].reason is reason


@pytest.mark.parametrize(
    ("rules", "limit", "reason"),
    [(8, 16, Reason.ADMITTED), (7, 16, Reason.UNDECODABLE), (8, 4, Reason.UNDECODABLE)],
)
def test_a_wider_limit_needs_rules_8_and_becomes_the_models(tasks, rules, limit, reason):
    outcome = run_of(tasks, rules, change=declaring(limit=limit)).play()
    assert outcome.verdicts[0].reason is reason
    assert outcome.fit.limit == (limit if reason is Reason.ADMITTED else None)
