"""Trains the federations of `network_faults.py` under each arm, and keeps what was measured."""

from __future__ import annotations

import json
import sys
import time
import warnings
from collections.abc import Sequence
from concurrent.futures import ProcessPoolExecutor
from contextlib import ExitStack
from dataclasses import asdict, dataclass, replace
from functools import partial
from multiprocessing import get_context
from pathlib import Path
from typing import Final
from unittest.mock import patch

import numpy as np
import torch
from network_conformance_members import merits
from network_faults_members import HONEST, Case, Federation
from threadpoolctl import threadpool_limits

import ledgerfed as lf
from ledgerfed.protocol.versions import RULES, RULES_9
from ledgerfed.results.network.harm import harm_warnings
from ledgerfed.tasks.network.defaults import network_config
from ledgerfed.tasks.network.simulation import round_options

FEDAVG, OLD_RULES, PLAIN, REFITTED = "fedavg", "rules-9", "plain", "refitted"
ARMS: Final = (FEDAVG, OLD_RULES, PLAIN, REFITTED)
Job = tuple[str, Case]
"""An arm and a case."""


@dataclass(frozen=True, slots=True)
class Run:
    """What was measured in one run; an aborted round counts as a rejection of every update.

    Attributes:
        points, loss: of the last models, on the test set.
        rejected, unweighted: the honest updates that were rejected, and that had no weight, in %.
        is_named: a warning names every faulty site.
        is_lowest: every faulty site ends with a lower reputation than every honest one.
        is_honest_warned: a warning names an honest site.
        evaluations: the most calls of any site's `evaluate` in any round, the certified model's included.
        aborted: the number of aborted rounds.
        seconds: the CPU time.
    """

    points: float
    loss: float
    rejected: float = 0
    unweighted: float = 0
    is_named: bool = False
    is_lowest: bool = False
    is_honest_warned: bool = False
    evaluations: int = 0
    aborted: int = 0
    seconds: float = 0


def under_fedavg(federation: Federation) -> Run:
    """Return what the mean of all models reaches, weighted by the claimed sizes."""
    models = [federation.sites[0].first]
    for number in range(1, federation.rounds + 1):
        answers = [site.fit(models[-1], {"server_round": number}) for site in federation.sites]
        trained, sizes, _ = zip(*answers, strict=True)
        layers = zip(*trained, strict=True)
        models.append([np.asarray(np.average(layer, 0, sizes)).astype(layer[0].dtype) for layer in layers])
    return Run(*merits(models, federation.test, federation.predict))


def under_ledgerfed(federation: Federation, arm: str) -> Run:
    """Return what a simulation with default settings reaches."""
    sites, models = federation.sites, []
    for site in sites:
        site.refits = arm == REFITTED
    # No setting gives a new federation older rules.
    rules = RULES_9.version if arm == OLD_RULES else RULES.version
    with patch.object(round_options, "network_config", partial(network_config, rules=rules)):
        manifests = lf.simulate_network(
            sites,
            federation.rounds,
            scoring_loss=REFITTED if arm == REFITTED else PLAIN,
            on_round=lambda _, model: models.append(model),
            on_progress=lambda _: None,
        ).manifests()
    honest = {index for index, site in enumerate(sites) if site.fault == HONEST}
    faulty = set(range(len(sites))) - honest
    verdicts = [verdict for manifest in manifests for verdict in manifest.verdicts if verdict.index in honest]
    sent = federation.rounds * len(honest)
    warned = {warning.index for warning in harm_warnings(manifests, str)}
    reputations = [reputation.trainer.value for reputation in manifests[-1].reputations]
    lowest_honest = min(reputations[index] for index in honest)
    return Run(
        *merits(models, federation.test, federation.predict),
        rejected=100 - 100 * sum(verdict.admitted for verdict in verdicts) / sent,
        unweighted=100 - 100 * sum(verdict.weight > 0 for verdict in verdicts) / sent,
        is_named=bool(faulty) and faulty <= warned,
        is_lowest=bool(faulty) and all(reputations[index] < lowest_honest for index in faulty),
        is_honest_warned=bool(honest & warned),
        evaluations=max(max(site.evaluations) for site in sites),
        aborted=federation.rounds - len(manifests),
    )


def measure(directory: Path, job: Job) -> Run:
    """Return the result of one job, computed on one core."""
    arm, case = job
    torch.set_num_threads(1)
    started = time.process_time()
    federation = case.federation(directory)
    with threadpool_limits(1), warnings.catch_warnings():
        warnings.simplefilter("ignore", UserWarning)  # rejections, which a run counts
        warnings.filterwarnings("ignore", "overflow|invalid value")  # faults make training diverge
        run = under_fedavg(federation) if arm == FEDAVG else under_ledgerfed(federation, arm)
    return replace(run, seconds=time.process_time() - started)


class Runs:
    """The results so far. A `cache` directory keeps them, in one file of JSON lines for each arm."""

    def __init__(self, directory: Path, cache: Path | None, processes: int) -> None:
        self._directory, self._cache, self._processes = directory, cache, processes
        self._runs: dict[Job, Run] = {}
        if cache:
            cache.mkdir(parents=True, exist_ok=True)

    def __getitem__(self, job: Job) -> Run:
        return self._runs[job]

    def complete(self, jobs: Sequence[Job]) -> None:
        """Measure the jobs that have no result yet, with a line on stderr for each."""
        self._load()
        missing = [job for job in dict.fromkeys(jobs) if job not in self._runs]
        with ExitStack() as stack:
            run_all = map
            if self._processes > 1:
                pool = ProcessPoolExecutor(self._processes, get_context("spawn"))
                stack.callback(pool.shutdown, cancel_futures=True)
                run_all = pool.map
            results = run_all(partial(measure, self._directory), missing)
            for done, ((arm, case), run) in enumerate(zip(missing, results, strict=True), 1):
                self._store(arm, case, run)
                sys.stderr.write(
                    f"{done}/{len(missing)} {arm}: {case}: {run.points:.1f} ({run.seconds:.1f} s)\n"
                )

    def _load(self) -> None:
        for path in self._cache.glob("*.jsonl") if self._cache else ():
            for entry in map(json.loads, path.read_text().splitlines()):
                self._runs[path.stem, Case(**entry["case"])] = Run(**entry["run"])

    def _store(self, arm: str, case: Case, run: Run) -> None:
        self._runs[arm, case] = run
        if self._cache:
            with (self._cache / f"{arm}.jsonl").open("a") as file:
                file.write(json.dumps({"case": asdict(case), "run": asdict(run)}) + "\n")
