"""Distillation between architectures: the federation's vector is the predictions on a public data set.

In a round a member learns from the certified predictions, trains on its own data, and publishes its own
predictions, as in FedMD (Li and Wang, 2019). Its weights never leave it. The public set has no labels, so a
validator measures predictions against its own.

The member's own model is the one just after it has learned from the certified predictions. Training on its
data, which follows, makes it forget classes that the member lacks. A restart loses that one training.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Final, Protocol

import numpy as np

from ledgerfed.data.safetensors import read_stored
from ledgerfed.errors import ConfigurationError, FitError, InvalidValueError, StoreError
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.network.basis import MAX_VALUES, SCALE, SHARD_SIZE, NetworkBasis, Tensor
from ledgerfed.tasks.network.clients.class_names import ClassNames, require_same_classes
from ledgerfed.tasks.network.clients.client_calls import Array, CheckedClient, Config
from ledgerfed.tasks.network.clients.clients import Client, require_finite
from ledgerfed.tasks.network.clients.export import write_arrays
from ledgerfed.tasks.network.clients.learner import Evaluated, Trained, Vector
from ledgerfed.tasks.network.clients.public_set import PublicSet
from ledgerfed.tasks.network.clients.round_config import MemberConfig, round_config, with_keys
from ledgerfed.tasks.network.clients.time_limit import Turns
from ledgerfed.tasks.network.clients.vectors import model_shards

PREDICTIONS: Final = "predictions"
"""The name of the basis's one tensor, [examples, ...]."""
_REHEARSED: Final = 8
_DIVERGED: Final = "lower the learning rate, or look for gaps in the data"


class DistillingClient(Client, Protocol):
    """A client that also predicts and learns from predictions, with the model that was loaded last.

    That model is loaded by `set_parameters(parameters)` if the client has it, and else by `evaluate`.
    """

    def predict(self, x: Array) -> Array:
        """Return class probabilities or regression outputs, [examples, ...]."""

    def distil(self, x: Array, targets: Array, config: Config) -> None:
        """Train the model towards `targets`, which have the shape of its predictions."""


@dataclass(frozen=True, slots=True, eq=False)
class _Own:
    """A member's `model` with its `metrics`, and the weights `fitted` from it with their `predictions`."""

    model: dict[str, Array]
    metrics: dict[str, float]
    fitted: dict[str, Array]
    predictions: Vector


def found_distillation(
    client: Client,
    public: PublicSet,
    *,
    shard_size: int = SHARD_SIZE,
    config: MemberConfig | None = None,
) -> tuple[NetworkBasis, list[bytes]]:
    """Return the basis of a federation that distils on `public`, and the shards of its genesis: all zeros.

    Raises:
        FitError: the client cannot predict on the public set, or learn from predictions.
    """
    checked = CheckedClient(client, MAX_VALUES)
    predictions = _predictions(checked, public)
    _rehearse(checked, public, predictions, round_config(config or {}, 0))
    try:
        tensors = (Tensor(PREDICTIONS, predictions.shape),)
        shards = model_shards(np.zeros(predictions.size, np.float32), shard_size, SCALE)
        initial, classes = tuple(map(keccak, shards)), checked.class_names()
        return NetworkBasis(tensors, initial, shard_size, SCALE, public.digest, classes=classes), shards
    except InvalidValueError as error:
        raise FitError(str(error)) from None


