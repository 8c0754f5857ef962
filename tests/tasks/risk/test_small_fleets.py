"""A small member's readings over time count by subject, unless the founder says that these are machines."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pandas as pd
import pytest

import ledgerfed as lf
from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.secure_settings import SecureSettings
from ledgerfed.sdk.drafting.earlier_study import _risk_settings
from ledgerfed.tasks.risk.model.cases.cohort import read_cohort
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.features.founding import propose_basis
from ledgerfed.tasks.risk.model.features.options import RiskOptions
from ledgerfed.tasks.risk.model.privacy.disclosure import shortage
from ledgerfed.tasks.risk.model.privacy.minimum import Minimum
from ledgerfed.tasks.risk.settings import RiskDecisions
from ledgerfed.tasks.risk.successor import _plan

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")
SUBJECTS, READINGS = 8, 60
COLUMNS = {"vitals": {"encoder": "columns"}}


def wards(count):
    """Return the outcomes and readings of generated wards; two subjects of each have all its events."""
    rng, subject = np.random.default_rng(0), np.repeat(np.arange(count * SUBJECTS), READINGS)
    keys = pd.DataFrame({"unique_id": subject.astype(str), "ds": np.arange(len(subject)) % READINGS})
    y = (subject % SUBJECTS < 2) & (rng.random(len(subject)) < 0.4)
    outcomes = keys.assign(y=y.astype(int), member=[f"ward {ward}" for ward in subject // SUBJECTS])
    return outcomes, {"vitals": keys.assign(pulse=rng.normal(80 + 10 * y, 10))}


def founded(**options):
    outcomes, modalities = wards(1)
    data = RiskData(outcomes.drop(columns="member"), modalities)
    basis, _ = propose_basis(data, RiskOptions(nonlinear=False, encoders=COLUMNS, **options))
    return basis, read_cohort(data, basis)


@pytest.fixture(scope="module")
def ward():
    return founded()


def test_the_events_of_two_patients_make_no_update(ward):
    basis, cohort = ward
    assert "from 2 units, and an update needs 5 from 5 subjects" in shortage(cohort, basis)


def test_those_of_two_machines_do():
    basis, cohort = founded(min_units=2)
    assert shortage(cohort, basis) is None


@pytest.mark.parametrize("min_events", [1, 3, 10])
def test_no_number_of_cases_stands_in_for_a_subject(min_events):
    basis, _ = founded(min_events=min_events)
    rng = np.random.default_rng(min_events)
    for _ in range(200):
        subject = rng.integers(rng.integers(1, 50), size=3000)
        least = min_events * rng.integers(1, 3)  # a bin of the calibration needs twice as many
        chosen = subject < rng.integers(0, 2 * least)
        if Minimum.of(basis, subject, least).is_met(chosen):
            assert len(set(subject[chosen])) >= least


def test_a_simulation_names_the_setting_for_machines():
    with pytest.raises(InvalidValueError, match=r"if the subjects are machines, --min-units 2 "):
        lf.simulate_risk(*wards(2), privacy="open", nonlinear=False, encoders=COLUMNS)


@pytest.mark.parametrize(
    ("min_units", "privacy", "inherited"),
    [(5, None, None), (2, None, 2), (5, SecureSettings(), None), (2, SecureSettings(), None)],
    ids=["the default", "machines", "hidden", "hidden, under 0.5.0"],
)
def test_a_later_study_inherits_only_a_limit_that_differed_and_had_effect(
    ward, min_units, privacy, inherited
):
    basis = replace(ward[0], min_units=min_units)
    earlier = RiskDecisions(name="first", members=4, target="y", basis=basis, privacy=privacy)
    assert _plan(earlier, {"min_events": 10}, lacks_regime=False).min_units == inherited
    assert _risk_settings(earlier).get("min_units") == inherited
