"""Charts, heat map, search, warnings and Swagger UI, used in a real browser; the chain is simulated."""

from __future__ import annotations

import shutil
import socket
import threading
import time
from collections.abc import Iterator
from dataclasses import asdict, dataclass, field
from pathlib import Path

import pytest
from ledgerfed_api import Settings, create_app
from selenium.webdriver import ActionChains, Keys
from selenium.webdriver.remote.webelement import WebElement
from support.federations.simulated_federation import SimulatedFederation
from support.forecast.forecasting_member import NAMES, forecasting_member, index_anew, note_peers
from support.harness.browser import Browser, browsing
from support.harness.waiting import PATIENCE, until
from support.histories.risk_walk import converged_walk, index

from ledgerfed.node.runtime.chain.watch import ChainSight
from ledgerfed.node.runtime.health.standing import LedgerSummary
from ledgerfed.store.workspace import Store, open_store
from ledgerfed.transport.web_server import web_server

pytestmark = pytest.mark.slow
PAGES = ("/", "/history", "/peers", "/members/1", "/search?q=th", "/search?q=zz", "/rounds/999", "/docs")


@dataclass
class Site:
    """A server that can be stopped, and started again on its port."""

    store: Store
    chain: SimulatedFederation
    port: int = 0
    running: list = field(default_factory=list)

    @property
    def url(self) -> str:
        return f"http://127.0.0.1:{self.port}"

    def start(self) -> None:
        listener = socket.create_server(("127.0.0.1", self.port))
        app, self.port = create_app(Settings(workspace=self.store.directory)), listener.getsockname()[1]
        server = web_server(app, log_level="error")
        thread = threading.Thread(target=server.run, kwargs={"sockets": [listener]}, daemon=True)
        thread.start()
        self.running = [app, server, thread]

    def stop(self) -> None:
        app, server, thread = self.running
        app.state.closing = server.should_exit = True
        thread.join(PATIENCE)
        assert not thread.is_alive()


def _site(directory: Path, empty_store: Path, fill) -> Iterator[Site]:
    shutil.copytree(empty_store, directory, dirs_exist_ok=True)
    with open_store(directory) as store:
        found = Site(store, fill(store))
        found.start()
        yield found
        found.stop()


@pytest.fixture
def site(tmp_path: Path, empty_store: Path) -> Iterator[Site]:
    yield from _site(tmp_path / "member", empty_store, lambda store: forecasting_member(store, rounds=12))


@pytest.fixture
def clinic(tmp_path: Path, empty_store: Path) -> Iterator[Site]:
    yield from _site(tmp_path / "clinic", empty_store, lambda store: index(converged_walk(), store))


@pytest.fixture(scope="module")
def browser(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Browser]:
    with browsing(tmp_path_factory.mktemp("browser")) as found:
        found.set_window_size(1100, 900)
        found.implicitly_wait(30)
        yield found


def find(browser: Browser, selector: str) -> WebElement:
    found = browser.find_element("css selector", selector)
    browser.execute_script("arguments[0].scrollIntoView({block: 'center'})", found)
    return found


def text(browser: Browser, selector: str) -> str:
    return browser.execute_script("return document.querySelector(arguments[0])?.innerText ?? ''", selector)


def shown(browser: Browser) -> list[float]:
    """Return the ends of the horizontal axis of the chart of reputations."""
    ends = (
        "const { min, max } = document.getElementById('reputations').chart.plot.scales.x; return [min, max]"
    )
    return browser.execute_script(ends)


@pytest.mark.parametrize("dark", [False, True], ids=["light", "dark"])
def test_pages_of_both_tasks_fit_a_phone_and_have_no_obstacle(site, clinic, tmp_path, dark):
    note_peers(site.store.directory, {1: {"url": "tls/a:1"}, 2: {"is_linked": False}, 3: {"silent": 99}})
    site.chain.propose(site.chain.change(leaves=[3], committee=(0, 1, 2)))
    index_anew(site.store, site.chain)
    pages = [site.url + page for page in (*PAGES, "/forecasts")] + [clinic.url + "/", clinic.url + "/model"]
    with browsing(tmp_path, dark=dark) as browser:
        browser.show_as_wide_as(375)
        for page in pages:
            browser.get(page)
            until(lambda page=page: not page.endswith("/docs") or text(browser, ".opblock"))
            assert browser.obstacles() == [], page
            assert browser.execute_script("return [innerWidth, document.body.scrollWidth <= 375]") == [
                375,
                True,
            ], page
        assert browser.errors(site.url) + browser.errors(clinic.url) == []


