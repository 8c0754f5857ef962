"""Checks the signatures of certificates as the contract does, also of those on a second chain (ADR 46)."""

from __future__ import annotations

from ledgerfed.errors import VerificationError
from ledgerfed.protocol.abi import decode
from ledgerfed.protocol.anchor import Anchor
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.quorum import quorum
from ledgerfed.protocol.replay.events import Certified, QuorumSigned
from ledgerfed.protocol.replay.state import FederationState, require
from ledgerfed.protocol.signature import recover_address, split_signatures
from ledgerfed.protocol.typed_data import certificate_digest

_CERTIFY = ("uint256", "bytes32", "bytes32", "bytes32", "bytes")
"""The ABI types of `certify`'s arguments; the signatures are the last."""


def signatures_of(calldata: bytes) -> tuple[bytes, ...]:
    """Return the signatures in the calldata of `certify`, split as the contract does."""
    return split_signatures(decode(_CERTIFY, calldata[4:])[-1])


def signers_of(state: FederationState, event: Certified) -> tuple[int, ...]:
    """Return the registry indices of the signers, in ascending order.

    Raises:
        VerificationError: the signers are no quorum of the committee, are not in order, or one was
            removed.
    """
    digest = certificate_digest(state.federation, event.round, event.transcript)
    return quorum_of(state, event, digest)


def quorum_of(state: FederationState, event: Certified | QuorumSigned, digest: bytes) -> tuple[int, ...]:
    """Return who signed `digest` with the event's signatures; raises as `signers_of`."""
    where, what = f"epoch {state.epoch.number}", "decision"
    if isinstance(event, Certified):
        where, what = f"round {event.round}", "certificate"
    signers: list[int] = []
    for signature in event.signatures:
        try:
            signer = recover_address(digest, signature)
        except VerificationError as error:
            raise VerificationError(f"{where}: {error}") from error
        index = state.epoch.index_of(signer)
        if index is None:
            raise VerificationError(
                f"{where}: {what} signed by {to_hex(signer)}, who is not on the committee"
            )
        require(event, index not in state.removed, f"signed by {index}, who was removed")
        signers.append(index)
    once_each = signers == sorted(set(signers))
    require(event, once_each, f"signed by {signers}, not once each in ascending index")
    enough = quorum(state.committee)
    require(event, enough.is_met(signers), f"signed by {len(signers)}, {enough.needed} are needed")
    return tuple(signers)


def is_signed(state: FederationState, anchor: Anchor) -> bool:
    """Return whether a quorum of that round's committee signed the anchor; others do not count."""
    epoch = next((epoch for epoch in reversed(state.epochs) if epoch.round <= anchor.round), state.epochs[0])
    if len(anchor.signatures) > len(epoch.committee):  # nobody checks thousands of them
        return False
    digest = certificate_digest(state.federation, anchor.round, anchor.transcript)
    try:
        signers = [recover_address(digest, signature) for signature in anchor.signatures]
    except VerificationError:
        return False
    return quorum(epoch.holders).is_met(signers)


def contradiction(state: FederationState, anchor: Anchor) -> str | None:
    """Return how a signed anchor contradicts the ledger; None if both agree."""
    done = state.certificate(anchor.round)
    if done is not None and done.transcript == anchor.transcript:
        return None
    told = f"round {anchor.round} is anchored with the transcript {to_hex(anchor.transcript)}"
    if done is not None:
        return f"{told}, the ledger has {to_hex(done.transcript)}"
    if anchor.round < state.round:
        return f"{told}, and was given up on the ledger"
    return f"{told}, and the ledger ends before it"
