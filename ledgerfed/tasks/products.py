"""What a federation gives its members: forecasts, risks, or the results of another task."""

from __future__ import annotations

import json
from contextlib import suppress
from pathlib import Path

from ledgerfed.errors import NewerVersionError, NotFoundError
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.network_basis import NETWORK
from ledgerfed.protocol.task import FORECAST, RISK


def inputs_of(builtin: str) -> str:
    """Return the task whose files the built-in Transformer of a basis reads."""
    with suppress(ValueError, TypeError, KeyError, RecursionError):
        if (task := json.loads(builtin)["task"]) in (FORECAST, RISK):
            return str(task)
    raise NewerVersionError("the federation trains a built-in model that is unknown here; upgrade ledgerfed")


def task_of(config: FederationConfig) -> str:
    """Return the founder's setting `task`."""
    return NETWORK if config.network is not None else FORECAST if config.risk is None else RISK


def product_of(config: FederationConfig) -> str:
    """Return what members get: FORECAST or RISK, also from the Transformer, or a NETWORK's weights."""
    network = config.network
    return task_of(config) if network is None or network.builtin is None else inputs_of(network.builtin)


def product_in(directory: str | Path) -> str | None:
    """Return what a directory's federation gives its members (`product_of`); None before the founding."""
    from ledgerfed.membership.federation_file import FOUNDED, read_federation_file
    from ledgerfed.store.directory_version import require_known

    path = Path(directory) / FOUNDED
    require_known(path.parent)
    return product_of(read_federation_file(path).config) if path.is_file() else None


def is_risk(directory: str | Path) -> bool:
    """Return whether the federation of a directory predicts risks; false before the founding."""
    return product_in(directory) == "risk"


def require_own_data(directory: str | Path) -> None:
    """Raise NotFoundError if the members of a directory's federation train clients of their own."""
    if product_in(directory) == "network":
        raise NotFoundError(
            f"the members of {directory}'s federation train clients of their own, so ledgerfed has no "
            "forecasts or risks; `ledgerfed models --export FILE` writes the certified weights"
        )
