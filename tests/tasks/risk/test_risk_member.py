"""Four threads found a risk federation from their own files, and each member predicts from its directory."""

from __future__ import annotations

import queue
import shutil
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pandas as pd
import pytest
from support.harness.node_processes import called
from support.risk.risk_files import tables, write_site

import ledgerfed as lf
from ledgerfed.tasks.risk.member import is_risk

pytestmark = [pytest.mark.integration, pytest.mark.slow]
NAMES = ("north", "south", "east", "west")
PATIENCE = 400


@pytest.fixture(scope="module")
def sites(tmp_path_factory) -> Path:
    """The folders of four members after the fit has converged; west has no laboratory values."""
    top, stop = tmp_path_factory.mktemp("sites"), threading.Event()
    places = {name: write_site(top / name, site) for site, name in enumerate(NAMES)}
    del places["west"]["labs"]
    own = {"file": top / "north" / "federation.toml", "directory": top / "north" / "node"}
    lf.init(
        top / "north" / "outcomes.csv",
        task="risk",
        modalities=places["north"],
        privacy="open",
        publish_units=True,
        file=own["file"],
    )
    run = {"rounds": 40, "poll": 0.2, "stop": stop}
    with ThreadPoolExecutor(4) as pool:
        try:
            nodes = [pool.submit(lf.up, **own, **run)]
            for name in NAMES[1:]:
                events = queue.SimpleQueue()
                asked = lf.invite(name, **own), top / name / "outcomes.csv"
                where = {"modalities": places[name], "directory": top / name / "node"}
                nodes.append(pool.submit(lf.join, *asked, **where, **run, on_event=events.put))
                while (event := events.get(timeout=PATIENCE)).name != "key":
                    pass
                lf.approve(name, event.fields["key"], **own)
            for node in nodes:
                node.result(PATIENCE)
        finally:
            stop.set()
    return top


def test_nodes_with_a_last_round_end_at_convergence_with_one_model(sites) -> None:
    rounds = [lf.open(sites / name / "node").rounds() for name in NAMES]
    assert all(found.equals(rounds[0]) for found in rounds)
    assert list(rounds[0]["converged"]) == [False] * (len(rounds[0]) - 1) + [True]
    assert list(rounds[0]["admitted"]) == [4] * len(rounds[0])


def test_a_member_predicts_its_own_units_or_new_cases(sites) -> None:
    member, new = lf.open(sites / "south" / "node"), tables(9)
    assert is_risk(member.directory)
    assert len(member.predict()) == 400
    risks = member.predict(
        new["outcomes"].drop(columns="y"), {name: new[name] for name in ("labs", "patients")}
    )
    assert risks["risk"].groupby(new["outcomes"]["y"]).mean().diff()[1] > 0.2
    assert list(member.compare()["model"]) == ["local", "federated"]
    assert list(member.compare(certified=True)["model"]) == ["local", "federated", "certified"]
    assert member.coefficients().set_index("feature").loc["age", "lower"] > 1


def test_a_member_is_told_which_modality_it_lacks(sites) -> None:
    assert any("lacks the modality 'labs'" in note for note in lf.open(sites / "west" / "node").notes)


def test_predict_ranks_by_risk_and_other_commands_say_what_to_use(sites, tmp_path) -> None:
    home = "--dir", str(sites / "south" / "node")
    every = called("predict", *home, "--json").document["risks"]
    assert every["risk"] == sorted(every["risk"], reverse=True)
    assert called("predict", *home, "--top", "3", "-o", str(tmp_path / "top.csv")).code == 0
    assert list(pd.read_csv(tmp_path / "top.csv", dtype=str)["unique_id"]) == every["unique_id"][:3]
    assert "never written over" in called("predict", *home, "-o", str(sites / "south" / "labs.csv")).err
    assert "odds_ratio" in called("model", *home).out
    assert "use `ledgerfed predict`" in called("forecast", *home).err


def test_a_restored_node_predicts_at_once_from_files_that_have_moved(sites, tmp_path) -> None:
    home, backup = sites / "east" / "node", str(tmp_path / "east.backup")
    labs = shutil.copy(sites / "east" / "labs.csv", tmp_path)
    assert called("backup", backup, "--no-passphrase", "--dir", str(home)).code == 0
    assert called("restore", backup, "--dir", str(tmp_path / "new"), "--modality", f"labs={labs}").code == 0
    restored = lf.open(tmp_path / "new")
    assert restored.data.modalities["labs"] == str(Path(labs).resolve())
    assert restored.predict().equals(lf.open(home).predict())
