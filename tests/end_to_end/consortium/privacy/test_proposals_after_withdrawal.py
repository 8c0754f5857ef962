"""A proposal after a withdrawal is that of a table without the patient; the patients are generated."""

import numpy as np
import pandas as pd
import pytest
from support.federations.site_studies import patients, rows_answered, started, table_one
from support.harness.node_processes import called

import ledgerfed as lf
from ledgerfed.node.runtime.storage.withdrawal_record import add_to_record, read_record

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")
GONE = "P000"


def tables(sites, rows, ids):
    """Withdraw a patient at north, and return its table with and without that patient."""
    add_to_record(sites.home("north"), {GONE: [GONE]})
    files = [sites.root / name / "table.csv" for name in ("with", "without")]
    for file, kept in zip(files, (rows, rows[rows[ids] != GONE]), strict=True):
        file.parent.mkdir()
        kept.to_csv(file, index=False)
    return files


def wards(sites):
    """Five patients are on one ward, which is just enough for its name to be published."""
    rows = pd.read_csv(patients(sites.root / "all.csv", range(129)))
    rows["ward"] = ["isolation"] * 5 + ["a", "b"] * 62
    return tables(sites, rows, "patient_id")


def settings_of(sites, files, **keywords):
    """Return the settings that north signs for each table."""
    site, signed = lf.open(sites.home("north")), []
    for name, file in zip(("with-row", "without-row"), files, strict=True):
        site.propose(name, file, purpose="Why", **keywords)
        signed.append(sites.record("north", name).proposal.settings.replace(name, "study"))
    return signed


@pytest.mark.parametrize("mode", [{}, {"privacy": "open", "publish_units": True}])
def test_a_risk_proposal_has_no_level_unit_or_count_of_a_withdrawn_patient(sites, mode):
    with_patient, without = settings_of(sites, wards(sites), task="risk", target="dead", **mode)
    assert with_patient == without
    assert "isolation" not in with_patient


def test_a_dry_run_leaves_the_patient_out(sites):
    line = ["study", "propose", "dry", str(wards(sites)[0]), "--task", "risk", "--target", "dead"]
    ended = called(*line, "--dry-run", "--dir", str(sites.home("north")))
    printed = ended.out + ended.err
    assert ended.code == 0
    assert ("128 cases" in printed, "129 cases" in printed) == (True, False)
    assert "ward=isolation" not in printed


def test_a_forecast_proposal_does_not_follow_from_a_withdrawn_series(sites):
    """That series alone is long enough for a yearly pattern."""
    rng, days = np.random.default_rng(0), pd.date_range("2019-01-01", periods=1800)
    rows = pd.DataFrame({"unique_id": [GONE] * 1800 + ["P001"] * 60, "ds": [*days, *days[-60:]]})
    rows["y"] = rng.normal(80, 3, len(rows)) + 20 * np.sin(rows.ds.dt.day_of_year * 2 * np.pi / 365)
    with_series, without = settings_of(sites, tables(sites, rows, "unique_id"))
    assert with_series == without


def test_a_patient_is_withdrawn_from_one_study_of_statistics_alone(sites):
    table_one(sites, "table", table := patients(sites.root / "a.csv", range(120)), offer={"least": 2})
    folder = started(sites, "table", table).folder
    ended = called("withdraw", GONE, "--study", "table", "--dir", str(sites.home("north")))
    assert (ended.code, "withdrawn from this study alone" in ended.out) == (0, True)
    assert rows_answered(folder) == 119
    assert not read_record(sites.home("north")).has(GONE)
