"""The gates V1-V6: whether an update may be scored at all.

Rules, in this order; the first that fails gives the reason:
- V1 the node is registered, not quarantined, and has no fault proven since the last outcome that stands;
- V2 one leaf, sealed or forced; two different ones are an equivocation;
- V3 opened and available (the caller decides what that means: held here, or held by f + 1 validators);
- V4 canonical bytes of bounded size, the federation's schema, and as base model the round's or one of the
  last `stale_rounds` before it;
- V5 enough samples for the columns of the basis and the least number of series, noise and residual that
  agree, bounded and stable coefficients, information that real rows can have (`consensus.claims`);
- V6 signs of training: not the base model itself, nor the data of another member (`consensus.copies`).

V7 (robust distance) and V8 (scores) need all updates that pass these gates and are in `decide`.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property, lru_cache

from ledgerfed.aggregation.information import ExactInformation
from ledgerfed.aggregation.space import SPACES, Contribution, Space, expand
from ledgerfed.consensus.authenticate import culprits, effective_leaves, equivocators
from ledgerfed.consensus.claims import are_consistent, claims_of
from ledgerfed.consensus.copies import Copied, Shown, find_copies, find_rings
from ledgerfed.consensus.similarity import Likeness, ProbeLikeness
from ledgerfed.consensus.stability import is_stable, largest_coefficient
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.hashing import keccak, word
from ledgerfed.protocol.leaf import Opening
from ledgerfed.protocol.manifest import Reason
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.payload import Update, update_hash
from ledgerfed.protocol.reputation import Reputation
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.transition import Force
from ledgerfed.protocol.update import AnyUpdate, Exchange, read_payload
from ledgerfed.protocol.versions import NEWEST_CONTRACT, Contract, Rules, rules_of

MEASURE_MAX = (1 << 53) - 1
COPY_OF = "copy_of"
"""The measure with the index of the member whose earlier data was copied."""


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
        return _prior(self.config)


def _prior(config: FederationConfig) -> int:
    return config.prior << (96 - config.precision_scale)


@dataclass(frozen=True, slots=True)
class Candidate:
    """The result of the gates for one index: `reason` says why it was refused, None if it passed.

    `staleness` is how many models its base model is older than the round's.
    """

    index: int
    reason: Reason | None
    opening: Opening | None = None
    update: AnyUpdate | None = None
    information: Contribution | None = None
    measures: tuple[tuple[str, int], ...] = ()
    staleness: int = 0


def pass_gates(given: RoundInput, available: frozenset[int]) -> tuple[Candidate, ...]:
    """Return one candidate per registry index, in order, after the gates V1-V6.

    An index outside `available` counts as withheld, even if its payload is in `given`.
    """
    forced = tuple(step for step in given.evidence.history if isinstance(step, Force))
    shown = replace(given.evidence, history=forced, commitments=(), reveals=())
    return _passed(replace(given, evidence=shown), available)


@lru_cache(maxsize=2)
def _passed(given: RoundInput, available: frozenset[int]) -> tuple[Candidate, ...]:
    """Return every member's update with the reason if a gate refused it; scores play no part yet.

    Cached: a validator needs them when it scores and again when it decides.
    """
    leaves, twice = effective_leaves(given.evidence), equivocators(given.evidence)
    openings = {o.index: o for o in given.evidence.openings if o.index in available}
    candidates = []
    for index in range(len(given.reputations)):
        reason = _absence(given, index, leaves, twice)
        candidates.append(Candidate(index, reason) if reason else _examine(given, index, openings.get(index)))
    return tuple(_check_copies(given, candidates))


def information_of(candidate: Candidate) -> Contribution:
    """Return the information of an update that passed the gates.

    Raises:
        InvalidValueError: the update was not decoded.
    """
    if candidate.information is None:
        raise InvalidValueError(f"update {candidate.index} was not decoded")
    return candidate.information


def refusal(config: FederationConfig, base: GlobalModel, update: Update) -> Reason | None:
    """Return why gates V5 and V6 would refuse an update for its own values, whatever others send."""
    return _check_values(config, base, Candidate(0, None, None, update, ExactInformation(update))).reason


def order_key(seed: bytes, index: int) -> bytes:
    """Return the key that breaks ties: keccak(seed, index), so that no member can choose a good position."""
    return keccak(seed + word(index))


def _absence(
    given: RoundInput, index: int, leaves: Mapping[int, bytes], twice: frozenset[int]
) -> Reason | None:
    """Return why the node takes no part in the round, whatever it opens (V1, V2); None if it does."""
    if index in given.faulted:
        return Reason.FAULT
    if given.reputations[index].quarantined_until >= given.evidence.round:
        return Reason.QUARANTINED
    if index not in leaves:
        return Reason.ABSENT
    return Reason.EQUIVOCATION if index in twice else None


def _examine(given: RoundInput, index: int, opening: Opening | None) -> Candidate:
    if opening is None:
        return Candidate(index, Reason.WITHHELD)
    candidate = decoded(given.config, opening, given.payloads[opening.update_hash])
    if candidate.reason or candidate.update is None:
        return candidate
    staleness = given.staleness(opening.base_model)
    if staleness is None:
        return replace(candidate, reason=Reason.WRONG_BASE)
    information = expand(candidate.update)
    current = replace(candidate, information=information, staleness=staleness)
    return _check_values(given.config, given.base, current)


def decoded(config: FederationConfig, opening: Opening, payload: bytes) -> Candidate:
    """Return the update in a payload, or why it is none of this federation's (gate V4)."""
    try:
        fits = len(payload) <= config.gates.max_payload_bytes
        update = read_payload(payload, opening, config.exchange) if fits else None
    except InvalidValueError:
        update = None
    if update is None:
        return Candidate(opening.index, Reason.UNDECODABLE, opening, measures=(("bytes", len(payload)),))
    belongs = (opening.schema, update.width) == (config.schema, config.width)
    return Candidate(opening.index, None if belongs else Reason.WRONG_SCHEMA, opening, update)


