"""The global model that a round certifies, and its canonical bytes, whose hash the chain records.

A model has one of four *kinds*, by what the federation learns:
- INFORMATION, for forecasts and risks: the coefficients of a linear model, and their precision matrix;
- PREDICTIONS, retired: predictions on agreed inputs, with one precision for all;
- VECTOR, for neural networks: the hashes of the shards that hold the weights;
- TOTALS, for statistics: a JSON document with what the sums have given so far.

Numbers are fixed-point integers, so that every validator gets the same bytes. The bytes begin with four that
name their layout, the *magic*. The *genesis* model is the one before the first round. An update's
*base model* is the global model from which it was trained.
"""

from __future__ import annotations

import struct
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Final

from ledgerfed.errors import InvalidValueError, VerificationError
from ledgerfed.protocol.canonical import parse_canonical
from ledgerfed.protocol.fixedpoint import FixedVector
from ledgerfed.protocol.hashing import keccak, require_hash, require_range
from ledgerfed.protocol.network.vector import VECTOR, require_shards, split_hashes
from ledgerfed.protocol.payload import INFORMATION, MAX_WIDTH, row_start
from ledgerfed.protocol.predictions import PREDICTIONS

TOTALS: Final = 4
"""The number of the kind TOTALS; the other kinds are numbered beside their updates."""
TOTALS_WIDTH: Final = 2
"""The width of every model of totals: the least that a configuration allows. Nothing else reads it."""
_HEADER = struct.Struct("<4sBBH32sIBBH")
"""Magic, kind, 0, width, schema, contributors, the scales of coefficients and of precision, and 0."""
_MAGIC = b"LFM1"
_VECTOR_HEADER = struct.Struct("<4s32sII")
"""Magic, schema, contributors and size."""
_VECTOR_MAGIC = b"LFN1"
_TOTALS_HEADER = struct.Struct("<4s32sI")
"""Magic, schema and contributors."""
_TOTALS_MAGIC = b"LFT1"
_NO_VALUES = FixedVector((), 0)


@dataclass(frozen=True, slots=True)
class GlobalModel:
    """The shared model after a certified round. The fields that its `kind` does not use are empty.

    Attributes:
        schema: the hash of what the members have agreed on: the columns, the network or the plan.
        contributors: the number of updates with weight; 0 for the genesis model.
        theta: the d coefficients, or the d predictions.
        precision: the d(d+1)/2 entries of the precision matrix's upper triangle, by rows. Predictions have
            only one.
        kind: INFORMATION, PREDICTIONS, VECTOR or TOTALS.
        size: the number of a network's values.
        shards: the hashes of a network's shards.
        document: the canonical JSON of the totals.
    """

    schema: bytes
    contributors: int
    theta: FixedVector
    precision: FixedVector = field(hash=False)  # long, and theta tells models apart
    kind: int = INFORMATION
    size: int = 0
    shards: tuple[bytes, ...] = ()
    document: bytes = field(default=b"", repr=False)

    def __post_init__(self) -> None:
        require_hash("the schema of a model", self.schema)
        require_range("the contributors of a model", self.contributors, 0, (1 << 32) - 1)
        if self.kind == TOTALS or self.document:
            has_values = self.size or self.shards or not self.theta == self.precision == _NO_VALUES
            if self.kind != TOTALS or not self.document or has_values:
                raise InvalidValueError(
                    "a model of totals has a document and nothing else, and no other has one"
                )
            return
        if self.kind == VECTOR and self.theta == self.precision == _NO_VALUES:
            require_shards("a model", self.size, self.shards)
            return
        if self.size or self.shards:
            raise InvalidValueError("a model has coefficients or shards, not both")
        d = require_range("the width of a model", len(self.theta.values), 1, MAX_WIDTH)
        require_range("the kind of a model", self.kind, INFORMATION, PREDICTIONS)
        needed = _count_precision_values(self.kind, d)
        if len(self.precision.values) != needed:
            raise InvalidValueError(
                f"a model of width {d} needs {needed} values of precision, got {len(self.precision.values)}"
            )

    @property
    def width(self) -> int:
        """The number of its coefficients, predictions or network values; a constant for totals."""
        return TOTALS_WIDTH if self.kind == TOTALS else self.size or len(self.theta.values)

    def hash(self) -> bytes:
        """Return the model hash, keccak-256 of the canonical bytes."""
        return _hash_of(self)


