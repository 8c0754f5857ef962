"""Chromium alone takes four real nodes through studies, once their IT has set them up.

North signs in at an OpenID Connect provider, and gets mail. East is behind nginx, below a path. South has
TLS. West reads PostgreSQL, under other names. With SCREENSHOTS=DIRECTORY, the pages are kept as pictures.
"""

import email
import json
import os
import shutil
import sqlite3
import sys
import tomllib
from contextlib import ExitStack, closing
from dataclasses import dataclass, replace
from pathlib import Path

import pandas as pd
import pytest
from aiosmtpd.controller import Controller
from sqlalchemy import create_engine
from support.harness.chromium import visiting
from support.harness.draft_form import DraftForm
from support.harness.node_processes import called
from support.harness.ports import reserved_port
from support.harness.processes import finished, started
from support.harness.review_forms import check, confirm_codebook, describe, look, map_column, sign
from support.harness.waiting import until

from ledgerfed.cli.demos.consortium import OTHER_NAMES, SITES, prepare, running
from ledgerfed.data.datasets.transit import load_transit
from ledgerfed.sdk.datasets import SiteData
from ledgerfed.sdk.drafts import Drafts
from ledgerfed.sdk.toml_text import toml_text

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(1500)]
PROVIDER = Path(__file__).parents[2] / "clients" / "provider.mjs"
NGINX = """daemon off; master_process off; pid nginx.pid; events {{}}
http {{ access_log off; client_body_temp_path t; proxy_temp_path t; fastcgi_temp_path t; uwsgi_temp_path t;
  scgi_temp_path t; server {{ listen 127.0.0.1:{port};
    location /node/ {{ proxy_pass http://{node}; proxy_buffering off; proxy_read_timeout 300s; }} }} }}"""


@dataclass
class Sites:
    folder: Path
    urls: dict
    mails: list
    browser: object

    async def handle_DATA(self, _server, _session, envelope):  # noqa: N802  aiosmtpd's name
        self.mails.append(email.message_from_bytes(envelope.content))
        return "250 OK"

    def mailed(self, subject):
        """Return the link in the one mail with this subject."""
        (mail,) = until(lambda: [one for one in self.mails if one["Subject"] == subject])
        return mail.get_payload(decode=True).decode().split()[-1]

    def at_north_as(self, account, page="/"):
        browser = self.browser
        browser.get(self.urls["north"] + "/sign-in")
        for cookie in browser.execute_cdp_cmd("Network.getAllCookies", {})["cookies"]:
            if cookie["name"].startswith("_session"):  # the provider's
                browser.execute_cdp_cmd(
                    "Network.deleteCookies", {k: cookie[k] for k in ("name", "domain", "path")}
                )
        browser.get(f"{self.urls['north']}/sign-in?next={page}")
        browser.press("Sign in with your site")
        browser.fill({"account": account})
        browser.press("Sign in")

    def look(self, name):
        look(self.browser, name)

    def open(self, site, study):
        self.browser.get(self.urls[site] + "/")
        self.browser.sees(study, "#waiting")
        self.browser.get(f"{self.urls[site]}/studies/{study}")

    def approve(self, site, study, data="patients"):
        self.open(site, study)
        self.browser.press(data)
        self.sign("Approve and sign")

    def sign(self, label):
        sign(self.browser, label)
        self.browser.sees("Who has answered")


