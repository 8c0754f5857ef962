"""Makes the weights of a network's next model, and its server optimiser's state, of the weighed updates.

Rules:
- the rule's step is the weighted sum of the updates, or their median or trimmed mean;
- without an optimiser the model moves by that step, and else as `aggregation.optimizers` says;
- an aborted round changes neither weights nor state.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from ledgerfed.consensus.aggregation.optimized import optimized
from ledgerfed.consensus.aggregation.stack import FACTOR_ONE
from ledgerfed.consensus.aggregation.vectors import combined, steps
from ledgerfed.consensus.round_input import Candidate, RoundInput
from ledgerfed.consensus.vector.gates import vector_of
from ledgerfed.protocol.network.basis import Training, read_network_basis
from ledgerfed.protocol.rule import Aggregation, Rule
from ledgerfed.protocol.score import ONE


def next_shards(
    given: RoundInput, candidates: Sequence[Candidate], weights: Mapping[int, int], by: Aggregation
) -> tuple[bytes, ...]:
    """Return the shards of the moved weights and then of the state; one update must have some weight."""
    counted = [c for c in candidates if weights.get(c.index)]
    trims: Mapping[str, int] = {Rule.MEDIAN: (len(counted) - 1) // 2, Rule.TRIMMED_MEAN: by.hostile}
    basis, training = read_network_basis(given.config.basis), given.config.training or Training()
    updates = [vector_of(c) for c in counted]
    factors = [weights[c.index] * FACTOR_ONE // ONE for c in counted]
    if training.optimizer is None:
        return tuple(combined(basis, given.base, updates, factors, given.shard, trim=trims.get(by.rule)))
    found = steps(basis, updates, factors, given.shard, trim=trims.get(by.rule))
    return optimized(basis, training, given.base, found, given.shard, round_number=given.evidence.round)
