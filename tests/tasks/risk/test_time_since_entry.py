"""The hazard of an event log depends on the time since entry, and cases do not overlap needlessly."""

from dataclasses import replace
from functools import cache

import numpy as np
import pandas as pd
import pytest
from support.risk.event_logs import CONSTANT, FALLING, HORIZON, RISING, study

import ledgerfed as lf
from ledgerfed.data.modalities.encoder import Work
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.tasks.risk.model.baseline import masked_terms
from ledgerfed.tasks.risk.model.cases.cohort import read_cohort
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.features.founding import propose_basis
from ledgerfed.tasks.risk.model.features.options import RiskOptions
from ledgerfed.tasks.risk.model.newton import newton_step
from ledgerfed.tasks.risk.model.task import RiskTask

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")
DAY_0 = pd.Timestamp("2024-01-01")


def trained(log, modalities, horizon=HORIZON, **options):
    mode = {} if "epsilon" in options else {"privacy": "open"}
    return lf.simulate_risk(log, modalities, horizon=horizon, **mode | options)


@cache
def falling():
    found = study(FALLING)
    return found, trained(found.log, found.modalities)


def cases_of(log, table, **options):
    data = RiskData(pd.DataFrame(log), {"t": pd.DataFrame(table)})
    basis, _ = propose_basis(data, RiskOptions(horizon=10, units={"t": {"x": (0, 1)}}, **options), Work())
    return basis, data, read_cohort(data, basis)


@pytest.mark.slow
def test_a_falling_hazard_gives_the_risk_at_entry_and_later():
    found, fed = falling()
    at_entry, severe = fed.predict(found.at(0)).risk, found.patients.severe == 1
    assert at_entry.mean() == pytest.approx(found.risk(0).mean(), rel=0.08)
    assert at_entry[severe].mean() == pytest.approx(found.risk(0)[severe].mean(), rel=0.1)
    for time in (30, 100, 150):
        assert fed.predict(found.at(time)).risk.mean() == pytest.approx(found.risk(time).mean(), rel=0.2)
    assert fed.predict().risk.tolist() == at_entry.tolist()
    assert fed.predict(found.at(30)).since_entry.eq(30).all()
    with pytest.warns(UserWarning, match="no risk for .* its times are dates"):
        assert fed.predict(found.at(DAY_0)).risk.isna().all()


@pytest.mark.slow
@pytest.mark.parametrize("options", [{}, {"ridge": 1000}, {"min_events": 30}], ids=str)
def test_wear_out_leaves_the_first_horizon_nearly_free_whatever_the_ridge_and_masks(options):
    found = study(RISING, 1200)
    fed = trained(found.log, found.modalities, **options)
    assert fed.predict(found.at(0)).risk.mean() < 0.006
    assert fed.predict(found.at(200)).risk.mean() == pytest.approx(found.risk(200).mean(), rel=0.25)


@pytest.mark.slow
def test_a_constant_hazard_stays_constant_and_is_uncertain_where_nobody_was_followed():
    found = study(CONSTANT)
    fed = trained(found.log, found.modalities)
    risks = {time: fed.predict(found.at(time)) for time in (0, 60, 200, 5000)}
    for time in (0, 60, 200):
        assert risks[time].risk.mean() == pytest.approx(found.risk(0).mean(), rel=0.15)
    assert risks[5000]["risk-hi-95"].min() > 0.9 > risks[200]["risk-hi-95"].median()


@pytest.mark.slow
@pytest.mark.parametrize(
    "options",
    [
        {"privacy": "secure-sum"},
        pytest.param({"privacy": "secure-sum", "batches": 3}, marks=pytest.mark.slow),
        {"epsilon": 8},
    ],
    ids=str,
)
def test_sums_follow_a_falling_and_a_rising_hazard(options):
    early, late = study(FALLING, 4000, (400, 800)), study(RISING, 4000)
    risks = trained(early.log, early.modalities, **options).predict(early.at(0)).risk
    assert risks.mean() == pytest.approx(early.risk(0).mean(), rel=0.25)
    fed = trained(late.log, late.modalities, **options)
    assert fed.predict(late.at(0)).risk.mean() < 0.02
    assert fed.predict(late.at(200)).risk.mean() == pytest.approx(late.risk(200).mean(), rel=0.35)


