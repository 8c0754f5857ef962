"""`where` gives what the same table gives without the other rows, wherever a table is read."""

import numpy as np
import pandas as pd
import polars as pl
import pytest
from support.federations.consortium import on_paper
from support.federations.site_studies import PLAN
from support.forecast.exports import flow, historian, some_rows
from support.harness.node_processes import called

import ledgerfed as lf
from ledgerfed.data.modalities.reading.source import open_source
from ledgerfed.data.tables.conditions.where import equals, passing_rows
from ledgerfed.data.tables.layout.new_study import new_study
from ledgerfed.data.tables.source import Source
from ledgerfed.errors import InvalidValueError, NotFoundError
from ledgerfed.sdk.datasets import SiteData
from ledgerfed.sdk.own_files import own_files
from ledgerfed.sdk.toml_text import toml_text
from ledgerfed.tasks.risk.cohort_files import risk_data

CELLS = {
    "Unit": ["kWh.", "m³", "ＫWH", ""],
    "Value (raw)": ["1,5", "Bad Input", "20", "3"],
    "day": ["31.01.2026", "01.02.2026", "", "15.02.2026"],
    "service_date": ["20260131", "20260201", "20260202", "20260203"],
    "code": ["007", "3A", "7", "12"],
    "unix": ["1769000000", "1769900000", "1770000000", "1771000000"],
    "month": ["202511", "202512", "202601", "202602"],
    "ok": ["1", "0", "1", ""],
    "mark": ["x", "-", "None", ""],
}


@pytest.mark.parametrize(
    ("condition", "rows"),
    [
        ("Unit == 'kWh'", [0, 2]),
        ("unit != 'kWh'", [1]),
        ("Unit != 'kWh' or missing(Unit)", [1, 3]),
        ("Unit != 'MWh'", [0, 1, 2]),
        ('Q("Value (raw)") < 10', [0, 3]),
        ("day >= '2026-02-01'", [1, 3]),
        ("service_date >= '2026-02-02'", [2, 3]),
        ("service_date >= 20260202", [2, 3]),
        ("unix >= '2026-02-01'", [2, 3]),
        ("month < '2026-01-01' and ok == 1", [0]),
        ("code in ['007', '3A']", [0, 1]),
        ("ok & Unit == 'kWh'", [0, 2]),
        ("mark == 'x'", [0]),
        ("mark == 'None'", [2]),
    ],
)
def test_conditions_on_cells_as_people_write_them(condition, rows):
    passes, note = passing_rows(condition, "t.csv", CELLS, ";")
    assert np.flatnonzero(passes).tolist() == rows
    assert f"kept {len(rows)} of 4 rows" in note


@pytest.mark.parametrize(
    ("condition", "error", "words"),
    [
        ("Units == 'kWh'", NotFoundError, "no column 'Units'"),
        ("Unit = 'kWh'", InvalidValueError, "write == to compare"),
        ("Unit == kWh", NotFoundError, "quote"),
        ("Unit != 'kwH '  + 1", InvalidValueError, "expression"),
        ("Unit != 'MWh'", InvalidValueError, "choose among 'kWh.', 'm³'"),
        ("day >= 2026-10-15", InvalidValueError, "write a date in quotes"),
        ("day >= 20260201", InvalidValueError, "'day' holds dates"),
        ("ok >= '2026-02-01'", InvalidValueError, "no dates"),
        ("ok > 1", InvalidValueError, "kept 0 of 4"),
        ("1 > 0", InvalidValueError, "names no column"),
        ("__import__('os')", InvalidValueError, "names no column"),
    ],
)
def test_a_wrong_condition_is_refused_in_a_new_study(condition, error, words):
    with new_study(), pytest.raises(error, match=words):
        passing_rows(condition, "t.csv", CELLS, ";")


@pytest.mark.parametrize("level", ["Good", "192", "-1.5", "007", "", "-", 'say "no"', "it's", "m³"])
def test_the_suggested_condition_keeps_exactly_its_level(level):
    for heading in ("Unit", "Data Quality", "in", "Qualität", 'a "b"', "it's"):
        passes, _ = passing_rows(equals(heading, level), "t.csv", {heading: [level, "other", level, "5"]})
        assert passes.tolist() == [True, False, True, False]


