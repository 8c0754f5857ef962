"""What a node is started with: the options of one run, and what it takes from its directory."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from ledgerfed.forecasting.selection import named_family
from ledgerfed.forecasting.training.local import Reading
from ledgerfed.ledger.keys import Signer
from ledgerfed.membership.federation_file import (
    FOUNDED,
    FederationFile,
    read_federation_file,
)
from ledgerfed.membership.own_client import OwnClient
from ledgerfed.models import Family
from ledgerfed.network import Links
from ledgerfed.node.task import TaskMaker
from ledgerfed.released import keep_released
from ledgerfed.runtime.progress import Reporter
from ledgerfed.runtime.storage.directory import Startup, own_signer
from ledgerfed.runtime.storage.member_record import MemberData
from ledgerfed.runtime.task import Site
from ledgerfed.tasks.forecast.own_table import OwnTable


@dataclass(frozen=True, slots=True)
class Run:
    """What `up` and `join` are told each time about the run that they begin.

    It ends after the round `rounds`, or never; `poll` is the least seconds between idle looks. `following`
    are the federation files of epochs to come. With `page` the browser shows the node's page.
    """

    rounds: int | None
    poll: float
    page: bool = False
    following: tuple[Path, ...] = ()


def member_data(site: Site) -> MemberData:
    """Return what a starting node records of its member's files and options."""
    return MemberData(
        site.source,
        horizon=site.options["horizon"],
        modalities=site.modalities,
        family=site.options["family"],
    )


@dataclass(frozen=True, slots=True)
class NodeSetup:
    """What a node runs with; `of` takes it from a member's directory.

    `file` is the federation file at `path`, and `rows` reads the member's rows. With `data` the node keeps
    forecasts and shows its page. A `task` stands in place of `rows` and `family`, which is None where it is
    selected. The others are as in `Startup`.
    """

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
    def of(cls, home: Path, startup: Startup, tell: Reporter | None = None) -> NodeSetup:
        """Return what the node of a directory that `up` or `join` has made runs with."""
        file, family = read_federation_file(home / FOUNDED), named_family(startup.family)
        source, places = startup.source, startup.modalities
        return cls(
            home / FOUNDED,
            file,
            own_signer(home),
            OwnTable(home, source, file.config.basis, places, tell),
            family,
            startup.rpc,
            startup.url,
            startup.bind,
            startup.news_rows,
            startup.links,
            startup.anchor_chain,
            MemberData(source, horizon=startup.horizon, modalities=places, family=startup.family),
            client=startup.client,
        )


keep_released(__name__)
