"""docs/tutorial/risk.md: from four clinics' files to risks and a verified bundle, by the page's commands."""

from __future__ import annotations

import json
import re
import shutil
from pathlib import Path

import pandas as pd
import pytest
from support.harness.command_line import Ended, commands_of, run_in_shell, until_said, waiting_for_nodes

import ledgerfed as lf
from ledgerfed.data.metrics import auroc

PAGE = Path(__file__).parents[2] / "docs" / "tutorial" / "risk.md"
FOLDER = PAGE.parents[1] / "tutorial" / "risk"
HOMES = {"north": "ledgerfed-node", "south": "south/node", "east": "east/node", "west": "west/node"}
STUDY = "liver-risk"
PREDICT, SIMULATE = "ledgerfed predict", "for name in outcomes"
APPROVE, RESULTS = f"ledgerfed study approve {STUDY}-validation", "ledgerfed results"
UNTIL_VALIDATED = (
    "until ledgerfed study list | grep 'validation.*finished'; do [ $SECONDS -lt 600 ]; sleep 2; done\n"
)
UNTIL_CONVERGED = (
    "until [ $(grep -c ' converged ' said) -ge 4 ]; do [ $(jobs -pr | wc -l) -eq 4 ]; sleep 0.5; done\n"
)
"""Waits for every node's word, and fails as soon as one has ended."""

pytestmark = pytest.mark.filterwarnings("ignore:.*left out 'sex'")  # as the page says


@pytest.fixture
def clinics(tmp_path: Path) -> Path:
    return Path(shutil.copytree(FOLDER, tmp_path / "clinics"))


def on_nodes(clinics: Path, script: str) -> Ended:
    """Run the steps on nodes, waiting where the page says so; `err` has what commands and nodes said."""
    steps = script[: script.index(SIMULATE)].replace(PREDICT, UNTIL_CONVERGED + PREDICT, 1)
    steps = steps.replace(APPROVE, until_said(f"proposes the study .{STUDY}-validation", 3, 4) + APPROVE)
    steps = waiting_for_nodes(steps.replace(RESULTS, UNTIL_VALIDATED + RESULTS), 4)
    done = run_in_shell(f"exec 2>> said\nexport no_proxy=127.0.0.1\n{steps}", clinics)
    done = Ended(done.code, done.out, (clinics / "said").read_text("utf-8"))
    assert done.code == 0, done.out + done.err
    assert re.search(r"^VERIFIED: (\d+) rounds, \1 certified", done.out, re.MULTILINE), done.out
    return done


def new_patients(clinics: Path, clinic: str) -> pd.DataFrame:
    """Return a clinic's risks with the outcomes that none of the clinics has seen."""
    risks = lf.open(clinics / HOMES[clinic], study=STUDY).predict(clinics / clinic / "cases.csv")
    return risks.astype({"ds": int}).merge(lf.load_liver()[0], on=["unique_id", "ds"])


def auroc_of(risks: pd.DataFrame) -> float:
    return auroc(risks["y"].to_numpy(float), risks["risk"].to_numpy())


@pytest.mark.integration
@pytest.mark.ci
def test_four_nodes_go_from_their_files_to_risks_and_their_bundle_verifies_offline(clinics: Path) -> None:
    done = on_nodes(clinics, commands_of(PAGE))
    risks = {clinic: new_patients(clinics, clinic) for clinic in HOMES}
    with_labs = pd.concat(risks[clinic] for clinic in ("north", "south", "east"))
    assert auroc_of(with_labs) > 0.8
    assert with_labs["risk"].mean() == pytest.approx(with_labs["y"].mean(), abs=0.08)
    assert with_labs["risk"].between(with_labs["risk-lo-95"], with_labs["risk-hi-95"]).all()
    highest = risks["north"].loc[risks["north"]["risk"].idxmax()]
    assert re.search(rf"reasons\n{highest['unique_id']} .* {highest['risk']:.1%} .*bilirubin", done.out)

    assert "lacks the modality 'labs'" in done.err
    written = pd.read_csv(clinics / "west" / "risks.csv")
    assert len(written) == 39
    assert (written["contribution-labs"] == 0).all()
    assert auroc_of(risks["west"]) > 0.7

    rounds = [lf.open(clinics / home, study=STUDY).rounds() for home in HOMES.values()]
    (model,) = {own["model"].iloc[-1] for own in rounds}
    assert (rounds[0]["members"] == 4).all()
    assert f"by the model of round {rounds[0]['round'].iloc[-1]} ({model})" in done.out
    assert rounds[0]["converged"].iloc[-1]
    assert "west" in (clinics / "report.html").read_text("utf-8")

    first = json.loads((clinics / "ranked.json").read_text("utf-8"))["items"][0]
    assert (first["unique_id"], first["risk"]) == (highest["unique_id"], pytest.approx(highest["risk"]))
    (example,) = json.loads((clinics / "answer.json").read_text("utf-8"))["items"]
    assert example["risk"] > 0.5

    assert "is not validated" in (clinics / "report.html").read_text("utf-8")
    later = sum(len(pd.read_csv(clinics / clinic / "later.csv")) for clinic in HOMES)
    assert f"Measured on about {5 * round(later / 5)} patients, none of whom was in the model's" in done.out
    assert "too few for a sound validation" in done.out
    assert re.search(r"has 1 validation\.\n.*The AUROC is 0\.[89].*\n.*\nVERIFIED", done.out)


@pytest.mark.integration
@pytest.mark.slow
def test_four_nodes_do_the_same_with_event_logs(clinics: Path) -> None:
    script = commands_of(PAGE).replace("/outcomes.csv", "/events.csv").replace("/later.csv", "/events.csv")
    done = on_nodes(clinics, script.replace("--write risk.toml", "--write risk.toml --horizon 730"))
    assert "the risk of an event within 730" in done.out
    assert "this is no external validation" in done.out
    assert auroc_of(pd.concat(new_patients(clinics, clinic) for clinic in HOMES)) > 0.8


@pytest.mark.integration
@pytest.mark.slow
def test_outcomes_and_event_logs_are_simulated(clinics: Path) -> None:
    done = run_in_shell(commands_of(PAGE, "Simulate it first", "An event log instead of outcomes"), clinics)
    assert done.code == 0, done.out + done.err
    assert done.out.count("from 3 modalities: labs, signs, patients.") == 2
    assert "lack 'labs', and predict without it: west" in done.out
    for clinic in HOMES:
        assert len(re.findall(rf"^{clinic} +\d+ +\d+( +[01]\.\d+){{3}} ", done.out, re.MULTILINE)) == 2


@pytest.mark.slow
def test_the_python_example_compares_eight_clinics() -> None:
    (example,) = re.findall(r"^```python\n(.*?)^```$", PAGE.read_text("utf-8"), re.MULTILINE | re.DOTALL)
    names: dict[str, lf.RiskSimulation] = {}
    exec(example, names)
    assert len(names["fed"].members) == 8
