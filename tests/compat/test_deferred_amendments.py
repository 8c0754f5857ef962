"""The command runs today's code without `compat/`, and anybody else's code still gets the released calls.

The process of pytest has its amendments, so each case starts a fresh one.
"""

import os
import re
import sys
from functools import cache
from importlib.machinery import PathFinder
from pathlib import Path

import pytest
from support.federations.tutorial_federation import MEMBERS, visits
from support.harness.command_line import FRESH_PROGRAM, MAIN
from support.harness.node_processes import Running
from support.harness.processes import finished
from support.harness.shared_fixtures import made_once

import ledgerfed
from ledgerfed.compat.moved_names import NAMES

pytestmark = pytest.mark.integration

ROOT = Path(ledgerfed.__file__).parents[1]
COMPAT = ROOT / "ledgerfed" / "compat"
PROFILE = f"""
import os, sys, threading

def note_call(frame, event, _):
    if event == "call" and frame.f_code.co_filename.startswith({str(COMPAT)!r}):
        with open(os.environ["CALLS"], "a") as calls:
            print(frame.f_code.co_filename, frame.f_code.co_qualname, file=calls)

sys.setprofile(note_call)
threading.setprofile(note_call)
"""
IMPORTS = f"""
import os, sys

def note_import(event, arguments):
    if event == "exec" and getattr(arguments[0], "co_filename", "").startswith({str(COMPAT)!r}):
        with open(os.environ["CALLS"], "a") as calls:
            print(arguments[0].co_filename, file=calls)

sys.addaudithook(note_import)
"""
"""Cheaper than PROFILE: no function of a module runs before its body has."""
OLD_CALLS = """
import numpy as np
from ledgerfed.data.series.standardise import Standardisation
from ledgerfed.transport.in_process import InProcessTransport

assert Standardisation(("y",), np.ones(1), np.ones(1)).apply("y", 3.0) == 2
InProcessTransport(lambda message, receiver: (0,))
"""
"""Calls of a release to today's modules; no moved path or released name announces them."""


def watching(folder: Path, watcher: str = IMPORTS) -> dict[str, str]:
    """Return variables with which each Python process lists in `folder/calls` what it runs of `compat/`."""
    (folder / "sitecustomize.py").write_text(watcher)
    (folder / "calls").write_text("")
    return {"PYTHONPATH": os.pathsep.join(map(str, (folder, ROOT, ROOT / "api"))), "CALLS": f"{folder}/calls"}


def succeed(folder: Path, *command: object, watcher: str = IMPORTS, **variables: str) -> tuple[str, str]:
    """Run a command; return its output, and what it and its child processes ran of `compat/`."""
    environment = os.environ | watching(folder, watcher) | variables
    done = finished([*map(str, command)], cwd=folder, env=environment)
    assert done.returncode == 0, done.stderr
    return done.stdout, (folder / "calls").read_text()


def python(folder: Path, program: str, *arguments: str) -> tuple[str, str]:
    (folder / "program.py").write_text(program)
    return succeed(folder, sys.executable, "program.py", *arguments)


@pytest.fixture
def demo(tmp_path_factory) -> Path:
    def make(folder: Path) -> None:
        succeed(folder, *FRESH_PROGRAM, "demo", "--task", "forecast", "--rounds", "2", "--dir", "demo")

    return made_once(tmp_path_factory, "demo-without-amendments", make)


def test_no_function_of_compat_runs_in_audit_verify(demo, tmp_path):
    (bundle,) = demo.glob("demo/bundles/*.zip")
    _, calls = succeed(tmp_path, *FRESH_PROGRAM, "audit", "verify", bundle, watcher=PROFILE)
    assert calls == ""


def test_a_released_flag_of_audit_verify_works_and_the_profile_shows_it(demo, tmp_path):
    (bundle,) = demo.glob("demo/bundles/*.zip")
    _, calls = succeed(tmp_path, *FRESH_PROGRAM, "audit", "verify", bundle, "--html=page", watcher=PROFILE)
    assert "audit_html.py audit_verify" in calls
    assert "<html" in (tmp_path / "page").read_text()


def test_the_demo_loads_nothing_of_compat(demo):
    assert (demo / "calls").read_text() == ""


