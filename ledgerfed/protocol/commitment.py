"""A member's commitment to an update: the payload, its opening, and the leaf that binds both."""

from __future__ import annotations

from dataclasses import dataclass

from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.leaf import Opening
from ledgerfed.protocol.payload import Update, update_hash
from ledgerfed.protocol.update import write_payload
from ledgerfed.protocol.vector import VectorUpdate


@dataclass(frozen=True, slots=True)
class Commitment:
    """An update that a node has committed to: its opening, payload and leaf."""

    opening: Opening
    payload: bytes
    leaf: bytes


def make_leaf(
    federation: Federation, round_number: int, index: int, update: Update | VectorUpdate, salt: bytes
) -> Commitment:
    """Return the commitment to an update; its leaf binds node, round, base model and salt."""
    return commit_to_payload(
        federation,
        round_number,
        index,
        write_payload(update),
        salt,
        base_model=update.base_model,
        n_samples=update.n_samples,
        schema=update.schema,
    )


def commit_to_payload(
    federation: Federation,
    round_number: int,
    index: int,
    payload: bytes,
    salt: bytes,
    *,
    base_model: bytes,
    n_samples: int,
    schema: bytes,
) -> Commitment:
    """Return the commitment to an update that is already encoded, as a node's journal holds it."""
    opening = Opening(round_number, index, base_model, update_hash(payload), n_samples, schema, salt)
    return Commitment(opening, payload, opening.leaf(federation))
