"""The sizes that the members of a simulated network agree on; the caller speaks for all of them."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from numbers import Integral
from typing import Any, Final

from ledgerfed.errors import FitError, InvalidValueError
from ledgerfed.limits import some_of
from ledgerfed.membership.declared_sizes import with_sizes
from ledgerfed.node.simulation.shards import MemoryShards
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.network.sizes import require_size
from ledgerfed.tasks.network.clients.learner import Evaluated, Learner, Trained, Vector, evaluate_certified
from ledgerfed.tasks.network.clients.vectors import read_model

CLAIMED: Final = "claimed"
type Sizes = Mapping[Any, int] | str | None
"""Sizes by member, or CLAIMED for what each member's first training claims, or None for no agreement."""


def checked_sizes(sizes: object) -> Sizes:
    """Return the argument `sizes` with the members' names as texts; InvalidValueError: it has no meaning."""
    if sizes is None or (isinstance(sizes, str) and sizes == CLAIMED):
        return sizes
    if not isinstance(sizes, Mapping):
        raise InvalidValueError(
            f'sizes maps members to their numbers of examples, or is "{CLAIMED}"; got {sizes!r:.80}'
        )
    found = {
        str(name): require_size(f"the size of {name!r:.80}", _plain(size), least=0)
        for name, size in sizes.items()
    }
    if len(found) < len(sizes):
        raise InvalidValueError("sizes names a member twice, as a number and as text; name each once")
    return found


def with_agreed_sizes(
    sizes: Sizes, config: FederationConfig, learners: Mapping[str, Learner], genesis: Sequence[bytes]
) -> tuple[FederationConfig, list[Learner]]:
    """Return the configuration with the agreed sizes, and the learners to run it with.

    Raises:
        InvalidValueError: `sizes` names somebody who is no member.
    """
    if isinstance(sizes, str):
        assert config.network is not None
        first = read_model(config.network, config.genesis_model(), MemoryShards(genesis).get)
        ahead = [_TrainedAhead(learner, first) for learner in learners.values()]
        return with_sizes(config, [one.examples for one in ahead]), [*ahead]
    named = sizes or {}
    for name in sorted(named.keys() - learners.keys()):
        raise InvalidValueError(
            f"sizes names {name!r:.80}, which is no member that trains; name some of {some_of([*learners])}"
        )
    return with_sizes(config, [named.get(name, 0) for name in learners]), [*learners.values()]


class _TrainedAhead:
    """A learner whose training for round 1 is done at once, so that its client gets no further call."""

    def __init__(self, learner: Learner, first: Vector) -> None:
        self._learner = learner
        self._done: Trained | FitError | None
        try:
            self._done = learner.train(first, 1)
        except FitError as error:  # the first round reports it
            self._done = error
        self.examples = self._done.examples if isinstance(self._done, Trained) else 0

    def train(self, vector: Vector, round_number: int) -> Trained:
        done, self._done = self._done, None
        if done is None or round_number != 1:
            return self._learner.train(vector, round_number)
        if isinstance(done, FitError):
            raise done
        return done

    def evaluate(self, vector: Vector, round_number: int) -> Evaluated:
        return self._learner.evaluate(vector, round_number)

    def evaluate_certified(self, vector: Vector, round_number: int) -> Evaluated:
        return evaluate_certified(self._learner, vector, round_number)


def _plain(size: object) -> object:
    """Return numpy's integers as Python's."""
    return int(size) if isinstance(size, Integral) and not isinstance(size, bool) else size
