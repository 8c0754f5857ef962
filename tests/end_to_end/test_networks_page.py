"""docs/tutorial/network.md: four nodes run a Flower app as a study, and a free rider loses its weight."""

import json
import os
import re
import shutil
import sys
from pathlib import Path

import pytest
from support.harness.command_line import commands_of, run_in_shell

from ledgerfed.protocol.score import ONE
from ledgerfed.tasks.network.member import open_network

DOCS = Path(__file__).parents[2] / "docs"
PAGE = DOCS / "tutorial" / "network.md"
MEMBERS = ("ledgerfed-node", "south", "east", "west")
SECTIONS = ("Set up", "Train a Flower app", "Verify without PyTorch")
ROUNDS, WEST = 15, 3
SECONDS = 1500
WITHOUT_TORCH = 'import sys\nsys.modules.update(dict.fromkeys(["torch", "flwr", "safetensors"]))\n'
FETCH = """
import pathlib, sys, urllib.request
port = pathlib.Path("south/page.port").read_text().strip()
for name, path in {"dashboard.html": "history", "history.json": "v1/history?stage=evaluate"}.items():
    url = f"http://127.0.0.1:{port}/studies/digits/{path}"
    pathlib.Path(name).write_bytes(urllib.request.urlopen(url).read())
"""
LOAD = """
import sys, numpy, torch
sys.path.insert(0, "digits")
from digits.task import own_digits, perceptron
arrays, net, (x, y) = numpy.load("exported.npz"), perceptron(), own_digits(3)[0]
net.load_state_dict({name: torch.tensor(arrays[name]) for name in arrays})
print((net(x).argmax(1) == y).float().mean().item())
"""

pytestmark = [
    pytest.mark.integration,
    pytest.mark.slow,
    pytest.mark.torch,
    pytest.mark.timeout(SECONDS + 300),
]


def until(condition):
    """Return a shell line that waits for a condition, and fails once a node has ended."""
    return f"until {condition}; do [ $(jobs -pr | wc -l) -ge 4 ]; [ $SECONDS -lt {SECONDS} ]; sleep 1; done\n"


def said_times(words, times):
    return until(f"[ $(grep -c '{words}' said) -ge {times} ]")


def install(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    path.chmod(0o755)


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    """The folder in which the page has run; its output is in the files `printed` and `said`."""
    made = tmp_path_factory.mktemp("networks") / "tutorial"
    shutil.copytree(DOCS / "tutorial", made, ignore=shutil.ignore_patterns("env"))
    flower = os.environ["LEDGERFED_FLOWER_PYTHON"]
    install(made / "env/flower/bin/python", f'#!/bin/sh\nexec env -u PYTHONPATH {flower} "$@"\n')
    install(made / "bin/python", f'#!/bin/sh\nexec {sys.executable} "$@"\n')
    for program in ("ledgerfed", "python"):
        install(made / "env/auditor/bin" / program, f'#!/bin/sh\nexec {program} "$@"\n')
    install(made / "env/node/sitecustomize.py", WITHOUT_TORCH)
    install(made / "fetch.py", FETCH)
    lines = commands_of(PAGE, *SECTIONS).splitlines(keepends=True)
    script = "".join(line for line in lines if " -m venv " not in line).replace("../..", str(DOCS.parent))
    finished = (until(f"ledgerfed study list --dir {name} | grep -q ' finished '") for name in MEMBERS)
    for command, before in (
        ("ledgerfed study propose", said_times("^[^:]* is in the federation .* of 4 members", 4)),
        ("cp -r digits", said_times("proposes the study", 3)),
        ("ledgerfed models", said_times(f"round *{ROUNDS}  loss", 4) + "".join(finished)),
        ("ledgerfed study close", "python fetch.py\n"),
        ("env/auditor/bin/ledgerfed", "kill $(jobs -pr); wait\n"),
    ):
        assert command in script
        script = script.replace(command, before + command, 1)
    start = (
        "exec >> printed 2>> said\nexport no_proxy=127.0.0.1 PYTHONPATH=$PWD/env/node:${PYTHONPATH:-}\n"
        "if python -c 'import torch' 2> /dev/null; then exit 9; fi\n"
    )
    assert run_in_shell(start + script, made, SECONDS).code == 0, (made / "said").read_text("utf-8")
    return made


def study_at(folder, member):
    return open_network(folder / member / "studies" / "digits")


def test_the_study_ends_after_the_apps_rounds_with_the_same_model_at_every_member(folder):
    assert [len(study_at(folder, name).manifests()) for name in MEMBERS] == [ROUNDS] * 4
    study_at(folder, "east").save(folder / "of-east.safetensors")
    assert (folder / "of-east.safetensors").read_bytes() == (folder / "digits.safetensors").read_bytes()


def test_the_exported_weights_classify_the_images_on_which_nobody_trained(folder):
    import numpy as np
    from safetensors.numpy import load_file

    np.savez(folder / "exported.npz", **load_file(folder / "digits.safetensors"))
    (folder / "load.py").write_text(LOAD)
    loaded = run_in_shell("env/flower/bin/python load.py", folder)
    assert float(loaded.out) > 0.9, loaded.err


def test_the_free_rider_loses_its_weight_and_its_reputation_and_nobody_else(folder):
    manifests = study_at(folder, "south").manifests()
    assert sum(one.verdicts[WEST].weight for one in manifests) / ROUNDS < 0.05 * ONE
    *honest, rider = manifests[-1].verdicts
    assert rider.weight == 0
    assert all(verdict.weight > ONE // 5 for verdict in honest)
    *earned, lost = (one.trainer.value for one in manifests[-1].reputations[:4])
    assert lost < min(earned) / 2


def test_nodes_say_what_the_page_shows(folder):
    def shape(text):
        return re.sub(r"[\d.]+| +", "", text)

    said = shape((folder / "said").read_text("utf-8"))
    for line in re.search(r"```text\n(.*?)```", PAGE.read_text("utf-8"), re.DOTALL)[1].splitlines():
        assert shape(line) in said


def test_the_dashboard_draws_a_learning_curve_that_falls(folder):
    curve = {
        one["round"]: one["metrics"] for one in json.loads((folder / "history.json").read_text())["items"]
    }
    first, last = curve[min(curve)], curve[max(curve)]
    assert len(curve) > ROUNDS / 2
    assert last["loss"] < first["loss"] / 2
    assert last["accuracy"] > 0.85
    page = (folder / "dashboard.html").read_text("utf-8")
    assert "Learning curves" in page
    assert "<svg" in page


def test_both_verifiers_accept_the_bundle_without_pytorch_and_the_report_names_the_free_rider(folder):
    printed = (folder / "printed").read_text("utf-8")
    first, second = printed.split("\nVERIFIED: ")
    assert "agreed sizes: member 0 360; member 1 360; member 2 360; member 3 360" in first
    assert re.search(r"^PASS ", second, re.MULTILINE)
    assert not re.search(r"^FAIL", second, re.MULTILINE)
    assert "west earned no weight and no reputation" in (folder / "digits.html").read_text("utf-8")
