"""Makes a member's commitment to its update, for the commit-reveal of a round.

The update is encoded as a payload (`protocol.update`), from which the opening and its leaf are made
(`protocol.leaf`). A member publishes only the leaf at first, and reveals opening and payload once the Merkle
root of all leaves is on the chain.
"""

from __future__ import annotations

from dataclasses import dataclass

from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.leaf import Opening
from ledgerfed.protocol.network.vector import VectorUpdate
from ledgerfed.protocol.payload import Update, update_hash
from ledgerfed.protocol.update import write_payload


@dataclass(frozen=True, slots=True)
class Commitment:
    """An update that a member has committed to.

    Attributes:
        opening: the preimage of the leaf; secret until the reveal.
        payload: the update's canonical bytes; secret until the reveal.
        leaf: the 32-byte hash that the member signs and publishes first.
    """

    opening: Opening
    payload: bytes
    leaf: bytes


def make_leaf(
    federation: Federation, round_number: int, index: int, update: Update | VectorUpdate, salt: bytes
) -> Commitment:
    """Encode an update, and return the commitment to it by the member with the registry index `index`.

    `federation` names the chain and the contract. `update` is a regression's or a neural network's. `salt` is
    32 bytes that nobody else can guess. The same arguments always give the same leaf.
    """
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
    """Return the commitment to an update that is already encoded, as a node keeps it for a restart.

    A payload does not repeat `base_model` (the hash of the model from which it was trained), `n_samples` and
    `schema` (the hash of its features), so they are passed beside it. The other arguments are `make_leaf`'s.
    """
    opening = Opening(round_number, index, base_model, update_hash(payload), n_samples, schema, salt)
    return Commitment(opening, payload, opening.leaf(federation))
