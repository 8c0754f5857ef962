"""The manifest: everything that a round decides, as one canonical document.

An outcome is a pure function of configuration, base model, reputations, evidence, payloads and remembered
updates (`ledgerfed.consensus.decide`), so every honest validator and every auditor gets the same hash.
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
from ledgerfed.protocol.newton import Fit
from ledgerfed.protocol.reputation import Reputation, reputation_tree, result_hash
from ledgerfed.protocol.rule import Aggregation
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.sums import Sums
from ledgerfed.protocol.transition import Certify

_OPTIONAL = ("fit", "sums")
MAX_VOICE = 2
"""The largest weight of a scorer."""
Score = Annotated[int, -ONE, ONE]


class Reason(StrEnum):
    """Why an update was admitted or refused; docs/protocol.md and `consensus.gates` explain the gates."""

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
    Reason.QUARANTINED: "is left out for now, after too many rejected updates",
    Reason.FAULT: "broke the protocol, and the ledger holds the proof",
    Reason.EQUIVOCATION: "committed to two different updates",
    Reason.WITHHELD: "committed to an update that did not arrive in time",
    Reason.UNDECODABLE: "sent an update that nobody can read",
    Reason.WRONG_SCHEMA: "sent an update for other columns",
    Reason.WRONG_BASE: "trained from a model that is too old, or unknown",
    Reason.TOO_FEW_SAMPLES: "has too few rows behind its update",
    Reason.INCONSISTENT_NOISE: "claims an accuracy that its own figures contradict",
    Reason.INCONSISTENT_INFORMATION: "sent a model that contradicts its own data",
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
    Reason.REVERSED: "sent an update that points against the others'",
    Reason.EXCLUDED: "is left out of this fit, as its first update pointed against the others'",
    Reason.NOT_DRAWN: "was not drawn to train",
}


@dataclass(frozen=True, slots=True)
class Verdict(Record):
    """The round's decision about one registry index.

    `score` is the lower median of `heard` in Q16 (None when it was not scored), `heard` the validators'
    scores that counted, by ascending index, `weight` the Q16 factor on its update (0 unless admitted),
    `measures` the named integers that the gates compared, in ascending name.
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
        return cls.completed(document, {"measures": _read_measures})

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
        """The result hash, which is part of the member's leaf in the reputation tree."""
        return result_hash(self.score, self.heard)


def _read_measures(measures: object) -> tuple[tuple[str, int], ...]:
    if not isinstance(measures, dict):
        raise InvalidValueError(f"measures must be an object, got {measures!r}")
    return tuple(sorted(measures.items()))


class Conduct(StrEnum):
    """How a committee member behaved as a scorer of the round; HEARD: its scores counted."""

    HEARD = "heard"
    ABSENT = "absent"
    UNREVEALED = "unrevealed"
    OUTLIER = "outlier"
    COLLUSION = "collusion"
    FAULT = "proven-fault"


@dataclass(frozen=True, slots=True)
class Scorer(Record):
    """The round's judgement on one committee member as a scorer.

    `voice` is the weight of its scores (0 to 2), unless too few would count and all get weight 1. `deviation`
    (Q16) is their distance from the medians, None if it scored nothing.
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
    """How many of the `of` admitted updates report a drift, and whether the federation `declared` one."""

    flagged: int = 0
    of: Annotated[int, 0, 1 << 20] = 0
    declared: bool = False

    def __post_init__(self) -> None:
        Record.__post_init__(self)
        require_range("the flagged updates of a drift", self.flagged, 0, self.of)


@dataclass(frozen=True, slots=True)
class Outcome:
    """Everything that a round decides. `verdicts` and `reputations` are in registry order.

    `stabilised` is the Q16 factor by which the roots of the model's autoregression were contracted, None if
    they lay inside the bound. `aggregation` is the robust rule with its number of tolerated hostile updates;
    `scorers` judges each committee member, by ascending index. `fit` is None unless the task is risk, and
    `sums` unless updates are hidden. `shards` are the bytes of the shards that `model` names.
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
        """The root of the reputation tree."""
        results = [verdict.result for verdict in self.verdicts]
        return reputation_tree(self.reputations, self.depth, results).root

    def manifest(self) -> Manifest:
        """Return the manifest of this outcome."""
        same = {name: getattr(self, name) for name in field_names(Manifest) if name != "model"}
        return Manifest(**same, model=self.model.hash())


@dataclass(frozen=True, slots=True)
class Manifest(Document):
    """The outcome as certified: like `Outcome`, with the model by hash."""

    CONSTANTS: ClassVar = {"protocol": PROTOCOL}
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
        if [v.index for v in self.verdicts] != list(range(len(self.reputations))):
            raise InvalidValueError("a manifest has one verdict per registry index, in order")
        if any(a.index >= b.index for a, b in pairwise(self.scorers)):
            raise InvalidValueError("the scorers of a manifest ascend")

    def document(self) -> Any:
        """Return the JSON object; it has the keys `fit` and `sums` only if they are set."""
        return without_unset(Document.document(self), _OPTIONAL)

    @classmethod
    def from_document(cls, document: object) -> Manifest:
        """Read the JSON object; InvalidValueError: it is malformed."""
        return cls.completed(document, **unset(document, _OPTIONAL))


def certified_transcript(outcome: Outcome, scored_at: bytes) -> bytes:
    """Return the transcript t' that the outcome leads to from the scored transcript."""
    manifest = outcome.manifest().hash()
    return Certify(outcome.round, manifest, outcome.model.hash(), outcome.reputation_root).after(scored_at)
