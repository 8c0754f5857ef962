"""Counts in how many values an update of a network points the way of the others, one shard at a time.

Members with unlike data disagree in a few large values, which decide every distance and cosine. They agree in
most of the small ones, and signs count those alike (Bernstein et al., ICLR 2019). Each value of an update
that is not zero is compared with two directions:
- the **progress** of the model: the sign of the base model less the genesis model;
- the **lead**: the sign of the progress's sign plus the sign of the other updates' weighted vote.
A value where the direction is zero is not compared.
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
from ledgerfed.protocol.network_basis import NetworkBasis
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.vector import ReadShard, VectorUpdate


@dataclass(frozen=True, slots=True)
class Tally:
    """Of so many `compared` values, `net` more agree with a direction than oppose it."""

    net: int = 0
    compared: int = 0

    @property
    def share(self) -> int:
        """Q16, rounded down: 1 if all agree, -1 if all oppose, and 0 if none was compared."""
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
    kind = "i1" if sum(votes) < 1 << 7 else "i2" if sum(votes) < 1 << 15 else "i4"
    weights = np.array(votes, kind)
    models = model_words(basis, genesis, read), model_words(basis, base, read)
    for first, now, *shards in zip(*models, *(update_blocks(basis, u, read) for u in updates), strict=True):
        moved = _signs(now, first)
        signs = [_signs(shard.mantissas.reshape(-1)[: len(moved)]) for shard in shards]
        total = np.zeros(len(moved), kind)
        for own, vote in zip(signs, weights, strict=True):
            total += own * vote
        for place, (own, vote) in enumerate(zip(signs, weights, strict=True)):
            led = _signs(moved + _signs(total, own * vote))
            progress[place], lead[place] = (
                _added(progress[place], own * moved),
                _added(lead[place], own * led),
            )
    return progress, lead


def _signs(values: npt.NDArray[Any], less: npt.NDArray[Any] | int = 0) -> Mantissas:
    signs: Mantissas = (values > less).view("i1") - (values < less).view("i1")
    return signs


def _added(tally: Tally, products: Mantissas) -> Tally:
    agree, oppose = int(np.count_nonzero(products > 0)), int(np.count_nonzero(products < 0))
    return Tally(tally.net + agree - oppose, tally.compared + agree + oppose)
