"""A client made of a `torch.nn.Module` and its data.

A worker may import this under the member's interpreter, so it needs PyTorch and numpy only.
"""

from __future__ import annotations

import logging
import math
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence, Sized
from contextlib import AbstractContextManager
from fnmatch import fnmatchcase
from functools import cached_property
from types import SimpleNamespace
from typing import Any, Final

import numpy as np

from ledgerfed.errors import ConfigurationError, FitError, InvalidValueError
from ledgerfed.tasks.network.clients.class_names import read_class_names
from ledgerfed.tasks.network.clients.client_calls import Array, Config, Metrics
from ledgerfed.tasks.network.clients.frozen import (
    frozen_names,
    frozen_weights,
    is_pinning,
    tensors_of,
    untied,
)
from ledgerfed.tasks.network.clients.learner import AGREEMENT, REFITTED_LOSS
from ledgerfed.tasks.network.clients.output_sample import OutputSample
from ledgerfed.tasks.network.clients.randomness import ON_NODE, drawing_from
from ledgerfed.tasks.network.clients.scoring_metrics import spread_rows
from ledgerfed.tasks.network.clients.torch_data import (
    count_rows,
    is_indexed,
    read_data,
    split_batch,
    take_rows,
    to_tensor,
)

_missing: ImportError | None = None
try:
    import torch
    from torch.nn import functional
except ImportError as error:  # raised by the constructor: `from ledgerfed import *` needs no PyTorch
    _missing = error

Loss = Callable[[Any, Any], Any]
"""The mean loss of a batch, from the module's outputs and the targets."""
_log = logging.getLogger("ledgerfed.neural")
_TINY_RATE: Final = 5e-6
"""Below this learning rate, steps need a finer grid than the usual one."""


