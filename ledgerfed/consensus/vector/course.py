"""Compares a network's updates with the model's course: its progress, and its last certified steps.

All is measured on the sample (`aggregation.samples`), of which the model keeps `step_memory` steps. Rules:
- an update's **cosine** is that with the progress, the base model less the genesis model;
- a member that descends on any loss wants less of a step once the model has taken it, and one that sends the
  opposite wants more. Its **response** is by how much more of the last step it asks for than in the round of
  that step, over the mean of its two norms, and averaged with its response then. Without an update in that
  round it is 0, and for a stale update it stays;
- verdicts carry what the next round needs, among it `along`: the cosine with the step that the round makes.

Nothing is measured without `step_memory`, or where members distil.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from math import isqrt

from ledgerfed.consensus.aggregation.integers import Integers
from ledgerfed.consensus.aggregation.samples import (
    cosine,
    directions_gram,
    model_at,
    sample_of,
    update_at,
    without_span,
)
from ledgerfed.consensus.aggregation.shards import MODEL_BITS, decode_shard, encode_shard
from ledgerfed.consensus.round_input import Candidate, RoundInput
from ledgerfed.consensus.vector.direction import has_bad_name
from ledgerfed.consensus.vector.gates import vector_of
from ledgerfed.consensus.vector.novelty import LONG_UNCONFIRMED, UNCONFIRMED, relations, without_news
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.network.basis import Training, read_network_basis
from ledgerfed.protocol.network.model_parts import ModelParts
from ledgerfed.protocol.network.vector import ReadShard


@dataclass(frozen=True, slots=True)
class Bearing:
    """How an update stands to the course; `cosine` and `response` are Q16, and see `novelty` for the rest."""

    cosine: int = 0
    response: int = 0
    relation: int = 0
    is_new: bool = True

    @property
    def measures(self) -> dict[str, int]:
        """Its values, as a verdict names them."""
        found = {"cosine": self.cosine, "response": self.response, "relation": self.relation}
        return found | {"new": int(self.is_new)}


class Course:
    """The samples of a round's base model, of its remembered steps, and of the updates that passed V1-V6."""

    def __init__(self, given: RoundInput, passed: Sequence[Candidate]) -> None:
        basis = self._basis = read_network_basis(given.config.basis)
        self._given, self._passed, self._sample = given, passed, sample_of(basis)
        remembered = ModelParts.of(basis, given.config.training or Training(), given.base).steps
        self._steps = [given.shard(digest) for digest in remembered]
        self._base = model_at(basis, given.base, self._sample, given.shard)
        self._updates = [update_at(basis, vector_of(c), self._sample, given.shard) for c in passed]

    @classmethod
    def of(cls, given: RoundInput, passed: Sequence[Candidate]) -> Course | None:
        """Return the course; None if the federation keeps none."""
        shares_weights = read_network_basis(given.config.basis).public is None
        return cls(given, passed) if given.config.gates.step_memory and shares_weights else None

    @property
    def sampled(self) -> int:
        """The number of values in the sample."""
        return len(self._sample)

    def bearings(self, influence: Mapping[int, int]) -> Mapping[int, Bearing]:
        """Return each update's bearing by index; `influence` has the order of the updates."""
        given, count = self._given, len(self._steps)
        steps = [decode_shard(step, self.sampled) for step in self._steps]
        progress = self._base - model_at(self._basis, given.config.genesis_model(), self._sample, given.shard)
        products = directions_gram([*steps, *self._updates, progress])
        related = relations(without_span(products[:-1, :-1], count), influence, self.sampled)
        earlier = {} if given.last is None else {v.index: dict(v.measures) for v in given.last.verdicts}
        unconfirmed = {i: earlier.get(i, {}).get(UNCONFIRMED, 0) for i in influence}
        distrusted = {i for i in influence if has_bad_name(given, i) and earlier.get(i, {}).get("new") == 0}
        distrusted |= {i for i, rounds in unconfirmed.items() if rounds >= LONG_UNCONFIRMED}
        idle = without_news(related, influence, self.sampled, distrusted)
        return {
            c.index: Bearing(
                cosine=cosine(products, at, -1),
                response=_response(c, cosine(products, at, count - 1), earlier.get(c.index, {})),
                relation=related[c.index],
                is_new=c.index not in idle,
            )
            for at, c in enumerate(self._passed, count)
        }

    def advanced(self, moved: GlobalModel, read: ReadShard) -> tuple[tuple[bytes, ...], Mapping[int, int]]:
        """Return the shards of the steps that the `moved` model remembers, and each update's `along`."""
        step: Integers = model_at(self._basis, moved, self._sample, read) - self._base
        step = step.clip(-1 << MODEL_BITS, 1 << MODEL_BITS)
        along = {
            c.index: cosine(directions_gram([update, step]), 0, 1)
            for c, update in zip(self._passed, self._updates, strict=True)
        }
        return (*self._steps, encode_shard(step))[-self._given.config.gates.step_memory :], along


def _response(candidate: Candidate, along_last_step: int, earlier: Mapping[str, int]) -> int:
    if "along" not in earlier:
        return 0
    if candidate.staleness:
        return earlier["response"]
    norm = isqrt(candidate.square)
    more = 2 * (along_last_step * norm - earlier["along"] * earlier["norm"]) // max(1, norm + earlier["norm"])
    return (earlier["response"] + more) // 2
