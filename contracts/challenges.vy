# pragma version 0.4.3
# pragma evm-version cancun
# pragma optimize gas
# SPDX-License-Identifier: Apache-2.0
"""
@title Challenges: anyone proves that somebody broke its word
@license Apache-2.0
@notice A challenge removes the culprit until the next epoch and extends the transcript. A certified round that the fault
    belongs to goes back to SCORED while its challenge window lasts, a round in SCORED gets a new certify window; a round
    that is left with fewer members than the quorum aborts. Nobody is removed twice. Honest nodes sign one statement of
    a kind for one transcript, whatever happens (docs/protocol.md, "Word"), so no proof against them exists.
"""

import checks
import history
import medians
import registry
import rounds
import statements
import tree

uses: history
uses: registry
uses: rounds

# What a culprit is proven to have done.
TWO_LEAVES: constant(uint256) = 1
TWO_RECEIPTS: constant(uint256) = 2
TWO_COMMITMENTS: constant(uint256) = 3
TWO_CERTIFICATES: constant(uint256) = 4
BROKEN_RECEIPT: constant(uint256) = 5
DOUBLED_INDEX: constant(uint256) = 6
WRONG_MEDIAN: constant(uint256) = 7

MAX_TAIL: constant(uint256) = 64 * 160


event Disputed:
    round: indexed(uint256)
    fault: uint256
    culprits: uint256
    proof: bytes32
    contested: bool
    transcript: bytes32


@external
def challenge_statements(
    fault: uint256,
    round: uint256,
    index: uint256,
    transcript: bytes32,
    subjects: bytes32[2],
    deadlines: uint256[2],
    signature: Bytes[statements.SIGNATURE_BYTES],
    other: Bytes[statements.SIGNATURE_BYTES],
):
    """
    @notice Two signed leaves, receipts or score commitments of one signer for one place: equivocation.
    @param fault 1 two leaves, 2 two receipts, 3 two score commitments
    @param round The round that both are for
    @param index The registry index that both are for
    @param transcript The transcript that both are for
    @param subjects The two different leaves or commitments
    @param deadlines The deadlines of two leaves; not used otherwise
    @param signature The first signature: r, s, v
    @param other The second
    """
    checks.require(fault >= TWO_LEAVES and fault <= TWO_COMMITMENTS, "the fault is not 1, 2 or 3")
    digests: bytes32[2] = empty(bytes32[2])
    for i: uint256 in range(2):
        if fault == TWO_LEAVES:
            digests[i] = statements.leaf_digest(round, index, subjects[i], transcript, deadlines[i])
        elif fault == TWO_RECEIPTS:
            digests[i] = statements.receipt_digest(round, index, subjects[i], transcript)
        else:
            digests[i] = statements.commitment_digest(round, index, subjects[i], transcript)
    self._remove_equivocator(round, fault, subjects[0] != subjects[1], digests, signature, other)


@external
def challenge_certificates(
    round: uint256,
    transcript: bytes32,
    outcomes: bytes32[3][2],
    signature: Bytes[statements.SIGNATURE_BYTES],
    other: Bytes[statements.SIGNATURE_BYTES],
):
    """
    @notice Two certificates of one signer for different outcomes of one scored transcript: equivocation.
    @param round The round of both
    @param transcript The transcript that both outcomes extend
    @param outcomes Manifest, model and reputations of each
    @param signature The first signature: r, s, v
    @param other The second
    """
    digests: bytes32[2] = empty(bytes32[2])
    for i: uint256 in range(2):
        t: bytes32 = keccak256(abi_encode(transcript, history.CERTIFY, round, outcomes[i]))
        digests[i] = statements.certificate_digest(round, t)
    self._remove_equivocator(round, TWO_CERTIFICATES, digests[0] != digests[1], digests, signature, other)