def _check_values(config: FederationConfig, base: GlobalModel, candidate: Candidate) -> Candidate:
    information = information_of(candidate)
    update = information.update
    gates, space = config.gates, SPACES[config.exchange]
    if update.n_samples < config.min_samples:
        measured = replace(candidate, measures=(("samples", update.n_samples),))
        return replace(measured, reason=Reason.TOO_FEW_SAMPLES)
    noise = update.residual // update.n_samples if isinstance(update, Update) else None
    known = {"staleness": candidate.staleness} | ({} if noise is None else {"noise": noise})
    try:
        theta = space.alone(information, ONE, _prior(config), config.theta_scale)
    except InvalidValueError:  # its coefficients do not fit the grid of the model
        return replace(candidate, reason=Reason.OUT_OF_RANGE, measures=_measures(known))
    largest = largest_coefficient(theta)
    measures = known | {
        "base_distance": space.distance(information, base.theta),
        "largest_coefficient": largest,
    }
    candidate = replace(candidate, measures=_measures(measures))
    lags = config.lags
    if noise is not None and (noise * gates.noise_band < ONE * ONE or noise > gates.noise_band):
        return replace(candidate, reason=Reason.INCONSISTENT_NOISE)
    if largest > gates.norm_bound:
        return replace(candidate, reason=Reason.OUT_OF_RANGE)
    if not is_stable(theta.values[: len(lags)], theta.scale, lags, gates.root_bound):
        return replace(candidate, reason=Reason.UNSTABLE)
    candidate = _check_claims(config, candidate)
    if candidate.reason is None and measures["base_distance"] < gates.base_distance:
        return replace(candidate, reason=Reason.BASE_COPY)
    return candidate


def _check_claims(config: FederationConfig, candidate: Candidate) -> Candidate:
    information = information_of(candidate)
    if not isinstance(information, ExactInformation):  # predictions claim nothing about rows
        return candidate
    claims = claims_of(information.update, information, config.lags)
    claimed = {
        "lag_spread": claims.spread,
        "moment_highest": max(claims.moments),
        "moment_lowest": min(claims.moments),
    }
    measured = replace(candidate, measures=_measures(dict(candidate.measures) | claimed))
    if are_consistent(claims, config):
        return measured
    return replace(measured, reason=Reason.INCONSISTENT_INFORMATION)


def _check_copies(given: RoundInput, candidates: Sequence[Candidate]) -> list[Candidate]:
    """Refuse copies of another member's data; the verdict on each names the author."""
    before = [Shown(past.round, past.index, past.information) for past in given.history]
    now = [
        Shown(given.evidence.round, c.index, c.information)
        for c in candidates
        if c.information and c.reason is None
    ]
    config, of_rows = given.config, given.config.exchange is Exchange.INFORMATION
    likeness = Likeness(config) if of_rows else ProbeLikeness(config, given.base.theta)
    copied = dict(find_copies(before, now, likeness.alike_data, lambda index: _claim(given, index)))
    left = [shown for shown in now if shown.index not in copied]
    copied |= find_rings(left, likeness.alike_coefficients, lambda index: _claim(given, index))
    return [_refuse_copy(c, copied[c.index]) if c.index in copied else c for c in candidates]


def _refuse_copy(candidate: Candidate, copied: Copied) -> Candidate:
    measures = dict(candidate.measures) | ({COPY_OF: copied.author} if copied.earlier else {})
    return replace(candidate, reason=Reason.COPY, measures=_measures(measures))


def _claim(given: RoundInput, index: int) -> tuple[int, bytes]:
    """Return the sort key of a node among those that show the same data at once: best reputation first.

    Nobody sees an update before the seal, but an aborted round reveals updates that no evidence records.
    """
    return -given.reputations[index].trainer.value, order_key(given.evidence.opened_at, index)


def _measures(values: Mapping[str, int]) -> tuple[tuple[str, int], ...]:
    return tuple(sorted((name, min(value, MEASURE_MAX)) for name, value in values.items()))
