"""Four nodes train a risk model with the default privacy, and five validate it, mostly in a browser.

The fifth site has far fewer events than the model predicts. With SCREENSHOTS=DIRECTORY, pages are kept.
"""

import json
import re
from xml.etree import ElementTree

import httpx
import numpy as np
import pandas as pd
import pytest
from support.federations.consortium import running
from support.harness.chromium import visiting
from support.harness.node_processes import called
from support.harness.ports import reserved_port
from support.harness.review_forms import confirm_codebook, look
from support.harness.waiting import until
from support.histories.second_verifier import refusal

import ledgerfed as lf
from ledgerfed.sdk.toml_text import toml_text
from ledgerfed.store.site_setup import read_setup

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(1800)]
RISK, VALIDATION = "stroke", "stroke-validation"
DIFFERS = "Calibration differs between sites"


def generated_tables():
    rng, tables = np.random.default_rng(0), {}
    for site, shift in {"north": 0.3, "south": 0, "east": -0.3, "west": 0, "coast": -1.5}.items():
        rows = pd.DataFrame({"age": rng.normal(70, 10, 600).round(), "sex": rng.choice(["F", "M"], 600)})
        rows["pressure"] = rng.normal(160, 25, 600).round()
        rows["y"] = (rng.logistic(size=600) < (rows["age"] - 65) / 10 + shift).astype(int)
        tables[site] = rows.assign(unique_id=[f"{site}-{number}" for number in range(600)])
    return tables


def write_setup(root, site):
    address = f"127.0.0.1:{reserved_port()}"
    data = {"patients": {"path": str(root / f"{site}.csv")}}
    (root / site).mkdir(mode=0o700)
    (root / site / "site.toml").write_text(
        toml_text({"url": f"http://{address}", "listen": address, "data": data})
    )


def await_proposal(sites, site, study):
    until(lambda: study in lf.consortium(sites.home(site)).studies, seconds=120, pause=0.5)


def open_as_custodian(browser, sites, site, study):
    await_proposal(sites, site, study)
    link = json.loads(sites.done(site, "key", "link", "--json"))["link"]
    url = link.partition("/sign-in")[0]
    browser.get(link)
    browser.sees("Signed in as")
    browser.get(f"{url}/studies/{study}")
    browser.sees("Who has answered")
    return url


def check_and_sign(browser, label, picture, *boxes):
    browser.press("Check the data")
    browser.sees("The data fit", "form output", seconds=40)
    for box in ("named", *boxes):
        browser.find(f'[name="{box}"]').send_keys(" ")
    look(browser, picture)
    browser.press(label, confirms=True)
    until(lambda: "Who has answered" in (text := browser.text()) and label not in text, seconds=60)


def train(sites):
    first, *others, _ = sites.names
    site = lf.consortium(sites.home(first))
    site.propose(RISK, "patients", task="risk", purpose="Predict the outcome of a stroke", invite=others)
    for name in others:
        await_proposal(sites, name, RISK)
        sites.done(name, "study", "approve", RISK, sites.root / f"{name}.csv", "--yes")
    for name in (first, *others):
        sites.hear(name, "converged", RISK, seconds=900)


