"""Git stages no key, whichever command has made it, and it still stages all of the user's own files."""

from __future__ import annotations

import os
import random
import subprocess
from pathlib import Path

import pytest
from support.forecast.daily_series import daily
from support.harness.node_processes import called

import ledgerfed as lf
from ledgerfed.cli.demos.workspace import discard
from ledgerfed.errors import ConfigurationError
from ledgerfed.files import require_spared
from ledgerfed.gitignore import hide_file_from_git, hide_from_git
from ledgerfed.node.runtime.storage.directory import held, make_private, own_signer
from ledgerfed.node.runtime.storage.inputs import node_inputs
from ledgerfed.node.runtime.task import task_named
from ledgerfed.protocol.task import BUILT_IN

pytestmark = pytest.mark.integration


def _git(*arguments: str) -> str:
    environment = {"PATH": os.environ["PATH"], "GIT_CONFIG_NOSYSTEM": "1"}  # no ignore file of this machine
    return subprocess.run(
        ["git", *arguments], env=environment, check=True, capture_output=True, text=True
    ).stdout


def _staged() -> set[str]:
    """Return what `git add --all` would take, apart from ignore files."""
    names = _git("ls-files", "-z", "--others", "--exclude-standard").split("\0")
    return {name for name in names if name and not name.endswith(".gitignore")}


@pytest.fixture(autouse=True)
def project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    _git("init", "--quiet")
    Path("analysis.py").touch()


@pytest.mark.parametrize(
    "command",
    [
        "key show",
        "key show --dir nodes/north",
        "key show --dir .",
        "chain key 192.0.2.7",
        "chain key 192.0.2.7 --output .",
    ],
)
@pytest.mark.slow_after_first
def test_a_command_that_makes_a_key_leaves_git_only_the_users_files(command: str) -> None:
    ended = called(*command.split())
    assert ended.code == 0, ended.err
    Path("later.py").touch()
    assert _staged() == {"analysis.py", "later.py"}


def test_a_backup_and_the_directory_restored_from_it_are_hidden() -> None:
    own_signer(Path("north"))
    assert called("backup", "north.zip", "--dir", "north", "--no-passphrase").code == 0
    assert called("restore", "north.zip", "--dir", "again").code == 0
    assert Path("again/key.json").exists()
    assert _staged() == {"analysis.py"}


@pytest.mark.parametrize(("home", "left"), [("ledgerfed-node", set()), ("north", {"north/notes.txt"})])
def test_an_earlier_releases_directory_is_hidden_at_its_next_start(home: str, left: set[str]) -> None:
    own_signer(Path(home))
    Path(home, ".gitignore").unlink()
    Path(home, "notes.txt").touch()
    assert f"{home}/key.password" in _staged()
    with held(Path(home)):
        assert _staged() == {"analysis.py", *left}


def test_in_a_users_folder_the_files_of_every_built_in_task_are_hidden() -> None:
    make_private(Path())
    for task in BUILT_IN:
        for path in task_named(task).files(Path()):
            path.touch()
    assert _staged() == {"analysis.py"}


def test_no_output_replaces_the_ignore_file() -> None:
    make_private(Path("north"))
    with pytest.raises(ConfigurationError, match="never written over"):
        require_spared(node_inputs(Path("north")), [Path("north/.gitignore")])


def test_in_any_folder_the_key_is_hidden_and_the_users_files_and_lines_stay() -> None:
    draw, expected = random.Random(0), {"analysis.py"}
    for number in range(60):
        folder = Path(f"folder {number}")
        folder.mkdir()
        own_lines = draw.choice([b"", b"", b"*.log", b"*.log\r\n", b"!key.json\n", b"# caf\xe9\n"])
        if own_lines:
            (folder / ".gitignore").write_bytes(own_lines)
        for name in draw.sample(["a.py", "key.json.md", "plan.toml"], draw.randrange(3)):
            (folder / name).touch()
            expected.add(f"{folder}/{name}")
        hide_from_git(folder, ["key.json"])
        (folder / "key.json").touch()
        written = (folder / ".gitignore").read_bytes()
        hide_from_git(folder, ["key.json"])
        assert (folder / ".gitignore").read_bytes() == written
        assert written.startswith(own_lines)
    assert _staged() == expected


def test_an_empty_folder_in_which_the_command_runs_is_the_users(monkeypatch: pytest.MonkeyPatch) -> None:
    Path("new").mkdir()
    monkeypatch.chdir("new")
    own_signer(Path())
    Path("later.py").touch()
    assert _staged() == {"later.py"}


def test_below_a_hidden_folder_only_another_repository_gets_an_ignore_file() -> None:
    """Release 0.4.0 would refuse to play a demonstration again if its inner workspaces had one."""
    make_private(Path("demo"))
    make_private(Path("demo/risk"))
    _git("init", "--quiet", "demo/other")
    make_private(Path("demo/other/node"))
    found = {str(path.parent) for path in Path().rglob(".gitignore")}
    assert found == {"demo", "demo/other/node"}


def test_outside_a_repository_a_single_file_gets_no_ignore_file(
    tmp_path_factory: pytest.TempPathFactory,
) -> None:
    folder = tmp_path_factory.mktemp("backups")
    hide_file_from_git(folder / "north.backup")
    assert not list(folder.iterdir())


def test_an_ignore_file_that_cannot_be_written_gives_one_warning(caplog: pytest.LogCaptureFixture) -> None:
    Path("north/.gitignore").mkdir(parents=True)
    assert own_signer(Path("north")).address == own_signer(Path("north")).address
    (warning,) = caplog.messages
    assert "north is not hidden from git" in warning


@pytest.mark.slow
def test_the_demonstration_hides_its_workspace_once_and_can_delete_it() -> None:
    ended = called("demo", "--rounds", "1")
    assert ended.code == 0, ended.err
    assert _staged() == {"analysis.py"}
    assert list(Path().rglob(".gitignore")) == [Path("ledgerfed-demo/.gitignore")]
    discard(Path("ledgerfed-demo"))
    assert not Path("ledgerfed-demo").exists()


@pytest.mark.slow
def test_a_simulations_workspace_is_hidden() -> None:
    lf.simulate(
        daily(120, ("north", "south", "east", "west")),
        h=7,
        family="ar",
        rounds=1,
        workspace="played",
        privacy="open",
    )
    assert Path("played/founded.json").exists()
    assert _staged() == {"analysis.py"}
