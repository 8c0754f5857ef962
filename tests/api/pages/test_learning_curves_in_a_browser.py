"""Learning curves and members' weights in a real browser, on a phone too."""

from __future__ import annotations

import math

import pytest
from support.harness.api_server import online
from support.harness.browser import browsing
from support.histories.network_walk import trained_walk
from support.network.reported_metrics import awkward, report, reporting_member

pytestmark = pytest.mark.slow
DRAWN = "return [...document.querySelectorAll('figure[data-chart]')].map(one => one.chart?.plot?.width > 0)"


@pytest.mark.parametrize("dark", [False, True], ids=["light", "dark"])
def test_charts_are_drawn_fit_a_phone_and_run_no_name(tmp_path, dark):
    walk = reporting_member(trained_walk(), tmp_path / "member", awkward)
    report(walk, tmp_path / "member", lambda number: {"W" * 100: math.sin(number)}, member=1)
    with online(tmp_path / "member") as url, browsing(tmp_path, dark=dark) as browser:
        browser.show_as_wide_as(375)
        for page, least in (("/", 6), ("/history", 7), ("/members/4", 2)):
            browser.get(url + page)
            drawn = browser.execute_script(DRAWN)
            assert (len(drawn) >= least, all(drawn)) == (True, True), page
            assert browser.obstacles() == [], page
            assert browser.execute_script(
                "return [document.body.scrollWidth <= 375, document.images.length]"
            ) == [
                True,
                0,
            ], page
        assert browser.errors(url) == []
