# pragma version 0.4.3
# pragma evm-version cancun
# pragma optimize gas
# SPDX-License-Identifier: Apache-2.0
"""
@title The owner, who may only propose what the next epoch changes, and hand over
@license Apache-2.0
@notice A quorum of the committee can replace it. A federation without an owner never changes.
"""

import checks
import quorums
import statements

uses: quorums


event OwnershipProposed:
    owner: indexed(address)
    successor: indexed(address)


event OwnershipTransferred:
    previous: indexed(address)
    owner: indexed(address)


owner: address
successor: address


@deploy
def __init__(owner: address):
    self.owner = owner
    log OwnershipTransferred(previous=empty(address), owner=owner)


@external
def propose_owner(successor: address):
    """
    @notice Names who may take over as owner, in place of an earlier one; zero takes it back.
    @param successor The next owner
    """
    self.require_owner()
    self.successor = successor
    log OwnershipProposed(owner=msg.sender, successor=successor)


@external
def accept_ownership():
    """
    @notice Makes the sender the owner, if the owner has named it.
    """
    assert msg.sender == self.successor, "the sender is not the successor"
    self._transfer(msg.sender)


@external
def replace_owner(successor: address, signatures: Bytes[quorums.MAX_SIGNATURES]):
    """
    @notice Makes another account the owner, on the word of a quorum of the committee. Anybody may send it.
    @param successor The next owner, not zero
    @param signatures Of OwnerChange, 65 bytes r, s, v each, by ascending seat
    """
    self.require_changeable()
    checks.require(successor != empty(address), "the owner is the zero address")
    quorums.decide(statements.OWNER_TYPE_HASH, convert(successor, bytes32), signatures)
    self._transfer(successor)


@internal
def _transfer(owner: address):
    log OwnershipTransferred(previous=self.owner, owner=owner)
    self.owner = owner
    self.successor = empty(address)


@internal
@view
def require_changeable():
    checks.require(self.owner != empty(address), "the federation is closed")


@internal
@view
def require_owner():
    assert msg.sender == self.owner, "the sender is not the owner"
