"""docs/tasks/linked.md: a service gets a model from three hospitals' outcomes, and these get scores."""

import json
import re
import shlex
import sys
from pathlib import Path

import pandas as pd
import pytest
from support.harness.command_line import commands_of, run_in_shell, until_said, waiting_for_nodes
from support.histories.second_verifier import refusal

import ledgerfed as lf
from ledgerfed.data.metrics import auroc
from ledgerfed.tasks.linked.model.linked_model import LinkedModel

PAGE = Path(__file__).parents[2] / "docs" / "tasks" / "linked.md"
AS_TEXT = {"unique_id": str}

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(1200)]


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    folder = tmp_path_factory.mktemp("linked")
    complete = until_said("the plan is complete", 4, 4)
    script = commands_of(PAGE).replace("ledgerfed results", complete + "ledgerfed results", 1)
    python = f'python() {{ {shlex.quote(sys.executable)} "$@"; }}\n'
    start = f"exec >> printed 2>> said\nexport no_proxy=127.0.0.1\n{python}"
    done = run_in_shell(start + waiting_for_nodes(script, 4), folder, 1000)
    assert done.code == 0, (folder / "printed").read_text("utf-8") + (folder / "said").read_text("utf-8")
    return folder


def test_the_service_ranks_its_new_users_with_calibrated_risks(folder):
    assert "There is a model, from about 1,800 linked patients" in (folder / "printed").read_text("utf-8")
    risks = pd.read_csv(folder / "later.csv", dtype=AS_TEXT).merge(
        pd.read_csv(folder / "risks.csv", dtype=AS_TEXT)
    )
    assert len(risks) == 400
    assert auroc(risks["y"].to_numpy(float), risks["risk"].to_numpy()) > 0.72
    assert risks["risk"].mean() == pytest.approx(risks["y"].mean(), abs=0.06)

    export = (folder / "model.json").read_bytes()
    assert not any("may be wrong" in note for note in json.loads(export)["notes"])
    watch = folder / "watch"
    exported = LinkedModel.from_bytes(export).predict(watch / "new.csv", {"vitals": watch / "new-vitals.csv"})
    assert exported["risk"].to_numpy() == pytest.approx(risks["risk"].to_numpy(), abs=1e-5)


@pytest.mark.filterwarnings("ignore:.*assigned to 2 members")
def test_the_scores_of_exactly_the_linked_patients_improve_a_hospitals_model(folder):
    north = folder / "north"
    scores = pd.read_csv(north / "tables" / "scores.csv", dtype=AS_TEXT)
    assert [*scores["unique_id"]] == [f"{number:05}" for number in range(1, 601)]
    assert "from 2 modalities" in (folder / "printed").read_text("utf-8")

    def held_out_auroc(**modalities):
        simulation = lf.simulate_risk(north / "outcomes.csv", modalities=modalities, n_members=2)
        return simulation.compare().query("model == 'federated'")["auroc"].mean()

    alone = held_out_auroc(labs=north / "labs.csv")
    assert held_out_auroc(labs=north / "labs.csv", watch=north / "tables" / "scores.csv") > alone + 0.05


def test_both_verifiers_accept_the_bundle(folder):
    assert re.search("^VERIFIED", (folder / "printed").read_text("utf-8"), re.MULTILINE)
    assert refusal(folder / "alarm.zip") is None
