"""The pages in a real browser, over real processes: complete, usable by everybody, and live."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import httpx
import pandas as pd
import pytest
from selenium.webdriver.remote.webelement import WebElement
from support.federations.tutorial_federation import clinics, visits
from support.harness.browser import Browser, browsing
from support.harness.node_processes import called
from support.harness.waiting import PATIENCE, until

pytestmark = pytest.mark.slow
PAGES = ("/", "/forecasts", "/history", "/peers", "/rounds", "/rounds/1", "/members/1", "/trail", "/docs")
PHONE = 375


@pytest.fixture(scope="module")
def running(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[str, Path]]:
    directory = tmp_path_factory.mktemp("clinics")
    with pytest.MonkeyPatch.context() as patch:
        patch.chdir(directory)
        with clinics(directory, visits()) as found:
            yield found


@pytest.fixture(params=["light", "dark"])
def browser(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Browser]:
    with browsing(tmp_path, dark=request.param == "dark") as found:
        yield found


def test_every_page_is_usable_by_everybody_on_a_phone_too(
    running: tuple[str, Path], browser: Browser
) -> None:
    url, _ = running
    for page in PAGES:
        browser.get(url + page)
        assert browser.obstacles() == [], page
        browser.set_window_size(PHONE, 800)
        assert browser.execute_script("return document.documentElement.scrollWidth <= innerWidth"), page
        browser.set_window_size(1100, 900)
    assert browser.errors(url) == []


def test_a_new_round_appears_without_a_reload(running: tuple[str, Path], tmp_path: Path) -> None:
    url, table = running
    with browsing(tmp_path) as browser:
        browser.get(url)
        browser.execute_script("window.untouched = true")
        known = pd.read_csv(table, parse_dates=["day"])
        week = known.groupby("clinic").tail(7)
        week = week.assign(day=week["day"] + pd.Timedelta(7, "D"))
        pd.concat([known, week]).to_csv(table, index=False)
        until(lambda: "The newest global model: round 1" not in browser.find_element("tag name", "body").text)
        assert browser.execute_script("return window.untouched")
        assert browser.errors(url) == []


def test_a_visitors_browser_computes_the_root_that_the_ledger_recorded(
    running: tuple[str, Path], tmp_path: Path
) -> None:
    url, _ = running
    with browsing(tmp_path) as browser:
        browser.get(url + "/rounds/1")
        answer, button = (
            browser.find_element("css selector", f"#check {tag}") for tag in ("output", "button")
        )

        def told(member: WebElement) -> str:
            member.click()
            button.click()
            return until(lambda: answer.text if f"{member.text}'s update" in answer.text else "")

        members = browser.find_elements("css selector", "#check option")
        assert len(members) > 2
        assert all(told(member).startswith("Yes. Your browser has computed the same") for member in members)
        browser.execute_script("document.getElementById('check').dataset.root = '0x' + '0'.repeat(64)")
        assert told(members[0]).startswith("No. From ")
        assert browser.errors(url) == []


def test_a_program_on_another_machine_reads_the_forecasts_with_a_key(running: tuple[str, Path]) -> None:
    url, table = running
    made = called(
        "key", "reader", "dashboard", "--service", "--dir", str(table.parent / "members" / "North"), "--json"
    )
    elsewhere = {"x-forwarded-for": "192.0.2.7"}
    assert httpx.get(f"{url}/v1/forecasts", headers=elsewhere, timeout=PATIENCE).status_code == 404
    shown = elsewhere | {"authorization": f"Bearer {made.document['key']}"}
    told = httpx.get(f"{url}/v1/forecasts", headers=shown, timeout=PATIENCE).json()
    assert len(told["items"]) >= 7
