"""Finds the frozen weights of an app, which builds its PyTorch module anew inside each handler.

A handler is run up to the first call of a module, and is ended there. That happens only where weights are to
be pinned, or where the app imports peft; other apps get no such call.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Sequence
from types import SimpleNamespace
from typing import Any

from ledgerfed.errors import FitError
from ledgerfed.tasks.network.clients.client_calls import Array, CheckedClient, Traits, frozen_beside
from ledgerfed.tasks.network.clients.flower.folder import AppOptions
from ledgerfed.tasks.network.clients.frozen import is_pinning

Handler = Callable[[], object]


class _Found(BaseException):
    """Ends a handler; an `except Exception` of the app lets it through."""


def app_traits(
    handlers: Sequence[Handler], model: Sequence[Array], options: AppOptions, *, is_pinned: bool
) -> Traits:
    """Return the traits of an app that shares the arrays `model`; FitError: its module cannot be seen."""
    wish = True if is_pinned else options.pin_frozen
    may_pin = "peft" in sys.modules if wish is None else wish
    module = _first_module(handlers) if may_pin else None
    if module is None and wish:
        raise FitError(
            "the app's handlers call no PyTorch module, so its frozen weights cannot be pinned; use the "
            "founder's app, or found with the option pin_frozen=false"
        )
    frozen = frozen_beside(module, model) if module is not None and is_pinning(module, wish) else {}
    client = SimpleNamespace(frozen_parameters=lambda: frozen, weight_resolution=options.weight_resolution)
    return CheckedClient(client, 0).traits({})


def _first_module(handlers: Sequence[Handler]) -> Any:
    """Return the first module with weights that a handler calls; None if there is none."""
    if "torch" not in sys.modules:
        return None
    found = []

    def stop(module: Any, _: object) -> None:
        if next(module.parameters(), None) is not None:
            found.append(module)
            raise _Found

    with sys.modules["torch"].nn.modules.module.register_module_forward_pre_hook(stop):
        for handler in handlers:
            try:
                handler()
            except FitError:
                if not found:
                    raise
            if found:
                return found[0]
    return None
