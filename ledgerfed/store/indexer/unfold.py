"""Unfolds a round's certificate: loads the documents behind its hashes, and returns the members' reputations.

The chain records the hash of the round's manifest (`protocol.manifest`), which has the reputations and names
the evidence (`protocol.evidence`). Both are kept by hash in the *blob store*.

Rules:
- the blob store checks each document's hash. This file checks that what the documents say about the chain is
  true. It checks no signature and does not decide the round again; an audit does both;
- a missing document raises NotFoundError, and the indexer tries the round again later.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from ledgerfed.errors import VerificationError
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.merkle import build_tree
from ledgerfed.protocol.replay import FederationState
from ledgerfed.protocol.replay.events import Genesis
from ledgerfed.protocol.reputation import Reputation, reputation_tree
from ledgerfed.protocol.transition import Certify, Scores, Seal
from ledgerfed.store.blobs import BlobStore
from ledgerfed.store.records import ReputationRecord, RoundRecord


def unfold_genesis(start: Genesis, founders: int, blobs: BlobStore) -> list[ReputationRecord]:
    """Return the reputations with which so many `founders` began, as the rows of round 0.

    `start` is the event of the contract's deployment.

    Raises:
        NotFoundError: the configuration is not in the store yet.
        VerificationError: its reputations do not have the root that the chain has.
    """
    reputations = FederationConfig.from_bytes(blobs.get(start.config_hash)).genesis_reputations(founders)
    _require_root(0, start.reputations, reputation_tree(reputations, start.depth).root)
    return _make_reputation_rows(0, reputations, {})


def unfold_round(
    state: FederationState, certified: RoundRecord, blobs: BlobStore
) -> tuple[bytes, list[ReputationRecord]]:
    """Return the hash of a certified round's evidence, and a row for each member's reputation after it.

    `certified` is the round as the chain's events tell it, and `state` the contract's state by them.

    Raises:
        NotFoundError: a document is not in the store yet.
        InvalidValueError: a document is malformed.
        VerificationError: the documents contradict the chain.
    """
    assert certified.manifest is not None
    manifest = Manifest.from_bytes(blobs.get(certified.manifest))
    evidence = RoundEvidence.from_bytes(blobs.get(manifest.evidence))

    this_round = (state.federation, certified.number)
    commitments = {item.index: item.commitment for item in evidence.commitments}
    score_root = build_tree(commitments, state.depth).root  # of the validators' commitments to their scores
    transcript = _replay_transcript(certified.manifest, manifest, evidence, state.depth)
    contradictions = []
    if (manifest.federation, manifest.round) != this_round or manifest.base_model != certified.base_model:
        contradictions.append("manifest")
    if (evidence.federation, evidence.round) != this_round:
        contradictions.append("evidence")
    if Scores(certified.number, score_root) not in evidence.history:
        contradictions.append("scores")
    if transcript != certified.transcript:
        contradictions.append("history")
    if contradictions:
        raise VerificationError(
            f"the documents of round {certified.number} contradict the chain: {', '.join(contradictions)}"
        )

    # A member's leaf in the reputation tree also binds the scores that its update got.
    score_hashes = [verdict.result for verdict in manifest.verdicts]
    reputation_root = reputation_tree(manifest.reputations, state.depth, score_hashes).root
    _require_root(certified.number, manifest.reputation_root, reputation_root)
    salts = {opening.index: opening.salt for opening in evidence.openings}
    return manifest.evidence, _make_reputation_rows(certified.number, manifest.reputations, salts)


def _replay_transcript(
    manifest_hash: bytes, manifest: Manifest, evidence: RoundEvidence, depth: int
) -> bytes:
    """Return the contract's running hash, its transcript, after a round with these documents.

    It covers the root of the commitments to updates, every later state change, and the certificate. So it
    equals the chain's only if the documents have the chain's roots.
    """
    root = build_tree({item.index: item.leaf for item in evidence.leaves}, depth).root
    certificate = Certify(manifest.round, manifest_hash, manifest.model, manifest.reputation_root)
    transcript = evidence.opened_at  # as the seal found it; `history` has the state changes after the seal
    for step in (Seal(evidence.round, root, len(evidence.leaves)), *evidence.history, certificate):
        transcript = step.after(transcript)
    return transcript


def _require_root(round_number: int, certified: bytes, computed: bytes) -> None:
    if certified != computed:
        raise VerificationError(f"the reputations after round {round_number} do not have the certified root")


def _make_reputation_rows(
    round_number: int, reputations: Sequence[Reputation], salts: Mapping[int, bytes]
) -> list[ReputationRecord]:
    """Return a row for each member: its five numbers, and the salt of its commitment if it has revealed."""
    rows = []
    for index, reputation in enumerate(reputations):
        trainer, validator = reputation.trainer, reputation.validator  # each has good evidence a and bad b
        evidence = (trainer.a, trainer.b, validator.a, validator.b)
        rows.append(
            ReputationRecord(round_number, index, *evidence, reputation.quarantined_until, salts.get(index))
        )
    return rows
