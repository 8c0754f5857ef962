"""No page shows a site's people a path, a command, a flag, a setting's key or a generated name."""

import re
import shutil
import threading
from contextlib import contextmanager

import pytest
from fastapi.testclient import TestClient
from ledgerfed_api import Settings, create_app, rate_limit
from support.federations.site_with_people import client_of, serving
from support.federations.site_with_results import note_running, note_stopped, site_with_results
from support.harness.chromium import visiting
from support.harness.crawling import Page, crawl
from support.harness.waiting import PATIENCE, until

from ledgerfed.display.wording import plain_of
from ledgerfed.sdk.toml_text import toml_text
from ledgerfed.tasks.statistics.data_use import data_use
from ledgerfed.tasks.statistics.init import drafted_plan
from ledgerfed.transport.peers_note import note_error
from ledgerfed.transport.web_server import listen, web_server

OF_A_TERMINAL = {
    "a path": r"(?<![\w.])/[\w.-]+/[\w.-]+|\w\.(?:csv|json|toml|sqlite)\b",
    "a command": r"`|\bledgerfed (?!is no |sees no |cannot )[a-z]+ ",
    "a flag": r"(?<![\w-])--[a-z]",
    "TOML": r"TOML|\[\[|\w = [\"\[{]|\w=[\w\"]",
    "a key": r"\b[a-z]+_[a-z_]+\b",
    "a generated name": r"\[T\.|[a-z]\.(?:last|recent|count|\d+)\b|deviation of|odds-ratios",
}
WITHOUT_LINKS = (
    "/studies/unknown",
    "/studies/trial/model",
    "/studies/sepsis/risks",
    "/studies/trial/rounds/none",
)
"""Pages that tell of a problem."""
_OF_OTHER_STUDIES = re.compile(r"/studies/(?!sepsis/)\w+/(?!results|model|forecasts|sums)")
FITS = """
const root = document.documentElement;
requestAnimationFrame(() => requestAnimationFrame(() => arguments[0](root.scrollWidth <= root.clientWidth)));
"""
"""Charts take their new width in the next frame."""
CUT = """
const parts = document.querySelectorAll("main :is(tbody :is(td, th), svg.plot :is(text, circle, polygon))");
return [...parts].filter(part => {
  const frame = part.closest(".wide, .scroll"), box = part.getBoundingClientRect();
  // A heat map scrolls, and says so. The headings of a table whose rows are lists stand in its cells.
  if (!box.width || part.closest(".heat [data-overflows], [data-headings]")) return false;
  const { left, right } = (frame ?? document.body).getBoundingClientRect();
  return box.left < left - 1 || box.right > right + 1;
}).map(part => part.textContent.trim().slice(0, 30) || part.tagName).slice(0, 3);
"""


@pytest.fixture(scope="module")
def home(tmp_path_factory):
    return site_with_results(tmp_path_factory.mktemp("sites"))


@pytest.fixture(scope="module")
def app(home):
    with serving(home, {}) as app:
        app.state.answer = lambda *_: ["signed"]  # as the page of a running node has
        yield app


@pytest.fixture(autouse=True)
def running(home, monkeypatch, note_time):
    monkeypatch.setattr(rate_limit, "MOST_REQUESTS", 10_000)
    note_running(home)


def read(app, role, address):
    return Page(client_of(app, "--role", role, by_cookie=True).get(address).text)


def find_terminal_words(pages):
    return sorted(
        {
            f"{address} has {kind}: {page.text[max(0, match.start() - 40) : match.end() + 40]}"
            for address, page in pages.items()
            for kind, pattern in OF_A_TERMINAL.items()
            for match in re.finditer(pattern, page.text)
        }
    )


@pytest.mark.parametrize(
    "words",
    [
        "/srv/node/visits.csv",
        "run ledgerfed status there",
        "--study liver",
        'unit = "years"',
        "(min_cell)",
        "cp=1",
        "labs.bili.last",
        "C(arm)[T.treated]",
    ],
)
def test_the_words_of_a_terminal_are_recognised(words):
    assert find_terminal_words({"/": Page(f"<details><p>{words}</p></details>")})


