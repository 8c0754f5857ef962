"""A consortium's pages in a real browser, on a desk and on a phone; the rounds are simulated."""

from functools import partial

import pytest
from support.federations.served_studies import (
    HERE,
    LONG,
    MARKUP,
    TABLES,
    on_paper,
    propose,
    propose_table_one,
    start,
)
from support.harness.api_server import online
from support.harness.browser import browsing
from support.harness.node_processes import called
from support.harness.waiting import until
from support.histories import risk_walk
from support.risk.trial_tables import trial
from support.statistics import shown_studies

from ledgerfed.cli.page_answers import answer_on_page
from ledgerfed.node.runtime.studies.proposals.answering import answer_study
from ledgerfed.protocol.charter import Stance
from ledgerfed.store.workspace import open_store

pytestmark = pytest.mark.slow
PAGES = {
    "studies": "/",
    "study": "/studies/table1",
    "proposal": "/studies/visits",
    "hostile": "/studies/hostile",
    "results": "/studies/table1/results",
    "finished": "/studies/table1/overview",
    "trail": "/studies/table1/trail",
    "overview": "/studies/sepsis/overview",
    "model": "/studies/sepsis/model",
    "risks": "/studies/sepsis/risks",
    "refusal": "/studies/hostile/rounds",
}
BEYOND_THE_SCREEN = """
return [...document.querySelectorAll(".stacked tbody *, .facts *, .command *, article *")]
  .filter(part => !part.matches("code.hash *"))  // a hash's box cuts off all but its beginning
  .filter(part => part.getBoundingClientRect().right > innerWidth).map(part => part.outerHTML)
"""
SMALLEST_LETTERS = """
return Math.min(...[...document.querySelectorAll("svg.plot text")]
  .filter(text => text.getBoundingClientRect().width).map(text =>
  parseFloat(getComputedStyle(text).fontSize) * text.ownerSVGElement.getScreenCTM().a))
"""


def with_table_one(folder):
    shown_studies.index(walk := shown_studies.finished_walk(), folder)
    return walk


def with_risks(folder):
    with open_store(folder) as store:
        risk_walk.index(walk := risk_walk.converged_walk(), store)
    return walk


@pytest.fixture(scope="module")
def served(tmp_path_factory):
    sites = on_paper(tmp_path_factory.mktemp("sites"), ("north", "south", "east", "west", "coast"))
    table = propose_table_one(sites)
    for name in (HERE, "east", "west"):
        sites.approve(name, "table1", table)
    answer_study(sites.home("coast"), "table1", Stance.DECLINE, "Our ethics board meets in May.")
    start(sites, "table1", with_table_one)
    trial()[["AGE", "SEX", "DIED"]].to_csv(cases := sites.root / "cases.csv", index_label="id")
    offer = {"purpose": "To predict death within 30 days."}
    sites.propose(
        "south", "sepsis", cases, offer, task="risk", target="DIED", publish_units=True, privacy="open"
    )
    sites.share()
    for name in (HERE, "east", "west"):
        sites.approve(name, "sepsis", cases)
    start(sites, "sepsis", with_risks)
    propose(sites, "hostile", purpose=f"{MARKUP} {LONG}")
    answer_study(sites.home(HERE), "hostile", Stance.DECLINE, f"{MARKUP} {LONG}")
    propose(sites, "visits", proposer="east", approvers=("west",), purpose="To plan next week's shifts.")
    sites.share()
    with online(sites.home(HERE)) as url:
        yield sites, url


@pytest.mark.parametrize("dark", [False, True], ids=["light", "dark"])
def test_every_page_fits_the_screen_can_be_read_and_runs_nobodys_text(served, tmp_path, dark):
    _, url = served
    with browsing(tmp_path, dark=dark) as browser:
        for width in (375,) if dark else (1280, 375):
            browser.show_as_wide_as(width)
            for name, path in PAGES.items():
                browser.get(url + path)
                browser.save_full_page_screenshot(str(tmp_path / f"{name}-{width}.png"))
                assert browser.execute_script("return document.documentElement.scrollWidth") <= width, name
                assert browser.execute_script(BEYOND_THE_SCREEN) == [], name
                assert browser.find_elements("css selector", "body :is(script, img)") == []
                if name == "model":
                    assert browser.execute_script(SMALLEST_LETTERS) >= 9
                if width == 375 and name not in ("model", "results", "overview", "finished"):
                    assert browser.obstacles() == [], name
        assert browser.errors(url) == []


def test_an_answer_changes_the_open_page_and_a_studys_pages_ask_that_study(served, tmp_path):
    sites, url = served
    with browsing(tmp_path) as browser:
        browser.get(url)

        def text(selector):
            return browser.execute_script("return document.querySelector(arguments[0])?.innerText", selector)

        assert "ledgerfed study show visits" in text("#waiting")
        sites.approve(HERE, "visits", TABLES / "north.csv")
        until(lambda: "No study waits" in text("#waiting"))
        browser.find_element("css selector", "#study-sepsis").find_element("link text", "Progress").click()
        browser.find_element("link text", "Overview of the rounds").click()
        browser.find_element("css selector", "#last a").click()
        until(lambda: browser.find_element("css selector", "#check form").is_displayed())
        browser.find_element("css selector", "#check button").click()
        until(lambda: text("#check output").startswith("Yes."))
        until(lambda: text("#stream") == "live")
        browser.get(f"{url}/studies/sepsis/docs")
        (server,) = until(lambda: browser.find_elements("css selector", ".servers select"), seconds=60)
        assert server.get_attribute("value") == "/studies/sepsis"
        assert browser.errors(url) == []


def test_a_custodian_reads_five_lines_checks_a_table_and_approves(served, tmp_path):
    sites, _ = served
    propose(sites, "shifts", proposer="east", purpose="To plan next week's shifts.")
    home = sites.home(HERE)
    with online(home, answer=partial(answer_on_page, home)) as url, browsing(tmp_path) as browser:

        def pressed(does):
            browser.execute_script("window.confirm = () => true")
            browser.find_element("css selector", f"#answer button[value={does}]").click()

        browser.show_as_wide_as(390)
        browser.get(called("key", "link", "--url", url, "--dir", str(home), "--json").document["link"])
        until(lambda: browser.find_elements("css selector", "#sign-out"))
        browser.get(f"{url}/studies/shifts")
        assert len(browser.find_elements("css selector", "#brief dt")) == 5
        assert browser.obstacles() == []
        pressed("approve")
        until(lambda: "name your table" in browser.find_element("css selector", "#answer output").text)
        browser.find_element("name", "table").send_keys(str(TABLES / "north.csv"))
        pressed("check")
        until(lambda: "studies" in browser.find_element("css selector", "#answer output").text)
        browser.save_full_page_screenshot(str(tmp_path / "answer.png"))
        assert sites.record(HERE, "shifts").waits_for(sites.address(HERE))
        pressed("approve")
        until(lambda: not browser.find_elements("css selector", "#answer"))
    assert sites.record(HERE, "shifts").stance_of(sites.address(HERE)) is Stance.APPROVE
