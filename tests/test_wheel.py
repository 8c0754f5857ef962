"""What a user installs is whole: all that the packages need at run time is in the wheel."""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import sys
import venv
import zipfile
from collections.abc import Iterator
from pathlib import Path

import pytest

pytestmark = pytest.mark.integration

ROOT = Path(__file__).parents[1]
DOCKERFILE = ROOT / "docs/deployment/Dockerfile"
USED = """
import sys
wheel, directory, *packages = sys.argv[1:]
sys.path[:] = [wheel, *sys.path, *packages]
from pathlib import Path
import ledgerfed, ledgerfed_api
assert ledgerfed.simulate
from ledgerfed.data.datasets.health import load_health_patients
from ledgerfed.data.datasets.industry import load_industry
from ledgerfed.data.datasets.transit import load_transit
from ledgerfed.ledger.artifact import round_ledger
for load in (load_health_patients, load_industry, load_transit, round_ledger):
    assert load()
from ledgerfed.tasks.forecast.families import load_family
from ledgerfed.store.workspace import open_store
assert load_family("arma").name == "arma"
with open_store(Path(directory)):
    print(len(ledgerfed_api.create_app(ledgerfed_api.Settings(workspace=directory)).openapi()["paths"]))
print(ledgerfed.__file__)
"""
"""A program that reads every file that the wheel carries beside the code."""


def run(*command: str | Path, cwd: Path) -> str:
    """Run a command without this environment's Python settings; return its stdout."""
    environment = {name: value for name, value in os.environ.items() if not name.startswith("PYTHON")}
    words = [str(word) for word in command]
    done = subprocess.run(words, cwd=cwd, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 0, f"{' '.join(words)}\n{done.stdout[-2000:]}\n{done.stderr[-4000:]}"
    return done.stdout


def build_context() -> Iterator[Path]:
    """Yield the files that the Dockerfile's ignore file lets in; it may have only these three forms."""
    first, *lines = DOCKERFILE.with_suffix(".dockerignore").read_text().split()
    admitted = [line[2:] for line in lines if re.fullmatch(r"!/[\w.]+", line)]
    barred = [line[3:] for line in lines if re.fullmatch(r"\*\*/[\w.]+", line)]
    assert [first, *lines] == ["*", *(f"!/{name}" for name in admitted), *(f"**/{name}" for name in barred)]
    for name in admitted:
        files = (
            path.relative_to(ROOT) for path in (ROOT / name, *(ROOT / name).rglob("*")) if path.is_file()
        )
        yield from (file for file in files if not {*barred} & {*file.parts})


def copy_as_the_dockerfile_does(workdir: Path) -> None:
    """Carry out the Dockerfile's COPY lines, with the defaults of its arguments."""
    text, context = DOCKERFILE.read_text(), list(build_context())
    for name, default in re.findall(r"^ARG (\w+)=(\S+)$", text, re.MULTILINE):
        text = text.replace(f"${{{name}}}", default)
    for line in re.findall(r"^COPY (.*)$", text, re.MULTILINE):
        *sources, folder = map(Path, line.split())
        for source in sources:
            files = [file for file in context if file.is_relative_to(source)]
            assert files, f"{source} is not in the context"
            for file in files:
                copy = workdir / folder / (file.name if file == source else file.relative_to(source))
                copy.parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(ROOT / file, copy)


@pytest.fixture(scope="module")
def wheel(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The wheel, built from only those files of this checkout that the container image gets."""
    target, source = tmp_path_factory.mktemp("wheel"), tmp_path_factory.mktemp("src")
    copy_as_the_dockerfile_does(source)
    run(sys.executable, "-m", "build", "--wheel", "--no-isolation", "--outdir", target, source, cwd=target)
    (built,) = target.glob("*.whl")
    return built


def test_the_wheel_carries_every_file_of_the_packages_the_contract_and_the_migrations(wheel: Path) -> None:
    names = set(zipfile.ZipFile(wheel).namelist())
    homes = {
        "ledgerfed": "ledgerfed",
        "chain_devnet": "chain_devnet",
        "api/ledgerfed_api": "ledgerfed_api",
        "contracts": "ledgerfed/ledger/contracts",
        "migrations": "ledgerfed/store/migrations",
    }
    for source, home in homes.items():
        files = [path for path in (ROOT / source).rglob("*") if path.is_file() and path.suffix != ".pyc"]
        assert files
        assert {f"{home}/{path.relative_to(ROOT / source).as_posix()}" for path in files} <= names


def test_the_image_has_a_fixed_base_and_keeps_its_state_in_a_volume_of_a_user_other_than_root() -> None:
    last = dict(re.findall(r"^([A-Z]+) (.*)$", DOCKERFILE.read_text(), re.MULTILINE))
    assert re.fullmatch(r"python:3\.\d+\.\d+-slim-[a-z]+(@sha256:\w{64})?", last["FROM"])
    assert (last["USER"], last["VOLUME"]) == ("1000:1000", last["WORKDIR"])
    assert "HEALTHCHECK" in last


def test_nothing_with_a_common_name_lands_in_site_packages(wheel: Path) -> None:
    top = {name.split("/")[0] for name in zipfile.ZipFile(wheel).namelist()}
    assert {name for name in top if not name.endswith(".dist-info")} == {
        "ledgerfed",
        "ledgerfed_api",
        "chain_devnet",
    }


@pytest.mark.slow
def test_the_unpacked_wheel_finds_its_data_contract_migrations_and_families(
    wheel: Path, tmp_path: Path
) -> None:
    """Beside the packages that the tests use, but without this checkout (`-S` leaves its path out)."""
    unpacked = tmp_path / "unpacked"
    zipfile.ZipFile(wheel).extractall(unpacked)
    packages = [path for path in sys.path if Path(path).name in ("site-packages", "dist-packages")]
    said = run(sys.executable, "-IS", "-c", USED, unpacked, tmp_path / "store", *packages, cwd=tmp_path)
    routes, found = said.splitlines()
    assert int(routes) > 0
    assert Path(found).is_relative_to(unpacked)


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_the_installed_wheel_runs_the_demonstration(wheel: Path, tmp_path: Path) -> None:
    venv.create(tmp_path / "env", with_pip=True)
    binaries = tmp_path / "env" / "bin"
    run(binaries / "python", "-m", "pip", "install", "--quiet", wheel, cwd=tmp_path)
    found = run(
        binaries / "python", "-c", "import ledgerfed; print(ledgerfed.__file__)", cwd=tmp_path
    ).strip()
    assert Path(found).is_relative_to(tmp_path)
    out = run(binaries / "ledgerfed", "demo", "--rounds", "1", "--json", cwd=tmp_path)
    assert json.loads(out.splitlines()[-1])["verified"] is True
