"""Reads the first model of a network before a federation holds it."""

from __future__ import annotations

from collections.abc import Sequence

from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.model import vector_model
from ledgerfed.protocol.network.basis import NetworkBasis
from ledgerfed.tasks.network.clients.learner import Vector
from ledgerfed.tasks.network.clients.vectors import read_model


def first_vector(basis: NetworkBasis, shards: Sequence[bytes]) -> Vector:
    """Return the values of the genesis model that has these shards."""
    model = vector_model(basis.hash(), 0, basis.size, basis.initial)
    return read_model(basis, model, {keccak(shard): shard for shard in shards}.__getitem__)
