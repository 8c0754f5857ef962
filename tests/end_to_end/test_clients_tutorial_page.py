"""docs/tutorial/network.md: four nodes train a NumPyClient and the Transformer by the page's commands."""

from __future__ import annotations

import os
import re
import shutil
import sys
from pathlib import Path

import pytest
from support.harness.command_line import MAIN, commands_of, run_in_shell, until_said, waiting_for_nodes

from ledgerfed.tasks.network.member import open_network

DOCS = Path(__file__).parents[2] / "docs"
SECTIONS = ("Set up", "Train a NumPyClient", "Train the Transformer")
SECONDS = 1500
LOAD = """
import sys, torch
sys.path.insert(0, "flower")
from client import DigitsClient
arrays = __import__("numpy").load("exported.npz")
client = DigitsClient(3)
client.net.load_state_dict({name: torch.tensor(arrays[name]) for name in arrays})
print("accuracy of the export:", client.evaluate(client.get_parameters({}), {})[2]["accuracy"])
"""

pytestmark = [
    pytest.mark.integration,
    pytest.mark.slow,
    pytest.mark.torch,
    pytest.mark.timeout(SECONDS + 300),
]


def install(folder: Path, name: str, command: str) -> None:
    path = folder / "env" / name
    path.parent.mkdir(parents=True)
    path.write_text(f'#!/bin/sh\nexec {command} "$@"\n')
    path.chmod(0o755)


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The folder in which the page has run; its output is in the files `printed` and `said`."""
    made = tmp_path_factory.mktemp("networks") / "tutorial"
    shutil.copytree(DOCS / "tutorial", made, ignore=shutil.ignore_patterns("env"))
    install(made, "flower/bin/python", f"env -u PYTHONPATH {os.environ['LEDGERFED_FLOWER_PYTHON']}")
    without = 'import sys; sys.modules.update(dict.fromkeys(["torch", "flwr", "safetensors"]))'
    install(made, "auditor/bin/ledgerfed", f"{sys.executable} -c '{without}; {MAIN}'")
    lines = commands_of(DOCS / "tutorial" / "network.md", *SECTIONS).splitlines(keepends=True)
    script = "".join(line for line in lines if " -m venv " not in line)
    script = waiting_for_nodes(script, 4)
    for study, command in (("numpy", "ledgerfed models"), ("visits", "ledgerfed forecast")):
        script = script.replace(command, until_said(f"^{study}: .* finished ", 4, 4, SECONDS) + command, 1)
    start = "exec >> printed 2>> said\nexport no_proxy=127.0.0.1\n"
    assert run_in_shell(start + script, made, SECONDS).code == 0, (made / "said").read_text("utf-8")
    return made


@pytest.mark.parametrize("home", ["south/studies/numpy", "south/studies/visits"])
def test_the_sign_flipper_is_rejected_in_every_round_and_nobody_else(folder: Path, home: str) -> None:
    manifests = open_network(folder / home).manifests()
    assert len(manifests) >= 3
    rejected = [v.index for one in manifests for v in one.verdicts if v.score is not None and not v.admitted]
    assert set(rejected) == {3}
    assert not any(one.verdicts[3].admitted for one in manifests)


def test_nodes_say_who_was_rejected_and_their_own_metrics(folder: Path) -> None:
    said = (folder / "said").read_text("utf-8")
    assert "without west: it " in said
    assert re.search(r"round +\d+  loss .*accuracy 0\.\d", said)


def test_the_exported_weights_load_into_the_clients_module_and_classify(folder: Path) -> None:
    import numpy as np
    from safetensors.numpy import load_file

    np.savez(folder / "exported.npz", **load_file(folder / "numpy.safetensors"))
    (folder / "load.py").write_text(LOAD)
    loaded = run_in_shell("env/flower/bin/python load.py", folder)
    assert float(loaded.out.split()[-1]) > 0.85, loaded.err
    open_network(folder / "east" / "studies" / "numpy").save(folder / "of-east.safetensors")
    assert (folder / "of-east.safetensors").read_bytes() == (folder / "numpy.safetensors").read_bytes()


def test_the_transformer_is_trained_and_forecasts(folder: Path) -> None:
    members = [
        open_network(folder / home / "studies" / "visits")
        for home in ("ledgerfed-node", "south", "east", "west")
    ]
    assert len({member.model().hash() for member in members}) == 1
    assert members[0].model().shards != members[0].basis.initial
    printed = (folder / "printed").read_text("utf-8")
    assert "80 % from" in printed
    assert re.search(r"^[ *] transformer +\d+%", printed, re.MULTILINE | re.IGNORECASE), printed


def test_both_bundles_verify_without_pytorch(folder: Path) -> None:
    printed = (folder / "printed").read_text("utf-8")
    assert len(re.findall(r"^VERIFIED: ", printed, re.MULTILINE)) == 2, printed
