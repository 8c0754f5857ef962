"""A node's family is stored, can be changed, and makes both its update and its forecasts."""

import json
import shutil
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

import httpx
import pytest
from released.clinics import TODAY
from released.stored_clinics import unpack
from support.harness.node_processes import called
from support.harness.waiting import PATIENCE, until

import ledgerfed as lf
from ledgerfed.data.tables.source import Source
from ledgerfed.membership.settings_file import read_founder
from ledgerfed.node.runtime.storage.directory import JOINED, Startup, remember, remembered
from ledgerfed.tasks.forecast.files import MODELS
from ledgerfed.tasks.forecast.kept_models import is_outdated, keep_models, kept_models
from ledgerfed.transport import Links

TABLES = Path(__file__).parents[3] / "docs" / "tutorial"
STARTUP = Startup("http://127.0.0.1:8545", None, Source("south.csv"), 1, 7, Links())


@pytest.fixture(autouse=True)
def tutorial(tmp_path, monkeypatch):
    monkeypatch.chdir(shutil.copytree(TABLES, tmp_path / "tutorial"))


@pytest.mark.integration
@pytest.mark.parametrize(("given", "written"), [(None, "auto"), ("ar", "ar")])
def test_init_writes_the_family_with_a_comment(given, written):
    lf.init("north.csv", target="visits", family=given)
    assert f'\nfamily = "{written}"  # ' in Path("federation.toml").read_text("utf-8").partition("[own]")[2]
    assert read_founder(Path("federation.toml")).family == written


@pytest.mark.parametrize("family", ["auto", "ar", "arma"])
def test_a_directory_remembers_the_family_that_was_named(tmp_path, family):
    remember(tmp_path, replace(STARTUP, family=family))
    assert remembered(tmp_path).family == family


@pytest.mark.integration
def test_the_default_that_a_release_stored_is_read_as_auto(tmp_path):
    unpack(tmp_path)
    assert json.loads((tmp_path / "west" / JOINED).read_text("utf-8"))["family"] == "ar"
    startup = remembered(tmp_path / "west")
    assert startup.family == read_founder(tmp_path / "federation.toml").family == "auto"
    remember(tmp_path / "west", startup)
    assert remembered(tmp_path / "west").family == "auto"
    assert (lf.open(tmp_path / "west").models()["weight_alone"] > 0).sum() > 1


def test_kept_models_are_outdated_by_another_family_or_by_damage(tmp_path):
    assert not is_outdated(tmp_path, "ma")
    keep_models(tmp_path, "auto", [])
    assert (is_outdated(tmp_path, "auto"), is_outdated(tmp_path, "ma")) == (False, True)
    (tmp_path / MODELS).write_text('{"family": "auto", "series": {"a": [{}]}}')
    assert is_outdated(tmp_path, "auto")
    with pytest.raises(lf.ConfigurationError, match="is damaged; the node writes it anew"):
        kept_models(tmp_path)


@contextmanager
def dashboard(home):
    server = TODAY.start("serve", "--dir", home, "--port", "0", "--finality", "0")
    try:
        url = server.expect(lambda line: "url" in line)["url"]
        with httpx.Client(base_url=url, timeout=PATIENCE, trust_env=False) as client:
            yield client
    finally:
        server.end()


def chosen(rows):
    return [row["model"] for row in rows if row["chosen"]]


@pytest.mark.integration
@pytest.mark.slow
def test_each_node_updates_and_forecasts_by_its_family_and_shows_it(start):
    lf.init("north.csv", target="visits", privacy="open")
    nodes, families = {"north": start(lf.up, directory="north", poll=0.2)}, {}
    for name, family in (("south", "theta"), ("east", "ar"), ("west", None)):
        asked = lf.invite(name, directory="north"), f"{name}.csv"
        last = 1 if name == "west" else None
        nodes[name] = start(lf.join, *asked, family=family, directory=name, rounds=last, poll=0.2)
    for name in ("south", "east", "west"):
        lf.approve(name, nodes[name].until("key").fields["key"], directory="north")

    for name, node in nodes.items():
        fitted = node.until("fit").detail
        node.until("forecast")
        (shown,) = called("models", "--dir", name, "--json").document["series"]
        assert chosen(shown["models"]) == [fitted]
        assert kept_models(Path(name)).series == {shown["series"]: shown["models"]}
        families[name] = shown["family"], fitted
    assert (families["south"], families["east"]) == (("theta", "theta"), ("ar", "ar"))
    assert families["north"][0] == families["west"][0] == "auto"

    with dashboard("south") as at_home:
        page = until(lambda: (answer := at_home.get("/forecasts")).is_success and answer.text)
        assert "Models: theta is your family" in page
        assert chosen(at_home.get("/v1/forecasts/models").json()["items"][0]["models"]) == ["theta"]
        assert (
            at_home.get("/v1/forecasts/models", headers={"x-forwarded-for": "127.0.0.1"}).status_code == 401
        )

    nodes["west"].end.result(PATIENCE)
    before = lf.open("west").forecast()["ledgerfed"].tolist()
    start(lf.up, directory="west", family="local_level", poll=0.2).until("forecast")
    assert remembered(Path("west")).family == kept_models(Path("west")).family == "local_level"
    assert lf.open("west").forecast()["ledgerfed"].tolist() != before
