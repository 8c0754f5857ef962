"""Comparisons and members' own reports of an event log are weighted for censoring."""

from dataclasses import replace

import numpy as np
import pytest
from support.risk.event_logs import CONSTANT, HORIZON, study

import ledgerfed as lf
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.risk.newton import Summary, Validation
from ledgerfed.report.risk_sections import risk_sections
from ledgerfed.results.risk.figures import RiskFigures, RiskRound
from ledgerfed.tasks.risk.model.measures.validation import validation
from ledgerfed.tasks.risk.model.personalisation.local import fit_alone
from ledgerfed.tasks.risk.model.personalisation.personal import own_comparison

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")
SHORT = {"watched": (1, 160), "count": 2400}


@pytest.fixture(scope="module")
def fed():
    found = study(CONSTANT, **SHORT)
    return lf.simulate_risk(found.log, found.modalities, horizon=HORIZON, privacy="open")


def reported(fed, basis):
    """Return the figures of a round in which every member reports on its own model."""
    summaries = {}
    for index, cohort in enumerate(fed.trained.cohorts.values()):
        local = fit_alone(cohort, basis)
        said = validation(cohort, basis, local.held_out, local)
        summary = Summary(cohort.events, len(cohort) - cohort.events, validation=said)
        summaries[index] = Summary.from_bytes(summary.to_bytes())
    rounds = fed.trained.rounds
    figures = RiskFigures.of(fed.basis, rounds.model, [RiskRound(5, rounds.fit, summaries)])
    return figures.rounds[-1], str(risk_sections(figures, str))


@pytest.mark.slow
def test_a_right_model_is_calibrated_although_most_cases_are_censored(fed):
    other = study(CONSTANT, seed=1, **SHORT)
    held = fed.held_out(other.log.drop(columns="member"), other.modalities)
    table = held.table()
    assert (table.censored > table.cases / 2).all()
    assert (table.cases + table.left_out == len(held.tests["m0"])).all()
    assert table.groupby("model").calibration_intercept.mean().abs().max() < 0.25
    assert table.concordance.between(0.62, 0.78).all()
    assert "weighted for censoring" in held.summary()[-1]
    assert held.losses()["m0"].errors()["local"] == pytest.approx(table.log_loss[0])


def test_a_member_compares_under_censoring(fed):
    own = own_comparison(fed.trained.cohorts["m0"], fed.basis, fed.trained.rounds.model, 1.0)
    assert own.calibration_intercept.abs().max() < 0.3
    assert own.censored.min() > 200


@pytest.mark.slow
def test_members_report_weighted_figures_and_the_page_says_so(fed):
    last, page = reported(fed, fed.basis)
    said = last.validation
    assert (said.weighted, len(said.members)) == (True, 4)
    predicted = np.average([g.risk for g in said.calibration], weights=[g.cases for g in said.calibration])
    assert said.events / said.cases == pytest.approx(predicted, rel=0.15)
    assert 0.6 < said.concordance < said.auroc + 0.03
    assert "figures are weighted for censoring" in page
    assert f"{said.brier:.3f}" in page


def test_members_of_an_earlier_federation_send_no_new_key_and_the_page_says_what_is_left_out(fed):
    last, page = reported(fed, replace(fed.basis, knots=(), intervals=4))
    assert not any(b"brier" in summary.to_bytes() for summary in last.summaries.values())
    assert (last.validation.weighted, last.validation.brier) == (False, None)
    assert "not weighted for censoring" in page


def test_a_report_has_all_weighted_figures_or_none():
    with pytest.raises(InvalidValueError, match="or none"):
        Validation(1, 1, 1, 1, (), brier=1)
