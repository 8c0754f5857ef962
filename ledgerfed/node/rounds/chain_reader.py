"""Checks that a node may take part in a federation, by that federation's state on the chain.

A `view` is the state of the federation's contract, replayed from its events. It lists the members' addresses
by index, and the epochs. The contract has only the hash of each configuration, and its own copy of the few
settings that it enforces. So a node checks that:

1. the contract lists its key at its index (`require_member`);
2. its own configuration is that of some epoch (`require_known`);
3. a new epoch's configuration changes only what may change, and agrees with the contract (`followed`).
"""

from __future__ import annotations

from ledgerfed.errors import ConfigurationError, InvalidValueError, NoMemberError
from ledgerfed.membership.terms import MemberTerms, weakened
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.quorum import FEWEST_TOLERANT, PAIR
from ledgerfed.protocol.replay import FederationState


def require_member(view: FederationState, index: int, address: bytes) -> None:
    """Raise NoMemberError unless the member at a registry index has this 20-byte address."""
    if view.members[index : index + 1] != (address,):  # a slice, since the index may be beyond the list
        raise NoMemberError(
            f"the key {to_hex(address)} is not that of member {index}; use the member's key. If it has left, "
            "its results stay available, with the last global model"
        )


def require_known(config: FederationConfig, view: FederationState) -> FederationConfig:
    """Return `config` if the federation uses it or once did, else raise ConfigurationError."""
    if config.hash() not in view.configs:  # one hash for each epoch, the founding one first
        raise ConfigurationError(
            f"the contract was deployed for the configuration {to_hex(view.configs[0])}, this node has "
            f"{to_hex(config.hash())}; ask for the right one"
        )
    return config


def followed(before: FederationConfig, after: FederationConfig, view: FederationState) -> FederationConfig:
    """Return `after`, the configuration of the view's epoch, if a node may change to it from `before`.

    Raises:
        ConfigurationError: it changes a setting that is fixed, or contradicts what the contract enforces.
    """
    # The version of the protocol's rules is fixed too. The exception is a committee that shrinks to two or
    # three, which tolerates no faulty member and needs a version that provides for that. It may have done so
    # in an epoch that this node has missed.
    had_small_committee = any(PAIR <= len(epoch.committee) < FEWEST_TOLERANT for epoch in view.epochs)
    try:
        before.require_successor(after, view.contract, was_small=had_small_committee)
    except InvalidValueError as error:
        # The message names the terms that have become laxer (`membership.terms`).
        laxer_terms = "; ".join(weakened(MemberTerms.of(before), MemberTerms.of(after)))
        warning = f" and discloses more ({laxer_terms})" if laxer_terms else ""
        raise ConfigurationError(
            f"the configuration {to_hex(after.hash())} of epoch {view.epoch.number} cannot be followed"
            f"{warning}: {error}"
        ) from error

    # The contract enforces the committee, the fewest updates in a round, the depth of the Merkle trees, the
    # phases' lengths in blocks, and whether all commitments to updates go on the chain or only their root.
    configured = (after.committee, after.min_updates, after.depth, after.windows, after.leaves_on_chain)
    enforced = (view.committee, view.epoch.min_updates, view.depth, view.windows, view.leaves_on_chain)
    if enforced != configured:
        raise ConfigurationError(
            f"the contract enforces {enforced} as committee, min_updates, depth, windows and "
            f"leaves_on_chain, its configuration says {configured}; do not join this federation"
        )
    return after
