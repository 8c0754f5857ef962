"""The header of every page, a study's three tabs, and what the list of studies tells a site's people."""

import re

import pytest
from ledgerfed_api import readers
from starlette.testclient import TestClient
from support.federations.consortium import copied
from support.federations.served_studies import HERE, PLAN, forecasting, on_paper, propose
from support.federations.site_with_people import ORIGIN, add_study, client_of, serving

import ledgerfed as lf
from ledgerfed.sdk.drafts import Drafts, Return

BELOW_TABS = {
    "Progress": ["", "/overview"],
    "Results": ["/results", "/forecasts"],
    "Audit": ["/trail", "/rounds", "/rounds/1", "/history", "/peers", "/search", "/members/0"],
}


@pytest.fixture(scope="module")
def prepared(tmp_path_factory):
    sites = on_paper(tmp_path_factory.mktemp("sites"))
    add_study(sites, "alpha", forecasting)
    propose(sites, "delta", proposer="east")
    return sites


@pytest.fixture
def home(prepared, tmp_path):
    home = copied(prepared, tmp_path).home(HERE)
    (tmp_path / "trial.csv").write_text("age,arm\n" + "50,control\n60,treated\n" * 10)
    (home / "site.toml").write_text(f'url = "{ORIGIN}"\n[data.trial]\npath = "../trial.csv"\n')
    return home


@pytest.fixture
def app(home):
    with serving(home, {}) as app:
        yield app


def part(page, name):
    """Return the markup of the header, a row of links or a section, by its id."""
    element = re.search(rf'<(header|nav|section) id="{name}".*?</\1>', page, re.S)
    return element[0] if element else ""


def links(page, row):
    return {label: target for target, label in re.findall(r'href="([^"]*)"[^>]*>([^<]*)', part(page, row))}


def current(page, row):
    return re.findall(r"aria-current[^>]*>([^<]*)", part(page, row))


@pytest.mark.parametrize(
    ("role", "row"),
    [
        ("reader", ["Studies", "Members"]),
        ("researcher", ["Studies", "Data sets", "Members"]),
        ("custodian", ["Studies", "Data sets", "Outputs", "Record", "Members"]),
    ],
)
def test_each_header_names_the_site_and_the_person_and_has_the_roles_links(app, role, row):
    client = client_of(app, "--role", role, by_cookie=True, name="kim")
    for path in ("/", "/studies/delta", "/studies/alpha/rounds", "/studies/none"):
        page = client.get(path).text
        assert re.findall(r"<bdi>([^<]*)", part(page, "masthead")) == ["north", "trial", "kim"], path
        assert ([*links(page, "site-links")], current(page, "site-links")) == (row, ["Studies"]), path


def test_the_consortiums_name_is_only_for_those_who_may_read_it(app, home):
    key = readers.admit(home, "guest", readers.ReaderScope(frozenset({"alpha"})))
    page = TestClient(app, ORIGIN).get("/studies/alpha", headers={"Authorization": f"Bearer {key}"}).text
    assert re.findall(r"<bdi>([^<]*)", part(page, "masthead")) == ["north", "guest"]
    assert re.findall(r"<bdi>([^<]*)", TestClient(app, ORIGIN).get("/sign-in").text) == ["north"]


def test_every_page_of_a_study_lies_under_one_of_three_tabs_and_one_has_the_search(app):
    client, base = client_of(app, "--role", "custodian"), "/studies/alpha"
    for tab, paths in BELOW_TABS.items():
        for path in paths:
            page = client.get(base + path).text
            assert links(page, "tabs") == {name: base + below[0] for name, below in BELOW_TABS.items()}, path
            assert (current(page, "tabs"), 'name="q"' in page) == ([tab], path == "/search"), path


def test_a_proposal_has_its_review_under_progress_and_its_signatures_under_audit(app):
    app.state.answer = lambda *_: []  # as the page of a running node has
    client = client_of(app, "--role", "custodian")
    tabs = links(client.get("/studies/delta").text, "tabs")
    progress, results, audit = (client.get(target).text for target in tabs.values())
    assert [current(page, "tabs") for page in (progress, results, audit)] == [[tab] for tab in tabs]
    assert ['id="review"' in page for page in (progress, results, audit)] == [True, False, False]
    assert "This site has no results" in results
    assert "east proposed the study to north, south, west." in audit


def test_a_returned_draft_waits_for_its_author(app, home):
    author = client_of(app, "--role", "researcher", name="kim")
    custodian = client_of(app, "--role", "custodian")
    draft = {"name": "arms", "purpose": "To describe", "data": "trial", "task": "statistics", "plan": PLAN}
    assert author.post("/v1/drafts", json=draft).is_success
    assert "/drafts/arms" in part(custodian.get("/").text, "for-you")
    assert "/drafts/arms" in part(author.get("/").text, "for-custodian")
    drafts = Drafts(home)
    drafts.give_back(drafts.named("arms"), Return(comment="Add <b>sex</b>", person="lee", time=1))
    assert "Add &lt;b&gt;sex" in part(author.get("/").text, "for-you")
    page = custodian.get("/").text
    assert ["/drafts/arms" in part(page, name) for name in ("for-you", "for-authors")] == [False, True]


def test_a_custodian_is_told_of_a_data_set_without_a_confirmed_codebook(app, home):
    custodian, told = client_of(app, "--role", "custodian"), "No confirmed codebook yet: trial."
    assert told in custodian.get("/").text
    assert told not in client_of(app, "--role", "researcher").get("/").text
    data = lf.consortium(home).datasets["trial"]
    data.confirm(data.suggest_codebook().entries)
    assert told not in custodian.get("/").text
