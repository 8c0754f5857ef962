"""The files for a paper hold only what is released, and nothing that their reader's page lacks."""

import json
import re
from contextlib import contextmanager
from types import SimpleNamespace
from xml.etree import ElementTree

import pytest
from support.federations.served_studies import HERE, on_paper
from support.federations.site_with_people import ORIGIN, add_study, client_of, keep_statistics, serving
from support.federations.site_with_results import site_with_results
from support.harness.api_server import online
from support.harness.chromium import visiting
from support.harness.crawling import Page
from support.harness.node_processes import called
from support.harness.ports import reserved_port
from support.harness.waiting import until
from support.statistics.shown_studies import ANALYSES, MARKUP, hostile_walk, study_of, trial, walk_of

from ledgerfed.results.csv_tables import file_stems
from ledgerfed.store.site_record import entries
from ledgerfed.tasks.statistics.outputs import decide_output, site_outputs

pytestmark = pytest.mark.ci
ROLES = {
    "reader": ("--role", "reader"),
    "researcher": ("--role", "researcher"),
    "service": ("--service",),
    "exact": ("--role", "reader", "--exact"),
    "custodian": ("--role", "custodian"),
}
ALL = {"name": "all", "kind": "glm", "family": "gaussian", "formula": "days ~ arm"}
FEWER = ALL | {"name": "fewer", "subset": "age < 99"}
OVERLAPS = """
const texts = [...document.querySelectorAll("svg text")].map(text => [text, text.getBoundingClientRect()]);
return texts.flatMap(([text, a], at) => texts.slice(0, at)
  .filter(([, b]) => a.left < b.right && b.left < a.right && a.top + 1 < b.bottom && b.top + 1 < a.bottom)
  .map(([other]) => [text.textContent, other.textContent]))
"""


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    home = site_with_results(tmp_path_factory.mktemp("sites"))
    with serving(home, {}) as app:
        people = {role: client_of(app, *options) for role, options in ROLES.items()}
        yield SimpleNamespace(home=home, **people)


@contextmanager
def site_with(root, walk):
    sites = on_paper(root)
    add_study(sites, "one", lambda folder: keep_statistics(walk, folder))
    (sites.home(HERE) / "site.toml").write_text(f'url = "{ORIGIN}"')
    with serving(sites.home(HERE), {}) as app:
        yield sites.home(HERE), {role: client_of(app, *options) for role, options in ROLES.items()}


def links(client, page, ending):
    return [link for link in Page(client.get(page).text).links if link.endswith(ending)]


def shapes(svg):
    """Return all that a plot draws, with every attribute but its colour."""
    plot = ElementTree.fromstring(svg)
    drawn = plot[-1] if plot[-1].tag.endswith("}g") else plot[1:]
    return [(part.text, {k: v for k, v in part.items() if k != "stroke"}) for part in drawn]


def plots(page):
    return [*map(shapes, re.findall(r'<svg class="plot".*?</svg>', page, re.DOTALL))]


def numbers(page):
    return {*re.findall(r"\d+(?:[.,]\d+)*", Page(page).text)}


@pytest.mark.parametrize(
    "study", ["trial", *(pytest.param(name, marks=pytest.mark.slow) for name in ("check", "sepsis"))]
)
def test_every_role_gets_the_figures_and_the_document_of_a_readers_pages(site, study):
    pages = [f"/studies/{study}/results", *[f"/studies/{study}/model"] * (study == "sepsis")]
    shown = "".join(site.reader.get(page).text for page in pages)
    files = [link for page in pages for link in links(site.reader, page, ".svg")]
    assert [shapes(site.reader.get(file).text) for file in files] == plots(shown) != []
    (document,) = links(site.reader, pages[0], "results.html")
    text = site.reader.get(document).text
    assert plots(text) != []
    assert [plot for plot in plots(text) if plot not in plots(shown)] == []
    assert numbers(text) <= numbers(shown)
    assert "Method and limits" in text
    assert re.findall('bundle that|Verdicts|not for publication|href="/', text) == []

    files = [*files, document, document.replace(".html", ".pdf")]
    wanted = [site.reader.get(file).content for file in files]
    assert wanted[-1].startswith(b"%PDF")
    for role in ("researcher", "service", "exact", "custodian"):
        assert [getattr(site, role).get(file).content for file in files] == wanted, role
    assert (entries(site.home)[-1]["action"], entries(site.home)[-1]["study"]) == ("download", study)
    if study == "trial":  # the exact curves are others, and so the comparison above can fail
        assert plots(site.custodian.get(f"{pages[0]}?exact=true").text) != plots(shown)
        assert text.index("Life table of survival") > text.index("hazard ratio")


