"""Risk models from secure sums: what a member sends, and what any bounded total leads to."""

from dataclasses import replace

import numpy as np
import pytest
from support.risk.risk_sites import cohorts, sites

from ledgerfed.consensus.newton.sums import ONE_PASS, plan_of
from ledgerfed.consensus.secure.rules import BatchStart, OpenedTotal
from ledgerfed.data.metrics import expit, log_loss
from ledgerfed.data.regression import model_to_precision, model_to_theta
from ledgerfed.membership.secure_defaults import with_privacy
from ledgerfed.node.simulation.sum_run import SumRun
from ledgerfed.node.training.spent import Spent
from ledgerfed.node.training.sum_task import SumStart
from ledgerfed.protocol.hashing import MAX_NUMBER
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.sums import Sums
from ledgerfed.tasks.risk.defaults import risk_configuration, risk_privacy
from ledgerfed.tasks.risk.model.cases.units import Design
from ledgerfed.tasks.risk.model.likelihood import RiskRows
from ledgerfed.tasks.risk.model.secure.sum_task import RiskSums

BASIS, COHORTS = cohorts(*sites(members=5), site_intercepts=False)  # as in every fit in one pass


def federation(members, basis=BASIS, cases=120, units=None):
    config = with_privacy(risk_configuration("x", basis, len(members)), risk_privacy(basis, cases, units))
    return SumRun(config, [RiskSums(lambda k=k: members[k], basis, bytes([k])) for k in range(len(members))])


def played(run):
    while run.is_due():
        run.play()
    return run


def start_of(run):
    before = BatchStart.of(run.config, run.models[-1], run.last)
    return SumStart(before, ONE_PASS.blocks(before), 0, Spent())


def first(cohort, count):
    return cohort[np.arange(len(cohort)) < count]


def generated(theta, members, each, seed=0):
    """Return a basis and cohorts with correlated columns, whose coefficients and intercept are `theta`."""
    rng, width = np.random.default_rng(seed), len(theta) - 1
    basis, found = replace(BASIS, columns=BASIS.columns[:1] * width), []
    for _ in range(members):
        X = 0.8 * rng.normal(size=(each, width)) + 0.6 * rng.normal(size=(each, 1))
        like = COHORTS[0][np.zeros(each, int)]
        cases = replace(like.cases, units=np.arange(each).astype(str).astype(object))
        y = 1.0 * (rng.random(each) < expit(X @ theta[:-1] + theta[-1]))
        found.append(replace(like, cases=cases, design=Design(X, like.design.present), y=y))
    return basis, found


def pooled(basis, members):
    X, y = np.vstack([m.design.X for m in members]), np.concatenate([m.y for m in members])
    return RiskRows.of(X, y, np.ones(len(y)), 1).fit(basis.width if basis.width > 69 else basis.width / 4)


@pytest.mark.threat("H2")
def test_every_patient_enters_one_batch_and_a_correction_brings_none_back():
    members = [*COHORTS]
    run = played(federation(members))
    assert [len(spans) for spans in run.spent[0].spans.values()] == [1] * 120
    fit = run.last.fit
    assert (run.round, fit.converged) == (3, True)
    assert (fit.cases, fit.events) == (600, sum(cohort.events for cohort in COHORTS))
    members[:] = [cohort.flipped() for cohort in COHORTS]
    assert not run.is_due()


@pytest.mark.parametrize("sums", [0, 1])
def test_a_summand_does_not_depend_on_patients_whom_it_does_not_spend(sums):
    run = federation(COHORTS)
    for _ in range(sums):
        run.play()
    own, start = COHORTS[0], start_of(run)
    sent = run.tasks[0].summand(start)
    spent = np.isin(own.cases.units, [span.subject for span in sent.spends])
    design = Design(np.where(spent[:, None], own.design.X, 3.0), own.design.present & spent[:, None])
    changed = replace(own, design=design, y=np.where(spent, own.y, 1 - own.y))
    assert replace(run.tasks[0], read=lambda: changed).summand(start) == sent
    assert replace(run.tasks[0], secret=b"another").summand(start).spends != sent.spends


@pytest.mark.threat("H3")
def test_a_small_member_sends_fewer_batches_and_a_tiny_one_none():
    run = played(federation([first(COHORTS[0], 7), first(COHORTS[1], 2), *COHORTS[2:]]))
    assert [members for _, _, members in run.sums] == [4, 4, 3]
    assert (len(run.spent[0].spans), len(run.spent[1].spans)) == (7, 0)
    assert run.sat_out[0].why.startswith("2 units with outcomes that no sum has used, and a batch needs 3")


