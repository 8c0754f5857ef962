"""The *leaf*: the hash by which a member commits to its update, before anybody has seen one of the round.

Rounds use commit-reveal, so that no member can choose its update after reading the others'. The members'
hashes are the leaves of a Merkle tree, whose root is written to the chain. Then each member reveals its
*opening*, the preimage of its leaf, together with the update. The opening holds the hash of the update's
payload, with the round, the member, the base model and a secret salt.

The hash covers chain, contract, round and member, so a leaf that is copied from another member, or replayed
from another round or federation, cannot be opened (threats N1, N2 and N9 in docs/trust/threat-table.md).
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Annotated

from ledgerfed.protocol.document import Record
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import Hash, MemberIndex, RoundNumber, keccak, word

MAX_SAMPLES = (1 << 40) - 1
"""The most rows that an update may claim."""


@dataclass(frozen=True, slots=True)
class Opening(Record):
    """The preimage of a leaf, without chain and contract, which are the same for the whole federation.

    As a `Record`, it checks its fields' types and limits, and is written as a JSON object.

    Attributes:
        round: the round for which the update was made.
        index: the member's place in the contract's registry.
        base_model: the hash of the global model from which it was trained.
        update_hash: the hash of the update's bytes, its payload.
        n_samples: the number of rows that the member claims to have trained on.
        schema: the hash of the agreed features that the update is for.
        salt: 32 bytes that stay secret until the reveal, so that nobody can test a guess of the update.
    """

    round: RoundNumber
    index: MemberIndex
    base_model: Hash
    update_hash: Hash
    n_samples: Annotated[int, 0, MAX_SAMPLES]
    schema: Hash
    salt: Hash

    def leaf(self, federation: Federation) -> bytes:
        """Return the 32-byte leaf of this opening in a federation, which gives the chain and the contract.

        The prefix keeps it apart from the protocol's other hashes, such as an inner node of the Merkle tree.
        A `word` is a number in 32 bytes, and the federation's `words` are its chain id and contract address.
        """
        return keccak(
            b"\x00LF1C"
            + federation.words()
            + word(self.round)
            + word(self.index)
            + self.base_model
            + self.update_hash
            + word(self.n_samples)
            + self.schema
            + self.salt
        )
