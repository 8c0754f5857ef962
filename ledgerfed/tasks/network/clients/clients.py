"""A member's own client, as Flower's `NumPyClient` is one, in terms of the federation's vector."""

from __future__ import annotations

import math
import warnings
from collections.abc import Mapping, Sequence
from copy import copy
from functools import cached_property
from typing import Any, Final, Protocol

import numpy as np

from ledgerfed.errors import FitError, InvalidValueError
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.network.basis import (
    MAX_VALUES,
    SHARD_SIZE,
    VARIANCE,
    NetworkBasis,
    Tensor,
    require_tensors,
)
from ledgerfed.tasks.network.clients.class_names import (
    ClassNames,
    class_difference,
    class_note,
    require_same_classes,
)
from ledgerfed.tasks.network.clients.client_calls import Array, CheckedClient, Config, Traits
from ledgerfed.tasks.network.clients.grid import scale_for, small_weights
from ledgerfed.tasks.network.clients.learner import Evaluated, Trained, Vector
from ledgerfed.tasks.network.clients.round_config import SCORING, MemberConfig, round_config, with_keys
from ledgerfed.tasks.network.clients.running_statistics import marked
from ledgerfed.tasks.network.clients.time_limit import Turns
from ledgerfed.tasks.network.clients.vectors import model_shards

_EXACT_INTEGERS: Final = 1 << 24
"""The largest integer up to which float32 holds them all."""
NO_VALIDATION: Final = (
    "the TorchClient has no validation data, so it scores updates on its training rows, which gets honest "
    "sites rejected; hold out some rows, and give them as `validation`"
)


class Client(Protocol):
    """A model and its data. An attribute `parameter_names` may name the arrays; else they are numbered.

    `config` holds the round's number as `server_round` and `current_round`, and the member's own keys.
    Optional attributes: `class_names`, in the order of the class numbers, and `num_examples`, as `fit` gives.
    Other names than the study's give a warning; with `strict_classes = True`, the client is refused.
    """

    def get_parameters(self, config: Config) -> Sequence[Array]:
        """Return the arrays of the model."""

    def fit(self, parameters: list[Array], config: Config) -> tuple[Sequence[Array], int, Mapping[str, Any]]:
        """Train from `parameters`; return the new ones, the number of examples, and metrics."""

    def evaluate(self, parameters: list[Array], config: Config) -> tuple[float, int, Mapping[str, Any]]:
        """Return the loss of `parameters` on held-out data, the number of examples, and metrics."""


class Checked(Protocol):
    """A learner that can compare its member's model with the federation's."""

    @property
    def class_names(self) -> ClassNames | None:
        """The names that the member states, if any."""

    @property
    def strict_classes(self) -> bool:
        """Whether the client asks to be refused if its class names differ."""

    def check(self) -> None:
        """Raise FitError if they differ."""


