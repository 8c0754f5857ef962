"""Nodes without a common modality certify a model with the rules of all members."""

import shlex
import sys
from pathlib import Path

import pandas as pd
import pytest
from support.harness.command_line import commands_of, run_in_shell, until_said, waiting_for_nodes
from support.harness.processes import finished
from support.harness.waiting import PATIENCE

import ledgerfed as lf
from ledgerfed.data.metrics import auroc

DOCS = Path(__file__).parents[2] / "docs"
HOMES = {"north": "ledgerfed-node", "south": "south/node", "patch": "patch/node", "watch": "watch/node"}
REFUSED = "ledgerfed study approve warning patch/"

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(1200)]


@pytest.mark.parametrize("mode", ["--privacy open --publish-units", ""], ids=["open", "secure"])
def test_both_verifiers_replay_a_model_with_rules_on_disjoint_modalities(tmp_path, mode):
    page = commands_of(DOCS / "tutorial" / "risk.md", "Members without a common modality")
    page = page.replace("--purpose", f"--interactions {mode} --purpose")
    script = page.replace("ledgerfed predict", until_said(" converged ", 4, 4) + "ledgerfed predict", 1)
    script = script.replace(REFUSED, f"! {REFUSED}", 1)
    python = f'python() {{ {shlex.quote(sys.executable)} "$@"; }}\n'
    start = f"exec >> printed 2>> said\nexport no_proxy=127.0.0.1\n{python}"
    done = run_in_shell(start + waiting_for_nodes(script, 4), tmp_path, 1000)
    printed, said = ((tmp_path / name).read_text("utf-8") for name in ("printed", "said"))
    assert done.code == 0, printed + said

    for member in HOMES:
        node, cases = lf.open(tmp_path / HOMES[member], study="warning-2"), tmp_path / member / "cases.csv"
        assert auroc(pd.read_csv(cases)["y"].to_numpy(float), node.predict(cases)["risk"].to_numpy()) > 0.7
    report = (tmp_path / "report.html").read_text("utf-8")
    assert "albumin.recent above" in report
    assert "pulse.recent above" in report
    assert "\nVERIFIED" in printed
    second = finished(
        [sys.executable, str(DOCS / "verify_bundle.py"), str(tmp_path / "bundle.zip")], PATIENCE
    )
    assert second.returncode == 0, second.stdout + second.stderr
