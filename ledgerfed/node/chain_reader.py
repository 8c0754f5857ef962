"""Reads the federation's events from the chain, and checks that this node is a member of that federation."""

from __future__ import annotations

from ledgerfed.errors import ConfigurationError, InvalidValueError, NotFoundError, VerificationError
from ledgerfed.ledger.gateway import LedgerGateway
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.hashing import EMPTY, to_hex
from ledgerfed.replay import FederationState, apply


def read_new(
    ledger: LedgerGateway, view: FederationState, unread: FederationState
) -> tuple[FederationState, bool]:
    """Return the state at the newest block, and whether the chain has changed branch since `view`.

    After a change of branch, everything is read again from `unread`, the state before the federation's first
    block. NotFoundError: it changed during the read; call again.
    """
    tip = ledger.header(ledger.block_number())
    if tip.hash == view.block_hash:
        return view, False
    stands = view.block_hash in (EMPTY, tip.parent_hash) or (
        view.block < tip.number and ledger.header(view.block).hash == view.block_hash
    )
    try:
        seen = _read(ledger, view if stands else unread, tip.number)
    except VerificationError:
        if ledger.header(tip.number).hash == tip.hash:
            raise
        raise NotFoundError(f"block {tip.number} left the chain while it was read; read again") from None
    return seen.seen(tip.number, tip.hash), not stands


def _read(ledger: LedgerGateway, view: FederationState, head: int) -> FederationState:
    first = view.block + 1
    for event in ledger.read_events(first, head):
        try:
            view = apply(view, event)
        except VerificationError as error:
            raise VerificationError(f"{error}; do not trust this endpoint") from error
    if not view.complete:
        raise VerificationError(
            f"no federation was founded at {to_hex(view.federation.contract)} in the blocks {first} to "
            f"{head}; check the address, the block and the chain"
        )
    return view


def require_member(view: FederationState, index: int, address: bytes) -> None:
    """Raise ConfigurationError unless the member at a registry index has this 20-byte address."""
    if view.members[index : index + 1] != (address,):
        raise ConfigurationError(
            f"the key {to_hex(address)} is not that of member {index}; use the member's key. If it has left, "
            "`ledgerfed forecast` still works, with the last shared model"
        )


def require_known(config: FederationConfig, view: FederationState) -> FederationConfig:
    """Return `config` if the federation uses it or once did, else raise ConfigurationError."""
    if config.hash() not in view.configs:
        raise ConfigurationError(
            f"the contract was deployed for the configuration {to_hex(view.configs[0])}, this node has "
            f"{to_hex(config.hash())}; ask for the right one"
        )
    return config


def followed(before: FederationConfig, after: FederationConfig, view: FederationState) -> FederationConfig:
    """Return `after`, the configuration of the view's epoch.

    ConfigurationError: it changes what is fixed since `before`, or contradicts what the contract enforces.
    """
    try:
        before.require_successor(after, view.contract)
    except InvalidValueError as error:
        raise ConfigurationError(
            f"the configuration {to_hex(after.hash())} of epoch {view.epoch.number} cannot be followed: "
            f"{error}"
        ) from error
    named = (after.committee, after.min_updates, after.depth, after.windows, after.leaves_on_chain)
    enforced = (view.committee, view.epoch.min_updates, view.depth, view.windows, view.leaves_on_chain)
    if enforced != named:
        raise ConfigurationError(
            f"the contract enforces {enforced} as committee, min_updates, depth, windows and "
            f"leaves_on_chain, its configuration says {named}; do not join this federation"
        )
    return after
