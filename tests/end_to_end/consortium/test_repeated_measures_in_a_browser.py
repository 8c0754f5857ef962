"""Four real nodes fit a generated trial's repeated measures, drafted and approved in Chromium alone."""

import json
from contextlib import ExitStack
from dataclasses import replace

import pandas as pd
import pytest
from support.harness.chromium import visiting
from support.harness.draft_form import DraftForm
from support.harness.node_processes import called
from support.harness.ports import reserved_port
from support.harness.review_forms import look, sign
from support.harness.waiting import until
from support.histories.second_verifier import refusal
from support.statistics.repeated_trials import FORMULA, trial

import ledgerfed as lf
from ledgerfed.cli.demos.consortium import SITES, running
from ledgerfed.sdk.datasets import SiteData
from ledgerfed.sdk.toml_text import toml_text

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(1500)]


def set_up(folder, rows):
    """Write each site's table, settings and codebook, and return the addresses of their pages."""
    urls = {}
    for site, (_, own) in zip(SITES, rows.groupby("site"), strict=True):
        (home := folder / site / "node").mkdir(parents=True, mode=0o700)
        own.drop(columns="site").to_csv(folder / site / "trial.csv", index=False)
        address = f"127.0.0.1:{reserved_port()}"
        urls[site] = f"http://{address}"
        setup = {"url": urls[site], "listen": address, "data": {"trial": {"path": "../trial.csv"}}}
        (home / "site.toml").write_text(toml_text(setup))
        data = SiteData.all(home)["trial"]
        # An id that is guessed from its values starts unlisted.
        entries = data.suggest_codebook().entries
        data.confirm(replace(entry, is_listed=True) for entry in entries)
    return urls


def test_a_trial_goes_from_the_form_to_its_contrasts_and_both_verifiers_replay_it(tmp_path):
    rows, folder = trial(0, patients=300, effect=-3), tmp_path / "sites"
    urls = set_up(folder, rows)
    with ExitStack() as stack:
        stack.enter_context(running(folder, print))
        browser = stack.enter_context(visiting(tmp_path / "profile"))
        for site in SITES:
            home = str(folder / site / "node")
            key = called("key", "reader", "data-office", "--role", "custodian", "--dir", home, "--json")
            browser.get(urls[site] + "/")
            browser.fill({"secret": key.document["key"]})
            browser.press("Sign in")
            browser.sees("Nothing waits for you")

        browser.get(urls["north"] + "/propose")
        form = DraftForm(browser)
        form.answer({"Name": "visits", "Purpose": "The difference between the arms at each visit"})
        answers = {"Outcome": "change", "Visit": "visit", "Groups": "arm"}
        form.analysis("Repeated measures (MMRM)", answers, predictors=["base"])
        form.ranges({"change": (-50, 50), "base": (0, 50)})
        browser.press("Send it")
        assert "need each visit's row" in str(until(form.marked))
        form.answer({"A patient's rows": "Stay apart, with errors clustered by the patient's id"})
        form.answer({"Patient's id": "patient"})
        look(browser, "repeated-form")
        form.send()
        look(browser, "repeated-draft")
        sign(browser, "Propose and sign")
        for site in SITES[1:]:
            browser.get(urls[site] + "/")
            browser.sees("visits", "#waiting")
            browser.get(f"{urls[site]}/studies/visits?data=trial")
            sign(browser, "Approve and sign")
        browser.sees("See the results", seconds=900)
        browser.press("See the results")
        browser.sees("Differences between the groups of arm")
        look(browser, "repeated-results")
        links = browser.execute_script("return [...document.querySelectorAll('a[href]')].map(a => a.href)")
        (link,) = {link for link in links if link.endswith(".csv")}
        (result,) = json.loads(browser.fetched(link.rpartition("/")[0])[1])["items"]
        (part,) = (part for part in result["parts"] if part["name"] == "contrasts")
        released = pd.DataFrame(part["rows"], columns=part["header"])

        bundle, home = tmp_path / "bundle.zip", folder / "west" / "node"
        exported = called("audit", "export", "--study", "visits", "--dir", str(home), "--output", str(bundle))
        assert exported.code == 0, exported.err
        report = browser.fetched(f"{urls['west']}/studies/visits/report.html")[1]
        (link,) = {link for link in links if link.endswith("results.html")}
        paper = browser.fetched(link)[1]

    simulated = lf.simulate_statistics(rows, "site", cluster_col="patient").mmrm(FORMULA, visit="visit")
    expected = simulated.contrasts("arm", by="visit")
    for name in ("estimate", "se", "mean", "reference_mean"):
        assert released[name].to_numpy() == pytest.approx(expected[name], abs=0.006)
    for document in (report, paper):
        assert "Differences between the groups of arm" in document
        assert "adjusted mean of change" in document  # the figure's axis

    (founded,) = (home / "studies").glob("*/founded.json")
    genesis = json.loads(founded.read_text())["genesis_transcript"]
    verified = called("audit", "verify", str(bundle), "--genesis", genesis)
    assert verified.code == 0, verified.out + verified.err
    assert refusal(bundle) is None