@pytest.mark.parametrize(
    ("role", "node_runs"),
    [
        pytest.param("researcher", True, marks=[pytest.mark.slow, pytest.mark.ci]),
        pytest.param("reader", False, marks=[pytest.mark.slow, pytest.mark.ci]),
        pytest.param("reader", True, marks=pytest.mark.slow),
        pytest.param("researcher", False, marks=pytest.mark.slow),
    ],
)
def test_no_page_has_the_words_of_a_terminal(home, app, role, node_runs):
    if not node_runs:
        note_stopped(home)
    pages = crawl(client_of(app, "--role", role, by_cookie=True), "/", *WITHOUT_LINKS)
    assert {"/studies/lax", "/studies/lost", "/studies/trial/results", "/studies/sepsis/model"} <= {*pages}
    assert ("Ask your IT to start it again" in pages["/"].text) != node_runs
    assert find_terminal_words(pages) == []
    assert not any(page.for_it for page in pages.values())


def test_a_custodians_results_have_them_only_for_it(app):
    client = client_of(app, "--role", "custodian", by_cookie=True)
    addresses = [f"/studies/{name}/results" for name in ("trial", "sepsis", "visits", "lost")]
    addresses += ["/studies/sepsis/risks", "/studies/visits/forecasts", "/studies/lost/forecasts", "/outputs"]
    addresses.append("/withdraw")
    pages = {address: Page(client.get(address).text) for address in addresses}
    assert find_terminal_words(pages) == []
    assert "`" not in pages["/studies/lost/results"].for_it
    assert "visits.csv does not exist" in pages["/studies/lost/results"].for_it


def test_a_stopped_node_is_a_matter_for_it_and_only_a_custodian_gets_the_command(home, app):
    note_stopped(home)
    banner = read(app, "custodian", "/banner")
    assert "Ask your IT to start it again" in banner.text
    assert "ledgerfed up starts it again" in banner.for_it


def test_the_error_on_which_the_node_ended_is_only_for_it(home, app):
    note = home / "peers.json"
    before = note.read_bytes()
    note_error(home, "/srv/node/devnet is damaged; move it away")
    try:
        banner = read(app, "custodian", "/banner")
        of_researcher = client_of(app, "--role", "researcher", by_cookie=True).get("/banner").text
    finally:
        note.write_bytes(before)
    assert "ended on an error" in banner.text
    assert find_terminal_words({"/banner": banner}) == []
    assert "/srv/node/devnet is damaged" in banner.for_it
    assert "node does not run" in of_researcher.replace("&#39;", "'")
    assert "/srv" not in of_researcher


def test_without_a_site_file_the_operator_keeps_commands_and_keys(home, tmp_path):
    copy = shutil.copytree(home, tmp_path / "node")
    (copy / "site.toml").unlink()
    note_stopped(copy)
    with TestClient(
        create_app(Settings(workspace=copy)), "http://localhost", client=("127.0.0.1", 50_000)
    ) as own:
        results, model = (
            Page(own.get(f"/studies/{page}").text) for page in ("trial/results", "sepsis/model")
        )
    assert "ledgerfed up starts it again" in results.text
    assert "are redacted (min_cell)" in results.text
    assert "lactate, newest value (per 2 units)" in model.text


def test_the_five_lines_and_the_settings_say_what_a_key_does(app):
    text = read(app, "researcher", "/studies/lax").text
    assert "only counts below 2 are redacted (its limit is 2, not 5)" in text
    assert "counts are redacted below 2 counts are rounded to 2" in text
    assert "predictor arm control, treated" in read(app, "researcher", "/studies/heart").text


def test_a_plans_labels_stand_for_its_names_and_formulas_in_the_five_lines():
    columns = {
        "sbp": {"range": [50, 250], "label": "Blood pressure"},
        "dead": {"levels": ["no", "yes"], "label": "Death"},
    }
    analysis = {
        "name": "Logistic regression",
        "kind": "glm",
        "family": "binomial",
        "formula": "dead ~ np.log(sbp)",
    }
    use = data_use(drafted_plan(toml_text({"columns": columns, "analysis": [analysis]}), None, {}))
    assert (
        use.results[0]
        == "Logistic regression: binomial regression dead ~ np.log(sbp), an intercept for each member"
    )
    assert plain_of(use.results[0]).startswith("logistic regression of Death on Blood pressure, an intercept")
    assert plain_of(use.reads[0].in_words()).endswith(": Blood pressure, Death")


