# pragma version 0.4.3
# pragma evm-version cancun
# pragma optimize gas
# SPDX-License-Identifier: Apache-2.0
"""
@title RoundLedger: the state machine of one federation
@license Apache-2.0
@notice Orders the rounds of a federation that trains forecasters together with no trusted server. A round takes
    three transactions however many nodes there are: seal the root of the leaves, anchor the root of the score
    commitments, certify the outcome with a quorum of signatures. Every transition extends the transcript, one
    running hash: equal transcripts mean equal histories. Bytes and rules: docs/protocol.md.
@dev Nobody moves a phase except by these rules: the owner, if there is one, may only propose what the next epoch
    changes, and hand over; a quorum of the committee may then propose too, and replace the owner.
    A round writes two words, the packed state and the transcript; all else is in events.
    Deadlines are block numbers, never times. A round ends CERTIFIED or ABORTED, and the packed state then already
    says OPEN for the next one. Whoever breaks its word can be removed by anyone with a proof (the challenges).
"""

import challenges
import checks
import epochs
import history
import ownership
import quorums
import registry
import rounds
import statements
import tree
import turns

initializes: history
initializes: registry
initializes: turns[registry := registry]
initializes: quorums[history := history, registry := registry]
initializes: rounds[history := history, quorums := quorums, registry := registry, turns := turns]
initializes: challenges[history := history, registry := registry, rounds := rounds]
initializes: ownership[quorums := quorums]
initializes: epochs[history := history, ownership := ownership, quorums := quorums, registry := registry]

exports: rounds.__interface__
exports: challenges.__interface__
exports: epochs.__interface__
exports: ownership.__interface__


struct State:
    round: uint256
    phase: uint256
    end: uint256
    epoch: uint256
    attempt: uint256
    committee: uint256
    min_updates: uint256
    notice: uint256
    sealer: uint256
    answerable: uint256
    suspended: uint256
    removed: uint256


struct Node:
    index: uint256
    joined: uint256
    last_forced: uint256
    seat: uint256
    removed: bool


event Genesis:
    config_hash: bytes32
    registry_hash: bytes32
    model: bytes32
    reputations: bytes32
    transcript: bytes32
    committee: DynArray[uint256, registry.MAX_COMMITTEE]
    depth: uint256
    windows: uint256[5]
    min_updates: uint256
    leaves_on_chain: bool


@deploy
def __init__(
    config_hash: bytes32,
    model: bytes32,
    reputations: bytes32,
    members: DynArray[address, registry.MAX_MEMBERS],
    committee: DynArray[uint256, registry.MAX_COMMITTEE],
    depth: uint256,
    windows: uint256[5],
    min_updates: uint256,
    leaves_on_chain: bool,
    owner: address,
):
    """
    @notice Starts a federation in round 1, phase OPEN; its first commit window begins with this block.
    @param config_hash Hash of the configuration document
    @param model Hash of the model that the first round starts from
    @param reputations Root of the reputation tree at genesis
    @param members Addresses by registry index
    @param committee Registry indices of the committee of epoch 0, ascending
    @param depth Depth of the Merkle trees; 2^depth positions
    @param windows Blocks to commit, force, score, certify and challenge; only force and challenge may be 0
    @param min_updates Fewest leaves that a round may be sealed with
    @param leaves_on_chain Whether a seal must carry all leaves as calldata
    @param owner Who may propose the next epoch; zero for a federation that never changes
    """
    count: uint256 = len(members)
    assert depth <= tree.MAX_DEPTH, "the depth is more than 20"
    assert count <= 1 << depth, "the tree has fewer positions"
    history.__init__(depth, windows, leaves_on_chain)
    epochs.config_hash = config_hash

    registry.__init__(members)
    registry.require_committee(committee, count, min_updates, count)
    registry.seat(committee)

    registry_hash: bytes32 = keccak256(concat(b"LF1N", abi_encode(members, ensure_tuple=False)))
    t: bytes32 = keccak256(
        concat(
            b"LF1G",
            convert(chain.id, bytes32),
            convert(self, bytes32),
            config_hash,
            registry_hash,
            model,
            reputations,
        )
    )
    history.transcript = t
    history.packed = (
        1
        | (block.number << history.END_AT)
        | (len(committee) << history.COMMITTEE_AT)
        | (min_updates << history.MIN_UPDATES_AT)
    )
    log Genesis(
        config_hash=config_hash,
        registry_hash=registry_hash,
        model=model,
        reputations=reputations,
        transcript=t,
        committee=committee,
        depth=depth,
        windows=windows,
        min_updates=min_updates,
        leaves_on_chain=leaves_on_chain,
    )
    ownership.__init__(owner)


