"""Each task runs among five real nodes, of which the last is outside the committee."""

import json
import shlex
import shutil
import signal
import sys
from contextlib import contextmanager
from pathlib import Path

import pytest
from support.federations.consortium import NAMES, Sites
from support.harness.command_line import MAIN
from support.harness.node_processes import Running
from support.harness.processes import finished
from support.histories.second_verifier import refusal
from support.statistics import generated_studies as studies

from ledgerfed.node.rounds.round_marks import RECORDED
from ledgerfed.node.runtime.health.standing import read_sight
from ledgerfed.node.runtime.storage.directory import require_founded

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(1500)]
TESTS = Path(__file__).parents[2]
LIGHT = "mid"
SEATS = """
from ledgerfed.membership import defaults
defaults.MAX_COMMITTEE = 4
from ledgerfed.membership import secure_defaults
secure_defaults.HOLDERS = 4
"""
FOUR_SEATS = sys.executable, "-c", SEATS + MAIN
"""By default a committee has thirteen seats, or seven with secure sums."""


class FiveSites(Sites):
    def start(self, name, *words):
        home = str(self.home(name))
        self.nodes[name] = Running(*FOUR_SEATS, *words, "--dir", home, "--json", no_proxy="127.0.0.1")

    def typed(self, name, line):
        ended = finished(
            [*FOUR_SEATS, *shlex.split(line), *(("--dir", str(self.home(name))) * bool(name))], 300
        )
        assert ended.returncode == 0, ended.stderr
        return ended.stdout

    def run(self, study, settings, own):
        """Let all approve a study, and check the light member's bundle after its first certified round."""
        first, *others = self.names
        self.typed(first, f"study propose {study} {own(first)} {settings} --purpose Try")
        for name in others:
            self.hear(name, "proposed", study)
            self.typed(name, f"study approve {study} {own(name)} --yes")
        self.hear(LIGHT, "certified", study, 600)
        folder = self.home(LIGHT) / "studies" / study
        file = require_founded(folder)
        assert file.names.index(LIGHT) not in file.config.committee
        assert read_sight(folder).note["under_way"]["is_light"]
        bundle = self.root / f"{study}.zip"
        exported = json.loads(self.done(LIGHT, "audit", "export", "--study", study, "-o", bundle, "--json"))
        assert exported["rounds"]
        assert "lacking" not in exported
        assert "VERIFIED" in self.typed("", f"audit verify {bundle}")
        assert refusal(bundle) is None
        assert not [line for line in self.nodes[LIGHT].said if line["event"] in ("failed", "abort")]


@contextmanager
def founded(root):
    sites = FiveSites(root, (*NAMES, LIGHT))
    founder, *partners = sites.names
    sites.typed("", "init --consortium --members 5")
    file = root / "federation.toml"
    lines = file.read_text().splitlines()
    file.write_text(
        "\n".join(f'member = "{founder}"' if one.startswith("member =") else one for one in lines)
    )
    try:
        sites.start(founder, "up")
        sites.hear(founder, "partners")
        for name in partners:
            sites.start(name, *sites.done(founder, "invite", name).split()[1:])
        for name in partners:
            sites.hear(name, "asked")
        sites.done(founder, "approve", *partners, "--yes")
        for name in sites.names:
            sites.hear(name, "started")
        yield sites
    finally:
        for node in sites.nodes.values():
            node.end(signal.SIGKILL)


@pytest.fixture
def sites(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    with founded(tmp_path) as running:
        yield running


def table_of(sites, study, kind):
    return lambda name: str(studies.write_table(sites, study, kind, name))


def test_a_light_member_takes_part_in_statistics_and_a_network(sites):
    Path("plan.toml").write_text(studies.PLAN)
    sites.run("line", "--task statistics --option plan=plan.toml", table_of(sites, "line", "statistics"))
    studies.reaches(sites, "line", "finished", sites.names, certified=1)

    source = f"import sys\nsys.path.insert(0, {str(TESTS)!r})\nfrom support.network.node_clients import *\n"
    Path("clients.py").write_text(source)
    client = "--client clients.py:TinyClient --option seed="
    sites.run("digits", "--rounds 3 --privacy open", lambda name: f"{client}{sites.names.index(name)}")
    studies.reaches(sites, "digits", "finished", sites.names, certified=3)


@pytest.mark.parametrize("privacy", ["open", "secure-sum"])
def test_a_light_member_takes_part_in_forecasts_and_a_risk_model(sites, privacy):
    sites.run("riders", f"--target riders --privacy {privacy}", table_of(sites, "riders", "forecast"))
    assert "riders" in sites.done(LIGHT, "forecast", "--study", "riders")

    settings = f"--task risk --target DIED --publish-units --privacy {privacy}"
    sites.run("death", settings, table_of(sites, "death", "risk"))
    studies.reaches(sites, "death", "finished", sites.names, certified=1, seconds=900)
    assert "AGE" in sites.done(LIGHT, "model", "--study", "death")


@pytest.mark.torch
def test_a_light_member_takes_part_in_a_transformer(sites):
    table = table_of(sites, "riders", "forecast")
    sites.run("riders", "--target riders --client transformer --rounds 2 --privacy open", table)
    studies.reaches(sites, "riders", "finished", sites.names, certified=2, seconds=900)
    assert "riders" in sites.done(LIGHT, "forecast", "--study", "riders")


def test_a_light_member_that_is_away_when_the_others_close_gets_a_whole_final_bundle(sites):
    Path("plan.toml").write_text(studies.PLAN)
    sites.run("line", "--task statistics --option plan=plan.toml", table_of(sites, "line", "statistics"))
    rounds = studies.reaches(sites, "line", "finished", sites.names, certified=1)[LIGHT].certified
    sites.nodes[LIGHT].end(signal.SIGKILL)
    folder = sites.home(LIGHT) / "studies" / "line"
    marks = [path.read_bytes() for path in (folder / "blobs").glob("*/*/*")]
    assert not [mark for mark in marks if mark.startswith(RECORDED)]  # only a crowd puts its evidence off
    for name in ("blobs", "statistics"):
        shutil.rmtree(folder / name)
    for name in NAMES:
        sites.typed(name, "study close line")
    sites.start(LIGHT, "up")
    final = sites.hear(LIGHT, "final bundle", "line")
    assert (final["rounds"], final["lacking"]) == (rounds, None)
    assert refusal(Path(final["bundle"])) is None
    assert "line" in sites.typed(LIGHT, "results --study line")
