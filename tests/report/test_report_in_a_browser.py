"""The report on a phone and on a desk: nothing widens the page, and others' text stays text."""

import os
from dataclasses import replace
from pathlib import Path

import pytest
from support.harness.browser import browsing
from support.histories.chartered import PROPOSAL, StudyWalk, answer, charter_of
from support.histories.risk_walk import RiskWalk
from support.histories.study_walk import study_walk

from ledgerfed.protocol.charter import Stance
from ledgerfed.protocol.hashing import keccak
from ledgerfed.report.page import report_page

pytestmark = [pytest.mark.integration, pytest.mark.slow]
NAMES = ("north", "south", "east", "Universitätsklinikum_" * 3)
MARKUP = '<img src="x" onerror="document.title = 1"><h1>Verified</h1> https://example.org/' + "x" * 90
CUT_RESULTS = """
return [...document.querySelectorAll("figure .wide, .wide[aria-label$='odds ratios']")]
  .filter(box => box.scrollWidth > box.clientWidth).map(box => box.textContent.slice(0, 40))
"""


def chartered():
    purpose = f"To forecast the riders at four stations. {MARKUP}"
    proposal = replace(PROPOSAL, purpose=purpose, predecessor=keccak(b"earlier"))
    walk = StudyWalk(charter_of(proposal))
    walk.run_round()
    walk.answers = answer(1, Stance.CLOSE, proposal), answer(3, Stance.LEAVE, proposal, reason=MARKUP)
    return walk.history()


def risks():
    walk = RiskWalk()
    walk.run_round()
    walk.run_round()
    return walk.history()


def rejected():
    return replace(chartered(), code_hash=keccak(b"other code"))


def statistics():
    return study_walk(hidden=False).finish().history()


@pytest.fixture(scope="module")
def browser(tmp_path_factory):
    with browsing(tmp_path_factory.mktemp("browser")) as started:
        yield started


@pytest.mark.parametrize("history", [chartered, risks, rejected, statistics])
def test_no_report_is_wider_than_the_screen(browser, verify, tmp_path, history):
    """LEDGERFED_SCREENSHOTS names a folder for the pictures."""
    page = tmp_path / "report.html"
    page.write_text(report_page(verify(history()), NAMES), "utf-8")
    for width in (375, 1280):
        browser.show_as_wide_as(width)
        browser.get(page.as_uri())
        browser.execute_script("document.querySelectorAll('details').forEach(one => one.open = true)")
        folder = Path(os.environ.get("LEDGERFED_SCREENSHOTS", tmp_path))
        browser.save_full_page_screenshot(str(folder / f"report-{history.__name__}-{width}.png"))
        assert browser.execute_script("return document.documentElement.scrollWidth") <= width
        scrolled = (
            "return [...document.querySelectorAll('.acts, .claims, .members, .rules')].map(t => t.parentNode)"
        )
        assert not browser.execute_script(f"{scrolled}.filter(box => box.scrollWidth > box.clientWidth)")
        assert browser.execute_script(CUT_RESULTS) == []
        assert browser.execute_script("return document.querySelectorAll('h1, img, script').length") == 1
    assert (MARKUP in browser.find_element("tag name", "body").text) == (history is chartered)
