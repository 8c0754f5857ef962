"""A member whose three studies have run on four real nodes, and its REST API."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from time import sleep

import requests

import ledgerfed as lf
from benchmarks.interfaces.programs import FORMULA, HORIZON
from benchmarks.interfaces.tables import PREDICTORS, daily_series, patients
from ledgerfed.cli.demos.consortium import running
from ledgerfed.sdk.toml_text import toml_text

SITES = ("north", "east", "south", "west")
PLAN = {
    "columns": {name: {"range": [0, 100]} for name in PREDICTORS}
    | {"died": {"levels": [0, 1]}, "arm": {"levels": ["control", "treated"]}, "sex": {"levels": ["F", "M"]}},
    "analysis": [
        {"name": "table1", "kind": "describe", "columns": ["x0", "sex"], "by": "arm"},
        {"name": "odds", "kind": "glm", "family": "binomial", "formula": FORMULA},
    ],
}


def run_studies(folder: Path, tell: Callable[[str], None]) -> None:
    """Run the forecasts `demand`, the risk model `deaths` and the statistics `trial`; then stop the nodes."""
    for seed, site in enumerate(SITES, 1):
        (folder / site / "node").mkdir(parents=True, mode=0o700)
        daily_series(4, seed).to_csv(folder / site / "demand.csv", index=False)
        patients(1000, seed).drop(columns="site").to_csv(folder / site / "patients.csv", index=False)
    (plan := folder / "plan.toml").write_text(toml_text(PLAN), "utf-8")
    studies = {
        "demand": ("demand.csv", {"horizon": HORIZON}),
        "deaths": ("patients.csv", {"task": "risk", "target": "died"}),
        "trial": ("patients.csv", {"task": "statistics", "options": {"plan": str(plan)}}),
    }
    with running(folder, tell, SITES):
        proposer, *partners = (lf.consortium(folder / site / "node") for site in SITES)
        for name, (table, settings) in studies.items():
            tell(f"running the study {name}")
            proposer.propose(name, folder / SITES[0] / table, purpose="To be timed", **settings)
            for site, partner in zip(SITES[1:], partners, strict=True):
                while name not in partner.studies:
                    sleep(0.5)
                partner.studies[name].approve(folder / site / table)
            proposer.studies[name].wait(timeout=1200, **({"rounds": 1} if name == "demand" else {}))


class Server:
    """The REST API in a process of its own; Linux tells its CPU time."""

    def __init__(self, pid: int, url: str) -> None:
        self._pid, self._url, self._session = pid, url, requests.Session()
        self._session.trust_env = False

    def seconds(self, path: str, body: object = None) -> float:
        """Return the server's CPU time for a request, which is a POST if it has a `body`."""
        before = self._seconds_so_far()
        method = "GET" if body is None else "POST"
        answer = self._session.request(method, self._url + path, json=body, timeout=1200)
        if not answer.ok:
            raise RuntimeError(f"{method} {path}: {answer.text}")
        return self._seconds_so_far() - before

    def _seconds_so_far(self) -> float:
        fields = Path(f"/proc/{self._pid}/stat").read_text("utf-8").rpartition(")")[2].split()
        return sum(map(int, fields[11:15])) / os.sysconf("SC_CLK_TCK")  # its own and its children's


@contextmanager
def serving(folder: Path) -> Iterator[Server]:
    """Yield a new server of the first site's directory."""
    words = "-m", "ledgerfed", "serve", "--dir", str(folder / SITES[0] / "node"), "--port", "0", "--json"
    with subprocess.Popen([sys.executable, *words], stdout=subprocess.PIPE, text=True) as process:
        try:
            events = map(json.loads, process.stdout or ())
            yield Server(process.pid, next(event["url"] for event in events if "url" in event).rstrip("/"))
        finally:
            process.terminate()
