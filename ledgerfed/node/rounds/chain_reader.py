"""Reads the federation's state from the chain, and checks that this node is a member of that federation."""

from __future__ import annotations

from ledgerfed.errors import ConfigurationError, InvalidValueError, NoMemberError
from ledgerfed.ledger.gateway import LedgerGateway
from ledgerfed.membership.terms import MemberTerms, weakened
from ledgerfed.node.rounds.history import History
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.hashing import EMPTY, to_hex
from ledgerfed.protocol.quorum import FEWEST_TOLERANT, PAIR
from ledgerfed.protocol.replay import FederationState


def read_new(
    ledger: LedgerGateway, view: FederationState, unread: FederationState
) -> tuple[FederationState, bool]:
    """Return the state at the newest block, and whether the chain has changed branch since `view`.

    All is read from `unread`, the state before the federation's first block; a `History` reads only what is
    new. Raises as `History.read`.
    """
    state, _ = History(unread).read(ledger)
    before = None if view.block_hash == EMPTY else ledger.block(view.block)
    return state, view.block_hash != (EMPTY if before is None else before.hash)


def require_member(view: FederationState, index: int, address: bytes) -> None:
    """Raise NoMemberError unless the member at a registry index has this 20-byte address."""
    if view.members[index : index + 1] != (address,):
        raise NoMemberError(
            f"the key {to_hex(address)} is not that of member {index}; use the member's key. If it has left, "
            "its results stay available, with the last global model"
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
    was_small = any(PAIR <= len(epoch.committee) < FEWEST_TOLERANT for epoch in view.epochs)
    try:
        before.require_successor(after, view.contract, was_small=was_small)
    except InvalidValueError as error:
        more = "; ".join(weakened(MemberTerms.of(before), MemberTerms.of(after)))
        raise ConfigurationError(
            f"the configuration {to_hex(after.hash())} of epoch {view.epoch.number} cannot be followed"
            f"{f' and discloses more ({more})' if more else ''}: {error}"
        ) from error
    named = (after.committee, after.min_updates, after.depth, after.windows, after.leaves_on_chain)
    enforced = (view.committee, view.epoch.min_updates, view.depth, view.windows, view.leaves_on_chain)
    if enforced != named:
        raise ConfigurationError(
            f"the contract enforces {enforced} as committee, min_updates, depth, windows and "
            f"leaves_on_chain, its configuration says {named}; do not join this federation"
        )
    return after
