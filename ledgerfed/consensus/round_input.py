"""The values that pass between the steps of a round's decision.

`RoundInput` is all that `decide` may read. The gates V1 to V6, the checks that need no scores, make one
`Candidate` of each member's update. A *candidate* is an update on its way through the gates, and has a
`reason` once one of them has rejected it. The federation's scheme (`consensus.scheme`) makes a `Decision` of
the candidates and their scores.

A member is named by its index in the contract's registry. A *measure* is a named integer that a gate has
computed, which the verdict records. Q16 is fixed point in which 65536 stands for 1.
"""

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
from ledgerfed.protocol.network.vector import ReadShard, no_shards
from ledgerfed.protocol.payload import update_hash
from ledgerfed.protocol.quorum import PAIR, Threshold, at_least
from ledgerfed.protocol.reputation import Reputation
from ledgerfed.protocol.risk.newton import Fit
from ledgerfed.protocol.rule import Aggregation
from ledgerfed.protocol.update import AnyUpdate
from ledgerfed.protocol.versions import NEWEST_CONTRACT, Contract, Rules, rules_of

MEASURE_MAX = (1 << 53) - 1
"""Verdicts are stored as JSON, whose readers keep integers exact only up to this one."""


@dataclass(frozen=True)
class PastUpdate:
    """An update that was revealed in an earlier round, with which gate V6 compares new ones to find copies.

    Attributes:
        round: the round in which it was revealed.
        index: the author of its data: its sender, or the member from whom the sender was found to copy.
        update: the decoded update.
    """

    round: int
    index: int
    update: AnyUpdate

    @cached_property
    def information(self) -> Contribution:
        """The update expanded to integers; cached for every round that remembers it."""
        return expand(self.update)


@dataclass(frozen=True, slots=True)
class RoundInput:
    """The complete input of the decision on a round. One whose parts contradict each other cannot be made.

    Members are named by their index in the contract's registry.

    Attributes
    ----------
    config : FederationConfig
        The federation's agreed configuration for this round.
    base : GlobalModel
        The global model with which the round began.
    reputations : tuple of Reputation
        Each member's reputation after the last certified round, by index. A member that has joined since has
        a newcomer's. Their number is the size of the registry.
    evidence : RoundEvidence
        The round's signed commitments and reveals, of updates and of scores.
    payloads : mapping of bytes to bytes
        The bytes of the revealed updates, by their hashes.
    history : tuple of PastUpdate
        The updates of the last `copy_memory` rounds, with which new ones are compared to find copies.
    faulted : frozenset of int, optional
        The members against whom a fault was proven on the chain since the last certified round. The evidence
        must not hold their scores.
    earlier : tuple of bytes, optional
        The hashes of the models before `base`, newest first, down to the first model. An update may be
        trained from one of the first `stale_rounds` of them.
    contract : Contract, optional
        The version of the federation's contract, which takes part in choosing the `rules`.
    batch : int, default 1
        The number of the sum, in a round that adds updates up.
    holders : tuple of bytes, optional
        Under secure aggregation, the addresses of the committee members that hold shares, in the
        committee's order.
    last : Manifest, optional
        The certified outcome of the last round that has one; None before the first.
    shard : callable, optional
        Returns a part of a neural network's model or update by its hash.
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
        config, base, members = self.config, self.base, len(self.reputations)
        if (base.schema, base.width, base.kind) != (config.schema, config.width, config.model_kind):
            raise InvalidValueError("the base model has another basis than the configuration")
        if not config.committee[-1] < members <= config.capacity:
            raise InvalidValueError(
                f"{members} reputations; the committee needs index {config.committee[-1]} "
                f"and the trees hold {config.capacity}"
            )
        # Those against whom the evidence has a dispute, a proof of a fault on the chain, must be `faulted`.
        unpunished = culprits(config, self.evidence) - self.faulted
        if unpunished or any(index >= members for index in self.faulted):
            raise InvalidValueError(
                f"round {self.evidence.round}: the disputes convict {sorted(unpunished)} beside the culprits "
                f"{sorted(self.faulted)} of {members} nodes"
            )
        faulty_scorers = self.faulted & {reveal.index for reveal in self.evidence.reveals}
        if faulty_scorers and self.rules.voids_scores:  # in every version of the rules but the first
            raise InvalidValueError(
                f"round {self.evidence.round}: the evidence holds scores of {sorted(faulty_scorers)}, who "
                "have a proven fault; leave them out"
            )
        if any(past.update.width != config.width for past in self.history):
            raise InvalidValueError("the history holds an update of another width than the basis")
        for digest, payload in self.payloads.items():
            if update_hash(payload) != digest:
                raise InvalidValueError(f"the payload 0x{digest.hex()} does not hash to its name")

    def is_pair(self, updates: Sized) -> bool:
        """Return whether these are two updates before a committee of two or three.

        Nothing shows which of two is the unusual one, so neither is judged or weighed by the other.

        Parameters
        ----------
        updates : collection
            The updates that are left in the round; only their number counts.

        Returns
        -------
        bool
            Whether they are such a pair.
        """
        return self.config.is_unanimous and len(updates) == PAIR

    def staleness(self, base_model: bytes) -> int | None:
        """Return by how many global models an update's starting point is behind `base`.

        Parameters
        ----------
        base_model : bytes
            The hash of the model from which the update was trained.

        Returns
        -------
        int or None
            0 for `base` itself; None if the model is too old or unknown.
        """
        usable = (self.base.hash(), *self.earlier[: self.config.gates.stale_rounds])
        return usable.index(base_model) if base_model in usable else None

    @property
    def rules(self) -> Rules:
        """The version of the decision's logic that applies, with a flag for each difference."""
        return rules_of(self.config, self.contract)

    @property
    def space(self) -> Space:
        """The functions that sum and compare updates of the federation's kind."""
        return SPACES[self.config.exchange]

    @property
    def prior(self) -> int:
        """The ridge penalty of the aggregation, as `prior_of` returns it."""
        return prior_of(self.config)