@external
def challenge_receipt(
    opened_at: bytes32,
    root: bytes32,
    n: uint256,
    index: uint256,
    receipted: bytes32,
    signature: Bytes[statements.SIGNATURE_BYTES],
    sealed: bytes32,
    path: DynArray[bytes32, tree.MAX_DEPTH],
    tail: Bytes[MAX_TAIL],
):
    """
    @notice The sealer's receipt for a leaf, against the root that it sealed with another leaf or none at that index.
    @param opened_at The transcript as the round opened
    @param root The sealed root
    @param n The sealed number of leaves
    @param index The registry index
    @param receipted The leaf in the receipt
    @param signature The sealer's signature of the receipt, r, s, v
    @param sealed The leaf in the tree, or empty
    @param path The siblings, lowest level first
    @param tail Kind, round and fields of every transition since the seal
    """
    packed: uint256 = history.packed
    round: uint256 = self._sealed_round(packed)
    self._replay(keccak256(abi_encode(opened_at, history.SEAL, round, root, n)), tail, index, False)
    assert sealed != receipted, "the receipt was honoured"
    checks.require(tree.root_from_path(sealed, index, path, history.DEPTH) == root, "the path leads to another root")
    digest: bytes32 = statements.receipt_digest(round, index, receipted, opened_at)
    signer: address = statements.signer_of(digest, signature)
    assert registry.seat_of(registry.words[signer]) == history.sealer(packed) + 1, "the sealer has not signed this"
    self._remove_one(packed, round, BROKEN_RECEIPT, signer, keccak256(abi_encode(digest, sealed)))


@external
def challenge_doubled(
    opened_at: bytes32,
    root: bytes32,
    n: uint256,
    index: uint256,
    leaf: bytes32,
    deadline: uint256,
    signature: Bytes[statements.SIGNATURE_BYTES],
    tail: Bytes[MAX_TAIL],
):
    """
    @notice A leaf that a node signed, against another one that it forced in the same round.
    @param opened_at The transcript as the round opened
    @param root The sealed root
    @param n The sealed number of leaves
    @param index The registry index of the node
    @param leaf The signed leaf
    @param deadline Its deadline
    @param signature The node's signature, r, s, v
    @param tail Kind, round and fields of every transition since the seal, the forced leaf among them
    """
    packed: uint256 = history.packed
    round: uint256 = self._sealed_round(packed)
    forced: bytes32 = self._replay(keccak256(abi_encode(opened_at, history.SEAL, round, root, n)), tail, index, False)
    checks.require(forced != empty(bytes32), "the node forced no leaf")
    self._require_differing(forced != leaf)
    digest: bytes32 = statements.leaf_digest(round, index, leaf, opened_at, deadline)
    signer: address = statements.signer_of(digest, signature)
    checks.require(registry.position_of(registry.words[signer]) == index + 1, "the node has not signed the leaf")
    self._remove_one(packed, round, DOUBLED_INDEX, signer, keccak256(abi_encode(digest, forced)))


@external
def challenge_median(
    scored_at: bytes32,
    outcome: bytes32[3],
    index: uint256,
    reputation: uint256[5],
    median: int256,
    row: Bytes[8 * registry.MAX_COMMITTEE],
    path: DynArray[bytes32, tree.MAX_DEPTH],
    tail: Bytes[MAX_TAIL],
):
    """
    @notice A certified score that is not the lower median of the scores certified with it; removes all who signed.
    @param scored_at The transcript that the certificate extends
    @param outcome Manifest, model and reputations as certified
    @param index The registry index of the update
    @param reputation Its new reputation: a, b, va, vb, quarantined_until
    @param median The certified score
    @param row The scores heard, four bytes each, big-endian, by ascending index of their validators; one that counts
        double stands twice
    @param path The siblings from its leaf to the root of the reputations
    @param tail Kind, round and fields of every transition since the certificate
    """
    packed: uint256 = history.packed
    round: uint256 = self._sealed_round(packed)
    history.require_phase(packed, history.OPEN)
    self._replay(keccak256(abi_encode(scored_at, history.CERTIFY, round, outcome)), tail, index, True)
    result: bytes32 = keccak256(concat(b"\x02LF1M", convert(median, bytes32), row))
    leaf: bytes32 = keccak256(
        concat(b"\x00LF1R", convert(index, bytes32), abi_encode(reputation), result)
    )
    checks.require(tree.root_from_path(leaf, index, path, history.DEPTH) == outcome[2], "the path leads to another root")
    checks.require(not medians.is_lower_median(median, row), "the score is the lower median")
    signers: uint256 = (packed >> history.ANSWERABLE_AT) & (2**32 - 1)
    self._dispute(packed, round, WRONG_MEDIAN, signers, signers, leaf)


