"""Converts between a member's float32 vector and the shards of integers that the federation exchanges."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from ledgerfed.consensus.aggregation.differences import BLOCK, DIFFERENCE_BITS, encode_difference, in_blocks
from ledgerfed.consensus.aggregation.integers import Integers
from ledgerfed.consensus.aggregation.sharded import model_words, update_blocks
from ledgerfed.consensus.aggregation.shards import MODEL_BITS, encode_shard
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.network.basis import NetworkBasis, Training
from ledgerfed.protocol.network.vector import ReadShard, VectorUpdate
from ledgerfed.protocol.score import ONE
from ledgerfed.tasks.network.clients.learner import Vector
from ledgerfed.tasks.network.clients.running_statistics import as_members_see

type _Flags = npt.NDArray[np.bool_]
_EPSILON: Final = 1e-5
"""What batch norm adds to a variance, by PyTorch's default."""
_TOLERANCE: Final = 1 / 8
"""The share of a running variance by which rounding may miss it."""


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
    for span, values in zip(basis.spans, model_words(basis, model, read), strict=True):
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


def moved(basis: NetworkBasis, base: Vector, difference: Vector) -> Vector:
    """Return the base model plus a difference; a variance that would be negative stays, as in a round."""
    found = base + difference
    for held in basis.variances:
        here = slice(held.start, held.stop)
        np.copyto(found[here], base[here], where=found[here] < 0)
    return found


class Compressor:
    """Makes a member's differences small: top-k and few bits, with error feedback.

    `residual` is what earlier updates left out, by sparsity or by rounding. It is added to the next
    difference (Stich, Cordonnier and Jaggi, NeurIPS 2018). `shards` replaces that array and never writes into
    it, so a caller can put the old one back.

    Running statistics are sent beside the top k, and nothing of them is owed: a member measures them again
    from the next model, so feedback would count a difference twice. Rounding takes no variance below zero.
    A block in which 8 bits would miss a variance has 16; `coarse` names the tensors where those miss too.
    """

    def __init__(self, basis: NetworkBasis, training: Training) -> None:
        """Start without a residual."""
        self._basis = basis = as_members_see(basis)
        self._bits = training.bits if basis.size > 1 else 16  # else members would send copies by chance
        self._statistics, self._variances = _indices(basis.statistics), _indices(basis.variances)
        trained = basis.size - sum(len(held) for held in basis.frozen) - len(self._statistics)
        self._kept = None if training.top_k == ONE else -(-trained * training.top_k // ONE)
        self.coarse: tuple[str, ...] = ()
        self.was_empty = False
        """Whether the last difference was rounded to zeros."""
        self.residual: Vector = np.zeros(basis.size, np.float32)

    def shards(self, difference: Vector, base: Vector | None = None) -> list[bytes]:
        """Return the shards of an update for this difference from the `base` model, float32 [size].

        Without `base`, running variances are rounded as all values are.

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
        chosen, shards, missed = self._chosen(owed), [], []
        self.was_empty = True
        for span in basis.spans:
            here = slice(span.start, span.stop)
            values = chosen[here] * np.float32(2.0**basis.scale)
            places = self._variances[slice(*np.searchsorted(self._variances, [span.start, span.stop]))]
            if base is None or not places.size:
                sent = _rounded(values, self._bits)
            else:
                sent, is_missed = self._with_variances(values, places - span.start, base[places])
                missed += places[is_missed].tolist()
            owed[here] -= sent.astype(np.float32) * np.float32(2.0**-basis.scale)
            self.was_empty = self.was_empty and not sent.any()
            shards.append(encode_difference(sent))
        owed[self._statistics] = 0
        self.residual, self.coarse = owed, _names_at(basis, missed)
        return shards

    def _chosen(self, owed: Vector) -> Vector:
        if not self._kept:
            return owed
        weights = owed.copy()
        weights[self._statistics] = 0
        chosen = _largest(weights, self._kept)
        chosen[self._statistics] = owed[self._statistics]
        return chosen

    def _with_variances(self, values: Vector, places: Integers, base: Vector) -> tuple[Integers, _Flags]:
        """Return a shard's rounded values, and which of the variances at its `places` they miss."""
        unit = 2.0**self._basis.scale
        before = base.astype(np.float64) * unit
        allowed = _TOLERANCE * (np.abs(before + values[places]) + _EPSILON * unit) + 1
        least = np.full(len(values), -np.inf)
        least[places] = -before
        bits = np.full((-(-len(values) // BLOCK), 1), self._bits)
        sent = _rounded(values, bits, least)
        is_missed = np.abs(sent[places] - values[places]) > allowed
        if is_missed.any():
            bits[places[is_missed] // BLOCK] = 16
            sent = _rounded(values, bits, least)
        return sent, np.abs(sent[places] - values[places]) > allowed


def _indices(positions: Sequence[range]) -> Integers:
    return np.concatenate([np.arange(held.start, held.stop) for held in (range(0), *positions)])


def _names_at(basis: NetworkBasis, places: Sequence[int]) -> tuple[str, ...]:
    ends = np.cumsum([tensor.size for tensor in basis.tensors])
    return tuple(basis.tensors[at].name for at in np.unique(np.searchsorted(ends, places, "right")))


def _largest(vector: Vector, count: int) -> Vector:
    """Return the vector with zeros for all but its `count` largest magnitudes; of equal ones, the first."""
    sizes = np.abs(vector)
    least = np.partition(sizes, -count)[-count]
    kept = sizes > least
    kept[np.flatnonzero(sizes == least)[: count - np.count_nonzero(kept)]] = True
    largest: Vector = vector * kept
    return largest


def _rounded(values: Vector, bits: int | Integers, least: npt.NDArray[np.float64] | None = None) -> Integers:
    """Return the nearest integers that have mantissas of so many bits, with one shift for each block.

    `bits` may be one number a block, [blocks, 1]. No value is rounded down below its `least`.
    """
    blocks = in_blocks(values)
    peaks = np.abs(blocks).max(axis=1, keepdims=True).astype(np.float64)
    shifts = np.maximum(np.frexp(peaks / (2 ** (bits - 1) - 0.5))[1], 0)
    mantissas = np.rint(blocks * np.ldexp(np.float32(1), -shifts))
    if least is not None:
        lowest = np.ceil(np.ldexp(in_blocks(least), -shifts))
        mantissas = np.maximum(mantissas, np.minimum(lowest, np.ceil(np.ldexp(blocks, -shifts))))
        mantissas = np.minimum(mantissas, 2 ** (bits - 1) - 1)
    rounded: Integers = mantissas.astype(np.int64) << shifts
    return rounded.reshape(-1)[: len(values)]


def _require_within(vector: npt.NDArray[np.floating[Any]], bits: int, what: str, remedy: str) -> None:
    most = 1 << bits
    if not -most <= float(vector.min(initial=0)) <= float(vector.max(initial=0)) <= most:
        at = int(np.argmin(np.abs(vector.astype(np.float64)) <= most))
        raise InvalidValueError(
            f"value {at:,} of the {what} is {vector[at]:g}, and must be a number within ±{most:,}; {remedy}"
        )
