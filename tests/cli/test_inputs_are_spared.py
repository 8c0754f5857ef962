"""No command writes over one of its inputs, by any path or link."""

from __future__ import annotations

import hashlib
import inspect
import json
import os
import shutil
import sqlite3
import typing
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pandas as pd
import pytest
import typer
from support.harness.node_processes import called

import ledgerfed
from ledgerfed.cli.app import app
from ledgerfed.errors import ConfigurationError
from ledgerfed.files import require_spared
from ledgerfed.node.runtime.storage.inputs import node_inputs
from ledgerfed.tasks.forecast.model import zero_shot as pretrained

TUTORIAL = Path(__file__).parents[2] / "docs" / "tutorial"
READ = {
    *("files", "file", "bundle", "predecessor", "authority", "following", "federation", "backup", "model"),
    *("keystore", "password_file", "directory", "cases", "passphrase_file", "folder", "earlier"),
    "validation",
}
"""Parameters of type Path that name what a command reads, or the directory that it keeps its own files in."""
WRITTEN = {
    ("simulate", "output"): "simulate t.csv -o t.csv",
    ("simulate", "plot"): "simulate t.csv --plot t.csv",
    ("compare", "plot"): "compare t.csv --plot t.csv",
    ("forecast", "output"): "forecast -o t.csv",
    ("predict", "output"): "predict -o t.csv",
    ("init", "file"): "init t.csv --file t.csv",
    ("backup", "output"): "backup t.csv",
    ("remove", "output"): "remove south -o ledgerfed-node/founded.json",
    ("audit export", "output"): "audit export -o t.csv",
    ("audit move", "output"): "audit move -o t.csv",
    ("audit report", "output"): "audit report -o t.csv",
    ("audit verify", "report"): "audit verify t.csv --report t.csv",
    ("audit verify", "weights"): "audit verify t.csv --weights t.csv",
    ("models", "export"): "models --export t.csv",
    ("study propose", "write"): "study propose one t.csv --purpose why --write t.csv",
    ("study validate", "write"): "study validate one --write t.csv",
    ("study close", "output"): "study close one -o t.csv",
}
"""For each parameter that names an output, a command line in which it is an input, too."""


@pytest.fixture
def here(tmp_path: Path, monkeypatch) -> Path:
    """A working directory with a table, and a node's directory whose settings name it."""
    monkeypatch.chdir(tmp_path)
    shutil.copy(TUTORIAL / "north.csv", "t.csv")
    home = tmp_path / "ledgerfed-node"
    (home / "devnet").mkdir(parents=True)
    for name in ("key.json", "key.password", "founded.json", "ledgerfed.sqlite", "devnet/chain.sqlite"):
        (home / name).write_text(name)
    (home / "member.json").write_text(json.dumps({"source": {"place": str(tmp_path / "t.csv")}}))
    return tmp_path


def _refused(line: str, named: str = "", **environment: str) -> None:
    def files() -> dict[Path, bytes | None]:
        paths = (path for path in Path().rglob("*") if path.stem != "record")  # it notes the failed export
        return {path: path.read_bytes() if path.is_file() else None for path in paths}

    before, ended = files(), called(*line.split(), **environment)
    assert (ended.code, ended.out, ended.err.count("\n")) == (2, "", 1), ended.err
    assert "never written over; " in ended.err or "are the same file; " in ended.err
    assert named in ended.err
    assert files() == before


def _paths(group: typer.Typer, *names: str) -> Iterator[tuple[str, str]]:
    """Yield command and name of every parameter that takes a path, but for the hidden ones of releases."""
    for command in group.registered_commands:
        name = " ".join((*names, command.name or command.callback.__name__))
        for parameter in inspect.signature(command.callback, eval_str=True).parameters.values():
            kind, *about = typing.get_args(parameter.annotation) or [parameter.annotation]
            is_hidden = command.hidden is True or any(getattr(info, "hidden", 0) is True for info in about)
            if "pathlib.Path" in str(kind) and not is_hidden:
                yield name, parameter.name
    for inner in group.registered_groups:
        if inner.hidden is not True:
            yield from _paths(inner.typer_instance, *names, inner.name)


def test_every_path_that_a_command_takes_is_read_or_has_a_case_here() -> None:
    found = set(_paths(app))
    assert found >= set(WRITTEN)
    unknown = {(command, name) for command, name in found - set(WRITTEN) if name not in READ}
    assert not unknown, "guard an output with `require_spared` and add it to WRITTEN; add an input to READ"


@pytest.mark.parametrize("line", WRITTEN.values())
def test_an_output_that_is_an_input_is_refused(here: Path, line: str) -> None:
    _refused(line, line.split()[-1])


