"""Drafts are made, edited, copied, returned and previewed, over REST and in Chromium."""

import json
import re
import shutil
import threading
import tomllib

import pytest
from fastapi.testclient import TestClient
from ledgerfed_api import Settings, create_app, rate_limit, readers
from ledgerfed_api.readers import KeyHolder, Role
from support.federations.served_studies import HERE, MARKUP, PLAN, TABLES, on_paper, propose_table_one
from support.harness.chromium import visiting
from support.harness.draft_form import DraftForm
from support.harness.waiting import PATIENCE, until
from support.statistics.drafted_plans import ENTRIES, HIDDEN, ODD, write_as_coded

import ledgerfed as lf
from ledgerfed.node.runtime.studies import mail
from ledgerfed.sdk.datasets import SiteData
from ledgerfed.sdk.drafting.earlier_study import read_earlier_study
from ledgerfed.sdk.drafting.opening import choices_of_copy
from ledgerfed.sdk.drafting.task_questions import TASK_QUESTIONS
from ledgerfed.sdk.drafts import offered_settings
from ledgerfed.store.site_record import entries
from ledgerfed.store.site_setup import read_setup
from ledgerfed.transport.web_server import listen, web_server

ORIGIN = "https://node.example"
SETUP = """url = "{url}"
mail = {{server = "127.0.0.1:25", sender = "node@node.example", to = "office@node.example"}}
data.registry.path = "../registry.csv"
data.trial.path = "../trial.csv"
"""
DRAFT = {"name": "again", "purpose": "Why", "data": "trial", "task": "statistics", "plan": PLAN}
ABOUT = {"name": "deaths", "purpose": "Who dies", "data": "registry"}
TABLE_ONE = {
    "analyses": [{"columns": ["age"], "by": "arm"}],
    "columns": {"age": {"low": "18", "high": "100"}},
}
RISK = {"target": {"column": "vital", "level": "died"}, "predictors": ["age", "sex"], "series": "patient"}


@pytest.fixture(scope="module")
def founded(tmp_path_factory):
    sites = on_paper(tmp_path_factory.mktemp("sites"))
    propose_table_one(sites)
    sites.propose("south", "visits", TABLES / "south.csv", {}, target="visits", privacy="open")
    sites.share()
    write_as_coded(sites.root / "registry.csv")
    (sites.home(HERE) / "site.toml").write_text(SETUP.format(url=ORIGIN))
    SiteData.all(sites.home(HERE))["registry"].confirm(ENTRIES, "office")
    return sites


@pytest.fixture
def home(founded, tmp_path):
    for name in ("trial.csv", "registry.csv"):
        shutil.copy(founded.root / name, tmp_path)
    return shutil.copytree(founded.home(HERE), tmp_path / "node")


def serve(home):
    app = create_app(Settings(workspace=home))
    app.state.answer = lambda *_: ["signed"]  # as the page of a running node has
    return app


def key_of(home, role, name=None):
    return readers.admit(home, name or role, KeyHolder.of_site("", role, "").scope, role)


@pytest.fixture
def person(home):
    with TestClient(app := serve(home)):
        yield lambda *who: TestClient(app, ORIGIN, headers={"Authorization": f"Bearer {key_of(home, *who)}"})


@pytest.fixture
def researcher(person):
    return person(Role.RESEARCHER)


@pytest.fixture
def custodian(person):
    return person(Role.CUSTODIAN)


def pointers(answer):
    assert answer.status_code == 422, answer.text
    return [error["pointer"].removeprefix("body/") for error in answer.json()["errors"]]


def sign(custodian, name):
    check = custodian.post(f"/v1/drafts/{name}/check", json={}).json()
    assert check["fits"], check["problem"]
    digest = custodian.get(f"/v1/drafts/{name}").json()["digest"]
    signed = custodian.post("/v1/studies", json={"draft": name, "digest": digest})
    assert signed.is_success, signed.text


