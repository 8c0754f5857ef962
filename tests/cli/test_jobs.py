"""The number of workers obeys the user, the container and the memory; and no worker outlives a command."""

import os
import signal
import subprocess
import sys
import threading
import time
import warnings
from multiprocessing import active_children, util

import numpy as np
import pandas as pd
import psutil
import pytest
from support.harness.command_line import MAIN
from support.harness.node_processes import called
from support.harness.processes import PATIENCE, has_ended, started
from support.harness.worker_calls import die_while_answering, exit_code_of_a_child

from ledgerfed.audit.decisions import CHUNK, replay_all
from ledgerfed.cli.jobs import MOST_WORKERS, jobs_for, pool
from ledgerfed.cli.simulations import risk
from ledgerfed.errors import LedgerFedError

GB = 1 << 30
V2 = {"proc/self/cgroup": "0::/pod/box\n"}
V1 = {"proc/self/cgroup": "5:memory:/docker/1\n4:cpu,cpuacct:/docker/1\n1:name=systemd:/\n"}
BOX, CPU, MEMORY = "sys/fs/cgroup/pod/box/", "sys/fs/cgroup/cpu,cpuacct/", "sys/fs/cgroup/memory/"
on_linux = pytest.mark.skipif(sys.platform != "linux", reason="workers are forked only on Linux")


@pytest.fixture
def many_cores(monkeypatch):
    monkeypatch.setattr(os, "sched_getaffinity", lambda _: range(100), raising=False)


@pytest.mark.usefixtures("many_cores")
@pytest.mark.parametrize(
    ("files", "expected"),
    [
        ({}, MOST_WORKERS),
        (V2 | {BOX + "cpu.max": "max 100000\n", BOX + "memory.max": "max\n"}, MOST_WORKERS),
        (V2 | {BOX + "cpu.max": "250000 100000\n"}, 3),
        (V2 | {BOX + "cpu.max": "10000 100000\n"}, 1),
        (V2 | {BOX + "cpu.max": "800000 100000\n", "sys/fs/cgroup/pod/cpu.max": "100000 50000\n"}, 2),
        ({"proc/self/cgroup": "0::/\n", "sys/fs/cgroup/cpu.max": "400000 100000\n"}, 4),
        (V2 | {BOX + "memory.max": f"{2 * GB}\n", BOX + "memory.stat": f"anon {GB}\nanon_thp {GB}\n"}, 4),
        (V2 | {BOX + "memory.max": f"{GB}\n", BOX + "memory.stat": f"anon {2 * GB}\n"}, 1),
        (V2 | {BOX + "cpu.max": "", BOX + "memory.max": "much"}, MOST_WORKERS),
        (V1 | {CPU + "cpu.cfs_quota_us": "-1\n", CPU + "cpu.cfs_period_us": "100000\n"}, MOST_WORKERS),
        (V1 | {CPU + "cpu.cfs_quota_us": "200000\n", CPU + "cpu.cfs_period_us": "100000\n"}, 2),
        (V1 | {MEMORY + "docker/1/memory.limit_in_bytes": "9223372036854771712\n"}, MOST_WORKERS),
        (V1 | {MEMORY + "memory.limit_in_bytes": f"{2 * GB}", MEMORY + "memory.stat": f"total_rss {GB}"}, 4),
        ({"proc/meminfo": "MemFree:  1 kB\nMemAvailable:   1048576 kB\n"}, 4),
        ({"proc/meminfo": "MemAvailable: 7000000 kB\n", "proc/self/status": "VmHWM:\t 2000000 kB\n"}, 3),
    ],
)
def test_the_tightest_limit_holds_unless_a_number_is_asked_for(tmp_path, files, expected):
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text, "utf-8")
    assert jobs_for(root=tmp_path) == expected
    assert jobs_for(2, root=tmp_path) == min(2, expected)
    assert jobs_for(0, root=tmp_path) == 1
    assert jobs_for(2, asked=7, root=tmp_path) == 7


def test_a_system_without_affinity_counts_its_cores(monkeypatch, tmp_path):
    monkeypatch.delattr(os, "sched_getaffinity", raising=False)
    monkeypatch.setattr(os, "cpu_count", lambda: 3)
    assert jobs_for(root=tmp_path) == 3


@pytest.fixture(scope="module")
def command(tmp_path_factory):
    rng, file = np.random.default_rng(0), tmp_path_factory.mktemp("jobs") / "patients.csv"
    table = pd.DataFrame(rng.normal(size=(240, 4)).round(2)).add_prefix("x")
    table.assign(died=rng.integers(0, 2, 240)).to_csv(file, index=False)
    return "simulate", str(file), "--task", "risk", "--target", "died", "--members", "3"


@pytest.mark.slow
def test_a_risk_simulation_prints_the_same_with_any_workers(command, monkeypatch):
    monkeypatch.setattr("ledgerfed.tasks.risk.simulation.splits.SPLITS", 3)
    pools, printed = [], []
    monkeypatch.setattr(risk, "pool", lambda jobs, forked: pools.append(jobs) or pool(jobs, forked=forked))
    for jobs, threads in (("1", 1), ("3", 1), ("2", 2)):  # beside another thread, workers are spawned
        monkeypatch.setattr(threading, "active_count", lambda threads=threads: threads)
        printed.append(called(*command, "--jobs", jobs, "--json").document)
    assert pools == [1, 3, 2]
    assert printed[0]["splits"] == 3
    assert printed[0] == printed[1] == printed[2]