@pytest.mark.parametrize("command", ["simulate t.csv -o", "forecast -o", "backup"])
@pytest.mark.parametrize("way", ["./x/../t.csv", "soft.csv", "hard.csv", "folder/t.csv", "{here}/t.csv"])
def test_no_path_or_link_leads_around_the_guard(here: Path, command: str, way: str) -> None:
    os.symlink("t.csv", "soft.csv")
    os.link("t.csv", "hard.csv")
    os.symlink(".", "folder")
    _refused(f"{command} {way.format(here=here)}", "t.csv")


@pytest.mark.parametrize(
    "name",
    ["key.json", "key.password", "founded.json", "joined.json", "ledgerfed.sqlite", "devnet/chain.sqlite"],
)
def test_the_files_of_a_node_are_its_inputs(here: Path, name: str) -> None:
    _refused(f"backup ledgerfed-node/{name}", name)


def test_a_hard_link_into_a_folder_of_the_node_is_refused(here: Path) -> None:
    os.link("ledgerfed-node/devnet/chain.sqlite", "events.csv")
    _refused("audit report -o events.csv", "devnet")


def test_the_decisions_and_the_table_that_they_name_are_inputs(here: Path) -> None:
    Path("far").mkdir()
    Path("far/rules.toml").write_text('[own]\ndata = "new.csv"\n')
    for output in ("far/rules.toml", "far/new.csv"):
        _refused(f"backup {output} --file far/rules.toml", output)
    _refused("audit export -o federation.toml")


def test_the_file_of_a_database_is_an_input(here: Path) -> None:
    with closing(sqlite3.connect("rows.db")) as database:
        database.execute("CREATE TABLE visits (day, visits)")
    _refused("init sqlite:///rows.db?timeout=3 --query visits --file rows.db")
    Path("ledgerfed-node/joined.json").write_text(json.dumps({"source": {"place": "sqlite:///rows.db"}}))
    _refused("backup rows.db")
    _refused("audit export -o index.db", LEDGERFED_DATABASE_URL="sqlite:///index.db")


def test_the_files_of_models_are_inputs(here: Path, monkeypatch) -> None:
    Path("own.py").write_text("def forecast(df, h, X_df):\n    return [0] * h\n")
    os.symlink("own.py", "own.png")
    _refused("backup own.py", LEDGERFED_MODEL="own.py")
    _refused("simulate t.csv --plot own", "own.png", LEDGERFED_MODEL="own.py")
    _refused("pretrained --file model.part", LEDGERFED_PRETRAINED="model.safetensors")
    rows = pd.read_csv("t.csv", parse_dates=[0]).iloc[:, :2].set_axis(["ds", "y"], axis=1)
    simulation = ledgerfed.simulate(rows.assign(unique_id="north").tail(200), h=2, privacy="open")
    monkeypatch.setenv("LEDGERFED_MODEL", "own.py")
    with pytest.raises(ConfigurationError, match=r"own\.png is the same file as the input own\.py"):
        simulation.plot("own.png")


def test_weights_that_are_in_their_place_are_only_checked(here: Path, monkeypatch) -> None:
    weights = Path("t.csv")
    before = weights.stat()
    monkeypatch.setattr(pretrained, "SHA256", hashlib.sha256(weights.read_bytes()).hexdigest())
    pretrained.take(weights, weights.resolve())
    assert os.path.samestat(weights.stat(), before)


@pytest.mark.parametrize(
    ("line", "derived"),
    [
        ("audit report -o r.html --dir .", "r.html.zip"),
        ("audit report -o r.intoto.jsonl", "r.intoto.pem"),
        ("audit report -o r.html --dir . --time-stamp http://127.0.0.1:1", "r.html.zip.tsr"),
        ("audit export -o b.zip --time-stamp http://127.0.0.1:1", "b.zip.tsr"),
        ("statement sign t.csv", "ledgerfed-node/statement.json"),
    ],
)
def test_outputs_that_follow_from_another_are_guarded_too(here: Path, line: str, derived: str) -> None:
    shutil.copy("ledgerfed-node/member.json", here)  # only a workspace's report has its bundle beside it
    os.link("t.csv", derived)
    _refused(line, derived)


def test_two_outputs_are_not_the_same_file(here: Path) -> None:
    os.symlink("new.csv", "new.png")
    _refused("simulate t.csv -o new.csv --plot new.png", "new.csv and new.png")


def test_a_node_does_not_write_over_its_table(here: Path) -> None:
    tables = [pd.read_csv(TUTORIAL / "north.csv").assign(clinic=name) for name in ("a", "b", "c", "d")]
    Path("b").mkdir()
    pd.concat(tables).to_csv("b/b.csv", index=False)
    _refused("up --simulate b/b.csv --target visits --dir .", "b/b.csv")


def test_earlier_outputs_may_be_replaced_also_in_the_directory_of_a_node(here: Path) -> None:
    home = Path("ledgerfed-node")
    outputs = [Path("forecasts.csv"), home / "north.backup", home / "bundles/b.zip", home / "forecasts/a.csv"]
    for output in outputs:
        output.parent.mkdir(exist_ok=True)
        output.write_text("earlier")
    require_spared(node_inputs(home), outputs)
