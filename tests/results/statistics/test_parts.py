"""An analysis's further tables: what is released of them, and where a reader finds them."""

import csv
import io
import json
import re
import shutil
from html import unescape

import numpy as np
import pandas as pd
import pytest
from fastapi.testclient import TestClient
from ledgerfed_api import Settings, create_app
from support.harness.node_processes import called
from support.statistics.method_studies import COLUMNS, CURVES, LINEAR, WEIGHTED, cohort, study_of
from support.statistics.shown_studies import FORMULA, MARKUP, index, walk_of

from ledgerfed.node.runtime.summing import MODEL
from ledgerfed.protocol.model import encode_model
from ledgerfed.protocol.task import STATISTICS

ROWS = cohort(2, 61)


def test_a_released_flow_redacts_a_filter_that_removes_few_and_rounds_the_rest():
    rows = ROWS.assign(age=ROWS.age.where(ROWS.index >= 3, 20), y=ROWS.y.where(ROWS.index < 114))
    fit = study_of(rows).glm("y ~ arm", subset="age > 25")
    assert fit.flow.removed.tolist() == [0, 3, 8]
    np.testing.assert_array_equal(
        fit.release().flow[["removed", "remaining"]].T, [[0, np.nan, 10], [120, 120, 110]]
    )
    assert "about 10 incomplete rows were left out" in fit.release().notes


def test_released_curves_have_no_small_number_at_risk_and_no_median_of_a_few_events():
    rows = ROWS.assign(days=ROWS.days.clip(upper=15), dead=ROWS.dead * (ROWS.arm == "control"))
    treated = rows.index[rows.arm == "treated"]
    rows.loc[treated[:2], ["days", "dead"]] = 19, 1
    rows.loc[treated[2:5], "arm"] = "other"
    exact = study_of(rows).kaplan_meier("days", "dead", "arm", times=[0, 5, 18])
    assert exact.at_times.at_risk.iloc[-1] == exact.medians.events.iloc[-1] == 2
    assert exact.medians["median"].iloc[-1] == 19
    public = exact.release()
    assert public.medians.group.tolist() == public.at_times.group.unique().tolist() == ["control", "treated"]
    assert public.medians[["events", "median", "lower", "upper"]].iloc[-1].isna().all()
    assert public.at_times[["at_risk", "survival"]].iloc[-1].isna().all()
    counts = pd.concat([public.at_times.at_risk, public.medians["rows"], public.medians.events]).dropna()
    assert ((counts >= 5) & (counts % 3 == 0)).all()
    assert (public.logrank, public.stratified_logrank) == (None, None)
    assert "not reached" not in public.summary().split("Median survival")[1].splitlines()[3]


def test_a_released_difference_follows_from_the_counts_that_are_shown():
    rows = ROWS.assign(rare=ROWS.index < 6, old=ROWS.age > 60)
    exact = study_of(rows).describe(["rare", "old"], by="arm")
    public = exact.release()
    found = public.table.query("group == 'all'").groupby("column").smd.first()
    assert exact.table.query("group == 'all'").smd.notna().all()
    assert np.isnan(found["rare"])
    counts = public.crosstab("old").iloc[:, :2]
    shares = (counts / counts.sum()).iloc[1].to_numpy()
    assert found["old"] == pytest.approx(abs(shares[0] - shares[1]) / np.mean(shares * (1 - shares)) ** 0.5)
    assert "SMD" in public.summary()


def test_a_released_note_does_not_count_the_few_rows_of_a_site_without_events():
    rows = ROWS.assign(site=ROWS.site.where(ROWS.index >= 3, "small"), dead=ROWS.dead * (ROWS.index >= 3))
    fit = study_of(rows).glm("dead ~ age", "binomial", site_effects="fixed")
    assert "3 rows inform no coefficient" in fit.summary()
    assert "some rows inform no coefficient" in fit.release().summary()


@pytest.mark.parametrize("coded", [bool, int, lambda has: 1.25 + has], ids=["truth", "0 and 1", "other"])
def test_a_released_balance_gives_back_no_count(coded):
    """With all its digits, a difference of two shares fits only one table of counts."""
    treated, controls = (ROWS.index[ROWS.arm == arm] for arm in ("treated", "control"))
    rows = ROWS.assign(rare=[*map(coded, ROWS.index.isin([*treated[:2], *controls[:13]]))])
    fit = study_of(rows).glm("y ~ arm", propensity="arm ~ rare + age")
    shares = np.array([2 / len(treated), 13 / len(controls)])
    exact, public = fit.balance.smd_before, fit.release().balance.smd_before
    assert exact[0] == pytest.approx(
        (shares[0] - shares[1]) / np.mean(shares * (1 - shares)) ** 0.5, rel=0.01
    )
    assert np.isnan(public[0])
    assert public[1] == round(exact[1], 2)


@pytest.fixture(scope="module")
def walk():
    """Return a finished study in which a level, and so a filter and a term, is markup, and one a formula."""
    levels = {"control": FORMULA, "treated": MARKUP}
    rows = cohort(5, 10).replace({"arm": levels})
    subset = f"arm == '{MARKUP}' or age > 35"
    fit = LINEAR | WEIGHTED | {"name": "fit", "heterogeneity": "arm", "subset": subset}
    columns = COLUMNS | {"arm": {"levels": [*levels.values()]}}
    return walk_of(
        [CURVES | {"name": "curves"}, fit], columns=columns, rows=rows, keep_patients=True
    ).finish()


@pytest.mark.slow
def test_json_files_rest_and_the_page_have_the_same_parts_and_keep_names_as_text(walk, tmp_path, empty_store):
    shutil.copytree(empty_store, home := tmp_path / "node")
    path = index(walk, home)
    (home / "key.json").write_text("{}")
    (home / STATISTICS).mkdir()
    (home / STATISTICS / MODEL).write_bytes(encode_model(walk.standing.model))
    said = json.loads(
        called("results", "--dir", str(home), "--exact", "--json", "--csv", str(tmp_path / "out")).out
    )
    parts = {f"{one['name']}.{part['name']}": part for one in said["results"] for part in one["parts"]}
    assert [*parts] == ["curves.at_times", "curves.medians", "fit.flow", "fit.heterogeneity", "fit.balance"]
    for name, part in parts.items():
        header, *rows = csv.reader(io.StringIO((tmp_path / "out" / f"{name}.csv").read_text("utf-8")))
        cells = [["" if cell is None else str(cell) for cell in row] for row in part["rows"]]
        assert header == part["header"]
        assert rows == [[f"'{cell}" if cell == FORMULA else cell for cell in row] for row in cells]
    with TestClient(
        create_app(Settings(workspace=home)), "http://localhost", client=("127.0.0.1", 1)
    ) as client:
        assert client.get(f"{path}/results?exact=true").json()["items"] == said["results"]
        page = client.get("/results?exact=true").text
    assert MARKUP not in page
    shown = dict(map(unescape, pair) for pair in re.findall("(?s)<h3>(.*?)</h3>(.*?)</table>", page))
    for part in parts.values():
        assert MARKUP in part["title"] + shown[part["title"]]
