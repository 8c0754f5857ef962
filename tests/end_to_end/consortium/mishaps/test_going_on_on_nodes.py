"""Three of four real nodes finish studies by a custodian's buttons, while the fourth is down.

With SCREENSHOTS=DIRECTORY, the pages are kept as pictures.
"""

import json
import os
import signal

import pytest
from support.federations.consortium import NAMES, running
from support.harness.chromium import visiting
from support.harness.ports import reserved_port
from support.statistics import generated_studies

from ledgerfed.sdk.toml_text import toml_text

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(1200)]
THREE, LABEL = NAMES[:3], "Go on with 3"


def write_setup(home):
    address = f"127.0.0.1:{reserved_port()}"
    home.mkdir(mode=0o700)
    (home / "site.toml").write_text(toml_text({"url": f"http://{address}", "listen": address}))


def sign_in(browser, sites, site):
    """Sign in as a site's custodian, and return its address."""
    link = json.loads(sites.done(site, "key", "link", "--json"))["link"]
    browser.get(link)
    browser.sees(site, "#site")
    browser.sees("custodian", "#person")
    return link.partition("/sign-in")[0]


def look(browser, name):
    for width in (390, 1280):
        browser.as_wide_as(width, 1100)
        browser.execute_script("scrollTo(0, 0)")
        assert browser.execute_script("return document.documentElement.scrollWidth") <= width, name
        if kept := os.environ.get("SCREENSHOTS"):
            browser.save_screenshot(f"{kept}/{name}-{width}.png")
    assert browser.obstacles() == [], name


def go_on_and_finish(browser, urls, study, waiting):
    """Let each of the three press the button once; the proposer is not the last."""
    for site, awaited in {"south": None, "north": "north and east", "east": "east"}.items():
        browser.get(f"{urls[site]}/studies/{study}")
        browser.sees(waiting, "#standing")
        browser.sees("does not hear west", "#standing")
        if awaited:
            browser.sees(f"Yet to press “{LABEL}”: {awaited}.", "#standing")
        look(browser, f"{study}-{site}")
        browser.press(LABEL, confirms=True)
        if site != "east":
            browser.sees(f"Agreed to go on without west: {site}", "#standing")
    for site in THREE:
        browser.get(f"{urls[site]}/studies/{study}")
        browser.sees("The study is finished.", "#standing", seconds=300)
    look(browser, f"{study}-finished")
    browser.press("See the results")
    browser.sees("3 of 3 sites")


def test_three_sites_go_on_without_one_that_is_down_after_or_before_its_answer(tmp_path):
    for site in NAMES:
        write_setup(tmp_path / site)
    with running(tmp_path) as sites, visiting(tmp_path / "profile") as browser:
        urls = {site: sign_in(browser, sites, site) for site in THREE}
        generated_studies.propose(sites, "lost", "statistics", NAMES)
        generated_studies.approve(sites, "lost", "statistics", ["west"])
        sites.nodes["north"].expect(lambda line: (line["event"], line.get("member")) == ("answered", "west"))
        sites.nodes["west"].end(signal.SIGKILL)
        generated_studies.approve(sites, "lost", "statistics", THREE[1:])
        go_on_and_finish(browser, urls, "lost", "Waiting for west to send the first sum.")

        plan = {"task": "statistics", "options": {"plan": str(tmp_path / "plan.toml")}}
        sites.propose("north", "silent", tmp_path / "tables" / "lost" / "north.csv", **plan)
        for site in THREE[1:]:
            sites.hear(site, "proposed", "silent")
        generated_studies.approve(sites, "silent", "statistics", THREE[1:])
        go_on_and_finish(browser, urls, "silent", "Waiting for an answer from west.")

        for name, path in {"studies": "/", "trail": "/studies/silent/trail", "peers": "/peers"}.items():
            browser.get(urls["north"] + path)
            look(browser, name)
