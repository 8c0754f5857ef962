"""Four unequal sites with their own names, codes and units finish a study in Chromium, and agree with R.

The patients are those of the colon cancer trial in R's package survival (Moertel and others, 1990), assigned
to the sites in blocks. A fifth site is invited, and its node is never heard from again. The columns on
HIV are generated.
"""

import io
import sqlite3
import sys
from contextlib import ExitStack, closing
from dataclasses import replace
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from support.federations.planted_sites import PLANTED, files_with, plant
from support.harness.chromium import visiting
from support.harness.draft_form import DraftForm
from support.harness.node_processes import called
from support.harness.ports import reserved_port
from support.harness.processes import finished
from support.harness.review_forms import check, confirm_codebook, describe, look, map_column, sign
from support.harness.waiting import until

import ledgerfed as lf
from ledgerfed.cli.demos.consortium import running
from ledgerfed.sdk.datasets import SiteData
from ledgerfed.sdk.toml_text import toml_text

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(2400)]
RSCRIPT = Path(sys.prefix, "r", "bin", "Rscript")
SIZES = {"north": 470, "east": 260, "south": 140, "west": 59}
AWAY = "hill"
LAST_DAY = 3500
MODELS = ("Cox model", "Logistic regression")
TERMS = ["age", "C(sex)[T.male]", "C(arm)[T.treated]"]
KEPT = ['"treated"', '"control"']
TRIAL = """rows <- subset(survival::colon, etype == 2)
write.csv(with(rows, data.frame(age, sex = ifelse(sex == 1, "male", "female"), days = time,
  arm = ifelse(rx == "Lev+5FU", "treated", "control"), died = status)), row.names = FALSE)"""
REFERENCE = """library(survival); rows <- read.csv(commandArgs(TRUE))
cox <- coef(summary(coxph(Surv(days, died) ~ age + sex + arm + strata(site), rows)))
odds <- coef(summary(glm(died ~ age + sex + arm + site, binomial, rows)))[2:4, ]
write.csv(data.frame(rbind(cox[, c(1, 3)], odds[, 1:2]), row.names = NULL), row.names = FALSE)"""


def run_r(program, *arguments):
    done = finished([RSCRIPT, "-e", program, *arguments])
    assert done.returncode == 0, done.stderr
    return pd.read_csv(io.StringIO(done.stdout))


@pytest.fixture
def patients():
    rows = run_r(TRIAL)
    rows["site"] = np.repeat([*SIZES], [*SIZES.values()])
    rows.loc[rows.index[rows["site"] == "east"][:6], "age"] = np.nan
    return plant(rows, rows["died"].to_numpy(bool), np.random.default_rng(0))


def write_north(folder, rows):
    rows.assign(died=rows["died"].map({0: "alive", 1: "dead"})).to_csv(folder / "trial.csv", index=False)
    return {"path": "../trial.csv"}


def write_east(folder, rows):
    columns = {
        "ALTER": rows["age"].fillna(999).astype(int),
        "GESCHLECHT": rows["sex"].map({"male": "m", "female": "w"}),
        "THERAPIE": rows["arm"].map({"treated": "ja, aktiv", "control": "nein"}),
        "NACHBEOB": rows["days"] / 7,
        "LEBT": 1 - rows["died"],
        "HIV_STATUS": rows["hiv_status"],
    }
    pd.DataFrame(columns).to_csv(folder / "trial.csv", index=False, sep=";", decimal=",")
    return {"path": "../trial.csv"}


def write_south(folder, rows):
    columns = {
        "AGE_MONTHS": rows["age"] * 12,
        "GENDER": rows["sex"].map({"male": 1, "female": 2}),
        "RX": rows["arm"].map({"treated": 1, "control": 2}),
        "FU": rows["days"] * 24,
        "STATUS": rows["died"] + 1,
        "HIV_STATUS": rows["hiv_status"],
    }
    with closing(sqlite3.connect(folder / "registry.db")) as database:
        pd.DataFrame(columns).to_sql("trial", database, index=False, if_exists="replace")
    return {"url": f"sqlite:///{folder / 'registry.db'}", "query": "SELECT * FROM trial"}


def write_west(folder, rows):
    named = {"age": "Age (years)", "sex": "Sex", "arm": "Arm", "days": "Time (days)", "died": "Death"}
    rows.assign(died=rows["died"] == 1).rename(columns=named).to_excel(folder / "trial.xlsx", index=False)
    return {"path": "../trial.xlsx"}


