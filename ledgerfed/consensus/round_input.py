"""The values that the decision on a round works with: its input, the candidates, a scheme's decision."""

from __future__ import annotations

from collections.abc import Mapping, Sized
from dataclasses import dataclass, field
from functools import cached_property

from ledgerfed.consensus.aggregation.space import SPACES, Contribution, Space, expand
from ledgerfed.consensus.authenticate import culprits
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.hashing import keccak, word
from ledgerfed.protocol.leaf import Opening
from ledgerfed.protocol.manifest import Drift, Manifest, Reason, Verdict
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.newton import Fit
from ledgerfed.protocol.payload import update_hash
from ledgerfed.protocol.quorum import PAIR, Threshold, at_least
from ledgerfed.protocol.reputation import Reputation
from ledgerfed.protocol.rule import Aggregation
from ledgerfed.protocol.update import AnyUpdate
from ledgerfed.protocol.vector import ReadShard, no_shards
from ledgerfed.protocol.versions import NEWEST_CONTRACT, Contract, Rules, rules_of

MEASURE_MAX = (1 << 53) - 1


@dataclass(frozen=True)
class PastUpdate:
    """An update opened in an earlier round; `index` is the author of its data."""

    round: int
    index: int
    update: AnyUpdate

    @cached_property
    def information(self) -> Contribution:
        """The update expanded to integers; cached for every round that remembers it."""
        return expand(self.update)


@dataclass(frozen=True, slots=True)
class RoundInput:
    """The complete input of the decision on a round.

    `payloads` maps update hashes to payloads; `history` holds the updates opened in the remembered rounds
    before this one; `reputations` are those after the last certified round, in registry order, without
    evidence for members who joined since; `faulted` are the indices convicted in disputes since then, whose
    scores the evidence must not hold. `earlier` are the hashes of the models before the base model, newest
    first, down to the genesis model; only the first `stale_rounds` are used. `contract` is the federation's.

    A secure sum also needs the number of its `batch`, the addresses of the `holders` by seat, and the `last`
    certified manifest. `shard` reads the shards that models and updates name, if the scheme has any.
    """

    config: FederationConfig
    base: GlobalModel
    reputations: tuple[Reputation, ...]
    evidence: RoundEvidence
    payloads: Mapping[bytes, bytes] = field(compare=False)  # the openings name them by their hashes
    history: tuple[PastUpdate, ...]
    faulted: frozenset[int] = frozenset()
    earlier: tuple[bytes, ...] = ()
    contract: Contract = NEWEST_CONTRACT
    batch: int = 1
    holders: tuple[bytes, ...] = ()
    last: Manifest | None = None
    shard: ReadShard = field(default=no_shards, compare=False)

    @property
    def enough_updates(self) -> Threshold[int]:
        """The threshold of members whose updates the round needs."""
        return at_least(self.config.min_updates, range(len(self.reputations)))

    def __post_init__(self) -> None:
        config, base = self.config, self.base
        if (base.schema, base.width, base.kind) != (config.schema, config.width, config.model_kind):
            raise InvalidValueError("the base model has another basis than the configuration")
        if not self.config.committee[-1] < len(self.reputations) <= self.config.capacity:
            raise InvalidValueError(
                f"{len(self.reputations)} reputations; the committee needs index {self.config.committee[-1]} "
                f"and the trees hold {self.config.capacity}"
            )
        unpunished = culprits(self.config, self.evidence) - self.faulted
        if unpunished or any(index >= len(self.reputations) for index in self.faulted):
            raise InvalidValueError(
                f"round {self.evidence.round}: the disputes convict {sorted(unpunished)} beside the culprits "
                f"{sorted(self.faulted)} of {len(self.reputations)} nodes"
            )
        heard = self.faulted & {reveal.index for reveal in self.evidence.reveals}
        if heard and self.rules.voids_scores:
            raise InvalidValueError(
                f"round {self.evidence.round}: the evidence holds scores of {sorted(heard)}, who have a "
                "proven fault; leave them out"
            )
        if any(past.update.width != self.config.width for past in self.history):
            raise InvalidValueError("the history holds an update of another width than the basis")
        for digest, payload in self.payloads.items():
            if update_hash(payload) != digest:
                raise InvalidValueError(f"the payload 0x{digest.hex()} does not hash to its name")

    def is_pair(self, updates: Sized) -> bool:
        """Return whether these are two updates before a committee of two or three.

        Nothing shows which of two is the unusual one, so neither is judged or weighed by the other.
        """
        return self.config.is_unanimous and len(updates) == PAIR

    def staleness(self, base_model: bytes) -> int | None:
        """Return how many models `base_model` is older than the round's; None if it may not be used."""
        usable = (self.base.hash(), *self.earlier[: self.config.gates.stale_rounds])
        return usable.index(base_model) if base_model in usable else None

    @property
    def rules(self) -> Rules:
        """The rules that decide the round."""
        return rules_of(self.config, self.contract)

    @property
    def space(self) -> Space:
        """Where the round's updates are summed and compared."""
        return SPACES[self.config.exchange]

    @property
    def prior(self) -> int:
        """The precision of the zero model at scale 2^-96, as `pool` expects it."""
        return prior_of(self.config)


def prior_of(config: FederationConfig) -> int:
    """Return the precision of the zero model at scale 2^-96."""
    return config.prior << (96 - config.precision_scale)


@dataclass(frozen=True, slots=True)
class Candidate:
    """The result of the gates for one index: `reason` says why it was refused, None if it passed.

    `staleness` is how many models its base model is older than the round's. The scheme's `examine` sets
    either the `information` or the `square`: the update's squared norm on the model's grid.
    """

    index: int
    reason: Reason | None
    opening: Opening | None = None
    update: AnyUpdate | None = None
    information: Contribution | None = None
    measures: tuple[tuple[str, int], ...] = ()
    staleness: int = 0
    square: int = 0


@dataclass(frozen=True, slots=True)
class Decision:
    """What a scheme makes of a round's candidates and scores.

    `qualities` (Q16) are those of the admitted updates by index, for their authors' reputations; the others
    are fields of the `Outcome`. `aggregation` is None if it is the configuration's. The trainers of the
    `unjudged` updates keep their reputations.
    """

    verdicts: tuple[Verdict, ...]
    qualities: Mapping[int, int]
    model: GlobalModel
    drift: Drift = field(default_factory=Drift)
    stabilised: int | None = None
    fit: Fit | None = None
    aggregation: Aggregation | None = None
    shards: tuple[bytes, ...] = ()
    unjudged: frozenset[int] = frozenset()


def information_of(candidate: Candidate) -> Contribution:
    """Return the information of an update that passed the gates.

    Raises:
        InvalidValueError: the update was not decoded.
    """
    if candidate.information is None:
        raise InvalidValueError(f"update {candidate.index} was not decoded")
    return candidate.information


def last_measures(given: RoundInput, index: int) -> Mapping[str, int]:
    """Return the measures of a member's verdict in the last certified round; none if it has no verdict."""
    verdicts = () if given.last is None else given.last.verdicts
    return dict(verdicts[index].measures) if index < len(verdicts) else {}


def order_key(seed: bytes, index: int) -> bytes:
    """Return the key that breaks ties: keccak(seed, index), so that no member can choose a good position."""
    return keccak(seed + word(index))


def measured(values: Mapping[str, int]) -> tuple[tuple[str, int], ...]:
    """Return named integers as a verdict holds them."""
    return tuple(sorted((name, min(value, MEASURE_MAX)) for name, value in values.items()))