@external
@view
def transcript() -> bytes32:
    """
    @notice The running hash over all transitions since genesis.
    @return The 32-byte transcript
    """
    return history.transcript


@external
@view
def state() -> State:
    """
    @notice Where the federation stands. The phase is OPEN (0), SEALED (1) or SCORED (2).
    @return Round, phase, block at which the phase's current window ends (or began), epoch, attempt, size of the
        committee, fewest updates, notice of an epoch (0 none, 1 announced, 2 due), seat of the sealer, and as bit masks
        of seats: who answers for the round (its relayers; in OPEN who signed the last certificate, while it can be
        challenged), who has lost its turns, and who was removed
    """
    packed: uint256 = history.packed
    return State(
        round=packed & (2**32 - 1),
        phase=history.phase(packed),
        end=history.end(packed),
        epoch=(packed >> history.EPOCH_AT) & (2**16 - 1),
        attempt=(packed >> history.ATTEMPT_AT) & (2**8 - 1),
        committee=history.size(packed),
        min_updates=(packed >> history.MIN_UPDATES_AT) & (2**16 - 1),
        notice=history.notice(packed),
        sealer=history.sealer(packed),
        answerable=(packed >> history.ANSWERABLE_AT) & (2**32 - 1),
        suspended=(packed >> history.SUSPENDED_AT) & (2**32 - 1),
        removed=packed >> history.REMOVED_AT,
    )


@external
@view
def member(index: uint256) -> address:
    """
    @notice The node at a registry index; reverts beyond the last.
    @param index Registry index from 0
    @return Its address, zero when it has left
    """
    checks.require(index < len(registry.members), "no member has this index")
    return registry.members[index]


@external
@view
def node(member: address) -> Node:
    """
    @notice What the registry says of a node; reverts for anybody else.
    @param member Address of a registered node
    @return Its index, the epoch in which it joined with this key, the last round in which it forced its leaf in (0:
        never), its seat on the committee (from 1; 0: none), and whether a challenge has removed it in this epoch
    """
    word: uint256 = registry.require_word(member)
    return Node(
        index=registry.position_of(word) - 1,
        joined=(word >> registry.JOINED_AT) & (2**16 - 1),
        last_forced=registry.last_forced(word),
        seat=registry.seat_of(word),
        removed=history.is_removed(history.packed, word),
    )


@external
@view
def member_count() -> uint256:
    """
    @notice How many registry indices have been given out, those of nodes that left included.
    @return The count
    """
    return len(registry.members)


@external
@view
def committee() -> DynArray[uint256, registry.MAX_COMMITTEE]:
    """
    @notice The committee of the epoch, by seat.
    @return Registry indices, ascending
    """
    return registry.committee


@external
@view
def quorum() -> uint256:
    """
    @notice How many committee members must sign an outcome: floor(2C / 3) + 1.
    @return q
    """
    return history.quorum(history.packed)


@external
@view
def relayer() -> address:
    """
    @notice Whose turn it is to seal (in OPEN) or to anchor the scores (in SEALED, once nobody forces any more).
    @return Address of a committee member
    """
    packed: uint256 = history.packed
    steps: uint256 = history.phase(packed)
    if steps == history.OPEN and block.number > history.end(packed):
        steps = turns.idle_turns(unsafe_sub(block.number, history.end(packed)), history.WINDOWS[history.COMMIT_WINDOW])
    return registry.members[registry.committee[turns.turn(packed, steps)]]


