"""The studies that faults strike, on generated data: one long network study, and logistic regressions."""

from __future__ import annotations

from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pandas as pd

from benchmarks.statistics.statistics_reference import pooled_glm
from support.faults.sites import POLL_SECONDS, Consortium, Site
from support.harness.waiting import until
from support.lines import client
from support.lines.studies import COLUMNS, patients

NETWORK = "net"
NETWORK_ROUNDS = 1000
"""More than any run reaches."""
TRAINING_SECONDS = 4
"""The client sleeps so long in each round, which leaves the CPU to the other studies."""
FORMULA = "died ~ age + dose"
PLAN = f'{COLUMNS}analysis = [{{name = "odds", kind = "glm", family = "binomial", formula = "{FORMULA}"}}]\n'


class Studies:
    """The studies of a consortium.

    Attributes:
        lasting: the names of those that never end.
        regressions: the names of those of statistics, the newest last.
        given_up: the names of regressions that a successor has replaced.
    """

    def __init__(self, consortium: Consortium) -> None:
        self._folder, self._sites = consortium.folder, consortium.sites
        self.lasting = [NETWORK]
        self.regressions: list[str] = []
        self.given_up: list[str] = []
        self._tables: dict[str, list[Path]] = {}  # of each regression's members

    @property
    def names(self) -> list[str]:
        return [*self.lasting, *self.given_up, *self.regressions]

    @property
    def running(self) -> list[str]:
        """The studies that have further rounds, the newest last."""
        return [name for name in (*self.lasting, *self.regressions) if not self.has_finished(name)]

    def has_finished(self, name: str) -> bool:
        """Return whether any site has seen a study's end. A forecast converges too, and goes on."""
        return name not in self.lasting and any(site.reported("converged", name) for site in self._sites)

    def start_network(self) -> None:
        self._start(NETWORK, self._sites[0], "--rounds", NETWORK_ROUNDS, "--privacy", "open")

    def start_regression(self) -> None:
        """Start a further logistic regression; the sites take turns in proposing."""
        proposer = self._sites[len(self.regressions) % len(self._sites)]
        name = f"odds{len(self.regressions) + 1}"
        plan = self._folder / "plan.toml"
        plan.write_text(PLAN)
        for site in self._sites:
            patients(site, name).to_csv(self._table(site, name), index=False)
        self.regressions.append(name)
        self._tables[name] = [self._table(site, name) for site in self._sites]
        self._start(name, proposer, "--task", "statistics", "--option", f"plan={plan}")

    def replace_regression(self, name: str, successor: str) -> None:
        """Note that the present sites give up a regression for a successor on the same tables."""
        self.regressions[self.regressions.index(name)] = successor
        self.given_up.append(name)
        self._tables[successor] = [self._table(site, name) for site in self._sites]

    def inputs(self, site: Site, name: str) -> list[str]:
        """Return the arguments with which a site names its own data or client for a study."""
        if name != NETWORK:
            return [str(self._table(site, name))]
        options = {"values": 200, "site": site.number, "seconds": TRAINING_SECONDS}
        return [f"--client={client.__file__}:Client", *(f"--option={k}={v}" for k, v in options.items())]

    def pooled_coefficients(self, name: str) -> dict[str, float]:
        """Return what statsmodels fits to the rows of all members of a regression."""
        tables = (pd.read_csv(path).assign(site=str(path)) for path in self._tables[name])
        return pooled_glm(pd.concat(tables, ignore_index=True), FORMULA, "binomial", "site")[0].to_dict()

    def _table(self, site: Site, name: str) -> Path:
        return self._folder / f"{name}-{site.name}.csv"

    def _start(self, name: str, proposer: Site, *options: object) -> None:
        """Propose and approve a study. Once it runs, each site makes a backup, as it would every night."""

        def wait(site: Site, event: str) -> None:
            what = f"{event!r} of the study {name} at {site.name}"
            until(lambda: site.reported(event, name), what, pause=POLL_SECONDS)

        def take_part(site: Site) -> None:
            if site is not proposer:
                wait(site, "proposed")
                site.run("study", "approve", name, *self.inputs(site, name), "--yes")
            wait(site, "started")
            site.back_up()

        proposer.run("study", "propose", name, *self.inputs(proposer, name), *options, "--purpose", "Faults")
        at_all_sites(take_part, self._sites)


def at_all_sites(work: Callable[[Site], object], sites: list[Site]) -> list:
    """Return what `work` gives for each site; the sites work at the same time."""
    with ThreadPoolExecutor(len(sites)) as pool:
        return list(pool.map(work, sites))