class ClientLearner:
    """The `Learner` of a client; calls wait for one another, and each may take `timeout` seconds.

    A `WorkerClient` has a time limit of its own, and needs none here.
    """

    def __init__(
        self,
        client: Client,
        basis: NetworkBasis,
        config: MemberConfig | None = None,
        *,
        timeout: float | None = None,
    ) -> None:
        self._client, self._tensors = CheckedClient(client, MAX_VALUES), basis.tensors
        self._pinned, self._classes = basis.pinned, basis.classes
        self._config, self._turns = with_keys(config or {}), Turns(timeout)

    @cached_property
    def class_names(self) -> ClassNames | None:
        """The names that the client states, if any."""
        return self._client.class_names()

    @property
    def strict_classes(self) -> bool:
        """Whether the client asks to be refused if its class names differ."""
        return self.class_names is not None and self._client.strict_classes

    @property
    def lacks_validation(self) -> bool:
        """Whether the client says that it evaluates on its training rows."""
        return self._client.lacks_validation

    def with_config(self, keys: Config) -> ClientLearner:
        """Return a learner of the same client, whose calls also get these keys."""
        learner = copy(self)
        learner._config = with_keys(self._config, above=keys)
        return learner

    def check(self) -> None:
        """Compare the client's own model with the federation's, before any round; FitError: they differ."""
        self._turns.run("get_parameters", self._check)

    def train(self, vector: Vector, round_number: int) -> Trained:
        """Return the result of the client's `fit`; tensors that rounds do not change keep their values."""
        return self._turns.run("fit", lambda: self._train(vector, round_config(self._config, round_number)))

    def evaluate(self, vector: Vector, round_number: int) -> Evaluated:
        """Return the result of the client's `evaluate`; the loss is inf if it is not finite."""
        return self._evaluated(vector, round_config(self._config, round_number) | SCORING)

    def evaluate_certified(self, vector: Vector, round_number: int) -> Evaluated:
        """Like `evaluate`, for a point of the member's learning curve."""
        return self._evaluated(vector, round_config(self._config, round_number))

    def _evaluated(self, vector: Vector, config: Config) -> Evaluated:
        loss, examples, metrics = self._turns.run(
            "evaluate", lambda: self._client.evaluate(to_arrays(self._tensors, vector), config)
        )
        return Evaluated(loss if math.isfinite(loss) else math.inf, examples, metrics)

    def _check(self) -> None:
        if self.strict_classes:
            require_same_classes(self.class_names, self._classes)
        if self._pinned is not None:
            _require_frozen(self._pinned, self._client.traits(round_config(self._config, 0), is_pinned=True))
        arrays = self._client.get_parameters(round_config(self._config, 0))
        if not arrays:  # as under Flower, only the founder needs a model to begin with
            return
        _require_shapes("get_parameters", self._tensors, arrays)
        own, agreed = self._client.tensor_names(arrays) or [], [tensor.name for tensor in self._tensors]
        if own != agreed and sorted(own) == sorted(agreed):
            at = next(at for at, name in enumerate(own) if name != agreed[at])
            raise FitError(
                f"the client's array {at} is {own[at]!r}, and the federation's is {agreed[at]!r}; return the "
                "arrays in the founder's order"
            )

    def _train(self, vector: Vector, config: Config) -> Trained:
        arrays, examples, metrics = self._client.fit(to_arrays(self._tensors, vector), config)
        _require_shapes("fit", self._tensors, arrays)
        trained = vector.astype(np.float32)
        for tensor, part, array in zip(self._tensors, _parts(self._tensors, trained), arrays, strict=True):
            if tensor.is_trained:
                _put(part, array)
                require_finite(
                    "fit", tensor.name, part, "lower the learning rate, or look for gaps in the data"
                )
                _require_no_negative_variance("fit", tensor, part)
        return Trained(trained, examples, metrics)


def check_pinned(basis: NetworkBasis, learners: Mapping[str, Checked]) -> None:
    """Raise FitError with a member's name if it lacks the pinned frozen weights.

    Other class names do the same if its client has `strict_classes`; else they give a warning.
    """
    agreed, whose = basis.classes, "the study's"
    for name, learner in learners.items():
        try:
            if difference := class_difference(learner.class_names, agreed, whose):
                if learner.strict_classes:
                    raise FitError(difference)
                warnings.warn(f"member {name!r}: {difference}", stacklevel=2)
            if agreed is None:
                agreed, whose = learner.class_names, f"those of member {name!r}"
            if basis.pinned is not None:
                learner.check()
        except FitError as error:
            raise FitError(f"member {name!r}: {error}") from error


def class_notes(learners: Mapping[str, object]) -> tuple[str, ...]:
    """Return a line for each simulated member that states no class names or others, if one states any."""
    stated = {name: getattr(learner, "class_names", None) for name, learner in learners.items()}
    agreed = next(filter(None, stated.values()), None)
    lines = {name: class_difference(own, agreed) or class_note(own, agreed) for name, own in stated.items()}
    return tuple(f"member {name!r}: {line}" for name, line in lines.items() if line)


def found(
    client: Client,
    *,
    builtin: str | None = None,
    shard_size: int = SHARD_SIZE,
    config: MemberConfig | None = None,
) -> tuple[NetworkBasis, list[bytes]]:
    """Return the basis of a federation that trains this client's model, and the genesis model's shards.

    Raises:
        FitError: the client fails, or no federation can train its model.
    """
    checked, first = CheckedClient(client, MAX_VALUES), round_config(config or {}, 0)
    named = checked.named_arrays(first)
    return basis_of(
        named,
        builtin=builtin,
        shard_size=shard_size,
        traits=checked.traits(first),
        classes=checked.class_names(),
    )