@pytest.mark.parametrize("pair", [{"least": "2"}, {"invite": ["south"]}, {"invite": [HERE, "south"]}])
def test_a_study_that_two_sites_can_start_is_drafted_only_with_its_mode(home, researcher, custodian, pair):
    filled = ABOUT | {"plan": TABLE_ONE}
    assert 'name="privacy"' not in researcher.post("/propose/form", json=filled).text
    assert 'name="privacy"' in researcher.post("/propose/form", json=filled | pair).text
    assert pointers(researcher.post("/propose/draft", json=filled | pair)) == ["privacy"]
    assert pointers(researcher.post("/v1/drafts", json=DRAFT | {"least": 2})) == ["privacy"]
    assert researcher.post("/propose/draft", json=filled | pair | {"privacy": "open"}).is_success
    assert "Open updates" in custodian.get("/drafts/deaths").text
    assert re.search(r"selected>Open updates", researcher.get("/propose?draft=deaths").text)


def test_a_stored_draft_of_two_sites_is_signed_only_once_it_has_a_mode(home, researcher, custodian):
    pair = DRAFT | {"least": 2, "privacy": "secure-sum"}
    assert researcher.post("/v1/drafts", json=pair).is_success
    as_released = {key: value for key, value in stored(home, "again").items() if key != "privacy"}
    (home / "drafts" / "again.json").write_text(json.dumps(as_released))
    digest = custodian.get("/v1/drafts/again").json()["digest"]
    assert not custodian.post("/v1/studies", json={"draft": "again", "digest": digest}).is_success
    assert "again" not in lf.consortium(home).studies
    assert researcher.post("/v1/drafts", json=pair).is_success
    sign(custodian, "again")
    assert lf.consortium(home).studies["again"].show().summary.privacy == "secure-sum"


def test_a_returned_draft_is_signed_only_after_it_is_sent_again(home, researcher, custodian):
    read = researcher.post("/v1/drafts", json=DRAFT).json()
    assert researcher.post("/v1/drafts/again/return", json={"comment": "No"}).status_code == 403
    assert pointers(custodian.post("/v1/drafts/again/return", json={"comment": " "})) == ["comment"]
    returned = custodian.post("/v1/drafts/again/return", json={"comment": MARKUP}).json()
    assert (returned["returned"]["comment"], returned["returned"]["person"]) == (MARKUP, "custodian")
    for digest in (read["digest"], returned["digest"]):
        assert custodian.post("/v1/studies", json={"draft": "again", "digest": digest}).status_code == 409
    for path in ("/drafts/again", "/propose?draft=again"):
        assert "&lt;script&gt;" in researcher.get(path).text

    sent = researcher.post("/v1/drafts", json=DRAFT).json()
    assert sent["returned"] is None
    assert custodian.post("/v1/studies", json={"draft": "again", "digest": sent["digest"]}).is_success
    noted = [(entry["person"], entry["action"]) for entry in entries(home) if entry["study"] == "again"]
    assert noted[:2] == [("custodian", "return the draft"), ("researcher", "send the draft again")]


def test_mail_tells_the_custodian_each_time_that_a_draft_comes_back(home, researcher, custodian, monkeypatch):
    subjects, waiting = [], {}
    monkeypatch.setattr(mail, "send_mail", lambda _setup, subject, *_: subjects.append(subject))

    def count_mails():
        assert mail.send_news(home, read_setup(home), waiting, 0.0)
        return sum("draft again" in subject for subject in subjects)

    for times in (1, 2, 3):
        researcher.post("/v1/drafts", json=DRAFT)
        assert count_mails() == times
        custodian.post("/v1/drafts/again/return", json={"comment": "Once more"})
        assert count_mails() == times


def test_its_author_or_a_custodian_edits_a_draft_as_they_have_read_it(home, person, researcher, custodian):
    digest = researcher.post("/v1/drafts", json=DRAFT).json()["digest"]
    researcher.post("/v1/drafts", json=DRAFT | {"name": "other"})
    another = person(Role.RESEARCHER, "another")
    assert another.put("/v1/drafts/again", json=DRAFT).status_code == 403
    assert another.get("/propose?draft=again").status_code == 403
    assert pointers(custodian.put("/v1/drafts/again", json=DRAFT | {"name": "other"})) == ["name"]
    edited = custodian.put("/v1/drafts/again", json=DRAFT | {"name": "renamed", "digest": digest}).json()
    assert (edited["author"], entries(home)[-1]["action"]) == ("researcher", "edit the draft")
    assert {item["name"] for item in researcher.get("/v1/drafts").json()["items"]} == {"other", "renamed"}
    assert researcher.put("/v1/drafts/renamed", json=DRAFT | {"digest": digest}).status_code == 409


