"""What differs between the strategies of Flower's Message API and the legacy ones.

Both send RecordDicts in the end, so models are ArrayRecords here, and instructions and replies RecordDicts.
"""

from __future__ import annotations

import importlib
from collections.abc import Sequence
from types import SimpleNamespace
from typing import Any, Final

from flwr import app as flower
from flwr import common

from ledgerfed.tasks.network.clients.flower.records import copied

TRAIN: Final = "train"
EVALUATE: Final = "evaluate"
FIRST_NODE: Final = 2
"""The id of the first member; 1 is Flower's SuperLink."""
Reply = tuple[int, Any]
"""A node's id and its RecordDict."""


def legacy_records() -> Any:
    """Return Flower's conversions between legacy types and records, which have moved between versions."""
    try:
        return importlib.import_module("flwr.compat.common.recorddict_compat")
    except ModuleNotFoundError:
        return importlib.import_module("flwr.common.recorddict_compat")


def message(records: Any, kind: str, node: int, step: int) -> Any:
    """Return a Message to a node in round `step`."""
    return flower.Message(records, dst_node_id=node, message_type=kind, group_id=str(step))


class MessageApi:
    """A strategy of `flwr.serverapp.strategy`."""

    configure = {TRAIN: "configure_train", EVALUATE: "configure_evaluate"}  # noqa: RUF012 - never changed
    aggregate = {TRAIN: "aggregate_train", EVALUATE: "aggregate_evaluate"}  # noqa: RUF012 - never changed
    fraction = "fraction_train"
    minimums = ("min_train_nodes", "min_evaluate_nodes", "min_available_nodes")

    def weight_key(self, strategy: Any) -> str:
        """Return the metric that holds a reply's number of examples."""
        return str(strategy.weighted_by_key)

    def sent(self, kind: str, instruction: Any) -> Any:
        """Return the RecordDict of one of the instructions that a `configure` method returned."""
        del kind
        return instruction.content

    def answers(self, kind: str, step: int, replies: Sequence[Reply]) -> tuple[Any, ...]:
        """Return the arguments of an `aggregate` method, after the round's number."""
        asked = (message(flower.RecordDict(), kind, node, step) for node, _ in replies)
        return ([flower.Message(one[1], reply_to=to) for one, to in zip(replies, asked, strict=True)],)

    def updates(self, strategy: Any, answers: Sequence[Any]) -> list[tuple[Any, Any]]:
        """Return the model and the weight of each answer to training."""
        contents = [answer.content for answer in answers]
        weights = (next(iter(one.metric_records.values())).get(strategy.weighted_by_key) for one in contents)
        return list(zip((next(iter(one.array_records.values())) for one in contents), weights, strict=True))

    def aggregated(self, strategy: Any, model: Any, answers: Sequence[Any]) -> tuple[Any, Any]:
        """Return what training's `aggregate` method returns, with `model` as its result."""
        contents = [answer.content for answer in answers]
        metrics = strategy.train_metrics_aggr_fn(contents, strategy.weighted_by_key) if contents else None
        return None if model is None else copied(model), metrics

    def unevaluated(self) -> Any:
        """Return what evaluation's `aggregate` method returns without replies."""
        return None

    def as_record(self, model: Any) -> Any:
        """Return the model in a strategy's result as an ArrayRecord."""
        return model

    def trained(self, strategy: Any, model: Any, examples: int) -> Any:
        """Return the least RecordDict with which a ClientApp answers training."""
        metrics = flower.MetricRecord({strategy.weighted_by_key: examples})
        return flower.RecordDict({strategy.arrayrecord_key: model, "metrics": metrics})


class LegacyApi(MessageApi):
    """A strategy of `flwr.server.strategy`."""

    configure = {TRAIN: "configure_fit", EVALUATE: "configure_evaluate"}  # noqa: RUF012 - never changed
    aggregate = {TRAIN: "aggregate_fit", EVALUATE: "aggregate_evaluate"}  # noqa: RUF012 - never changed
    fraction = "fraction_fit"
    minimums = ("min_fit_clients", "min_evaluate_clients", "min_available_clients")

    def weight_key(self, strategy: Any) -> str:
        del strategy
        return "num_examples"

    def sent(self, kind: str, instruction: Any) -> Any:
        records = legacy_records()
        convert = records.fitins_to_recorddict if kind == TRAIN else records.evaluateins_to_recorddict
        return convert(instruction[1], keep_input=True)

    def answers(self, kind: str, step: int, replies: Sequence[Reply]) -> tuple[Any, ...]:
        del step
        records = legacy_records()
        results = [
            records.recorddict_to_fitres(one, True)
            if kind == TRAIN
            else records.recorddict_to_evaluateres(one)
            for _, one in replies
        ]
        proxies = (SimpleNamespace(cid=str(node), node_id=node) for node, _ in replies)
        return list(zip(proxies, results, strict=True)), []

    def updates(self, strategy: Any, answers: Sequence[Any]) -> list[tuple[Any, Any]]:
        del strategy
        return [(self.as_record(result.parameters), result.num_examples) for _, result in answers]

    def aggregated(self, strategy: Any, model: Any, answers: Sequence[Any]) -> tuple[Any, Any]:
        combine = strategy.fit_metrics_aggregation_fn
        pairs = [(result.num_examples, result.metrics) for _, result in answers]
        return None if model is None else self.parameters(model), combine(pairs) if combine and pairs else {}

    def unevaluated(self) -> Any:
        return None, {}

    def as_record(self, model: Any) -> Any:
        return legacy_records().parameters_to_arrayrecord(model, keep_input=True)

    def parameters(self, model: Any) -> Any:
        """Return an ArrayRecord as legacy `Parameters`."""
        return legacy_records().arrayrecord_to_parameters(model, keep_input=True)

    def trained(self, strategy: Any, model: Any, examples: int) -> Any:
        del strategy
        result = common.FitRes(common.Status(common.Code.OK, ""), self.parameters(model), examples, {})
        return legacy_records().fitres_to_recorddict(result, keep_input=True)
