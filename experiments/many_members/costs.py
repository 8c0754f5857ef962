"""One round with every signature and document of a real one: what travels, and what it costs to check.

Nothing is estimated: each member signs its messages, and one validator reads, checks, scores and decides.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from time import process_time
from typing import Final

from experiments.many_members.members import Members
from ledgerfed.consensus import PastUpdate, RoundInput, decide
from ledgerfed.consensus.authenticate import authenticate, score_root, sealed_transcript
from ledgerfed.ledger.keys import Signer, demo_key
from ledgerfed.node.rounds import messages as topics
from ledgerfed.node.rounds.messages import Statement
from ledgerfed.node.training.self_check import NOWHERE
from ledgerfed.protocol.commitment import Commitment, make_leaf
from ledgerfed.protocol.evidence import RoundEvidence, SignedLeaf, SignedScoreCommitment
from ledgerfed.protocol.hashing import keccak, word
from ledgerfed.protocol.manifest import Outcome, certified_transcript
from ledgerfed.protocol.model import encode_model
from ledgerfed.protocol.score import ScoreVector
from ledgerfed.protocol.transition import Scores
from ledgerfed.protocol.typed_data import (
    certificate_digest,
    leaf_digest,
    receipt_digest,
    score_commitment_digest,
)
from ledgerfed.tasks.forecast.model.training.scoring import give_verdicts
from ledgerfed.tasks.forecast.model.training.update import make_update, notices_drift
from ledgerfed.transport.envelope import (
    EVERYONE,
    Envelope,
    Kind,
    read_credentials,
    require_authentic,
    write_credentials,
)

OPENED_AT: Final = keccak(b"many members")
DEADLINE: Final = 9
"""The block in which the leaves are sealed, and until which they are good."""
DOCUMENTS: Final = 3
"""What a member asks all others for after a round: manifest, evidence and model."""
ANSWER_BYTES: Final = 32 + 65
"""The hash of a document that a member holds, and its signature."""


@dataclass(frozen=True, slots=True)
class Said:
    """A message as it travels: its sender has signed the credentials beside it."""

    topic: str
    sender: int
    data: bytes
    credentials: bytes

    def __len__(self) -> int:
        return len(self.data) + len(self.credentials)


@dataclass(frozen=True, slots=True, eq=False)
class Costs:
    """What a round of a federation costs.

    `said` is what members publish, each message once. Processor seconds: `training` of a member for its
    update, `reading` for all messages of the others and the checks of every signature, `scoring` and
    `deciding` of a validator besides. `documents` are the bytes that an audit bundle holds of the round.
    """

    said: Sequence[Said]
    training: float
    reading: float
    scoring: float
    deciding: float
    evidence: int
    manifest: int
    documents: int

    def bytes_of(self, *names: str) -> int:
        """Return the bytes of all messages on these topics; of all topics if none is named."""
        return sum(len(said) for said in self.said if not names or said.topic in names)

    def published(self, sender: int) -> int:
        """Return the bytes of all messages of one member, each counted once."""
        return sum(len(said) for said in self.said if said.sender == sender)

    def received(self, members: int) -> int:
        """Return what a member receives in a round: all messages, the documents, and others' questions."""
        question = len(self.said[0].credentials) + 33
        return (
            self.bytes_of() + self.evidence + self.manifest + DOCUMENTS * members * (question + ANSWER_BYTES)
        )


def measure(members: Members, before: Sequence[Outcome]) -> Costs:
    """Play the round after these outcomes, in which everybody is honest, and return what it costs."""
    number, config, last = len(before) + 1, members.config, before[-1]
    keys = [demo_key(0, index) for index in range(len(members.series))]
    history, began = _history(members, before), process_time()
    made = _trained(members, last, number)
    training = members.seconds + (process_time() - began) / len(made)

    evidence = _opened(made, keys)
    payloads = {item.opening.update_hash: item.payload for item in made}
    given = RoundInput(config, last.model, last.reputations, evidence, payloads, history)
    (first, *others), held, began = config.committee, frozenset(range(len(made))), process_time()
    scores = [give_verdicts((members.series[first],), first, given, held)]
    scoring = process_time() - began
    scores += [give_verdicts((members.series[i],), i, given, held) for i in others]

    evidence = _scored(members, evidence, scores, keys)
    spoken, addresses = _spoken(evidence, made), tuple(key.address for key in keys)
    began = process_time()
    _read(spoken, addresses)
    transcript = authenticate(config, addresses, evidence, DEADLINE)
    reading, began = process_time() - began, process_time()
    outcome = decide(replace(given, evidence=evidence))
    deciding, certificate = (
        process_time() - began,
        certificate_digest(outcome.federation, outcome.round, certified_transcript(outcome, transcript)),
    )
    for index in config.committee:
        signature = keys[index].sign_digest(certificate)
        statement = Statement(number, index, index, transcript, signature)
        spoken.append(_say(topics.SIGNATURE, index, statement.to_bytes()))
    size, manifest = len(evidence.to_bytes()), len(outcome.manifest().to_bytes())
    kept = size + manifest + len(encode_model(outcome.model)) + sum(map(len, payloads.values()))
    return Costs(spoken, training, reading, scoring, deciding, size, manifest, kept)


