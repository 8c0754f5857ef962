"""Counts in how many values an update of a network points the way of the others, one shard at a time.

Members with unlike data disagree in a few large values, which decide every distance and cosine. They agree in
most of the small ones, and signs count those alike (Bernstein et al., ICLR 2019). Each value of an update
that is not zero is compared with two directions:
- the *progress*: the sign of the current global model's weight (`base`), less the first model's (`genesis`);
- the *lead*: the progress and the other updates' weighted majority of signs together. It is zero where they
  contradict each other, and follows one where the other is zero.
A value where the direction is zero is not compared.

`read` returns the shards of models and updates by their hashes, and the `basis` describes the network
(`aggregation.sharded`).
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
import numpy.typing as npt

from ledgerfed.consensus.aggregation.differences import Mantissas
from ledgerfed.consensus.aggregation.sharded import model_words, update_blocks
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.network.basis import NetworkBasis
from ledgerfed.protocol.network.vector import ReadShard, VectorUpdate
from ledgerfed.protocol.score import ONE


@dataclass(frozen=True, slots=True)
class Tally:
    """How an update's signs compare with a direction.

    Attributes:
        net: how many more values agree with the direction than oppose it.
        compared: how many values were compared.
    """

    net: int = 0
    compared: int = 0

    @property
    def share(self) -> int:
        """`net` over `compared`, rounded down: ONE if all agree, -ONE if all oppose, 0 without any."""
        return self.net * ONE // max(1, self.compared)


def tallies(
    basis: NetworkBasis,
    genesis: GlobalModel,
    base: GlobalModel,
    updates: Sequence[VectorUpdate],
    votes: Sequence[int],
    read: ReadShard,
) -> tuple[list[Tally], list[Tally]]:
    """Return each update's tally with the progress, and each one's with the lead.

    `votes` are the updates' weights in the vote; they add up to less than 2^31.
    """
    progress, lead = [Tally()] * len(updates), [Tally()] * len(updates)
    vote_type = _choose_integer_type(sum(votes))
    weights = np.array(votes, vote_type)
    model_readers = model_words(basis, genesis, read), model_words(basis, base, read)
    update_readers = [update_blocks(basis, update, read) for update in updates]

    for first_weights, current_weights, *shards in zip(*model_readers, *update_readers, strict=True):
        progress_signs = _sign_of_difference(current_weights, first_weights)
        size = len(progress_signs)
        # An update's value has the sign of its mantissa. Its last block is padded beyond the shard's size.
        signs = [_sign_of_difference(shard.mantissas.reshape(-1)[:size]) for shard in shards]
        all_votes = np.zeros(size, vote_type)
        for own_signs, weight in zip(signs, weights, strict=True):
            all_votes += own_signs * weight

        for place, (own_signs, weight) in enumerate(zip(signs, weights, strict=True)):
            majority_of_others = _sign_of_difference(all_votes, own_signs * weight)
            lead_signs = _sign_of_difference(progress_signs + majority_of_others)
            progress[place] = _add_to_tally(progress[place], own_signs * progress_signs)
            lead[place] = _add_to_tally(lead[place], own_signs * lead_signs)
    return progress, lead


def _choose_integer_type(largest: int) -> str:
    """Return numpy's name of the shortest signed integer that holds `largest`; short ones add up sooner."""
    if largest < 1 << 7:
        return "i1"
    return "i2" if largest < 1 << 15 else "i4"


def _sign_of_difference(values: npt.NDArray[Any], less: npt.NDArray[Any] | int = 0) -> Mantissas:
    """Return the signs of `values - less` as int8, without a subtraction that could overflow."""
    signs: Mantissas = (values > less).view("i1") - (values < less).view("i1")
    return signs


def _add_to_tally(tally: Tally, products: Mantissas) -> Tally:
    """Return the tally with these `products` of signs added: 1 agrees, -1 opposes, and 0 is not compared."""
    agree, oppose = int(np.count_nonzero(products > 0)), int(np.count_nonzero(products < 0))
    return Tally(tally.net + agree - oppose, tally.compared + agree + oppose)