def basis_of(
    named: Mapping[str, Array],
    *,
    builtin: str | None = None,
    shard_size: int = SHARD_SIZE,
    traits: Traits | None = None,
    classes: ClassNames | None = None,
) -> tuple[NetworkBasis, list[bytes]]:
    """Return the basis and the shards of a model that begins with these arrays; raises as `found`.

    It warns of weights that are too small for the grid.
    """
    traits, arrays = traits or Traits(), list(named.values())
    try:
        tensors = tuple(Tensor(name, array.shape, array.dtype.name) for name, array in named.items())
        require_tensors(tensors)
        tensors = marked(tensors, arrays, traits.labels)
        vector = _initial(tensors, arrays)
        scale = scale_for(tensors, arrays, traits.resolution)
        shards = model_shards(vector, shard_size, scale)
        basis = NetworkBasis(
            tensors=tensors,
            initial=tuple(map(keccak, shards)),
            shard_size=shard_size,
            scale=scale,
            builtin=builtin,
            pinned=None if traits.frozen is None else bytes.fromhex(traits.frozen),
            classes=classes,
        )
    except InvalidValueError as error:
        raise FitError(str(error)) from None
    for line in small_weights(basis, arrays):
        warnings.warn(line, stacklevel=2)
    return basis, shards


def to_arrays(tensors: Sequence[Tensor], vector: Vector) -> list[Array]:
    """Return a vector as new arrays in the tensors' shapes and types, as a client takes them."""
    with np.errstate(over="ignore"):  # float16
        return [
            part.astype(tensor.dtype) for tensor, part in zip(tensors, _parts(tensors, vector), strict=True)
        ]


def require_finite(method: str, name: str, values: Array, remedy: str) -> None:
    """Raise FitError if what a client's `method` returned has NaN or an infinite value."""
    if not np.isfinite(values).all():
        first = values[~np.isfinite(values)].flat[0]
        raise FitError(f"the client's {method} returned {first} in {name!r}; {remedy}")


def _initial(tensors: Sequence[Tensor], arrays: Sequence[Array]) -> Vector:
    vector = np.empty(sum(tensor.size for tensor in tensors), np.float32)
    for tensor, part, array in zip(tensors, _parts(tensors, vector), arrays, strict=True):
        _put(part, array)
        require_finite("get_parameters", tensor.name, part, "initialise it, or leave a constant mask out")
        _require_no_negative_variance("get_parameters", tensor, part)
        if not tensor.is_trained and np.abs(part).max(initial=0) >= _EXACT_INTEGERS:
            raise FitError(
                f"the client's {tensor.name!r} holds {array.flat[np.abs(part).argmax()]}, and integers must "
                f"be below {_EXACT_INTEGERS:,}; leave that array out"
            )
    return vector


def _require_frozen(pinned: bytes, traits: Traits) -> None:
    if traits.frozen is None:
        raise FitError(
            f"the federation's model rests on frozen weights with the SHA-256 {pinned.hex()[:16]}, and the "
            "client shows none; freeze the founder's layers and set pin_frozen, or define frozen_parameters"
        )
    if traits.frozen != pinned.hex():
        raise FitError(
            f"the client's frozen weights have the SHA-256 {traits.frozen[:16]}, and the federation's have "
            f"{pinned.hex()[:16]}; load the founder's checkpoint in the same type, freeze the same layers, "
            "and train or seed those that are initialised at random"
        )


def _require_no_negative_variance(method: str, tensor: Tensor, values: Vector) -> None:
    if tensor.statistic == VARIANCE and values.min(initial=0) < 0:
        raise FitError(
            f"the client's {method} returned {values.min():g} in {tensor.name!r}, which counts as a running "
            "variance; return the variance as it was measured, or give parameter_names that say what it is"
        )


def _parts(tensors: Sequence[Tensor], vector: Vector) -> list[Vector]:
    """Return views of a vector in the tensors' shapes."""
    parts = np.split(vector, np.cumsum([tensor.size for tensor in tensors])[:-1])
    return [part.reshape(tensor.shape) for tensor, part in zip(tensors, parts, strict=True)]


def _put(part: Vector, array: Array) -> None:
    with np.errstate(over="ignore"):  # what float32 cannot hold is reported as inf
        part[...] = array


def _require_shapes(method: str, tensors: Sequence[Tensor], arrays: Sequence[Array]) -> None:
    remedy = "use the founder's architecture"
    if len(arrays) != len(tensors):
        raise FitError(
            f"the client's {method} returned {len(arrays)} arrays, and the federation's model has "
            f"{len(tensors)}; {remedy}"
        )
    for tensor, array in zip(tensors, arrays, strict=True):
        if array.shape != tensor.shape:
            raise FitError(
                f"the client's {method} returned the shape {list(array.shape)} for {tensor.name!r}, and the "
                f"federation's is {list(tensor.shape)}; {remedy}"
            )
