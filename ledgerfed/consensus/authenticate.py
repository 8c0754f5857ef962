"""Checks that a round's evidence is what members signed and the chain recorded, before it is decided.

The chain holds only hashes, so a validator or an auditor gets the evidence from somebody who may lie.
`protocol.evidence` says what the evidence holds of the round's two commit-reveal phases.

The evidence's *history* lists the transitions after the seal, each of which extends the transcript
(`protocol.transition`). So evidence that leads to the chain's transcript has the chain's roots.

Rules, where f validators may be Byzantine and a quorum is more than two thirds of them:
1. every sealed leaf is signed by its member, together with the round, its index, the transcript before the
   seal (`opened_at`) and a deadline, and was sealed by that deadline;
2. the seal root over exactly these leaves, then the history up to the last forced leaf, lead to the *sealed
   transcript*;
3. a quorum has committed to scores, each validator with its signature over the sealed transcript;
4. the history holds the scores once, with the root over exactly these commitments; all of it leads to the
   *scored transcript*, which the caller compares with the chain's;
5. every opening is the preimage of the leaf that counts for its member; every reveal opens its commitment;
6. the evidence opens every update that f + 1 validators have received, as their reveals show. So whoever
   proposes the evidence cannot leave an honest member out;
7. the evidence holds no scores of a validator with a proven fault: one that the caller names as `convicted`,
   or one against whom the history has a dispute.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import lru_cache

from ledgerfed.errors import VerificationError
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.merkle import build_tree
from ledgerfed.protocol.quorum import one_honest, quorum
from ledgerfed.protocol.score import NOT_HELD
from ledgerfed.protocol.signature import require_signer
from ledgerfed.protocol.transition import Certify, Dispute, Force, Scores, Seal, Transition
from ledgerfed.protocol.typed_data import leaf_digest, score_commitment_digest


def seal_root(config: FederationConfig, evidence: RoundEvidence) -> bytes:
    """Return the root of the sealed leaves."""
    return _build_root(tuple((item.index, item.leaf) for item in evidence.leaves), config.depth)


def score_root(config: FederationConfig, evidence: RoundEvidence) -> bytes:
    """Return the root of the score commitments."""
    return _build_root(tuple((item.index, item.commitment) for item in evidence.commitments), config.depth)


@lru_cache(maxsize=1 << 12)
def _build_root(items: tuple[tuple[int, bytes], ...], depth: int) -> bytes:
    """Return the Merkle root over these (index, leaf) items; cached, as several checks need it."""
    return build_tree(dict(items), depth).root


def sealed_transcript(config: FederationConfig, evidence: RoundEvidence) -> bytes:
    """Return the transcript after the seal or the last forced leaf; score commitments are signed over it."""
    end = 0
    for position, step in enumerate(evidence.history):
        if isinstance(step, Force):
            end = position + 1
    return _replay_transcript(config, evidence, evidence.history[:end])


def scored_transcript(config: FederationConfig, evidence: RoundEvidence) -> bytes:
    """Return the transcript that the outcome extends: after the scores and every later dispute."""
    return _replay_transcript(config, evidence, evidence.history)


def _replay_transcript(
    config: FederationConfig, evidence: RoundEvidence, history: Sequence[Transition]
) -> bytes:
    """Return the transcript that the contract has after the round's seal and then these transitions."""
    seal = Seal(evidence.round, seal_root(config, evidence), len(evidence.leaves))
    transcript = seal.after(evidence.opened_at)
    for step in history:
        transcript = step.after(transcript)
    return transcript


def effective_leaves(evidence: RoundEvidence) -> dict[int, bytes]:
    """Return the leaf that counts for each index: the forced one if there is one, else the sealed one."""
    leaves = {item.index: item.leaf for item in evidence.leaves}
    leaves.update({item.index: item.leaf for item in evidence.forced})
    return leaves


def equivocators(evidence: RoundEvidence) -> frozenset[int]:
    """Return the members that signed two different leaves: one was sealed, another one forced."""
    sealed = {item.index: item.leaf for item in evidence.leaves}
    return frozenset(
        forced.index
        for forced in evidence.forced
        if forced.index in sealed and sealed[forced.index] != forced.leaf
    )


def authenticate(
    config: FederationConfig,
    members: Sequence[bytes],
    evidence: RoundEvidence,
    sealed_in: int,
    convicted: frozenset[int] = frozenset(),
) -> bytes:
    """Check that a round's evidence is signed by the members, consistent and complete.

    Parameters
    ----------
    config : FederationConfig
        The federation's rules.
    members : list of bytes
        The members' addresses by index; twenty zero bytes where one has left.
    evidence : RoundEvidence
        The round's signed messages.
    sealed_in : int
        The number of the block that holds the seal, which fixed the round's updates on the chain.
    convicted : frozenset of int, optional
        The committee members with a fault proven before the seal: removed from the committee in this epoch
        (a run of rounds with the same members), or convicted since the last outcome that stands. The first
        version of the rules counts only the former.

    Returns
    -------
    bytes
        The transcript, the contract's running hash, after the round's scores. The caller must compare it with
        the chain's.

    Raises
    ------
    VerificationError
        A rule does not hold; the message names round, index and value.
    """
    if not config.committee[-1] < len(members) <= config.capacity:
        raise VerificationError(
            f"round {evidence.round}: {len(members)} members, but the committee needs index "
            f"{config.committee[-1]} and the trees hold {config.capacity}"
        )
    _check_leaves(members, evidence, sealed_in)  # rule 1
    _check_commitments(config, members, evidence)  # rules 2 and 3
    require_openings(evidence)  # rule 5
    require_reveals(config, evidence)  # rule 5
    require_complete(config, evidence)  # rule 6
    _check_history(config, evidence)  # rule 4
    _check_none_convicted(evidence, convicted | culprits(config, evidence))  # rule 7
    return scored_transcript(config, evidence)


