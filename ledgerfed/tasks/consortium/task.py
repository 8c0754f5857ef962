"""The task `consortium`, as the core sees it. Its members bring no data, and it has no rounds."""

from __future__ import annotations

from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass
from pathlib import Path
from typing import ClassVar, Final, NoReturn

from ledgerfed.consensus import RoundInput
from ledgerfed.errors import ConfigurationError, InvalidValueError, NotFoundError
from ledgerfed.membership.founder_file import NO_TABLE, Chosen, Founder, FounderFile, Lines
from ledgerfed.membership.own_client import OwnClient
from ledgerfed.membership.plain_rules import plain_configuration
from ledgerfed.membership.settings import Settings
from ledgerfed.node.rounds.agent import NodeAgent
from ledgerfed.node.rounds.task import NodeTask, TaskMaker
from ledgerfed.node.runtime.proposal import Proposal, Request
from ledgerfed.node.runtime.site import Site
from ledgerfed.node.runtime.task import Recorder, Seat, Task
from ledgerfed.node.training.task import RoundStart
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.privacy import OPEN
from ledgerfed.protocol.task import CONSORTIUM

_LATER: Final = "each study gets its own, with `ledgerfed study propose` or `approve`"


@dataclass(frozen=True, slots=True, kw_only=True)
class ConsortiumSettings(Settings):
    """What the founder of a consortium decides: only on members, links and chain."""

    CONSTANTS: ClassVar = {"task": CONSORTIUM}

    def require_terms(self) -> None:
        if self.privacy is not None:
            raise InvalidValueError(f"a consortium has no privacy mode; leave it out, {_LATER}")
        Settings.require_terms(self)

    def configuration(self, members: int, block_seconds: float) -> FederationConfig:
        return self.applied(plain_configuration(self.name, members), block_seconds)


class Idle(NodeTask):
    """Sends no update and scores none, so no round is ever certified. It is its own recorder."""

    def update(self, start: RoundStart) -> NoReturn:
        raise NotFoundError(f"{start.config.name!r} has no rounds")

    def scores(self, index: int, given: RoundInput, held: frozenset[int]) -> NoReturn:
        del index, given, held
        raise NotFoundError("a consortium has no rounds")

    def news(self) -> None:
        return None

    def may_send(self) -> bool:
        return False

    def may_score(self) -> bool:
        return False

    def after_round(self, manifest: Manifest, /) -> None:
        del manifest

    def look(self, agent: NodeAgent, /) -> None:
        del agent


class Consortium(Task):
    """Members bring only their keys."""

    settings = ConsortiumSettings

    def usual_privacy(self) -> str:
        return OPEN  # there is no update to hide

    def read(self, file: FounderFile) -> Chosen:
        chosen = super().read(file)
        if chosen.source != NO_TABLE or chosen.client is not None or file.modalities:
            raise InvalidValueError(f"a consortium has no data and no client; remove them, {_LATER}")
        return chosen

    def lines(self, founder: Founder, size: int | None) -> Lines:
        del founder, size
        return Lines(model=f'task = "{CONSORTIUM}"  # no study yet: `ledgerfed study propose` adds them\n')

    def results_call(self, config: FederationConfig) -> str:
        del config
        return "ledgerfed study list"

    def propose(self, request: Request) -> Proposal:
        if request.source != NO_TABLE or request.modalities or not request.client.is_empty:
            raise _no_data()
        name = request.name or CONSORTIUM
        settings = ConsortiumSettings(name=name, members=request.members, privacy=request.privacy)
        return Proposal(request.founder(settings))

    def check(self, site: Site, settings: ConsortiumSettings) -> None:
        del settings
        if site.source != NO_TABLE or site.modalities or site.options or not site.client.is_empty:
            raise _no_data()

    def check_again(self, site: Site, config: FederationConfig) -> None:
        del config
        if site.source.place or site.modalities or site.options:
            raise _no_data()

    def changed_client(self, site: Site, config: FederationConfig, changes: OwnClient) -> None:
        del site, config
        if not changes.is_empty:
            raise _no_data()

    def learner(self, site: Site, config: FederationConfig) -> AbstractContextManager[TaskMaker]:
        del site, config
        return nullcontext(lambda _: Idle())

    def recorder(self, site: Site, config: FederationConfig, seat: Seat) -> Recorder:
        del site, config, seat
        return Idle()

    def open(self, home: Path) -> NoReturn:
        raise NotFoundError(f"{home} is a consortium, whose studies have the results; name one")


def _no_data() -> ConfigurationError:
    return ConfigurationError(f"a consortium takes no table, client or options; leave them out, {_LATER}")


TASK: Final = Consortium
"""What the entry point names."""
