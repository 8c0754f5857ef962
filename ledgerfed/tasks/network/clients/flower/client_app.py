"""Calls a ClientApp, with its mods, and reads its replies."""

from __future__ import annotations

import inspect
from collections.abc import Mapping
from typing import Any, Final

from flwr import app as flower

from ledgerfed.errors import FitError
from ledgerfed.tasks.network.clients.client_calls import Metrics, members_code
from ledgerfed.tasks.network.clients.flower.dialects import message
from ledgerfed.tasks.network.clients.flower.grid import QUERIES
from ledgerfed.tasks.network.clients.flower.records import numbers_in
from ledgerfed.tasks.network.clients.flower.refusal import RefusedAppError
from ledgerfed.tasks.network.clients.flower.strategies import SECURE_AGGREGATION
from ledgerfed.tasks.network.clients.learner import NULL_LOSS, REFITTED_LOSS

_CLIPPING: Final = "only clips for a server that adds the noise; run DP-SGD in the ClientApp"
_REFUSED_MODS: Final = {
    "secagg_mod": SECURE_AGGREGATION,
    "secaggplus_mod": SECURE_AGGREGATION,
    "fixedclipping_mod": _CLIPPING,
    "adaptiveclipping_mod": _CLIPPING,
}
_OF_HELD_OUT_DATA: Final = ("eval", "val", "test")


def mod_names(app: Any) -> list[str]:
    """Return the names of the mods that wrap all handlers."""
    return [getattr(mod, "__name__", type(mod).__name__) for mod in app._mods]


def client_fn_of(app: Any) -> Any:
    """Return the function of `ClientApp(client_fn)`; None for an app with handlers."""
    inner, found = app._call, None
    while inspect.isfunction(inner):  # Flower keeps it only in the closures of its mods and adapters
        held = inspect.getclosurevars(inner).nonlocals
        is_flowers = inner.__module__.startswith("flwr.")
        inner = held.get("client_fn", held.get("_ffn")) if is_flowers else None
        found = inner if is_flowers and "client_fn" in held else found
    return found


def is_legacy(app: Any) -> bool:
    """Return whether the app was made of a `client_fn`."""
    return app._call is not None


def handles(app: Any, kind: str) -> bool:
    """Return whether the app may answer messages of this kind."""
    return is_legacy(app) or f"{kind}.default" in app._registered_funcs


def require_trainer(app: Any) -> None:
    """Raise RefusedAppError unless the app trains a model that members can read."""
    for name in filter(_REFUSED_MODS.__contains__, mod_names(app)):
        raise RefusedAppError(f"the app's mod {name} {_REFUSED_MODS[name]}")
    if not handles(app, "train"):
        has = [name.removesuffix(".default") for name in app._registered_funcs]
        remedy = QUERIES if has == ["query"] else "add one that trains the whole model"
        raise RefusedAppError(
            f"the ClientApp has no @app.train() handler, only: {', '.join(has) or 'none'}; {remedy}"
        )


def reply_of(app: Any, records: Any, kind: str, step: int, context: Any) -> Any:
    """Return the RecordDict with which the app answers; FitError: it fails, or answers with an error."""
    what = f"the ClientApp's {kind}"
    with members_code(what):
        reply = app(message(records, kind, context.node_id, step), context)
    if not isinstance(reply, flower.Message):
        raise FitError(f"{what} returned a {type(reply).__name__}; return Message(content, reply_to=msg)")
    if reply.has_error():
        raise FitError(f"{what} answered with an error: {' '.join(str(reply.error.reason).split()):.240}")
    return reply.content


def is_implemented(reply: Any) -> bool:
    """Return whether a legacy client has the method that it was asked for."""
    for name, status in reply.config_records.items():
        if name.endswith("res.status") and status["code"]:
            return False
    return True


def metrics_of(reply: Any) -> Metrics:
    """Return the numbers among a reply's metrics; a legacy client has its own in a ConfigRecord."""
    found: Metrics = {}
    for name, record in reply.config_records.items():
        if name.endswith("res.metrics"):
            found |= numbers_in(record)
    for record in reply.metric_records.values():
        found |= numbers_in(record)
    return found


def loss_name(metrics: Mapping[str, float], chosen: str | None) -> str | None:
    """Return which metric is the loss; None if none is. FitError: that is not clear."""
    names = [name for name in metrics if "loss" in name.lower() and not name.rpartition(".")[2].isdigit()]
    names = [name for name in names if name not in (REFITTED_LOSS, NULL_LOSS)]
    if chosen is not None:
        names = [chosen] if chosen in metrics else []
    elif "loss" in names:
        return "loss"
    elif len(names) > 1:
        names = [name for name in names if name.lower().startswith(_OF_HELD_OUT_DATA)] or names
    if len(names) > 1 or (chosen is not None and not names):
        raise FitError(
            f"the ClientApp's evaluate gives the metrics {', '.join(metrics)}; name its loss with the option "
            "loss_metric=NAME"
        )
    return names[0] if names else None
