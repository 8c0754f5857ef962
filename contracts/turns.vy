# pragma version 0.4.3
# pragma evm-version cancun
# pragma optimize gas
# SPDX-License-Identifier: Apache-2.0
"""
@title Whose turn it is to relay, and who has lost its turns
@license Apache-2.0
@notice Nobody can keep the turn: docs/adr/0027-turns.md.
"""

import history
import registry

uses: registry


@internal
@pure
def turn(packed: uint256, steps: uint256) -> uint256:
    """The seat whose turn it is, `steps` after that of the round's first turn. Turns follow the number of the round, not the
    transcript, whose bytes a relayer chooses. Seats that were removed or have lost their turns are passed over."""
    size: uint256 = (packed >> history.COMMITTEE_AT) & (2**8 - 1)
    passed_over: uint256 = (packed >> history.REMOVED_AT) | (packed >> history.SUSPENDED_AT)
    seat: uint256 = 0
    for place: uint256 in range(registry.MAX_COMMITTEE):
        seat = unsafe_add(unsafe_add(packed & (2**32 - 1), steps), place) % size
        if (passed_over >> seat) & 1 == 0:
            break
    return seat


@internal
@pure
def idle_turns(since: uint256, window: uint256) -> uint256:
    """How many turns have begun in the `since` blocks of an open round after its commit window; each lasts a quarter of
    that window and a block."""
    if since <= window:
        return 0
    return unsafe_div(unsafe_add(unsafe_sub(since, window), window >> 2), unsafe_add(window >> 2, 1))


@internal
@view
def require_turn(packed: uint256, phase: uint256, window: uint256) -> uint256:
    """The seat of the sender, from 0."""
    end: uint256 = (packed >> history.END_AT) & (2**40 - 1)
    history.require_begun(end)
    seat: uint256 = (registry.words[msg.sender] >> registry.SEAT_AT) & (2**8 - 1)
    assert seat != 0, "sender is not on the committee"
    seat = unsafe_sub(seat, 1)
    assert (
        ((packed >> history.REMOVED_AT) | (packed >> history.SUSPENDED_AT)) >> seat
    ) & 1 == 0, "the sender has lost its turns"
    since: uint256 = unsafe_sub(block.number, end)
    steps: uint256 = phase
    if since > window:
        assert phase == history.OPEN, "the window has ended"
        steps = self.idle_turns(since, window)
    elif since > window >> 1:
        return seat
    assert seat == self.turn(packed, steps), "it is another relayer's turn"
    return seat


@internal
@pure
def without_turns(packed: uint256) -> uint256:
    """The packed state after a round that was sealed and not certified: who relayed it has lost its turns. So that every
    quorum of members holds one who may relay, all turns are given back once a quorum has lost them."""
    suspended: uint256 = ((packed >> history.SUSPENDED_AT) | (packed >> history.ANSWERABLE_AT)) & (2**32 - 1)
    if history.count(suspended) >= history.quorum(packed):
        suspended = 0
    return (packed & ~history.SUSPENDED_MASK) | (suspended << history.SUSPENDED_AT)