def _trained(members: Members, last: Outcome, number: int) -> list[Commitment]:
    """Return every member's update on the last model, and its leaf."""
    found = []
    for index, (prepared, local) in enumerate(zip(members.series, members.models, strict=True)):
        update = make_update(prepared, local, last.model, notices_drift(prepared, last.model))
        found.append(make_leaf(NOWHERE, number, index, update, keccak(word(index))))
    return found


def _opened(made: Sequence[Commitment], keys: Sequence[Signer]) -> RoundEvidence:
    """Return the evidence of a round whose members have signed and opened these leaves."""
    number, leaves = made[0].opening.round, []
    for index, (item, key) in enumerate(zip(made, keys, strict=True)):
        digest = leaf_digest(NOWHERE, number, index, item.leaf, OPENED_AT, DEADLINE)
        leaves.append(SignedLeaf(index, item.leaf, DEADLINE, key.sign_digest(digest)))
    openings = tuple(item.opening for item in made)
    return RoundEvidence(NOWHERE, number, OPENED_AT, tuple(leaves), (), openings, (), ())


def _scored(
    members: Members, evidence: RoundEvidence, scores: Sequence[tuple[int, ...]], keys: Sequence[Signer]
) -> RoundEvidence:
    """Return the evidence once the committee has committed to its scores and revealed them."""
    config, number, sealed = members.config, evidence.round, sealed_transcript(members.config, evidence)
    reveals, committed = [], []
    for index, said in zip(config.committee, scores, strict=True):
        reveal = ScoreVector(number, index, said, keccak(b"salt" + word(index)))
        commitment = reveal.commitment(NOWHERE)
        digest = score_commitment_digest(NOWHERE, number, index, commitment, sealed)
        committed.append(SignedScoreCommitment(index, commitment, keys[index].sign_digest(digest)))
        reveals.append(reveal)
    evidence = replace(evidence, commitments=tuple(committed), reveals=tuple(reveals))
    return replace(evidence, history=(Scores(number, score_root(config, evidence)),))


def _history(members: Members, before: Sequence[Outcome]) -> tuple[PastUpdate, ...]:
    """Return what everybody showed in the rounds that gate V6 remembers."""
    bases = [members.config.genesis_model(), *(outcome.model for outcome in before[:-1])]
    remembered = list(enumerate(bases, start=1))[-members.config.gates.copy_memory :]
    return tuple(
        PastUpdate(number, index, make_update(prepared, local, base))
        for number, base in remembered
        for index, (prepared, local) in enumerate(zip(members.series, members.models, strict=True))
    )


def _spoken(evidence: RoundEvidence, made: Sequence[Commitment]) -> list[Said]:
    """Return all that members publish up to the proposal."""
    bare = replace(evidence, leaves=(), history=(), openings=(), commitments=(), reveals=())
    relayer, number, key = evidence.reveals[0].index, evidence.round, demo_key(0, evidence.reveals[0].index)
    found = [_say(topics.EVIDENCE, x.index, replace(bare, leaves=(x,)).to_bytes()) for x in evidence.leaves]
    for leaf in evidence.leaves:
        signature = key.sign_digest(receipt_digest(NOWHERE, number, leaf.index, leaf.leaf, OPENED_AT))
        receipt = Statement(number, relayer, leaf.index, leaf.leaf, signature)
        found.append(_say(topics.RECEIPT, relayer, receipt.to_bytes()))
    found.append(_say(topics.EVIDENCE, relayer, replace(bare, leaves=evidence.leaves).to_bytes()))
    found += [_say(topics.SETTLED, item.index, OPENED_AT) for item in evidence.commitments]
    for opening, commitment in zip(evidence.openings, made, strict=True):
        found.append(_say(topics.EVIDENCE, opening.index, replace(bare, openings=(opening,)).to_bytes()))
        found.append(_say(topics.PAYLOAD, opening.index, commitment.payload))
    for item in evidence.commitments:
        found.append(_say(topics.EVIDENCE, item.index, replace(bare, commitments=(item,)).to_bytes()))
    found.append(_say(topics.EVIDENCE, relayer, replace(bare, commitments=evidence.commitments).to_bytes()))
    for reveal in evidence.reveals:
        found.append(_say(topics.EVIDENCE, reveal.index, replace(bare, reveals=(reveal,)).to_bytes()))
    return [*found, _say(topics.PROPOSAL, relayer, evidence.to_bytes())]


def _say(topic: str, sender: int, data: bytes) -> Said:
    envelope = Envelope(Kind.GOSSIP, topic, sender, EVERYONE, OPENED_AT, 0, keccak(data))
    signature = demo_key(0, sender).sign_digest(envelope.digest(NOWHERE))
    return Said(topic, sender, data, write_credentials(envelope, signature))


def _read(spoken: Sequence[Said], addresses: tuple[bytes, ...]) -> None:
    """Do what the last member does with each message: check who signed it, and read it."""
    own = len(addresses) - 1
    for said in spoken:
        if said.sender == own:
            continue
        require_authentic(*read_credentials(said.credentials), NOWHERE, addresses, own)
        if keccak(said.data) and said.topic in (topics.EVIDENCE, topics.PROPOSAL):
            RoundEvidence.from_bytes(said.data)
