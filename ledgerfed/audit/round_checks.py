"""Decodes the documents of a certified round, and checks them.

The round's certificate on the ledger holds their hashes. Each check proves one thing or raises
VerificationError.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass

from ledgerfed.consensus import needed_shards
from ledgerfed.consensus.authenticate import (
    authenticate,
    require_complete,
    require_openings,
    require_reveals,
    score_root,
    seal_root,
)
from ledgerfed.consensus.history import held_openings
from ledgerfed.errors import InvalidValueError, VerificationError
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.model import GlobalModel, decode_model
from ledgerfed.protocol.replay.events import Certified, Disputed, LedgerEvent, Scored, Sealed
from ledgerfed.protocol.replay.rounds import RoundTrace
from ledgerfed.protocol.transition import Dispute, Force, Scores, Transition
from ledgerfed.protocol.versions import NEWEST_CONTRACT, Contract, rules_of


@dataclass(frozen=True, slots=True)
class RoundDocuments:
    """The decoded documents of one certified round."""

    event: Certified
    manifest: Manifest
    evidence: RoundEvidence
    model: GlobalModel


def unfold(event: Certified, blobs: Mapping[bytes, bytes]) -> RoundDocuments:
    """Return the documents of a certified round.

    Raises:
        VerificationError: a document is not among the blobs.
        InvalidValueError: a document is not canonical, or a value in it is out of range.
    """
    manifest = Manifest.from_bytes(blob("the manifest", event.manifest, blobs))
    evidence = RoundEvidence.from_bytes(blob("the evidence", manifest.evidence, blobs))
    return RoundDocuments(event, manifest, evidence, decode_model(blob("the model", event.model, blobs)))


def blob(what: str, digest: bytes, blobs: Mapping[bytes, bytes]) -> bytes:
    """Return the blob with this hash; VerificationError: it is missing; the message calls it `what`."""
    if digest not in blobs:
        raise VerificationError(f"{what} {to_hex(digest)} is not in the bundle")
    return blobs[digest]


def standing(events: Sequence[LedgerEvent]) -> tuple[Certified, ...]:
    """Return the certificates that no dispute overturned, in order."""
    found: list[Certified] = []
    for event in events:
        if isinstance(event, Certified):
            found.append(event)
        elif isinstance(event, Disputed) and event.contested:
            found = [certified for certified in found if certified.round != event.round]
    return tuple(found)


def stray_blobs(
    known: Iterable[bytes], rounds: Iterable[RoundDocuments], blobs: Mapping[bytes, bytes]
) -> tuple[bytes, ...]:
    """Return the hashes of blobs that no certified round refers to and that are not `known`."""
    known = set(known)
    for item in rounds:
        known |= {item.event.manifest, item.manifest.evidence, item.event.model}
        known |= {opening.update_hash for opening in item.evidence.openings}
    return tuple(sorted(set(blobs) - known))


def check_roots(
    federation: Federation, config: FederationConfig, trace: RoundTrace, documents: RoundDocuments
) -> None:
    """Check that the round's events hold the hashes and roots of exactly these documents."""
    evidence, manifest, event = documents.evidence, documents.manifest, documents.event
    sealed, scored = _anchors(trace)
    same("the round of the manifest", manifest.round, trace.number)
    same("the round of the evidence", evidence.round, trace.number)
    same("the federation of the manifest", manifest.federation, federation)
    same("the federation of the evidence", evidence.federation, federation)
    same("the model of the manifest", manifest.model, event.model)
    same("the reputation root of the manifest", manifest.reputation_root, event.reputations)
    same("the transcript that the evidence opens at", evidence.opened_at, trace.opened_at)
    same("the number of sealed leaves", len(evidence.leaves), sealed.n)
    same("the root of the sealed leaves", seal_root(config, evidence), sealed.root)
    for kind, what in ((Force, "forced leaves"), (Dispute, "disputes"), (Scores, "scores")):
        same(f"the {what} of the evidence", _of(kind, evidence.history), _of(kind, trace.history))
    same("the history of the evidence", evidence.history, trace.history)
    same("the root of the score commitments", score_root(config, evidence), scored.root)


def check_reveals(config: FederationConfig, documents: RoundDocuments) -> int:
    """Check that every score reveal matches its commitment, and that there are enough; return how many."""
    evidence = documents.evidence
    require_reveals(config, evidence)
    enough, revealed = config.enough_reveals, [reveal.index for reveal in evidence.reveals]
    if not enough.is_met(revealed):
        raise VerificationError(f"{enough.count(revealed)} score reveals, {enough.needed} are needed")
    return enough.count(revealed)


def check_openings(config: FederationConfig, documents: RoundDocuments, blobs: Mapping[bytes, bytes]) -> int:
    """Check that every opening hashes to its leaf, and that payloads held by f + 1 validators are here."""
    evidence = documents.evidence
    require_openings(evidence)
    require_complete(config, evidence)
    for opening in held_openings(config, evidence):
        blob(f"the payload of node {opening.index}", opening.update_hash, blobs)
    return len(evidence.openings)


def available_shards(
    config: FederationConfig, evidence: RoundEvidence, payloads: Mapping[bytes, bytes]
) -> Iterator[tuple[int, bytes]]:
    """Yield the hashes of the shards that a round's decision reads of its updates, each behind its author."""
    for opening in held_openings(config, evidence):
        for digest in needed_shards(config, opening, payloads[opening.update_hash]):
            yield opening.index, digest


def check_signatures(
    config: FederationConfig,
    trace: RoundTrace,
    documents: RoundDocuments,
    contract: Contract = NEWEST_CONTRACT,
) -> int:
    """Check every signature of leaves and score commitments; return how many there are."""
    evidence, (sealed, _) = documents.evidence, _anchors(trace)
    members, block = trace.epoch.members, sealed.at.block_number
    uncharged = trace.faulted if rules_of(config, contract).voids_scores else frozenset()
    unheard = trace.removed | uncharged
    found = authenticate(config, members, evidence, block, unheard)
    same("the transcript that the evidence leads to", found, trace.scored_at)
    return len(evidence.leaves) + len(evidence.commitments)


def _anchors(trace: RoundTrace) -> tuple[Sealed, Scored]:
    if trace.sealed is None or trace.scored is None:
        raise VerificationError("certified without a seal or without scores")
    return trace.sealed, trace.scored


def _of(kind: type[Transition], history: Sequence[Transition]) -> list[Transition]:
    return [step for step in history if isinstance(step, kind)]


@contextmanager
def in_round(number: int) -> Iterator[None]:
    """Add the round's number to every error raised inside."""
    try:
        yield
    except (VerificationError, InvalidValueError) as error:
        if str(error).startswith(f"round {number}: "):
            raise
        raise VerificationError(f"round {number}: {error}") from error


def same(what: str, found: object, expected: object) -> None:
    """Check that two values are equal, or raise VerificationError with both."""
    if found != expected:
        raise VerificationError(f"{what} is {_spell(found)}, expected {_spell(expected)}")


def _spell(value: object) -> str:
    if isinstance(value, bytes):
        return to_hex(value) if len(value) <= 32 else f"{to_hex(value[:32])}... ({len(value)} bytes)"
    return str(value)
