"""A client in a worker process: it is found, served, stopped and started again."""

from __future__ import annotations

import os
import re
import sys
import venv
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import numpy as np
import psutil
import pytest
from support.harness.processes import started
from support.harness.waiting import until

from ledgerfed.errors import FitError
from ledgerfed.tasks.network.clients.clients import ClientLearner, found
from ledgerfed.tasks.network.clients.worker import WorkerClient

pytestmark = pytest.mark.integration

SOURCE = """
import os, sys
import numpy as np
print("loading")

class Client:
    parameter_names = ["weight", "count", "mask", "none"]
    def __init__(self, step=1):
        self.step = step
    def get_parameters(self, config):
        return [np.arange(6.0).reshape(3, 2).T, np.array(7), np.array([True]), np.zeros((0, 2), ">f4")]
    def fit(self, parameters, config):
        exec(config.get("run", ""))
        parameters[0] += self.step
        return parameters, 4, {}
    def evaluate(self, parameters, config):
        return eval(config.get("loss", "0")), 2, {"pid": os.getpid()}

ready = Client()
def client_fn(context):
    return Client(context.node_config["partition-id"] + context.run_config["lr"])
def old_client_fn(cid):
    return Client(int(cid + "0"))
def nothing():
    pass
"""
HOLDS_THE_GIL = "import ctypes; open('busy', 'w').close(); ctypes.PyDLL(None).sleep(1000)"


@pytest.fixture
def folder(tmp_path):
    (tmp_path / "client.py").write_text(SOURCE)
    return tmp_path


def worker(folder, spec="client.py:Client", **more):
    return WorkerClient(spec, cwd=folder, log=folder / "client.log", **more)


def fit(client, **config):
    return client.fit([np.zeros(2)], config)[0][0].tolist()


def pid_of(client):
    return int(client.evaluate([], {})[2]["pid"])


def has_ended(pid):
    try:
        return psutil.Process(pid).status() == psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return True


def test_arrays_and_names_cross_the_pipes_and_prints_and_secrets_do_not(folder, monkeypatch):
    monkeypatch.setenv("LEDGERFED_BACKUP_PASSPHRASE", "secret")
    monkeypatch.setenv("MEMBERS_OWN", "1")
    config = {
        "run": "print('epoch 1'); os.write(1, b'from C'); assert sys.stdin.read() == ''",
        "loss": "int(os.environ['MEMBERS_OWN']) + sum('LEDGERFED' in name for name in os.environ)",
    }
    with worker(folder, options={"step": 2}) as client:
        basis, _ = found(client)
        learner = ClientLearner(client, basis, config)
        assert client.get_parameters({})[0].tolist() == [[0, 2, 4], [1, 3, 5]]
        assert learner.train(np.zeros(8, np.float32), 1).vector.tolist() == [2] * 6 + [0, 0]
        assert learner.evaluate(np.zeros(8, np.float32), 1).loss == 1
        with ThreadPoolExecutor(2) as pool:  # each is larger than a pipe
            sums = pool.map(lambda n: client.fit([np.full(50_000, n)], {})[0][0].mean(), range(6))
            assert list(sums) == [2, 3, 4, 5, 6, 7]
        pid = pid_of(client)
    assert [(t.name, t.shape, t.dtype) for t in basis.tensors] == [
        ("weight", (2, 3), "float64"),
        ("count", (), "int64"),
        ("mask", (1,), "bool"),
        ("none", (0, 2), "float32"),
    ]
    assert (folder / "client.log").read_text() == "loading\nepoch 1\nfrom C"
    assert has_ended(pid)


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    ("spec", "options", "step"),
    [
        ("client:ready", {}, 1),
        ("client.py:client_fn", {"partition-id": 3, "run_config": {"lr": 0.5}}, 3.5),
        ("client.py:old_client_fn", {"cid": 3}, 30),
        ("app/client_app.py:Client", {}, 1),
    ],
)
def test_a_client_is_found_as_flower_projects_have_it(folder, spec, options, step):
    (folder / "app").mkdir()
    for name, text in {"__init__": "", "task": SOURCE, "client_app": "from .task import Client"}.items():
        (folder / "app" / f"{name}.py").write_text(text)
    with worker(folder, spec, options=options) as client:
        assert fit(client) == [step, step]


def test_an_exception_keeps_the_worker_and_its_traceback_is_stored(folder):
    with worker(folder) as client:
        pid = pid_of(client)
        with pytest.raises(FitError, match=r"ZeroDivisionError.*client.py, line 13.*is in .*client.log"):
            fit(client, run="1 / 0")
        with pytest.raises(FitError, match=r"called sys.exit\(1\)"):
            fit(client, run="sys.exit(1)")
        assert pid_of(client) == pid
    assert "Traceback" in (folder / "client.log").read_text()


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    ("code", "words"),
    [
        ("os._exit(5)", "with the exit code 5"),
        ("os.fork() or __import__('time').sleep(1000); os.kill(os.getpid(), 9)", "crashed with signal 9"),
    ],
)
def test_a_worker_that_crashes_is_started_again(folder, code, words):
    with worker(folder) as client:
        with pytest.raises(FitError, match=words):
            fit(client, run=code)
        assert fit(client) == [1, 1]