def test_every_download_names_its_study_and_a_file_of_odds_ratios_its_outcome(site):
    pages = "/studies/sepsis/results", "/studies/sepsis/model"
    endings = ".svg", ".csv", "results.html", "/export"
    files = {}
    for link in {link for page in pages for link in links(site.custodian, page, endings)}:
        answer = site.custodian.get(link)
        files[answer.headers["content-disposition"].split('"')[1]] = answer.text
    assert [name for name in files if not name.startswith("sepsis-")] == []
    assert {"sepsis-results.html", "sepsis-odds-ratios.csv"} <= files.keys()
    plots = [text for name, text in files.items() if re.fullmatch(r"sepsis-odds-ratios.*\.svg", name)]
    assert plots != []
    for plot in plots:
        assert re.match(r"Odds ratios of .*“.+”", ElementTree.fromstring(plot).findtext("{*}title"))


def test_a_curves_file_has_its_numbers_at_risk_and_its_notes(site):
    page = "/studies/trial/results"
    file = next(link for link in links(site.reader, page, ".svg") if "/survival/" in link)
    drawn = ElementTree.fromstring(site.reader.get(file).text)
    words = " ".join(text.text for text in drawn.findall("{*}text"))
    at_risk = re.search(
        r'aria-label="Numbers at risk.*?<tbody>(.*?)</tbody>', site.reader.get(page).text, re.DOTALL
    )
    assert " ".join(re.sub("<.*?>", " ", at_risk[1]).split()) in words
    for said in (
        "Numbers at risk",
        "the middle of a range",
        "ends where fewer than",
        "Released: small counts",
    ):
        assert said in words


def test_a_held_or_refused_result_is_in_no_file_of_any_role(tmp_path):
    rows = trial().fillna({"age": 60})
    rows.loc[0, "age"] = 99
    walk = walk_of([ALL, FEWER], rows=rows).finish()
    figure = study_of(walk).in_report.results(str).named("all")[1].readable.rows[0][1].split()[0]
    with site_with(tmp_path, walk) as (home, people):
        (document,) = links(people["custodian"], "/studies/one/results", "results.html")
        stems = {name: file_stems([f"Forest plot of {name}"])[0] for name in ("all", "fewer")}
        files = [f"{document.removesuffix('.html')}/{name}/{stem}.svg" for name, stem in stems.items()]

        def check(statuses):
            for role, client in people.items():
                assert [client.get(file).status_code for file in files] == statuses, role
                text = client.get(document).text
                assert (text.count('<svg class="plot"'), text.count("No result")) == (
                    statuses.count(200),
                    statuses.count(404),
                )
                assert (figure in text) == (200 in statuses), role

        check([404, 404])
        for name, statuses in (("fewer", [404, 404]), ("all", [200, 404])):
            (output,) = (output for output in site_outputs(home) if output.result.name == name)
            decide_output(home, "one", name, output.digest, releases=name == "all")
            check(statuses)


