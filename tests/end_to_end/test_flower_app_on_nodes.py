"""Node processes run one Flower app's folder, through a kill and a late join."""

from __future__ import annotations

import stat
from pathlib import Path

import pytest
from end_to_end.test_networks_on_nodes import done, nodes, verified  # noqa: F401
from support.federations.founding_settings import let_founder_own
from support.network.flower_apps import calls, flower_python, write_app

import ledgerfed as lf

ROUNDS = 7

pytestmark = [pytest.mark.integration, pytest.mark.ci, pytest.mark.timeout(900)]


def client(partition: int, rounds: int = ROUNDS) -> str:
    options = f"--option partition-id={partition} --option rounds={rounds} --option local.steps=1"
    return f"--client app --python {flower_python()} {options}"


def test_an_app_keeps_its_state_and_its_schedule_over_a_restart_and_a_late_join(nodes) -> None:  # noqa: F811
    app = write_app(Path.cwd())
    said = done(f"init {client(0, 3)} --rule median --privacy open")
    assert "Halving (a FedAvg) becomes rule = mean, rounds = 3" in said
    assert "rule = median as you chose, in place of the app's mean" in said
    assert not calls(app, "central")

    let_founder_own()
    nodes.found({"south": client(1, 3), "east": client(2, 3), "west": client(3, 5)})
    nodes.hear("west", "note", "has rounds = 5, but 3 is in force")
    for name in nodes:
        nodes.hear(name, "finished")
    state = Path("east/app-state.safetensors")
    assert stat.S_IMODE(state.stat().st_mode) == 0o600
    assert "its app's state" in done("backup east.backup --dir east --no-passphrase")
    nodes["east"].kill()
    nodes.start("east", "up")

    nodes.join("late", client(4))
    nodes.hear("late", "asked")
    done("approve late --yes")
    nodes.hear("late", "finished")
    done(f"config propose --rounds {ROUNDS}")
    for name in nodes:
        nodes.hear(name, "finished", f"{ROUNDS}")
    nodes.stop()

    trainings = calls(app, "train")
    assert all(one["config"]["lr"] == 0.4 / 2 ** one["config"]["server-round"] for one in trainings)
    assert min(one["config"]["server-round"] for one in calls(app, "train", member=4)) > 3
    of_east = calls(app, "train", member=2)
    assert [one["trainings"] for one in of_east] == [*range(1, len(of_east) + 1)]
    assert of_east[-1]["config"]["server-round"] > 3
    member = lf.open("east")
    assert [one["w"] for one in calls(app, "save")].count(member.parameters()[0].tolist()) == len(nodes)
    evaluated = member.history().query("stage == 'evaluate'")
    assert evaluated["evaluations"].max() <= ROUNDS + 1  # one model again after the restart
    assert evaluated["server_error"].notna().all()
    verified("late")