def test_results_have_the_labels_and_units_of_the_codebook(app):
    statistics = read(app, "researcher", "/studies/trial/results").text
    assert "Table 1 by Treatment" in statistics
    assert "Age at entry (years), mean (SD)" in statistics
    assert "Logistic regression of Death" in statistics
    assert "Treatment: treated against control" in statistics
    for page in ("results", "model"):
        risks = read(app, "reader", f"/studies/sepsis/{page}").text
        assert "Lactate, newest value (per 2 mmol/L)" in risks
        assert "Death in hospital" in risks
    assert "Lactate, newest value 4.1 mmol/L (+" in read(app, "custodian", "/studies/sepsis/risks").text


def test_programs_get_the_names_that_they_have_always_got(app):
    client = client_of(app, "--role", "custodian")
    client.get("/studies/sepsis/risks")
    assert "lactate.last 4.1 (+" in client.get("/studies/sepsis/v1/risks").text
    (link,) = (
        link
        for link in Page(client.get("/studies/sepsis/results").text).links
        if "odds" in link and "csv" in link
    )
    assert "labs,lactate.last," in client.get(link).text


def test_a_damaged_codebook_costs_only_the_labels(home, app, caplog):
    (codebook,) = home.glob("codebook*/registry*")
    kept = codebook.read_bytes()
    try:
        codebook.write_text("{")
        assert "age, mean (SD)" in read(app, "researcher", "/studies/trial/results").text
    finally:
        codebook.write_bytes(kept)
    assert "shown without labels" in caplog.text


def test_table_one_comes_before_the_method_and_nothing_about_rounding_is_lost(app):
    text = read(app, "researcher", "/studies/trial/results").text
    order = [
        "mean (SD)",
        "Released: small counts",
        "Method and limits",
        "counts are rounded to 5",
        "need not agree",
    ]
    places = [text.index(words) for words in order]
    assert places == sorted(places)


def test_a_validation_begins_with_its_findings_and_names_computed_columns_in_words(app):
    text = read(app, "reader", "/studies/check/results").text
    assert text.index("The AUROC is") < text.index("kind of risk = not in training")
    assert "Validation of the model's risk for died" in text


@contextmanager
def online_site(root):
    """Yield the address and the application of such a site on the loopback."""
    with listen("127.0.0.1", 0, "") as listener:
        url = f"http://127.0.0.1:{listener.getsockname()[1]}"
        app = create_app(Settings(workspace=site_with_results(root, url)))
        server = web_server(app, log_config=None)
        thread = threading.Thread(target=server.run, args=([listener],), daemon=True)
        thread.start()
        try:
            until(lambda: server.started, "the API to start", needs=[thread])
            yield url, app
        finally:
            server.should_exit = True
            thread.join(PATIENCE)


@pytest.mark.slow
@pytest.mark.parametrize("role", ["researcher", "custodian"])
def test_every_page_fits_a_desk_and_a_phone_and_has_no_obstacle(tmp_path, role):
    faults = []
    with online_site(tmp_path / "sites") as (url, app), visiting(tmp_path / "browser") as browser:
        client = client_of(app, "--role", role)
        client.base_url = url
        browser.get(f"{url}/sign-in")
        browser.fill({"secret": client.headers["Authorization"].removeprefix("Bearer ")})
        browser.find("#key button").click()
        browser.find("#sign-out")
        # Pages that list rounds, members or events are alike in all studies, so those of one stand for all.
        pages = crawl(client, "/", *WITHOUT_LINKS)
        addresses = [address for address in pages if not _OF_OTHER_STUDIES.match(address)]
        for address in addresses:
            browser.get(url + address)
            browser.execute_script("document.querySelectorAll('details').forEach(fold => fold.open = true)")
            for width in (1280, 390):
                browser.as_wide_as(width)
                if not browser.execute_async_script(FITS):
                    faults.append(f"{address} scrolls sideways at {width} px")
            if cut := browser.execute_script(CUT):
                faults.append(f"{address} cuts {cut} on a phone")
            faults += [f"{address}: {obstacle}" for obstacle in browser.obstacles()]
    assert len(addresses) > 30
    assert faults == []
