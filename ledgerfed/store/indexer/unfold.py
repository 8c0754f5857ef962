"""Loads the documents behind a certificate, checks them against the chain, and returns the reputations.

Rules:
- the blob store checks each document's hash; what the documents say about the chain is checked here;
- a missing document is no error: the round waits.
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
    """Return the reputations of the founding members; NotFoundError: the configuration is missing."""
    values = FederationConfig.from_bytes(blobs.get(start.config_hash)).genesis_reputations(founders)
    _require_root(0, start.reputations, reputation_tree(values, start.depth).root)
    return _records(0, values, {})


def unfold_round(
    state: FederationState, certified: RoundRecord, blobs: BlobStore
) -> tuple[bytes, list[ReputationRecord]]:
    """Return the evidence hash of a certified round, and the reputations after it.

    NotFoundError: a document is not in the store yet. VerificationError, InvalidValueError: it contradicts
    the chain.
    """
    assert certified.manifest is not None
    manifest = Manifest.from_bytes(blobs.get(certified.manifest))
    evidence = RoundEvidence.from_bytes(blobs.get(manifest.evidence))
    place = (state.federation, certified.number)
    scores = build_tree({item.index: item.commitment for item in evidence.commitments}, state.depth).root
    agrees = {
        "manifest": (manifest.federation, manifest.round, manifest.base_model)
        == (*place, certified.base_model),
        "evidence": (evidence.federation, evidence.round) == place,
        "scores": Scores(certified.number, scores) in evidence.history,
        "history": _transcript(certified.manifest, manifest, evidence, state.depth) == certified.transcript,
    }
    wrong = [what for what, does in agrees.items() if not does]
    if wrong:
        raise VerificationError(
            f"the documents of round {certified.number} contradict the chain: {', '.join(wrong)}"
        )
    results = [verdict.result for verdict in manifest.verdicts]
    root = reputation_tree(manifest.reputations, state.depth, results).root
    _require_root(certified.number, manifest.reputation_root, root)
    salts = {opening.index: opening.salt for opening in evidence.openings}
    return manifest.evidence, _records(certified.number, manifest.reputations, salts)


def _transcript(digest: bytes, manifest: Manifest, evidence: RoundEvidence, depth: int) -> bytes:
    """Return the transcript to which the evidence and the outcome lead; it binds all leaves and roots."""
    root = build_tree({item.index: item.leaf for item in evidence.leaves}, depth).root
    outcome = Certify(manifest.round, digest, manifest.model, manifest.reputation_root)
    t = evidence.opened_at
    for step in (Seal(evidence.round, root, len(evidence.leaves)), *evidence.history, outcome):
        t = step.after(t)
    return t


def _require_root(round_number: int, certified: bytes, found: bytes) -> None:
    if certified != found:
        raise VerificationError(f"the reputations after round {round_number} do not have the certified root")


def _records(
    round_number: int, values: Sequence[Reputation], salts: Mapping[int, bytes]
) -> list[ReputationRecord]:
    return [
        ReputationRecord(round_number, node, a, b, va, vb, until, salts.get(node))
        for node, (a, b, va, vb, until) in enumerate(value.document() for value in values)
    ]
