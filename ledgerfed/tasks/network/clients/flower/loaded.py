"""An app in a worker: it answers the requests of `hosting`.

A request names the member, and brings its `Context.state`. So one worker can serve all members of a
simulation, and the two workers of a node have the same state.
"""

from __future__ import annotations

import importlib
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import asdict
from typing import Any

from flwr import app as flower
from flwr import common

from ledgerfed.errors import FitError
from ledgerfed.tasks.network.clients.class_names import stated_class_names
from ledgerfed.tasks.network.clients.client_calls import Array, CheckedClient, members_code
from ledgerfed.tasks.network.clients.flower import client_app
from ledgerfed.tasks.network.clients.flower.aggregation import overrides_aggregation, try_aggregation
from ledgerfed.tasks.network.clients.flower.dialects import EVALUATE, TRAIN, LegacyApi, Reply, legacy_records
from ledgerfed.tasks.network.clients.flower.folder import AppOptions
from ledgerfed.tasks.network.clients.flower.frozen_rest import app_traits
from ledgerfed.tasks.network.clients.flower.grid import RUN_ID
from ledgerfed.tasks.network.clients.flower.records import (
    Content,
    array_record,
    content_of,
    packed,
    records_of,
    unpacked,
)
from ledgerfed.tasks.network.clients.flower.refusal import RefusedAppError
from ledgerfed.tasks.network.clients.flower.server import ServerRun
from ledgerfed.tasks.network.clients.flower.strategies import mapped
from ledgerfed.tasks.network.clients.worker_wire import Message

Request = dict[str, Any]


