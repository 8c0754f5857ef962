"""A model says how much history it needs, and a case with less gets a doubt; all data are generated."""

from dataclasses import replace
from functools import cache

import numpy as np
import pandas as pd
import pytest

import ledgerfed as lf
from ledgerfed.data.modalities.encode import has_codes_outside
from ledgerfed.data.modalities.reading.read import read_modality
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.features.founding import propose_basis
from ledgerfed.tasks.risk.model.features.options import RiskOptions
from ledgerfed.tasks.risk.model.predictions.export import export_model
from ledgerfed.tasks.risk.model.predictions.needed_history import history_in_words
from ledgerfed.tasks.risk.model.predictions.predict import asked_cases
from ledgerfed.tasks.risk.model.predictions.short_history import with_short_histories
from ledgerfed.tasks.risk.model.predictions.since_entry import with_entry
from ledgerfed.tasks.risk.successor import basis_in_words

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")
RNG = np.random.default_rng(0)
LIVES = RNG.integers(100, 160, 18)
ROWS = pd.concat(
    pd.DataFrame({"unique_id": k, "ds": age, "wear": 20 + 4 * (age / life) ** 4 + RNG.normal(0, 0.5, life)})
    for k, life in enumerate(LIVES)
    for age in [np.arange(1, life + 1)]
)
LOG = pd.DataFrame({"unique_id": range(18), "ds": LIVES + 1, "y": 1, "member": np.arange(18) % 3})
WINDOW = "the rows of the last 60 units of ds"
STATED = f"{WINDOW}, and the unit's entry"
LATE = "its rows of 'a' begin late; send the older rows, or give its 'entry' if it is new"
ALL = "all rows since the entry, to compute the features 'change', 'count', 'std'"


@cache
def federation():
    return lf.simulate_risk(LOG, {"a": ROWS}, horizon=20, every=10, nonlinear=False, privacy="open")


def basis_of(tables=None, outcomes=LOG, horizon=20, **settings):
    tables = tables or {"a": ROWS}
    options = RiskOptions(horizon=horizon, encoders=dict.fromkeys(tables, settings))
    return propose_basis(RiskData(outcomes.drop(columns="member"), tables), options)[0]


@cache
def usual():
    return basis_of()


def rows(first, last=95):
    return ROWS.query("unique_id == 0 and @first <= ds <= @last")


def said(basis, tables, **case):
    """Return the doubt of one case, and why it gets no risk."""
    given = pd.DataFrame([{"unique_id": 0, **case}])
    read, cases, frame = asked_cases(given, tables, "unique_id", "ds")
    cases = with_entry(basis, cases, given, read, None, ("unique_id", "ds"))
    return with_short_histories(frame.assign(doubts=""), basis, read, cases).doubts[0], [
        *filter(None, cases.withheld)
    ]


@pytest.mark.slow
def test_the_stated_stretch_gives_the_risk_of_the_whole_log_and_a_shorter_one_a_doubt():
    fed, firsts = federation(), {"all": 1, "stated": 36, "short": 86}
    table = pd.concat(rows(first).assign(unique_id=name) for name, first in firsts.items())
    found = fed.predict(pd.DataFrame({"unique_id": [*firsts], "ds": 95, "entry": 1}), {"a": table})
    assert fed.needed_history == {"a": STATED}
    assert found.risk[1] == pytest.approx(found.risk[0], rel=1e-12)
    assert found.risk.isna().tolist() == [False, False, True]
    doubt = f"no risk: {LATE}; a: the rows begin at 86, but the model needs {WINDOW}"
    assert found.doubts.tolist() == ["", "", doubt]


@pytest.mark.slow
def test_the_need_is_in_the_study_and_in_the_export():
    fed = federation()
    assert basis_in_words(fed.basis)["history of a"] == STATED
    assert export_model(fed.basis, fed.trained.rounds.model, fed.trained.rounds.fit, 1)["history"] == [
        {"modality": "a", "needs": STATED, "window": "60", "values": None, "from_entry": False}
    ]


def test_long_logs_get_a_window_and_its_rows_suffice():
    assert history_in_words(usual()) == {"a": STATED}
    assert said(usual(), {"a": rows(36)}, ds=95, entry=1) == ("", [])
    assert said(usual(), {"a": rows(46)}, ds=95, entry=1)[0].endswith(f"at 46, but the model needs {WINDOW}")


def test_a_young_unit_gets_no_doubt():
    for first, now, entry in ((1, 10, 1), (1, 10, 0), (1, 1, 0), (86, 95, 85), (95, 95, 95)):
        assert said(usual(), {"a": rows(first, now)}, ds=now, entry=entry) == ("", [])
    assert said(usual(), {"a": rows(1, 10)}, ds=10) == ("", [])


def test_a_single_row_and_a_case_without_a_time_are_judged_too():
    assert "begin at 95," in said(usual(), {"a": rows(95)}, ds=95, entry=1)[0]
    assert "begin at 86," in said(usual(), {"a": rows(86)}, entry=1)[0]
    assert said(usual(), {"a": rows(86)}, ds=50, entry=1)[0] == ""  # the modality is missing


def test_without_an_entry_a_short_log_that_does_not_begin_at_zero_gets_a_doubt():
    doubt = f"a: the rows begin at 86 (no 'entry' says that the unit is new), but the model needs {WINDOW}"
    assert said(usual(), {"a": rows(86)}, ds=95) == (doubt, [LATE])
    assert said(replace(usual(), knots=(), intervals=4), {"a": rows(36)}, ds=95) == ("", [])


