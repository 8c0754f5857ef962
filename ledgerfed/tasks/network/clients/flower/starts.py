"""Notices where a ServerApp starts its strategy, in any of Flower's three loops.

This changes Flower's classes, so it runs in a worker only.
"""

from __future__ import annotations

import inspect
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import Any, Final

from flwr import app as flower
from flwr.server import Server, SimpleClientManager
from flwr.server.compat.grid_client_proxy import GridClientProxy
from flwr.server.workflow import DefaultWorkflow
from flwr.serverapp.strategy import Strategy

from ledgerfed.tasks.network.clients.flower.dialects import LegacyApi, MessageApi
from ledgerfed.tasks.network.clients.flower.refusal import RefusedAppError
from ledgerfed.tasks.network.clients.flower.strategies import SECURE_AGGREGATION, SUPPORTED, mapped

_SERVER_FIT: Final = Server.fit
_WORKFLOW_CALL: Final = DefaultWorkflow.__call__

Central = Callable[..., Any]
"""Evaluates a model on the ServerApp's own data; its first argument is the round."""


@dataclass(frozen=True, slots=True)
class Start:
    """A strategy that is about to run so many `rounds`.

    `first` is the first model, unless a client is to give it. `evaluation` asks a copy of the strategy how it
    would have a model evaluated in round 1.
    """

    api: MessageApi
    strategy: Any
    rounds: int
    first: Any
    central: Central | None
    evaluation: Callable[[Any, Any], Any]


@dataclass(frozen=True, slots=True)
class Terms:
    """What the strategy runs with in place of the app's values."""

    rounds: int
    first: Any
    central: Central | None


def watch_starts(starting: Callable[[Start], Terms]) -> None:
    """Have `starting` called before a strategy runs; it may wait."""

    def attribute(strategy: Any, name: str) -> Any:
        found = object.__getattribute__(strategy, name)
        return partial(_start, starting, strategy, found) if name == "start" else found

    def fit(server: Any, num_rounds: int, timeout: float | None) -> Any:
        if type(server) is not Server:
            raise _own_loop(type(server).__name__)
        _require_simple_manager(server.client_manager())
        rounds = _start_legacy(starting, server.strategy, server.client_manager, num_rounds)
        return _SERVER_FIT(server, rounds, timeout)

    def call(workflow: Any, grid: Any, context: Any) -> None:
        for part in (workflow.fit_workflow, workflow.evaluate_workflow):
            name = getattr(part, "__name__", type(part).__name__)
            if name.startswith("SecAgg"):
                raise RefusedAppError(f"the app's {name} {SECURE_AGGREGATION}")
            if not name.startswith("default_"):
                raise _own_loop(name)
        _require_simple_manager(context.client_manager)
        # The workflow registers nodes with its own manager only once it runs. Until then, a strategy that
        # sampled from that one would wait for a day.
        config = context.config
        config.num_rounds = _start_legacy(
            starting, context.strategy, partial(_manager_with_nodes, grid), config.num_rounds
        )
        _WORKFLOW_CALL(workflow, grid, context)

    Strategy.__getattribute__ = attribute  # unlike a new `start`, this also meets a subclass's own
    Server.fit = fit
    DefaultWorkflow.__call__ = call


def _start(
    starting: Callable[[Start], Terms], strategy: Any, start: Any, /, *given: Any, **named: Any
) -> Any:
    mapped(strategy)
    usual = inspect.signature(partial(Strategy.start, strategy))
    own = inspect.signature(start)
    needed = {"grid", "initial_arrays", "num_rounds"}
    signature = own if needed <= own.parameters.keys() else usual
    if len(given) > len(signature.parameters):
        raise _own_loop(f"{type(strategy).__name__}.start")
    named |= dict(zip(signature.parameters, given, strict=False))
    if not needed - {"num_rounds"} <= named.keys():
        raise _own_loop(f"{type(strategy).__name__}.start")
    config = dict(named.get("evaluate_config") or {})
    terms = starting(
        Start(
            api=MessageApi(),
            strategy=strategy,
            rounds=named.get("num_rounds", signature.parameters["num_rounds"].default),
            first=named["initial_arrays"],
            central=named.get("evaluate_fn"),
            evaluation=lambda twin, model: type(twin).configure_evaluate(
                twin, 1, model, flower.ConfigRecord(dict(config)), named["grid"]
            ),
        )
    )
    named |= {"num_rounds": terms.rounds, "initial_arrays": terms.first}
    if named.get("evaluate_fn") is not None:
        named["evaluate_fn"] = terms.central
    return start(**named)


def _require_simple_manager(manager: Any) -> None:
    if type(manager) is not SimpleClientManager:
        raise RefusedAppError(
            f"the app's {type(manager).__name__} chooses the clients, and the ledger draws them here; use "
            "SimpleClientManager"
        )


def _manager_with_nodes(grid: Any) -> Any:
    """Return a new client manager in which the grid's present nodes are registered."""
    manager = SimpleClientManager()
    for node_id in grid.get_node_ids():
        manager.register(GridClientProxy(node_id=node_id, grid=grid, run_id=grid.run.run_id))
    return manager


def _start_legacy(
    starting: Callable[[Start], Terms], strategy: Any, get_manager: Callable[[], Any], rounds: int
) -> int:
    mapped(strategy)
    api, first = LegacyApi(), strategy.initialize_parameters(client_manager=get_manager())
    terms = starting(
        Start(
            api=api,
            strategy=strategy,
            rounds=rounds,
            first=None if first is None else api.as_record(first),
            central=strategy.evaluate,
            evaluation=lambda twin, model: type(twin).configure_evaluate(
                twin, 1, api.parameters(model), get_manager()
            ),
        )
    )
    strategy.initialize_parameters = lambda *_, **__: api.parameters(terms.first)
    strategy.evaluate = terms.central or (lambda *_, **__: None)
    return terms.rounds


def _own_loop(name: str) -> RefusedAppError:
    return RefusedAppError(
        f"the app's {name} runs the rounds in its own way; use Flower's usual loop with {SUPPORTED}"
    )
