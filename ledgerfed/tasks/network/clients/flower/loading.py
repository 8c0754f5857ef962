"""Loads an app's folder, or a lone ClientApp. Importing this module does not import Flower."""

from __future__ import annotations

import importlib
import os
import sys
from collections.abc import Mapping
from functools import partial, reduce
from pathlib import Path
from types import ModuleType
from typing import TYPE_CHECKING, Any

from ledgerfed.errors import FitError
from ledgerfed.tasks.network.clients.client_calls import members_code
from ledgerfed.tasks.network.clients.flower.folder import read_folder, sorted_options

if TYPE_CHECKING:
    from ledgerfed.tasks.network.clients.flower.loaded import LoadedApp

OLDEST_FLOWER = (1, 22)


def is_client_app(value: object) -> bool:
    """Return whether a value is a Flower ClientApp."""
    return not isinstance(value, type) and any(kind.__name__ == "ClientApp" for kind in type(value).__mro__)


def is_loaded_app(value: object) -> bool:
    """Return whether a value is what this module's functions load."""
    return type(value).__module__ == "ledgerfed.tasks.network.clients.flower.loaded"


def keep_flower_quiet() -> None:
    """Turn Flower's telemetry off unless the member has set it; Flower reads this when it is imported."""
    os.environ.setdefault("FLWR_TELEMETRY_ENABLED", "0")


def load_folder(path: Path, options: Mapping[str, Any]) -> LoadedApp:
    """Return the app in a folder; its ServerApp is imported when it is first needed. FitError: why not."""
    folder = read_folder(path)
    chosen = sorted_options(options, folder)
    loaded = _loaded_app()
    sys.argv = [str(path)]
    sys.path.insert(0, str(path))
    client = _component(folder.client_app, "ClientApp")
    return loaded(client, chosen, partial(_component, folder.server_app, "ServerApp"))


def load_client_app(app: Any, options: Mapping[str, Any]) -> LoadedApp:
    """Return a ClientApp that runs without its ServerApp; FitError: it cannot."""
    return _loaded_app()(app, sorted_options(options, None))


def apps_with_mods(module: ModuleType) -> dict[str, Any]:
    """Return the ClientApps of a module that have mods, by name."""
    apps = ((name, value) for name, value in vars(module).items() if is_client_app(value))
    return {name: app for name, app in apps if getattr(app, "_mods", None)}


def _loaded_app() -> type[LoadedApp]:
    try:
        version = importlib.import_module("flwr").__version__
    except ImportError as error:
        raise FitError(
            f"{sys.executable} cannot import Flower ({error}); install the app's dependencies there, or name "
            "the app's interpreter with --python"
        ) from error
    numbers = tuple(int(part) for part in version.split(".")[:2] if part.isdigit())
    if numbers and numbers < OLDEST_FLOWER:
        raise FitError(f"an app needs Flower 1.22 or newer, and {sys.executable} has {version}; upgrade flwr")
    with members_code(f"adapting to Flower {version}"):
        from ledgerfed.tasks.network.clients.flower.loaded import LoadedApp
    return LoadedApp


def _component(spec: str, kind: str) -> Any:
    module, _, name = spec.partition(":")
    with members_code(f"importing {spec}"):
        found = reduce(getattr, name.split("."), importlib.import_module(module))
    if not any(one.__name__ == kind for one in type(found).__mro__):
        raise FitError(f"{spec} is a {type(found).__name__}; name a {kind} in [tool.flwr.app.components]")
    return found
