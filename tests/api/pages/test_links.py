"""No link of a page is a dead end, for any role and in any state of a study. The tables are generated."""

import pytest
from ledgerfed_api import rate_limit
from support.federations.site_with_people import client_of, serving
from support.federations.site_with_results import note_running, note_stopped, site_with_results
from support.harness.crawling import dead_links

pytestmark = pytest.mark.slow
ROLES = ("reader", "researcher", "custodian")


@pytest.fixture(scope="module")
def home(tmp_path_factory):
    return site_with_results(tmp_path_factory.mktemp("sites"))


@pytest.mark.parametrize("node_runs", [True, False])
@pytest.mark.parametrize("role", ROLES)
def test_every_link_leads_to_a_page_or_a_file(home, role, node_runs, monkeypatch, note_time):
    monkeypatch.setattr(rate_limit, "MOST_REQUESTS", 10_000)
    (note_running if node_runs else note_stopped)(home)
    with serving(home, {}) as app:
        app.state.answer = lambda *_: ["signed"]  # as the page of a running node has
        dead, followed = dead_links(client_of(app, "--role", role, by_cookie=True), "/")
    assert followed > 60
    # This site's consortium has no index, and one study has lost its table; those pages say so.
    for address in ("/peers", "/docs"):
        assert ("indexed" if role == "custodian" else "is not at this site, or not yet") in dead.pop(address)
    if role == "custodian":
        assert "visits.csv does not exist" in dead.pop("/studies/lost/forecasts")
    assert dead == {}