@pytest.mark.slow
def test_nodes_go_from_founding_to_forecasts_without_compat(tmp_path):
    visits().to_csv(table := tmp_path / "visits.csv", index=False)
    words = "up", "--simulate", str(table), "--dir", str(tmp_path / "members"), "--json"
    with Running(*FRESH_PROGRAM, *words, **watching(tmp_path)) as nodes:
        for name in MEMBERS:
            nodes.expect(lambda line, name=name: line.get("event") == "forecast" and line["member"] == name)
        nodes.end()
    assert (tmp_path / "calls").read_text() == ""


WORKER = """
from concurrent.futures import ProcessPoolExecutor
from multiprocessing import get_context
import subprocess, sys
from ledgerfed import released

def defers():
    return released.deferring.is_set()

if __name__ == "__main__":
    if sys.argv[1] == "command":
        released.defer_amendments()
    from ledgerfed.tasks.forecast.families.family import family_names  # its package has released names

    with ProcessPoolExecutor(1, get_context("spawn"), released.initializer(family_names)) as pool:
        print(pool.submit(defers).result(), flush=True)
    if sys.argv[1] == "program":
        released.defer_amendments()  # too late
    print(released.deferring.is_set(), flush=True)
    child = "from ledgerfed import released; print(released.deferring.is_set())"
    subprocess.run([sys.executable, "-c", child], check=True)
"""


def test_a_pools_workers_defer_as_their_parent_does_and_no_other_child_process_does(tmp_path):
    assert python(tmp_path, WORKER, "command") == ("True\nTrue\nFalse\n", "")
    assert python(tmp_path, WORKER, "program")[0] == "False\nFalse\nFalse\n"


def install(folder: Path, group: str, source: str) -> None:
    """Register `old:Old` under the name "old", as pip would."""
    (folder / "old.py").write_text(source)
    (info := folder / "old-1.0.dist-info").mkdir()
    (info / "METADATA").write_text("Metadata-Version: 2.1\nName: old\nVersion: 1.0\n")
    (info / "entry_points.txt").write_text(f"[ledgerfed.{group}]\nold = old:Old\n")


FAMILY = f"""{OLD_CALLS}
from ledgerfed.tasks.forecast.families.ar import AR

class Old(AR):
    name = "old"
"""


@pytest.mark.parametrize("jobs", ["1", pytest.param("2", marks=pytest.mark.slow)])
def test_a_family_of_a_release_gets_its_calls_in_the_command_and_its_workers(tmp_path, jobs):
    install(tmp_path, "models", FAMILY)
    visits().to_csv(tmp_path / "visits.csv", index=False)
    succeed(
        tmp_path, *FRESH_PROGRAM, "simulate", "visits.csv", "--family", "old", "--jobs", jobs, "-o", "o.csv"
    )
    assert set(MEMBERS) <= set((tmp_path / "o.csv").read_text().replace("\n", ",").split(","))


CLIENT = f"""{OLD_CALLS}
class Old:
    def get_parameters(self, config):
        return [np.zeros(3, np.float32)]

    def fit(self, parameters, config):
        return [parameters[0] + 1], 10, {{}}

    def evaluate(self, parameters, config):
        return 1.0, 10, {{}}
"""


def test_a_client_of_a_release_gets_its_calls_in_the_commands_worker(tmp_path):
    (tmp_path / "old.py").write_text(CLIENT)
    succeed(tmp_path, *FRESH_PROGRAM, "init", "--task", "network", "--client", "old.py:Old")
    assert "old.py:Old" in (tmp_path / "federation.toml").read_text()


DEFERRING = """
from ledgerfed import released
released.defer_amendments()
from ledgerfed.data.series.standardise import Standardisation
import ledgerfed.node.rounds, ledgerfed.transport
earlier = Standardisation({"y": (1.0, 2.0)})
"""


