"""The outcome of a round, and the manifest: the same as one canonical document, whose hash validators sign.

The outcome has a verdict on each member's update, the new global model and the new reputations. It is a pure
function of the configuration, the state before the round and the round's evidence
(`ledgerfed.consensus.decide`). So every honest validator and every auditor gets the same manifest, and the
chain records only hashes: the manifest's, the model's and the root of the reputations.

A member is named by its *index* in the contract's registry. Scores, weights and factors are Q16 integers, in
which ONE, 65536, stands for 1.

A `Record` is a dataclass that is written as a JSON object with a key for each field. Its constructor checks
each field against its type, and against the limits in `Annotated[int, lowest, highest]`. A `Document` is a
record that also has canonical bytes and their hash.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import StrEnum
from itertools import pairwise
from typing import Annotated, Any, ClassVar

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.configuration import PROTOCOL
from ledgerfed.protocol.document import Document, Record, field_names, unset, without_unset
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import MAX_NUMBER, Hash, MemberIndex, RoundNumber, require_range
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.reputation import Reputation, reputation_tree, result_hash
from ledgerfed.protocol.risk.newton import Fit
from ledgerfed.protocol.rule import Aggregation
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.sums import Sums
from ledgerfed.protocol.transition import Certify

_OPTIONAL = ("fit", "sums")
"""The keys that a manifest's JSON leaves out when their value is None."""
MAX_VOICE = 2
"""The largest weight of a validator's scores: with a good reputation they count twice."""
Score = Annotated[int, -ONE, ONE]


class Reason(StrEnum):
    """Why an update was admitted, missing or rejected. The values are stored, and `words` explains each.

    A value's prefix names the *gate*, the check that the update failed: V1 eligibility, V2 one commitment,
    V3 availability, V4 format, V5 plausibility, V6 no copy, V7 agreement with the other updates, V8 scores.
    """

    ADMITTED = "admitted"
    ABSENT = "absent"
    QUARANTINED = "V1:quarantined"
    FAULT = "V1:proven-fault"
    EQUIVOCATION = "V2:equivocation"
    WITHHELD = "V3:withheld"
    UNDECODABLE = "V4:undecodable"
    WRONG_SCHEMA = "V4:wrong-schema"
    WRONG_BASE = "V4:wrong-base"
    TOO_FEW_SAMPLES = "V5:too-few-samples"
    TOO_FEW_EVENTS = "V5:too-few-events"
    INCONSISTENT_NOISE = "V5:inconsistent-noise"
    INCONSISTENT_INFORMATION = "V5:inconsistent-information"
    OUT_OF_RANGE = "V5:out-of-range"
    UNSTABLE = "V5:unstable"
    BASE_COPY = "V6:base-copy"
    COPY = "V6:copy"
    OUTLIER = "V7:outlier"
    UNSCORED = "V8:too-few-scores"
    LOW_SCORE = "V8:low-score"
    CONTRADICTS = "V8:contradicts"
    FALSE_PROOF = "V5:false-proof"
    OFF_ROSTER = "V3:off-roster"
    REVERSED = "V7:reversed"
    EXCLUDED = "V7:excluded"
    NOT_DRAWN = "not-drawn"

    @property
    def words(self) -> str:
        """The reason in words, to follow the member's name in a sentence."""
        return _IN_WORDS[self]

    @property
    def label(self) -> str:
        """The code for a line that people read; that of WITHHELD would claim an intent that nobody knows."""
        return "V3:not-in-time" if self is Reason.WITHHELD else self.value


_IN_WORDS = {
    Reason.ADMITTED: "takes part",
    Reason.ABSENT: "sent no update",
    Reason.QUARANTINED: "is left out for now, after a proven fault",
    Reason.FAULT: "broke the protocol, and the ledger holds the proof",
    Reason.EQUIVOCATION: "committed to two different updates",
    Reason.WITHHELD: "committed to an update that did not arrive in time",
    Reason.UNDECODABLE: "sent an update that nobody can read",
    Reason.WRONG_SCHEMA: "sent an update for other columns",
    Reason.WRONG_BASE: "trained from a model that is too old, or unknown",
    Reason.TOO_FEW_SAMPLES: "has too few rows behind its update",
    Reason.INCONSISTENT_NOISE: "claims an accuracy that its own figures contradict",
    Reason.INCONSISTENT_INFORMATION: "sent an update whose numbers contradict each other",
    Reason.OUT_OF_RANGE: "sent figures far outside what such data can give",
    Reason.UNSTABLE: "sent a model whose forecasts would grow without end",
    Reason.BASE_COPY: "sent the global model back instead of training",
    Reason.COPY: "sent a copy of another update",
    Reason.OUTLIER: "sent a model that is far from everybody else's",
    Reason.UNSCORED: "was scored by too few members",
    Reason.LOW_SCORE: "sent a model that makes the others' predictions worse",
    Reason.TOO_FEW_EVENTS: "has too few events or non-events behind its update",
    Reason.CONTRADICTS: "sent an update that contradicts the other members' outcomes",
    Reason.FALSE_PROOF: "signed a false proof that its hidden update is bounded",
    Reason.OFF_ROSTER: "is not in the sum, as too few holders had its shares in time",
    Reason.REVERSED: "sent an update that points against the others', or up the loss",
    Reason.EXCLUDED: "is left out of this fit, as its first update pointed against the others'",
    Reason.NOT_DRAWN: "was not drawn to train",
}


