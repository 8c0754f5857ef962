"""A custodian can read each kind of review in Chromium. With SCREENSHOTS=DIRECTORY, the pages are kept."""

import re

import pytest
from ledgerfed_api import readers
from ledgerfed_api.readers import Role
from selenium.webdriver.support.select import Select
from support.federations import paper_study
from support.federations import planted_sites as planted
from support.federations.served_studies import on_paper
from support.harness.api_server import online
from support.harness.chromium import visiting
from support.harness.draft_form import DraftForm
from support.harness.ports import reserved_port
from support.harness.review_forms import check, confirm_codebook, describe, look, map_column

import ledgerfed as lf
from ledgerfed.sdk.drafts import Drafts, SavedDraft

pytestmark = pytest.mark.slow
MOST_PIXELS = 1600


@pytest.fixture
def office(tmp_path):
    sites, port = on_paper(tmp_path / "sites"), reserved_port()
    for part, name in enumerate(("north", "south")):
        planted.declare(sites.home(name), part, url=f"http://127.0.0.1:{port}")
        planted.confirm(sites.home(name))
        paper_study.declare(sites.home(name), part)
    key = readers.admit(sites.home("north"), "custodian", readers.EVERYTHING, Role.CUSTODIAN)
    with online(sites.home("north"), port, answer=print) as url, visiting(tmp_path / "profile") as browser:
        browser.get(f"{url}/sign-in")
        browser.fill({"secret": key})
        browser.press("Sign in")
        browser.sees("Sign out")
        yield sites, browser, url


def read_review(browser, name):
    """Check the data, hold the page to plain words, and return its height down to the signature."""
    check(browser)
    look(browser, name)
    browser.as_wide_as(1280)
    questions = browser.execute_script(
        "return [...document.querySelectorAll('#brief dt')].map(dt => dt.innerText)"
    )
    assert [one for one in questions if "role" not in one][:3] == [
        "What is read",
        "What leaves this site",
        "What is at risk",
    ]
    assert len(browser.find_elements("css selector", "#review table")) == 1
    all_words = browser.execute_script("return document.querySelector('#review').textContent")
    assert not re.search(r"\s--[a-z]|`", all_words)
    assert not re.search(r"\by\b", browser.text("#brief"))
    assert not planted.PLANTED.search(browser.page_source)
    return height_above_signature(browser)


def height_above_signature(browser):
    browser.as_wide_as(1280)
    height = browser.execute_script(
        "return document.querySelector('[data-after-check]').getBoundingClientRect().top + scrollY"
    )
    words = len(browser.text("#brief").split())
    assert words <= 120
    return height


def test_the_review_of_a_folders_study_fits_in_1600_pixels_and_drops_no_note(office):
    sites, browser, url = office
    form = DraftForm(browser)
    browser.get(f"{url}/propose?data=visits")
    form.answer(
        {"Kind of study": "The risk of an event", "Name": "two-years", "Purpose": "Death or a transplant"}
    )
    form.answer({"Outcome": ("Death or transplant within two years", "yes"), "Leave out": ["sex (patients)"]})
    look(browser, "risk-form")
    form.send()
    read_review(browser, "risk-draft")
    assert browser.execute_script("return document.documentElement.scrollHeight") <= MOST_PIXELS
    assert ("Serum albumin" in browser.text("#mapping"), "sex" in browser.text("#mapping")) == (True, False)
    review = lf.consortium(sites.home("north")).review(
        "other", "visits", purpose="Why", task="risk", ignore="patients.sex"
    )
    assert len(browser.find_elements("css selector", "#findings li")) >= len(review.notes)
    assert len(browser.find_elements("css selector", "#decisive > li")) <= 3


