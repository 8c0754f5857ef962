"""Prints the table of docs/measurements/speed.md.

    make bench-interfaces ARGS="--jobs table-1 predict"

A figure is the CPU time of a whole process and its workers, with one BLAS thread and with the imports. That
of REST is what a new server takes for the requests, without its start.
"""

from __future__ import annotations

import argparse
import os
import resource
import shlex
import subprocess
import sys
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

import pandas as pd

import ledgerfed as lf
from benchmarks.interfaces import programs
from benchmarks.interfaces.member import Server, run_studies, serving
from benchmarks.interfaces.tables import daily_series, patients
from benchmarks.limits import head, say

TABLE, OWN_SERIES = "table.csv", "north/demand.csv"
SEED = 7
CASES_A_REQUEST = 1000


@dataclass(frozen=True, kw_only=True)
class Job:
    """Something that users do, with a `table` of a `size` and of ten times that.

    Attributes:
        python, peer: the functions of `programs` for ledgerfed and for the `tool` beside it.
        command: the words after `ledgerfed`.
        rest: makes the requests, and returns the server's seconds. A job with it is a member's.
    """

    title: str
    unit: str
    size: int
    table: Callable[[int], pd.DataFrame]
    python: Callable[[str], None]
    peer: Callable[[str], None] | None = None
    tool: str = ""
    command: str = ""
    rest: Callable[[Server, Path], float] | None = None
    file: str = TABLE


def ask_forecasts(server: Server, _folder: Path) -> float:
    return server.seconds(f"/studies/demand/v1/forecasts?horizon={programs.HORIZON}&level=80")


def ask_risks(server: Server, folder: Path) -> float:
    cases = pd.read_csv(folder / TABLE).drop(columns="patient_id").to_dict("records")
    batches = (cases[start : start + CASES_A_REQUEST] for start in range(0, len(cases), CASES_A_REQUEST))
    return sum(
        server.seconds("/studies/deaths/v1/risks", {"modalities": {"attributes": rows}}) for rows in batches
    )


def ask_results(server: Server, folder: Path) -> float:
    contract = lf.consortium(folder / "north" / "node").studies["trial"].status.contract
    return server.seconds(f"/studies/trial/v1/federations/{contract}/results")


_patients, _series = partial(patients, seed=SEED), partial(daily_series, seed=SEED)
JOBS = {
    "table-1": Job(
        title="simulate a Table 1 from a file of 25 columns",
        unit="patients",
        size=100_000,
        table=_patients,
        python=programs.table_one,
        peer=programs.table_one_by_pandas,
        tool="pandas",
    ),
    "regression": Job(
        title="simulate a logistic regression of 22 terms",
        unit="patients",
        size=20_000,
        table=_patients,
        python=programs.regression,
        peer=programs.regression_by_statsmodels,
        tool="statsmodels",
    ),
    "simulate-forecasts": Job(
        title="simulate daily forecasts",
        unit="series",
        size=20,
        table=_series,
        command=f"simulate {TABLE} --horizon {programs.HORIZON} --members 8 --level 80 -o forecasts.csv",
        python=programs.simulated_forecasts,
        peer=programs.forecasts_by_mstl,
        tool="MSTL",
    ),
    "simulate-risks": Job(
        title="simulate a risk model, and whether joining pays",
        unit="patients",
        size=2_000,
        table=_patients,
        command=f"simulate {TABLE} --task risk --target died --member-col site",
        python=programs.simulated_risks,
        peer=programs.risks_by_scikit_learn,
        tool="scikit-learn",
    ),
    "network": Job(
        title="simulate 10 rounds of a small network",
        unit="patients",
        size=20_000,
        table=_patients,
        python=programs.network,
        peer=programs.network_by_numpy,
        tool="NumPy",
    ),
    "linked": Job(
        title="simulate a linked study",
        unit="users",
        size=2_000,
        table=partial(patients, seed=SEED, sites=1),
        python=programs.linked,
    ),
    "forecast": Job(
        title="a member's daily forecasts",
        unit="series",
        size=20,
        table=_series,
        file=OWN_SERIES,
        command="forecast --dir north/node --study demand --level 80 -o forecasts.csv",
        python=programs.members_forecasts,
        rest=ask_forecasts,
        peer=programs.forecasts_by_mstl,
        tool="MSTL",
    ),
    "predict": Job(
        title="a member's risks of new patients",
        unit="patients",
        size=10_000,
        table=lambda count: _patients(count).drop(columns=["site", "died"]),
        command=f"predict {TABLE} --dir north/node --study deaths -o risks.csv",
        python=programs.members_risks,
        rest=ask_risks,
        peer=programs.predict_by_scikit_learn,
        tool="scikit-learn",
    ),
    "results": Job(
        title="a member's results of statistics",
        unit="",
        size=0,
        table=lambda _: pd.DataFrame(),
        command="results --dir north/node --study trial",
        python=programs.members_results,
        rest=ask_results,
    ),
}


def seconds_of(folder: Path, *words: str) -> float:
    """Return the CPU time of Python with these arguments."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    done = subprocess.run([sys.executable, *words], cwd=folder, capture_output=True, text=True, check=False)
    if done.returncode:
        raise RuntimeError(f"{shlex.join(words)} has failed:\n{done.stderr}")
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def run_program(folder: Path, function: Callable[[str], None], table: str) -> float:
    return seconds_of(folder, "-P", programs.__file__, function.__name__, table)


def measure(folder: Path, job: Job, size: int) -> tuple[str, ...]:
    """Return a job's row for one size."""
    job.table(size).to_csv(folder / job.file, index=False)
    peer = job.peer and run_program(folder, job.peer, job.file)
    command = seconds_of(folder, "-m", "ledgerfed", *job.command.split()) if job.command else None
    python, rest = run_program(folder, job.python, job.file), None
    if job.rest is not None:
        with serving(folder) as server:
            rest = job.rest(server, folder)

    def cell(seconds: float | None) -> str:
        return "" if seconds is None else f"{seconds:.1f} s" + (f" ({seconds / peer:.1f})" if peer else "")

    amount = f"{size:,} {job.unit}" if size else ""
    return (
        job.title,
        amount,
        f"{job.tool}: {peer:.1f} s" if peer else "",
        *map(cell, (command, python, rest)),
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--jobs", nargs="+", choices=JOBS, default=[*JOBS])
    parser.add_argument("--folder", type=Path, help="keeps the member's studies for the next run")
    arguments = parser.parse_args()
    os.environ.update(OMP_NUM_THREADS="1", OPENBLAS_NUM_THREADS="1", PYTHONDONTWRITEBYTECODE="")
    jobs = [JOBS[name] for name in arguments.jobs]
    with TemporaryDirectory() as scratch:
        folder = (arguments.folder or Path(scratch)).absolute()
        folder.mkdir(exist_ok=True)
        if any(job.rest for job in jobs) and not (folder / "model").exists():
            run_studies(folder, lambda step: sys.stderr.writelines([step, "\n"]))
            run_program(folder, programs.fit_scikit_learn, "north/patients.csv")
        head("job", "size", "beside it", "command", "Python", "REST")
        for job in jobs:
            measure(folder, job, job.size)  # Python compiles what this imports, as an installation does
            for size in dict.fromkeys((job.size, 10 * job.size)):
                say(*measure(folder, job, size))


if __name__ == "__main__":
    main()