@dataclass(frozen=True, slots=True)
class Verdict(Record):
    """The round's decision about one member's update.

    Attributes:
        index: the member.
        reason: whether the update was admitted, or why not.
        score: the lower median of `heard`; None if the update was not scored.
        weight: the factor on the update in the aggregation; 0 unless it was admitted.
        measures: the named integers that the gates compared, in ascending order of name.
        heard: the validators' scores that counted, by ascending validator, each repeated by its weight.
    """

    index: MemberIndex
    reason: Reason
    score: Score | None = None
    weight: int = 0
    measures: tuple[tuple[str, Annotated[int, -MAX_NUMBER, MAX_NUMBER]], ...] = ()
    heard: tuple[Score, ...] = ()

    def __post_init__(self) -> None:
        Record.__post_init__(self)
        names = [name for name, _ in self.measures]
        if names != sorted(set(names)):
            raise InvalidValueError(f"measures must stand in ascending name, once each, got {names}")
        if self.score is None and self.heard:
            raise InvalidValueError(f"verdict {self.index}: scores were counted, but there is no median")
        if self.weight and not self.admitted:
            raise InvalidValueError(f"verdict {self.index}: {self.reason} carries the weight {self.weight}")

    def document(self) -> Any:
        """Return the JSON object; the measures are an object in it."""
        return Record.document(self) | {"measures": dict(self.measures)}

    @classmethod
    def from_document(cls, document: object) -> Verdict:
        """Read the JSON object; InvalidValueError: it is malformed."""
        # `completed` builds a record from its JSON: each field by its type, but these by their own `readers`.
        return cls.completed(document, readers={"measures": _read_measures})

    @property
    def admitted(self) -> bool:
        """Whether the update entered the aggregation."""
        return self.reason is Reason.ADMITTED

    @property
    def is_left_out(self) -> bool:
        """Whether the member's update was due in the round, and did not enter the aggregation."""
        return self.reason not in (Reason.ADMITTED, Reason.NOT_DRAWN)

    @property
    def result(self) -> bytes:
        """The hash of `score` and `heard`, which is part of the member's leaf in the reputation tree.

        With it, anybody can prove to the contract that a certified median is wrong.
        """
        return result_hash(self.score, self.heard)


def _read_measures(measures: object) -> tuple[tuple[str, int], ...]:
    """Return a JSON object of measures as pairs of name and value, sorted by name."""
    if not isinstance(measures, dict):
        raise InvalidValueError(f"measures must be an object, got {measures!r}")
    return tuple(sorted(measures.items()))


class Conduct(StrEnum):
    """How a committee member behaved as a scorer of the round.

    Attributes:
        HEARD: it revealed its scores, and is under no suspicion.
        ABSENT: it did not commit to scores.
        UNREVEALED: it committed to scores, and did not reveal them in time.
        OUTLIER: its scores lie far from the other validators'.
        COLLUSION: its scores agree with another's more closely than scores on different rows can.
        FAULT: a breach of the protocol was proven against it on the chain.
    """

    HEARD = "heard"
    ABSENT = "absent"
    UNREVEALED = "unrevealed"
    OUTLIER = "outlier"
    COLLUSION = "collusion"
    FAULT = "proven-fault"


@dataclass(frozen=True, slots=True)
class Scorer(Record):
    """The round's judgement on one committee member as a scorer.

    Attributes:
        index: the member.
        conduct: whether it took part, and whether its scores are suspect.
        voice: how often its scores count, 0 to 2. For an update of which too few scores would count, all get
            the weight 1 instead.
        deviation: the mean distance of its scores from the medians, beyond the tolerated one; None if it
            scored nothing.
    """

    index: MemberIndex
    conduct: Conduct
    voice: Annotated[int, 0, MAX_VOICE] = 0
    deviation: Annotated[int, 0, 2 * ONE] | None = None

    def __post_init__(self) -> None:
        Record.__post_init__(self)
        if self.voice and self.conduct is not Conduct.HEARD:
            raise InvalidValueError(f"scorer {self.index}: {self.conduct} has the voice {self.voice}")