def test_the_form_can_keep_all_patients_and_the_custodian_reads_that(researcher, custodian):
    filled = ABOUT | {"plan": TABLE_ONE | {"controls": {"keep_patients": "keep"}}}
    draft = researcher.post("/propose/draft", json=filled).json()
    assert tomllib.loads(draft["plan"])["keep_patients"] is True
    assert "Keep all patients" in custodian.get("/drafts/deaths").text
    assert re.search(r"selected>Keep all patients", researcher.get("/propose?draft=deaths").text)


def test_a_new_form_takes_the_place_of_no_draft(researcher):
    assert researcher.post("/propose/draft", json=ABOUT | {"plan": TABLE_ONE}).is_success
    assert pointers(researcher.post("/propose/draft", json=ABOUT | {"plan": TABLE_ONE})) == ["name"]


def test_a_form_is_told_all_its_mistakes_at_once(researcher):
    filled = {"data": "registry", "name": "A b", "least": "9", "plan": {"analyses": TABLE_ONE["analyses"]}}
    answer = researcher.post("/propose/draft", json=filled)
    assert pointers(answer) == ["name", "purpose", "plan/columns/age/low", "least"]


def test_redrawing_the_form_has_no_limit_and_takes_a_researcher(person, researcher, monkeypatch):
    monkeypatch.setattr(rate_limit, "MOST_REQUESTS", 1)
    assert [researcher.post("/propose/form", json=ABOUT).status_code for _ in range(2)] == [200, 200]
    assert person(Role.READER).post("/propose/form", json=ABOUT).status_code == 403
    for malformed in (
        {"plan": 1},
        {"plan": {"analyses": [{"method": "x"}]}},
        {"action": "x"},
        {"name": "\ud800"},
    ):
        headers = {"Content-Type": "application/json"}
        assert (
            researcher.post("/propose/form", content=json.dumps(malformed), headers=headers).status_code
            == 422
        )


def test_a_researcher_gets_only_the_listed_words_and_no_row_is_read(home, researcher):
    (home.parent / "registry.csv").unlink()
    filled = ABOUT | {"plan": TABLE_ONE}
    answers = [researcher.get(f"/propose?data=registry&task={task}") for task in ("risk", "forecast")]
    answers += [researcher.post(f"/propose/{route}", json=filled) for route in ("form", "preview", "draft")]
    answers += [researcher.get(path) for path in ("/drafts/deaths", "/drafts/deaths/preview")]
    for answer in answers:
        assert answer.is_success, answer.text
        assert "Age" in answer.text
        assert not re.search(f"{HIDDEN}|Secret|AGE_Y|GESCHL|registry.csv", answer.text)
        assert "<b>" not in answer.text or "json" in answer.headers["content-type"]
    assert not re.search(r"\[columns\]|min_cell|range =", answers[5].text)
    assert "Generated rows: Table 1 by Treatment" in answers[6].text
    preview = researcher.get("/v1/drafts/deaths/preview").json()
    assert (preview["generated"], preview["results"][0]["title"][:14]) == (True, "Generated rows")


def test_without_a_codebook_the_form_says_so(researcher):
    assert "has no codebook yet" in researcher.get("/propose?data=trial").text
    assert "has no codebook yet" not in researcher.get("/propose").text


def test_an_extension_shows_the_earlier_plan_with_the_data_set_that_was_used(home, researcher):
    lf.consortium(home).studies["table1"].approve("trial")
    page = researcher.get("/propose?predecessor=table1").text
    assert "“control”, “treated”" in page
    assert re.search(r"selected>trial<", page)


def test_the_form_has_words_for_every_setting():
    for task, questions in TASK_QUESTIONS.items():
        asked = {*questions.fields, *(question.key for question in questions.settings)}
        derived = {"ignore", "measured_in", "outcome_event"}  # from the predictors, codebook and outcome
        assert offered_settings(task).keys() - asked <= derived


