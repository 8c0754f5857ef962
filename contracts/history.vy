# pragma version 0.4.3
# pragma evm-version cancun
# pragma optimize gas
# SPDX-License-Identifier: Apache-2.0
"""
@title Where a federation stands: the transcript, and one word of packed state
@license Apache-2.0
@notice All that a round writes. A new transition extends the transcript by its kind, its round and its fields.
"""

import registry

# Phases and kinds of transition are hashed and stored: never renumber them.
OPEN: constant(uint256) = 0
SEALED: constant(uint256) = 1
SCORED: constant(uint256) = 2
# CERTIFIED = 3 and ABORTED = 4 are how a round ended.
DISPUTED: constant(uint256) = 5  # the phase that Aborted names when a challenge left fewer members than the quorum

SEAL: constant(uint256) = 1
FORCE: constant(uint256) = 2
SCORES: constant(uint256) = 3
CERTIFY: constant(uint256) = 4
DISPUTE: constant(uint256) = 5
ABORT: constant(uint256) = 6
EPOCH: constant(uint256) = 7

MAX_WINDOW: constant(uint256) = 2**24 - 1
# The EVM knows the hashes of the last 256 blocks, and `force` asks for that of the seal.
MAX_FORCE_WINDOW: constant(uint256) = 256

# Order of the windows, in blocks.
COMMIT_WINDOW: constant(uint256) = 0
FORCE_WINDOW: constant(uint256) = 1
SCORE_WINDOW: constant(uint256) = 2
CERTIFY_WINDOW: constant(uint256) = 3
CHALLENGE_WINDOW: constant(uint256) = 4

# Packed state, round in the lowest bits: round32 | phase8 | end40 | suspended32 | unused16 | epoch16 | attempt8 |
# committee8 | min_updates16 | notice8 | sealer8 | answerable32 | removed32. `sealer` is a seat; `suspended`, `answerable`
# and `removed` are bit masks of seats. In SEALED and SCORED those who relayed the round are answerable for it, in OPEN
# those who signed the last certificate. `notice` says whether an epoch is announced (1) or due (2).
PHASE_AT: constant(uint256) = 32
END_AT: constant(uint256) = 40
SUSPENDED_AT: constant(uint256) = 80
EPOCH_AT: constant(uint256) = 128
ATTEMPT_AT: constant(uint256) = 144
COMMITTEE_AT: constant(uint256) = 152
MIN_UPDATES_AT: constant(uint256) = 160
NOTICE_AT: constant(uint256) = 176
SEALER_AT: constant(uint256) = 184
ANSWERABLE_AT: constant(uint256) = 192
REMOVED_AT: constant(uint256) = 224
ANNOUNCED: constant(uint256) = 1
DUE: constant(uint256) = 2
# What a new phase keeps of the packed state: all above `end`; a seal and an attempt begin with these fields empty.
ABOVE_END: constant(uint256) = (2**176 - 1) << 80
SUSPENDED_MASK: constant(uint256) = (2**32 - 1) << 80
ANSWERABLE_MASK: constant(uint256) = (2**32 - 1) << 192
OF_A_SEAL: constant(uint256) = ((2**8 - 1) << 184) | ANSWERABLE_MASK
OF_AN_ATTEMPT: constant(uint256) = ((2**8 - 1) << 144) | ANSWERABLE_MASK


# The clock and the trees of a federation never change.
DEPTH: immutable(uint256)
WINDOWS: immutable(uint256[5])
LEAVES_ON_CHAIN: immutable(bool)

packed: uint256
transcript: bytes32


@deploy
def __init__(depth: uint256, windows: uint256[5], leaves_on_chain: bool):
    for i: uint256 in range(5):
        assert windows[i] <= MAX_WINDOW, "a window is longer than 2^24 - 1 blocks"
        # Nobody can force in a force window of 0 blocks: the configuration's choice.
        assert windows[i] >= 1 or i == FORCE_WINDOW or i == CHALLENGE_WINDOW, "a window has no blocks"
    assert windows[FORCE_WINDOW] <= MAX_FORCE_WINDOW, "the force window is longer than 256 blocks"
    DEPTH = depth
    WINDOWS = windows
    LEAVES_ON_CHAIN = leaves_on_chain


