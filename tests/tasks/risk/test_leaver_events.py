"""The sums of a descent with and without a member differ by numbers that must not show its events."""

import numpy as np
import pytest
from support.risk.risk_sites import sites, trained

from ledgerfed.data.metrics import expit
from ledgerfed.protocol.score import ONE
from ledgerfed.tasks.risk.model.secure.gradients import direction_of, event_count

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")
SEEDS = [bytes([k]) for k in range(100)]


@pytest.fixture(scope="module")
def site():
    fed = trained(*sites(members=4, each=200), nonlinear=False)
    return fed.trained.cohorts["s1"], fed.basis


@pytest.mark.threat("Y4")
def test_neither_the_intercept_nor_the_weight_of_a_direction_gives_the_events(site):
    cohort, basis = site
    sent = np.array([direction_of(cohort, cohort.rows(basis), basis, seed)[0] for seed in SEEDS])
    read = np.round(len(cohort) * expit(sent[:, -2] / ONE))
    assert np.mean(read == cohort.events) < 0.4
    assert read.mean() == pytest.approx(cohort.events, abs=1)
    assert len({*sent[:, -1]}) > 90


def test_the_events_of_a_refit_have_noise(site):
    cohort, _ = site
    told = np.array([event_count(cohort, seed) for seed in SEEDS])
    assert np.mean(told == cohort.events) < 0.4
    assert told.mean() == pytest.approx(event_count(cohort), abs=1)
