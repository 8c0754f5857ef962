"""No command destroys a file: not a stranger's, not on a full disk, and not when it is killed."""

import ast
import errno
import os
import shutil
import signal
import subprocess
import sys
from dataclasses import replace
from pathlib import Path

import pytest
from released.stored_clinics import HORIZON_OF_326CF49C, MIDWAY, unpack
from support.harness.node_processes import called

import ledgerfed
from ledgerfed import files
from ledgerfed.audit.bundle import open_archive
from ledgerfed.audit.older_bundle import require_nothing_lost
from ledgerfed.errors import ConfigurationError
from ledgerfed.outputs import write_output
from ledgerfed.protocol.replay.events import Certified

pytestmark = pytest.mark.integration
TABLE = Path(__file__).parents[2] / "docs" / "tutorial" / "north.csv"
SECRET = {"LEDGERFED_BACKUP_PASSPHRASE": "the passphrase of a test"}
EXPORT = "audit export --dir south --study visits -o"
WRITERS = {
    "out.csv": f"simulate {TABLE} -o out.csv",
    "out.png": f"simulate {TABLE} --plot out.png",
    "forecasts.csv": "forecast --dir south --study visits -o forecasts.csv",
    "report.html": "audit report --dir south --study visits -o report.html",
    "events.csv": "audit report --dir south --study visits -o events.csv",
    "verified.html": "audit verify visits.zip --report verified.html",
    "lineage.prov.json": "audit verify visits.zip --report lineage.prov.json",
    "model.json": "models --dir south --study stroke --export model.json",
    "risks.csv": "predict --dir south --study stroke -o risks.csv",
    "weights.safetensors": "models --dir south --study regression --export weights.safetensors",
    "out.zip": f"{EXPORT} out.zip",
    "out.backup": "backup out.backup --dir south",
}
"""By output, a command line that writes it."""
QUICK = ("report.html", "out.zip", "out.backup")
EACH_WRITER = [name if name in QUICK else pytest.param(name, marks=pytest.mark.slow) for name in WRITERS]
KILLED_BEFORE_RENAMING = """
import os, signal, sys
from pathlib import Path
from ledgerfed.cli.app import run

def killing(rename):
    def renamed(draft, target):
        if Path(target).name == sys.argv[1]:
            os.kill(os.getpid(), signal.SIGKILL)
        return rename(draft, target)
    return renamed

Path.replace, Path.rename = killing(Path.replace), killing(Path.rename)
run(sys.argv[2:])
"""


@pytest.fixture(scope="module")
def clinics(tmp_path_factory):
    """Stopped nodes with studies of each task, a bundle of one, and another member's backup."""
    folder = tmp_path_factory.mktemp("clinics")
    unpack(folder, MIDWAY)
    with pytest.MonkeyPatch.context() as patch:
        patch.chdir(folder)
        for line in (f"{EXPORT} visits.zip", "audit export --dir south --study cox -o cox.zip"):
            assert called(*line.split()).code == 0
        assert called("backup", "of-east.backup", "--dir", "east", **SECRET).code == 0
    return folder


@pytest.fixture
def here(clinics, monkeypatch):
    monkeypatch.chdir(clinics)
    for name in WRITERS:
        Path(name).unlink(missing_ok=True)
    return clinics


def write(name):
    return called(*WRITERS[name].split(), **SECRET)


def hidden():
    return sorted(path.name for path in Path().glob(".*") if path.name != ".gitignore")


def killed(at, *words):
    command = [sys.executable, "-c", KILLED_BEFORE_RENAMING, at, *words]
    ended = subprocess.run(command, env=os.environ | SECRET, capture_output=True, text=True, check=False)
    assert ended.returncode == -signal.SIGKILL, ended.stderr


@pytest.mark.parametrize("name", EACH_WRITER)
def test_no_output_replaces_a_key_a_backup_or_a_bundle_of_others(here, name):
    for stranger in ("east/key.json", "of-east.backup", "cox.zip"):
        shutil.copy(stranger, name)
        ended = write(name)
        assert (ended.code, ended.err.splitlines()[-1].count(name)) == (2, 1), ended.err
        assert Path(name).read_bytes() == Path(stranger).read_bytes()


@pytest.mark.parametrize("name", EACH_WRITER)
def test_a_full_disk_leaves_the_older_output(here, monkeypatch, name):
    assert write(name).code == 0
    older, sync_file = Path(name).read_bytes(), files.sync_file

    def refuse(file):
        if Path(str(file.name)).name.startswith(f".{name}."):
            raise OSError(errno.ENOSPC, "No space left on device")
        sync_file(file)

    monkeypatch.setattr(files, "sync_file", refuse)
    ended = write(name)
    assert ended.code != 0
    assert "the disk is full" in ended.err
    assert (Path(name).read_bytes(), hidden()) == (older, [])