class Consortium:
    def __init__(self, folder, patients):
        self.folder, self.patients, self.urls, self.keys, self.browser = folder, patients, {}, {}, None
        writers = dict(zip(SIZES, (write_north, write_east, write_south, write_west), strict=True))
        for site in (*SIZES, AWAY):
            (folder / site / "node").mkdir(parents=True, mode=0o700)
            address = f"127.0.0.1:{reserved_port()}"
            data = {"trial": writers[site](folder / site, self.rows_of(site))} if site in SIZES else {}
            setup = {"url": f"http://{address}", "listen": address, "data": data}
            (folder / site / "node" / "site.toml").write_text(toml_text(setup))
            self.urls[site] = setup["url"]

    def rows_of(self, site):
        return self.patients[self.patients["site"] == site].drop(columns="site")

    def visit(self, site, page, role="custodian"):
        if (site, role) not in self.keys:
            options = "--role", role, "--all-studies", "--dir", str(self.folder / site / "node"), "--json"
            self.keys[site, role] = called("key", "reader", f"{role}-{site}", *options).document["key"]
        self.browser.get(self.urls[site] + "/sign-in")
        self.browser.delete_all_cookies()
        self.browser.get(self.urls[site] + "/")
        self.browser.fill({"secret": self.keys[site, role]})
        self.browser.press("Sign in")
        self.browser.sees("Sign out")
        if page.startswith("/studies"):
            self.browser.sees("colon")
        self.browser.get(self.urls[site] + page)


@pytest.fixture
def consortium(tmp_path, patients):
    made = Consortium(tmp_path / "sites", patients)
    with ExitStack() as stack:
        nodes = stack.enter_context(running(made.folder, print, (*SIZES, AWAY)))
        nodes[AWAY].kill()
        made.browser = stack.enter_context(visiting(tmp_path / "profile"))
        yield made


def confirm_at_north(consortium):
    browser = consortium.browser
    consortium.visit("north", "/data")
    look(browser, "data-unconfirmed")
    browser.press("Confirm its codebook")
    describe(browser, "age", label="Age", unit="years")
    describe(browser, "days", label="Follow-up", unit="days")
    for column, label in {"sex": "Sex", "arm": "Arm", "died": "Status"}.items():
        describe(browser, column, label=label)
    confirm_codebook(browser)
    look(browser, "data")


def draft_return_and_edit(consortium):
    browser, form = consortium.browser, DraftForm(consortium.browser)
    consortium.visit("north", "/propose", "researcher")
    form.answer({"Name": "colon", "Purpose": "Survival by arm"})
    form.analysis("Table 1", {"Columns to describe": ["Age (years)", "Sex"], "Groups": "Arm"})
    followed = {"Follow-up time": "Follow-up (days)", "Event": ("Status", "dead")}
    form.analysis("Cox model", followed, predictors=["Age (years)", ("Sex", "female"), ("Arm", "control")])
    form.ranges({"Age (years)": (16, 100), "Follow-up (days)": (0, LAST_DAY)})
    form.send()

    consortium.visit("north", "/drafts/colon")
    browser.press("Return it to its author")
    browser.fill({"comment": "Add the odds of death, as in the protocol."})
    browser.press("Return the draft", confirms=False)
    browser.sees("Returned by")

    consortium.visit("north", "/drafts/colon", "researcher")
    browser.sees("Add the odds of death")
    look(browser, "returned")
    browser.press("Edit the draft")
    predictors = ["Age (years)", ("Sex", "female"), ("Arm", "control")]
    form.analysis("Logistic regression", {"Outcome": ("Status", "dead")}, predictors=predictors)
    form.send()
    consortium.visit("north", "/drafts/colon")
    sign(browser, "Propose and sign")


def catch_the_unit_at_east(consortium):
    browser = consortium.browser
    consortium.visit("east", "/studies/colon")
    browser.press("Confirm its codebook")
    describe(browser, "ALTER", name="age", unit="years", missing=["999"])
    describe(browser, "GESCHLECHT", name="sex", codes={"m": "male", "w": "female"})
    describe(browser, "NACHBEOB", name="days", unit="days")
    describe(browser, "LEBT", name="died", codes={"0": "dead", "1": "alive"})
    look(browser, "codebook")
    confirm_codebook(browser)
    treatment = {"ja%2C%20aktiv": "treated", "nein": "control"}
    map_column(browser, "arm", "THERAPIE", treatment)
    check(browser, "check the values of days")
    look(browser, "unit-in-doubt")
    browser.press("Correct the codebook")
    describe(browser, "NACHBEOB", unit="weeks")
    confirm_codebook(browser)
    browser.sees("Converted from weeks to days")
    arm = "[data-name=arm] .levels select:last-of-type"
    until(
        lambda: (
            [choice.get_property("value") for choice in browser.find_elements("css selector", arm)] == KEPT
        )
    )
    check(browser)
    assert str(consortium.folder) not in browser.text()
    browser.sees("6 of", "[data-counts='statistics/age']")
    sign(browser, "Approve and sign")


