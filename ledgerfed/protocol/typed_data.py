"""The digests that members sign, as EIP-712 typed data, so that the contract can check the signatures too.

In a round, a member signs its leaf (`protocol.leaf`), and the relayer (`protocol.turns`) signs a receipt for
it. Each validator signs its commitment to its scores, and at last the certificate of the outcome.

No signature can be replayed elsewhere:
- the EIP-712 domain binds chain and contract;
- a round's signatures bind its number and the transcript, and so the fork of the chain;
- a quorum's decision binds the epoch and a *nonce*, the contract's count of decisions of its kind. So it is
  taken once.
Only a member's *statement*, its answers on purpose and data, holds for every round.

`index` is the member's place in the contract's registry, and a `word` is a number in 32 bytes.
"""

from __future__ import annotations

from functools import lru_cache

from ledgerfed.protocol.federation import Federation, require_address
from ledgerfed.protocol.hashing import keccak, require_hash, word

DOMAIN_TYPE = b"EIP712Domain(string name,string version,uint256 chainId,address verifyingContract)"
LEAF_TYPE = b"Leaf(uint32 round,uint32 index,bytes32 leaf,bytes32 transcript,uint64 deadline)"
RECEIPT_TYPE = b"Receipt(uint32 round,uint32 index,bytes32 leaf,bytes32 transcript)"
SCORE_COMMITMENT_TYPE = b"ScoreCommitment(uint32 round,uint32 index,bytes32 commitment,bytes32 transcript)"
CERTIFICATE_TYPE = b"Certificate(uint32 round,bytes32 transcript)"
STATEMENT_TYPE = b"Statement(uint32 index,bytes32 answers)"
CHANGE_TYPE = b"EpochChange(uint16 epoch,uint256 nonce,bytes32 change)"
OWNER_TYPE = b"OwnerChange(uint16 epoch,uint256 nonce,address owner)"


@lru_cache(maxsize=64)
def domain_separator(federation: Federation) -> bytes:
    """Return the EIP-712 domain separator of a federation (name "ledgerfed", version "1")."""
    return keccak(keccak(DOMAIN_TYPE) + keccak(b"ledgerfed") + keccak(b"1") + federation.words())


def leaf_digest(
    federation: Federation, round_number: int, index: int, leaf: bytes, transcript: bytes, deadline: int
) -> bytes:
    """Return the digest that a member signs to submit its leaf, which is void after the block `deadline`."""
    fields = word(round_number) + word(index) + leaf + transcript + word(deadline)
    return typed_digest(federation, LEAF_TYPE, fields)


def receipt_digest(
    federation: Federation, round_number: int, index: int, leaf: bytes, transcript: bytes
) -> bytes:
    """Return the digest that a relayer signs to acknowledge a leaf."""
    return typed_digest(federation, RECEIPT_TYPE, word(round_number) + word(index) + leaf + transcript)


def score_commitment_digest(
    federation: Federation, round_number: int, index: int, commitment: bytes, transcript: bytes
) -> bytes:
    """Return the digest that a validator signs to commit to its scores."""
    fields = word(round_number) + word(index) + commitment + transcript
    return typed_digest(federation, SCORE_COMMITMENT_TYPE, fields)


def certificate_digest(federation: Federation, round_number: int, transcript: bytes) -> bytes:
    """Return the digest that a validator signs to certify a round; `transcript` covers the outcome."""
    return typed_digest(
        federation, CERTIFICATE_TYPE, word(round_number) + require_hash("transcript", transcript)
    )


def statement_digest(federation: Federation, index: int, answers: bytes) -> bytes:
    """Return the digest that a member signs for its statement; `answers` is their hash."""
    return typed_digest(federation, STATEMENT_TYPE, word(index) + require_hash("the answers", answers))


def change_digest(federation: Federation, epoch: int, nonce: int, change_hash: bytes) -> bytes:
    """Return the digest that a validator of `epoch` signs to announce the next epoch's change."""
    fields = word(epoch) + word(nonce) + require_hash("the change", change_hash)
    return typed_digest(federation, CHANGE_TYPE, fields)


def owner_digest(federation: Federation, epoch: int, nonce: int, successor: bytes) -> bytes:
    """Return the digest that a validator of `epoch` signs to make `successor` the owner."""
    fields = word(epoch) + word(nonce) + bytes(12) + require_address("the next owner", successor)
    return typed_digest(federation, OWNER_TYPE, fields)


@lru_cache
def _hash_type(type_string: bytes) -> bytes:
    return keccak(type_string)


def typed_digest(federation: Federation, type_string: bytes, fields: bytes) -> bytes:
    """Return the digest of a value with these encoded fields in the domain of a federation."""
    return keccak(b"\x19\x01" + domain_separator(federation) + keccak(_hash_type(type_string) + fields))
