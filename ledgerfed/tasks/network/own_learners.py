"""Runs a member's client, or the built-in Transformer, in worker processes, and makes its learners."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from importlib.util import find_spec
from pathlib import Path
from typing import Final

from ledgerfed.errors import ConfigurationError, FitError
from ledgerfed.membership.own_client import OwnClient
from ledgerfed.neural.clients import ClientLearner
from ledgerfed.neural.distillation import DistillingLearner
from ledgerfed.neural.learner import Learner
from ledgerfed.neural.public_set import read_public
from ledgerfed.neural.worker import WorkerClient
from ledgerfed.protocol.network_basis import NetworkBasis
from ledgerfed.runtime.progress import Reporter
from ledgerfed.runtime.storage.directory import CLIENT_LOG, OWN_MODEL
from ledgerfed.runtime.storage.member_record import MemberData
from ledgerfed.tasks.products import inputs_of
from ledgerfed.tasks.transformer.inputs import builtin_for

NEEDS_TORCH: Final = "the built-in Transformer needs PyTorch; install ledgerfed with the extra `torch`"


@dataclass(frozen=True, slots=True)
class Learners:
    """A member's `trainer`, and the `scorer` that evaluates meanwhile."""

    trainer: Learner
    scorer: Learner


def worker_of(home: Path, own: OwnClient, builtin: str | None, data: MemberData) -> WorkerClient:
    """Return a worker for a member's own client, or for the Transformer that `builtin` describes.

    With both, the member's client gets the Transformer's options, and so can wrap it.
    """
    spec, options = own.spec or "", own.options
    if builtin is not None:
        require_torch(own)
        spec, usual = builtin_for(inputs_of(builtin)).worker(home.absolute(), builtin, data)
        spec, options = own.spec or spec, {**options, **usual}
    python, workdir = (None if path is None else Path(path) for path in (own.python, own.workdir))
    return WorkerClient(spec, python, own.seconds, options, cwd=workdir, log=home.absolute() / CLIENT_LOG)


def require_torch(own: OwnClient) -> None:
    """Raise ConfigurationError if the Transformer would run under this interpreter, which lacks PyTorch."""
    if own.python in (None, sys.executable) and find_spec("torch") is None:
        raise ConfigurationError(NEEDS_TORCH)


def require_suitable(name: str, basis: NetworkBasis, own: OwnClient, data: MemberData) -> None:
    """Raise ConfigurationError unless a member names what the federation of that name trains, and no more."""
    if basis.builtin is not None:
        if own.public is not None or not data.source.place:
            raise ConfigurationError(
                f"{name!r} trains the built-in Transformer; name your table, and no --public"
            )
        return
    if own.spec is None or data.source.place or data.modalities:
        raise ConfigurationError(
            f"the members of {name!r} train clients of their own; name yours with --client FILE.py:NAME, and "
            "no table: the client reads its own data, which --option KEY=VALUE can name"
        )
    if basis.public is not None and own.public is None:
        raise ConfigurationError(
            f"the members of {name!r} distil on a public data set with the SHA-256 {basis.public.hex()}; get "
            "it from a member, and name it with --public FILE"
        )
    if basis.public is None and own.public is not None:
        raise ConfigurationError(
            f"the members of {name!r} share weights, not predictions; leave out --public"
        )


@contextmanager
def learners_of(
    home: Path, name: str, basis: NetworkBasis, own: OwnClient, data: MemberData, tell: Reporter
) -> Iterator[Learners]:
    """Yield a member's learners once its files and its client fit the federation; their workers end then.

    Raises:
        ConfigurationError: the client cannot be loaded, or its model is not the federation's.
    """
    require_suitable(name, basis, own, data)
    if basis.builtin is not None:
        builtin_for(inputs_of(basis.builtin)).check(home, basis.builtin, data, tell)
    with ExitStack() as stack:
        first = stack.enter_context(worker_of(home, own, basis.builtin, data))
        trainer: ClientLearner | DistillingLearner
        scorer: Learner
        if own.public is not None:  # it scores by its own trained model, without a call of the client
            public = read_public(Path(own.public))
            trainer = scorer = DistillingLearner(first, basis, public, own.config, state=home / OWN_MODEL)
        else:
            second = stack.enter_context(worker_of(home, own, basis.builtin, data))
            trainer, scorer = (ClientLearner(worker, basis, own.config) for worker in (first, second))
        with loading(own, tell):
            trainer.check()
        yield Learners(trainer, scorer)


@contextmanager
def loading(own: OwnClient, tell: Reporter) -> Iterator[None]:
    """Say that a client is being tried before any round; its failure is then one of the member's settings."""
    tell.once("client", f"loading {own.spec or 'the built-in Transformer'}")
    try:
        yield
    except FitError as error:
        raise ConfigurationError(str(error)) from error
