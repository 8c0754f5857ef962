"""Four generated plants at unlike operating points certify a model on nodes, and predict from recent rows."""

import queue
import threading
from concurrent.futures import ThreadPoolExecutor

import numpy as np
import pandas as pd
import pytest
from fastapi.testclient import TestClient
from ledgerfed_api import Settings, create_app
from support.harness.node_processes import called
from support.histories.second_verifier import refusal

import ledgerfed as lf
from ledgerfed.data.metrics import auroc

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.filterwarnings("ignore::UserWarning")]
PATIENCE = 900
SPEEDS = {"north": 1450, "south": 1450, "east": 2950, "west": 2950}
HORIZON = 20


def pumps(name, count, seed):
    """Return the failures and the log of pumps whose first bearing warms a little as it wears."""
    rng, logs = np.random.default_rng([seed, [*SPEEDS].index(name)]), []
    ids, lives = [f"{name}-{seed}-{k}" for k in range(count)], rng.integers(100, 180, count)
    for unit, life in zip(ids, lives, strict=True):
        age = np.arange(1, life + 1)
        heat = 20 + SPEEDS[name] / 50 + rng.normal(0, 2) + rng.normal(0, 2, life)
        wear = 1.5 * np.exp((age - life) / 20)
        bearings = {f"t{k}": heat + wear * (k == 0) + rng.normal(0, 0.2, life) for k in range(4)}
        speed = SPEEDS[name] + rng.normal(0, 10, life)
        logs.append(pd.DataFrame({"unique_id": unit, "ds": age, "speed": speed, **bearings}))
    return pd.DataFrame({"unique_id": ids, "ds": lives + 1, "y": 1}), pd.concat(logs)


@pytest.fixture(scope="module", params=["secure-sum", "open"])
def top(request, tmp_path_factory):
    top, stop = tmp_path_factory.mktemp(request.param), threading.Event()

    def files(name):
        paths = top / f"{name}.csv", top / f"{name}-sensors.csv"
        for table, path in zip(pumps(name, 12, 0), paths, strict=True):
            table.to_csv(path, index=False)
        return paths[0], {"sensors": paths[1]}

    own, (log, tables) = {"file": top / "federation.toml", "directory": top / "north"}, files("north")
    chosen = {"privacy": request.param, "publish_units": request.param == "open", "horizon": HORIZON}
    lf.init(log, task="risk", modalities=tables, file=own["file"], **chosen)
    run = {"rounds": 20, "poll": 0.2, "stop": stop}
    with ThreadPoolExecutor(4) as pool:
        try:
            nodes = [pool.submit(lf.up, **own, **run)]
            for name in [*SPEEDS][1:]:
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


def asked(name, rows):
    """Return cases of new pumps, half of them near their failure, and only the last `rows` of their logs."""
    failures, log = pumps(name, 40, 1)
    y = np.arange(len(failures)) % 2
    cases = failures.assign(ds=failures.ds - np.where(y, 10, 35), y=y, entry=1)
    ago = log.unique_id.map(cases.set_index("unique_id").ds) - log.ds
    return cases.drop(columns="y"), {"sensors": log[ago.between(0, rows - 1)]}, y


def test_all_plants_are_in_the_model_and_both_verifiers_replay_it(top):
    member = lf.open(top / "east")
    rounds = member.rounds()
    assert [verdict.admitted for verdict in member.manifests()[-1].verdicts] == [True] * 4
    assert rounds.converged.iloc[-1] or top.name.startswith("open")
    assert rounds.converged.iloc[-1] != any("has not converged" in note for note in member.notes)
    # hidden scales follow from the members' secrets, and may reach this plant without a wider limit
    assert member.basis.limit > 4 or top.name.startswith("secure-sum")
    heat = next(column for column in member.basis.columns if column.feature == "t0.last")
    distance = abs(pumps("east", 12, 0)[1].t0.median() - float(heat.centre)) / float(heat.scale)
    assert distance < member.basis.limit
    assert not member.cohort().left_out
    assert top.name.startswith("open") or "sketch" in {*rounds["sum"]}
    assert called("audit", "export", "-o", str(top / "bundle.zip"), "--dir", str(top / "east")).code == 0
    assert lf.verify_bundle(top / "bundle.zip").failure is None
    assert refusal(top / "bundle.zip") is None


@pytest.mark.parametrize("name", ["south", "west"])
def test_the_needed_rows_give_the_risks_of_the_whole_log_and_fewer_a_doubt(top, name):
    member, (cases, recent, y) = lf.open(top / name), asked(name, 60)
    found = member.predict(cases, recent)
    assert auroc(y, found.risk.to_numpy()) > 0.9
    assert found.risk.tolist() == pytest.approx(member.predict(cases, asked(name, 999)[1]).risk.tolist())
    assert not found.doubts.str.contains("needs").any()
    assert member.predict(cases, asked(name, 10)[1]).doubts.str.contains("needs").all()
    assert member.predict(cases.drop(columns="entry"), recent).doubts.str.contains("'entry'").all()


def test_the_rest_api_gives_the_same_risks(top):
    cases, recent, _ = asked("west", 60)
    sent = {
        "cases": cases.to_dict("records"),
        "modalities": {"sensors": recent["sensors"].to_dict("records")},
    }
    app = create_app(Settings(workspace=top / "west"))
    with TestClient(app, base_url="http://127.0.0.1", client=("127.0.0.1", 1)) as client:
        risks = [item["risk"] for item in client.post("/v1/risks", json=sent).json()["items"]]
    assert risks == pytest.approx(lf.open(top / "west").predict(cases, recent).risk.tolist(), abs=1e-4)