def correct_a_row_at_south(consortium):
    browser, rows = consortium.browser, consortium.rows_of("south")
    mistyped = rows.assign(died=[1 - rows["died"].iloc[0], *rows["died"].iloc[1:]])
    write_south(consortium.folder / "south", mistyped)
    consortium.visit("south", "/studies/colon")
    browser.press("Confirm its codebook")
    describe(browser, "AGE_MONTHS", label="Age")
    describe(browser, "GENDER", label="Sex", codes={"1": "male", "2": "female"})
    describe(browser, "RX", label="Arm", codes={"1": "treated", "2": "control"})
    describe(browser, "FU", label="Follow-up", unit="hours")
    describe(browser, "STATUS", label="Status", codes={"1": "alive", "2": "dead"})
    confirm_codebook(browser)
    sign(browser, "Approve and sign")
    write_south(consortium.folder / "south", rows)
    browser.press("Approve anew")
    sign(browser, "Approve anew and sign")


def approve_at_west(consortium):
    browser = consortium.browser
    consortium.visit("west", "/studies/colon")
    browser.press("Confirm its codebook")
    confirm_codebook(browser)
    map_column(browser, "age", "Age (years)")
    map_column(browser, "days", "Time (days)")
    map_column(browser, "died", "Death", {"True": "dead", "False": "alive"})
    sign(browser, "Approve and sign")


def release_the_models(consortium):
    """The models lack six patients of Table 1, so all three are held, and the custodian releases the two."""
    browser = consortium.browser
    consortium.visit("north", "/studies/colon")
    browser.sees("Check the outputs", seconds=900)
    look(browser, "finished")
    for model in MODELS:
        browser.get(consortium.urls["north"] + "/outputs")
        browser.press(model)
        browser.sees("Why it needs your check")
        look(browser, "output")
        browser.press("Release this result")
        until(lambda: "Release this result" not in browser.text())


def released_models(consortium):
    """Return the tables that a researcher downloads, with the terms of `REFERENCE`."""
    browser = consortium.browser
    consortium.visit("north", "/studies/colon", "researcher")
    browser.press("See the results")
    browser.sees("Cox model")
    look(browser, "released")
    links = browser.execute_script(
        "return [...document.querySelectorAll('a[href$=\".csv\"]')].map(a => a.href)"
    )
    tables = [pd.read_csv(io.StringIO(browser.fetched(link)[1]), index_col="term") for link in links]
    assert len(tables) == len(MODELS)
    return pd.concat([table.loc[TERMS, ["coef", "se"]] for table in tables])


def test_four_unequal_sites_finish_without_the_fifth_and_agree_with_r(consortium, patients, tmp_path):
    browser = consortium.browser
    confirm_at_north(consortium)
    draft_return_and_edit(consortium)
    catch_the_unit_at_east(consortium)
    correct_a_row_at_south(consortium)
    approve_at_west(consortium)
    browser.sees(AWAY, "#standing")
    look(browser, "one-away")
    browser.press("Go on with 4", confirms=True)
    release_the_models(consortium)
    released = released_models(consortium)
    patients.to_csv(pooled := tmp_path / "pooled.csv", index=False)
    coefficients, errors = run_r(REFERENCE, pooled).to_numpy().T
    released.assign(coef_of_r=coefficients, se_of_r=errors).to_csv(tmp_path / "compared.csv")
    assert (released["coef"] - coefficients).abs().div(errors).max() < 0.001
    assert released["se"].to_numpy() == pytest.approx(errors, rel=0.001)


