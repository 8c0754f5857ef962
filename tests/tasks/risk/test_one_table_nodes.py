"""Four nodes, each with one generated file of survival times and attributes, and without ids."""

import queue
import threading
from concurrent.futures import ThreadPoolExecutor

import numpy as np
import pytest
from fastapi.testclient import TestClient
from ledgerfed_api.application import create_app
from ledgerfed_api.own_risks import OwnRisks
from ledgerfed_api.settings import Settings
from support.harness.node_processes import called
from support.risk.trial_tables import BASELINE, trial

import ledgerfed as lf

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.filterwarnings("ignore::UserWarning")]
PATIENCE = 400
TRIAL, NEW = trial(), trial(5, "A", seed=1)[BASELINE]


@pytest.fixture(scope="module")
def top(tmp_path_factory):
    top, stop = tmp_path_factory.mktemp("sites"), threading.Event()
    for name, rows in TRIAL.groupby("SITE"):
        rows.to_csv(top / f"{name}.csv", index=False)
    own = {"file": top / "federation.toml", "directory": top / "A"}
    model = {"target": "DIED", "horizon": "180", "predictors": BASELINE, "publish_units": True}
    lf.init(top / "A.csv", task="risk", time="TD", privacy="open", file=own["file"], **model)
    run = {"rounds": 40, "poll": 0.2, "stop": stop}
    with ThreadPoolExecutor(4) as pool:
        try:
            nodes = [pool.submit(lf.up, **own, **run)]
            for name in "BCD":
                events, asked = queue.SimpleQueue(), (lf.invite(name, **own), top / f"{name}.csv")
                nodes.append(
                    pool.submit(lf.join, *asked, time="TD", directory=top / name, **run, on_event=events.put)
                )
                while (event := events.get(timeout=PATIENCE)).name != "key":
                    pass
                lf.approve(name, event.fields["key"], **own)
            for node in nodes:
                node.result(PATIENCE)
        finally:
            stop.set()
    return top


def test_all_members_train_and_predict_their_own_rows(top):
    member = lf.open(top / "B")
    assert member.rounds().iloc[-1][["admitted", "converged"]].tolist() == [4, True]
    own = TRIAL.query("SITE == 'B'")
    assert member.predict()["risk"].mean() == pytest.approx(
        (own["DIED"] * (own["TD"] <= 180)).mean(), abs=0.07
    )


def test_a_file_of_new_patients_gets_the_same_risks_by_command_and_by_rest(top):
    NEW.to_csv(top / "new.csv", index=False)
    printed = called("predict", str(top / "new.csv"), "--dir", str(top / "B"), "--json").document["risks"]
    by_row = [risk for _, risk in sorted(zip(printed["unique_id"], printed["risk"], strict=True))]
    app = create_app(Settings(workspace=top / "B"))
    with TestClient(app, base_url="http://127.0.0.1", client=("127.0.0.1", 1)) as client:
        answer = client.post("/v1/risks", json={"modalities": {"attributes": NEW.to_dict("records")}}).json()
    np.testing.assert_allclose([item["risk"] for item in answer["items"]], by_row, rtol=1e-4)
    assert len({*by_row}) > 3


def test_the_ranking_knows_who_has_had_the_event(top):
    known = {risk.unique_id for risk in OwnRisks(top / "B").ranking().risks if risk.outcome_known}
    assert known == {f"row {k + 1}" for k in np.flatnonzero(TRIAL.query("SITE == 'B'")["DIED"])}
