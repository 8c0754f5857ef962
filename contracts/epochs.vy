# pragma version 0.4.3
# pragma evm-version cancun
# pragma optimize gas
# SPDX-License-Identifier: Apache-2.0
"""
@title The epochs: what changes between two rounds
@license Apache-2.0
"""

import checks
import history
import ownership
import quorums
import registry
import statements

uses: history
uses: ownership
uses: quorums
uses: registry


event EpochProposed:
    epoch: indexed(uint256)
    change: Bytes[registry.MAX_CHANGE]


event EpochOpened:
    epoch: indexed(uint256)
    round: uint256
    config_hash: bytes32
    change_hash: bytes32
    transcript: bytes32


config_hash: bytes32
proposal: bytes32
by_quorum: bool


@external
def propose(change: registry.Change):
    """
    @notice Announces what the next epoch changes, in place of the owner's earlier announcement. It can be opened when
        the current round has ended or is idle.
    @param change Configuration, committee and changes of the registry
    """
    ownership.require_owner()
    checks.require(not self.by_quorum, "a quorum has announced a change")
    self._announce(change, b"", False)


@external
def propose_by_quorum(change: registry.Change, signatures: Bytes[quorums.MAX_SIGNATURES]):
    """
    @notice Announces what the next epoch changes on the word of a quorum of the committee, in place of any earlier
        announcement. The owner cannot replace it. Anybody may send it.
    @param change Configuration, committee and changes of the registry
    @param signatures Of EpochChange, 65 bytes r, s, v each, by ascending seat
    """
    ownership.require_changeable()
    self._announce(change, signatures, True)


@internal
def _announce(change: registry.Change, signatures: Bytes[quorums.MAX_SIGNATURES], by_quorum: bool):
    packed: uint256 = history.packed
    history.require_not_due(packed)
    checks.require(history.epoch(packed) != 2**16 - 1, "the last epoch has begun")
    registry.require_change(change, history.DEPTH)
    encoded: Bytes[registry.MAX_CHANGE] = registry.encode(change)
    change_hash: bytes32 = keccak256(encoded)
    if by_quorum:
        quorums.decide(statements.CHANGE_TYPE_HASH, change_hash, signatures)
        self.by_quorum = True
    self.proposal = change_hash
    history.packed = (packed & ~((2**8 - 1) << history.NOTICE_AT)) | (history.ANNOUNCED << history.NOTICE_AT)
    log EpochProposed(epoch=history.epoch(packed) + 1, change=encoded)


@external
def open_epoch(change: registry.Change):
    """
    @notice Begins the epoch that was announced, once the round in which it was has ended and its challenge window is
        over, or that round is idle. Anybody may send it. The commit window begins anew.
    @param change What was announced
    """
    packed: uint256 = history.packed
    checks.require(history.notice(packed) == history.DUE, "no epoch is due")
    history.require_phase(packed, history.OPEN)
    history.require_begun(history.end(packed))
    change_hash: bytes32 = keccak256(registry.encode(change))
    checks.require(change_hash == self.proposal, "another change was announced")
    round: uint256 = packed & (2**32 - 1)
    epoch: uint256 = history.epoch(packed) + 1
    registry.unseat()
    registry.enrol(change, epoch)
    registry.seat(change.committee)
    self.config_hash = change.config_hash
    self.proposal = empty(bytes32)
    self.by_quorum = False
    t: bytes32 = keccak256(abi_encode(history.transcript, history.EPOCH, round, epoch, change_hash))
    history.transcript = t
    history.packed = (
        round
        | (block.number << history.END_AT)
        | (epoch << history.EPOCH_AT)
        | (len(change.committee) << history.COMMITTEE_AT)
        | (change.min_updates << history.MIN_UPDATES_AT)
    )
    log EpochOpened(
        epoch=epoch, round=round, config_hash=change.config_hash, change_hash=change_hash, transcript=t
    )
