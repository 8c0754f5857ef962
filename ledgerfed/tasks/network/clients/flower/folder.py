"""Reads an app's `pyproject.toml`, and sorts a member's options into run config and node config."""

from __future__ import annotations

import importlib
import sys
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from ledgerfed.errors import FitError

_TABLES: Final = ("run_config", "node_config")


@dataclass(frozen=True, slots=True)
class AppFolder:
    """An app's components as `module:name`, and its run config with dotted keys."""

    path: Path
    client_app: str
    server_app: str
    run_config: dict[str, Any]


@dataclass(frozen=True, slots=True)
class AppOptions:
    """What a member gives an app. `loss_metric` names the loss among the metrics of its `evaluate`."""

    run_config: dict[str, Any]
    node_config: dict[str, Any]
    loss_metric: str | None
    calls_evaluate_fn: bool
    pin_frozen: bool | None = None
    weight_resolution: float | None = None


def read_folder(path: Path) -> AppFolder:
    """Return the app in a folder; FitError: it holds none."""
    file = path / "pyproject.toml"
    parser = "tomllib" if sys.version_info >= (3, 11) else "tomli"  # which Flower requires
    try:
        document = importlib.import_module(parser).loads(file.read_text("utf-8-sig"))
    except (FileNotFoundError, NotADirectoryError):
        raise FitError(
            f"there is no {file}; name the folder of a Flower app, or write file.py:name or module:name"
        ) from None
    except (OSError, ValueError, RecursionError) as error:
        raise FitError(f"{file} cannot be read: {error}; correct it") from None
    components = _table(file, document, "tool.flwr.app.components")
    for key in ("clientapp", "serverapp"):
        module, _, name = str(components.get(key)).partition(":")
        if not all(part.isidentifier() for part in (*module.split("."), *name.split("."))):
            raise FitError(
                f'{file} names no {key} in [tool.flwr.app.components]; add {key} = "module:app", or name a '
                "client as file.py:name"
            )
    run_config = flattened(_table(file, document, "tool.flwr.app.config"))
    return AppFolder(path, components["clientapp"], components["serverapp"], run_config)


def sorted_options(options: Mapping[str, Any], folder: AppFolder | None) -> AppOptions:
    """Return the options by their use; FitError: one does not fit the app.

    A key of the folder's run config overrides it, and any other is node config. Without a folder it is both.
    """
    for name in _TABLES:
        if not isinstance(options.get(name, {}), Mapping):
            raise FitError(f"{name} is a table of keys and values, got {options[name]!r:.80}")
    loose = flattened({key: value for key, value in options.items() if key not in _TABLES})
    overrides, node_config = (flattened(options.get(name, {})) for name in _TABLES)
    usual = {} if folder is None else folder.run_config
    overrides = {key: loose.pop(key) for key in usual if key in loose} | overrides
    loss_metric, calls_evaluate_fn = loose.pop("loss_metric", None), loose.pop("evaluate_fn", True)
    if not isinstance(loss_metric, str | None):
        raise FitError(f"loss_metric is the name of a metric, got {loss_metric!r:.80}")
    if not isinstance(calls_evaluate_fn, bool):
        raise FitError(f"evaluate_fn is true or false, got {calls_evaluate_fn!r:.80}")
    pin_frozen, resolution = loose.pop("pin_frozen", None), loose.pop("weight_resolution", None)
    if not isinstance(pin_frozen, bool | None):
        raise FitError(f"pin_frozen is true or false, got {pin_frozen!r:.80}")
    if folder is None:
        usual = loose
    elif unknown := sorted(overrides.keys() - usual.keys()):
        raise FitError(
            f"the run config of {folder.path} has no {unknown[0]!r}; use one of its keys: "
            f"{', '.join(usual) or 'it has none'}"
        )
    return AppOptions(
        run_config=usual | overrides,
        node_config=loose | node_config,
        loss_metric=loss_metric,
        calls_evaluate_fn=calls_evaluate_fn,
        pin_frozen=pin_frozen,
        weight_resolution=resolution,
    )


def flattened(table: Mapping[str, Any], prefix: str = "") -> dict[str, Any]:
    """Return nested tables as one, whose keys are joined by dots as in Flower's run config."""
    found: dict[str, Any] = {}
    for key, value in table.items():
        found |= flattened(value, f"{prefix}{key}.") if isinstance(value, Mapping) else {prefix + key: value}
    return found


def _table(file: Path, document: Any, dotted: str) -> dict[str, Any]:
    for key in dotted.split("."):
        document = document.get(key, {})
        if not isinstance(document, dict):
            raise FitError(f"{key} in {file} is no table; write it as [{dotted}]")
    return dict(document)