def workers_of(process):
    deadline = time.monotonic() + PATIENCE
    while process.poll() is None and time.monotonic() < deadline:
        children = psutil.Process(process.pid).children()
        workers = [child for child in children if "resource_tracker" not in " ".join(child.cmdline())]
        if len(workers) == 2:
            return workers
        time.sleep(0.01)
    pytest.fail("no two workers have started")


@on_linux
@pytest.mark.slow
@pytest.mark.parametrize("start", ["", "import threading; threading.active_count = lambda: 2; "])
@pytest.mark.parametrize("ending", ["Ctrl-C", "killed worker", "killed command"])
def test_an_ended_simulation_says_one_line_and_leaves_no_process(command, start, ending):
    words = [sys.executable, "-c", start + MAIN, *command, "--jobs", "2"]
    with started(words, stderr=subprocess.PIPE, text=True, start_new_session=True) as process:
        workers = workers_of(process)
        if ending == "Ctrl-C":
            os.killpg(process.pid, signal.SIGINT)
        elif ending == "killed worker":
            workers[0].kill()
        else:
            time.sleep(0.2)  # by then a spawned worker has been sent what it is to do
            process.kill()
        _, said = process.communicate(timeout=PATIENCE)  # ends when no worker holds the pipe
    assert process.returncode != 0
    if ending != "killed command":
        (line,) = said.splitlines()
        died = "a worker has died, perhaps for lack of memory; use fewer workers (--jobs)"
        assert line == f"ledgerfed: {'interrupted' if ending == 'Ctrl-C' else died}"
    psutil.wait_procs(workers, timeout=1)
    assert all(map(has_ended, workers))


@pytest.mark.slow
def test_a_pool_is_left_while_its_workers_are_busy_and_its_pipe_is_full():
    with pool(2) as workers:
        pid = workers.submit(os.getpid).result()
        for _ in range(2):
            workers.submit(time.sleep, 10 * PATIENCE)
        workers.submit(len, bytes(1 << 22))
    assert not psutil.pid_exists(pid)


@pytest.mark.slow
def test_a_worker_that_dies_before_a_large_message_is_one_line():
    def work():
        with pool(2) as workers:
            workers.submit(time.sleep, 10 * PATIENCE)
            dying = workers.submit(os._exit, 1)
            workers.submit(len, bytes(1 << 22))
            dying.result()

    with pytest.raises(LedgerFedError, match="a worker has died"):
        work()


@on_linux
@pytest.mark.slow
def test_a_worker_that_dies_in_the_middle_of_its_answer_is_one_line():
    with pytest.raises(LedgerFedError, match="a worker has died"), pool(2, forked=True) as workers:
        workers.submit(die_while_answering).result(PATIENCE)


@pytest.mark.slow
def test_a_calls_error_is_raised_in_the_command_and_the_worker_goes_on():
    with pool(2) as workers:
        with pytest.raises(ValueError, match="invalid literal"):
            workers.submit(int, "x").result()
        assert [*workers.map(abs, range(-3, 0))] == [3, 2, 1]


@pytest.mark.slow
@pytest.mark.parametrize("forked", [False, pytest.param(True, marks=on_linux)])
def test_work_may_start_processes_of_its_own(forked):
    with pool(2, forked=forked) as workers:
        assert workers.submit(exit_code_of_a_child).result(PATIENCE) == 3


class Fatal:
    """Kills the worker that receives it."""

    def __reduce__(self):
        return signal.raise_signal, (signal.SIGKILL,)


@on_linux
@pytest.mark.slow
def test_an_audit_whose_worker_is_killed_gives_one_line_and_no_verdict():
    with pytest.raises(LedgerFedError, match=r"has died.*; free some, and run this again$") as raised:
        replay_all([Fatal()] * 2 * CHUNK, 2 * CHUNK, workers=2)
    assert raised.type is LedgerFedError
    assert not active_children()


FIRST_WORKERS_MASK = """
import signal
from ledgerfed.worker_pool import WorkerPool
with WorkerPool(1) as pool:
    print(signal.SIGINT in pool.submit(signal.pthread_sigmask, signal.SIG_BLOCK, []).result())
"""


@on_linux
@pytest.mark.slow
def test_ctrl_c_cannot_reach_a_programs_first_worker_while_it_loads():
    assert subprocess.check_output([sys.executable, "-c", FIRST_WORKERS_MASK], text=True) == "True\n"


@on_linux
@pytest.mark.slow
def test_ctrl_c_that_another_thread_receives_waits_until_a_worker_has_its_orders(monkeypatch, capfd):
    spawn, spawned, ended = util.spawnv_passfds, [], threading.Event()
    other = threading.Thread(target=ended.wait)  # as those of BLAS, it does not block the signal
    other.start()

    def spawn_and_interrupt(*arguments):
        spawned.append(psutil.Process(spawn(*arguments)))
        signal.pthread_kill(other.ident, signal.SIGINT)
        ended.set()
        other.join()
        return spawned[0].pid

    def work():
        with pool(2) as workers:
            monkeypatch.setattr(util, "spawnv_passfds", spawn_and_interrupt)
            workers.submit(abs, -1).result(PATIENCE)

    with pytest.raises(KeyboardInterrupt):
        work()
    assert not spawned[0].is_running()
    assert capfd.readouterr().err == ""


@pytest.mark.slow
def test_a_workers_warning_is_a_note(capfd):
    with pool(2) as workers:
        workers.submit(warnings.warn, "a value is masked").result(PATIENCE)
    assert capfd.readouterr().err == "note: a value is masked\n"