@pytest.mark.parametrize(
    ("changes", "field"),
    [
        ({"predictors": []}, "predictors"),
        ({"predictors": ["secret"]}, "predictors"),
        ({"predictors": ["vital"]}, "predictors"),
        ({"predictors": ["age", "days"]}, "predictors"),  # the follow-up time
        ({"target": {"column": "vital"}}, "target/level"),
        ({"horizon": "30"}, "time"),
        ({"time": "days"}, "horizon"),
        ({"settings": {"batches": "some"}}, "settings/batches"),
    ],
)
def test_a_mistake_in_a_risk_study_marks_its_field(researcher, changes, field):
    filled = ABOUT | {"task": "risk", "risk": RISK | changes}
    assert pointers(researcher.post("/propose/draft", json=filled)) == [f"risk/{field}"]


def test_a_risk_draft_has_its_event_its_predictors_and_its_horizon(researcher):
    filled = ABOUT | {"task": "risk", "risk": RISK | {"time": "days", "horizon": "365"}}
    draft = researcher.post("/propose/draft", json=filled).json()
    roles = {"target": "vital", "series": "patient", "time": "days"}
    assert (draft["event"], draft["settings"]) == (
        "died",
        roles | {"predictors": ["age", "sex"], "horizon": "365"},
    )
    page = researcher.get("/drafts/deaths").text
    assert "Vital status is “died”" in page
    assert "365 days" in page
    [outline] = researcher.get("/v1/drafts/deaths/preview").json()["results"]
    assert [row[0] for row in outline["rows"]] == ["Age (years)", "Sex"]


def test_a_plan_from_the_form_fits_the_sites_own_headings_and_codes(home, researcher, custodian):
    assert researcher.post("/propose/draft", json=ABOUT | {"plan": TABLE_ONE}).is_success
    sign(custodian, "deaths")
    assert re.search(r"selected>registry<", researcher.get("/propose?copy=deaths").text)


@pytest.mark.slow
def test_a_risk_study_from_the_form_is_signed_copied_and_extended(home, researcher, custodian):
    risk = RISK | {"time": "days", "horizon": "365", "settings": {"site_intercepts": "false"}}
    assert researcher.post("/propose/draft", json=ABOUT | {"task": "risk", "risk": risk}).is_success
    sign(custodian, "deaths")
    earlier, codebook = read_earlier_study(home, "deaths"), SiteData.all(home)["registry"].codebook()
    copied = choices_of_copy(earlier, "registry", codebook).risk
    assert (copied.target.column, copied.predictors, copied.horizon) == ("vital", ("age", "sex"), "365")
    assert (copied.time, copied.series, copied.settings["site_intercepts"]) == ("days", "patient", "false")
    assert "Vital status" in researcher.get("/propose?predecessor=deaths").text

    changed = risk | {"predictors": ["age", "crp"], "settings": {}}
    filled = ABOUT | {"name": "more", "task": "risk", "predecessor": "deaths", "risk": changed}
    settings = researcher.post("/propose/draft", json=filled).json()["settings"]
    assert (settings["predictors"], settings["ignore"]) == (["crp"], ["sex"])
    sign(custodian, "more")
    assert read_earlier_study(home, "more").settings["predictors"] == ["age", "crp"]


@pytest.fixture
def browser(home, tmp_path):
    """Yield Chromium with the site's address, below a path, and a researcher who has signed in."""
    with listen("127.0.0.1", 0, "") as listener, visiting(tmp_path / "browser") as visitor:
        visitor.site = f"http://127.0.0.1:{listener.getsockname()[1]}/research"
        (home / "site.toml").write_text(SETUP.format(url=visitor.site))
        server = web_server(serve(home), log_config=None)
        thread = threading.Thread(target=server.run, args=([listener],), daemon=True)
        thread.start()
        until(lambda: server.started, needs=[thread])
        visitor.keys = {role: key_of(home, role) for role in (Role.RESEARCHER, Role.CUSTODIAN)}
        sign_in(visitor, Role.RESEARCHER)
        yield visitor
        server.should_exit = True
        thread.join(PATIENCE)


def sign_in(browser, role):
    browser.delete_all_cookies()
    browser.get(f"{browser.site}/sign-in")
    browser.find("[type=password]").send_keys(browser.keys[role], "\n")
    browser.sees(role.value, "#person")