@pytest.mark.parametrize(
    ("data", "keywords"),
    [
        ("visits", {"task": "risk"}),
        ("ward", {"target": "beds"}),
        ("registry", {"task": "linked", "series": "patient_id", "outcome_event": "death"}),
    ],
    ids=["risk", "forecast", "linked"],
)
def test_a_partners_signature_is_within_1600_pixels_of_the_top(office, data, keywords):
    sites, browser, url = office
    lf.consortium(sites.home("south")).propose("study", data, purpose="Why", **keywords)
    sites.share()
    browser.get(f"{url}/studies/study?data={data}")
    if data == "registry":
        map_column(browser, "y", "status", {"dead": "the event", "alive": "no event"})
    assert read_review(browser, f"partner-{data}") <= MOST_PIXELS


def test_the_draft_of_a_papers_analyses_is_signed_within_1600_pixels(office):
    sites, browser, url = office
    draft = SavedDraft(
        name="paper", purpose="Who is admitted", data="survey", task="statistics", plan=paper_study.PLAN
    )
    Drafts(sites.home("north")).save(draft)
    browser.get(f"{url}/drafts/paper")
    assert read_review(browser, "paper-draft") <= MOST_PIXELS
    assert "Mortality: Cox model" in browser.text("#plan")
    browser.press("The whole plan")
    browser.sees("Family income", "#plan")
    look(browser, "paper-draft-unfolded")


def test_a_partner_signs_a_papers_analyses_within_1600_pixels_and_can_unfold_all(office):
    sites, browser, url = office
    (plan := sites.root / "plan.toml").write_text(paper_study.PLAN)
    keywords = {"task": "statistics", "options": {"plan": str(plan)}}
    lf.consortium(sites.home("south")).propose("paper", "survey", purpose="Who is admitted", **keywords)
    sites.share()
    browser.get(f"{url}/studies/paper?data=survey")
    assert read_review(browser, "paper-partner") <= MOST_PIXELS
    assert "whose outcomes they can then show" in browser.text("#signature")
    browser.press("In full")
    browser.sees("logistic regression of Admitted to hospital on Age at entry", "#in-full")


def test_a_validation_is_proposed_within_1600_pixels(office, monkeypatch):
    sites, browser, url = office
    paper_study.finish_risk_study(sites, monkeypatch)
    browser.get(f"{url}/studies/admission-risk")
    browser.press("Propose a validation")
    browser.fill({"data": "survey"})
    browser.press("Check the data")
    browser.sees("The data fit", "#validating output", seconds=30)
    look(browser, "validation-draft")
    assert height_above_signature(browser) <= MOST_PIXELS


def test_a_partner_signs_a_validation_within_1600_pixels(office, monkeypatch):
    sites, browser, url = office
    paper_study.finish_risk_study(sites, monkeypatch)
    lf.consortium(sites.home("south")).studies["admission-risk"].validate("survey", name="check")
    sites.share()
    browser.get(f"{url}/studies/check?data=survey")
    assert read_review(browser, "validation-partner") <= MOST_PIXELS
    assert "0x" not in browser.find("#five-lines").get_property("textContent")


def test_a_codebook_is_not_confirmed_until_it_names_its_id_or_none(office):
    sites, browser, url = office
    home = sites.home("north")
    planted.registry(0).rename(columns={"patient_id": "nhc"}).to_csv(home / "data/registry.csv", index=False)
    for name in "registry", "ward":
        (home / "codebooks" / f"{name}.json").unlink()
    data = lf.consortium(home).datasets
    browser.get(f"{url}/data/ward/codebook")
    look(browser, "codebook-without-ids")
    browser.press("Confirm the codebook")
    assert browser.find("#ids select").get_property("validationMessage")
    assert data["ward"].codebook() is None
    confirm_codebook(browser)
    assert data["ward"].codebook().id_column == ""

    browser.get(f"{url}/data/registry/codebook")
    assert browser.find("#ids select").get_property("value") == '"nhc"'
    look(browser, "codebook-with-ids")
    describe(browser, "nhc", kind="Free text")
    assert browser.find("#ids select").get_property("validationMessage")
    Select(browser.find("#ids select")).select_by_visible_text("nhc")
    confirm_codebook(browser)
    assert data["registry"].codebook().id_entry().column == "nhc"