def test_a_column_is_read_as_if_the_other_rows_were_not_there(tmp_path):
    states = historian().assign(Tagname="XV1", Value="Open", TimeStamp="unknown")
    pd.concat([states, states, historian()]).to_csv(file := tmp_path / "tags.csv", index=False)
    table = Source(str(file), where="Tagname == 'FT101' and DataQuality == 'Good'").read()
    np.testing.assert_array_equal(table.columns["Value"].values, flow()[~some_rows()])


@pytest.mark.parametrize("kind", [pd.DataFrame, pl.from_pandas], ids=["pandas", "polars"])
@pytest.mark.filterwarnings("ignore::UserWarning")
def test_a_simulated_forecast(kind):
    names = {"time_col": "TimeStamp", "target_col": "Value", "id_col": "Tagname", "family": "ar"}
    chosen = lf.simulate(kind(historian()), 1, where="DataQuality == 'Good'", **names)
    clean = lf.simulate(kind(historian()[~some_rows()]), 1, **names)
    assert chosen.forecast()["ledgerfed"][0] == clean.forecast()["ledgerfed"][0]
    assert any("kept 3" in note for note in chosen.notes)


def patients():
    random = np.random.default_rng(0)
    return pd.DataFrame(
        {
            "patient_id": range(400),
            "site": random.choice([*"ABCD"], 400),
            "age": random.integers(30, 90, 400),
            "dead": random.integers(0, 2, 400),
            "consent": random.choice(["yes", "no"], 400, p=[0.8, 0.2]),
        }
    )


CONSENTING = int((patients().consent == "yes").sum())


def test_statistics_and_risks(tmp_path):
    patients().to_csv(file := tmp_path / "p.csv", index=False)
    for table in (patients(), file):
        study = lf.simulate_statistics(table, "site", where="consent == 'yes'")
        assert f"{CONSENTING} rows from 4" in study.describe(["age"]).summary()
    source = Source(str(file), series="patient_id", where="consent")
    assert (
        len(open_source("outcomes", risk_data(source, {}).outcomes, ["patient_id"], "ds").frame) == CONSENTING
    )


@pytest.mark.ci
def test_a_risk_simulation_by_the_command(tmp_path):
    patients().to_csv(file := tmp_path / "p.csv", index=False)
    line = "--task risk --target dead --member-col site --predictors age --details --where"
    ended = called("simulate", str(file), *line.split(), "consent == 'yes'", "--where", "age > 0")
    assert f"kept {CONSENTING} of 400 rows" in ended.out


@pytest.mark.ci
def test_a_data_set_has_only_its_rows_in_the_codebook_and_in_every_study(tmp_path):
    sites = on_paper(tmp_path)
    home, plan = sites.home("north"), tmp_path / "plan.toml"
    plan.write_text(PLAN)
    table = patients().assign(ward=lambda rows: np.where(rows.consent == "yes", rows.site, "secret"))
    table.to_csv(home / "p.csv", index=False)
    data = {"registry": {"path": "p.csv", "where": "consent == 'yes'"}}
    (home / "site.toml").write_text(toml_text({"url": "https://node.example", "data": data}))
    registry = SiteData.all(home)["registry"]
    entries = registry.suggest_codebook().entries
    assert "secret" not in repr(entries)
    registry.confirm(entry for entry in entries if entry.column != "consent")

    older = int(((table.consent == "yes") & (table.age >= 50)).sum())
    options = "--task", "statistics", "--option", f"plan={plan}", "--purpose", "Count", "--where", "age >= 50"
    for name, named in (("by-name", "registry"), ("by-place", home / "p.csv")):
        assert f"kept {older} of 400 rows" in sites.done("north", "study", "propose", name, named, *options)
        assert (
            own_files(sites.record("north", name).folder).source.where == "(consent == 'yes') and (age >= 50)"
        )
