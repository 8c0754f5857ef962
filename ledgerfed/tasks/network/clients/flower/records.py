"""Turns Flower's records into bytes and back, without pickle.

A `Content` is the records of a message as JSON. The model stays out of it, since it travels as arrays.
"""

from __future__ import annotations

import base64
import io
from collections.abc import Mapping, Sequence
from typing import Any, TypeAlias

import numpy as np
from flwr import app as flower

from ledgerfed.tasks.network.clients.client_calls import Array
from ledgerfed.tasks.network.clients.flower.refusal import RefusedAppError
from ledgerfed.tasks.network.clients.worker_wire import receive, send

Content: TypeAlias = dict[str, str | None]
"""Each record by its name, in base64; None marks the model's place."""


def packed(record: Any) -> Array:
    """Return an ArrayRecord, a MetricRecord or a ConfigRecord as uint8 [bytes]."""
    buffer = io.BytesIO()
    if isinstance(record, flower.ArrayRecord):
        items = {key: [one.dtype, list(one.shape), one.stype] for key, one in record.items()}
        data = [np.frombuffer(one.data, np.uint8) for one in record.values()]
        send(buffer, {"kind": "array", "items": items}, data)
    else:
        kind = "metric" if isinstance(record, flower.MetricRecord) else "config"
        send(buffer, {"kind": kind, "items": {key: _as_json(value) for key, value in record.items()}})
    return np.frombuffer(buffer.getvalue(), np.uint8)


def unpacked(data: Array) -> Any:
    """Return the record that `packed` wrote."""
    head, arrays = receive(io.BytesIO(data.tobytes()))
    if head["kind"] == "array":
        pairs = zip(head["items"].items(), arrays, strict=True)
        return flower.ArrayRecord(
            {
                key: flower.Array(dtype, tuple(shape), stype, one.tobytes())
                for (key, (dtype, shape, stype)), one in pairs
            }
        )
    kind = flower.MetricRecord if head["kind"] == "metric" else flower.ConfigRecord
    return kind({key: _from_json(value) for key, value in head["items"].items()})


def content_of(records: Any, sender: str) -> Content:
    """Return a message's RecordDict without the model; RefusedAppError: it has arrays besides."""
    if len(records.array_records) > 1:
        raise RefusedAppError(
            f"{sender} sends several ArrayRecords ({', '.join(records.array_records)}), and members share "
            "only the model; send one, and keep the others in context.state"
        )
    return {
        name: None if name in records.array_records else base64.b64encode(packed(record).data).decode()
        for name, record in records.items()
    }


def records_of(content: Content, model: Any) -> Any:
    """Return a message's RecordDict with the ArrayRecord `model` in its place."""
    return flower.RecordDict(
        {
            name: model if text is None else unpacked(np.frombuffer(base64.b64decode(text), np.uint8))
            for name, text in content.items()
        }
    )


def array_record(names: Sequence[str], arrays: Sequence[Array]) -> Any:
    """Return the ArrayRecord of a model."""
    return flower.ArrayRecord({name: flower.Array(array) for name, array in zip(names, arrays, strict=True)})


def copied(record: Any) -> Any:
    """Return an ArrayRecord that shares its bytes with `record`; Flower empties some that it is given."""
    return flower.ArrayRecord(dict(record))


def is_same_model(one: Any, other: Any) -> bool:
    """Return whether two ArrayRecords hold the same values in the same order."""
    return len(one) == len(other) and all(
        first.data == second.data or np.array_equal(first.numpy(), second.numpy())
        for first, second in zip(one.values(), other.values(), strict=True)
    )


def numbers_in(record: Mapping[str, Any]) -> dict[str, float]:
    """Return the entries that are numbers; those of a list are named `key.0`, `key.1` and so on."""
    found: dict[str, float] = {}
    for key, value in record.items():
        named = (
            {f"{key}.{at}": one for at, one in enumerate(value)} if isinstance(value, list) else {key: value}
        )
        found |= {name: float(one) for name, one in named.items() if isinstance(one, int | float | np.number)}
    return found


def _as_json(value: Any) -> Any:
    if isinstance(value, bytes):
        return {"base64": base64.b64encode(value).decode()}
    return [_as_json(item) for item in value] if isinstance(value, list) else value


def _from_json(value: Any) -> Any:
    if isinstance(value, dict):
        return base64.b64decode(value["base64"])
    return [_from_json(item) for item in value] if isinstance(value, list) else value
