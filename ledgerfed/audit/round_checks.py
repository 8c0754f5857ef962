"""Decodes the documents of one certified round, and checks them against what the contract recorded.

The contract holds only hashes. A round's certificate names its manifest, and the manifest names its evidence
(`protocol.evidence`). Each of these documents is a blob of the audit bundle, found by its hash; so is an
update's payload.

The numbered steps of the audit call these functions for every certified round:

- step 2, `unfold`: the documents are there and canonical;
- step 6, `check_roots`: they are the ones whose hashes and Merkle roots the contract has;
- step 7, `check_reveals`: the revealed scores are those that were committed to;
- step 8, `check_openings`: so are the updates, and none that an honest validator had is left out;
- step 9, `check_signatures`: each commitment is signed by its member.

Each check returns or raises VerificationError. `f` is the number of validators that may be Byzantine, so
among f + 1 of them one is honest.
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

_HASH_BYTES = 32


@dataclass(frozen=True, slots=True)
class RoundDocuments:
    """The decoded documents of one certified round.

    Attributes:
        event: the contract's record of the certificate.
        manifest: what the round decided.
        evidence: the signed messages from which it was decided.
        model: the global model after the round.
    """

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
    certificates: list[Certified] = []
    for event in events:
        if isinstance(event, Certified):
            certificates.append(event)
        elif isinstance(event, Disputed) and event.contested:
            certificates = [certificate for certificate in certificates if certificate.round != event.round]
    return tuple(certificates)


def stray_blobs(
    known: Iterable[bytes], rounds: Iterable[RoundDocuments], blobs: Mapping[bytes, bytes]
) -> tuple[bytes, ...]:
    """Return the hashes of blobs that no certified round refers to and that are not `known`."""
    expected = set(known)
    for documents in rounds:
        expected |= {documents.event.manifest, documents.manifest.evidence, documents.event.model}
        expected |= {opening.update_hash for opening in documents.evidence.openings}
    return tuple(sorted(set(blobs) - expected))


def check_roots(
    federation: Federation, config: FederationConfig, trace: RoundTrace, documents: RoundDocuments
) -> None:
    """Check that the round's events, its `trace`, hold the hashes and roots of exactly these documents."""
    evidence, manifest, certificate = documents.evidence, documents.manifest, documents.event
    sealed, scored = _require_root_events(trace)

    # The documents are of this round and this federation, and the certificate repeats the manifest's results.
    same("the round of the manifest", manifest.round, trace.number)
    same("the round of the evidence", evidence.round, trace.number)
    same("the federation of the manifest", manifest.federation, federation)
    same("the federation of the evidence", evidence.federation, federation)
    same("the model of the manifest", manifest.model, certificate.model)
    same("the reputation root of the manifest", manifest.reputation_root, certificate.reputations)

    # The evidence starts from the contract's running hash, the transcript, and has the leaves under its root.
    same("the transcript that the evidence opens at", evidence.opened_at, trace.opened_at)
    same("the number of sealed leaves", len(evidence.leaves), sealed.n)
    same("the root of the sealed leaves", seal_root(config, evidence), sealed.root)

    # It has all that the contract recorded after that root, such as a leaf that a member, left out, forced in
    # by a transaction of its own. Comparing kind by kind first only makes the error more exact.
    for kind, label in ((Force, "forced leaves"), (Dispute, "disputes"), (Scores, "scores")):
        in_evidence = _select_transitions(kind, evidence.history)
        same(f"the {label} of the evidence", in_evidence, _select_transitions(kind, trace.history))
    same("the history of the evidence", evidence.history, trace.history)
    same("the root of the score commitments", score_root(config, evidence), scored.root)


def check_reveals(config: FederationConfig, documents: RoundDocuments) -> int:
    """Check that every score reveal matches its commitment, and that there are enough; return how many."""
    evidence = documents.evidence
    require_reveals(config, evidence)
    threshold = config.enough_reveals
    validators = [reveal.index for reveal in evidence.reveals]
    if not threshold.is_met(validators):
        raise VerificationError(f"{threshold.count(validators)} score reveals, {threshold.needed} are needed")
    return threshold.count(validators)


def check_openings(config: FederationConfig, documents: RoundDocuments, blobs: Mapping[bytes, bytes]) -> int:
    """Check that every opening hashes to its leaf; return how many there are.

    An update that f + 1 validators say they held must be opened, and its payload must be among the `blobs`.
    """
    evidence = documents.evidence
    require_openings(evidence)
    require_complete(config, evidence)
    for opening in held_openings(config, evidence):
        blob(f"the payload of node {opening.index}", opening.update_hash, blobs)
    return len(evidence.openings)


def available_shards(
    config: FederationConfig, evidence: RoundEvidence, payloads: Mapping[bytes, bytes]
) -> Iterator[tuple[int, bytes]]:
    """Yield the member's index and the hash of each shard, a piece of a network's update, that is needed.

    The decision reads only the updates that f + 1 validators held.
    """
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
    evidence = documents.evidence
    sealed, _ = _require_root_events(trace)
    # Validators with a proven fault, whose scores the evidence must not hold: those that a dispute has
    # `removed` from the committee, and from version 2 of the protocol's rules also those that have
    # `faulted` without an outcome having charged them yet.
    convicted = trace.removed
    if rules_of(config, contract).voids_scores:
        convicted |= trace.faulted
    transcript = authenticate(config, trace.epoch.members, evidence, sealed.at.block_number, convicted)
    same("the transcript that the evidence leads to", transcript, trace.scored_at)
    return len(evidence.leaves) + len(evidence.commitments)


def _require_root_events(trace: RoundTrace) -> tuple[Sealed, Scored]:
    """Return the events with the Merkle roots of the leaves and of the score commitments."""
    if trace.sealed is None or trace.scored is None:
        raise VerificationError("certified without a seal or without scores")
    return trace.sealed, trace.scored


def _select_transitions(kind: type[Transition], history: Sequence[Transition]) -> list[Transition]:
    return [transition for transition in history if isinstance(transition, kind)]


@contextmanager
def in_round(number: int) -> Iterator[None]:
    """Add the round's number to every error raised inside."""
    try:
        yield
    except (VerificationError, InvalidValueError) as error:
        if str(error).startswith(f"round {number}: "):
            raise  # it names the round already, and keeps its type
        raise VerificationError(f"round {number}: {error}") from error


def same(what: str, found: object, expected: object) -> None:
    """Check that two values are equal, or raise VerificationError with both."""
    if found != expected:
        raise VerificationError(f"{what} is {_format_value(found)}, expected {_format_value(expected)}")


def _format_value(value: object) -> str:
    """Return a value for an error message; bytes are in hex, and cut after the length of a hash."""
    if not isinstance(value, bytes):
        return str(value)
    if len(value) <= _HASH_BYTES:
        return to_hex(value)
    return f"{to_hex(value[:_HASH_BYTES])}... ({len(value)} bytes)"
