"""What the founder of a network federation decides."""

from __future__ import annotations

import json
from contextlib import suppress

from ledgerfed.errors import NewerVersionError
from ledgerfed.membership.risk_settings import FORECAST, RISK
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.network_basis import NETWORK, NetworkBasis


def inputs_of(basis: NetworkBasis) -> str | None:
    """Return the task whose files the built-in Transformer reads; None if members bring their own clients."""
    if basis.builtin is None:
        return None
    with suppress(ValueError, TypeError, KeyError, RecursionError):
        if (task := json.loads(basis.builtin)["task"]) in (FORECAST, RISK):
            return str(task)
    raise NewerVersionError("the federation trains a built-in model that is unknown here; upgrade ledgerfed")


def task_of(config: FederationConfig) -> str:
    """Return the founder's setting `task`."""
    return NETWORK if config.network is not None else FORECAST if config.risk is None else RISK


def product_of(config: FederationConfig) -> str:
    """Return what members get: FORECAST or RISK, also from the Transformer, or a NETWORK's weights."""
    network = config.network
    return task_of(config) if network is None else inputs_of(network) or NETWORK
