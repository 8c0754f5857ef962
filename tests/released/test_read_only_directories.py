"""A read-only directory of an earlier layout is upgraded in a temporary copy, and stays as it is."""

import os

import pytest
from released.archives import unpacked
from released.stored_clinics import answers, unpack

from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.node.runtime.storage.workspace import chain_of, connect

pytestmark = pytest.mark.integration


@pytest.fixture
def make_read_only(monkeypatch):
    """Rights would not stop root, so the system's answer is changed, and the files are compared."""
    access = os.access

    def make(home):
        def without_writing(path, mode, **options):
            return (path, mode) != (home, os.W_OK) and access(path, mode, **options)

        monkeypatch.setattr(os, "access", without_writing)

    return make


def contents(home):
    return {path: path.is_file() and path.read_bytes() for path in home.rglob("*")}


def test_a_directory_of_the_first_release_names_its_federation(tmp_path, make_read_only, caplog):
    home = unpacked("80fc69b", "demo", tmp_path / "read-only")
    before = contents(home)
    make_read_only(home)
    expected = require_founded(unpacked("80fc69b", "demo", tmp_path / "writable"))
    assert require_founded(home) == require_founded(home) == expected
    assert caplog.text.count("is read-only and has an earlier layout") == 1
    assert contents(home) == before


def test_a_raw_copy_of_the_chain_is_read(tmp_path, make_read_only):
    unpack(tmp_path)
    home = tmp_path / "west"
    before = contents(home)
    make_read_only(home)
    with chain_of(home, None, or_copy=True) as url:
        state = connect(url, require_founded(home)).state()
    assert state.round - 1 == answers()["verify"]["rounds"][-1]["number"]
    assert contents(home) == before
