"""The README's blocks run as they stand, and its headline figures are those of the pages that they link to.

The query of the REST API needs a server, so `tests/api/test_web3_page.py` runs it.
"""

import re
import runpy
import shlex
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from support.harness.node_processes import called

from ledgerfed.data.safetensors import read_tensors

ROOT = Path(__file__).parents[1]
README = (ROOT / "README.md").read_text("utf-8")
HEADLINES = re.findall(r"\[([^\]]*\d[^\]]*)\]\((docs/measurements/[\w-]+\.md)", README)


def figures(text):
    return set(re.findall(r"\d+e-\d+|\d*\.\d+", text))


def blocks(language, page=README):
    return re.findall(rf"^```{language}\n(.*?)^```$", page, re.DOTALL | re.MULTILINE)


def pattern_of(line):
    """Return what a shown line stands for: … is any text, and neither hashes nor runs of spaces count."""
    pieces = re.sub(r"0x[0-9a-f]+…", "0x…", " ".join(line.split())).split("…")
    return re.compile(".*".join(map(re.escape, pieces)))


def test_the_page_is_short_and_about_today():
    assert len(README.split()) <= 1_500
    assert not re.search(r" 0\.\d\.\d", README)


def test_the_first_screen_says_what_the_system_is():
    first_screen = README.split("\n## ")[0].lower()
    terms = ["local ar, arma", "state-space", "contract on a devnet", "hashes and reputation", "fastapi"]
    terms += ["consensus on verified updates", "a ring", "gossip", "(docs/trust/web3.md)"]
    assert [term for term in terms if term not in first_screen] == []


def test_the_page_has_headlines_and_the_manual_a_result_for_each_task():
    assert len(HEADLINES) >= 3
    results = (ROOT / "docs/measurements/index.md").read_text("utf-8")
    linked = set(re.findall(r"\]\((\w+)\.md#", results))
    assert linked >= {"risk", "statistics", "forecasts", "networks", "linked", "privacy"}


@pytest.mark.parametrize(("headline", "page"), HEADLINES)
def test_a_headline_figure_stands_on_its_page(headline, page):
    assert figures(headline)
    assert figures(headline) <= figures((ROOT / page).read_text("utf-8"))


@pytest.mark.slow
def test_the_commands_print_what_the_page_shows(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("ledgerfed.tasks.risk.simulation.splits.SPLITS", 5)  # as users have it
    missing = []
    for session in re.split(r"^\$ ", "".join(blocks("console")), flags=re.MULTILINE)[1:]:
        command, *shown = session.splitlines()
        program, *arguments = shlex.split(command)
        if program == "curl":
            continue
        if program == "python":
            runpy.run_path(str(ROOT / arguments[0]))
            output = capsys.readouterr().out
        else:
            ended = called(*arguments)
            assert (program, ended.code) == ("ledgerfed", 0), ended.err
            output = ended.out
        printed = [" ".join(line.split()) for line in output.splitlines()]
        missing += [line for line in shown if line and not any(map(pattern_of(line).match, printed))]
    assert missing == []


@pytest.mark.slow
def test_each_python_block_runs_by_itself(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    runpy.run_path(str(ROOT / "examples" / "tables.py"))
    assert blocks("python")
    for code in blocks("python"):
        exec(code, {})


@pytest.mark.slow
def test_the_guides_neuron_learns_from_the_readmes_table(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    runpy.run_path(str(ROOT / "examples" / "tables.py"))
    guide = (ROOT / "docs/tasks/networks.md").read_text("utf-8")
    (code,) = (code for code in blocks("python", guide) if "class Clinic" in code)
    network = {}
    exec(code, network)

    weights = [*read_tensors(tmp_path / "weights.safetensors").values()]
    loss, _, _ = network["Clinic"](pd.read_csv("patients.csv")).evaluate(weights, {})
    assert loss < 0.85 * np.log(2)  # the first weights have log 2