def prior_of(config: FederationConfig) -> int:
    """Return the ridge penalty of the aggregation: the precision of a prior that all coefficients are zero.

    It has 96 fractional bits, like the sums to which it is added: precisions with 80 times weights with 16.
    The configuration states it with `precision_scale` bits.
    """
    return config.prior << (96 - config.precision_scale)


@dataclass(frozen=True, slots=True)
class Candidate:
    """One member's update after the gates V1 to V6.

    Attributes:
        index: the member.
        reason: why the update was rejected or is missing; None if it has passed.
        opening: the preimage of the member's commitment; None if the update was missing or rejected before
            the check of its format.
        update: the decoded update; None if it was not or could not be decoded.
        information: the update as exact integers, in the schemes of forecasts and risks.
        measures: what the gates have computed, as pairs of name and value, sorted by name.
        staleness: by how many models the update's base model is behind the round's.
        square: for a neural network, the update's squared norm, in the integers of the model's weights.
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
    """What a scheme makes of a round's candidates and scores. `decide` adds the reputations.

    Attributes:
        verdicts: one for each member, by index.
        qualities: for each admitted update by index, the good evidence that its author's reputation gains,
            from 0 to 1 in Q16.
        model: the new global model.
        drift: how many updates report that their data has changed, and whether that is enough.
        stabilised: the Q16 factor by which the roots of an unstable autoregression were contracted, or None.
        fit: the state of a risk model's fit; None for other tasks.
        aggregation: the robust rule that was used; None if it is the configuration's.
        shards: the bytes of the parts that a neural network's `model` names by hash.
        unjudged: the members whose reputation as a trainer stays as it is.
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


def last_measures(round_input: RoundInput, index: int) -> Mapping[str, int]:
    """Return the measures of a member's verdict in the last certified round; none if it has no verdict."""
    verdicts = () if round_input.last is None else round_input.last.verdicts
    return dict(verdicts[index].measures) if index < len(verdicts) else {}


def order_key(seed: bytes, index: int) -> bytes:
    """Return the key that breaks ties between members: keccak(seed, index).

    The seed differs from round to round, so a low or high index is no lasting advantage.
    """
    return keccak(seed + word(index))


def measured(values: Mapping[str, int]) -> tuple[tuple[str, int], ...]:
    """Return measures as a verdict holds them: sorted by name, and cut off at MEASURE_MAX."""
    return tuple(sorted((name, min(value, MEASURE_MAX)) for name, value in values.items()))
