"""`Equipment`: what a node of a release ran with, which had the rows and the family of a forecast.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from ledgerfed.ledger.keys import Signer
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.membership.own_client import OwnClient
from ledgerfed.membership.studies.policy import states_family
from ledgerfed.node.rounds.task import TaskMaker
from ledgerfed.node.runtime.node_setup import NodeSetup, member_data
from ledgerfed.node.runtime.progress import CallbackReporter, Reporter
from ledgerfed.node.runtime.site import Site
from ledgerfed.node.runtime.storage.directory import Startup
from ledgerfed.node.runtime.storage.member_record import MemberData
from ledgerfed.tasks.forecast.families import Family
from ledgerfed.tasks.forecast.learner import forecast_task
from ledgerfed.tasks.forecast.model.selection import named_family
from ledgerfed.tasks.forecast.model.training.local import Reading
from ledgerfed.tasks.forecast.node import own_table
from ledgerfed.transport import Links


@dataclass(frozen=True, slots=True)
class Equipment:
    """The released form of `NodeSetup`; a `task` stands in place of `rows` and `family`."""

    path: Path
    file: FederationFile
    signer: Signer
    rows: Callable[[], Reading]
    family: Family | None
    rpc: str
    url: str | None
    bind: str | None
    news_rows: int
    links: Links | None = None
    anchor_chain: str = ""
    data: MemberData | None = None
    task: TaskMaker | None = None
    client: OwnClient | None = None

    @classmethod
    def of(cls, home: Path, startup: Startup, tell: Reporter | None = None) -> Equipment:
        """Return what the node of a directory that `up` or `join` has made runs with."""
        setup = NodeSetup.of(home, startup, tell or CallbackReporter(lambda _event: None))
        equipment: Equipment = cls.from_setup(setup)
        return replace(equipment, client=startup.client)

    @classmethod
    def from_setup(cls, setup: NodeSetup) -> Any:
        """Return today's setup in the released form; one without a site has none, and stays as it is."""
        if isinstance(setup, _GivenSetup):
            return replace(setup.equipment, file=setup.file, rpc=setup.rpc)
        site = setup.site
        if site is None:
            return setup
        return cls(
            path=setup.path,
            file=setup.file,
            signer=setup.signer,
            rows=own_table(site, setup.file.config),
            family=named_family(site.options["family"]),
            rpc=setup.rpc,
            url=setup.url,
            bind=setup.bind,
            news_rows=site.options["news_rows"],
            links=setup.links,
            anchor_chain=setup.anchor_chain,
            data=member_data(site),
            task=setup.task,
            client=site.client,
        )

    def site(self, home: Path, tell: Reporter) -> Site | None:
        """Return what the member brings to its task; None without `data`."""
        if self.data is None:
            return None
        return Site(
            home=home,
            source=self.data.source,
            tell=tell,
            modalities=self.data.modalities,
            client=self.client or OwnClient(),
            options={"family": self.data.family, "news_rows": self.news_rows, "horizon": self.data.horizon},
        )

    def setup(self, home: Path, tell: Reporter) -> NodeSetup:
        """Return today's form."""
        return _GivenSetup(
            path=self.path,
            file=self.file,
            signer=self.signer,
            rpc=self.rpc,
            url=self.url,
            bind=self.bind,
            links=self.links,
            anchor_chain=self.anchor_chain,
            site=self.site(home, tell),
            task=self._task(home),
            equipment=self,
        )

    def _task(self, home: Path) -> TaskMaker | None:
        """Return the task that a release ran in place of the federation's own; None if it ran that."""
        config = self.file.config
        if config.risk is not None and self.data is not None:
            return None
        if self.task is not None or config.network is not None:
            return self.task
        horizon = 1 if self.data is None else self.data.horizon
        return forecast_task(
            self.rows,
            family=self.family,
            horizon=horizon,
            news_rows=self.news_rows,
            states_family=lambda: states_family(home),
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class _GivenSetup(NodeSetup):
    """A setup that remembers the `equipment` that it was made from, for `Running.own`."""

    equipment: Equipment
