"""After the deployment guide's steps in a clone, no key or table reaches a commit, the archive or the site.

A shell function plays the part of Docker Compose: it runs a command in the folder that compose.yaml mounts.
"""

from __future__ import annotations

import json
import re
import secrets
import shutil
import subprocess
import sys
import tarfile
import venv
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

import pytest
from support.harness.command_line import run_in_shell, text_of

ROOT = Path(__file__).parents[2]
PAGE = ROOT / "docs/operate/deploy.md"
GUIDE = PAGE.read_text("utf-8")
DOCKER = """
mounted() {{ (. ./.env; cd "{volume}"; "$@"); }}
docker() {{ if [ $2 = run ]; then shift 4; mounted ledgerfed "$@"; fi; }}
"""
EARLIER_STEPS = """
mkdir -p state && cd state
echo "{row}" > patients.csv
ledgerfed key show
"""
"""What release 0.4.0 led to, in a clone whose owner has not moved `state` yet."""


@dataclass(frozen=True)
class Clone:
    """A clone after the steps, the folder that the container gets, and texts that must stay private."""

    root: Path
    state: Path
    secrets: tuple[bytes, ...]

    def leaks(self, files: Iterable[tuple[str, bytes]]) -> list[str]:
        contents = dict(files)
        assert any("deployment" in name for name in contents), "the guide itself is there"
        return [name for name, data in contents.items() if any(secret in data for secret in self.secrets)]


def _run(*command: str | Path, cwd: Path) -> str:
    done = subprocess.run(command, cwd=cwd, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr[-4000:]
    return done.stdout


def _in_deployment(script: str, root: Path) -> str:
    """Run steps in the clone's docs/deployment, as a user whose home lies beside the clone."""
    (volume,) = re.findall(r"- (.*):/var/lib/ledgerfed", (root / "docs/deployment/compose.yaml").read_text())
    start = f"HOME={root.parent}\numask 022\ncd {root}/docs/deployment\n{DOCKER.format(volume=volume)}"
    ended = run_in_shell(start + script, root.parent)
    assert ended.code == 0, ended.err
    return ended.out


def _container_steps() -> list[str]:
    return re.findall(r"^```\n(.*?)^```$", text_of(PAGE, "In containers"), re.MULTILINE | re.DOTALL)


@pytest.fixture(scope="module")
def clone(tmp_path_factory: pytest.TempPathFactory) -> Clone:
    root = tmp_path_factory.mktemp("home") / "ledgerfed-main"
    for name in _run("git", "ls-files", "-z", cwd=ROOT).split("\0"):
        if (ROOT / name).is_file():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / name, root / name)
    _run("git", "init", "--quiet", cwd=root)
    row, proxy_password = f"{secrets.token_hex(8)},61,control,no", secrets.token_hex(8)
    further = f"""
echo https_proxy=http://north:{proxy_password}@proxy.example >> .env
mounted sh -c 'echo {row} > patients.csv'
mounted ledgerfed invite south
(cd ../.. && ledgerfed chain key 192.0.2.7)
({EARLIER_STEPS.format(row=row)})
mounted pwd
"""
    state = Path(_in_deployment(_container_steps()[0] + further, root).splitlines()[-1])
    texts = [row, proxy_password, (root / "besu/validator.key").read_text()]
    for folder in (state, root, root / "docs/deployment/state"):
        texts.append((folder / "ledgerfed-node/key.password").read_text().strip())
        texts.append(json.loads((folder / "ledgerfed-node/key.json").read_text())["crypto"]["ciphertext"])
    return Clone(root, state, tuple(text.encode() for text in texts))


@pytest.mark.slow
def test_the_containers_state_is_its_owners_and_lies_outside_the_clone(clone: Clone) -> None:
    assert not clone.state.is_relative_to(clone.root)
    assert clone.state.stat().st_mode & 0o777 == 0o700
    assert (clone.root / "docs/deployment/.env").stat().st_mode & 0o777 == 0o600


@pytest.mark.slow
def test_git_would_stage_no_key_and_no_table(clone: Clone) -> None:
    listed = _run("git", "ls-files", "-z", "--others", "--exclude-per-directory=.gitignore", cwd=clone.root)
    assert clone.leaks((name, (clone.root / name).read_bytes()) for name in listed.split("\0") if name) == []


@pytest.mark.slow
def test_the_source_archive_has_no_key_and_no_table(clone: Clone, tmp_path: Path) -> None:
    _run(sys.executable, "-m", "hatchling", "build", "-t", "sdist", "-d", tmp_path, cwd=clone.root)
    (built,) = tmp_path.glob("*.tar.gz")
    with tarfile.open(built) as archive:
        files = ((entry.name, file.read()) for entry in archive if (file := archive.extractfile(entry)))
        assert clone.leaks(files) == []


@pytest.mark.slow
def test_the_manuals_site_has_no_key_and_no_table(clone: Clone, tmp_path: Path) -> None:
    """The steps of `make docs`, which installs MkDocs into an environment of its own."""
    venv.create(tmp_path / "env", with_pip=True)
    python, site = tmp_path / "env/bin/python", tmp_path / "site"
    _run(python, "-m", "pip", "install", "--no-deps", "-r", "requirements/docs.txt", cwd=clone.root)
    (clone.root / "build").mkdir(exist_ok=True)
    declared = _run(sys.executable, "scripts/docs_site/declared_help.py", cwd=clone.root)
    (clone.root / "build/declared-help.json").write_text(declared)
    _run(python, "-m", "mkdocs", "build", "--site-dir", site, cwd=clone.root)
    assert clone.leaks((str(path), path.read_bytes()) for path in site.rglob("*") if path.is_file()) == []


@pytest.mark.slow
def test_the_upgrade_step_moves_the_key_and_the_table_out_of_the_clone(tmp_path: Path) -> None:
    root = tmp_path / "clone"
    shutil.copytree(
        ROOT / "docs/deployment", root / "docs/deployment", ignore=shutil.ignore_patterns("state", ".env")
    )
    before = _in_deployment(EARLIER_STEPS.format(row="61,control,no"), root)
    after = _in_deployment(
        _container_steps()[1] + "mounted test -f patients.csv\nmounted ledgerfed key show", root
    )
    assert after == before
    assert not (root / "docs/deployment/state").exists()


def test_the_guide_closes_the_services_home_and_fetches_nothing_without_a_lock() -> None:
    assert re.search(r"^sudo useradd .*\nsudo chmod 700 /var/lib/ledgerfed$", GUIDE, re.MULTILINE)
    installs = re.findall(r"^sudo \S+pip install .*", GUIDE, re.MULTILINE)
    assert installs
    assert all("--require-hashes" in line or "--no-build-isolation" in line for line in installs)
    assert GUIDE.count("-r requirements/build.txt") == GUIDE.count("--no-build-isolation")