@pytest.mark.parametrize(
    "loading",
    [
        "from ledgerfed.data.modalities.registry import load_encoder; load_encoder('old')",
        "from ledgerfed.membership.task import load_task; load_task('old')",
        "from ledgerfed.tasks.forecast.model.plugins import _read; _read('old.py')",
        "import ledgerfed.exchange",
        "from ledgerfed.transport import deliver",
        "from ledgerfed import Panel",
    ],
    ids=["encoder", "task", "own model", "moved module", "released name", "public name"],
)
def test_other_code_gets_the_amendments_also_for_earlier_objects(tmp_path, loading):
    if "load_task" in loading:
        install(tmp_path, "tasks", f"{OLD_CALLS}from ledgerfed.tasks.statistics.task import TASK as Old")
    else:
        encoder = "from ledgerfed.data.modalities.events import Events as Old"
        install(tmp_path, "encoders", f"{OLD_CALLS}{encoder}\nforecast = print")
    checks = "assert earlier.apply('y', 5.0) == 2\nfrom ledgerfed.node.rounds import NodeAgent, Reading"
    python(tmp_path, f"{DEFERRING}assert released.deferring.is_set()\n{loading}\n{OLD_CALLS}{checks}")


THREADS = f"""{DEFERRING}
from concurrent.futures import ThreadPoolExecutor
from importlib import import_module

def load_plugin():
    released.amend()
    exec({OLD_CALLS!r}, {{}})

with ThreadPoolExecutor(5) as pool:
    importing = pool.submit(import_module, "ledgerfed.node.rounds.agent")
    for work in (importing, *[pool.submit(load_plugin) for _ in range(4)]):
        work.result()
assert importing.result().NodeAgent.for_task
"""


def test_threads_load_plugins_while_another_imports(tmp_path):
    python(tmp_path, THREADS)


@pytest.mark.parametrize(
    "command",
    [
        "from ledgerfed.cli import main\ntry:\n    main()\nexcept SystemExit:\n    pass",
        "import ledgerfed.cli as cli, threading\nt = threading.Thread(target=cli.main); t.start(); t.join()",
        "from ledgerfed.cli.app import run\nrun()",
    ],
    ids=["caught", "thread", "run"],
)
def test_a_program_that_goes_on_after_a_command_has_the_released_calls(tmp_path, command):
    assert "protocol" in python(tmp_path, f"{command}\n{OLD_CALLS}", "version")[0]


def test_the_command_defers_under_python_m_too(tmp_path):
    (tmp_path / "command.py").write_text(MAIN)
    assert succeed(tmp_path, sys.executable, "-m", "command", "version")[1] == ""


SPELLINGS = """
from typer.main import get_command
from ledgerfed.cli import app

def spellings(command, words=()):
    yield words
    yield from ((*words, *parameter.opts) for parameter in command.params)
    for name, below in getattr(command, "commands", {}).items():
        yield from spellings(below, (*words, name))

today = set(spellings(get_command(app._whole_program(with_released=False))))
added = set(spellings(get_command(app.app))) - today
print([words for words in added if words[0] not in app._NEED_COMPAT])
"""


def test_the_command_knows_every_spelling_for_which_it_must_load_compat(tmp_path):
    assert python(tmp_path, SPELLINGS)[0] == "[('audit', 'verify', '--html')]\n"


IMPORT = re.compile(r"^ *from (ledgerfed\b[\w.]*) import (\([^)]*|[\w, ]+)", re.MULTILINE)


@cache
def is_todays(module: str) -> bool:
    folder = ROOT.joinpath(*module.split(".")[:-1])
    found = PathFinder.find_spec(module, [str(folder)])
    return found is not None and found.origin is not None


def test_todays_code_imports_no_moved_module_and_no_released_name():
    released = {
        f"ledgerfed.{module}.{name.partition('=')[0]}"
        for module, homes in NAMES.items()
        for name in " ".join(homes.values()).split()
    } | {f"ledgerfed.{name}" for name in dir(ledgerfed)}
    files = [file for top in ("ledgerfed", "api", "chain_devnet") for file in (ROOT / top).rglob("*.py")]
    found = [
        f"{file}: {module}.{name}"
        for file in files
        if COMPAT not in file.parents
        for module, names in IMPORT.findall(file.read_text("utf-8"))
        for name in re.findall(r"(?<!as )\b\w+", names)
        if not is_todays(module) or f"{module}.{name}" in released
    ]
    assert len(files) > 500
    assert found == []