class TorchClient:
    """A client for `simulate_network` and for nodes, which trains and evaluates a PyTorch module.

    A `proximal_mu` in the config of `fit` adds FedProx's term to the loss.

    Parameters
    ----------
    module : torch.nn.Module
        The network.
    train : tuple, Dataset or DataLoader
        The training data, such as a pair `(x, y)` of tensors or arrays. Further inputs may stand before `y`,
        and a batch may be a dict with the key `label`, `labels`, `target` or `y`.
    validation : tuple, Dataset or DataLoader, optional
        The data of `evaluate`, on which other sites' updates are scored. Without them, `train` serves,
        and a federation warns: that can get honest sites rejected.
    loss : callable, optional
        A function of outputs and targets. By default integer targets are classes (cross-entropy of logits;
        one output is the logit of class 1), and others are fitted by mean squared error.
    epochs : int, default 1
        The epochs of each call of `fit`.
    batch_size : int, default 32
        The examples in a batch, unless the data are a `DataLoader`.
    learning_rate : float, default 0.001
        The optimiser's `lr`.
    optimizer : callable, optional
        Makes a new optimiser for each call of `fit`, as `optimizer(parameters, lr=)`; by default Adam.
    distil_epochs : int, default 1
        The epochs of each call of `distil`.
    seed : int, optional
        Shuffling and dropout follow from it and the round. Without one, a node draws a secret seed for each
        `fit`, and a simulation takes 0. An optimiser with a `noise_multiplier`, such as that of Opacus,
        always samples rows and draws noise from a new secret.
    pin_frozen : bool, optional
        Whether parameters that need no gradient stay at home, and tied ones travel once; all members must
        then have the same frozen ones. By default that holds for a module of over 50 million values.
    personal : str, type or list, optional
        The layers that are trained and stay with the member: by name, by pattern or by class.
    class_names : list of str, optional
        The names in the order of the class numbers. A member whose names differ is refused.

    Raises
    ------
    ConfigurationError
        PyTorch is not installed.
    InvalidValueError
        The module, the data or a setting cannot be used.
    """

    def __init__(
        self,
        module: torch.nn.Module,
        train: Any,
        validation: Any = None,
        loss: Loss | None = None,
        *,
        epochs: int = 1,
        batch_size: int = 32,
        learning_rate: float = 1e-3,
        optimizer: Callable[..., Any] | None = None,
        distil_epochs: int = 1,
        seed: int | None = None,
        pin_frozen: bool | None = None,
        personal: str | type | Iterable[str | type] = (),
        class_names: Sequence[str] | None = None,
    ) -> None:
        if _missing is not None:
            raise ConfigurationError("TorchClient needs PyTorch: pip install torch") from _missing
        if not isinstance(module, torch.nn.Module) or not list(module.parameters()):
            raise InvalidValueError(
                f"a {type(module).__name__} has no weights; pass a torch.nn.Module that has"
            )
        if isinstance(optimizer, torch.optim.Optimizer):
            raise InvalidValueError(
                f"pass the optimizer's class, as in torch.optim.{type(optimizer).__name__}"
            )
        for name, count in ("epochs", epochs), ("batch_size", batch_size), ("distil_epochs", distil_epochs):
            if not isinstance(count, int) or count < 1:
                raise InvalidValueError(f"{name} is {count!r}; give a positive integer")
        self.module = module
        if pin_frozen is not None and not isinstance(pin_frozen, bool):
            raise InvalidValueError(f"pin_frozen is {pin_frozen!r}; give True, False or None")
        self._personal = _personal_names(module, personal) if personal else []
        self._at_home = set(self._personal)
        self._pinned: dict[str, Any] = {}
        if is_pinning(module, pin_frozen):
            tensors = tensors_of(module)
            self._pinned = {
                name: one for name, one in frozen_weights(module).items() if name not in self._personal
            }
            self._at_home |= {*frozen_names(module), *(tensors.keys() - untied(tensors).keys())}
        self.parameter_names = list(self._state())
        if isinstance(learning_rate, float) and 0 < learning_rate < _TINY_RATE:
            self.weight_resolution = learning_rate / 256
        self._train = read_data("train", train)
        self._validation = self._train if validation is None else read_data("validation", validation)
        self.lacks_validation = validation is None
        self._loss, self._optimizer, self._learning_rate = loss, optimizer or torch.optim.Adam, learning_rate
        self._epochs, self._distil_epochs, self._batch_size = epochs, distil_epochs, batch_size
        self._seed, self._round, self._calls = seed, 0, 0
        self._is_told = False
        self._is_noisy: bool | None = None
        if class_names is not None:
            self.class_names = read_class_names(class_names)
            self.strict_classes = True

    @cached_property
    def num_examples(self) -> int | None:
        """The number of examples that `fit` returns; None if only reading the data would tell."""
        return count_rows(self._train)

    def get_parameters(self, config: Config | None = None) -> list[Array]:  # noqa: ARG002 - Flower's signature
        """Return the shared tensors of the module's `state_dict`.

        Parameters
        ----------
        config : dict, optional
            Not used; Flower passes it.

        Returns
        -------
        list of ndarray
            Copies of the tensors; bfloat16 becomes float32.
        """
        return [_to_numpy(tensor) for tensor in self._state().values()]

    def set_parameters(self, parameters: Sequence[Array]) -> None:
        """Load weights into the module.

        Parameters
        ----------
        parameters : list of ndarray
            The arrays, in the order of `parameter_names`.

        Raises
        ------
        FitError
            They are of another architecture.
        """
        state = self._state()
        if len(parameters) != len(state):
            raise FitError(
                f"the module has {len(state)} tensors, and the federation's model has {len(parameters)}; use "
                "the founder's architecture"
            )
        for (name, tensor), array in zip(state.items(), parameters, strict=True):
            if tuple(tensor.shape) != array.shape:
                raise FitError(
                    f"the module's {name!r} has the shape {list(tensor.shape)}, and the federation's is "
                    f"{list(array.shape)}; use the founder's architecture"
                )
            tensor.copy_(to_tensor(array))
            if name.endswith("running_var"):  # a federation under rules 6 may have a negative one
                tensor.clamp_(min=0)

    def frozen_parameters(self) -> dict[str, Any]:
        """Return the frozen tensors, which do not travel.

        Returns
        -------
        dict
            The tensors by name.
        """
        return dict(self._pinned)

    def get_personal(self) -> dict[str, Array]:
        """Return the tensors of the personal layers.

        Returns
        -------
        dict of ndarray
            Copies of the tensors, by name.
        """
        tensors = self.module.state_dict()
        return {name: _to_numpy(tensors[name]) for name in self._personal}

    def set_personal(self, arrays: Mapping[str, Array]) -> None:
        """Load the tensors of the personal layers.

        Parameters
        ----------
        arrays : dict
            What `get_personal` returned.

        Raises
        ------
        FitError
            They are of other layers.
        """
        tensors = self.module.state_dict()
        own = {(name, tuple(tensors[name].shape)) for name in self._personal}
        if odd := own ^ {(name, array.shape) for name, array in arrays.items()}:
            raise FitError(
                f"the stored personal layers and the module's differ in {min(odd)[0]!r}; name the same layers"
            )
        for name, array in arrays.items():
            tensors[name].copy_(to_tensor(array))

    def fit(self, parameters: list[Array], config: Config) -> tuple[list[Array], int, Metrics]:
        """Train the module for its `epochs`.

        Parameters
        ----------
        parameters : list of ndarray
            The weights to start from.
        config : dict
            Flower's `config` of the call; a `proximal_mu` in it adds FedProx's term to the loss.

        Returns
        -------
        parameters : list of ndarray
            The new weights.
        examples : int
            The number of examples in the last epoch.
        metrics : dict
            The `loss` of the last epoch.
        """
        self.set_parameters(parameters)
        mu = float(config.get("proximal_mu", 0))
        loss, examples = self._descend(self._train, self._own_loss, self._epochs, config, mu)
        return self.get_parameters(), examples, {"loss": loss}

    def evaluate(self, parameters: list[Array], config: Config) -> tuple[float, int, Metrics]:
        """Evaluate weights on the validation data.

        Parameters
        ----------
        parameters : list of ndarray
            The weights.
        config : dict
            With `scoring` in it, the metrics of `scoring_metrics` are added, as far as the loss allows. With
            `cross_site`, up to 500 rows are evaluated, training rows included, and these metrics are added
            too; but not for the check of the `last_model` under DP-SGD.

        Returns
        -------
        loss : float
            The mean loss.
        examples : int
            The number of examples.
        metrics : dict
            For classes, the `accuracy`.
        """
        self.set_parameters(parameters)
        self.module.eval()
        config = config or {}
        # No privacy budget covers an evaluation of the training rows.
        is_left_out = bool(config.get("last_model")) and self._trains_with_noise()
        if config.get("cross_site") and not is_left_out:
            return self._evaluate_cross_site()
        is_scoring = bool(config.get("scoring")) and not is_left_out
        is_mean = self._loss is None or (
            self._is_torchs_loss() and getattr(self._loss, "reduction", "mean") == "mean"
        )
        total, examples, hits, sample = 0.0, 0, [], OutputSample(is_mean=is_mean)
        with torch.no_grad(), self._seeded(0):
            for outputs, y in map(self._forward, self._batches(self._validation, shuffle=False)):
                if is_scoring:
                    sample.add(outputs, y)
                total += float(self._own_loss(outputs, y)) * len(y)
                examples += len(y)
                if not y.is_floating_point() and (hit := _hits(_logits(outputs), y)) is not None:
                    hits.append(hit)
            metrics = {"accuracy": float(torch.cat(hits).float().mean())} if hits else {}
            if is_scoring and math.isfinite(total):
                metrics |= self._score(sample, REFITTED_LOSS) | self._score(sample, AGREEMENT)
            elif is_scoring:
                metrics[REFITTED_LOSS] = math.inf
        return total / max(examples, 1), examples, metrics

    def predict(self, x: Array) -> Array:
        """Apply the module to inputs.

        Parameters
        ----------
        x : ndarray
            The inputs, [examples, ...].

        Returns
        -------
        ndarray
            Class probabilities, or the outputs of a regression, float32 [examples, ...].
        """
        self.module.eval()
        with torch.no_grad():
            parts = to_tensor(x).split(self._batch_size)
            outputs = torch.cat([_logits(self.module(self._placed(part))) for part in parts]).float()
        if self._gives_logits():
            outputs = outputs.sigmoid() if self._is_binary(outputs) else outputs.softmax(1)
        return _to_numpy(outputs)

    def distil(self, x: Array, targets: Array, config: Config) -> None:
        """Train the module towards the federation's predictions on public data.

        Parameters
        ----------
        x : ndarray
            The public inputs.
        targets : ndarray
            The predictions for them, of the kind that `predict` returns.
        config : dict
            Flower's `config` of the call.
        """
        loss = self._soft_loss if self._gives_logits() else _squared_error
        data = to_tensor(x), to_tensor(targets)
        self._descend(data, lambda outputs, y: loss(_logits(outputs), y), self._distil_epochs, config)

    def _trains_with_noise(self) -> bool:
        if self._is_noisy is None:  # it has not trained yet
            self._new_optimizer()
        return bool(self._is_noisy)

    def _new_optimizer(self) -> Any:
        trained = [weight for weight in self.module.parameters() if weight.requires_grad]
        optimizer = self._optimizer(trained, lr=self._learning_rate)
        self._is_noisy = bool(getattr(optimizer, "noise_multiplier", 0))
        return optimizer

    def _evaluate_cross_site(self) -> tuple[float, int, Metrics]:
        total, examples, sample = 0.0, 0, OutputSample(is_mean=True)
        with torch.no_grad(), self._seeded(0):
            for batch, rows in self._cross_site_batches():
                outputs, y = self._forward(batch)
                sample.add(outputs, y, rows)
                total += float(self._own_loss(outputs, y)) * len(rows)
                examples += len(rows)
            metrics = self._score(sample, AGREEMENT) | self._score(sample, REFITTED_LOSS)
        return total / max(examples, 1), examples, metrics

    def _cross_site_batches(self) -> Iterator[tuple[Any, list[int]]]:
        """Yield batches, each with those of its rows that are drawn from all the member's data."""
        parts = [self._train] if self._validation is self._train else [self._train, self._validation]
        counts = [
            count_rows(data)
            or sum(len(split_batch(batch)[1]) for batch in self._batches(data, shuffle=False))
            for data in parts
        ]
        drawn = spread_rows(sum(counts))
        for data, count in zip(parts, counts, strict=True):
            rows, drawn, source = drawn[drawn < count], drawn[drawn >= count] - count, data
            if not len(rows):
                continue
            if is_indexed(data):
                source, rows = take_rows(data, rows.tolist()), np.arange(len(rows))
            for batch in self._batches(source, shuffle=False):
                size = len(split_batch(batch)[1])
                if (rows < size).any():
                    yield batch, rows[rows < size].tolist()
                rows = rows[rows >= size] - size

    def _score(self, sample: OutputSample, metric: str) -> Metrics:
        """Return one scoring metric; if the outputs or the loss allow none, log why, once."""

        def loss(logits: Any, y: Any) -> Any:
            return self._own_loss(SimpleNamespace(logits=logits) if sample.is_wrapped else logits, y)

        problem = "its outputs are not one tensor with a row for each target, or a batch is too large"
        try:
            from ledgerfed.tasks.network.clients import torch_scoring

            refit = torch_scoring.default_refit_metrics if self._loss is None else torch_scoring.refit_metrics
            measure = torch_scoring.batch_agreement_metric if metric == AGREEMENT else refit
            if sample.batches:
                return measure(loss, sample.batches)
        except Exception as error:  # noqa: BLE001 - the member's loss need not work on shifted outputs
            problem = repr(error)
        if not self._is_told:
            self._is_told = True
            _log.warning("TorchClient returns no %s: %s; see ledgerfed.scoring_metrics", metric, problem)
        return {}

    def _descend(
        self, data: Any, loss_of: Loss, epochs: int, config: Config, mu: float = 0
    ) -> tuple[float, int]:
        number = int(config.get("server_round", 0))
        self._round, self._calls = number, self._calls + 1 if number == self._round else 1
        for name in (name for name, weight in self._pinned.items() if weight.requires_grad):
            raise FitError(
                f"the module's {name!r} was pinned as frozen, and now needs a gradient; keep it frozen"
            )
        anchors = self._anchors() if mu else []
        optimizer = self._new_optimizer()
        self.module.train()
        is_noisy = self._trains_with_noise()
        is_secret = is_noisy or (self._seed is None and ON_NODE.is_set())
        with drawing_from(None) if is_secret else self._seeded(number, self._calls):
            for _ in range(epochs):
                total, examples = 0.0, 0
                for outputs, y in map(self._forward, self._batches(data, shuffle=True)):
                    loss = loss_of(outputs, y)
                    optimizer.zero_grad()
                    (loss + mu / 2 * sum((now - then).square().sum() for now, then in anchors)).backward()
                    optimizer.step()
                    if len(y):  # Poisson sampling may draw no row
                        total, examples = total + loss.item() * len(y), examples + len(y)
        rows = getattr(data, "dataset", None) if is_noisy else None  # the sample's size is secret too
        return total / max(examples, 1), len(rows) if isinstance(rows, Sized) else examples

    def _anchors(self) -> list[tuple[Any, Any]]:
        """Return each shared weight that is trained, with a copy of it."""
        tensors = untied(tensors_of(self.module))
        shared = (tensor for name, tensor in tensors.items() if name not in self._at_home)
        return [(weight, weight.detach().clone()) for weight in shared if weight.requires_grad]

    def _seeded(self, *place: int) -> AbstractContextManager[None]:
        return drawing_from([self._seed or 0, *place])

    def _batches(self, data: Any, *, shuffle: bool) -> Any:
        if not isinstance(data, tuple | torch.utils.data.Dataset):
            return data
        if isinstance(data, torch.utils.data.IterableDataset):
            return torch.utils.data.DataLoader(data, self._batch_size)
        count = len(data[0] if isinstance(data, tuple) else data)
        batches = list((torch.randperm(count) if shuffle else torch.arange(count)).split(self._batch_size))
        if len(batches) > 1 and len(batches[-1]) == 1 < self._batch_size:  # batch norm refuses one example
            batches[-2:] = [torch.cat(batches[-2:])]
        if isinstance(data, tuple):
            return ([part[rows] for part in data] for rows in batches)
        return (torch.utils.data.default_collate([data[at] for at in rows.tolist()]) for rows in batches)

    def _forward(self, batch: Any) -> tuple[Any, Any]:
        inputs, y = split_batch(batch)
        if isinstance(inputs, dict):
            outputs = self.module(**{name: self._placed(part) for name, part in inputs.items()})
        else:
            outputs = self.module(*map(self._placed, inputs))
        return outputs, self._placed(y)

    def _placed(self, part: Any) -> Any:
        """Return a tensor on the module's device and, if it is floating-point, in the module's type."""
        if not torch.is_tensor(part):
            return part
        weight = next(self.module.parameters())
        return part.to(weight.device, weight.dtype if part.is_floating_point() else None)

    def _own_loss(self, outputs: Any, y: Any) -> Any:
        if self._loss is not None:
            return self._loss(_logits(outputs) if self._is_torchs_loss() else outputs, y)
        outputs = _logits(outputs)
        if y.is_floating_point():
            return _squared_error(outputs, y)
        if self._is_binary(outputs):
            if bool(((y < 0) | (y > 1)).any()):
                raise FitError(
                    f"the module has one output and the integer targets run from {int(y.min())} to "
                    f"{int(y.max())}; give it one for each class, or make the targets floats for a regression"
                )
            return self._soft_loss(outputs, y.to(outputs.dtype))
        return functional.cross_entropy(outputs, y.long().reshape(len(y), *outputs.shape[2:]))

    def _is_torchs_loss(self) -> bool:
        return getattr(self._loss, "__module__", "").startswith("torch.")

    def _soft_loss(self, outputs: Any, targets: Any) -> Any:
        """Return the cross-entropy with probabilities; after a median they need not sum to one."""
        targets = targets.clamp(0, 1).reshape(outputs.shape)
        if self._is_binary(outputs):
            return functional.binary_cross_entropy_with_logits(outputs, targets)
        return functional.cross_entropy(outputs, functional.normalize(targets, p=1, dim=1))

    def _is_binary(self, outputs: Any) -> bool:
        return outputs.ndim == 1 or outputs.shape[1] == 1 or self._uses(*_binary_losses())

    def _gives_logits(self) -> bool:
        if self._uses(*_binary_losses(), torch.nn.CrossEntropyLoss, functional.cross_entropy):
            return True
        with self._seeded(0):
            return not split_batch(next(iter(self._batches(self._train, shuffle=False))))[
                1
            ].is_floating_point()

    def _uses(self, *losses: Any) -> bool:
        return self._loss in losses or type(self._loss) in losses

    def _state(self) -> dict[str, Any]:
        state = self.module.state_dict().items()
        return {name: value for name, value in state if torch.is_tensor(value) and name not in self._at_home}