@lru_cache(maxsize=4)
def _hash_of(model: GlobalModel) -> bytes:
    return keccak(encode_model(model))


def genesis_model(
    schema: bytes, width: int, prior: int, theta_scale: int, precision_scale: int, kind: int = INFORMATION
) -> GlobalModel:
    """Return the first model: θ = 0 with precision prior * I (prior at the precision scale)."""
    values = [0] * _count_precision_values(kind, width)
    for i in range(width if kind == INFORMATION else 1):
        values[row_start(i, width)] = prior
    zero = FixedVector((0,) * width, theta_scale)
    return GlobalModel(schema, 0, zero, FixedVector(tuple(values), precision_scale), kind)


def vector_model(schema: bytes, contributors: int, size: int, shards: tuple[bytes, ...]) -> GlobalModel:
    """Return the model of a network federation whose shards have these hashes."""
    return GlobalModel(schema, contributors, _NO_VALUES, _NO_VALUES, VECTOR, size, shards)


def document_model(schema: bytes, contributors: int, document: bytes) -> GlobalModel:
    """Return the model of kind TOTALS that holds this canonical JSON."""
    return GlobalModel(schema, contributors, _NO_VALUES, _NO_VALUES, TOTALS, document=document)


def _count_precision_values(kind: int, d: int) -> int:
    return d * (d + 1) // 2 if kind == INFORMATION else 1


def encode_model(model: GlobalModel) -> bytes:
    """Return the canonical bytes of a model."""
    if model.kind == TOTALS:
        return _TOTALS_HEADER.pack(_TOTALS_MAGIC, model.schema, model.contributors) + model.document
    if model.kind == VECTOR:
        head = _VECTOR_HEADER.pack(_VECTOR_MAGIC, model.schema, model.contributors, model.size)
        return head + b"".join(model.shards)
    header = _HEADER.pack(
        _MAGIC,
        model.kind,
        0,
        model.width,
        model.schema,
        model.contributors,
        model.theta.scale,
        model.precision.scale,
        0,
    )
    return header + model.theta.to_bytes() + model.precision.to_bytes()


def decode_model(data: bytes) -> GlobalModel:
    """Read a model back; InvalidValueError: another kind, a wrong length, or a value out of range."""
    if data.startswith(_VECTOR_MAGIC) and len(data) > _VECTOR_HEADER.size:
        _, schema, contributors, size = _VECTOR_HEADER.unpack_from(data)
        return vector_model(schema, contributors, size, split_hashes(data[_VECTOR_HEADER.size :]))
    if data.startswith(_TOTALS_MAGIC) and len(data) > _TOTALS_HEADER.size:
        _, schema, contributors = _TOTALS_HEADER.unpack_from(data)
        parse_canonical(document := data[_TOTALS_HEADER.size :])
        return document_model(schema, contributors, document)
    if len(data) < _HEADER.size:
        raise InvalidValueError(f"a model has at least {_HEADER.size} bytes, got {len(data)}")
    magic, kind, zero, d, schema, contributors, theta_scale, precision_scale, zeros = _HEADER.unpack_from(
        data
    )
    if magic != _MAGIC or kind not in (INFORMATION, PREDICTIONS):
        raise InvalidValueError(
            f"a model begins with {_MAGIC!r} and kind {INFORMATION} or {PREDICTIONS}, "
            f"got {magic!r} and kind {kind}"
        )
    if zero or zeros:
        raise InvalidValueError(f"the reserved bytes of a model are zero, got {zero} and {zeros}")
    theta_end = _HEADER.size + 8 * d
    size = theta_end + 8 * _count_precision_values(kind, d)
    if len(data) != size:
        raise InvalidValueError(f"a model of width {d} has {size} bytes, got {len(data)}")
    theta = FixedVector.from_bytes(data[_HEADER.size : theta_end], theta_scale)
    return GlobalModel(
        schema, contributors, theta, FixedVector.from_bytes(data[theta_end:], precision_scale), kind
    )


def adopt_model(data: bytes, certified: bytes) -> GlobalModel:
    """Return the model in `data`; VerificationError: its hash is not the one that was `certified`."""
    model = decode_model(data)
    if model.hash() != certified:
        raise VerificationError(
            f"the model hashes to 0x{model.hash().hex()}, the ledger certified 0x{certified.hex()}"
        )
    return model
