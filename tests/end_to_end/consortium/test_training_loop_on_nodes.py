"""A network study on four real nodes: a schedule, a share of the members, its end, and more rounds."""

import json
import os
import shlex
from pathlib import Path

import pytest
from support.federations import consortium
from support.federations.consortium import NAMES
from support.harness.waiting import until
from support.histories.second_verifier import verify_bundle

import ledgerfed as lf
from ledgerfed.data.safetensors import read_stored
from ledgerfed.node.runtime.health.concerns import concerns_in

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(900)]
TESTS = Path(__file__).parents[2]
SECONDS = 240


def fits(name):
    path = Path(f"{name}.log")
    return [json.loads(line) for line in path.read_text().splitlines()] if path.exists() else []


def is_running(pid):
    try:
        os.kill(pid, 0)
    except ProcessLookupError:
        return False
    return True


def test_a_study_follows_its_schedule_ends_goes_on_by_vote_stops_early_and_is_closed(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    source = f"import sys\nsys.path.insert(0, {str(TESTS)!r})\nfrom support.network.loop_clients import *\n"
    Path("clients.py").write_text(source)
    with consortium.running(tmp_path) as sites:

        def typed(name, line):
            return sites.done(name, *shlex.split(line))

        def own(name):
            options = f"--option seed={NAMES.index(name)} --option best=3 --option log={name}.log"
            return f"--client clients.py:Overshooting {options} --config-function clients.py:schedule"

        def study(name):
            return lf.consortium(sites.home(name)).studies["loop"]

        def finishes(why):
            for name in NAMES:
                until(
                    lambda name=name: (one := study(name).status).state == "finished" and why in one.detail,
                    lambda name=name: (
                        f"{name}: {study(name).status.detail}; {sites.nodes[name].last_words()}"
                    ),
                    seconds=SECONDS,
                )
            workers = {one["pid"] for name in NAMES for one in fits(name)}
            until(lambda: not any(map(is_running, workers)), lambda: "the end of the workers")

        plan = "--rounds 2 --patience 2 --fraction 0.5"
        proposal = f"study propose loop {own('north')} {plan} --privacy open --purpose Try"
        assert "3 of the 4 train" in typed("north", proposal)
        for name in NAMES[1:]:
            until(lambda name=name: "loop" in lf.consortium(sites.home(name)).studies, lambda: "the proposal")
            assert "until 2 are certified" in typed(name, "study show loop")
            typed(name, f"study approve loop {own(name)} --yes")
        finishes("it has its 2 certified rounds")
        called = sorted(
            (one["number"], one["server_round"], one["lr"]) for name in NAMES for one in fits(name)
        )
        assert {*called} == {(1, 1, 1.0), (2, 2, 0.5)}
        assert [row["refused"] for row in study("south").open().rows()] == ["", ""]
        assert [row["admitted"] for row in study("south").open().rows()] == [3, 3]

        sites.nodes["west"].kill()
        assert not concerns_in(study("south").status.folder)
        sites.start("west", "up")
        sites.hear("west", "finished", "loop")
        assert "The training is finished: it has its 2" in typed("west", "status --study loop")

        for name in NAMES[:3]:
            typed(name, "config propose --study loop --rounds 30")
        finishes("did not fall for 2 rounds")
        finish = json.loads(typed("east", "status --study loop --json"))["standing"]["finish"]
        assert finish["certified"] in (6, 7)
        typed("east", f"models --study loop --export best.safetensors --round {finish['best_round']}")
        assert read_stored(Path("best.safetensors"))["1"].mean() == pytest.approx(
            finish["certified"] - 3, abs=0.3
        )
        assert "finished" in typed("east", "study list")
        assert not concerns_in(sites.home("east"))

        typed("south", "study close loop --yes -o bundle.zip")
        assert study("south").status.state == "closed"
        assert verify_bundle(Path("bundle.zip")).failure is None