@pytest.mark.parametrize("settings", [{}, {"window": ""}, {"window": "", "statistics": ["last"]}])
def test_a_hazard_doubts_an_entry_that_it_takes_from_a_late_first_row(settings):
    basis = basis_of(**settings)
    doubt = "a: the first row, at 20, is taken for the entry; give the column 'entry'"
    assert said(basis, {"a": rows(20)}, ds=95) == (doubt, [])
    assert said(basis, {"a": rows(1)}, ds=95) == ("", [])


def test_a_model_without_a_window_needs_all_rows_since_the_entry():
    basis = basis_of(window="", statistics=["last", "change", "count", "std"])
    assert history_in_words(basis) == {"a": ALL}
    for one in (basis, replace(basis, knots=(), intervals=4)):  # as earlier releases founded them
        doubt = said(one, {"a": rows(36)}, ds=95, entry=1)[0]
        assert doubt == f"a: the rows begin at 36 (entry at 1), but the model needs {ALL}"
        assert said(one, {"a": rows(1)}, ds=95, entry=1)[0] == ""


def test_a_model_of_the_newest_values_needs_only_those():
    basis = basis_of(window="", statistics=["last", "recent"])
    assert history_in_words(basis) == {"a": "the last 10 values of each variable, and the unit's entry"}
    assert [bool(said(basis, {"a": rows(first)}, ds=95, entry=1)[0]) for first in (86, 87)] == [False, True]


def test_beside_a_whole_modality_a_cut_one_is_doubted_and_a_late_measurement_is_not():
    basis = basis_of({"a": ROWS, "b": ROWS})
    assert said(basis, {"a": rows(1), "b": rows(86)}, ds=95, entry=1)[0].startswith("b: the rows begin at 86")
    assert said(basis, {"a": rows(1), "b": rows(80)[::10]}, ds=95, entry=1)[0] == ""
    assert said(basis, {"a": rows(86), "b": rows(86)}, ds=95, entry=1)[0].startswith("a, b: ")


def test_without_a_horizon_an_entry_gives_the_doubt_and_another_column_of_that_name_is_ignored():
    basis = basis_of(outcomes=LOG.assign(ds=95, y=LIVES < 120), horizon="")
    assert "all rows since the entry" in said(basis, {"a": rows(86)}, ds=95, entry=1)[0]
    assert said(basis, {"a": rows(1)}, ds=95, entry="emergency") == ("", [])
    assert "no 'entry' says" in said(basis, {"a": rows(86)}, ds=95, entry="emergency")[0]


def test_a_table_of_events_is_judged_by_its_rows_with_times():
    def events(table):
        long = table.melt(["unique_id", "ds"], var_name="code", value_name="numeric_value")
        return long.rename(columns={"unique_id": "subject_id", "ds": "time"})

    basis = basis_of({"a": events(ROWS)})
    assert basis.encodings[0].encoder == "events"
    assert [bool(said(basis, {"a": events(rows(first))}, ds=95, entry=1)[0]) for first in (1, 36)] == [0, 1]


def test_dates_and_a_delay():
    def dated(table):
        return table.assign(ds=pd.Timestamp("2026-01-01") + pd.to_timedelta(table.ds, "D"))

    basis = basis_of({"a": dated(ROWS)}, dated(LOG), "20 days", delay="5 days")
    assert history_in_words(basis)["a"].startswith("the rows of the last 60 days, counted from 5 days before")
    case = {"ds": pd.Timestamp("2026-04-06"), "entry": pd.Timestamp("2026-01-01")}
    assert [bool(said(basis, {"a": dated(rows(first))}, **case)[0]) for first in (31, 36)] == [False, True]
    assert said(basis, {"a": dated(rows(36))}, ds=case["ds"]) == ("", [LATE])
    assert "tell no entry" in said(basis, {"a": dated(rows(30))}, ds=case["ds"])[1][0]
    assert said(basis, {"a": dated(rows(1))}, ds=case["ds"]) == ("", [])


def test_logs_that_are_short_or_have_a_rare_variable_are_read_whole():
    for table in (ROWS[ROWS.ds % 10 == 0], ROWS.assign(oil=ROWS.wear.where(ROWS.ds % 50 == 0))):
        assert basis_of({"a": table}).encodings[0].settings["window"] == ""


def test_a_table_is_encoded_again_only_if_the_bounds_leave_out_a_value():
    (encoding,) = usual().encodings
    for wear, expected in ((998, False), (999, True)):
        assert has_codes_outside(encoding, read_modality("a", rows(90).assign(wear=wear))) is expected


@pytest.mark.slow
def test_a_simulation_reads_a_file_again_once_it_has_changed(tmp_path):
    ROWS.to_csv(file := tmp_path / "a.csv", index=False)
    fed, case = (
        lf.simulate_risk(LOG, {"a": file}, horizon=20, every=10, privacy="open"),
        LOG[["unique_id"]].assign(ds=50),
    )
    before = fed.features(case)["a/wear.last"]
    ROWS.assign(wear=ROWS.wear + 1).to_csv(file, index=False)
    assert fed.features(case)["a/wear.last"].to_numpy() == pytest.approx(before.to_numpy() + 1)