def test_what_a_crashed_client_started_ends_too(folder):
    code = "pid = os.fork() or __import__('time').sleep(1000); print(pid); os._exit(1)"
    with worker(folder) as client:
        with pytest.raises(FitError):
            fit(client, run=code)
        until(lambda: has_ended(int((folder / "client.log").read_text().split()[-1])))


@pytest.mark.slow
def test_a_client_that_hangs_is_killed_and_the_log_says_where(folder):
    with worker(folder, timeout=1) as client:
        pid = pid_of(client)
        with pytest.raises(FitError, match="fit took more than 1 s and was stopped"):
            fit(client, run="import time; time.sleep(1000)")
        assert has_ended(pid)
        assert fit(client) == [1, 1]
    assert re.search(r'client.py", line 13 in fit', (folder / "client.log").read_text())


def test_closing_ends_a_call_in_another_thread_for_good(folder):
    with ThreadPoolExecutor(1) as pool, worker(folder) as client:
        call = pool.submit(fit, client, run=HOLDS_THE_GIL)
        until((folder / "busy").exists, needs=[call])
        client.close()
        assert "stopped with its worker" in str(call.exception())
    with pytest.raises(FitError, match="has been stopped"):
        fit(client)


@pytest.mark.slow
def test_a_worker_dies_with_its_parent(folder):
    program = (
        "from ledgerfed.tasks.network.clients.worker import WorkerClient\n"
        f"WorkerClient('client.py:Client').fit([], {{'run': {HOLDS_THE_GIL!r}}})"
    )
    with started([sys.executable, "-c", program], cwd=folder) as parent:
        until((folder / "busy").exists, needs=[parent])
        (child,) = psutil.Process(parent.pid).children()
        parent.kill()
    until(lambda: has_ended(child.pid))


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    ("spec", "more", "words"),
    [
        ("client.py", {}, "names no client; write file.py:name"),
        ("other.py:Client", {}, "there is no file .*other.py"),
        ("client.py:client", {}, "has no 'client'; name one of its own: Client, ready, client_fn"),
        ("client.py:nothing", {}, "gives a NoneType, which has no method fit"),
        ("client.py:Client", {"options": {"steps": 1}}, r"takes \(step\) and the options are \(steps\)"),
        ("client.py:Client", {"python": Path("env/python")}, "there is no interpreter .*env/python"),
    ],
)
def test_a_client_that_cannot_be_loaded_is_one_line(folder, spec, more, words):
    with pytest.raises(FitError, match=words), worker(folder, spec, **more) as client:
        client.start()


@pytest.mark.slow
def test_a_corrected_file_is_loaded_by_the_next_call(folder):
    (folder / "client.py").write_text("import a_library_of_mine")
    with worker(folder) as client:
        with pytest.raises(FitError, match=r"No module named 'a_library_of_mine'.*name the interpreter"):
            fit(client)
        (folder / "client.py").write_text(SOURCE)
        assert fit(client) == [1, 1]


def link_numpy(environment):
    (packages,) = environment.glob("lib/*/site-packages")
    for part in Path(np.__file__).parents[1].glob("numpy*"):
        os.symlink(part, packages / part.name)


def test_another_interpreter_needs_numpy_and_nothing_else(folder, monkeypatch):
    monkeypatch.delenv("PYTHONPATH", raising=False)
    venv.create(folder / "env", symlinks=True)
    with worker(folder, python=Path("env/bin/python")) as client:
        with pytest.raises(FitError, match="has no numpy"):
            client.start()
        link_numpy(folder / "env")
        assert fit(client, run="import importlib.util as u; assert not u.find_spec('rfc8785')") == [1, 1]


CHILD_OF_A_LOADER = """
import multiprocessing
from concurrent.futures import ProcessPoolExecutor
from ledgerfed.errors import FitError

def row():
    return len(FitError.__name__)

class Client:
    def fit(self, parameters, config):
        with ProcessPoolExecutor(1, multiprocessing.get_context(config["start"])) as pool:
            return parameters, pool.submit(row).result(), {}
"""


@pytest.mark.slow
@pytest.mark.parametrize("start", ["spawn", "forkserver"])
def test_a_loaders_process_that_is_not_forked_finds_ledgerfed_under_another_interpreter(
    tmp_path, start, monkeypatch
):
    (tmp_path / "client.py").write_text(CHILD_OF_A_LOADER)
    venv.create(tmp_path / "env", symlinks=True)
    link_numpy(tmp_path / "env")
    monkeypatch.delenv("PYTHONPATH", raising=False)
    with worker(tmp_path, python=Path("env/bin/python")) as client:
        assert client.fit([], {"start": start})[1] == len("FitError")