def validate(sites, browser):
    proposer, with_setup, without_setup, in_terminal, outsider = sites.names
    assert f"`ledgerfed study validate {RISK}`" in sites.done(proposer, "results")
    url = open_as_custodian(browser, sites, proposer, RISK)
    browser.sees("is not validated.", "#validated")
    browser.press("Propose a validation")
    browser.fill({"by": "sex=F,M"})
    check_and_sign(browser, "Propose and sign", "propose")
    assert "has no result here: it is proposed" in sites.done(proposer, "results")

    open_as_custodian(browser, sites, with_setup, VALIDATION)
    check_and_sign(browser, "Approve and sign", "approve")
    open_as_custodian(browser, sites, without_setup, RISK)
    browser.press("Propose a validation")
    browser.press("Check the data")
    browser.sees("The data fit", "form output")
    open_as_custodian(browser, sites, without_setup, VALIDATION)
    browser.press("Check the table")
    browser.sees("Your files can be used", "form output")
    browser.find('[name="named"]').send_keys(" ")
    browser.press("Approve", confirms=True)
    until(lambda: "Check the table" not in browser.text())
    await_proposal(sites, in_terminal, VALIDATION)
    assert "Validation(" not in sites.done(in_terminal, "study", "show", VALIDATION)
    sites.done(in_terminal, "study", "approve", VALIDATION, "--option", "named=true", "--yes")
    open_as_custodian(browser, sites, outsider, VALIDATION)
    browser.press("Confirm its codebook")
    confirm_codebook(browser)
    browser.sees("That is this site. If you do not accept it, decline.")
    assert browser.find('[name="expose/#0"]').get_property("required")
    check_and_sign(browser, "Approve and sign", "approve-outside", "expose/#0")

    for name in sites.names:
        lf.consortium(sites.home(name)).studies[VALIDATION].wait(timeout=600)
    browser.get(f"{url}/studies/{RISK}")
    browser.sees(DIFFERS, "#validated")
    look(browser, "validated")


def first_page(report):
    return " ".join("".join(ElementTree.fromstring(report).find(".//header").itertext()).split())


def read_with_keys(sites):
    site = sites.names[0]
    url = read_setup(sites.home(site)).url
    contract = lf.consortium(sites.home(site)).studies[RISK].status.contract
    for holder, scope in {"of-all": ["--all-studies"], "of-one": ["--study", RISK]}.items():
        key = json.loads(sites.done(site, "key", "reader", holder, *scope, "--json"))["key"]
        headers = {"Authorization": f"Bearer {key}"}
        with httpx.Client(base_url=f"{url}/studies/{RISK}", headers=headers, timeout=300) as client:
            results, report = client.get(f"/v1/federations/{contract}/results"), client.get("/report.html")
        if holder == "of-all":
            leading = results.json()["items"][0]
            assert (leading["kind"], leading["released"]) == ("validate", True)
            assert DIFFERS in first_page(report.text)
        else:
            for text in (results.text, report.text):
                assert "your key does not read that study" in text
                assert VALIDATION not in text


def train_and_validate(root, tables):
    """Return the first page of the report that an auditor writes offline."""
    names, report = [*tables], root / "report.pdf"
    for site, rows in tables.items():
        rows.to_csv(root / f"{site}.csv", index=False)
    for site in (*names[:2], names[-1]):
        write_setup(root, site)
    with running(root, names) as sites:
        train(sites)
        with visiting(root / "profile") as browser:
            validate(sites, browser)
        said = sites.done(names[0], "audit", "report", "--study", RISK, "-o", report)
        assert DIFFERS in said
        for study, sha256, file in re.findall(r"audit export --study (\S+) --sha256 (\w+) -o (\S+)", said):
            sites.done(names[0], "audit", "export", "--study", study, "--sha256", sha256, "-o", root / file)
        read_with_keys(sites)
    bundles = root / "report.pdf.zip", root / f"report.pdf.{VALIDATION}.zip"
    assert [*map(refusal, bundles)] == [None, None]
    words = "audit", "verify", bundles[0], "--validation", bundles[1], "--report", root / "offline.html"
    verified = called(*map(str, words))
    assert verified.code == 0, verified.err
    return first_page((root / "offline.html").read_text("utf-8"))


def test_the_first_page_shows_that_calibration_differs_between_sites(tmp_path, monkeypatch):
    monkeypatch.setenv("no_proxy", "127.0.0.1,localhost")
    tables = generated_tables()
    page = train_and_validate(tmp_path, tables)
    assert DIFFERS in page
    assert "By site: calibration intercept" in page
    assert "about 600 patients who were not in the model's training" in page
    shares = re.search(r"overpredicts: its mean risk is ([\d.]+) %, and about ([\d.]+) % had", page)
    assert float(shares[1]) == pytest.approx(60, abs=4)
    assert float(shares[2]) == pytest.approx(100 * tables["coast"]["y"].mean(), abs=1)
