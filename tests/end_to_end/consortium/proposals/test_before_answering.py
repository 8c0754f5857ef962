"""What a custodian is told before it signs: the worst case, exposures, and whether its table fits."""

import html
import json
import zipfile

import pandas as pd
import pytest
from fastapi.testclient import TestClient
from ledgerfed_api import Settings, create_app
from ledgerfed_api.readers import ReaderScope, admit
from support.federations.site_studies import PLAN, patients, risk_model, started, table_one

from ledgerfed.cli.page_answers import answer_on_page
from ledgerfed.errors import NotFoundError

SEES = "Who can see this site's own figures"


@pytest.fixture
def table(tmp_path):
    return patients(tmp_path / "patients.csv", range(120))


def who_sees(sites, site, study):
    return sites.done(site, "study", "show", study).split(f"{SEES}: ")[1].splitlines()[0]


@pytest.mark.ci
@pytest.mark.threat("Y4")
def test_page_and_terminal_name_the_earlier_study_also_once_the_others_have_accepted(sites, table):
    *others, last = sites.names
    table_one(sites, "earlier-one", table)
    assert "difference" not in who_sees(sites, last, "earlier-one")
    started(sites, "earlier-one", table, others[1:])
    table_one(sites, "later", table)
    assert f"'earlier-one' shows the figures of {last}" in who_sees(sites, "south", "later")
    app = create_app(Settings(workspace=sites.home(last)))
    with TestClient(app, base_url="http://localhost", client=("127.0.0.1", 1)) as page:
        for accepting, consent in (((), "without this site"), (others, "needs no further consent")):
            for site in accepting:
                sites.approve(site, "later", table, expose=[last])
            sites.share()
            said = who_sees(sites, last, "later")
            assert "'earlier-one': their difference shows this site's figures" in said
            assert consent in said
            assert said in html.unescape(page.get("/studies/later").text)
        key = admit(sites.home(last), "guest", ReaderScope(frozenset({"later"})))
        guest = TestClient(app, base_url="http://192.0.2.7", headers={"Authorization": f"Bearer {key}"})
        shown = html.unescape(guest.get("/studies/later").text)
    assert SEES in shown
    assert "earlier-one" not in shown


@pytest.mark.ci
def test_a_study_that_shares_only_some_columns_is_told_when_the_warning_holds(sites, table):
    table_one(sites, "liver", table)
    started(sites, "liver", table, sites.names[1:-1])
    plan = sites.root / "stroke.toml"
    plan.write_text(PLAN.replace("age", "pulse").replace("100", "200"))
    sites.propose("north", "stroke", table, task="statistics", options={"plan": str(plan)})
    table_one(sites, "again", table)
    other, same = (who_sees(sites, "south", study) for study in ("stroke", "again"))
    assert all(f"'liver' shows the figures of {sites.names[-1]}" in said for said in (other, same))
    assert "patients in common, which no node can tell: of their columns they share only dead" in other
    assert "in common" not in same


@pytest.mark.slow
def test_the_five_lines_say_that_declining_would_expose_the_site(sites, table):
    table_one(sites, "cohort", table)
    started(sites, "cohort", table, sites.names[1:])
    table_one(sites, "later", table)
    assert "declines and the others go on, the difference from 'cohort'" in who_sees(sites, "west", "later")


def test_show_and_the_page_list_every_missing_column_and_the_settings_that_mend_it(sites, tmp_path):
    names = [f"lab{number}" for number in range(6)]
    frame = pd.DataFrame({name: range(40) for name in names})
    theirs, ours, plan = (tmp_path / name for name in ("theirs.csv", "ours.csv", "plan.toml"))
    frame.to_csv(theirs, index=False)
    frame.set_axis([*"uvwxyz"], axis=1).to_csv(ours, index=False)
    codebook = "".join(f"{name} = {{range = [0, 99]}}\n" for name in names)
    plan.write_text(f"[columns]\n{codebook}[[analysis]]\nname = 'one'\nkind = 'describe'\ncolumns = {names}")
    sites.propose("north", "labs", theirs, task="statistics", options={"plan": str(plan)})
    sites.share()
    before = {*sites.home("west").glob("studies/**/*")}
    title, problem, *_ = answer_on_page(sites.home("west"), "labs", "check", str(ours), "")
    assert title == "Your table cannot be approved as it is:"
    assert problem in sites.done("west", "study", "show", "labs", "--data", ours)
    for words in (*map(repr, names), "column settings", "[statistics]", ".columns.toml"):
        assert words in problem
    settings = "".join(f"{own} = {{name = '{name}'}}\n" for own, name in zip("uvwxyz", names, strict=True))
    (tmp_path / "ours.columns.toml").write_text(f"[statistics]\n{settings}")
    assert json.loads(sites.done("west", "study", "show", "labs", "--data", ours, "--json"))["table"]["fits"]
    assert {*sites.home("west").glob("studies/**/*")} == before


@pytest.mark.slow
def test_missing_ids_do_not_hide_the_other_missing_columns(sites, table, tmp_path):
    (plan := tmp_path / "plan.toml").write_text(f"id_col = 'patient_id'\n{PLAN}")
    sites.propose("north", "cohort", table, task="statistics", options={"plan": str(plan)})
    sites.share()
    (ours := tmp_path / "ours.csv").write_text("x,z\n1,2\n3,4\n")
    with pytest.raises(NotFoundError, match=r"column settings\. It also lacks 'age', 'dead'"):
        answer_on_page(sites.home("west"), "cohort", "check", str(ours), "")


@pytest.mark.slow
def test_show_names_a_feature_that_a_risk_model_would_lack(sites, table, tmp_path):
    risk_model(sites, "risk", table, privacy="secure-sum")
    pd.read_csv(table).rename(columns={"pulse": "hf"}).to_csv(ours := tmp_path / "ours.csv", index=False)
    assert "Your table can be used" in sites.done("west", "study", "show", "risk", "--data", table)
    said = sites.done("west", "study", "show", "risk", "--data", ours).partition("Your table")[2]
    assert "'pulse'" in said
    assert "column settings" in said


def test_a_backup_says_that_it_holds_the_rows_of_an_approved_study(sites, table, tmp_path):
    table_one(sites, "cohort", table)
    said = sites.done("north", "backup", tmp_path / "north.backup", "--no-passphrase")
    with zipfile.ZipFile(tmp_path / "north.backup") as backup:
        assert "home/studies/cohort/statistics/approved.npz" in backup.namelist()
    assert "the snapshot of the member's rows (cohort)" in said
    assert "patients' rows" in said
    assert "snapshot" not in sites.done("west", "backup", tmp_path / "west.backup", "--no-passphrase")


@pytest.mark.integration
def test_a_proposer_is_told_that_its_fraction_is_raised(sites, tmp_path):
    (client := tmp_path / "client.py").write_text(
        "import numpy as np\n"
        "class Client:\n"
        "    def get_parameters(self, config): return [np.ones(8, np.float32)]\n"
        "    def fit(self, parameters, config): return parameters, 1, {}\n"
        "    def evaluate(self, parameters, config): return 1.0, 1, {}\n"
    )
    options = ("--client", f"{client}:Client", "--fraction", "0.25", "--privacy", "open", "--purpose", "Try")
    assert "so it is raised" in sites.done("north", "study", "propose", "net", *options)
