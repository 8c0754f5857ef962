"""A new file that may hold patients' rows is its owner's alone, and one that exists keeps its mode."""

from __future__ import annotations

import os
import stat
from collections.abc import Iterator
from pathlib import Path

import pytest
from support.forecast.daily_series import daily
from support.harness.node_processes import called

import ledgerfed as lf
from ledgerfed.data.tables.formats.write import ENDINGS, write_table


@pytest.fixture(autouse=True)
def usual_umask(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    monkeypatch.chdir(tmp_path)
    before = os.umask(0o022)
    yield
    os.umask(before)


def _mode(path: Path) -> int:
    return stat.S_IMODE(path.stat().st_mode)


@pytest.mark.parametrize("ending", ENDINGS)
def test_a_table_is_private_without_a_later_chmod_and_then_keeps_the_mode_that_it_is_given(
    ending: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    path = Path(f"risks{ending}")
    with monkeypatch.context() as patch:
        patch.delattr(os, "chmod")
        patch.delattr(os, "fchmod")
        write_table(path, {"patient": [f"p{number}" for number in range(500)]})
    assert _mode(path) == 0o600
    size = path.stat().st_size
    path.chmod(0o664)
    write_table(path, {"patient": ["p1"]})
    assert _mode(path) == 0o664
    assert path.stat().st_size < size


@pytest.mark.slow
def test_a_simulations_forecasts_picture_and_tables_are_private() -> None:
    lf.simulate(
        daily(120, ("north", "south", "east", "west")),
        h=7,
        family="ar",
        rounds=1,
        workspace="played",
        privacy="open",
    )
    for command in (
        "simulate --rounds 1 -o forecasts.csv --plot forecasts.png",
        "results --dir played --csv tables",
    ):
        ended = called(*command.split())
        assert ended.code == 0, ended.err
    tables = list(Path("tables").iterdir())
    assert tables
    assert Path("forecasts.png").read_bytes().startswith(b"\x89PNG")
    assert {_mode(path) for path in (*tables, *Path().rglob("*.csv"), Path("forecasts.png"))} == {0o600}