def look(browser, picture):
    for width in (390, 1280):
        browser.as_wide_as(width)
        assert browser.execute_script("return document.documentElement.scrollWidth") <= width
        browser.as_wide_as(width, browser.execute_script("return document.documentElement.scrollHeight"))
        browser.save_screenshot(f"{picture}-{width}.png")
    browser.as_wide_as(1280)
    assert browser.obstacles() == []


def stored(home, name):
    return json.loads((home / "drafts" / f"{name}.json").read_text())


@pytest.mark.slow
@pytest.mark.timeout(600)
def test_a_study_is_drafted_from_lists_returned_and_edited(browser, home, tmp_path):
    browser.get(f"{browser.site}/propose")
    form = DraftForm(browser)
    look(browser, tmp_path / "empty")
    form.answer({"Name": "deaths", "Purpose": "Who dies"})
    form.analysis("Table 1", {"Columns to describe": ["Age (years)", "Sex"], "Groups": "Treatment"})
    answers = {"Follow-up time": "Follow-up (days)", "Event": ("Status", "dead")}
    cox = form.analysis("Cox model", answers, predictors=[("Treatment", ODD), "Sex"])
    form.answer({"Add a predictor": ("Age (years)", "Restricted cubic spline"), "Knots": [40, 60, 80]}, cox)
    form.answer({"Add an interaction of": "Treatment", "With": "Sex"}, cox)
    form.answer({"Add a condition on": "Smoker", "Levels": ["yes"]}, cox)
    form.ranges({"Age (years)": (18, 100)})

    form.answer({"Kind of study": "The risk of an event", "Data set": "trial"})
    form.answer({"Kind of study": "Table 1, survival curves and regressions"})
    form.answer({"Method": "Logistic regression"}, cox)
    form.answer({"Method": "Cox model"}, cox)
    form.answer({"Data set": "registry"})
    browser.press("Send it")
    browser.sees("Nothing was changed", "output")
    assert [*form.marked()] == ["plan/columns/days/low"]
    assert browser.switch_to.active_element.get_attribute("name") == "plan/columns/days/low"
    look(browser, tmp_path / "refused")
    form.ranges({"Follow-up (days)": (0, 2000)})
    form.press("Preview")
    browser.sees("Generated rows", "#preview")
    form.send()
    first = stored(home, "deaths")
    table, model = tomllib.loads(first["plan"])["analysis"]
    assert table == {"name": "Table 1", "kind": "describe", "columns": ["age", "sex"], "by": "arm"}
    assert (model["event"], model["subset"]) == ("status_dead", ['smoker == "yes"'])
    browser.sees(f"Treatment, against “{ODD}”", "#plan")
    browser.sees("spline of Age (years), with knots at 40, 60, 80", "#plan")
    browser.press("Preview")
    browser.sees("Not real results")
    look(browser, tmp_path / "preview")

    sign_in(browser, Role.CUSTODIAN)
    browser.get(f"{browser.site}/drafts/deaths")
    browser.press("Return it")
    browser.fill({"comment": "The protocol ends at 110 years."})
    look(browser, tmp_path / "to-sign")
    browser.press("Return the draft")
    browser.sees("Returned by custodian")
    sign_in(browser, Role.RESEARCHER)
    browser.get(f"{browser.site}/drafts/deaths")
    look(browser, tmp_path / "returned")
    browser.press("Edit the draft")
    browser.sees("Edit the draft deaths", "h1")
    assert form.chosen("Reference level", cox) == ODD
    form.ranges({"Age (years)": (18, 110)})
    form.send()
    assert stored(home, "deaths")["plan"] == first["plan"].replace("[18, 100]", "[18, 110]")
    assert "returned" not in stored(home, "deaths")


