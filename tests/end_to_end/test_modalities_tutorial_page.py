"""docs/tutorial/risk.md: hospitals and services without a common modality certify one model."""

import re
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
from ledgerfed.node.runtime.storage.directory import require_founded

DOCS = Path(__file__).parents[2] / "docs"
HOMES = {"north": "ledgerfed-node", "south": "south/node", "patch": "patch/node", "watch": "watch/node"}
REFUSED = "ledgerfed study approve warning patch/"
LACKS = {"north": "vitals", "south": "vitals", "patch": "labs", "watch": "labs"}

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(1200)]


def test_four_nodes_with_disjoint_modalities_get_one_model_and_its_report(tmp_path):
    page = commands_of(DOCS / "tutorial" / "risk.md", "Members without a common modality")
    script = page.replace("ledgerfed predict", until_said(" converged ", 4, 4) + "ledgerfed predict", 1)
    script = script.replace(REFUSED, f"! {REFUSED}", 1)
    python = f'python() {{ {shlex.quote(sys.executable)} "$@"; }}\n'
    start = f"exec >> printed 2>> said\nexport no_proxy=127.0.0.1\n{python}"
    done = run_in_shell(start + waiting_for_nodes(script, 4), tmp_path, 1000)
    printed, said = ((tmp_path / name).read_text("utf-8") for name in ("printed", "said"))
    assert done.code == 0, printed + said
    (command,) = re.findall("To add yours, run `(.*)`", said)
    assert command in page.replace("\\\n  ", "")

    models = set()
    for member, lacking in LACKS.items():
        node, cases = lf.open(tmp_path / HOMES[member], study="warning-2"), tmp_path / member / "cases.csv"
        risks, y = node.predict(cases), pd.read_csv(cases)["y"].to_numpy(float)
        assert auroc(y, risks["risk"].to_numpy()) > 0.7
        assert risks["risk"].mean() == pytest.approx(y.mean(), abs=0.08)
        assert (risks[f"contribution-{lacking}"] == 0).all()
        models.add(node.rounds()["model"].iloc[-1])
    assert len(models) == 1
    names = require_founded(tmp_path / HOMES["north"] / "studies" / "warning-2").names
    assert f"--names {','.join(names)}" in page
    assert re.search("^VERIFIED", printed, re.MULTILINE)
    report = (tmp_path / "report.html").read_text("utf-8")
    assert all(name in report for name in ("albumin", "pulse"))
    second = finished(
        [sys.executable, str(DOCS / "verify_bundle.py"), str(tmp_path / "bundle.zip")], PATIENCE
    )
    assert second.returncode == 0, second.stdout + second.stderr