@dataclass(frozen=True, slots=True)
class Drift(Record):
    """The members' reports that their data has changed, in a forecast's round.

    Attributes:
        flagged: how many of the updates with weight report a drift.
        of: how many updates have weight.
        declared: whether the reports are enough for the federation to declare a drift.
    """

    flagged: int = 0
    of: Annotated[int, 0, 1 << 20] = 0
    declared: bool = False

    def __post_init__(self) -> None:
        Record.__post_init__(self)
        require_range("the flagged updates of a drift", self.flagged, 0, self.of)


@dataclass(frozen=True, slots=True)
class Outcome:
    """Everything that a round decides.

    Attributes:
        federation: the chain and the contract.
        round: the round's number.
        base_model: the hash of the global model with which the round began.
        evidence: the hash of the signed messages from which the outcome follows.
        verdicts: one for each member, by index.
        model: the new global model.
        reputations: each member's after the round, by index.
        depth: the depth of the federation's Merkle trees.
        drift: the reports that the members' data has changed.
        stabilised: the factor by which the roots of the model's autoregression were contracted; None if they
            lay inside the bound.
        aggregation: the robust rule, with the number of hostile updates that it tolerates.
        scorers: the judgement on each committee member, by ascending index.
        fit: how far a risk model's fit has come; None for other tasks.
        sums: the state after a round that only adds updates up, as under secure aggregation; otherwise None.
        shards: the bytes of the parts that a neural network's `model` names by hash.
    """

    federation: Federation
    round: int
    base_model: bytes
    evidence: bytes
    verdicts: tuple[Verdict, ...]
    model: GlobalModel
    reputations: tuple[Reputation, ...]
    depth: int
    drift: Drift = Drift()
    stabilised: int | None = None
    aggregation: Aggregation = Aggregation()
    scorers: tuple[Scorer, ...] = ()
    fit: Fit | None = None
    sums: Sums | None = None
    shards: tuple[bytes, ...] = field(default=(), compare=False, repr=False)

    @property
    def reputation_root(self) -> bytes:
        """The Merkle root over each member's reputation and scores, which the certificate records."""
        results = [verdict.result for verdict in self.verdicts]
        return reputation_tree(self.reputations, self.depth, results).root

    def manifest(self) -> Manifest:
        """Return the manifest of this outcome."""
        # These include `reputation_root`, a property here and a field there.
        shared_fields = {name: getattr(self, name) for name in field_names(Manifest) if name != "model"}
        return Manifest(**shared_fields, model=self.model.hash())


@dataclass(frozen=True, slots=True)
class Manifest(Document):
    """An `Outcome` as it is stored and certified; fields of the same name mean the same, but for these.

    Attributes:
        model: the hash of the new global model, which is stored apart.
        reputation_root: the Merkle root over each member's reputation and scores.
    """

    CONSTANTS: ClassVar = {"protocol": PROTOCOL}  # a further key of the JSON, with its only allowed value
    federation: Federation
    round: RoundNumber
    base_model: Hash
    evidence: Hash
    verdicts: tuple[Verdict, ...]
    model: Hash
    reputations: tuple[Reputation, ...]
    reputation_root: Hash
    drift: Drift = Drift()
    stabilised: Annotated[int, 0, ONE - 1] | None = None
    aggregation: Aggregation = Aggregation()
    scorers: tuple[Scorer, ...] = ()
    fit: Fit | None = None
    sums: Sums | None = None

    def __post_init__(self) -> None:
        Document.__post_init__(self)
        if [verdict.index for verdict in self.verdicts] != list(range(len(self.reputations))):
            raise InvalidValueError("a manifest has one verdict per registry index, in order")
        if any(earlier.index >= later.index for earlier, later in pairwise(self.scorers)):
            raise InvalidValueError("the scorers of a manifest ascend")

    def document(self) -> Any:
        """Return the JSON object; it has the keys `fit` and `sums` only if they are set."""
        return without_unset(Document.document(self), _OPTIONAL)

    @classmethod
    def from_document(cls, document: object) -> Manifest:
        """Read the JSON object; InvalidValueError: it is malformed."""
        # `completed` builds a record from its JSON, and requires a key for each field that is not passed to
        # it. So pass None for the optional fields that the JSON lacks: `unset` returns such as {"fit": None}.
        absent_fields = unset(document, _OPTIONAL)
        return cls.completed(document, **absent_fields)


def certified_transcript(outcome: Outcome, scored_at: bytes) -> bytes:
    """Return the contract's transcript, its running hash over all state changes, once it has this outcome.

    `scored_at` is the transcript before: after the validators' commitments to their scores were recorded, and
    after any later proof of a fault.
    """
    manifest_hash = outcome.manifest().hash()
    state_change = Certify(outcome.round, manifest_hash, outcome.model.hash(), outcome.reputation_root)
    return state_change.after(scored_at)