class LoadedApp:
    """A ClientApp, and the function that imports its ServerApp if it has one."""

    def __init__(self, client: Any, options: AppOptions, server: Callable[[], Any] | None = None) -> None:
        client_app.require_trainer(client)
        _name_this_task()
        self._client, self._options, self._load_server = client, options, server
        self._run: ServerRun | None = None

    def answer(self, request: Request, arrays: list[Array]) -> Message:
        """Return the reply to a request; `refused` in it says why no later one can succeed."""
        answers = {
            "survey": self._survey,
            "traits": self._traits,
            "classes": self._classes,
            "strict_classes": self._strict_classes,
            "instruction": self._instruction,
            "certified": self._certified,
            "evaluated": self._evaluated,
            "finish": self._finish,
            TRAIN: self._train,
            EVALUATE: self._evaluate,
        }
        try:
            with members_code("the app"):
                return answers[request["ask"]](request, arrays)
        except RefusedAppError as error:
            return {"refused": str(error)}, []
        except FitError:
            if request["ask"] not in (TRAIN, EVALUATE):
                self._run = None  # the next request starts the ServerApp anew
            raise

    def _server(self, request: Request) -> ServerRun:
        """Return the ServerApp's run, which is a new one if the members have changed the number of rounds."""
        assert self._load_server is not None
        run, rounds = self._run, request["rounds"]
        if run is None or (run.has_begun and rounds and rounds != run.rounds):
            run = self._run = ServerRun(
                self._load_server(),
                self._options.run_config,
                request["nodes"],
                first=lambda: self._clients_model(request),
                central=self._options.calls_evaluate_fn,
            )
        run.rounds = rounds or run.rounds
        run.have_nodes(request["nodes"])
        return run

    def _survey(self, request: Request, _: list[Array]) -> Message:
        found: Request = {
            "mods": client_app.mod_names(self._client),
            "evaluates": client_app.handles(self._client, EVALUATE),
            "node_config": self._options.node_config,
            "notes": [],
        }
        if self._load_server is None:
            model = self._clients_model(request)
        else:
            run = self._server(request)
            api, strategy, model = run.start.api, run.start.strategy, run.first
            if request["founds"] and overrides_aggregation(api, strategy):
                try_aggregation(api, strategy, model)
            fraction, fewest = getattr(strategy, api.fraction), getattr(strategy, api.minimums[0])
            if not fraction:
                raise RefusedAppError(f"the app's {api.fraction} is 0, so nobody would train; raise it")
            one = mapped(strategy)
            plan = one.plan | {"rounds": run.start.rounds, "fraction": fraction}
            found |= {"strategy": one.name, "plan": plan, "fewest": fewest, "notes": one.notes}
        arrays = model.to_numpy_ndarrays()
        names = self._legacy_names(request, arrays) if client_app.is_legacy(self._client) else None
        return found | {"names": names or list(model)}, arrays

    def _traits(self, request: Request, arrays: list[Array]) -> Message:
        trial = request | {"step": 1, "state": [], "keeps": False}

        def train() -> None:
            instruction, _ = self._instruction(trial, [])
            self._run = None  # the rounds need a ServerApp that has not begun
            self._train(trial | instruction, arrays)

        handlers = (lambda: self._evaluate(trial, arrays), train)
        return asdict(app_traits(handlers, arrays, self._options, is_pinned=request["is_pinned"])), []

    def _classes(self, request: Request, _: list[Array]) -> Message:
        """Return the class names in the node config, else in the run config, else of a NumPyClient."""
        context, notes = self._context(request), list[str]()
        for config in context.node_config, context.run_config:
            if (given := config.get("class_names", config.get("class-names"))) is not None:
                return {"classes": stated_class_names(given, notes.append), "notes": notes}, []
        try:
            classes = self._legacy_client(request).class_names(notes.append)
        except FitError as error:  # that costs the member its rounds, and does not end a simulation
            classes, notes = None, [str(error)]
        return {"classes": classes, "notes": notes}, []

    def _strict_classes(self, request: Request, _: list[Array]) -> Message:
        """Return `strict_classes` of the node or run config, else of a NumPyClient that states the names."""
        context = self._context(request)
        for config in context.node_config, context.run_config:
            if (given := config.get("strict_classes", config.get("strict-classes"))) is not None:
                return {"is_strict": given is True}, []
        if {"class_names", "class-names"} & {*context.node_config, *context.run_config}:
            return {"is_strict": False}, []
        return {"is_strict": self._legacy_client(request).strict_classes}, []

    def _instruction(self, request: Request, _: list[Array]) -> Message:
        if self._load_server is None:
            return {"content": self._usual(TRAIN, request["step"]), "weight_key": self._usual_key()}, []
        run = self._server(request)
        key = run.start.api.weight_key(run.start.strategy)
        return {"content": run.training(request["step"]), "weight_key": key}, []

    def _certified(self, request: Request, arrays: list[Array]) -> Message:
        if self._load_server is not None:
            model = array_record(request["names"], arrays)
            self._server(request).certified(request["step"], model, _replies(request, model))
        return {}, []

    def _evaluated(self, request: Request, _: list[Array]) -> Message:
        if self._load_server is None:
            return {"metrics": {}, "failure": None}, []
        run = self._server(request)
        run.evaluated(_replies(request, flower.ArrayRecord()))
        return {"metrics": run.metrics, "failure": run.failure}, []

    def _finish(self, _: Request, __: list[Array]) -> Message:
        if self._run is not None:
            self._run.finish()
        return {}, []

    def _train(self, request: Request, arrays: list[Array]) -> Message:
        names = request["names"]
        reply, head, state = self._call(TRAIN, request["content"], request["weight_key"], request, arrays)
        if "examples" not in head or not reply.array_records:
            raise FitError("the ClientApp's train returns no model; answer with one ArrayRecord")
        model = next(iter(reply.array_records.values()))
        if client_app.is_legacy(self._client):
            return head, [*model.to_numpy_ndarrays(), *state]
        if odd := sorted({*model} ^ {*names}):
            raise FitError(
                f"the ClientApp's train {'adds' if odd[0] in model else 'leaves out'} the array {odd[0]!r}; "
                "return the arrays that it was sent"
            )
        return head, [*(model[name].numpy() for name in names), *state]

    def _evaluate(self, request: Request, arrays: list[Array]) -> Message:
        if not client_app.handles(self._client, EVALUATE):
            return {}, []
        if self._load_server is None:
            content, key = self._usual(EVALUATE, request["step"]), self._usual_key()
        else:
            run = self._server(request)
            content, key = run.evaluation(), run.start.api.weight_key(run.start.strategy)
        _, head, state = self._call(EVALUATE, content, key, request, arrays)
        if "examples" in head and (name := client_app.loss_name(head["metrics"], self._options.loss_metric)):
            head["loss"] = head["metrics"].pop(name)
        return head, state

    def _call(
        self, kind: str, content: Content, weight_key: str, request: Request, arrays: list[Array]
    ) -> tuple[Any, Request, list[Array]]:
        """Return the app's reply, what the node needs of it, and the state after it if that is to be kept."""
        size = len(request["names"])
        records = records_of(content, array_record(request["names"], arrays[:size]))
        for config in list(records.config_records.values())[:1]:
            config.update(request["config"])
        context = self._context(request, zip(request["state"], arrays[size:], strict=True))
        reply = client_app.reply_of(self._client, records, kind, request["step"], context)
        if not client_app.is_implemented(reply):
            return reply, {}, []
        metrics = client_app.metrics_of(reply)
        examples = metrics.pop(weight_key, None)
        if examples is None or not examples.is_integer() or examples < 1:
            raise FitError(
                f"the ClientApp's {kind} gives {'no' if examples is None else f'{examples:g} as'} "
                f"{weight_key!r}; put its number of examples into its MetricRecord"
            )
        state = dict(context.state) if request["keeps"] else {}
        head = {"examples": int(examples), "metrics": metrics, "state": list(state)}
        head["reply"] = content_of(reply, f"the ClientApp's {kind}")
        return reply, head, [packed(record) for record in state.values()]

    def _context(self, request: Request, state: Any = ()) -> Any:
        records = flower.RecordDict({name: unpacked(data) for name, data in state})
        node_config = self._options.node_config | request["node_config"]
        return flower.Context(RUN_ID, request["node"], node_config, records, dict(self._options.run_config))

    def _usual(self, kind: str, step: int) -> Content:
        """Return what FedAvg would send; it stands in for the ServerApp that a lone ClientApp lacks."""
        config = flower.ConfigRecord(dict.fromkeys(("server-round", "server_round", "current_round"), step))
        prefix = "fitins" if kind == TRAIN else "evaluateins"
        is_legacy = client_app.is_legacy(self._client)
        names = (f"{prefix}.parameters", f"{prefix}.config") if is_legacy else ("arrays", "config")
        return content_of(flower.RecordDict({names[0]: flower.ArrayRecord(), names[1]: config}), "FedAvg")

    def _usual_key(self) -> str:
        return LegacyApi().weight_key(None) if client_app.is_legacy(self._client) else "num-examples"

    def _clients_model(self, request: Request) -> Any:
        """Return the model that a legacy client has; an app with handlers has none."""
        if not client_app.is_legacy(self._client):
            return flower.ArrayRecord()
        asked = legacy_records().getparametersins_to_recorddict(common.GetParametersIns({}))
        reply = client_app.reply_of(self._client, asked, "get_parameters", 0, self._context(request))
        given = legacy_records().recorddict_to_getparametersres(reply, keep_input=True).parameters
        arrays = common.parameters_to_ndarrays(given) or list(self._modules_arrays(request).values())
        return array_record([str(at) for at in range(len(arrays))], arrays)

    def _legacy_names(self, request: Request, arrays: Sequence[Array]) -> list[str] | None:
        """Return the names in a NumPyClient's PyTorch module, by which running statistics are known."""
        own = self._modules_arrays(request) if request["founds"] else {}
        return list(own) if [one.shape for one in own.values()] == [one.shape for one in arrays] else None

    def _modules_arrays(self, request: Request) -> dict[str, Array]:
        client = self._legacy_client(request)
        with suppress(FitError):  # it has neither parameters nor one module, or is no NumPyClient
            return client.named_arrays({})
        return {}

    def _legacy_client(self, request: Request) -> CheckedClient:
        """Return what the app's `client_fn` makes; without one, a client that has nothing."""
        make = client_app.client_fn_of(self._client)
        if make is None:
            return CheckedClient(None, 0)
        with members_code("the app's client_fn"):
            takes_cid = "cid" in make.__code__.co_varnames[:1] if hasattr(make, "__code__") else False
            context = self._context(request)
            client = make(str(context.node_config.get("partition-id", 0)) if takes_cid else context)
        return CheckedClient(client, request["limit"])


def _replies(request: Request, model: Any) -> list[Reply]:
    return [
        (node, records_of(content, flower.ArrayRecord(dict(model)))) for node, content in request["replies"]
    ]


def _name_this_task() -> None:
    """Let a Message be made outside Flower's runtime; older versions need nothing."""
    with suppress(ModuleNotFoundError):
        identity = importlib.import_module("flwr.supercore.task_identity").TaskIdentity
        identity.run_id, identity.node_id, identity.task_id = RUN_ID, 1, 1
