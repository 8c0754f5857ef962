"""On a node without a `site.toml`: exact figures are asked for and recorded, and flagged results are held."""

import re
import shlex
import shutil
from functools import cache

import pytest
from fastapi.testclient import TestClient
from ledgerfed_api import Settings, create_app
from support.federations.served_studies import HERE, on_paper
from support.federations.site_with_people import add_study, client_of, keep_statistics, serving
from support.harness.node_processes import called
from support.statistics.shown_studies import index, study_of, trial, walk_of

import ledgerfed as lf
from ledgerfed.audit.bundle import write_bundle
from ledgerfed.store.site_record import FILE, entries
from ledgerfed.tasks.statistics import pulls
from ledgerfed.tasks.statistics.rows import rows_of
from ledgerfed.tasks.statistics.snapshot import SNAPSHOT

pytestmark = pytest.mark.ci
ALL = {"name": "all", "kind": "glm", "family": "gaussian", "formula": "days ~ arm"}
FEWER = ALL | {"name": "fewer", "subset": "age < 99"}
ROWS = trial().fillna({"age": 60}).assign(age=lambda rows: rows["age"].mask(rows.index == 0, 99))
WAITS = "custodian has checked and released it"


@cache
def pair():
    """Return two models that are one patient apart."""
    return walk_of([ALL, FEWER], rows=ROWS, keep_patients=True).finish()


def has_count(text, count=679):
    """Return whether a text says that a result has so many rows; the model `fewer` has 679."""
    return bool(re.search(rf'{count} rows|"rows_used": ?{count}', text))


def has_figure(text):
    """Return whether a text has the intercept of the model `all`: as people read it, or with all digits."""
    table = study_of(pair()).results(str).named("all")[1]
    return table.readable.rows[0][1].split()[0] in text or repr(table.rows[0][1])[:8] in text


@pytest.fixture(scope="module")
def founded(tmp_path_factory):
    sites = on_paper(tmp_path_factory.mktemp("sites"))
    add_study(sites, "pair", lambda folder: keep_statistics(pair(), folder))
    return sites.home(HERE)


@pytest.fixture
def home(founded, tmp_path):
    return shutil.copytree(founded, tmp_path / "node")


@pytest.fixture
def lone(tmp_path, empty_store):
    """The node of a federation outside a consortium."""
    shutil.copytree(empty_store, home := tmp_path / "lone")
    keep_statistics(pair(), home)
    (home / "key.json").write_text("{}")
    return home


def results(home, *flags):
    ended = called("results", "--dir", str(home), *map(str, flags))
    assert ended.code == 0, ended.err
    return ended.out


def release(home, *names):
    said = called("study", "release", *names, "--dir", str(home))
    assert "is released by" in called(*shlex.split(said.out.splitlines()[-1])[1:]).out


def recorded(home):
    return [entry["what"] for entry in entries(home)]


def test_a_member_sees_rounded_results_that_are_not_held_until_it_asks_for_exact_ones(home):
    printed = results(home, "--study", "pair", "--details")
    assert (has_count(printed), WAITS in printed, has_figure(printed)) == (False, False, True)
    assert ("until `ledgerfed study release`" in printed, "--exact gives" in printed) == (True, True)
    member = lf.open(home, study="pair")
    assert (member.results["fewer"].nobs, member.status["fewer"]) == (680, "done")
    assert not (home / FILE).exists()

    assert has_count(results(home, "--study", "pair", "--exact"))
    assert lf.open(home, study="pair", exact=True).results["fewer"].nobs == 679
    assert lf.consortium(home).studies["pair"].open(exact=True).results["fewer"].nobs == 679
    assert recorded(home) == ["exact results, to the terminal", *["exact results, to Python"] * 2]
    assert {entry["study"] for entry in entries(home)} == {"pair"}
    assert called("site", "record", "--dir", str(home)).code == 0
    assert called("results", "--study", "pair", "--exact", "--release", "--dir", str(home)).code == 2


def test_pages_and_rest_give_exact_figures_only_when_asked_by_those_with_the_right(home):
    path = f"/studies/pair/v1/federations/0x{pair().federation.contract.hex()}/results"
    with serving(home, {}) as app:
        for number, options in enumerate((["--role", "custodian"], ["--exact"])):
            client = client_of(app, *options, name=f"person{number}")
            for way in (f"{path}/fewer", "/studies/pair/results", "/studies/pair/overview"):
                text = client.get(way).raise_for_status().text
                assert (has_count(text), WAITS in text, has_count(text, 680)) == (False, False, True), way
            assert "/studies/pair/results?exact=true" in client.get("/studies/pair/results").text
            assert len(entries(home)) == 3 * number

            assert has_count(client.get(f"{path}/fewer?exact=true").text)
            page = client.get("/studies/pair/results?exact=true")
            assert (has_count(page.text), "fewer.csv?exact=true" in page.text) == (True, True)
            assert page.headers["cache-control"] == "no-store"
            assert client.get(path.replace("results", "rounds/1/evidence")).is_success
            noted = [(entry["person"], entry["what"].endswith(" (exact)")) for entry in entries(home)[-3:]]
            assert noted == [(f"person{number}", True)] * 3

        assert client.get(f"{path}?exact=perhaps").status_code in (400, 422)
        for way in (path, f"{path}/all", f"{path}/all.csv", "/studies/pair/results"):
            assert client_of(app).get(f"{way}?exact=true").status_code == 403
    assert len(entries(home)) == 6


