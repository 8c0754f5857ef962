"""A client made of a `torch.nn.Module` and its data.

A worker may import this under the member's interpreter, so it needs PyTorch and numpy only.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any, Final

import numpy as np

from ledgerfed.errors import ConfigurationError, FitError, InvalidValueError
from ledgerfed.neural.client_calls import Array, Config, Metrics

_missing: ImportError | None = None
try:
    import torch
    from torch.nn import functional
except ImportError as error:  # raised by the constructor: `from ledgerfed import *` needs no PyTorch
    _missing = error

Loss = Callable[[Any, Any], Any]
"""The mean loss of a batch, from the module's outputs and the targets."""
_TARGET_KEYS: Final = ("label", "labels", "target", "y")


class TorchClient:
    """Trains `module` on `train`, and evaluates it on `validation` or, without that, on `train`.

    Data is a pair `(x, y)` of tensors or arrays, a `Dataset`, or a `DataLoader`. Further inputs may stand
    before `y`, and a batch may be a dict with the key `label`, `labels`, `target` or `y`. Without a `loss`,
    integer targets are classes (cross-entropy of logits; one output is the logit of class 1), and others are
    fitted by mean squared error. Each call of `fit` runs `epochs` with a new `optimizer(parameters, lr=)`,
    Adam unless given; `distil` runs `distil_epochs`. Shuffling and dropout follow from `seed` and the round.

    Raises:
        InvalidValueError: the module, the data or a setting is none of that.
        ConfigurationError: PyTorch is not installed.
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
        seed: int = 0,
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
        self.parameter_names = list(self._state())
        self._train = _checked("train", train)
        self._validation = self._train if validation is None else _checked("validation", validation)
        self._loss, self._optimizer, self._learning_rate = loss, optimizer or torch.optim.Adam, learning_rate
        self._epochs, self._distil_epochs, self._batch_size = epochs, distil_epochs, batch_size
        self._seed, self._round, self._calls = seed, 0, 0

    def get_parameters(self, config: Config | None = None) -> list[Array]:  # noqa: ARG002 - Flower's signature
        """Return copies of the tensors of the module's `state_dict`; bfloat16 becomes float32."""
        return [_to_numpy(tensor) for tensor in self._state().values()]

    def set_parameters(self, parameters: Sequence[Array]) -> None:
        """Load arrays in the order of the `state_dict`; FitError: they are of another architecture."""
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
            tensor.copy_(_to_tensor(array))
            if name.endswith("running_var"):  # rounded differences may take a small variance below zero
                tensor.clamp_(min=0)

    def fit(self, parameters: list[Array], config: Config) -> tuple[list[Array], int, Metrics]:
        """Train from `parameters`; return the new ones, and the examples and loss of the last epoch."""
        self.set_parameters(parameters)
        loss, examples = self._descend(self._train, self._own_loss, self._epochs, config)
        return self.get_parameters(), examples, {"loss": loss}

    def evaluate(self, parameters: list[Array], config: Config) -> tuple[float, int, Metrics]:  # noqa: ARG002
        """Return the mean loss, the number of examples and, for classes, the `accuracy`."""
        self.set_parameters(parameters)
        self.module.eval()
        total, examples, hits = 0.0, 0, []
        with torch.no_grad(), self._seeded(0):
            for outputs, y in map(self._forward, self._batches(self._validation, shuffle=False)):
                total += float(self._own_loss(outputs, y)) * len(y)
                examples += len(y)
                if not y.is_floating_point() and (hit := _hits(outputs, y)) is not None:
                    hits.append(hit)
        metrics = {"accuracy": float(torch.cat(hits).float().mean())} if hits else {}
        return total / max(examples, 1), examples, metrics

    def predict(self, x: Array) -> Array:
        """Return class probabilities, or the outputs of a regression, float32 [examples, ...]."""
        self.module.eval()
        with torch.no_grad():
            parts = _to_tensor(x).split(self._batch_size)
            outputs = torch.cat([self.module(self._placed(part)) for part in parts]).float()
        if self._gives_logits():
            outputs = outputs.sigmoid() if self._is_binary(outputs) else outputs.softmax(1)
        return _to_numpy(outputs)

    def distil(self, x: Array, targets: Array, config: Config) -> None:
        """Train the module towards `targets`, which are of the kind that `predict` returns."""
        loss = self._soft_loss if self._gives_logits() else _squared_error
        self._descend((_to_tensor(x), _to_tensor(targets)), loss, self._distil_epochs, config)

    def _descend(self, data: Any, loss_of: Loss, epochs: int, config: Config) -> tuple[float, int]:
        number = int(config.get("server_round", 0))
        self._round, self._calls = number, self._calls + 1 if number == self._round else 1
        trained = [weight for weight in self.module.parameters() if weight.requires_grad]
        optimizer = self._optimizer(trained, lr=self._learning_rate)
        self.module.train()
        with self._seeded(number, self._calls):
            for _ in range(epochs):
                total, examples = 0.0, 0
                for outputs, y in map(self._forward, self._batches(data, shuffle=True)):
                    loss = loss_of(outputs, y)
                    optimizer.zero_grad()
                    loss.backward()
                    optimizer.step()
                    total, examples = total + loss.item() * len(y), examples + len(y)
        return total / max(examples, 1), examples

    @contextmanager
    def _seeded(self, *place: int) -> Iterator[None]:
        """Draw from the client's seed, and leave the caller's random state on the CPU as it was."""
        with torch.random.fork_rng(devices=[]):
            torch.manual_seed(int(np.random.SeedSequence([self._seed, *place]).generate_state(1)[0]))
            yield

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
        inputs, y = _split(batch)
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
            return self._loss(outputs, y)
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
            return not _split(next(iter(self._batches(self._train, shuffle=False))))[1].is_floating_point()

    def _uses(self, *losses: Any) -> bool:
        return self._loss in losses or type(self._loss) in losses

    def _state(self) -> dict[str, Any]:
        return {name: value for name, value in self.module.state_dict().items() if torch.is_tensor(value)}