def culprits(config: FederationConfig, evidence: RoundEvidence) -> frozenset[int]:
    """Return the members, by index, against whom the history's disputes have proven a fault on the chain."""
    return frozenset().union(*(dispute.indices(config.committee) for dispute in evidence.disputes))


def _check_history(config: FederationConfig, evidence: RoundEvidence) -> None:
    """Check that the history holds only what can follow a seal, and the right scores once (rule 4)."""
    subject = f"round {evidence.round}: the history"
    for step in evidence.history:
        # A certificate is in the history only if a dispute has overturned it.
        can_follow_seal = isinstance(step, Force | Scores | Dispute | Certify)
        # A dispute may prove a fault of an earlier round.
        fits_round = step.round == evidence.round or isinstance(step, Dispute)
        if not (can_follow_seal and fits_round):
            name = type(step).__name__
            raise VerificationError(f"{subject} holds {name} of round {step.round}, which has no place in it")

    positions = [position for position, step in enumerate(evidence.history) if isinstance(step, Scores)]
    if len(positions) != 1:
        raise VerificationError(f"{subject} holds the scores {len(positions)} times, once is the rule")
    scored_at = positions[0]
    root = score_root(config, evidence)
    if evidence.history[scored_at] != Scores(evidence.round, root):
        raise VerificationError(f"{subject} anchors other scores than the commitments, 0x{root.hex()}")
    if any(isinstance(step, Force) for step in evidence.history[scored_at:]):
        raise VerificationError(f"{subject} forces a leaf after the scores")


def _check_none_convicted(evidence: RoundEvidence, convicted: frozenset[int]) -> None:
    """Check that no revealed scores are those of a convicted validator (rule 7)."""
    for reveal in evidence.reveals:
        if reveal.index in convicted:
            raise VerificationError(
                f"round {evidence.round}: committee member {reveal.index} has a proven fault, so its scores "
                "are void"
            )


def _check_leaves(members: Sequence[bytes], evidence: RoundEvidence, sealed_in: int) -> None:
    """Check that every leaf is a member's, and that each sealed one is signed and in time (rule 1)."""
    for index in effective_leaves(evidence):
        if index >= len(members) or members[index] == VACANT:  # the member at that index has left
            raise VerificationError(f"round {evidence.round}: leaf {index} belongs to no member")
    for leaf in evidence.leaves:
        subject = f"round {evidence.round}: leaf {leaf.index}"
        if leaf.deadline < sealed_in:
            raise VerificationError(f"{subject} was void after block {leaf.deadline}, sealed in {sealed_in}")
        digest = leaf_digest(
            evidence.federation, evidence.round, leaf.index, leaf.leaf, evidence.opened_at, leaf.deadline
        )
        require_signer(digest, leaf.signature, members[leaf.index], subject)


def _check_commitments(config: FederationConfig, members: Sequence[bytes], evidence: RoundEvidence) -> None:
    """Check that a quorum has signed score commitments (rule 3).

    The signatures cover the sealed transcript, so they fail if the evidence has other leaves (rule 2).
    """
    committers = [item.index for item in evidence.commitments]
    for index in committers:
        if index not in config.committee:
            raise VerificationError(
                f"round {evidence.round}: score commitment {index} is not by a committee member"
            )
    if not quorum(config.committee).is_met(committers):
        raise VerificationError(
            f"round {evidence.round}: {len(committers)} score commitments, {config.quorum} are needed"
        )
    transcript = sealed_transcript(config, evidence)
    for item in evidence.commitments:
        subject = f"round {evidence.round}: score commitment {item.index}"
        digest = score_commitment_digest(
            evidence.federation, evidence.round, item.index, item.commitment, transcript
        )
        require_signer(digest, item.signature, members[item.index], subject)


def require_openings(evidence: RoundEvidence) -> None:
    """Check that every opening is the preimage of the leaf that counts for its node (rule 5)."""
    leaves = effective_leaves(evidence)
    for opening in evidence.openings:
        subject = f"round {evidence.round}: opening {opening.index}"
        if opening.round != evidence.round:
            raise VerificationError(f"{subject} is for round {opening.round}")
        leaf = opening.leaf(evidence.federation)
        if leaves.get(opening.index) != leaf:
            raise VerificationError(f"{subject} hashes to 0x{leaf.hex()}, which is not the leaf of that node")


def require_reveals(config: FederationConfig, evidence: RoundEvidence) -> None:
    """Check that every score reveal opens its commitment (rule 5)."""
    commitments = {item.index: item.commitment for item in evidence.commitments}
    for reveal in evidence.reveals:
        subject = f"round {evidence.round}: scores of committee member {reveal.index}"
        if len(reveal.scores) != config.capacity:
            raise VerificationError(f"{subject}: {len(reveal.scores)} scores, the tree has {config.capacity}")
        anchored = commitments.get(reveal.index)
        if reveal.round != evidence.round or anchored != reveal.commitment(evidence.federation):
            raise VerificationError(f"{subject} do not open the commitment that was anchored")


def require_complete(config: FederationConfig, evidence: RoundEvidence) -> None:
    """Check that every update that f + 1 reveals hold is opened (rule 6).

    A reveal shows which updates its validator holds (`protocol.score`).
    """
    opened = {opening.index for opening in evidence.openings}
    for index in effective_leaves(evidence).keys() - opened:
        holders = [reveal.index for reveal in evidence.reveals if reveal.scores[index] != NOT_HELD]
        if one_honest(config.committee).is_met(holders):
            raise VerificationError(
                f"round {evidence.round}: opening {index} is left out, "
                f"though {len(holders)} committee members hold it"
            )
