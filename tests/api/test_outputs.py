"""A result that needs a check reaches a site's researchers and readers only after its custodian's release."""

import html
import re
import shlex
import shutil
from functools import cache

import pytest
from support.federations.served_studies import HERE, MARKUP, on_paper, propose_table_one, start
from support.federations.site_with_people import ORIGIN, add_study, client_of, keep_statistics, serving
from support.harness.node_processes import called
from support.statistics.shown_studies import TABLE_ONE, study_of, trial, walk_of

from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.node.runtime.studies.ending.erasing import erase_study
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.results.statistics.text import NOT_FOR_PUBLICATION
from ledgerfed.store.site_record import entries
from ledgerfed.tasks.statistics.outputs import site_outputs

pytestmark = pytest.mark.ci
ALL = {"name": "all", "kind": "glm", "family": "gaussian", "formula": "days ~ arm"}
FEWER = ALL | {"name": "fewer", "subset": "age < 99"}
WAITS = "custodian has checked and released it"
REFUSED = "it was not released"


def finished(*analyses, oldest=99, **terms):
    rows = trial().fillna({"age": 60})
    rows.loc[0, "age"] = oldest
    return walk_of(analyses, rows=rows, **terms).finish()


@cache
def pair():
    return finished(ALL, FEWER)


@pytest.fixture(scope="module")
def founded(tmp_path_factory):
    """A site whose studies `table1` and `pair` have started, and have no rounds yet."""
    sites = on_paper(tmp_path_factory.mktemp("sites"))
    table = propose_table_one(sites)
    for name in (HERE, "east", "west"):
        sites.approve(name, "table1", table)
    start(sites, "table1", lambda _: pair())
    add_study(sites, "pair", lambda _: pair())
    (sites.home(HERE) / "site.toml").write_text(f'url = "{ORIGIN}"')
    return sites.home(HERE)


@pytest.fixture
def home(founded, tmp_path):
    return shutil.copytree(founded, tmp_path / "node")


def keep(home, walk, study="pair"):
    keep_statistics(walk, home / "studies" / study)
    return f"/studies/{study}/v1/federations/{to_hex(walk.federation.contract)}/results"


def waiting(home):
    return [output.result.name for output in site_outputs(home) if output.state == "waiting"]


def printed_command(home, result):
    said = called("study", "release", "pair", result, "--dir", str(home)).out
    return shlex.split(said.splitlines()[-1])[1:]


def test_a_pair_is_held_on_every_way_out_until_the_custodian_releases_one(home):
    path, table = keep(home, pair()), study_of(pair()).in_report.results(str).named("all")[1]
    figures = table.readable.rows[0][1].split()[0], repr(table.rows[0][1])
    ways = [path, f"{path}/all", f"{path}/all.csv"]
    ways += [f"/studies/pair/{page}" for page in ("results", "overview", "report.html")]
    with serving(home, {"pair": pair()}) as app:
        people = (
            client_of(app, "--role", "researcher"),
            client_of(app, by_cookie=True),
            client_of(app, "--service"),
        )
        for text in (person.get(way).text for person in people for way in ways):
            assert WAITS in text
            assert not any(
                secret in text for secret in (*figures, "Forest plot", "more or fewer", "679 patients")
            )

        custodian = client_of(app, "--role", "custodian", by_cookie=True, name="office")
        assert "Results of pair wait for your check" in custodian.get("/").text
        assert "has 679 patients" in custodian.get("/outputs?study=pair&result=all").text
        output = custodian.get("/v1/outputs").json()["items"][0]
        release = {key: output[key] for key in ("study", "result", "digest")}
        assert people[0].post("/v1/releases", json=release).status_code == 403
        assert custodian.post("/v1/releases", json=release | {"result": "fewer"}).status_code == 409
        for _ in range(2):
            assert custodian.post("/v1/releases", json=release).json()["decided_by"] == "office"

        for way in ways:
            assert any(figure in people[1].get(way).text for figure in figures), way
        assert people[0].get(f"{path}/fewer").json()["result"]["status"] == "held"
    noted = [(entry["person"], entry["what"]) for entry in entries(home) if entry["action"] == "release"]
    assert noted == [("office", "all")]


def test_a_held_figure_has_no_link_and_its_page_leads_to_the_reason(home):
    keep(home, pair())
    with serving(home, {"pair": pair()}) as app:
        custodian = client_of(app, "--role", "custodian", by_cookie=True)
        page = custodian.get("/studies/pair/results").text
        assert "This figure is not released" in page
        assert re.findall(r'href="([^"]*/results/[^"]*\.svg)"', page) == []
        [why] = re.findall(r'href="([^"]*result=all)"', page)
        assert "has 679 patients" in custodian.get(html.unescape(why)).text

        output = custodian.get("/v1/outputs").json()["items"][0]
        custodian.post("/v1/releases", json={key: output[key] for key in ("study", "result", "digest")})
        [link] = re.findall(r'href="([^"]*/results/[^"]*\.svg)"', custodian.get("/studies/pair/results").text)
        assert custodian.get(link).text.count("<svg") > 0


