"""Four nodes whose generated tables are saved by SPSS, REDCap and Stata, with lists of diagnoses."""

import queue
import threading
from concurrent.futures import ThreadPoolExecutor

import numpy as np
import pandas as pd
import pyreadstat
import pytest
from fastapi.testclient import TestClient
from ledgerfed_api.application import create_app
from ledgerfed_api.settings import Settings
from support.harness.node_processes import called

import ledgerfed as lf

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.filterwarnings("ignore::UserWarning")]
PATIENCE = 400


def save(top, name, seed):
    """Write a site's files, and return its outcomes and its modalities."""
    rng, ids = np.random.default_rng(seed), np.arange(150.0)
    labs = pd.DataFrame({"unique_id": ids, "age": rng.normal(65, 11, 150), "hb": rng.normal(13, 1.5, 150)})
    ill = rng.random(150) < 0.4
    y = rng.random(150) < 1 / (1 + np.exp(1.2 + 0.6 * (labs["hb"] - 13) - 2 * ill))
    outcomes, labels = top / f"{name}.sav", {"y": {1: "Yes", 2: "No"}}
    pyreadstat.write_sav(pd.DataFrame({"unique_id": ids, "y": 2 - y}), outcomes, variable_value_labels=labels)
    tables = {"labs": top / f"{name}-labs.{'csv' if name == 'B' else 'dta'}", "dx": top / f"{name}-dx.csv"}
    pd.DataFrame({"unique_id": ids[ill], "icd": "I10"}).to_csv(tables["dx"], index=False)
    if name == "B":
        repeated = pd.DataFrame(
            {"unique_id": ids, "redcap_repeat_instance": 1, "hgb": labs.pop("hb") / 1.611}
        )
        pd.concat([labs, repeated]).rename(columns={"unique_id": "record_id"}).to_csv(
            tables["labs"], index=False
        )
        (top / "B.columns.toml").write_text('[labs]\nhgb = {name = "hb", factor = 1.611}\n')
    else:
        labs.assign(age=labs["age"].mask((ids < 9) & (name == "C"), 999)).to_stata(
            tables["labs"], write_index=False
        )
    return outcomes, {"labs": tables["labs"]} if name == "D" else tables


@pytest.fixture(scope="module")
def top(tmp_path_factory):
    top, stop = tmp_path_factory.mktemp("sites"), threading.Event()
    own = {"file": top / "federation.toml", "directory": top / "A"}
    outcomes, tables = save(top, "A", 0)
    lf.init(outcomes, task="risk", modalities=tables, file=own["file"], privacy="open", publish_units=True)
    run = {"rounds": 40, "poll": 0.2, "stop": stop}
    with ThreadPoolExecutor(4) as pool:
        try:
            nodes = [pool.submit(lf.up, **own, **run)]
            for seed, name in enumerate("BCD", 1):
                events, (outcomes, tables) = queue.SimpleQueue(), save(top, name, seed)
                joining = {"modalities": tables, "directory": top / name, "on_event": events.put}
                nodes.append(pool.submit(lf.join, lf.invite(name, **own), outcomes, **joining, **run))
                while (event := events.get(timeout=PATIENCE)).name != "key":
                    pass
                lf.approve(name, event.fields["key"], **own)
            for node in nodes:
                node.result(PATIENCE)
        finally:
            stop.set()
    return top


def test_all_members_train_and_are_told_how_their_files_were_read(top):
    assert lf.open(top / "A").rounds().iloc[-1][["admitted", "converged"]].tolist() == [4, True]
    notes = {name: "\n".join(lf.open(top / name).notes) for name in "BCD"}
    assert "multiplied by 1.611; read as 'hb'" in notes["B"]
    assert "has a median" not in notes["B"]
    assert "999 is a usual code" in notes["C"]
    assert "lacks the modality 'dx'" in notes["D"]


def test_new_patients_get_the_same_risks_by_command_and_by_rest(top):
    (top / "new.csv").write_text("record_id,age,hgb\nill,70,8\nwell,70,8\n")
    (top / "dx.csv").write_text("unique_id,icd\nill,I10\n")
    files = ("--modality", f"labs={top / 'new.csv'}", "--modality", f"dx={top / 'dx.csv'}")
    printed = called("predict", *files, "--dir", str(top / "B"), "--json").document["risks"]
    risks = dict(zip(printed["unique_id"], printed["risk"], strict=True))
    assert risks["ill"] > 1.5 * risks["well"]
    app = create_app(Settings(workspace=top / "B"))
    with TestClient(app, base_url="http://127.0.0.1", client=("127.0.0.1", 1)) as client:
        for unit, dx in {"ill": [{"unique_id": "ill", "icd": "I10"}], "well": []}.items():
            rows = {"labs": [{"unique_id": unit, "age": 70, "hb": 8 * 1.611}], "dx": dx}
            (answer,) = client.post("/v1/risks", json={"modalities": rows}).json()["items"]
            assert answer["risk"] == pytest.approx(risks[unit], rel=1e-4)