@internal
@pure
def phase(packed: uint256) -> uint256:
    return (packed >> PHASE_AT) & (2**8 - 1)


@internal
@pure
def end(packed: uint256) -> uint256:
    return (packed >> END_AT) & (2**40 - 1)


@internal
@pure
def epoch(packed: uint256) -> uint256:
    return (packed >> EPOCH_AT) & (2**16 - 1)


@internal
@pure
def size(packed: uint256) -> uint256:
    return (packed >> COMMITTEE_AT) & (2**8 - 1)


@internal
@pure
def quorum(packed: uint256) -> uint256:
    return unsafe_add(unsafe_mul(2, (packed >> COMMITTEE_AT) & (2**8 - 1)) // 3, 1)


@internal
@view
def notice(packed: uint256) -> uint256:
    """An announced epoch is also due once the round is idle: still open after its commit window."""
    stored: uint256 = (packed >> NOTICE_AT) & (2**8 - 1)
    if stored == ANNOUNCED and self.phase(packed) == OPEN:
        if block.number > unsafe_add(self.end(packed), WINDOWS[COMMIT_WINDOW]):
            return DUE
    return stored


@internal
@pure
def sealer(packed: uint256) -> uint256:
    return (packed >> SEALER_AT) & (2**8 - 1)


@internal
@pure
def is_removed(packed: uint256, registered: uint256) -> bool:
    """Committee members are removed in the packed state, other nodes in their registry word."""
    seat: uint256 = registry.seat_of(registered)
    if seat != 0:
        return (packed >> (REMOVED_AT + seat - 1)) & 1 == 1
    return registered >> registry.OUT_AT != 0


@internal
@pure
def opened(packed: uint256, end: uint256) -> uint256:
    """The packed state of the round after this one: OPEN, first attempt, nobody's signature; an epoch becomes due."""
    kept: uint256 = packed & ABOVE_END & ~OF_AN_ATTEMPT
    if (packed >> NOTICE_AT) & (2**8 - 1) == ANNOUNCED:
        kept = unsafe_add(kept, (DUE - ANNOUNCED) << NOTICE_AT)
    return unsafe_add(packed & (2**32 - 1), 1) | (end << END_AT) | kept


@internal
@view
def contestable(packed: uint256) -> bool:
    """Whether the last round was certified and its challenge window is still open."""
    return self.phase(packed) == OPEN and packed & ANSWERABLE_MASK != 0 and block.number <= self.end(packed)


@internal
@pure
def too_few(packed: uint256) -> bool:
    return self.size(packed) < unsafe_add(self.quorum(packed), self.count(packed >> REMOVED_AT))


@internal
@pure
def count(seats: uint256) -> uint256:
    """How many seats a mask holds: counted in pairs, fours, bytes, and the bytes summed up."""
    bits: uint256 = unsafe_sub(seats, (seats >> 1) & ((2**32 - 1) // 3))
    bits = unsafe_add(bits & ((2**32 - 1) // 5), (bits >> 2) & ((2**32 - 1) // 5))
    bits = unsafe_add(bits, bits >> 4) & ((2**32 - 1) // 17)
    return (unsafe_mul(bits, (2**32 - 1) // 255) >> 24) & 255


@internal
@view
def require_transcript(transcript: bytes32):
    assert transcript == self.transcript, "the federation has moved on"


@internal
@pure
def require_round(packed: uint256, round: uint256):
    assert round == packed & (2**32 - 1), "another round is current"


@internal
@pure
def require_phase(packed: uint256, phase: uint256):
    assert phase == (packed >> PHASE_AT) & (2**8 - 1), "the round is in another phase"


@internal
@view
def require_not_due(packed: uint256):
    assert self.notice(packed) != DUE, "an epoch is due: open it first"


@internal
@view
def require_begun(end: uint256):
    assert block.number > end, "the window has not begun"