@pytest.mark.slow
@pytest.mark.timeout(600)
def test_a_study_is_copied_extended_and_uploaded(browser, home, tmp_path):
    browser.get(f"{browser.site}/propose?copy=table1")
    form = DraftForm(browser)
    form.answer({"Name": "copied"})
    look(browser, tmp_path / "copy")
    form.send()
    assert tomllib.loads(stored(home, "copied")["plan"]) == tomllib.loads(PLAN)
    assert stored(home, "copied")["predecessor"] is None

    browser.get(f"{browser.site}/propose?predecessor=table1")
    form.answer({"Name": "extended", "Days from the date": "Admission", "To the date": "Discharge"})
    form.press("Add these days")
    stay = "Time from Admission to Discharge (days)"
    form.analysis("Linear regression", {"Outcome": stay}, predictors=["age"])
    form.ranges({stay: (0, 90)})
    look(browser, tmp_path / "extend")
    form.send()
    [added] = tomllib.loads(stored(home, "extended")["plan"])["analysis"]
    assert (added["formula"], stored(home, "extended")["predecessor"]) == ("days_between ~ age", "table1")

    browser.get(f"{browser.site}/propose?data=trial")
    (broken := tmp_path / "broken.toml").write_text("[columns")
    (plan := tmp_path / "plan.toml").write_text(
        f'subset = "age > 90 or age < 50"\n{PLAN}[[analysis]]\nkind = "glm"\nformula = "age ~ 1"\n'
        '[[analysis]]\nname = "odd"\nkind = "glm"\nfamily = "binomial"\nformula = "arm ~ I(age**2)"'
    )
    form.answer({"Name": "uploaded", "Purpose": "Why"})
    form.field("A plan's file").send_keys(str(broken))
    until(lambda: "upload" in form.marked())
    form.field("A plan's file").send_keys(str(plan))
    browser.sees("The lists cannot express this analysis")
    look(browser, tmp_path / "upload")
    form.press("Remove analysis 2")
    form.send()
    sent = tomllib.loads(stored(home, "uploaded")["plan"])
    assert sent["subset"] == ["age > 90 or age < 50"]
    assert [entry.get("formula") for entry in sent["analysis"]] == [None, "arm ~ I(age**2)"]


@pytest.mark.slow
@pytest.mark.timeout(600)
def test_risks_and_forecasts_are_drafted_and_edited(browser, home, tmp_path):
    browser.get(f"{browser.site}/propose?task=risk")
    form = DraftForm(browser)
    form.answer({"Name": "deaths", "Purpose": "Who dies", "Outcome": ("Status", "dead")})
    form.answer({"Predictors": ["Age (years)", "Treatment"], "Patient's id": "Patient number"})
    form.answer({"Time of the event, or of the end of follow-up": "Follow-up (days)", "Within": 365})
    look(browser, tmp_path / "risk")
    form.send()
    first = stored(home, "deaths")
    look(browser, tmp_path / "risk-draft")
    browser.press("Edit the draft")
    browser.sees("Edit the draft deaths", "h1")
    form.answer({"A base rate for each site": "Yes"})
    form.press("Preview")
    look(browser, tmp_path / "risk-edit")
    form.send()
    edited = stored(home, "deaths")
    assert (edited["event"], edited["settings"]) == ("dead", first["settings"] | {"site_intercepts": True})

    browser.get(f"{browser.site}/propose?copy=visits")
    form.answer({"Name": "admissions", "Purpose": "Beds"})
    browser.press("Send it")
    until(lambda: [*form.marked()] == ["forecast/target/column"])
    form.answer({"What to forecast": "Admissions", "Time": "Admission", "Time steps ahead": 7})
    form.field("This site's local model")
    look(browser, tmp_path / "forecast")
    form.send()
    assert stored(home, "admissions")["settings"].items() >= {"target": "admissions", "horizon": 7}.items()


@pytest.mark.slow
@pytest.mark.timeout(600)
def test_the_form_asks_for_the_mode_once_two_sites_can_be_alone(browser, home, tmp_path):
    browser.get(f"{browser.site}/propose")
    form = DraftForm(browser)
    form.answer({"Name": "deaths", "Purpose": "Who dies"})
    form.analysis("Table 1", {"Columns to describe": ["Sex"]})
    assert "Privacy mode" not in browser.find("#draft").text
    form.answer({"Fewest sites": "2"})
    browser.find("[name=days]").click()
    browser.sees("each can then work out the other's figures", "#mode")
    browser.press("Send it")
    browser.sees("Nothing was changed", "output")
    assert [*form.marked()] == ["privacy"]
    look(browser, tmp_path / "mode")
    form.answer({"Privacy mode": "Secure aggregation: only the sum is published"})
    form.send()
    assert stored(home, "deaths")["privacy"] == "secure-sum"
    browser.sees("only the sum is published", "#facts")
