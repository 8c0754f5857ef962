"""What one patient can change in a member's messages, and what the noisy sums learn."""

from __future__ import annotations

import math
from dataclasses import replace
from functools import cache

import numpy as np
import pandas as pd
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from support.risk.noisy_sites import configuration, finished, hospitals, start_of, task_of, tasks_of, terms
from support.risk.risk_sites import sites

from ledgerfed.consensus.newton.noisy_sums import NOISY_STEPS
from ledgerfed.consensus.secure.rules import OpenedTotal
from ledgerfed.data.metrics import auroc, expit, log_loss
from ledgerfed.data.modalities.encoder import Work
from ledgerfed.errors import ConfigurationError, InvalidValueError
from ledgerfed.node.simulation.sum_run import SumRun
from ledgerfed.node.training.spent import Spent
from ledgerfed.node.training.sum_task import checked
from ledgerfed.protocol.noise import CLIP, SENSITIVITY
from ledgerfed.protocol.noise_budget import budget_of
from ledgerfed.protocol.sums import Sums
from ledgerfed.tasks.risk.defaults import risk_configuration
from ledgerfed.tasks.risk.model.cases.cohort import read_cohort
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.features.founding import propose_basis
from ledgerfed.tasks.risk.model.features.options import RiskOptions
from ledgerfed.tasks.risk.model.likelihood import risk_of
from ledgerfed.tasks.risk.model.shared_model import in_floats
from ledgerfed.tasks.risk.noise_defaults import with_noise

SECRET = bytes(32)


@cache
def federation():
    return finished(*hospitals())


def messages(cohort, basis, befores):
    """Return a member's sums before their noise, one after the other, given the certified rounds."""
    task, spent, found = task_of(cohort, basis, SECRET), Spent(), []
    for before in befores:
        values, spends = task.without_noise(start_of(before, spent))
        found.append(values)
        spent = spent.plus(spends)
    return found


def require_neighbours(one, other):
    distances = sorted(map(math.dist, one, other))
    assert not any(distances[:-1])
    assert 0 < distances[-1] <= SENSITIVITY


@pytest.mark.ci
@pytest.mark.threat("H8")
@settings(max_examples=15, deadline=None)
@given(st.integers(0, 2**32), st.integers(1, 200), st.sampled_from([1, 4, 1e6]), st.sampled_from([1, 256]))
def test_a_patient_with_any_cases_changes_one_sum_by_the_sensitivity_at_most(seed, cases, size, rows):
    (basis, members), rng = hospitals(), np.random.default_rng(seed)
    cohort, own = members[0], np.arange(len(members[0])) < cases
    X = np.where(own[:, None], size * rng.choice([-1, 1], len(basis.columns)), cohort.design.X)
    units = np.where(own, f"patient {seed}", cohort.cases.units)
    y = np.where(own, rng.random(len(own)) < rng.choice([0, 0.5, 1]), cohort.y)
    larger = replace(
        cohort, cases=replace(cohort.cases, units=units), design=replace(cohort.design, X=X), y=y
    )
    config = replace(federation().config, privacy=replace(federation().config.privacy, rows=rows))
    befores = [replace(before, config=config) for before, _, _ in federation().sums]
    one, other = messages(larger, basis, befores), messages(cohort[~own], basis, befores)
    if one != other:  # a model that is certain of a patient's outcome leaves it nothing to add
        require_neighbours(one, other)


@pytest.mark.ci
def test_one_patient_does_not_tip_the_check_for_other_units_for_all():
    basis, (outcomes, tables) = hospitals()[0], sites(1, 41)
    tables["labs"]["sodium"] = [140.0] * 20 + [1000.0] * 21
    read = [read_cohort(RiskData(part, tables), basis) for part in (outcomes, outcomes[:-1])]
    assert [bool(cohort.left_out) for cohort in read] == [True, False]
    befores = [before for before, _, _ in federation().sums]
    require_neighbours(*(messages(cohort, basis, befores) for cohort in read))


@pytest.mark.parametrize("patients", [0, 1, 300])
def test_taking_part_and_what_is_declared_do_not_depend_on_the_data(patients):
    basis, members = hospitals()
    task, spent = task_of(members[0][np.arange(300) < patients], basis, SECRET), Spent()
    for before, _, _ in federation().sums:
        start = start_of(before, spent)
        sent = checked(start, task.summand(start))
        assert (task.lacks(start), sent.cases, sent.votes) == (None, 1, ())
        spent = spent.plus(sent.spends)
    assert all(map(spent.touches, task.everything()))


@pytest.mark.threat("H2")
def test_after_a_sum_that_was_given_up_others_take_its_place_until_the_budget_is_spent():
    basis, members = hospitals()
    task, spent, sizes = task_of(members[0], basis, SECRET), Spent(), []
    while not (why := task.lacks(start := start_of(federation().sums[0][0], spent))):
        spends = checked(start, task.summand(start)).spends
        spent, sizes = spent.plus(spends), [*sizes, len(spends)]
    assert (len(sizes), sum(sizes)) == (5, 300 + 16)
    assert "privacy budget is spent" in why