@external
@view
def owner() -> address:
    """
    @notice Who may propose the next epoch.
    @return Address, zero if nobody
    """
    return ownership.owner


@external
@view
def successor() -> address:
    """
    @notice Who may take over as owner.
    @return Address, zero if nobody
    """
    return ownership.successor


@external
@view
def proposal() -> bytes32:
    """
    @notice Hash of the change that was announced for the next epoch.
    @return keccak-256 of its ABI encoding, empty if there is none
    """
    return epochs.proposal


@external
@view
def nonces() -> uint256[2]:
    """
    @notice How many decisions quorums have made; the next of each kind is signed with its number.
    @return The count of announced changes, and that of chosen owners
    """
    return [quorums.nonces[statements.CHANGE_TYPE_HASH], quorums.nonces[statements.OWNER_TYPE_HASH]]


@external
@view
def leaves_on_chain() -> bool:
    """
    @notice Whether a seal carries all leaves as calldata.
    @return True if it does
    """
    return history.LEAVES_ON_CHAIN


@external
@view
def windows() -> uint256[5]:
    """
    @notice Lengths of the commit, force, score, certify and challenge windows.
    @return Blocks
    """
    return history.WINDOWS


@external
@view
def config_hash() -> bytes32:
    """
    @notice Hash of the configuration document of the epoch.
    @return keccak-256 of its canonical JSON
    """
    return epochs.config_hash


@external
@view
def depth() -> uint256:
    """
    @notice Depth of the positional Merkle trees.
    @return Number of siblings in a proof
    """
    return history.DEPTH


@external
@view
def domain_separator() -> bytes32:
    """
    @notice The EIP-712 domain of this contract on this chain.
    @return The domain separator
    """
    return statements.domain_separator()


@external
@view
def certificate_digest(round: uint256, transcript: bytes32) -> bytes32:
    """
    @notice What a validator signs to certify an outcome.
    @param round The round
    @param transcript The transcript after the certify transition
    @return The EIP-712 digest
    """
    return statements.certificate_digest(round, transcript)


@external
@view
def leaf_hash(
    round: uint256,
    index: uint256,
    base_model: bytes32,
    update_hash: bytes32,
    n_samples: uint256,
    schema: bytes32,
    salt: bytes32,
) -> bytes32:
    """
    @notice The leaf that an opening is the preimage of, in this federation.
    @param round The round that the update belongs to
    @param index Registry index of the node
    @param base_model Hash of the model that the update starts from
    @param update_hash keccak-256 of the payload
    @param n_samples Samples that the update speaks for
    @param schema Hash of the basis document
    @param salt 32 random bytes
    @return The leaf
    """
    return keccak256(
        concat(
            b"\x00LF1C",
            convert(chain.id, bytes32),
            convert(self, bytes32),
            convert(round, bytes32),
            convert(index, bytes32),
            base_model,
            update_hash,
            convert(n_samples, bytes32),
            schema,
            salt,
        )
    )


@external
@view
def verify_inclusion(root: bytes32, leaf: bytes32, index: uint256, path: DynArray[bytes32, tree.MAX_DEPTH]) -> bool:
    """
    @notice Whether a leaf stands at an index of the tree with this root.
    @param root Root of a positional Merkle tree
    @param leaf The leaf, not empty
    @param index Position in the tree
    @param path The siblings, lowest level first
    @return True if it does
    """
    checks.require(leaf != empty(bytes32), "the leaf is empty")
    return tree.root_from_path(leaf, index, path, history.DEPTH) == root


@external
@view
def verify_exclusion(root: bytes32, index: uint256, path: DynArray[bytes32, tree.MAX_DEPTH]) -> bool:
    """
    @notice Whether nothing stands at an index of the tree with this root.
    @param root Root of a positional Merkle tree
    @param index Position in the tree
    @param path The siblings, lowest level first
    @return True if the position is empty
    """
    return tree.root_from_path(empty(bytes32), index, path, history.DEPTH) == root