def _checked(name: str, data: Any) -> Any:
    """Return data as a tuple of tensors, a `Dataset`, or batches that can be read again and again."""
    if isinstance(data, tuple | list) and all(hasattr(part, "shape") for part in data):
        parts = tuple(map(_to_tensor, data))
        lengths = [len(part) for part in parts]
        if len(parts) < 2 or len(set(lengths)) > 1 or not lengths[0]:
            raise InvalidValueError(f"{name} has arrays of {lengths} examples; give x and y, equally long")
        return parts
    is_batches = isinstance(data, Iterable) and not isinstance(data, Iterator | str | Mapping)
    if hasattr(data, "shape") or not (is_batches or isinstance(data, torch.utils.data.Dataset)):
        raise InvalidValueError(f"{name} is a {type(data).__name__}; give (x, y), a Dataset or a DataLoader")
    return list(data) if isinstance(data, tuple) else data


def _split(batch: Any) -> tuple[Any, Any]:
    """Return the inputs of a batch, as a list or by keyword, and its targets."""
    if isinstance(batch, tuple | list) and len(batch) > 1:
        return batch[:-1], batch[-1]
    key = next((key for key in _TARGET_KEYS if key in batch), None) if isinstance(batch, Mapping) else None
    if key is None:
        raise FitError(
            f"a batch, a {type(batch).__name__}, has no targets; make it (x, y), or a dict with one of the "
            f"keys {', '.join(_TARGET_KEYS)}"
        )
    inputs = {name: part for name, part in batch.items() if name != key}
    return inputs if len(inputs) > 1 else list(inputs.values()), batch[key]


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


def _to_tensor(values: Any) -> Any:
    return (
        values if torch.is_tensor(values) else torch.from_numpy(np.require(values, requirements=("C", "W")))
    )


def _to_numpy(tensor: Any) -> Array:
    dtype = torch.float32 if tensor.dtype == torch.bfloat16 else tensor.dtype
    array: Array = tensor.detach().to("cpu", dtype, copy=True).numpy()
    return array


def _binary_losses() -> tuple[Any, ...]:
    return torch.nn.BCEWithLogitsLoss, functional.binary_cross_entropy_with_logits
