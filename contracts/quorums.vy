# pragma version 0.4.3
# pragma evm-version cancun
# pragma optimize gas
# SPDX-License-Identifier: Apache-2.0
"""
@title What a quorum of the committee has signed: an outcome, the next epoch's change, or another owner
@license Apache-2.0
"""

import history
import registry
import statements

uses: history
uses: registry

MAX_SIGNATURES: constant(uint256) = statements.SIGNATURE_BYTES * registry.MAX_COMMITTEE


# Stands directly before the EpochProposed or OwnershipTransferred that the signatures are for.
event QuorumSigned:
    nonce: uint256
    signatures: Bytes[MAX_SIGNATURES]


# The decisions so far by their type, so that one on the owner does not void the signatures for a change.
nonces: HashMap[bytes32, uint256]


@internal
def decide(type_hash: bytes32, subject: bytes32, signatures: Bytes[MAX_SIGNATURES]):
    """Takes a quorum's signatures for a decision, which they can make only once and only in this epoch."""
    packed: uint256 = history.packed
    nonce: uint256 = self.nonces[type_hash]
    digest: bytes32 = statements.decision_digest(type_hash, history.epoch(packed), nonce, subject)
    self.require_quorum(packed, digest, signatures)
    self.nonces[type_hash] = nonce + 1
    log QuorumSigned(nonce=nonce, signatures=signatures)


@internal
@view
def require_quorum(packed: uint256, digest: bytes32, signatures: Bytes[MAX_SIGNATURES]) -> uint256:
    """The seats of the signers, as a bit mask."""
    size: uint256 = len(signatures)
    assert size % statements.SIGNATURE_BYTES == 0, "a signature is not 65 bytes long"
    assert size >= history.quorum(packed) * statements.SIGNATURE_BYTES, "fewer signatures than the quorum"
    removed: uint256 = packed >> history.REMOVED_AT
    mask: uint256 = 0
    at: uint256 = 0
    for _: uint256 in range(registry.MAX_COMMITTEE):
        if at == size:
            break
        signer: address = statements.recover(
            digest,
            extract32(signatures, at, output_type=uint256),
            extract32(signatures, unsafe_add(at, 32), output_type=uint256),
            extract32(signatures, unsafe_add(at, 33), output_type=uint256) & 255,
        )
        seat: uint256 = registry.seat_of(registry.words[signer])
        assert seat != 0, "a signer is not on the committee"
        bit: uint256 = 1 << unsafe_sub(seat, 1)
        assert bit > mask, "the signers are not ascending"
        assert removed & bit == 0, "a signer was removed"
        mask |= bit
        at = unsafe_add(at, statements.SIGNATURE_BYTES)
    return mask