@pytest.mark.slow
def test_patients_who_enter_on_different_dates_and_are_measured_again_count_from_their_first_row():
    found = study(FALLING, 1000)
    entered = DAY_0 + pd.to_timedelta(np.random.default_rng(1).integers(0, 900, 1000), "D")
    log = found.log.assign(ds=entered + pd.to_timedelta(found.log.ds, "D"))
    visits = pd.concat(
        found.patients.assign(ds=entered + pd.Timedelta(days=day))[found.log.ds > day] for day in (0, 20, 40)
    )
    fed = trained(log, {"visits": visits}, "100 days", encoders={"visits": {"encoder": "static"}})
    assert fed.basis.every == "20 days"
    cases = found.at(entered)
    assert fed.predict(cases).risk.mean() == pytest.approx(found.risk(0).mean(), rel=0.15)

    later, newest = cases.head(3).assign(ds=lambda c: c.ds + pd.Timedelta(days=150)), visits.iloc[:3]
    whole, recent = fed.predict(later), {"visits": newest.assign(ds=later.ds)}
    assert whole.since_entry.tolist() == [150] * 3
    assert fed.predict(later, recent).since_entry.tolist() == [0] * 3
    assert fed.predict(later.assign(entry=entered[:3]), recent).risk.tolist() == pytest.approx(whole.risk)


@pytest.mark.slow
def test_machines_that_are_first_seen_when_old_count_from_the_entry_that_the_log_states():
    found = study(RISING, 2000)
    first_seen = np.random.default_rng(1).uniform(0, 200, 2000)
    alive = found.log.ds > first_seen
    table = found.patients.assign(ds=first_seen)[alive]
    fed = trained(found.log[alive].assign(entry=0), {"t": table}, encoders={"t": {"encoder": "static"}})
    assert any("column 'entry'" in note for note in fed.notes)
    risks = fed.predict(found.at(200)[alive])
    assert risks.since_entry.eq(200).all()
    assert risks.risk.mean() == pytest.approx(found.risk(200)[alive].mean(), rel=0.15)
    with pytest.warns(UserWarning, match="the event log states entries.*give the column 'entry'"):
        assert fed.predict(found.at(200)[alive], {"t": table}).risk.isna().all()


def test_a_case_begins_after_news_or_where_the_last_horizon_ends():
    log = {"unique_id": ["a", "b", "b"], "ds": [31, 3, 15], "y": [0, 1, 0]}
    table = {"unique_id": ["a", "a", "b"], "ds": [0, 1, 0], "x": [1, 2, 3]}
    _, _, cohort = cases_of(log, table, every=2)
    assert [*zip(cohort.cases.units, cohort.cases.times, strict=True)] == [
        *(("a", time) for time in (0, 2, 12, 22)),
        *(("b", time) for time in (0, 4, 14)),
    ]


def test_a_stated_entry_starts_the_time_at_risk_and_an_event_at_entry_counts():
    log = {"unique_id": ["a", "b", "c"], "ds": [0, 0, 65], "y": [1, 0, 1], "entry": [None, None, 50]}
    basis, _, cohort = cases_of(log, {"unique_id": ["a", "b", "c"], "x": [1, 2, 3]})
    assert (basis.every, cohort.cases.units.tolist()) == ("10", ["a", "c", "c"])
    assert (cohort.cases.times.tolist(), cohort.cases.since_entry.tolist()) == ([0, 50, 60], [0, 0, 1])
    assert cohort.rows(basis).events.tolist() == [[1, 0, 0, 0], [0, 0, 0, 0], [0, 1, 0, 0]]


