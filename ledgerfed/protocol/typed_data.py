"""EIP-712 digests of what nodes sign: the parts of a round, a member's statement, and a quorum's decisions.

The domain binds chain and contract, the fields bind round and transcript, so a signature cannot be replayed
on another chain, contract, fork or round (threat N9). A statement holds for every round. A decision
binds the epoch in force and the contract's count of decisions of its kind, so it is taken once.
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
    """Return the digest that a node signs to submit its leaf to the relayer; `deadline` is a block number."""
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
    """Return the digest that a validator signs to certify the transcript with the outcome."""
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
def _type_hash(type_string: bytes) -> bytes:
    return keccak(type_string)


def typed_digest(federation: Federation, type_string: bytes, fields: bytes) -> bytes:
    """Return the digest of a value with these encoded fields in the domain of a federation."""
    return keccak(b"\x19\x01" + domain_separator(federation) + keccak(_type_hash(type_string) + fields))
