"""Studies on generated data for the sites behind the relay: one proposes, and all others approve."""

from __future__ import annotations

import shutil
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor

import numpy as np
import pandas as pd

from support.lines import client
from support.lines.sites import Site, Sites

APPROVALS_AT_ONCE = 3
PATIENTS = 300
COLUMNS = """
columns.age.range = [18, 100]
columns.dose.range = [0, 10]
columns.weeks.range = [0, 520]
columns.died.levels = ["0", "1"]
"""
COX = '{name = "survival", kind = "cox", formula = "weeks ~ age + dose", event = "died"}'


def start_study(
    sites: Sites,
    name: str,
    options: Sequence[object],
    inputs: Callable[[Site], Sequence[object]],
) -> None:
    """Propose a study with `options`, and approve it; `inputs` gives a site's own arguments."""

    def approve(site: Site) -> None:
        site.wait("proposed", study=name)
        site.run("study", "approve", name, *inputs(site), "--yes")

    proposer, *others = sites
    proposer.run("study", "propose", name, *inputs(proposer), *options, "--purpose", "Slow lines")
    with ThreadPoolExecutor(APPROVALS_AT_ONCE) as pool:
        list(pool.map(approve, others))


def start_network_study(
    sites: Sites,
    name: str,
    *options: object,
    values: int,
    rounds: int,
    training_seconds: float = 0,
) -> None:
    """Start a study that trains so many `values`; nodes report its end as "finished"."""
    shutil.copy(client.__file__, sites.folder / "client.py")

    def inputs(site: Site) -> list[str]:
        arguments = {"values": values, "site": site.number, "seconds": training_seconds}
        return ["--client=client.py:Client", *(f"--option={key}={value}" for key, value in arguments.items())]

    start_study(sites, name, ["--rounds", rounds, "--privacy", "open", *options], inputs)


def start_statistics_study(sites: Sites, name: str, *options: object, analysis: str = COX) -> None:
    """Start an analysis of each site's `patients`; nodes report its end as "converged"."""
    (sites.folder / f"{name}.toml").write_text(f"{COLUMNS}analysis = [{analysis}]\n")
    for site in sites:
        patients(site, name).to_csv(sites.folder / f"{name}-{site.name}.csv", index=False)
    task = "--task", "statistics", "--option", f"plan={name}.toml"
    start_study(sites, name, [*task, *options], lambda site: [f"{name}-{site.name}.csv"])


def patients(site: Site, study: str) -> pd.DataFrame:
    """Return a site's rows for a study: censored survival times whose hazard grows with age and dose."""
    rng = np.random.default_rng([site.number, *study.encode()])
    table = pd.DataFrame({"age": rng.integers(30, 90, PATIENTS), "dose": rng.integers(0, 101, PATIENTS) / 10})
    hazard = np.exp(0.02 * (table.age - 60) + 0.1 * table.dose) / 400
    survival = np.ceil(rng.exponential(1 / hazard)).astype(int)
    follow_up = rng.integers(26, 520, PATIENTS)
    return table.assign(weeks=np.minimum(survival, follow_up), died=(survival <= follow_up).astype(int))