class DistillingLearner:
    """The `Learner` of a `DistillingClient`; one learner both trains and scores for a member.

    It keeps the member's own model, so a worker that starts again loses nothing, and neither does a round
    that fails. With `state`, a safetensors file, the model outlives this process too.

    Raises:
        ConfigurationError: `public` is not the federation's set.
    """

    def __init__(
        self,
        client: Client,
        basis: NetworkBasis,
        public: PublicSet,
        config: MemberConfig | None = None,
        *,
        timeout: float | None = None,
        state: Path | None = None,
    ) -> None:
        if basis.public is None:
            raise ConfigurationError(
                f"this federation shares weights, not predictions; leave out {public.name}"
            )
        if public.digest != basis.public:
            raise ConfigurationError(
                f"{public.name} has the SHA-256 {public.digest.hex()}, and the federation's public data set "
                f"has {basis.public.hex()}; get a copy of the founder's file"
            )
        self._client, self._public, self._shape = (
            CheckedClient(client, MAX_VALUES),
            public,
            basis.tensors[0].shape,
        )
        self._config, self._turns, self._state = with_keys(config or {}), Turns(timeout), state
        self._own: _Own | None = None
        self._classes = basis.classes

    @property
    def parameters(self) -> list[Array]:
        """The arrays of the member's own model after its last round; none before the first."""
        return list(self._own.model.values()) if self._own else []

    @cached_property
    def class_names(self) -> ClassNames | None:
        """The names that the client states, if any."""
        return self._client.class_names()

    @property
    def strict_classes(self) -> bool:
        """Whether the client asks to be refused if its class names differ."""
        return self.class_names is not None and self._client.strict_classes

    def save(self, path: Path) -> None:
        """Write the member's own model as safetensors; FitError: it has not been trained."""
        write_arrays(path, self._trained(0).model)

    def check(self) -> None:
        """Try the client on the public set and on its stored model, before any round; FitError: it fails."""

        def check() -> None:
            if self.strict_classes:
                require_same_classes(self.class_names, self._classes)
            config = round_config(self._config, 0)
            self._starting_point(config)
            _rehearse(self._client, self._public, self._predict(), config)

        self._turns.run("predict", check)

    def train(self, vector: Vector, round_number: int) -> Trained:
        """Learn from the predictions `vector` unless they are the genesis, then fit; return the own ones."""
        config = round_config(self._config, round_number)
        own, examples, metrics = self._turns.run("round", lambda: self._train(vector, config))
        if self._state is not None:
            try:
                write_arrays(self._state, own.model, private=True)
            except (StoreError, InvalidValueError) as error:
                raise FitError(str(error)) from error
        self._own = own
        return Trained(own.predictions.copy(), examples, metrics)

    def evaluate(self, vector: Vector, round_number: int) -> Evaluated:
        """Return the mean squared distance of predictions from the member's own, over the public set.

        The metrics are those of the member's own model on its own data, with its loss as `own_loss`.
        """
        own = self._trained(round_number)
        loss = float(np.square(vector - own.predictions, dtype=np.float64).mean())
        return Evaluated(loss if np.isfinite(loss) else np.inf, self._shape[0], dict(own.metrics))

    def _train(self, vector: Vector, config: Config) -> tuple[_Own, int, dict[str, float]]:
        start = self._starting_point(config)
        arrays, distilled = list(start.values()), None
        if vector.any():
            self._client.set_parameters(_copies(arrays), config)
            self._client.distil(self._public.x.copy(), vector.reshape(self._shape).copy(), config)
            distilled = _like(start, "distil", self._client.get_parameters(config))
            arrays = list(distilled.values())
        arrays, examples, metrics = self._client.fit(_copies(arrays), config)
        fitted = _like(start, "fit", arrays)
        return self._measured(distilled or fitted, fitted, config), examples, metrics

    def _trained(self, round_number: int) -> _Own:
        def restore() -> _Own:
            config = round_config(self._config, round_number)
            stored = self._starting_point(config)
            return self._measured(stored, stored, config)

        if self._own is None and self._state is not None and self._state.exists():
            restored = self._turns.run("predict", restore)
            self._own = self._own or restored  # training may have ended meanwhile
        if self._own is None:
            raise FitError("the member has no model of its own yet to measure by; let it train for a round")
        return self._own

    def _measured(self, model: dict[str, Array], fitted: dict[str, Array], config: Config) -> _Own:
        self._client.set_parameters(_copies(list(fitted.values())), config)
        predictions = self._predict().reshape(-1)
        loss, _, metrics = self._client.evaluate(_copies(list(model.values())), config)
        return _Own(model, {**metrics, "own_loss": loss}, fitted, predictions)

    def _predict(self) -> Array:
        predictions = _predictions(self._client, self._public)
        if predictions.shape != self._shape:
            raise FitError(
                f"the client's predict returned the shape {list(predictions.shape)}, and the federation's is "
                f"{list(self._shape)}; predict the same classes or outputs as the founder"
            )
        return predictions

    def _starting_point(self, config: Config) -> dict[str, Array]:
        """Return the model of the last round, from memory or from the file, or else the client's first."""
        if self._own is not None:
            return self._own.fitted
        first = {name: array.copy() for name, array in self._client.named_arrays(config).items()}
        if self._state is None or not self._state.exists():
            return first
        remedy = "restore that file or its client, or move it away to start afresh"
        try:
            kept = {name: np.array(array) for name, array in read_stored(self._state).items()}
        except InvalidValueError as error:
            raise FitError(f"the member's own model in {self._state} cannot be read; {remedy}") from error
        if {name: array.shape for name, array in kept.items()} != {n: a.shape for n, a in first.items()}:
            raise FitError(f"{self._state} holds another architecture than the client's; {remedy}")
        return {name: kept[name] for name in first}


def _rehearse(client: CheckedClient, public: PublicSet, predictions: Array, config: Config) -> None:
    """Let the client learn from a few of its own predictions, and put its model back."""
    arrays = _copies(list(client.named_arrays(config).values()))
    client.distil(public.x[:_REHEARSED].copy(), predictions[:_REHEARSED].copy(), config)
    client.set_parameters(arrays, config)


def _predictions(client: CheckedClient, public: PublicSet) -> Array:
    """Return predictions as float32 [examples, outputs, ...]; one output may come as a vector."""
    given = client.predict(public.x.copy())
    if not given.ndim or len(given) != len(public.x):
        raise FitError(
            f"the client's predict returned the shape {list(given.shape)} for {len(public.x)} examples; "
            "return one row for each"
        )
    with np.errstate(over="ignore"):  # what float32 cannot hold is reported as inf
        predictions = given.astype(np.float32)
    require_finite("predict", PREDICTIONS, predictions, _DIVERGED)
    return predictions[:, None] if predictions.ndim == 1 else predictions


def _like(start: dict[str, Array], method: str, arrays: list[Array]) -> dict[str, Array]:
    """Return copies of what a client's `method` made of `start`, by name; FitError: it is no model."""
    if [array.shape for array in arrays] != [array.shape for array in start.values()]:
        raise FitError(f"the client's {method} changed the shapes of its parameters; keep them")
    for name, array in zip(start, arrays, strict=True):
        require_finite(method, name, array, _DIVERGED)
    return dict(zip(start, _copies(arrays), strict=True))


def _copies(arrays: list[Array]) -> list[Array]:
    """Return arrays that the client neither holds nor will see again."""
    return [array.copy() for array in arrays]
