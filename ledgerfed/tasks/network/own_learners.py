"""Runs a member's client in worker processes, and makes its learners."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from ledgerfed.errors import ConfigurationError, FitError
from ledgerfed.membership.own_client import OwnClient
from ledgerfed.node.runtime.progress import Reporter
from ledgerfed.node.runtime.site import Site
from ledgerfed.node.runtime.storage.directory import CLIENT_LOG
from ledgerfed.protocol.network.basis import NetworkBasis
from ledgerfed.tasks.network.clients.class_names import ClassNames, class_difference, class_note
from ledgerfed.tasks.network.clients.clients import NO_VALIDATION, ClientLearner
from ledgerfed.tasks.network.clients.distillation import DistillingLearner
from ledgerfed.tasks.network.clients.learner import Learner
from ledgerfed.tasks.network.clients.personal import PersonalFile
from ledgerfed.tasks.network.clients.public_set import read_public
from ledgerfed.tasks.network.clients.worker import WorkerClient
from ledgerfed.tasks.network.files import OWN_MODEL, PERSONAL
from ledgerfed.tasks.network.own_app import OwnApp
from ledgerfed.tasks.network.own_config import config_of, try_config
from ledgerfed.tasks.network.second_worker import FirstWorker, Scorer


@dataclass(frozen=True, slots=True)
class Learners:
    """A member's `trainer`, and the `scorer` that can evaluate meanwhile; with an `app`, both are its."""

    trainer: Learner
    scorer: Learner
    workers: tuple[WorkerClient, ...] = ()
    app: OwnApp | None = None

    def rest(self) -> None:
        """End the workers until they are called again."""
        for worker in self.workers:
            worker.rest()


def client_worker(
    home: Path, client: OwnClient, *, spec: str = "", options: Mapping[str, Any] | None = None
) -> WorkerClient:
    """Return a worker for a member's client, or for `spec` if it names none; `options` go to either."""
    python, workdir = (None if path is None else Path(path) for path in (client.python, client.workdir))
    keywords, log = {**client.options, **(options or {})}, home.absolute() / CLIENT_LOG
    return WorkerClient(client.spec or spec, python, client.seconds, keywords, cwd=workdir, log=log)


def require_own_client(site: Site, name: str, basis: NetworkBasis) -> None:
    """Raise ConfigurationError unless a member names what the federation of that name trains, and no more."""
    client = site.client
    if client.spec is None or site.source.place or site.modalities:
        raise ConfigurationError(
            f"the members of {name!r} train clients of their own; name yours with --client FILE.py:NAME or "
            "a Flower app's folder, and no table: the client reads its own data, which --option KEY=VALUE "
            "can name"
        )
    if basis.public is not None and client.public is None:
        raise ConfigurationError(
            f"the members of {name!r} distil on a public data set with the SHA-256 {basis.public.hex()}; get "
            "it from a member, and name it with --public FILE"
        )
    if basis.public is None and client.public is not None:
        raise ConfigurationError(
            f"the members of {name!r} share weights, not predictions; leave out --public"
        )


@contextmanager
def client_learners(
    site: Site, basis: NetworkBasis, worker: Callable[[], WorkerClient]
) -> Iterator[Learners]:
    """Yield a member's learners once its client fits the federation; the workers that are made end then.

    Raises:
        ConfigurationError: the client cannot be loaded, or its model is not the federation's.
    """
    client = site.client
    with ExitStack() as stack:
        first = stack.enter_context(worker())
        first.personal = PersonalFile(site.home / PERSONAL)
        with loading(client, site.tell):
            first.start()
            try_config(client, first)
        config = config_of(client, first)
        for line in first.notes:
            site.tell.once("note", line)
        if first.is_app:
            second = stack.enter_context(worker())
            with loading(client, site.tell):
                app = OwnApp.checked(first, second, site.home, config, basis)
            _tell_of_classes(app.learner.class_names, basis.classes, site.tell)
            yield Learners(trainer=app.learner, scorer=app.learner, workers=(first, second), app=app)
            return
        own: ClientLearner | DistillingLearner
        if client.public is not None:  # it scores by its own trained model, without a call of the client
            public, state = read_public(Path(client.public)), site.home / OWN_MODEL
            own = DistillingLearner(first, basis, public, config, state=state)
            learners = Learners(trainer=own, scorer=own, workers=(first,))
        else:
            own, second = ClientLearner(first, basis, config), stack.enter_context(worker())
            second.personal = PersonalFile(site.home / PERSONAL, is_read_only=True)
            if own.lacks_validation:
                site.tell.once("warning", NO_VALIDATION)
            trainer = FirstWorker(own)
            scorer = Scorer(
                trainer,
                second=ClientLearner(second, basis, config_of(client, second)),
                worker=second,
                note=lambda line: site.tell("note", line),
            )
            learners = Learners(trainer=trainer, scorer=scorer, workers=(first, second))
        with loading(client, site.tell):
            own.check()
        _tell_of_classes(own.class_names, basis.classes, site.tell)
        yield learners


def _tell_of_classes(own: ClassNames | None, agreed: ClassNames | None, tell: Reporter) -> None:
    if difference := class_difference(own, agreed):
        tell.once("warning", difference)
    elif note := class_note(own, agreed):
        tell.once("note", note)


@contextmanager
def loading(own: OwnClient, tell: Reporter) -> Iterator[None]:
    """Say that a client is being tried before any round; its failure is then one of the member's settings."""
    tell.once("client", f"loading {own.spec or 'the built-in Transformer'}")
    try:
        yield
    except FitError as error:
        raise ConfigurationError(str(error)) from error
