"""The `config` of a member's client on a node."""

from __future__ import annotations

from functools import partial

from ledgerfed.membership.own_client import OwnClient
from ledgerfed.tasks.network.clients.round_config import MemberConfig, with_keys
from ledgerfed.tasks.network.clients.worker import WorkerClient


def config_of(client: OwnClient, worker: WorkerClient) -> MemberConfig:
    """Return the member's keys; with a `config_function`, what calls that in the worker and adds them."""
    if client.config_function is None:
        return client.config
    return with_keys(partial(worker.configure, client.config_function), above=client.config)


def try_config(client: OwnClient, worker: WorkerClient) -> None:
    """Call the member's `config_function` for the first round, if it has one; FitError: it fails."""
    if client.config_function is not None:
        worker.configure(client.config_function, 1)