def set_up(folder, stack, postgres_url, sites):
    """Do what each site's IT does, and return the addresses."""
    setups = {site: tomllib.loads((folder / site / "node" / "site.toml").read_text()) for site in SITES}
    north, east, south, west = setups.values()
    provider, smtp, proxy = (reserved_port() for _ in range(3))
    node = Path(sys.prefix) / "programs" / "bin" / "node"
    stack.enter_context(started([node, PROVIDER, str(provider), north["url"] + "/signed-in"]))
    mail = Controller(sites, "127.0.0.1", smtp)
    mail.start()
    stack.callback(mail.stop)
    groups = {role: role for role in ("readers", "researchers", "custodians")}
    north["oidc"] = {"issuer": f"http://127.0.0.1:{provider}", "client_id": "ledgerfed", **groups}
    north["oidc"]["client_secret_env"] = "OIDC_SECRET"
    north["mail"] = {
        "server": f"127.0.0.1:{smtp}",
        "sender": "node@north.example",
        "to": "office@north.example",
    }

    (folder / "nginx.conf").write_text(NGINX.format(port=proxy, node=east["listen"]))
    nginx = shutil.which("nginx", path=f"{os.environ['PATH']}:/usr/sbin")
    stack.enter_context(started([nginx, "-p", folder, "-c", "nginx.conf", "-e", "stderr"]))
    east["url"] = f"http://127.0.0.1:{proxy}/node"

    pem = folder / "south" / "page.pem"
    making = ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=localhost", "-keyout"]
    assert finished([*making, pem, "-out", pem]).returncode == 0
    south |= {"url": south["url"].replace("http", "https"), "certificate": str(pem)}

    engine = create_engine(postgres_url.replace("postgresql:", "postgresql+psycopg:"))
    with closing(sqlite3.connect(folder / "west" / "registry.db")) as database:
        pd.read_sql("SELECT * FROM patients", database).to_sql("patients", engine, index=False)
    engine.dispose()
    west["data"]["patients"]["url"] = postgres_url
    for site, setup in setups.items():
        (folder / site / "node" / "site.toml").write_text(toml_text(setup))
    return {site: setup["url"] for site, setup in setups.items()}


@pytest.fixture
def sites(tmp_path, postgres_url, monkeypatch):
    monkeypatch.setenv("OIDC_SECRET", "for-tests")
    prepare(folder := tmp_path / "sites")
    with ExitStack() as stack:
        made = Sites(folder, {}, [], None)
        made.urls = set_up(folder, stack, postgres_url, made)
        stack.enter_context(running(folder, print))
        made.browser = browser = stack.enter_context(visiting(tmp_path / "profile"))
        for site in SITES[1:]:
            home = folder / site / "node"
            key = called("key", "reader", "data-office", "--role", "custodian", "--dir", str(home), "--json")
            browser.get(made.urls[site] + "/")
            browser.fill({"secret": key.document["key"]})
            browser.press("Sign in")
            browser.sees("Nothing waits for you")
        yield made


def draft_the_first(sites):
    browser = sites.browser
    sites.at_north_as("researcher-1")
    browser.press("Data sets")
    browser.press("Show its codebook")
    browser.sees("numbers, in days")
    browser.get(sites.urls["north"] + "/propose?data=patients")
    form = DraftForm(browser)
    form.answer({"Name": "liver", "Purpose": "Survival in four liver clinics"})
    form.analysis("Table 1", {"Columns to describe": ["Age (years)", "Sex"], "Groups": "Death or transplant"})
    followed = {"Follow-up time": "Follow-up (days)", "Event": ("Death or transplant", "yes")}
    form.analysis("Kaplan-Meier curves", followed)
    form.ranges({"Age (years)": (18, 100), "Follow-up (days)": (0, 6000)})
    sites.look("draft")
    form.ranges({"Age (years)": (100, 18)})
    browser.press("Send it")
    until(form.marked)
    assert form.chosen("Name") == "liver"
    form.ranges({"Age (years)": (18, 100)})
    form.send()
    browser.sees("It waits for this site's custodian")
    assert "Propose and sign" not in browser.text()


def swap_the_open_draft(sites):
    browser, drafts = sites.browser, Drafts(sites.folder / "north" / "node")
    read = drafts.named("liver")
    browser.execute_script("document.addEventListener('renewed', () => window.renewed = true)")
    drafts.save(replace(read, purpose="Something else"))
    until(lambda: browser.execute_script("return window.renewed"))
    browser.press("Check the data")
    browser.sees("the draft has changed", "form output")
    assert browser.text(".purpose") == read.purpose
    drafts.save(read)
    browser.refresh()
    browser.press("Check the data")
    browser.sees("What is at risk", "#brief")
    browser.sees("0 of 78 missing", "[data-counts='statistics/age']")
    sites.look("propose")


