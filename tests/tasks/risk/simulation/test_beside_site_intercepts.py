"""What site intercepts must leave right: the level without a modality, design effects and personal models.

All data are generated.
"""

from functools import cache

import numpy as np
import pandas as pd
import pytest
from hypothesis import given
from hypothesis import strategies as st
from scipy.special import expit

import ledgerfed as lf
from benchmarks.risk.conformance import generated
from benchmarks.risk.conformance.layouts import LAYOUTS, laid_out, rows_of
from ledgerfed.consensus.newton.modality_means import NUMBERS, means_and_shift
from ledgerfed.protocol.risk.newton import FARTHEST_MEAN
from ledgerfed.protocol.score import ONE
from ledgerfed.tasks.risk.model.measures.validation import held_out
from ledgerfed.tasks.risk.model.personalisation.own_information import with_estimated_precision

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")


@cache
def federation_of(layout):
    data = laid_out(generated.stays(12), LAYOUTS[layout], 12)
    tables = {name: rows_of(table, data.train) for name, table in data.modalities.items()}
    return lf.simulate_risk(data.train[["unique_id", "y", "member"]], tables), data


@pytest.mark.parametrize("layout", ["disjoint", "three-kinds"])
def test_each_kind_of_member_gets_the_event_rate_from_the_global_model(layout):
    fed, data = federation_of(layout)
    for kind in LAYOUTS[layout]:
        cases = data.train.loc[data.train.kind == kind.name, ["unique_id"]]
        risks = fed.predict(cases, {name: rows_of(data.modalities[name], cases) for name in kind.modalities})
        assert risks.risk.mean() == pytest.approx(data.train.y.mean(), rel=0.12), kind.name


@given(st.lists(st.integers(-(2**40), 2**40), min_size=4 * NUMBERS, max_size=4 * NUMBERS))
def test_no_total_moves_the_intercept_further_than_the_farthest_means(total):
    basis = federation_of("disjoint")[0].basis
    means, shift = means_and_shift(basis, total, [ONE] * basis.width)
    assert max(map(abs, means)) <= FARTHEST_MEAN
    assert abs(shift) <= FARTHEST_MEAN * len(basis.columns)


def test_the_intercept_stays_if_no_member_lacks_a_modality():
    basis = federation_of("disjoint")[0].basis
    assert means_and_shift(basis, [1000, 500, 0] * 4, [ONE] * basis.width) == ((ONE // 2,) * 4, 0)


def visits_of_patients():
    """Return ten visits of each patient. The outcome mostly follows the patient, and the dose the visit."""
    rng, patient = np.random.default_rng(0), np.repeat(range(200), 10)
    dose = rng.normal(size=(3, len(patient)))
    y = rng.binomial(1, expit(rng.normal(0, 3, 200)[patient] + 0.5 * dose[0]))
    table = pd.DataFrame(dose.T).add_prefix("dose")
    return table.assign(unique_id=patient, ds=np.tile(range(10), 200), y=y, member=patient % 4)


def test_the_design_effect_of_open_updates_is_that_of_the_slopes():
    fed = lf.simulate_risk(visits_of_patients(), privacy="open", nonlinear=False)
    assert fed.trained.rounds.fit.design_effect / ONE < 1.5


@pytest.mark.parametrize("privacy", ["secure-sum", "open"])
def test_rows_of_one_patient_widen_the_interval_also_if_each_row_is_a_case(privacy):
    visits = visits_of_patients().rename(columns={"unique_id": "patient"})
    visits["smokes"] = visits.patient // 4 % 2
    fed = lf.simulate_risk(visits[["patient", "smokes", "y", "member"]], id_col="rows", privacy=privacy)
    assert {column.feature for column in fed.basis.columns} == {"smokes"}
    assert fed.trained.rounds.fit.design_effect / ONE > 4


def test_held_out_risks_stay_near_the_fitted_ones_at_a_site_with_a_far_intercept():
    rng, site = np.random.default_rng(0), np.repeat(range(6), 150)
    wear = rng.normal(size=len(site))
    common = wear - 2.5 * (site == 0)
    table = pd.DataFrame(common[:, None] + rng.normal(0, 0.5, (len(site), 40))).add_prefix("s")
    y = rng.binomial(1, expit(4 * (wear - 0.8)))
    trained = lf.simulate_risk(table.assign(y=y, member=(site + 1) % 6), nonlinear=False).trained
    cohort, rounds = trained.cohorts["1"], trained.rounds
    shared = with_estimated_precision(trained.basis, rounds.model, rounds.fit, cohort)
    rows = cohort.rows(trained.basis)
    moves = held_out(cohort, rows, trained.basis, shared, weight=1.0) - rows.log_odds(shared.theta)
    assert np.abs(moves).mean() < 0.35
