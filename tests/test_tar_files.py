"""Tests and benchmarks extract tar archives safely, also with a Python that lacks the filters of PEP 706."""

import io
import re
import stat
import tarfile
from pathlib import Path

import pytest
from support.harness.tar_files import extract, without_owner, without_owner_and_time

ROOT = Path(__file__).parents[1]
FOLDERS = ("api", "benchmarks", "chain_devnet", "examples", "experiments", "ledgerfed", "scripts", "tests")


def entry(name, **attributes):
    made = tarfile.TarInfo(name)
    for key, value in attributes.items():
        setattr(made, key, value)
    return made


def archive_of(*entries):
    data = io.BytesIO()
    with tarfile.open(fileobj=data, mode="w") as archive:
        for member in entries:
            archive.addfile(member, io.BytesIO(b"x" * member.size))
    return tarfile.open(fileobj=io.BytesIO(data.getvalue()))


def test_files_and_directories_keep_their_times_and_their_harmless_modes(tmp_path):
    home = entry("home", type=tarfile.DIRTYPE, mode=0o700, mtime=1000)
    key = entry("home/key", size=3, mode=0o600, mtime=2000)
    program = entry("bin/program", mode=0o4777, mtime=3000)
    extract(archive_of(home, key, program), tmp_path)
    statuses = [(tmp_path / member.name).stat() for member in (home, key, program)]
    assert [stat.S_IMODE(status.st_mode) for status in statuses] == [0o700, 0o600, 0o755]
    assert [status.st_mtime for status in statuses] == [1000, 2000, 3000]
    assert (tmp_path / "home" / "key").read_bytes() == b"xxx"


@pytest.mark.parametrize("name", ["../outside", "{folder}/outside", "link/outside"])
def test_nothing_is_written_outside_the_place(tmp_path, name):
    (place := tmp_path / "place").mkdir()
    (place / "link").symlink_to(tmp_path)
    with pytest.raises(tarfile.TarError, match="would lie outside"):
        extract(archive_of(entry(name.format(folder=tmp_path))), place)
    assert list(tmp_path.iterdir()) == [place]


@pytest.mark.parametrize("kind", [tarfile.SYMTYPE, tarfile.LNKTYPE, tarfile.FIFOTYPE, tarfile.CHRTYPE])
def test_links_and_devices_are_refused(tmp_path, kind):
    with pytest.raises(tarfile.TarError, match="neither a file nor a directory"):
        extract(archive_of(entry("odd", type=kind, linkname="other")), tmp_path)
    assert list(tmp_path.iterdir()) == []


def test_a_packed_entry_names_no_owner():
    owned = entry("file", uid=7, gid=8, uname="user", gname="group", mtime=1000)
    for packed, time in ((without_owner(owned), 1000), (without_owner_and_time(owned), 0)):
        assert (packed.uid, packed.gid, packed.uname, packed.gname, packed.mtime) == (0, 0, "", "", time)


def test_no_other_file_extracts_a_tar_archive_or_needs_pep_706():
    calls = re.compile(r"\.extract(all)?\(|deep=False|\b(data|tar)_filter\b")
    paths = (path for folder in FOLDERS for path in (ROOT / folder).rglob("*.py"))
    texts = {path: path.read_text("utf-8") for path in paths if "node_modules" not in path.parts}
    users = [path for path, text in texts.items() if re.search("(?m)^ *(import|from) tarfile", text)]
    assert [path.name for path in users if calls.search(texts[path])] == ["test_tar_files.py"]