def _personal_names(module: Any, personal: Any) -> list[str]:
    """Return the names of the tensors in the layers that are given by name, pattern or class."""
    tensors, chosen = tensors_of(module), set()
    for layer in personal if isinstance(personal, Iterable) and not isinstance(personal, str) else [personal]:
        if isinstance(layer, type):
            starts = tuple(f"{n}.".lstrip(".") for n, one in module.named_modules() if isinstance(one, layer))
            names = [name for name in tensors if name.startswith(starts)]
        elif isinstance(layer, str):
            names = [name for name in tensors if fnmatchcase(name, layer) or fnmatchcase(name, f"{layer}.*")]
        else:
            names = []
        if not names:
            raise InvalidValueError(
                f"personal has {getattr(layer, '__name__', layer)!r:.60}, which is no name or class of a "
                f"layer with weights; name one as the state_dict does, such as {[*tensors][-1]!r}"
            )
        chosen |= {id(tensors[name]) for name in names}
    return [name for name, tensor in tensors.items() if id(tensor) in chosen]


def _logits(outputs: Any) -> Any:
    """Return the tensor in the outputs of a Hugging Face model; other outputs as they are."""
    return getattr(outputs, "logits", outputs)


def _squared_error(outputs: Any, y: Any) -> Any:
    if outputs.numel() != y.numel():
        raise FitError(
            f"the module's outputs are {list(outputs.shape)} and the floating-point targets {list(y.shape)}; "
            "make classes integers, or pass a loss"
        )
    return functional.mse_loss(outputs, y.reshape(outputs.shape))  # [n] against [n, 1] would broadcast


def _hits(outputs: Any, y: Any) -> Any:
    """Return which classes are predicted rightly; None if the outputs are no logits of them."""
    if not torch.is_tensor(outputs):
        return None
    chosen = outputs > 0 if outputs.numel() == y.numel() else outputs.argmax(min(1, outputs.ndim - 1))
    return chosen.flatten() == y.flatten() if chosen.numel() == y.numel() else None


def _to_numpy(tensor: Any) -> Array:
    dtype = torch.float32 if tensor.dtype == torch.bfloat16 else tensor.dtype
    array: Array = tensor.detach().to("cpu", dtype, copy=True).numpy()
    return array


def _binary_losses() -> tuple[Any, ...]:
    return torch.nn.BCEWithLogitsLoss, functional.binary_cross_entropy_with_logits