@internal
@view
def _sealed_round(packed: uint256) -> uint256:
    """The last round that was sealed, while its seal can still be answered for."""
    round: uint256 = packed & (2**32 - 1)
    if history.phase(packed) != history.OPEN:
        return round
    checks.require(history.contestable(packed), "no round can be challenged now")
    return round - 1


@internal
@view
def _replay(t: bytes32, tail: Bytes[MAX_TAIL], index: uint256, certified: bool) -> bytes32:
    """The leaf that `index` forced in the transitions that lead from `t` to the transcript. After a certificate no
    other may follow: those who signed the one that stands need not have signed one that fell."""
    after: bytes32 = t
    forced: bytes32 = empty(bytes32)
    at: uint256 = 0
    for _: uint256 in range(MAX_TAIL // 96):
        if unsafe_add(at, 96) > len(tail):
            break
        kind: uint256 = extract32(tail, at, output_type=uint256)
        assert kind != history.CERTIFY or not certified, "the certificate has fallen"
        size: uint256 = 128
        if kind == history.SCORES or kind == history.ABORT:
            size = 96
        elif kind == history.CERTIFY or kind == history.DISPUTE:
            size = 160
        if unsafe_add(at, size) > len(tail):
            break
        if kind == history.FORCE and extract32(tail, unsafe_add(at, 64), output_type=uint256) == index:
            forced = extract32(tail, unsafe_add(at, 96))
        # Slices of a fixed length: the memory for one of any length would cost 4,000 gas.
        if size == 96:
            after = keccak256(concat(after, slice(tail, at, 96)))
        elif size == 128:
            after = keccak256(concat(after, slice(tail, at, 128)))
        else:
            after = keccak256(concat(after, slice(tail, at, 160)))
        at = unsafe_add(at, size)
    assert at == len(tail) and after == history.transcript, "the tail is not what happened"
    return forced


@internal
@pure
def _require_differing(differ: bool):
    checks.require(differ, "the two statements are the same")


@internal
def _remove_equivocator(
    round: uint256,
    fault: uint256,
    differ: bool,
    digests: bytes32[2],
    signature: Bytes[statements.SIGNATURE_BYTES],
    other: Bytes[statements.SIGNATURE_BYTES],
):
    self._require_differing(differ)
    signer: address = statements.signer_of(digests[0], signature)
    checks.require(signer == statements.signer_of(digests[1], other), "the statements have two signers")
    self._remove_one(history.packed, round, fault, signer, keccak256(abi_encode(digests)))


@internal
def _remove_one(packed: uint256, round: uint256, fault: uint256, signer: address, proof: bytes32):
    registered: uint256 = registry.require_word(signer)
    checks.require(not history.is_removed(packed, registered), "the culprit was removed already")
    seat: uint256 = registry.seat_of(registered)
    mask: uint256 = 0
    if seat != 0:
        mask = 1 << (seat - 1)
    else:
        registry.words[signer] = registered | (1 << registry.OUT_AT)
    self._dispute(packed, round, fault, registry.position_of(registered) - 1, mask, proof)


@internal
def _dispute(
    packed: uint256, round: uint256, fault: uint256, culprits: uint256, mask: uint256, proof: bytes32
):
    current: uint256 = packed & (2**32 - 1)
    phase: uint256 = history.phase(packed)
    contested: bool = history.contestable(packed) and round == current - 1
    if contested:
        current -= 1
        phase = history.SCORED
    checks.require(round <= current, "the round has not begun")
    t: bytes32 = keccak256(abi_encode(history.transcript, history.DISPUTE, round, fault, culprits, proof))
    log Disputed(
        round=round, fault=fault, culprits=culprits, proof=proof, contested=contested, transcript=t
    )
    after: uint256 = current | (packed & history.ABOVE_END) | (mask << history.REMOVED_AT)
    if phase != history.OPEN and history.too_few(after):
        rounds.give_up(after, t, history.DISPUTED)
        return
    end: uint256 = history.end(packed)
    if phase == history.SCORED:
        end = unsafe_add(block.number, history.WINDOWS[history.CERTIFY_WINDOW])
        if contested:
            after &= ~history.ANSWERABLE_MASK
        if (after >> history.ATTEMPT_AT) & (2**8 - 1) != 2**8 - 1:
            after += 1 << history.ATTEMPT_AT
    history.transcript = t
    history.packed = after | (phase << history.PHASE_AT) | (end << history.END_AT)
