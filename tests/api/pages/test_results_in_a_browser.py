"""The Results page and the report of a study in a real browser, on a desk and on a phone."""

import shutil

import pytest
from support.harness.api_server import online
from support.harness.browser import browsing
from support.statistics.shown_studies import HOSTILE_NAMES, NAMES, finished_walk, hostile_walk, index

from ledgerfed.audit.bundle import write_bundle
from ledgerfed.audit.verify import verify_bundle
from ledgerfed.report.page import report_page

pytestmark = pytest.mark.slow
CUT_OFF = """
return [...document.querySelectorAll("svg.plot text")].filter(text => {
  const own = text.getBoundingClientRect(), plot = text.ownerSVGElement.getBoundingClientRect();
  return own.left < plot.left - 1 || own.right > plot.right + 1 || own.bottom > plot.bottom + 1;
}).map(text => text.textContent)
"""


@pytest.mark.parametrize(
    ("walk", "names", "plots", "dark"),
    [(finished_walk, NAMES, 4, False), (hostile_walk, HOSTILE_NAMES, 2, True)],
    ids=["plain and light", "hostile and dark"],
)
def test_page_and_report_fit_the_screen_and_run_no_name(tmp_path, empty_store, walk, names, plots, dark):
    shutil.copytree(empty_store, home := tmp_path / "node")
    index(walk(), home, names)
    write_bundle(walk().history(), bundle := tmp_path / "bundle.zip")
    (report := tmp_path / "report.html").write_text(report_page(verify_bundle(bundle), names), "utf-8")
    with online(home) as site, browsing(tmp_path, dark=dark) as browser:
        for width in (1280, 375):
            browser.show_as_wide_as(width)
            for name, url in (
                ("report", report.as_uri()),
                ("overview", site),
                ("results", f"{site}/results"),
            ):
                browser.get(url)
                browser.save_full_page_screenshot(str(tmp_path / f"{name}-{width}.png"))
                assert browser.execute_script("return document.documentElement.scrollWidth") <= width, name
                assert browser.find_elements("css selector", "body script") == []
                assert len(browser.find_elements("css selector", "svg.plot:not(.phone)")) == plots + (
                    name == "report"
                )
                assert browser.execute_script(CUT_OFF) == [], name
            assert browser.obstacles() == []
        browser.show_as_wide_as(1280)  # on a phone, each cell has its own heading
        life_table = browser.find_element("xpath", "//details[summary='Life table']")
        life_table.find_element("css selector", "summary").click()
        assert "survival (95 % CI)" in " ".join(life_table.text.split())
        assert browser.errors(site) == []