def correct_a_row_at_south(sites):
    browser, table = sites.browser, sites.folder / "south" / "patients.csv"
    browser.press("Approve anew")
    browser.press("Check the data")
    browser.sees("The data fit", "form output")
    rows = pd.read_csv(table)
    rows.loc[0, "age"] += 1
    rows.to_csv(table, index=False)
    browser.press("Approve anew and sign", confirms=True)
    browser.sees("have changed since the check", "form output")
    assert not browser.find("[data-after-check]").is_enabled()
    sites.sign("Approve anew and sign")


def map_at_west(sites):
    browser = sites.browser
    sites.open("west", "liver")
    browser.press("patients")
    browser.press("Confirm its codebook")
    describe(browser, OTHER_NAMES["age"], label="Age")
    describe(browser, OTHER_NAMES["sex"], label="Sex", codes={"1": "male", "2": "female"})
    describe(browser, OTHER_NAMES["days"], label="Follow-up", unit="days")
    describe(browser, OTHER_NAMES["died"], label="Outcome", codes={"0": "alive", "1": "dead or transplanted"})
    sites.look("codebook")
    confirm_codebook(browser)
    browser.press("Check the data")
    assert browser.switch_to.active_element == browser.find("[data-name=died] select")  # on "Choose…"
    assert browser.text("#signature output") == ""
    map_column(browser, "died", OTHER_NAMES["died"], {"0": "no", "1": "yes"})
    check(browser)
    sites.look("approve")
    sites.sign("Approve and sign")


def read_results(sites, study):
    """Return the released results, as a reader who follows the mail gets them with a verified report."""
    browser, link = sites.browser, sites.mailed(f"The study {study} has finished")
    sites.at_north_as("reader-1", link.removeprefix(sites.urls["north"]))
    browser.press("See the results")
    browser.sees("Results", "main h1")
    sites.look(f"results-{study}")
    status, report = browser.fetched(f"{link}/report.html")
    assert (status, "VERIFIED" in report.upper(), "REJECTED:" in report) == (200, True, False)
    assert browser.fetched(sites.urls["north"] + "/v1/datasets")[0] == 403
    return browser.text("main")


