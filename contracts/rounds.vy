# pragma version 0.4.3
# pragma evm-version cancun
# pragma optimize gas
# SPDX-License-Identifier: Apache-2.0
"""
@title The rounds: seal, force, scores, certify, abort
@license Apache-2.0
@notice Seal, scores and force name the history that they were decided under (docs/adr/0028). Expressions on the packed
    state are written out where each round pays for them: a call of a function costs about 40 gas.
"""

import history
import quorums
import registry
import statements
import tree
import turns

uses: history
uses: quorums
uses: registry
uses: turns


event Sealed:
    round: indexed(uint256)
    root: bytes32
    n: uint256
    relayer: address
    transcript: bytes32


event Forced:
    round: indexed(uint256)
    index: indexed(uint256)
    leaf: bytes32
    transcript: bytes32


event Scored:
    round: indexed(uint256)
    root: bytes32
    relayer: address
    transcript: bytes32


event Certified:
    round: indexed(uint256)
    manifest: bytes32
    model: bytes32
    reputations: bytes32
    transcript: bytes32


event Aborted:
    round: indexed(uint256)
    phase: uint256
    transcript: bytes32


@external
def seal(transcript: bytes32, root: bytes32, n: uint256):
    """
    @notice Anchors the root of the leaves of a round. The relayer of the turn sends it; in the second half of
        the commit window any committee member may. After that window the round is idle, and the turn goes round.
    @param transcript The transcript that the leaves were signed for, which must be the present one
    @param root Root of the positional Merkle tree of leaves
    @param n Number of leaves in the tree
    """
    self._require_root(root)
    self._seal(transcript, root, n, False)


@external
def seal_leaves(transcript: bytes32, leaves: DynArray[bytes32, registry.MAX_MEMBERS]):
    """
    @notice Seals a round with its leaves in the calldata, where everybody finds them as long as the chain has its
        history. Who may send it and when: as for seal.
    @param transcript As for seal
    @param leaves Leaves by registry index, empty where a node has none
    """
    n: uint256 = 0
    for leaf: bytes32 in leaves:
        if leaf != empty(bytes32):
            n += 1
    self._seal(transcript, tree.root(leaves, history.DEPTH), n, True)


@external
def force(sealed_in: bytes32, leaf: bytes32):
    """
    @notice Puts in the sender's own leaf, which the relayer left out. Once a round for each registered node, until the
        force window ends.
    @param sealed_in Hash of the block of the seal, which names the history that the leaf was signed for
    @param leaf The sender's leaf
    """
    packed: uint256 = history.packed
    history.require_phase(packed, history.SEALED)
    end: uint256 = history.end(packed)
    assert block.number <= end, "the force window has ended"
    # Not the transcript, which every forced leaf changes.
    assert sealed_in == blockhash(
        unsafe_sub(end, history.WINDOWS[history.FORCE_WINDOW])
    ), "the leaf is for another seal"
    round: uint256 = packed & (2**32 - 1)
    registered: uint256 = registry.require_word(msg.sender)
    assert registry.last_forced(registered) != round, "the node forced a leaf already"
    assert leaf != empty(bytes32), "the leaf is empty"
    index: uint256 = registry.position_of(registered) - 1
    t: bytes32 = keccak256(abi_encode(history.transcript, history.FORCE, round, index, leaf))
    registry.words[msg.sender] = (registered & ~((2**32 - 1) << registry.LAST_FORCED_AT)) | (round << registry.LAST_FORCED_AT)
    history.transcript = t
    log Forced(round=round, index=index, leaf=leaf, transcript=t)


@external
def scores(transcript: bytes32, root: bytes32):
    """
    @notice Anchors the root of the score commitments, after the force window. The relayer of the turn sends it; in the
        second half of the score window any committee member may.
    @param transcript The present transcript
    @param root Root of the positional Merkle tree of score commitments
    """
    packed: uint256 = history.packed
    history.require_transcript(transcript)
    history.require_phase(packed, history.SEALED)
    seat: uint256 = turns.require_turn(packed, history.SEALED, history.WINDOWS[history.SCORE_WINDOW])
    self._require_root(root)
    round: uint256 = packed & (2**32 - 1)
    t: bytes32 = keccak256(abi_encode(transcript, history.SCORES, round, root))
    history.transcript = t
    history.packed = (
        round
        | (history.SCORED << history.PHASE_AT)
        | (unsafe_add(block.number, history.WINDOWS[history.CERTIFY_WINDOW]) << history.END_AT)
        | (packed & history.ABOVE_END)
        | (1 << unsafe_add(history.ANSWERABLE_AT, seat))
    )
    log Scored(round=round, root=root, relayer=msg.sender, transcript=t)