def test_a_patient_in_a_sum_stays_out_of_later_ones_under_another_key():
    (basis, members), (first, second, _) = hospitals(), (before for before, _, _ in federation().sums)
    _, spends = task_of(members[0], basis, SECRET).without_noise(start_of(first))
    _, later = task_of(members[0], basis, b"other").without_noise(start_of(second, Spent().plus(spends)))
    assert len(later) > 16
    assert not {*spends} & {*later}


@pytest.mark.ci
@pytest.mark.threat("H8")
def test_the_noise_follows_the_smallest_roster_of_the_epoch():
    (basis, members), first = hospitals(), federation().sums[0][0]
    task, radii = task_of(members[0][np.zeros(300, bool)], basis, SECRET), set()
    for committee, least, honest in ((7, 7, 5), (4, 3, 2)):
        config = replace(first.config, committee=tuple(range(committee)), min_updates=least)
        start = start_of(replace(first, config=config))
        drawn = np.concatenate([task.summand(start).values for _ in range(20)])
        expected = terms(8.0).scale / math.sqrt(honest)
        assert drawn.std() == pytest.approx(expected, rel=6 / math.sqrt(2 * len(drawn)))
        radii.add(start.blocks)
    assert len(radii) == 2  # so an entry with less noise is not valid under the new terms


@pytest.mark.threat("H8")
def test_a_member_sends_nothing_under_terms_that_do_not_give_their_epsilon():
    basis, members = hospitals()
    config = with_noise(risk_configuration("noisy", basis, 7), replace(terms(8.0), epsilon="1"), 7)
    with pytest.raises(ConfigurationError, match="states epsilon 1, but its noise only gives"):
        SumRun(config, tasks_of(basis, members)).play()


@pytest.mark.slow
@pytest.mark.parametrize(("epsilon", "sums"), [(1.0, 2), (8.0, 3)])
def test_the_noisy_sums_come_near_the_true_model(epsilon, sums):
    outcomes, _ = sites(7, 1000 if sums == 2 else 300)
    basis, members = hospitals(7, len(outcomes) // 7)
    run = finished(basis, members, epsilon)
    X, y = np.vstack([m.design.X for m in members]), outcomes.y.to_numpy(float)
    theta = in_floats(run.models[-1]).theta
    risk = expit(X @ theta[:-1] + theta[-1])
    assert (run.last.sums.opened, run.last.fit.converged, run.sat_out) == (sums, True, [])
    assert auroc(y, risk) > auroc(y, outcomes.true.to_numpy()) - 0.03
    assert log_loss(y, risk) < log_loss(y, outcomes.true.to_numpy()) + 0.04


@pytest.mark.slow
def test_a_hazard_from_an_event_log_is_calibrated():
    rng, n = np.random.default_rng(0), 4000
    wear = rng.normal(size=n)
    life, watched = rng.exponential(100 * np.exp(-wear)), rng.uniform(10, 60, n)
    log = pd.DataFrame({"unique_id": range(n), "ds": np.minimum(life, watched), "y": 1 * (life < watched)})
    data = RiskData(log, {"machines": pd.DataFrame({"unique_id": range(n), "wear": wear})})
    basis, _ = propose_basis(data, RiskOptions(horizon=10, every=5).with_noise(), Work())
    whole = read_cohort(data, basis)
    run = finished(basis, [whole[whole.unit % 4 == k] for k in range(4)])
    risk = risk_of(whole.rows(basis).log_odds(in_floats(run.models[-1]).theta))
    true = -np.expm1(-np.exp(wear[whole.cases.units.astype(int)]) / 10)
    assert risk.mean() == pytest.approx(true.mean(), rel=0.25)
    assert np.corrcoef(risk, true)[0, 1] > 0.9


@pytest.mark.slow
@settings(max_examples=40, deadline=None)
@given(st.data())
def test_any_bounded_totals_lead_to_a_usable_model(data):
    before = federation().sums[0][0]
    for opened in (1, 2, 3):
        (block,), members = NOISY_STEPS.blocks(before), data.draw(st.sampled_from([3, 1024]))
        most = members * block.radius
        number = st.sampled_from([-most, 0, most]) | st.integers(-100 * CLIP, 100 * CLIP)
        total = data.draw(st.tuples(*[number] * block.size))
        after = NOISY_STEPS.advance(before, OpenedTotal(total, members, (), ()))
        assert np.linalg.eigvalsh(in_floats(after.model).precision).min() > 0
        before = replace(before, base=after.model, sums=Sums(opened=opened, state=after.state))


def test_the_budget_is_that_of_one_sum_however_many_there_are():
    config = configuration(hospitals()[0], 2.0, 20)
    assert budget_of(replace(config, privacy=None)) is None
    assert [budget_of(config, sums).spent_epsilon for sums in (0, 1, 3)] == ["0", "2", "2"]
    assert f"at most {config.faults} of the 15 or more members" in budget_of(config).promise


@pytest.mark.parametrize("change", [{"ridge": "0"}, {"ridge": "5"}, {"site_intercepts": True}])
def test_models_that_noise_rules_out_are_refused(change):
    with pytest.raises(InvalidValueError, match="leave out"):
        configuration(replace(hospitals()[0], **change))
