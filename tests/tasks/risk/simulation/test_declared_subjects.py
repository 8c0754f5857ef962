"""A certified risk model names its generated patients before their cases, open or hidden."""

from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
from scipy.special import expit
from support.harness.node_processes import called
from support.histories.second_verifier import refusal

import ledgerfed as lf
from ledgerfed.results.risk.figures import RiskRound
from ledgerfed.results.risk.heading import certified_heading
from ledgerfed.results.risk.subjects import Subjects, subjects_of
from ledgerfed.tasks.risk.model.secure.gradients import event_count, patient_numbers

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")


def visits(seed, most=5):
    """Return 160 patients with one to so many visits each."""
    rng = np.random.default_rng(seed)
    ids = np.repeat(np.arange(160), rng.integers(1, most + 1, 160))
    table = pd.DataFrame({"unique_id": ids, "pulse": rng.normal(size=len(ids))})
    table["ds"] = table.groupby("unique_id").cumcount()
    return table.assign(y=(rng.random(len(ids)) < expit(table.pulse - 1)).astype(int))


@pytest.mark.parametrize("seed", range(2))
@pytest.mark.parametrize(("privacy", "about"), [("open", ""), ("secure-sum", "about ")])
def test_the_certified_numbers_are_those_of_the_table(seed, privacy, about):
    table = visits(seed)
    fed = lf.simulate_risk(table, n_members=4, privacy=privacy)
    last, with_event = fed.trained.rounds.decided[-1], table.groupby("unique_id").y.max().sum()
    assert subjects_of(last) == Subjects(160, with_event, about)

    heading = certified_heading(fed.basis, [last])
    assert f" in 160 subjects ({about}{with_event} with the event), as the members declare," in heading
    assert f"give {len(table)} cases, one for each time of prediction; {about}{table.y.sum()} have" in heading
    certified = RiskRound(last.round, last.fit, {}, subjects=subjects_of(last))
    assert certified.describe_size(fed.basis).startswith(
        f"The model rests on 160 subjects, {about}{with_event} of them with the event"
    )


def test_a_fit_without_these_numbers_explains_its_cases():
    table = visits(0)
    fed = lf.simulate_risk(table, n_members=4)
    last = fed.trained.rounds.decided[-1]
    earlier = replace(last, fit=replace(last.fit, patients=None, early_events=None))
    heading = certified_heading(fed.basis, [earlier])
    assert f"(about {table.y.sum()} events) in {len(table)} cases, as the members declare," in heading
    assert heading.endswith("several cases, and one death several events.")


def test_a_refit_has_noise_in_the_patients_with_the_event_and_never_two_draws_for_one_number():
    seeds = [bytes([seed]) for seed in range(20)]
    fed = lf.simulate_risk(visits(0), n_members=2)
    cohort = next(iter(fed.trained.cohorts.values()))
    patients, with_event = zip(*(patient_numbers(cohort, fed.basis, seed) for seed in seeds), strict=True)
    assert len(set(patients)) == 1 < len(set(with_event))

    first_visits = cohort[cohort.cases.times == 0]
    sent = [patient_numbers(first_visits, fed.basis, seed)[1] for seed in seeds]
    assert sent == [event_count(first_visits, seed) for seed in seeds]


@pytest.mark.slow
@pytest.mark.integration
def test_both_verifiers_replay_the_numbers_of_a_descent(tmp_path):
    workspace, bundle = str(tmp_path / "workspace"), tmp_path / "bundle.zip"
    lf.simulate_risk(visits(0), n_members=4, workspace=workspace)
    assert called("audit", "export", "--dir", workspace, "-o", str(bundle)).code == 0
    assert (called("audit", "verify", str(bundle)).code, refusal(bundle)) == (0, None)