@pytest.mark.ci
def test_a_study_and_its_successor_from_the_draft_to_the_report(sites):
    browser, north = sites.browser, sites.urls["north"]
    sites.at_north_as("visitor-1")
    browser.sees("is in no group that has a role")
    draft_the_first(sites)
    link = sites.mailed("The draft liver waits for a custodian")
    sites.at_north_as("custodian-1", link.removeprefix(north))
    browser.sees("Survival in four liver clinics")
    swap_the_open_draft(sites)
    sites.sign("Propose and sign")
    browser.get(sites.urls["east"] + "/")
    browser.sees("north proposes liver")
    sites.look("waiting")
    for site in ("east", "south"):
        sites.approve(site, "liver")
    correct_a_row_at_south(sites)
    map_at_west(sites)
    assert "About 315 rows" in read_results(sites, "liver")  # of 312 patients

    sites.at_north_as("custodian-1", "/studies/liver")
    browser.press("Extend this study")
    browser.sees("Kaplan-Meier curves", "#earlier")
    form = DraftForm(browser)
    form.answer({"Name": "liver-2", "Purpose": "The same, <b>with odds ratios</b>", "Fewest sites": "3"})
    form.analysis(
        "Logistic regression", {"Outcome": ("Death or transplant", "yes")}, predictors=["Age (years)"]
    )
    form.send()
    sites.sign("Propose and sign")
    sites.open("west", "liver-2")
    browser.sees("The same, <b>with odds ratios</b>")
    browser.press("patients")
    assert browser.find("[data-name=died] [data-column]").get_property("value") == OTHER_NAMES["died"]
    browser.press("Decline")
    browser.fill({"reason": "No consent for this purpose"})
    browser.press("Decline and sign", confirms=True)
    browser.sees("No consent for this purpose", "#answers")
    for site in ("east", "south"):
        sites.approve(site, "liver-2")
    for site in SITES[:3]:
        browser.get(f"{sites.urls[site]}/studies/liver-2")
        browser.press("Accept that the difference from liver shows the figures of west", confirms=True)
        until(lambda: "Accept that" not in browser.text() and "Who has answered" in browser.text())
    assert "odds ratio" in read_results(sites, "liver-2")

    browser.get(sites.urls["east"] + "/studies/liver-2")
    browser.press("See the results")
    browser.sees("odds ratio")
    links = browser.execute_script(
        "return [...document.querySelectorAll('[href], [src]')].map(a => a.href || a.src)"
    )
    assert [one for one in links if not one.startswith((sites.urls["east"] + "/", "data:"))] == []
    sites.at_north_as("custodian-1", "/record")
    browser.sees("EC 2026-114")
    sites.look("record")
    record = json.loads(browser.fetched(north + "/v1/record")[1])["items"][::-1]
    assert [(one["action"], one["data"]) for one in record if one["answer"]][:2] == [
        ("propose", "patients")
    ] * 2
    assert any(one["person"].startswith("reader-1 (") and one["what"] == "/report.html" for one in record)
    assert len({one["Subject"] for one in sites.mails}) == len(sites.mails)


def test_a_risk_study_runs_the_same_way(sites):
    browser = sites.browser
    sites.at_north_as("custodian-1", "/propose")
    form = DraftForm(browser)
    form.answer({"Data set": "visits", "Kind of study": "The risk of an event"})
    form.answer({"Name": "two-years", "Purpose": "Death or a transplant within two years"})
    form.answer({"Outcome": ("Death or transplant within two years", "yes")})
    sites.look("draft-risk")
    form.send()
    browser.press("Check the data")
    browser.sees("bilirubin", "#mapping .counted")
    sites.sign("Propose and sign")
    for site in SITES[1:]:
        sites.approve(site, "two-years", "visits")
    until(lambda: any("two-years has finished" in one["Subject"] for one in sites.mails), seconds=900)
    assert "Serum bilirubin" in read_results(sites, "two-years")


def test_a_forecast_study_runs_the_same_way(sites):
    browser = sites.browser
    for site, station in zip(SITES, load_transit(), strict=False):
        table = sites.folder / site / "entries.csv"
        pd.DataFrame({"day": station.times, "riders": station.target}).tail(200).to_csv(table, index=False)
        setup = tomllib.loads((path := sites.folder / site / "node" / "site.toml").read_text())
        setup["data"]["entries"] = {"path": str(table)}
        path.write_text(toml_text(setup))
        entries = SiteData.all(path.parent)["entries"]
        entries.confirm(
            replace(entry, name=f"of_{entry.name}") for entry in entries.suggest_codebook().entries
        )
    sites.at_north_as("custodian-1", "/propose")
    form = DraftForm(browser)
    form.answer({"Data set": "entries", "Kind of study": "Forecasts of series"})
    form.answer({"Name": "next-week", "Purpose": "Riders in the next week"})
    form.answer({"What to forecast": "of_riders", "Time steps ahead": "7"})
    form.send()
    sites.sign("Propose and sign")
    for site in SITES[1:]:
        sites.approve(site, "next-week", "entries")
    forecasts = sites.urls["north"] + "/studies/next-week/v1/forecasts"
    browser.get(sites.urls["north"] + "/studies/next-week")
    until(lambda: browser.fetched(forecasts)[0] == 200, seconds=300)
    assert len(json.loads(browser.fetched(forecasts)[1])["items"]) == 7
    browser.get(sites.urls["north"] + "/studies/next-week/forecasts")
    sites.look("forecast")