def test_a_flagged_result_is_held_on_every_way_out_until_it_is_released(home):
    path = f"/studies/pair/v1/federations/0x{pair().federation.contract.hex()}/results"
    with serving(home, {"pair": pair()}) as app:
        reader, member = client_of(app), client_of(app, "--role", "custodian")

        def ways_out():
            yield from (reader.get(way).text for way in (path, f"{path}/all.csv", "/studies/pair/results"))
            yield from (member.get(way).text for way in (f"{path}.html", "/studies/pair/report.html"))
            yield results(home, "--study", "pair", "--release")

        assert {(WAITS in text, has_figure(text)) for text in ways_out()} == {(True, False)}
        for exact in (False, True):
            with pytest.raises(lf.FitError, match=WAITS):
                lf.open(home, study="pair", exact=exact).results["all"].release()

        release(home, "pair", "all")
        assert all(has_figure(text) for text in ways_out())
        assert reader.get(f"{path}/fewer").json()["result"]["status"] == "held"
    assert "Released: " in lf.open(home, study="pair").results["all"].release().summary()
    assert recorded(home)[-2:] == ["exact counts of output checking, to the terminal", "all"]


def test_a_federation_outside_a_consortium_holds_and_releases_too(lone):
    path = f"/v1/federations/0x{pair().federation.contract.hex()}/results/all"
    with TestClient(create_app(Settings(workspace=lone)), "http://10.0.0.1") as stranger:
        assert (has_figure(results(lone, "--release")), has_figure(stranger.get(path).text)) == (False, False)
        release(lone, pair().config.name, "all")
        assert (has_figure(results(lone, "--release")), has_figure(stranger.get(path).text)) == (True, True)


def test_damaged_releases_hold_everything_from_others_and_nothing_from_the_member(lone):
    (lone / "releases.json").write_text("[1]")
    printed = results(lone)
    assert (has_figure(printed), "is damaged" in printed) == (True, True)
    assert "is damaged" in called("results", "--release", "--dir", str(lone)).err


def test_a_bundle_is_rounded_by_default_and_gives_others_no_flagged_result(tmp_path):
    write_bundle(pair().history(), bundle := tmp_path / "bundle.zip")
    for command in (("results", "--bundle"), ("audit", "verify", "--details"), ("audit", "verify", "--json")):
        usual, exact = (called(*command, str(bundle), *flags).out for flags in ((), ("--exact",)))
        assert (has_count(usual), has_figure(usual), has_count(exact)) == (False, True, True), command
    called("audit", "verify", str(bundle), "--exact", "--report", str(report := tmp_path / "report.html"))
    for text in (report.read_text("utf-8"), called("results", "--bundle", str(bundle), "--release").out):
        assert (WAITS in text, has_figure(text)) == (True, False)


def test_no_interface_writes_a_members_file_into_a_release(lone, tmp_path):
    results(lone, "--csv", tmp_path / "own")
    refused = called("results", "--release", "--csv", str(tmp_path / "own"), "--dir", str(lone))
    assert "may be exact" in refused.err

    results(lone, "--release", "--csv", paper := tmp_path / "paper")
    for words in (
        ("results", "--csv", paper),
        ("audit", "export", "-o", paper / "bundle.zip"),
        ("audit", "move", "-o", paper / "bundle.zip"),
        ("study", "close", "one", "-o", paper / "bundle.zip"),
        ("backup", paper / "node.backup", "--no-passphrase"),
        ("predict", "-o", paper / "risks.csv"),
        ("forecast", "-o", paper / "forecasts.csv"),
    ):
        assert "has a release" in called(*map(str, words), "--dir", str(lone)).err
    with pytest.raises(lf.LedgerFedError, match="has a release"):
        lf.open(lone).results["all"].to_csv(paper / "all.csv")
    assert [file.name for file in paper.iterdir()] == ["release.sha256"]


def test_a_members_own_pull_and_warning_on_units_stay_in_its_view_alone(tmp_path, empty_store, monkeypatch):
    rows = ROWS.assign(days=ROWS["days"] / (1 + 29 * (ROWS["site"] == 0)))
    walk = walk_of([ALL], rows=rows).finish()
    shutil.copytree(empty_store, home := tmp_path / "node")
    index(keep_statistics(walk, home), home)
    (home / "key.json").write_text("{}")
    rows_of(rows[rows["site"] == 0], walk.config.plan, place="rows").save(home / SNAPSHOT, b"")
    monkeypatch.setattr(pulls, "own_signer", lambda _: type("Key", (), {"address": walk.members[0]}))

    usual, exact = (lf.open(home, exact=flag).results["all"] for flag in (False, True))
    assert (usual.is_released, usual.pulls.to_dict()) == (True, exact.pulls.to_dict())
    assert [*usual.pulls.index] == ["North"]
    assert "your mean of days" in results(home)
    for text in (results(home, "--release"), usual.release().summary()):
        assert ("your mean" in text, "pull" in text) == (False, False)