@pytest.mark.filterwarnings("ignore:.*font")
def test_hostile_names_stay_text_in_every_file(tmp_path):
    with site_with(tmp_path, hostile_walk()) as (home, people):
        for output in site_outputs(home):
            decide_output(home, "one", output.result.name, output.digest, releases=True)
        client = people["researcher"]
        texts = links(client, "/studies/one/results", (".svg", "results.html"))
        (pdf,) = links(client, "/studies/one/results", ".pdf")
        trees = [ElementTree.fromstring(client.get(file).text) for file in texts]
        assert client.get(pdf).content.startswith(b"%PDF")
    assert len(trees) > 1
    assert MARKUP in "".join(trees[0].itertext())
    assert [part for tree in trees for part in tree.iter() if part.tag.endswith("script")] == []


def test_the_model_is_the_command_lines_file_and_a_researchers_lacks_only_the_precision(site, tmp_path):
    called("models", "--export", str(tmp_path / "model.json"), "--dir", str(site.home), "--study", "sepsis")
    for page in ("/studies/sepsis/model", "/studies/sepsis/results"):
        (file,) = links(site.custodian, page, "/export")
        for client in (site.custodian, site.exact, site.service):
            assert client.get(file).content == (tmp_path / "model.json").read_bytes()
        for client in (site.reader, site.researcher):
            whole, own = json.loads((tmp_path / "model.json").read_bytes()), client.get(file).json()
            assert links(client, page, "/export") == [file]
            assert {key for key in whole if own[key] != whole[key]} == {"precision", "has_precision", "notes"}
            assert {value for row in own["precision"] for value in row} == {0, 1}
    assert links(site.researcher, "/studies/images/model", "/weights") == []
    assert "A custodian of this site can download" in site.researcher.get("/studies/images/model").text
    assert len(links(site.custodian, "/studies/images/model", "/weights")) == 1


def test_the_audit_report_says_where_to_get_a_bundle(tmp_path):
    sites, walk = on_paper(tmp_path), walk_of(ANALYSES[3:4]).finish()
    add_study(sites, "one", lambda folder: keep_statistics(walk, folder))
    (sites.home(HERE) / "site.toml").write_text(f'url = "{ORIGIN}"')
    with serving(sites.home(HERE), {"one": walk}) as app:
        report = client_of(app, *ROLES["researcher"]).get("/studies/one/report.html").text
    assert ("stays in the author's node" in report, "came with" in report) == (True, False)


@pytest.mark.slow
def test_a_researcher_downloads_in_a_browser(tmp_path):
    port = reserved_port()
    home, saved = site_with_results(tmp_path, url := f"http://127.0.0.1:{port}"), tmp_path / "saved"
    with online(home, port), visiting(tmp_path / "profile") as browser:
        browser.execute_cdp_cmd(
            "Browser.setDownloadBehavior", {"behavior": "allow", "downloadPath": str(saved)}
        )
        for role, page, label, file in (
            ("researcher", "trial/results", "as PDF", "trial-results.pdf"),
            ("researcher", "check/results", "as HTML", "check-results.html"),
            ("researcher", "sepsis/model", "Download as SVG", "sepsis-odds-ratios-round-*.svg"),
            ("researcher", "trial/results", "Download as CSV", "trial-*.csv"),
            ("researcher", "sepsis/model", "Download the model", "sepsis-model-round-*.json"),
        ):
            options = "--all-studies", *ROLES[role], "--json", "--dir", str(home)
            issued = called("key", "reader", label.replace(" ", "-"), *options)
            browser.delete_all_cookies()
            browser.get(f"{url}/sign-in")
            browser.fill({"secret": json.loads(issued.out)["key"] + "\n"})
            browser.sees("Sign out")
            browser.get(f"{url}/studies/{page}")
            for width in (375, 1280):
                browser.as_wide_as(width)
                assert browser.execute_script("return document.documentElement.scrollWidth") <= width
            assert browser.execute_script(OVERLAPS) == []
            browser.press(label)
            until(lambda file=file: [*saved.glob(file)])
        browser.get(next(saved.glob("*.svg")).as_uri())
        assert browser.execute_script("return document.querySelectorAll('circle').length") > 0
        assert browser.execute_script(OVERLAPS) == []
