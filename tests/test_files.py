"""A file has its old bytes or all of the new ones."""

from __future__ import annotations

import os
from pathlib import Path

import pytest

from ledgerfed.files import write_whole


def test_a_file_is_made_and_replaced_and_nothing_lies_beside_it(tmp_path: Path) -> None:
    for data in (b"old", b"new"):
        write_whole(tmp_path / "file", data)
        assert (tmp_path / "file").read_bytes() == data
        assert os.listdir(tmp_path) == ["file"]


@pytest.mark.parametrize("step", ["fsync", "replace"])
def test_a_write_that_fails_changes_nothing(tmp_path: Path, monkeypatch, step) -> None:
    def full(*_: object) -> None:
        raise OSError(28, "No space left on device")

    write_whole(tmp_path / "file", b"old")
    monkeypatch.setattr(os, step, full)
    with pytest.raises(OSError, match="the disk is full"):
        write_whole(tmp_path / "file", b"new")
    assert os.listdir(tmp_path) == ["file"]
    assert (tmp_path / "file").read_bytes() == b"old"


def test_a_system_that_opens_no_directory_writes_files_too(tmp_path: Path, monkeypatch) -> None:
    """As Windows does."""

    opened = os.open

    def refuse(name, flags: int, mode: int = 0o777) -> int:
        if os.path.isdir(name):
            raise PermissionError(13, "Permission denied")
        return opened(name, flags, mode)

    path = tmp_path / "file"
    with monkeypatch.context() as windows:
        windows.setattr(os, "name", "nt")
        windows.setattr(os, "open", refuse)
        write_whole(path, b"data")
    assert path.read_bytes() == b"data"