STATUS = {"name": "died", "label": "Status"}
CODEBOOKS = {
    "north": {"age": {"unit": "years"}, "days": {"label": "Follow-up"}, "died": STATUS},
    "east": {
        "ALTER": {"name": "age", "unit": "years"},
        "THERAPIE": {"name": "arm", "codes": {"ja, aktiv": "treated", "nein": "control"}},
        "NACHBEOB": {"name": "follow_up", "unit": "weeks"},
        "LEBT": STATUS | {"codes": {"0": "dead", "1": "alive"}},
        "GESCHLECHT": {"name": "sex", "codes": {"m": "male", "w": "female"}},
    },
    "south": {
        "AGE_MONTHS": {"name": "age"},
        "RX": {"name": "arm", "codes": {"1": "treated", "2": "control"}},
        "FU": {"unit": "hours"},
        "STATUS": STATUS | {"codes": {"1": "alive", "2": "dead"}},
        "GENDER": {"name": "sex", "codes": {"1": "male", "2": "female"}},
    },
    "west": {"Age (years)": {"name": "age"}, "Death": {"name": "died"}},
}
TIMES_AND_EVENTS = {
    "east": ("NACHBEOB", {}),
    "south": ("FU", {}),
    "west": ("Time (days)", {"True": "the event: dead", "False": "no event"}),
}


def test_a_risk_study_goes_through_its_validation_to_the_report_and_reads_only_what_is_listed(
    consortium, patients
):
    browser, form = consortium.browser, DraftForm(consortium.browser)
    for site, changes in CODEBOOKS.items():
        data = SiteData.all(consortium.folder / site / "node")["trial"]
        suggested = data.suggest_codebook().entries
        listed = (replace(entry, is_listed=not PLANTED.search(entry.column)) for entry in suggested)
        data.confirm(replace(entry, **changes.get(entry.column, {})) for entry in listed)

    consortium.visit("north", "/propose")
    form.answer({"Kind of study": "The risk of an event", "Name": "colon", "Purpose": "Death within 3 years"})
    form.answer({"Outcome": ("Status", "dead"), "Predictors": ["age (years)", "arm"]})
    form.answer({"Time of the event, or of the end of follow-up": "Follow-up (days)", "Within": "1096"})
    look(browser, "risk-1-form")
    form.send()
    check(browser)
    look(browser, "risk-2-draft")
    sign(browser, "Propose and sign")
    for site, (time, events) in TIMES_AND_EVENTS.items():
        consortium.visit(site, "/studies/colon")
        map_column(browser, "died", levels=events)
        map_column(browser, "ds", time)
        check(browser)
        rows = consortium.rows_of(site)
        browser.sees(f"to {rows['days'].max():,}", "[data-counts='outcomes/ds']")
        browser.sees(f"to {rows['age'].max():.0f}", "[data-counts='outcomes/age']")
        look(browser, f"risk-3-review-{site}")
        sign(browser, "Approve and sign")
    browser.press("Go on with 4", confirms=True)

    consortium.visit("north", "/studies/colon")
    browser.sees("Propose a validation", seconds=900)
    browser.refresh()
    browser.press("Propose a validation")
    browser.fill({"by": "sex"})
    browser.press("Check the data")
    browser.sees("The data fit", "#validating output")
    look(browser, "risk-4-validation")
    study = lf.consortium(consortium.folder / "north" / "node").studies["colon"]
    assert study.show().settings["event"] == "Status is dead"
    browser.press("Propose and sign", confirms=True)
    north = lf.consortium(consortium.folder / "north" / "node")
    (validation,) = until(lambda: [name for name in north.studies if name.startswith("colon-")])
    for site in TIMES_AND_EVENTS:
        until(lambda site=site: validation in lf.consortium(consortium.folder / site / "node").studies)
        consortium.visit(site, f"/studies/{validation}?data=trial")
        check(browser)
        look(browser, f"risk-5-validation-{site}")
        sign(browser, "Approve and sign")
    browser.press("Go on with 4", confirms=True)
    consortium.visit("east", f"/studies/{validation}", "researcher")
    browser.sees("See the results", seconds=900)

    read = []
    for name, page in {
        "6-results": "/colon/results",
        "7-validated": f"/{validation}/results",
        "8-study": "/colon",
    }.items():
        browser.get(f"{consortium.urls['east']}/studies{page}")
        look(browser, f"risk-{name}")
        read.append(browser.page_source)
    assert "Status = dead within 1096 days" in read[0]
    assert "in years" in read[0]
    for name in ("colon", validation):
        report = consortium.folder / f"{name}.html"
        done = called(
            "audit",
            "report",
            "--study",
            name,
            "--dir",
            str(consortium.folder / "south" / "node"),
            "--output",
            str(report),
        )
        assert done.code == 0, done.err
        browser.get(report.as_uri())
        look(browser, f"risk-9-report-{name}")
        read.append(browser.page_source)
    assert "Units: " in read[-2]
    assert not PLANTED.search(" ".join(read))
    assert [files_with(PLANTED, consortium.folder / site / "node" / "studies") for site in SIZES] == [[]] * 4
