"""The gates V4 to V6 of the scheme `vector`. They refuse only what no training gives.

Rules:
- V3 a validator holds an update only with all its shards, and a blob above `shard_limit` is no shard. So an
  update that names one is missing for every node, whether or not the node could fetch the blob;
- V4 every shard is the canonical form of a difference of its length, and zero in the tensors that are not
  floating-point;
- V5 the update claims at least one example, and its norm is at most `norm_bound`;
- V6 it is not zero;
- V6 it does not name the same shards as an update of the remembered rounds, whoever sent that and whatever
  base model it states. So nothing counts twice as a stale update, and no earlier shard is read;
- V6 of updates that name the same shards in one round, the first by rank counts. Members that gossip may end
  at the same point, and then all count.

Updates that are only similar are no copies: those of honest members are, after gossip or on the same data.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from math import isqrt

from ledgerfed.consensus.aggregation.shards import max_shard_bytes
from ledgerfed.consensus.aggregation.vectors import squared_norm
from ledgerfed.consensus.copies import Copied
from ledgerfed.consensus.draw import STALLED
from ledgerfed.consensus.open_rules import Rank
from ledgerfed.consensus.round_input import Candidate, PastUpdate, RoundInput, measured
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.manifest import Reason
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.network.basis import REFITTED, read_network_basis
from ledgerfed.protocol.network.vector import VectorUpdate
from ledgerfed.protocol.update import AnyUpdate
from ledgerfed.protocol.versions import rules_of


def shard_limit(config: FederationConfig) -> int:
    """Return the most bytes of a shard of this federation's models and updates."""
    return max_shard_bytes(min(read_network_basis(config.basis).shard_size, config.width))


def has_refitted_scores(config: FederationConfig) -> bool:
    """Return whether validators score by a refitted loss."""
    return config.training is not None and config.training.scoring_loss == REFITTED


def shards_of(candidate: Candidate) -> tuple[bytes, ...]:
    """Return the hashes of the shards that a decoded update names."""
    return vector_of(candidate).shards


def check_form(config: FederationConfig, update: AnyUpdate) -> Reason | None:
    """Return WRONG_SCHEMA unless the update names as many shards as the model has (gate V4).

    Rules 6 cannot decode an update that says whether its author has stalled.
    """
    says_stalled = isinstance(update, VectorUpdate) and update.has_stalled
    if says_stalled and not rules_of(config).decodes_stalled_updates:
        return Reason.UNDECODABLE
    count = len(read_network_basis(config.basis).initial)
    fits = isinstance(update, VectorUpdate) and len(update.shards) == count
    return None if fits else Reason.WRONG_SCHEMA


def vector_of(shown: Candidate | PastUpdate) -> VectorUpdate:
    """Return the update of a network; InvalidValueError: it is none."""
    if not isinstance(shown.update, VectorUpdate):
        raise InvalidValueError(f"update {shown.index} is no update of a network")
    return shown.update


def with_square(given: RoundInput, candidate: Candidate) -> Candidate:
    """Return the candidate with its squared norm, or refused if a shard does not decode.

    Raises:
        NotFoundError: a shard is missing here, which is no fault of the update.
    """
    try:
        square = squared_norm(read_network_basis(given.config.basis), vector_of(candidate), given.shard)
    except InvalidValueError:
        return replace(candidate, reason=Reason.UNDECODABLE)
    return replace(candidate, square=square)


def check_values(config: FederationConfig, base: GlobalModel, candidate: Candidate) -> Candidate:
    """Return the candidate with its measures, and with the reason if its own values fail V5 or V6."""
    del base
    norm = isqrt(candidate.square)
    samples = vector_of(candidate).n_samples
    measures = {"norm": norm, "samples": samples, "staleness": candidate.staleness}
    if vector_of(candidate).has_stalled and config.training is not None:
        measures[STALLED] = config.training.patience
    limit = config.gates.norm_bound << read_network_basis(config.basis).scale >> 16
    failed = (
        (samples < config.min_samples, Reason.TOO_FEW_SAMPLES),
        (norm > limit, Reason.OUT_OF_RANGE),
        (norm == 0, Reason.BASE_COPY),
    )
    reason = next((reason for fails, reason in failed if fails), None)
    return replace(candidate, reason=reason, measures=measured(measures))


def copies(given: RoundInput, passed: Sequence[Candidate], rank: Rank) -> Mapping[int, Copied]:
    """Return the members that name the shards of another update, by index, with its author."""
    first = {vector_of(past).shards: Copied(past.index, earlier=True) for past in reversed(given.history)}
    gossip = given.config.training is not None and given.config.training.gossip_steps > 0
    found = {}
    for candidate in sorted(passed, key=lambda c: rank(c.index)):
        shards = vector_of(candidate).shards
        if shards in first:
            found[candidate.index] = first[shards]
        elif not gossip:
            first[shards] = Copied(candidate.index, earlier=False)
    return found