@pytest.mark.slow
@pytest.mark.parametrize("name", WRITERS)
def test_a_killed_command_leaves_the_older_output_and_the_next_run_clears_up(here, name):
    assert write(name).code == 0
    older = Path(name).read_bytes()
    killed(name, *WRITERS[name].split())
    assert Path(name).read_bytes() == older
    assert hidden()
    assert write(name).code == 0
    assert not hidden()


@pytest.mark.slow
@pytest.mark.ci
def test_what_a_killed_restore_leaves_is_hidden_from_git_and_goes_with_the_next(
    clinics, tmp_path, monkeypatch
):
    monkeypatch.chdir(tmp_path)
    subprocess.run(["git", "init", "--quiet"], check=True)
    words = "restore", str(clinics / "of-east.backup"), "--dir", "east"
    killed("east", *words)
    assert list(tmp_path.glob(".*/home/key.json"))
    assert not subprocess.check_output(["git", "status", "--porcelain"])
    assert called(*words, **SECRET).code == 0
    assert list(tmp_path.rglob("key.json")) == [tmp_path / "east" / "key.json"]


@pytest.mark.parametrize("name", ["east/founded.json", "east/studies/visits/joined.json"])
def test_no_output_replaces_a_file_of_another_node(here, name):
    before = Path(name).read_bytes()
    ended = called("forecast", "--dir", "south", "--study", "visits", "-o", name)
    assert (ended.code, "is a node's file" in ended.err, Path(name).read_bytes()) == (2, True, before)
    for _ in range(2):  # people may keep their own files there
        write_output(Path("east/forecasts.json"), b"[]")


def test_a_bundle_replaces_only_an_empty_file_or_one_whose_rounds_it_has(here):
    Path("out.zip").write_text("somebody's notes")
    assert "out.zip exists, and is no audit bundle" in write("out.zip").err
    Path("out.zip").write_text("")
    assert (write("out.zip").code, write("out.zip").code) == (0, 0)

    history = open_archive(Path("out.zip")).history()
    first = next(at for at, event in enumerate(history.events) if isinstance(event, Certified))
    with pytest.raises(ConfigurationError, match="has round 1, which the new bundle would lack"):
        require_nothing_lost(Path("out.zip"), replace(history, events=history.events[:first]))


def test_the_copy_of_a_final_bundle_replaces_no_other_studys(clinics, tmp_path):
    unpack(tmp_path, HORIZON_OF_326CF49C)
    (final,) = (tmp_path / "south").glob("studies/*/final-bundle.zip")
    output = shutil.copy(clinics / "cox.zip", tmp_path / "final.zip")
    ended = called("study", "close", final.parent.name, "--dir", str(tmp_path / "south"), "-o", str(output))
    assert "is the bundle of another study" in ended.err
    assert Path(output).read_bytes() == (clinics / "cox.zip").read_bytes()


def test_an_output_keeps_the_mode_of_its_file_and_a_link_stays_one(tmp_path):
    shared, link = tmp_path / "shared.csv", tmp_path / "link.csv"
    write_output(shared, b"first")
    assert shared.stat().st_mode & 0o777 == 0o600
    shared.chmod(0o640)
    link.symlink_to(shared)
    write_output(link, b"second")
    assert (shared.read_bytes(), shared.stat().st_mode & 0o777, link.is_symlink()) == (b"second", 0o640, True)


def test_no_command_writes_a_file_by_itself():
    package = Path(ledgerfed.__file__).parent
    in_place = []
    for path in (*package.glob("cli/**/*.py"), *package.glob("report/**/*.py"), *package.glob("audit/*.py")):
        calls = (node.func for node in ast.walk(ast.parse(path.read_bytes())) if isinstance(node, ast.Call))
        writes = any(getattr(called, "attr", "") in ("write_bytes", "write_text") for called in calls)
        if writes and "demos" not in path.parts and path.name != "help_layout.py":  # those write no output
            in_place.append(path.name)
    assert not in_place, "use ledgerfed.outputs"


@pytest.mark.parametrize("command", ["up --file deep", "restore deep.zip"])
def test_deeply_nested_settings_are_refused_in_one_line(tmp_path, monkeypatch, command):
    monkeypatch.chdir(tmp_path)
    Path("deep").write_text("members = " + 100_000 * "[")
    Path("inside").mkdir()
    Path("inside/backup.json").write_text(1_000_000 * "[")
    shutil.make_archive("deep", "zip", "inside")
    ended = called(*command.split())
    assert (ended.code, ended.err.count("\n")) == (2, 1)
    assert "nested too deeply" in ended.err or "is no backup" in ended.err
