"""A hospital's custodian approves a linked study in Chromium, and two real nodes finish it.

The data are generated. With SCREENSHOTS=DIRECTORY, the pages are kept as pictures.
"""

import pandas as pd
import pytest
from support.federations.linked_on_paper import GROUPED, in_groups, write_tables
from support.harness.chromium import visiting
from support.harness.node_processes import called
from support.harness.ports import reserved_port
from support.harness.review_forms import confirm_codebook, describe, look, map_column, sign
from support.harness.waiting import until

import ledgerfed as lf
from ledgerfed.cli.demos.consortium import running
from ledgerfed.sdk.toml_text import toml_text
from ledgerfed.tasks.linked.folder import LinkedFolder

pytestmark = [pytest.mark.integration, pytest.mark.slow]
SITES = ("service", "north")


def set_up(folder, tables):
    """Do what each site's IT does, and return the address of the hospital's page."""
    for site in SITES:
        (folder / site / "node").mkdir(parents=True, mode=0o700)
        address = f"127.0.0.1:{reserved_port()}"
        data = {"stays": {"path": "../stays.csv"}} if site == "north" else {}
        setup = {"url": f"http://{address}", "listen": address, "data": data}
        (folder / site / "node" / "site.toml").write_text(toml_text(setup))
    rows = pd.read_csv(tables["north"], dtype={"unique_id": str})
    status = rows["y"].map({0: "home", 1: "died"})
    stays = pd.DataFrame({"NHS": rows["unique_id"].map(in_groups), "HOUR": rows["ds"], "STATUS": status})
    stays.to_csv(folder / "north" / "stays.csv", index=False)
    return setup["url"]


def test_a_hospital_approves_in_the_browser_and_gets_its_patients_scores(tmp_path):
    tables, folder = write_tables(tmp_path / "tables", users=240), tmp_path / "sites"
    url, hospital = set_up(folder, tables), folder / "north" / "node"
    with running(folder, print, SITES), visiting(tmp_path / "profile") as browser:
        lf.consortium(folder / "service" / "node").propose(
            "alarm",
            tables["users"],
            purpose="To warn of deterioration at home.",
            task="linked",
            modalities={"vitals": tables["vitals"]},
            id_kind="NHS number",
        )
        options = "--role", "custodian", "--all-studies", "--dir", str(hospital), "--json"
        key = called("key", "reader", "custodian", *options).document["key"]
        browser.get(f"{url}/sign-in")
        browser.fill({"secret": key})
        browser.press("Sign in")
        browser.sees("alarm", "#waiting")
        browser.get(f"{url}/studies/alarm")
        browser.sees("no outside review", "#brief")
        browser.press("Confirm its codebook")
        describe(browser, "STATUS", label="Status at discharge")
        describe(browser, "NHS", kind="Patient's id")
        browser.find('[data-entry="NHS"] [name$="/listed"]').send_keys(" ")
        confirm_codebook(browser)
        map_column(browser, "y", "STATUS", {"home": "no event", "died": "the event"})
        for role, column in {"series": "NHS", "time": "HOUR"}.items():
            browser.find(f'[name="columns/{role}"] [value="{column}"]').click()
        browser.press("Check the data")
        browser.find("#other-notes > summary").send_keys("\n")
        browser.sees("your table has 202 patients")
        look(browser, "linked-review")
        sign(browser, "Approve and sign")
        own = LinkedFolder(hospital / "studies" / "alarm")
        report = until(own.read_hospital_report, "the study to end", seconds=300)
    assert (report.failure, report.patients, report.linked) == ("", 202, 200)
    assert pd.read_csv(own.scores)["unique_id"][0] == GROUPED
