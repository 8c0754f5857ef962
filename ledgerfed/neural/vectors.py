"""Converts between a member's float32 vector and the shards of integers that the federation exchanges."""

from __future__ import annotations

from typing import Any

import numpy as np
import numpy.typing as npt

from ledgerfed.aggregation.differences import DIFFERENCE_BITS, encode_difference, in_blocks
from ledgerfed.aggregation.integers import Integers
from ledgerfed.aggregation.sharded import model_values, update_blocks
from ledgerfed.aggregation.shards import MODEL_BITS, encode_shard
from ledgerfed.errors import InvalidValueError
from ledgerfed.neural.learner import Vector
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.network_basis import NetworkBasis, Training
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.vector import ReadShard, VectorUpdate


def model_shards(vector: npt.NDArray[np.floating[Any]], shard_size: int, scale: int) -> list[bytes]:
    """Return the shards of a model with these values [size], rounded to 2^-scale.

    Raises:
        InvalidValueError: a value is not finite, or too large for the grid.
    """
    _require_within(vector, MODEL_BITS - scale, "model", "initialise it with smaller values")
    parts = (vector[start : start + shard_size] for start in range(0, len(vector), shard_size))
    return [encode_shard(np.rint(part.astype(np.float64) * 2.0**scale).astype(np.int64)) for part in parts]


def read_model(basis: NetworkBasis, model: GlobalModel, read: ReadShard) -> Vector:
    """Return the values of a model; InvalidValueError: it does not fit the basis."""
    vector = np.empty(basis.size, np.float32)
    for span, values in zip(basis.spans, model_values(basis, model, read), strict=True):
        vector[span.start : span.stop] = values
    vector *= np.float32(2.0**-basis.scale)
    return vector


def read_difference(basis: NetworkBasis, update: VectorUpdate, read: ReadShard) -> Vector:
    """Return what an update adds to its base model; InvalidValueError: it does not fit the basis."""
    vector = np.empty(basis.size, np.float32)
    for span, blocks in zip(basis.spans, update_blocks(basis, update, read), strict=True):
        steps = np.ldexp(np.float32(1), (blocks.shifts - basis.scale).astype(np.int32))
        vector[span.start : span.stop] = (blocks.mantissas * steps[:, None]).reshape(-1)[: len(span)]
    return vector


class Compressor:
    """Makes a member's differences small: top-k and few bits, with error feedback.

    `residual` is what earlier updates left out, by sparsity or by rounding. It is added to the next
    difference (Stich, Cordonnier and Jaggi, NeurIPS 2018). `shards` replaces that array and never writes into
    it, so a caller can put the old one back.
    """

    def __init__(self, basis: NetworkBasis, training: Training) -> None:
        """Start without a residual."""
        self._basis, self._bits = basis, training.bits
        trained = basis.size - sum(len(held) for held in basis.frozen)
        self._kept = None if training.top_k == ONE else -(-trained * training.top_k // ONE)
        self.residual: Vector = np.zeros(basis.size, np.float32)

    def shards(self, difference: Vector) -> list[bytes]:
        """Return the shards of an update for this difference from the base model, float32 [size].

        Raises:
            InvalidValueError: it has another size, or a value is not finite or too large. The residual stays.
        """
        basis = self._basis
        if difference.shape != self.residual.shape:
            raise InvalidValueError(
                f"the network has {basis.size} values, and the difference has the shape {difference.shape}"
            )
        with np.errstate(over="ignore"):  # what overflows is refused below
            owed = np.add(difference, self.residual, dtype=np.float32)
        for held in basis.frozen:
            owed[held.start : held.stop] = 0
        remedy = "lower the learning rate, or standardise the inputs"
        _require_within(owed, DIFFERENCE_BITS - basis.scale, "update", remedy)
        chosen = owed if self._kept is None else _largest(owed, self._kept)
        shards = []
        for span in basis.spans:
            here = slice(span.start, span.stop)
            sent = _rounded(chosen[here] * np.float32(2.0**basis.scale), self._bits)
            owed[here] -= sent.astype(np.float32) * np.float32(2.0**-basis.scale)
            shards.append(encode_difference(sent))
        self.residual = owed
        return shards


def _largest(vector: Vector, count: int) -> Vector:
    """Return the vector with zeros for all but its `count` largest magnitudes; of equal ones, the first."""
    sizes = np.abs(vector)
    least = np.partition(sizes, -count)[-count]
    kept = sizes > least
    kept[np.flatnonzero(sizes == least)[: count - np.count_nonzero(kept)]] = True
    largest: Vector = vector * kept
    return largest


def _rounded(values: Vector, bits: int) -> Integers:
    """Return the nearest integers that have mantissas of so many bits, with one shift for each block."""
    blocks = in_blocks(values)
    peaks = np.abs(blocks).max(axis=1, keepdims=True).astype(np.float64)
    shifts = np.maximum(np.frexp(peaks / (2 ** (bits - 1) - 0.5))[1], 0)
    mantissas = np.rint(blocks * np.ldexp(np.float32(1), -shifts))
    rounded: Integers = mantissas.astype(np.int64) << shifts
    return rounded.reshape(-1)[: len(values)]


def _require_within(vector: npt.NDArray[np.floating[Any]], bits: int, what: str, remedy: str) -> None:
    most = 1 << bits
    if not -most <= float(vector.min(initial=0)) <= float(vector.max(initial=0)) <= most:
        at = int(np.argmin(np.abs(vector.astype(np.float64)) <= most))
        raise InvalidValueError(
            f"value {at:,} of the {what} is {vector[at]:g}, and must be a number within ±{most:,}; {remedy}"
        )
