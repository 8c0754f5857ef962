"""In Chromium, a custodian treats a value as missing and withdraws a patient. The tables are generated."""

import numpy as np
import pandas as pd
import pytest
from ledgerfed_api import readers
from ledgerfed_api.readers import Role
from support.federations.custodian_office import PLAN
from support.harness.chromium import visiting
from support.harness.node_processes import called
from support.harness.ports import reserved_port
from support.harness.review_forms import check, confirm_codebook, describe, look, sign
from support.harness.waiting import until

import ledgerfed as lf
from ledgerfed.cli.demos.consortium import running
from ledgerfed.sdk.toml_text import toml_text

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(1200)]
SITES = ("north", "east", "south", "west")
NOTE = "values of stay (days) outside the plan's range were treated as missing"


def prepare(folder, site):
    """Write a site's table of 60 patients, and return the address of its pages."""
    (folder / site / "node").mkdir(parents=True, mode=0o700)
    stay = np.random.default_rng(SITES.index(site)).integers(0, 9000, 60)
    if site == "east":
        stay[0] = -8180
    rows = pd.DataFrame({"patient_id": [f"{site}-{7000 + row}" for row in range(60)], "stay": stay})
    rows.assign(arm=[*"ab"] * 30).to_csv(folder / site / "stays.csv", index=False)
    address = f"127.0.0.1:{reserved_port()}"
    setup = {"url": f"http://{address}", "listen": address, "data": {"stays": {"path": "../stays.csv"}}}
    (folder / site / "node" / "site.toml").write_text(toml_text(setup))
    return setup["url"]


def open_the_form(browser):
    browser.press("Data sets")
    browser.sees("Withdraw a patient")
    look(browser, "data-sets")
    browser.press("Withdraw a patient")
    browser.sees("The patient's id")


def withdraw(browser, patient, answer, *, confirms=True):
    browser.fill({"id": patient})
    browser.press("Withdraw this patient", confirms=confirms)
    browser.sees(answer, "#withdrawal output")
    assert browser.current_url.endswith("/withdraw")


def test_a_value_is_treated_as_missing_and_a_patient_is_withdrawn(tmp_path):
    folder = tmp_path / "sites"
    url = {site: prepare(folder, site) for site in SITES}["east"]
    homes = {site: folder / site / "node" for site in SITES}
    (plan := tmp_path / "plan.toml").write_text(PLAN)
    with running(folder, print, SITES), visiting(tmp_path / "profile") as browser:
        north = lf.consortium(homes["north"])
        north.propose(
            "stays", "stays", purpose="Stays by arm", task="statistics", options={"plan": str(plan)}
        )
        until(lambda: all("stays" in lf.consortium(home).studies for home in homes.values()), seconds=120)
        browser.get(f"{url}/sign-in")
        browser.fill({"secret": readers.admit(homes["east"], "office", readers.EVERYTHING, Role.CUSTODIAN)})
        browser.press("Sign in")
        browser.sees("Sign out")

        browser.get(f"{url}/studies/stays")
        browser.press("Confirm its codebook")
        describe(browser, "stay", unit="days")
        confirm_codebook(browser)
        browser.sees("Check the data")
        assert "Treat as missing" not in browser.text("#mapping")
        check(browser, "-8180 is outside the range")
        look(browser, "outside-range")
        browser.find("[data-name=stay] [data-outside] input").send_keys(" ")
        check(browser, "The data fit")
        browser.sees("1 value outside the plan's range", "#decisive")
        look(browser, "outside-as-missing")
        sign(browser, "Approve and sign")

        open_the_form(browser)
        withdraw(browser, "east-70001", "nobody was withdrawn; check the id")
        look(browser, "withdraw-mistyped")
        withdraw(browser, "east-7001", "east-7001 is withdrawn at this site.")
        for site in ("south", "west"):
            lf.consortium(homes[site]).studies["stays"].approve("stays")
        (limits := homes["west"] / "policy.toml").write_text("min_patients = 1000")  # holds the first sum up
        until(lambda: b'"event": "commit"' in (folder / "east" / "log").read_bytes(), seconds=300)
        withdraw(browser, "east-7003", "None of its sums has the patient")
        limits.unlink()
        browser.get(f"{url}/studies/stays")
        browser.sees("See the results", seconds=600)
        browser.press("See the results")
        browser.sees(NOTE)
        look(browser, "outside-in-results")
        browser.press("Show the exact figures")
        browser.sees("238 rows")

        open_the_form(browser)
        withdraw(browser, "east-7002", "that has not reached every study")
        browser.sees("its results keep the patient")
        assert "leave it" not in browser.text("#withdrawal output")
        look(browser, "withdraw-too-late")
        withdraw(browser, "east-7001", "None of its sums has the patient", confirms=False)
        browser.press("Record")
        browser.sees("withdraw a patient")
        look(browser, "withdraw-in-record")

        at_north = "--study", "stays", "--dir", str(homes["north"])
        until(lambda: NOTE in called("results", *at_north).out, seconds=120)
        assert NOTE in called("results", "--release", *at_north).out
        assert NOTE in lf.open(homes["north"] / "studies" / "stays").shown()[0].notes[0]
        assert called("audit", "export", "-o", str(bundle := tmp_path / "bundle.zip"), *at_north).code == 0
        assert NOTE in called("results", "--bundle", str(bundle)).out
    assert (
        b"east-700"
        not in (folder / "east" / "log").read_bytes() + (homes["east"] / "record.jsonl").read_bytes()
    )
