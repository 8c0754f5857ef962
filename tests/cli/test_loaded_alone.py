"""A command loads only what it needs, and a workspace's results need no chain until a file changes."""

import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from support.harness.node_processes import called
from support.statistics.method_studies import cohort, study_of
from typer.main import get_command

from ledgerfed.cli import app as command_line
from ledgerfed.errors import VerificationError
from ledgerfed.node.runtime.storage.last_audit import RECORD, last_audit
from ledgerfed.node.runtime.storage.task_files import _WITH_INPUTS
from ledgerfed.node.runtime.task import task_named
from ledgerfed.protocol.task import BUILT_IN


def loaded(unwanted, *words):
    """Return those of the modules that a command loads in a new process."""
    program = f"from ledgerfed.cli.app import run; import sys; run({[*words]!r}); "
    program += f"print('loaded', *(name for name in {unwanted!r} if name in sys.modules))"
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True)
    return done.stdout.splitlines()[-1].split()[1:]


@pytest.mark.parametrize("name", command_line._MODULES)
def test_a_command_that_is_loaded_alone_has_the_options_that_it_has_in_the_whole_program(name):
    def options(program):
        command = get_command(program).commands[name]
        return command.help, [(one.opts, one.default, one.required) for one in command.params]

    assert options(command_line._narrowed([name])) == options(command_line.app)


def test_the_tasks_that_are_asked_for_inputs_name_those_of_all(monkeypatch):
    monkeypatch.setenv("LEDGERFED_MODEL", "own.py")
    inputs = [
        {path for name in names for path in task_named(name).inputs()} for names in (_WITH_INPUTS, BUILT_IN)
    ]
    assert Path("own.py") in inputs[0] == inputs[1]


@pytest.mark.integration
def test_a_missing_table_is_told_before_numpy_is_loaded():
    assert loaded(("numpy", "narwhals"), "simulate", "absent.csv") == []


@pytest.fixture(scope="module")
def demo(tmp_path_factory):
    directory = tmp_path_factory.mktemp("demo") / "w"
    assert called("demo", "--dir", str(directory)).code == 0
    return directory


@pytest.mark.slow
@pytest.mark.ci
def test_the_status_loads_no_database_and_no_network(demo):
    assert loaded(("sqlalchemy", "numpy", "zenoh", "web3"), "status", "--dir", str(demo)) == []


@pytest.mark.slow
@pytest.mark.ci
@pytest.mark.parametrize("workspace", [".", "risk", "statistics/cox"])
def test_results_need_no_chain_and_are_those_of_a_new_audit(demo, tmp_path, workspace):
    words = "results", "--dir", str(shutil.copytree(demo, tmp_path / "copy") / workspace), "--json"
    assert loaded(("chain_devnet", "web3"), *words) == []
    remembered = called(*words).document
    (tmp_path / "copy" / workspace / RECORD).unlink()
    assert called(*words).document == remembered


@pytest.mark.slow
@pytest.mark.ci
def test_a_change_of_any_audited_file_is_noticed(demo, tmp_path):
    workspace = shutil.copytree(demo, tmp_path / "copy")
    audited = last_audit(workspace)
    files = [
        workspace / "founded.json",
        *(workspace / "devnet").iterdir(),
        *(workspace / "blobs").rglob("0*"),
    ]
    for path in filter(Path.is_file, files):
        whole = path.read_bytes()
        path.write_bytes(whole[: len(whole) // 2] + b"0" + whole[len(whole) // 2 :])
        assert last_audit(workspace) is None, path
        path.write_bytes(whole)
    assert last_audit(workspace) == audited

    (model,) = (workspace / "blobs").rglob(audited.manifests[0].model.hex())
    model.write_bytes(model.read_bytes()[:-1])
    ended = called("results", "--dir", str(workspace))
    assert (ended.code, audited.manifests[0].model.hex() in ended.err) == (4, True)


@pytest.mark.ci
@pytest.mark.slow
def test_results_refuse_the_federation_file_of_another_workspace(tmp_path):
    for arm in ("control", "treated"):
        study_of(cohort(4, 10), workspace=tmp_path / arm).describe(["age"], subset=f"arm == '{arm}'")
    workspace = tmp_path / "control/describe"
    assert "arm == 'control'" in called("results", "--dir", str(workspace)).out

    shutil.copy(tmp_path / "treated/describe/founded.json", workspace)
    for flags in ((), ("--release",)):
        refused = called("results", "--dir", str(workspace), *flags)
        assert (refused.code, refused.out) == (VerificationError.exit_code, "")
        assert "put back the file that belongs to this directory" in refused.err
