"""The released functions that chose between tasks while founding and joining; today a `Task` answers.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any

from ledgerfed.compat.python.calls import amends
from ledgerfed.compat.python.init_options import Wanted, write_task_settings
from ledgerfed.data.tables.source import Source
from ledgerfed.errors import ConfigurationError
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.membership.founder_file import Founder, FounderFile
from ledgerfed.membership.modality_tables import Places
from ledgerfed.membership.own_client import OwnClient
from ledgerfed.membership.secure_settings import SecureSettings
from ledgerfed.membership.table_options import valid_source
from ledgerfed.membership.task import settings_class
from ledgerfed.node.rounds import Progress
from ledgerfed.node.rounds.task import TaskMaker
from ledgerfed.node.runtime.progress import CallbackReporter, Reporter
from ledgerfed.node.runtime.proposal import Request, Written, write_proposal
from ledgerfed.node.runtime.site import Site
from ledgerfed.node.runtime.storage.member_record import MemberData
from ledgerfed.node.runtime.task import Recorder, Seat, task_for, task_named
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.network.basis import NetworkBasis
from ledgerfed.protocol.task import FORECAST, NETWORK, TRANSFORMER
from ledgerfed.tasks.forecast.settings import Decisions
from ledgerfed.tasks.network.clients.worker import WorkerClient
from ledgerfed.tasks.network.founding import Genesis
from ledgerfed.tasks.network.lines import read_client, read_own_client
from ledgerfed.tasks.network.own_learners import Learners, client_worker
from ledgerfed.tasks.network.record import NetworkRecord
from ledgerfed.tasks.network.settings import NetworkDecisions
from ledgerfed.tasks.network.task import NetworkTraining
from ledgerfed.tasks.risk.founding import outcomes_source
from ledgerfed.tasks.risk.settings import RiskDecisions
from ledgerfed.tasks.table_task import require_no_client
from ledgerfed.tasks.transformer.task import TransformerTraining, transformer_worker

AnyDecisions = Decisions | RiskDecisions | NetworkDecisions
decisions_class = settings_class


def task_of(config: FederationConfig) -> str:
    """Return the founder's setting `task`."""
    return NETWORK if config.task_name == TRANSFORMER else config.task_name


def checked_source(source: Source, *, of_risk: bool = False) -> Source:
    """Return a source whose options have a meaning, for outcomes if it is `of_risk`."""
    return outcomes_source(source) if of_risk else valid_source(source)


def write_settings(
    file: Path,
    source: Source,
    name: str | None,
    members: int,
    modalities: Places | None = None,
    tell: Reporter | None = None,
    family: str = "auto",
    privacy: SecureSettings | None = None,
) -> Written:
    """Write the settings that a table suggests for forecasts."""
    request = Request(file=file, source=source, name=name, members=members, tell=tell, privacy=privacy)
    request = replace(request, modalities=modalities or {}, options={"family": family})
    return write_proposal(task_named(FORECAST).propose, request)


def write_network_settings(
    file: Path, source: Source, name: str | None, members: int, wanted: Wanted, tell: Reporter | None
) -> Written:
    """Write the settings for the founder's own client, or for the Transformer."""
    client = replace(wanted.client, client=wanted.client.client or TRANSFORMER)
    return write_task_settings(file, source, name, members, replace(wanted, client=client), tell)


def own_client(
    own: Mapping[str, Any], above: Iterable[str], file: Path, task: str | None
) -> OwnClient | None:
    """Return the client in `[own]`; `task` is the Transformer's or "network", None without a network."""
    parts = FounderFile(path=file, shared={}, written=frozenset(above), own=own, modalities={}, privacy=None)
    if task is None:
        require_no_client(parts)
        return None
    return read_own_client(parts) if task == NETWORK else read_client(parts)


def genesis_of(home: Path, founder: Founder, tell: Reporter, *, timed: bool = False) -> Genesis:
    """Return what the founder's client gives now."""
    return _training(founder.inputs).genesis(home, founder, tell, timed=timed)


def tried(founder: Founder, tell: Reporter, *, timed: bool = False) -> Genesis:
    """Return the `genesis_of` a founder without a directory."""
    return _training(founder.inputs).tried(founder, tell, timed=timed)


def settled(home: Path, founder: Founder, decisions: NetworkDecisions, tell: Reporter) -> Founder:
    """Return the founder's settings with the basis."""
    return _training(founder.inputs).found(home, replace(founder, decisions=decisions), tell)


def worker_of(home: Path, own: OwnClient, builtin: str | None, data: MemberData) -> WorkerClient:
    """Return a worker for a member's own client, or for the Transformer that `builtin` describes."""
    return client_worker(home, own) if builtin is None else transformer_worker(home, own, builtin, data)


def require_suitable(name: str, basis: NetworkBasis, own: OwnClient, data: MemberData) -> None:
    """Raise ConfigurationError unless a member names what the federation trains, and no more."""
    site = _site(Path(), own, data, CallbackReporter(lambda _: None))
    _training(basis.builtin).require_suitable(site, name, basis)


@contextmanager
def learners_of(
    home: Path, name: str, basis: NetworkBasis, own: OwnClient, data: MemberData, tell: Reporter
) -> Iterator[Learners]:
    """Yield a member's learners once its files and its client fit the federation."""
    with _training(basis.builtin).learners(_site(home, own, data, tell), name, basis) as learners:
        yield learners


@contextmanager
def network_task(home: Path, own: Any, tell: Reporter) -> Iterator[TaskMaker]:
    """Yield what makes the task of a node with the `Equipment` of a network."""
    config = own.file.config
    if config.network is None or own.data is None:
        raise ConfigurationError(f"{config.name!r} trains a network; start its node with `ledgerfed up`")
    with task_for(config).learner(_site(home, own.client or OwnClient(), own.data, tell), config) as make:
        yield make


def _record_of(
    home: Path,
    file: FederationFile,
    data: MemberData,
    names: Callable[[], dict[int, str]],
    tell: Callable[[Progress], None],
    say: Reporter,
) -> Recorder:
    seat = Seat(index=data.index or 0, names=names, on_progress=tell)
    return task_for(file.config).recorder(_site(home, OwnClient(), data, say), file.config, seat)


def _training(builtin: object) -> NetworkTraining:
    return NetworkTraining() if builtin is None else TransformerTraining()


def _site(home: Path, client: OwnClient, data: MemberData, tell: Reporter) -> Site:
    options = {"horizon": data.horizon, "family": data.family}
    return Site(
        home=home, source=data.source, tell=tell, modalities=data.modalities, client=client, options=options
    )


@amends(NetworkRecord)
class _Record:
    of = staticmethod(_record_of)
