"""The study of the demonstration: a Cox model under secure aggregation."""

from __future__ import annotations

from pathlib import Path

import pytest
from support.harness.node_processes import called

from ledgerfed.cli.demos.workspace import discard
from ledgerfed.errors import ConfigurationError
from ledgerfed.node.runtime.storage.directory import require_founded


@pytest.mark.slow
def test_the_study_is_hidden_verified_and_told_again_from_its_bundle(tmp_path: Path) -> None:
    command = ("demo", "--task", "statistics", "--dir", str(tmp_path / "w"))
    ended = called(*command, "--json")
    assert (ended.code, ended.document["verified"]) == (0, True), ended.err
    study, workspace = ended.document["statistics"], tmp_path / "w" / "statistics" / "cox"
    assert require_founded(workspace).config.privacy is not None
    (fit,) = study["results"]
    assert [pull["member"] for pull in fit["pulls"]] == study["members"]
    assert [{**fit, "pulls": []}] == called("results", "--dir", str(workspace), "--json").document["results"]
    bundle = Path(study["bundle"])
    written = bundle.stat().st_mtime_ns
    again = called(*command)
    assert (again.code, bundle.stat().st_mtime_ns) == (0, written)
    assert "312 rows from 4 of 4 sites, 169 events" in again.out
    assert f"serve --dir {workspace}" in again.out
    bundle.write_bytes(bundle.read_bytes()[:-100])
    damaged = called(*command, "--json")
    assert (damaged.code, damaged.document["statistics"]["results"]) == (3, [])
    discard(tmp_path / "w")
    assert not (tmp_path / "w").exists()


def test_starting_over_spares_a_file_in_the_workspace_of_the_study(tmp_path: Path) -> None:
    (tmp_path / "statistics" / "cox").mkdir(parents=True)
    (tmp_path / "statistics" / "cox" / "thesis.txt").write_text("mine")
    with pytest.raises(ConfigurationError, match="thesis"):
        discard(tmp_path)