@external
def certify(
    round: uint256,
    manifest: bytes32,
    model: bytes32,
    reputations: bytes32,
    signatures: Bytes[quorums.MAX_SIGNATURES],
):
    """
    @notice Ends a round with its outcome, signed by a quorum of the committee over the transcript that includes
        it. Anybody may send it, but through no other contract: who reads the ledger finds the signatures in the
        transaction's own call. The next round can be sealed when the challenge window is over.
    @param round The current round
    @param manifest Hash of the document of all that the round decided
    @param model Hash of the new model
    @param reputations Root of the new reputation tree
    @param signatures 65 bytes r, s, v each, by ascending committee index
    """
    packed: uint256 = history.packed
    history.require_round(packed, round)
    history.require_phase(packed, history.SCORED)
    assert block.number <= history.end(packed), "the certify window has ended"
    assert msg.sender == tx.origin and not msg.sender.is_contract, "certify through no contract"
    t: bytes32 = keccak256(abi_encode(history.transcript, history.CERTIFY, round, manifest, model, reputations))
    signers: uint256 = quorums.require_quorum(packed, statements.certificate_digest(round, t), signatures)
    history.transcript = t
    history.packed = history.opened(
        packed, unsafe_add(block.number, history.WINDOWS[history.CHALLENGE_WINDOW])
    ) | (signers << history.ANSWERABLE_AT)
    log Certified(round=round, manifest=manifest, model=model, reputations=reputations, transcript=t)


@external
def abort(round: uint256):
    """
    @notice Gives up a round whose deadline has passed; model and reputations stay as they were. Anybody may
        send it. Whoever relayed the round has no more turns in this epoch, until a quorum has lost them: then all
        have theirs again. An idle round need not be given up: it can still be sealed.
    @param round The current round
    """
    packed: uint256 = history.packed
    history.require_round(packed, round)
    phase: uint256 = history.phase(packed)
    deadline: uint256 = history.end(packed)
    if phase == history.OPEN:
        deadline += history.WINDOWS[history.COMMIT_WINDOW]
    elif phase == history.SEALED:
        deadline += history.WINDOWS[history.SCORE_WINDOW]
    assert block.number > deadline, "the deadline has not passed"
    if phase != history.OPEN:
        packed = turns.without_turns(packed)
    self.give_up(packed, history.transcript, phase)


@internal
def _seal(transcript: bytes32, root: bytes32, n: uint256, on_chain: bool):
    packed: uint256 = history.packed
    history.require_transcript(transcript)
    history.require_phase(packed, history.OPEN)
    if (packed >> history.NOTICE_AT) & (2**8 - 1) != 0:
        history.require_not_due(packed)
    seat: uint256 = turns.require_turn(packed, history.OPEN, history.WINDOWS[history.COMMIT_WINDOW])
    assert on_chain == history.LEAVES_ON_CHAIN, "seal as leaves_on_chain says"
    assert n >= (packed >> history.MIN_UPDATES_AT) & (2**16 - 1), "fewer leaves than min_updates"
    assert n <= 1 << history.DEPTH, "the tree has fewer positions"
    round: uint256 = packed & (2**32 - 1)
    t: bytes32 = keccak256(abi_encode(transcript, history.SEAL, round, root, n))
    history.transcript = t
    history.packed = (
        round
        | (history.SEALED << history.PHASE_AT)
        | (unsafe_add(block.number, history.WINDOWS[history.FORCE_WINDOW]) << history.END_AT)
        | (seat << history.SEALER_AT)
        | (1 << unsafe_add(history.ANSWERABLE_AT, seat))
        | (packed & history.ABOVE_END & ~history.OF_A_SEAL)
    )
    log Sealed(round=round, root=root, n=n, relayer=msg.sender, transcript=t)


@internal
def give_up(packed: uint256, t: bytes32, phase: uint256):
    round: uint256 = packed & (2**32 - 1)
    after: bytes32 = keccak256(abi_encode(t, history.ABORT, round, phase))
    history.transcript = after
    history.packed = history.opened(packed, block.number)
    log Aborted(round=round, phase=phase, transcript=after)


@internal
@pure
def _require_root(root: bytes32):
    assert root != empty(bytes32), "the root is empty"