@pytest.mark.threat("H3")
def test_new_outcomes_wait_until_they_fill_a_batch():
    members = [first(cohort, 60) for cohort in COHORTS]
    run = played(federation(members, cases=60))
    members[:] = [first(cohort, 91) for cohort in COHORTS]
    assert "fewer than the 32 new cases" in run.tasks[0].lacks(run._starts()[0])
    members[:] = [first(cohort, 92) for cohort in COHORTS]
    assert (played(run).round, run.last.fit.cases, run.last.fit.converged) == (4, 460, True)


def test_a_member_with_a_variable_in_doubtful_units_sends_the_others():
    run = federation([replace(COHORTS[0], left_out=frozenset({("labs", "sodium")})), *COHORTS[1:]])
    assert played(run).spent[0].spans
    assert not run.sat_out


def test_repeated_cases_stay_with_their_patient_and_show_in_the_design_effect():
    run = played(federation([c[np.repeat(np.arange(60), 4)] for c in COHORTS], cases=240, units=60))
    assert run.last.fit.cases == 1200
    assert run.last.fit.design_effect / ONE == pytest.approx(4, abs=0.01)


@pytest.mark.slow_after_first
@pytest.mark.parametrize(("intercept", "each"), [(-1.2, 400), (-5.5, 3000), (3.0, 700)])
def test_coefficients_are_near_the_pooled_ones_however_rare_the_event(intercept, each):
    theta = np.array([1.0, 0.5, 0.0, intercept])
    basis, members = generated(theta, 5, each)
    model = played(federation(members, basis, each)).models[-1]
    errors = np.sqrt(np.diag(np.linalg.inv(model_to_precision(model))))
    assert errors.max() < 0.25
    assert np.abs((model_to_theta(model) - pooled(basis, members)) / errors).max() < 2


@pytest.mark.slow
def test_a_wide_model_keeps_to_2500_numbers_and_predicts_nearly_as_the_pooled_fit():
    theta = np.r_[np.random.default_rng(1).normal(0.02, 0.12, 90), -1]
    basis, (test, *members) = generated(theta, 6, 300)
    run = played(federation(members, basis, 300))
    assert all(2300 < len(total) <= 2500 for _, total, _ in run.sums)
    rows = test.rows(basis)
    models = theta, model_to_theta(run.models[-1]), pooled(basis, members)
    true, ours, theirs = (expit(rows.log_odds(model)[:, 0]) for model in models)
    assert log_loss(true, ours) < log_loss(true, theirs) + 0.01


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.threat("H7")
@pytest.mark.parametrize(("ridge", "width"), [("auto", 5), ("0", 5), ("0", 72)])
def test_any_bounded_total_and_any_declared_cases_give_a_model(ridge, width):
    rng, basis = np.random.default_rng(2), replace(BASIS, columns=BASIS.columns[:1] * width, ridge=ridge)
    for _ in range(80 // width):
        before = start_of(federation(COHORTS, basis)).before
        for number in range(1, 5):
            total = []
            for block in ONE_PASS.blocks(before):
                lie = rng.normal(size=block.size) * (rng.random(block.size) < rng.random())
                total += (5 * block.radius * lie / max(1e-9, np.linalg.norm(lie))).astype(int).tolist()
            cases = (int(rng.choice([3, 40, MAX_NUMBER])),) * 5
            after = ONE_PASS.advance(before, OpenedTotal(tuple(total), 5, cases, ((),) * 5))
            assert np.linalg.cholesky(model_to_precision(after.model)).diagonal().min() > 0
            before = BatchStart(before.config, after.model, Sums(opened=number, state=after.state), after.fit)


@pytest.mark.parametrize(
    ("text", "ridge"), [("auto", BASIS.width / 4), ("0", 0), ("2.5", 2.5), ("1.5e+2", 150)]
)
def test_the_ridge_is_the_founders_or_follows_the_number_of_columns(text, ridge):
    before = start_of(federation(COHORTS, replace(BASIS, ridge=text))).before
    assert plan_of(before).ridge[0, 0] == ridge * 2**40


def test_the_public_terms_are_coarse_and_small_cohorts_or_few_events_get_fewer_batches():
    assert risk_privacy(BASIS, 91) == risk_privacy(BASIS, 181) != risk_privacy(BASIS, 182)
    asked = [(100,), (30,), (900, 4), (100, None, None, 30), (100, None, 8)]
    assert [risk_privacy(BASIS, *one).batches for one in asked] == [3, 2, 1, 1, 8]