def test_a_held_result_reads_the_same_whether_its_filter_finds_somebody_or_not(home):
    answers = []
    for walk in (pair(), finished(ALL, FEWER, oldest=90), finished(ALL, FEWER, min_cell=0)):
        path = keep(home, walk)
        with serving(home, {}) as app:
            answers.append(client_of(app).get(path).json()["items"])
    assert answers[0] == answers[1] == answers[2]


def test_a_neighbour_in_a_later_study_is_held_also_once_the_first_is_damaged_or_erased(home):
    keep(home, finished(ALL), "table1")
    assert waiting(home) == []
    path = keep(home, finished(FEWER))
    assert waiting(home) == ["fewer", "all"]
    with serving(home, {}) as app:
        answer = client_of(app).get(path).text
    assert (WAITS in answer, "table1" in answer) == (True, False)
    (home / "studies/table1/statistics/model.bin").write_text("damaged")
    assert waiting(home) == ["fewer"]
    erase_study(StudyBook(home).named("table1"))
    assert "the erased study 'table1'" in site_outputs(home)[0].reasons[0]


def test_a_release_by_command_binds_what_was_read_and_survives_a_backup(home, tmp_path):
    keep(home, pair())
    stale = printed_command(home, "all")
    keep(home, finished(FEWER), "table1")
    assert "no longer what you have read" in called(*stale).err
    assert "by the account" in called(*printed_command(home, "all")).out

    backup, restored = str(tmp_path / "backup.zip"), tmp_path / "restored"
    assert called("backup", backup, "--no-passphrase", "--dir", str(home)).code == 0
    assert called("restore", backup, "--dir", str(restored)).code == 0
    assert waiting(restored) == ["fewer", "fewer"]
    keep(restored, walk_of([ALL, FEWER], rows=trial().fillna({"age": 60}).iloc[1:]).finish())
    assert "all" in waiting(restored)


def test_a_refused_result_waits_no_longer_and_stays_held_without_its_neighbour(home):
    keep(home, finished(FEWER), "table1")
    path, release = keep(home, finished(ALL)), printed_command(home, "all")
    assert "is released" in called(*release).out
    assert "is refused" in called(*release, "--refuse").out
    shutil.rmtree(home / "studies/table1")
    with serving(home, {}) as app:
        assert client_of(app).get(f"{path}/all").json()["result"]["status"] == "held"
    assert waiting(home) == []


def test_damaged_releases_release_nothing_and_say_so(home):
    path = keep(home, pair())
    (home / "studies/pair/releases.json").write_text("[1]")
    with serving(home, {}) as app:
        assert client_of(app).get(path).status_code == 503
        assert "is damaged; move it away" in client_of(app, "--role", "custodian").get("/").text


def test_a_result_without_redaction_waits_and_is_never_called_redacted(home):
    keep(home, walk := finished(TABLE_ONE | {"name": f"'{MARKUP}"}, min_cell=0, round_to=1))
    (name,) = waiting(home)
    with serving(home, {"pair": walk}) as app:
        page = client_of(app, "--role", "custodian").get("/outputs", params={"study": "pair", "result": name})
        assert ("a smallest count of 0" in page.text, "<script>alert" in page.text) == (True, False)
        called(*printed_command(home, name))
        for way in ("results", "report.html"):
            text = client_of(app).get(f"/studies/pair/{way}").text
            assert (WAITS in text, "are redacted" in text, "redacted and" in text) == (False, False, False)


def test_no_report_of_rules_7_has_an_exact_table(home):
    keep(home, walk := finished(TABLE_ONE, round_to=None))
    exact = NOT_FOR_PUBLICATION.partition(",")[0]
    with serving(home, {"pair": walk}) as app:
        assert exact in client_of(app, "--exact").get("/studies/pair/results?exact=true").text
        for client in (client_of(app), client_of(app, "--exact")):
            assert exact not in client.get("/studies/pair/report.html").text


def test_a_refused_result_says_everywhere_that_it_was_not_released(home):
    path = keep(home, pair())
    assert "so it was not released" in called(*printed_command(home, "fewer"), "--refuse").out
    with serving(home, {"pair": pair()}) as app:
        researcher, custodian = (client_of(app, "--role", role) for role in ("researcher", "custodian"))
        for way in (f"{path}/fewer", f"{path}/fewer.csv"):
            text = researcher.get(way).text
            assert (REFUSED in text, WAITS in text) == (True, False), way
        assert REFUSED not in researcher.get(f"{path}/all").text
        for page in ("results", "overview", "report.html"):
            text = researcher.get(f"/studies/pair/{page}").text
            assert (REFUSED in text, WAITS in text) == (True, True), page
        for way in ("/studies/pair/results", "/outputs", "/outputs?study=pair&result=fewer"):
            assert "not released" in custodian.get(way).text, way
    for flags in ((), ("--release",)):
        said = (
            called("results", name, "--study", "pair", "--dir", str(home), *flags)
            for name in ("fewer", "all")
        )
        assert [REFUSED in answer.out for answer in said] == [True, False]