def test_hover_and_arrow_keys_name_a_forecast_with_its_intervals(site, browser):
    browser.get(site.url + "/forecasts")
    plot = find(browser, "#series .u-over")
    ActionChains(browser).move_to_element_with_offset(plot, plot.size["width"] // 2 - 2, 0).perform()
    said = ["2026-04-03", "local: 1,780", "federated: 1,710", "80 %: 1,610 to 1,810", "95 %: 1,520 to 1,900"]
    assert until(lambda: text(browser, "#series .tip")).splitlines() == said
    find(browser, "#series .area").send_keys(Keys.LEFT * 7)
    assert text(browser, "#series .tip").splitlines() == ["2026-03-27", "observed: 1,609"]


def test_a_zoom_and_a_hidden_line_outlast_a_new_round(site, browser):
    browser.get(site.url + "/history")
    plot = find(browser, "#reputations .u-over")
    assert shown(browser) == [0, 12]
    quarter = plot.size["width"] // 4
    drag = ActionChains(browser).move_to_element_with_offset(plot, -quarter, 0).click_and_hold()
    drag.move_by_offset(quarter, 0).move_by_offset(quarter, 0).release().perform()
    zoomed = shown(browser)
    assert zoomed == pytest.approx([3, 9], abs=0.1)
    assert f"{NAMES[1]}: 0." in text(browser, "#reputations .tip")
    find(browser, "#reputations .legend button").click()
    site.chain.run_round()
    index_anew(site.store, site.chain)
    until(lambda: "13" in text(browser, "#heat thead"))
    assert shown(browser) == pytest.approx(zoomed)
    assert text(browser, "#reputations [aria-pressed=false]") == "North"
    for button, ends in (("Show all", [0, 13]), ("Zoom in", [6.5, 13]), ("Earlier", [3.25, 9.75])):
        find(browser, f"#reputations [title='{button}']").click()
        assert shown(browser) == ends
    assert browser.errors(site.url) == []


def test_a_renewed_page_is_the_page_that_a_reload_gives(site, browser):
    browser.get(site.url)
    site.chain.run_round(absent=[0], withheld=[3])
    site.chain.seal()
    index_anew(site.store, site.chain)
    until(lambda: "Round 14 is under way" in text(browser, "main"))
    renewed = text(browser, "main")
    browser.refresh()
    assert text(browser, "main") == renewed


def test_a_cell_of_the_heat_map_and_a_search_lead_to_a_round(site, browser):
    browser.get(site.url + "/history")
    find(browser, "#heat td.bad a").click()
    until(lambda: text(browser, "h1").startswith("Round 3:"))
    browser.get(site.url + "/search")
    find(browser, "#search input").send_keys(site.chain.now.certified[4].manifest.hex()[:8] + Keys.ENTER)
    assert find(browser, ".hits a").text == "Manifest of round 5"
    find(browser, ".hits a").click()
    until(lambda: text(browser, "h1").startswith("Round 5:"))


@pytest.mark.parametrize("page", ["/rounds/2", "/docs"])
def test_an_open_page_says_that_a_change_waits_and_that_its_server_is_gone(site, browser, page):
    browser.get(site.url + page)
    browser.execute_script("window.untouched = true")
    assert text(browser, "#notices").strip().startswith("Skipping rounds: East")  # it missed the last round
    assert "is announced" not in text(browser, "#notices")
    site.chain.propose(site.chain.change(leaves=[3], committee=(0, 1, 2)))
    index_anew(site.store, site.chain)
    until(lambda: "Epoch 1 is announced" in text(browser, "#banner"))
    site.stop()
    until(lambda: "The server of this page does not answer" in text(browser, "#gone"))
    assert browser.title.startswith("⚠")
    site.start()
    until(lambda: not text(browser, "#gone"))
    assert browser.execute_script("return window.untouched")


def test_an_open_page_says_what_its_node_notes_of_chain_and_quorum(site, browser):
    def says(words: str, **facts) -> bool:
        note_peers(site.store.directory, {}, standing=asdict(LedgerSummary.of(site.chain.now)), **facts)
        return words in text(browser, "body")

    browser.get(site.url)
    gone = ChainSight(time.time() - 20, 9, time.time() - 20, 15, "refused", is_away=True)
    until(lambda: says("The chain has not answered", chain=asdict(gone)))
    until(lambda: says("see the warning above", chain=asdict(gone)))
    until(lambda: says(f"Not heard: {NAMES[1]}, East.", away=[1, 2]))
    until(lambda: says("Certified in round") and not text(browser, "#banner").strip())


@pytest.mark.parametrize(("operation", "answer"), [("getRound", '"CERTIFIED"'), ("predictRisks", '"risk"')])
def test_try_it_out_asks_this_server_and_nothing_comes_from_elsewhere(clinic, browser, operation, answer):
    browser.get(clinic.url + "/docs")
    block = f".opblock[id$='-{operation}']"
    for control in (".opblock-summary-control", ".try-out__btn", ".execute"):
        find(browser, f"{block} {control}").click()
    assert find(browser, f"{block} .live-responses-table tbody .response-col_status").text == "200"
    assert answer in text(browser, f"{block} .live-responses-table")
    assert browser.obstacles() == []
    loaded = browser.execute_script("return performance.getEntriesByType('resource').map(one => one.name)")
    assert all(name.startswith((clinic.url, "data:")) for name in loaded)
    assert browser.errors(clinic.url) == []
