"""A consortium's status and pages warn of a harmful site in a study, also after the members exempt it."""

import json
import shlex
from pathlib import Path

import pytest
from fastapi.testclient import TestClient
from ledgerfed_api import Settings, create_app
from support.federations import consortium
from support.federations.consortium import NAMES
from support.harness.waiting import until

import ledgerfed as lf

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(900)]
SECONDS = 240
CLIENTS = f"""
import sys
sys.path.insert(0, {str(Path(__file__).parents[2])!r})
import ledgerfed as lf
from support.network.networks import LabelFlipper, TinyClient

class Honest(TinyClient):
    def evaluate(self, parameters, config):
        loss, examples, _ = super().evaluate(parameters, config)
        return loss, examples, lf.scoring_metrics(self.X @ parameters[0] + parameters[1], self.y, loss=loss)

class Mistaken(Honest, LabelFlipper):
    pass
"""


def test_the_consortium_names_a_studys_harmful_site_and_its_exemption(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    Path("clients.py").write_text(CLIENTS)
    with consortium.running(tmp_path) as sites:

        def typed(name, line):
            return sites.done(name, *shlex.split(line))

        def own(name):
            client = "Mistaken" if name == "west" else "Honest"
            return f"--client clients.py:{client} --option seed={NAMES.index(name)}"

        def status(options=""):
            return json.loads(typed("south", f"status --json {options}"))

        typed("north", f"study propose net {own('north')} --rounds 6 --privacy open --purpose Try")
        for name in NAMES[1:]:
            until(lambda name=name: "net" in lf.consortium(sites.home(name)).studies, lambda: "the proposal")
            typed(name, f"study approve net {own(name)} --yes")
        until(lambda: status()["studies"][0]["state"] == "finished", lambda: "the end", seconds=SECONDS)

        assert [(warning["study"], warning["member"]) for warning in status()["warnings"]] == [
            ("net", "west")
        ]
        assert "\nWarning in the study net: west " in typed("south", "status")
        assert "\nWarning: west " in typed("south", "status --study net")
        app = create_app(Settings(workspace=sites.home("south")))
        with TestClient(app, client=("127.0.0.1", 50_000), headers={"host": "localhost:8080"}) as browser:
            for path in ("/", "/studies/net"):
                assert "<strong>Warning:</strong> west " in browser.get(path).text

        for name in NAMES[:3]:
            typed(name, "config propose --study net --exempt west --rounds 8")
        until(lambda: status("--study net")["exempt"], lambda: "the exemption", seconds=SECONDS)
        until(lambda: status()["studies"][0]["last_round"] >= 8, lambda: "more rounds", seconds=SECONDS)
        exempted = status("--study net")
        assert exempted["exempt"] == [{"member": "west", "by_owner": False}]
        assert [warning["member"] for warning in exempted["warnings"]] == ["west"]
