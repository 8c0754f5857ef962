"""What a federation gives its members: forecasts, risks, or the results of another task."""

from __future__ import annotations

import json
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from ledgerfed.errors import NewerVersionError, NotFoundError
from ledgerfed.protocol.network.basis import NETWORK, read_network_basis
from ledgerfed.protocol.task import FORECAST, LINKED, RISK, STATISTICS, TRANSFORMER

if TYPE_CHECKING:
    from ledgerfed.protocol.configuration import FederationConfig


def inputs_of(builtin: str) -> str:
    """Return the task whose files the built-in Transformer of a basis reads."""
    with suppress(ValueError, TypeError, KeyError, RecursionError):
        if (task := json.loads(builtin)["task"]) in (FORECAST, RISK):
            return str(task)
    raise NewerVersionError("the federation trains a built-in model that is unknown here; upgrade ledgerfed")


def product_of(config: FederationConfig) -> str:
    """Return what members get: FORECAST or RISK, also from the Transformer; else the name of their task."""
    if config.task_name != TRANSFORMER:
        return config.task_name
    return inputs_of(read_network_basis(config.basis).builtin or "")


def product_in(directory: str | Path) -> str | None:
    """Return what a directory's federation gives its members (`product_of`); None before the founding."""
    from ledgerfed.membership.federation_file import FOUNDED, read_federation_file
    from ledgerfed.store.directory_version import require_known

    path = Path(directory) / FOUNDED
    require_known(path.parent)
    return product_of(read_federation_file(path).config) if path.is_file() else None


def is_risk(directory: str | Path) -> bool:
    """Return whether the federation of a directory predicts risks; false before the founding."""
    return product_in(directory) == RISK


def require_own_data(directory: str | Path) -> None:
    """Raise NotFoundError if a directory's federation has neither forecasts nor risks."""
    product = product_in(directory)
    if product == NETWORK:
        raise NotFoundError(
            f"the members of {directory}'s federation train clients of their own, so ledgerfed has no "
            "forecasts or risks; `ledgerfed models --export FILE` writes the certified weights"
        )
    if product == STATISTICS:
        raise NotFoundError(
            f"the federation of {directory} is a study, which has no forecasts or risks; `ledgerfed results` "
            "shows its tables"
        )
    if product == LINKED:
        raise NotFoundError(
            f"the study in {directory} runs the task linked, which has no forecasts and no certified model; "
            "`ledgerfed results` shows what it has left here, and its service has `ledgerfed predict` and "
            "`ledgerfed models --export model.json`"
        )
    if product not in (None, FORECAST, RISK):
        raise NotFoundError(
            f"the federation of {directory} runs the task {product!r}, which has no forecasts or risks; "
            "`ledgerfed.open` gives its results in Python"
        )