@pytest.mark.parametrize(
    ("entry", "said"),
    [([1, 2], "'a' has the 'entry' 1 and 2"), (["2024-01-01"] * 2, "are dates"), (["soon", 1], "'soon'")],
)
def test_an_entry_that_cannot_be_used_is_named(entry, said):
    log = {"unique_id": ["a", "a"], "ds": [5, 9], "y": [1, 0], "entry": entry}
    with pytest.raises(InvalidValueError, match=said):
        cases_of(log, {"unique_id": ["a"], "x": [1]})


def test_a_stored_basis_keeps_its_bytes_and_its_cases():
    log = {"unique_id": ["a", "b"], "ds": [4, 0], "y": [1, 1], "entry": ["by hand", "by hand"]}
    table = {"unique_id": ["a", "b"], "x": [1, 2]}
    new, data, _ = cases_of({**log, "entry": [0, 0]}, table)
    old = replace(new, knots=(), intervals=4, every="1")
    assert (b"knots" in old.to_bytes(), RiskBasis.from_bytes(old.to_bytes())) == (False, old)
    assert RiskBasis.from_bytes(new.to_bytes()) == new
    cohort = read_cohort(replace(data, outcomes=pd.DataFrame(log)), old)
    assert (cohort.cases.times.tolist(), cohort.cases.since_entry) == ([0, 1, 2, 3], None)
    assert cohort.rows(old).width == len(old.columns) + 4


def test_an_update_does_not_hold_the_row_of_the_longest_survivor():
    ids = [*range(40)]
    log = {"unique_id": ids, "ds": [*np.linspace(1, 18, 39), 300], "y": np.arange(40) % 2}
    table = {"unique_id": ids, "x": [*np.linspace(-1, 1, 39), 3]}
    basis, _, cohort = cases_of(log, table, ridge=0, site_intercepts=False)
    rows, theta = cohort.rows(basis), np.zeros(basis.width)
    whole = newton_step(rows, basis, theta, 40)
    sent = newton_step(rows, basis, theta, 40, masked_terms(rows, cohort.unit, basis))
    alone = basis.width - 4
    assert whole.information[0, alone] / whole.information[-1, alone] == pytest.approx(3)
    assert not sent.information[: len(basis.columns), alone].any()
    assert sent.moment == pytest.approx(whole.moment)


def test_the_own_model_of_a_member_without_events_has_a_flat_baseline():
    ids = [*range(6)]
    basis, _, cohort = cases_of({"unique_id": ids, "ds": 90, "y": 0}, {"unique_id": ids, "x": ids})
    assert np.abs(cohort.rows(basis).fit(1.0)[-basis.intervals : -1]).max() < 1e-4


def test_spellings_of_one_id_hide_no_less_than_the_id_does():
    spellings = ["P7", "p7", "P07", "p07", "P007", "p007"]
    ids = [*(f"Q{number}" for number in range(39)), *spellings]
    log = {"unique_id": ids, "ds": [*np.linspace(1, 18, 39), *[300] * 6], "y": [*np.arange(39) % 2, *[0] * 6]}
    basis, _, cohort = cases_of(log, {"unique_id": ids, "x": [0] * 39 + [3] * 6}, ridge=0)
    assert len(set(cohort.patients)) == 40 < cohort.units

    task = RiskTask(cohort, basis)
    assert not task._shown_terms[:, :, -4].any()
    assert np.ptp(task._masked_design.X[:, 0]) == 0


def test_a_prediction_needs_no_log_beside_the_attributes():
    rng = np.random.default_rng(1)
    log = pd.MultiIndex.from_product([range(30), range(120)], names=["unique_id", "ds"]).to_frame(index=False)
    attributes = pd.DataFrame({"unique_id": range(30), "age": rng.normal(60, 9, 30)})
    ends = log.groupby("unique_id").tail(1)
    outcomes = ends.assign(y=ends.unique_id % 2, member=ends.unique_id % 3 > 0)
    fed = trained(
        outcomes, {"log": log.assign(heat=rng.normal(20, 1, len(log))), "att": attributes}, horizon=10
    )
    assert fed.basis.encodings[0].settings["window"]
    assert fed.predict(modalities={"att": attributes}).risk.between(0, 1).sum() == 30
