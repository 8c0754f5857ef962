"""The task `network`, as the core sees it."""

from __future__ import annotations

from contextlib import AbstractContextManager
from dataclasses import replace
from pathlib import Path
from typing import Final

from ledgerfed.data.tables.source import Source
from ledgerfed.errors import ConfigurationError, FitError
from ledgerfed.membership.data_use import DataUse, KnownBy, Patients, Read
from ledgerfed.membership.founder_file import Chosen, Founder, FounderFile, Lines
from ledgerfed.membership.network_sizes import approves_sizes
from ledgerfed.membership.own_client import OwnClient
from ledgerfed.membership.settings import Settings
from ledgerfed.node.runtime.progress import Reporter
from ledgerfed.node.runtime.proposal import Proposal, Request
from ledgerfed.node.runtime.site import Site
from ledgerfed.node.runtime.storage.directory import BLOCK_SECONDS
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.network.basis import NetworkBasis, read_network_basis
from ledgerfed.protocol.network.sizes import require_size
from ledgerfed.protocol.totals import DeclaredSize
from ledgerfed.tasks.network.founding import Genesis, client_genesis, in_scratch
from ledgerfed.tasks.network.init import client_founder, measured
from ledgerfed.tasks.network.lines import (
    client_text,
    network_text,
    read_own_client,
    require_no_tables,
)
from ledgerfed.tasks.network.own_learners import (
    Learners,
    client_learners,
    client_worker,
    loading,
    require_own_client,
)
from ledgerfed.tasks.network.settings import NetworkDecisions, model_in_words
from ledgerfed.tasks.network.tracking import require_mlflow
from ledgerfed.tasks.network.vector_task import VectorTask, decisions_of


class NetworkTraining(VectorTask):
    """Members bring clients of their own, which run in worker processes and read their own data."""

    settings = NetworkDecisions
    RESTS_WHEN_FINISHED = True

    def read(self, file: FounderFile) -> Chosen:
        client = read_own_client(file)
        require_no_tables(file)
        return replace(super().read(file), client=client)

    def lines(self, founder: Founder, size: int | None) -> Lines:
        del size
        own = "" if founder.client is None else client_text(founder.client)
        return Lines(model=network_text(decisions_of(founder), None), own=own)

    def results_call(self, config: FederationConfig) -> str:
        del config
        return "ledgerfed models"

    def propose(self, request: Request) -> Proposal:
        return measured(request, client_founder(request), self.tried)

    def genesis(self, home: Path, founder: Founder, tell: Reporter, *, timed: bool = False) -> Genesis:
        client = founder.client or OwnClient()
        return client_genesis(client_worker(home, client), client, tell, timed=timed)

    def tried(self, founder: Founder, tell: Reporter, *, timed: bool = True) -> Genesis:
        """Return the genesis of a founder that has no directory yet."""
        return in_scratch(lambda scratch: self.genesis(scratch, founder, tell, timed=timed))

    def preview(self, home: Path, founder: Founder, tell: Reporter) -> tuple[Settings, str]:
        del home
        basis = self.tried(founder, tell, timed=False).basis
        return decisions_of(founder).to_found(basis), "; the hash changes with the first weights"

    def require_suitable(self, site: Site, name: str, basis: NetworkBasis) -> None:
        """Raise ConfigurationError unless a member names what the federation trains, and no more."""
        require_own_client(site, name, basis)

    def learners(self, site: Site, name: str, basis: NetworkBasis) -> AbstractContextManager[Learners]:
        self.require_suitable(site, name, basis)
        return client_learners(site, basis, lambda: client_worker(site.home, site.client))

    def check(self, site: Site, settings: NetworkDecisions) -> None:
        basis = settings.require_basis()
        require_mlflow(site.client.mlflow)
        site.tell("model", f"{settings.name!r} trains {model_in_words(basis)}")
        with self.learners(self.newcomer(site, settings), settings.name, basis) as learners:
            site.tell("client", "your client fits it")
            for line in learners.app.notes(settings.plan, settings.members) if learners.app else ():
                site.tell.once("note", line)

    def stake(self, site: Site, settings: NetworkDecisions) -> DeclaredSize | None:
        """Return the size that the member names, or from rules 10 the `num_examples` of its own client."""
        named = super().stake(site, settings)
        is_built_in = settings.require_basis().builtin is not None
        if (
            named
            or is_built_in
            or not approves_sizes(settings.configuration(settings.members, BLOCK_SECONDS))
        ):
            return named
        with loading(site.client, site.tell), client_worker(site.home, site.client) as worker:
            worker.start()
            try:
                examples = worker.num_examples
            except FitError as error:  # a client may know it only after its first `fit`
                site.tell("warning", f"{error}; so this member states no size, unless you give --size")
                return None
        return DeclaredSize(require_size("the client's num_examples", examples)) if examples else None

    def newcomer(self, site: Site, settings: NetworkDecisions) -> Site:
        """Return a newcomer's site as its node would have it; ConfigurationError: an option has no use."""
        if site.options or site.source != Source(site.source.place):
            raise ConfigurationError(
                f"the members of {settings.name!r} train clients of their own; leave out the options of "
                "tables"
            )
        return site

    def data_use(self, config: FederationConfig) -> DataUse:
        own = Read(
            "whatever this site's own client reads; the site chooses that code, and ledgerfed sees no data"
        )
        return replace(super().data_use(config), reads=(own,))

    def patients(self, site: Site, config: FederationConfig) -> Patients:
        del site, config
        return Patients(known_by=KnownBy.NOTHING, how="a network's client reads its data by itself")

    def check_again(self, site: Site, config: FederationConfig) -> None:
        del config
        if "family" in site.options:
            raise ConfigurationError(
                f"the federation of {site.home} trains its members' own clients; leave out --family"
            )

    def changed_client(self, site: Site, config: FederationConfig, changes: OwnClient) -> OwnClient:
        """Try a changed client first, so that a mistake does not replace the one that the directory keeps."""
        changed, basis = replace(site, client=site.client.changed(changes)), read_network_basis(config.basis)
        self.require_suitable(changed, config.name, basis)
        require_mlflow(changed.client.mlflow)
        was_tried = site.client.is_empty or site.client == changed.client  # a newcomer's, before it asked
        if not was_tried:
            with self.learners(changed, config.name, basis):
                pass
        return changed.client


TASK: Final = NetworkTraining
"""What the entry point names."""
