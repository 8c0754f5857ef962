"""Data and Flower clients for the measurements of networks: a perceptron with one hidden layer, in numpy.

Only scoring imports ledgerfed, so Flower's interpreter runs the same clients. There they are `NumPyClient`s;
without Flower they are plain objects with the same methods.

The data are the 1,797 handwritten digits of `experiments/digits/images.md`, or generated. Figures are
reported on the digits. Thresholds and the default rule were chosen on the generated data alone.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import numpy as np
import numpy.typing as npt

if TYPE_CHECKING or find_spec("flwr") is None:
    NumPyClient = object
else:
    NumPyClient = import_module("flwr.client").NumPyClient

Array = npt.NDArray[Any]
Parameters = list[Array]
Config = dict[str, Any]

IMAGES: Final = Path(__file__).parents[2] / "experiments" / "digits" / "images.npz"
FEATURES: Final = 64
CLASSES: Final = 10
HIDDEN: Final = 64
FEWEST_ROWS: Final = 20


@dataclass(frozen=True, slots=True, eq=False)
class Rows:
    """Inputs, float32 [n, FEATURES], and their classes [n]."""

    x: Array
    y: Array

    def __len__(self) -> int:
        return len(self.y)

    def at(self, places: Array) -> Rows:
        """Return the rows at these places."""
        return Rows(self.x[places], self.y[places])

    def hold_out(self) -> tuple[Rows, Rows]:
        """Return the first fifth for validation, and the rest for training."""
        validation, training = np.split(np.arange(len(self)), [len(self) // 5])
        return self.at(validation), self.at(training)


def scoring_metrics(config: Config, outputs: Array, targets: Array) -> Config:
    """Return the refitted loss if a validator asks for it; Flower's server never does."""
    if not config.get("scoring"):
        return {}
    import ledgerfed as lf

    return lf.scoring_metrics(outputs, targets)


def digits() -> Rows:
    """Return the digits, with pixels from 0 to 1."""
    with np.load(IMAGES) as stored:
        return Rows(stored["pixels"].astype(np.float32) / 16, stored["labels"].astype(np.int64))


def generated(seed: int, noise: float = 0.6, rows: int = 2400) -> Rows:
    """Return generated rows: three clusters a class in 12 dimensions, mapped to FEATURES from 0 to 1."""
    rng = np.random.default_rng([seed, 1])
    centres, mixing = rng.normal(size=(3 * CLASSES, 12)), rng.normal(size=(12, FEATURES)) / 2
    cluster = rng.integers(len(centres), size=rows)
    hidden = centres[cluster] + noise * rng.normal(size=(rows, 12))
    return Rows((1 / (1 + np.exp(1 - hidden @ mixing))).astype(np.float32), cluster % CLASSES)


def split(rows: Rows, members: int, alpha: float | None, seed: int) -> tuple[list[Rows], Rows]:
    """Return the members' rows, and a third of all rows as a test set that no member sees.

    With `alpha`, each class is divided by shares from a Dirichlet distribution (Hsu et al., 2019), drawn
    again until every member has FEWEST_ROWS. With None, the members' rows are identically distributed.
    """
    rng = np.random.default_rng([seed, 2])
    order = rng.permutation(len(rows))
    test, train = rows.at(order[: len(rows) // 3]), rows.at(order[len(rows) // 3 :])
    owner = np.arange(len(train)) % members
    while alpha is not None:
        for label in range(CLASSES):
            places = np.flatnonzero(train.y == label)
            owner[places] = rng.choice(members, len(places), p=rng.dirichlet([alpha] * members))
        if np.bincount(owner, minlength=members).min() >= FEWEST_ROWS:
            break
    return [train.at(np.flatnonzero(owner == member)) for member in range(members)], test


def initial(seed: int, hidden: int = HIDDEN) -> Parameters:
    """Return the first weights and biases of both layers."""
    rng = np.random.default_rng([seed, 3])
    first = rng.normal(size=(FEATURES, hidden)) * (2 / FEATURES) ** 0.5
    second = rng.normal(size=(hidden, CLASSES)) * (1 / hidden) ** 0.5
    return [array.astype(np.float32) for array in (first, np.zeros(hidden), second, np.zeros(CLASSES))]


def forward(parameters: Sequence[Array], x: Array) -> tuple[Array, Array]:
    """Return the hidden layer [n, hidden] and the logarithms of the probabilities [n, CLASSES]."""
    hidden = np.maximum(x @ parameters[0] + parameters[1], 0)
    logits = hidden @ parameters[2] + parameters[3]
    logits -= logits.max(axis=1, keepdims=True)
    return hidden, logits - np.log(np.exp(logits).sum(axis=1, keepdims=True))


def accuracy(parameters: Sequence[Array], rows: Rows) -> float:
    """Return the share of the rows that the model gets right."""
    with np.errstate(all="ignore"):  # an attack may have driven the weights to infinity
        return float((forward(parameters, rows.x)[1].argmax(axis=1) == rows.y).mean())


class Client(NumPyClient):
    """Runs `steps` of SGD on four fifths of its rows each round, and evaluates on the last fifth."""

    def __init__(
        self, rows: Rows, seed: int, member: int, *, steps: int = 8, rate: float = 0.2, hidden: int = HIDDEN
    ) -> None:
        cut = len(rows) * 4 // 5
        self.training, self.validation = rows.at(np.arange(cut)), rows.at(np.arange(cut, len(rows)))
        self.seed, self.steps, self.rate, self.hidden = seed, steps, rate, hidden
        self.rng = np.random.default_rng([seed, 4, member])

    def get_parameters(self, config: Config) -> Parameters:
        """Return the first model, which is the same for all members."""
        del config
        return initial(self.seed, self.hidden)

    def fit(self, parameters: Parameters, config: Config) -> tuple[Parameters, int, Config]:
        """Return the parameters after local training in batches of 32, and the number of training rows."""
        del config
        found = [np.array(array, np.float32) for array in parameters]
        for places in self.rng.integers(len(self.training), size=(self.steps, 32)):
            x, y = self.training.x[places], self.training.y[places]
            hidden, logs = forward(found, x)
            error = np.exp(logs)
            error[np.arange(len(y)), y] -= 1
            error *= self.rate / len(y)
            back = (error @ found[2].T) * (hidden > 0)
            moves = x.T @ back, back.sum(axis=0), hidden.T @ error, error.sum(axis=0)
            for array, move in zip(found, moves, strict=True):
                array -= move
        return found, len(self.training), {}

    def evaluate(self, parameters: Parameters, config: Config) -> tuple[float, int, Config]:
        """Return the cross-entropy on the validation rows, their number, and the metrics."""
        rows = self.validation
        logs = forward(parameters, rows.x)[1]
        right = float((logs.argmax(axis=1) == rows.y).mean())
        metrics = {"accuracy": right, **scoring_metrics(config, logs, rows.y)}
        return float(-logs[np.arange(len(rows)), rows.y].mean()), len(rows), metrics


def honest_clients(parts: Sequence[Rows], seed: int, **options: Any) -> list[Client]:
    """Return one client for each member's rows; `options` as `Client`."""
    return [Client(rows, seed, member, **options) for member, rows in enumerate(parts)]
