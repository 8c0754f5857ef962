"""Four nodes fit a falling hazard to generated event logs with dates, and answer by command and by REST."""

import queue
import threading
from concurrent.futures import ThreadPoolExecutor

import numpy as np
import pandas as pd
import pytest
from fastapi.testclient import TestClient
from ledgerfed_api import Settings, create_app
from ledgerfed_api.own_risks import OwnRisks
from support.harness.node_processes import called
from support.histories.second_verifier import second_verifier
from support.risk.event_logs import FALLING, study

import ledgerfed as lf

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.filterwarnings("ignore::UserWarning")]
PATIENCE = 400
STUDY = study(FALLING, 1600)
ENTRY = pd.Timestamp("2020-01-01") + pd.to_timedelta(STUDY.log.unique_id % 700, "D")
LOG = STUDY.log.assign(ds=ENTRY + pd.to_timedelta(np.ceil(STUDY.log.ds), "D"), entry=ENTRY)


@pytest.fixture(scope="module")
def top(tmp_path_factory):
    top, stop = tmp_path_factory.mktemp("sites"), threading.Event()

    def files(name):
        own = LOG.member == name
        LOG[own].drop(columns="member").to_csv(top / f"{name}.csv", index=False)
        STUDY.patients[own].to_csv(top / f"{name}-patients.csv", index=False)
        return top / f"{name}.csv", {"patients": top / f"{name}-patients.csv"}

    own, (log, tables) = {"file": top / "federation.toml", "directory": top / "m0"}, files("m0")
    lf.init(
        log,
        task="risk",
        modalities=tables,
        horizon="100 days",
        privacy="open",
        publish_units=True,
        file=own["file"],
    )
    run = {"rounds": 40, "poll": 0.2, "stop": stop}
    with ThreadPoolExecutor(4) as pool:
        try:
            nodes = [pool.submit(lf.up, **own, **run)]
            for name in ("m1", "m2", "m3"):
                events, (log, tables) = queue.SimpleQueue(), files(name)
                chosen = {"modalities": tables, "directory": top / name, "on_event": events.put}
                nodes.append(pool.submit(lf.join, lf.invite(name, **own), log, **chosen, **run))
                while (event := events.get(timeout=PATIENCE)).name != "key":
                    pass
                lf.approve(name, event.fields["key"], **own)
            for node in nodes:
                node.result(PATIENCE)
        finally:
            stop.set()
    return top


def test_a_member_gets_the_risk_at_entry_and_later_and_weighted_figures(top):
    member, own = lf.open(top / "m1"), LOG.member == "m1"
    assert member.rounds().iloc[-1][["admitted", "converged"]].tolist() == [4, True]
    assert member.predict().risk.mean() == pytest.approx(STUDY.risk(0)[own].mean(), rel=0.2)
    later = member.predict(STUDY.at(ENTRY + pd.Timedelta(days=150))[own])
    assert later.since_entry.eq(150).all()
    assert later.risk.mean() < 0.1
    assert "weighted for censoring" in called("model", "--dir", str(top / "m1")).out


def test_the_first_line_counts_patients_and_both_verifiers_replay_the_rounds(top):
    early = (STUDY.log.y.eq(1) & (np.ceil(STUDY.log.ds) <= 100)).sum()
    heading = called("results", "--dir", str(top / "m1"), "--json").document["heading"]
    assert f"({early} events within that time) in 1,600 subjects" in heading
    called("audit", "export", "--dir", str(top / "m1"), "--output", str(top / "bundle.zip"))
    assert called("audit", "verify", str(top / "bundle.zip"), "--json").document["passed"]
    assert "FAIL" not in {status for status, _ in second_verifier().verify(top / "bundle.zip")}


def test_a_new_patient_states_its_entry_by_command_and_by_rest(top):
    cases = pd.DataFrame({"unique_id": ["x", "y"], "ds": "2026-06-01", "entry": ["2026-06-01", "2026-03-03"]})
    patients = cases[["unique_id"]].assign(load=0.5, severe=0)
    cases.to_csv(top / "cases.csv", index=False)
    patients.to_csv(top / "new.csv", index=False)
    asked = str(top / "cases.csv"), "--modality", f"patients={top / 'new.csv'}", "--dir", str(top / "m0")
    printed = called("predict", *asked, "--json").document["risks"]
    assert (printed["since_entry"], printed["risk"][0] > 2 * printed["risk"][1]) == ([0, 90], True)
    sent = {"cases": cases.to_dict("records"), "modalities": {"patients": patients.to_dict("records")}}
    app = create_app(Settings(workspace=top / "m0"))
    with TestClient(app, base_url="http://127.0.0.1", client=("127.0.0.1", 1)) as client:
        items = client.post("/v1/risks", json=sent).json()["items"]
        assert [item["since_entry"] for item in items] == [0, 90]
        assert [item["risk"] for item in items] == pytest.approx(printed["risk"], rel=1e-4)
        del sent["cases"][1]["entry"]
        assert "give the column 'entry'" in " ".join(client.post("/v1/risks", json=sent).json()["notes"])
    assert OwnRisks(top / "m0").ranking().risks[0].since_entry == 0
