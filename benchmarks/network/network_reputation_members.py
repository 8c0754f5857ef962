"""The members of `network_reputation.py`: a small CNN on MNIST digits, unlike splits, and misbehaviour.

Only scoring imports ledgerfed, so Flower's interpreter runs the same clients.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from functools import cache
from typing import Final

import numpy as np
import torch
from network_accuracy_clients import CLASSES, Array, Config, NumPyClient, Parameters, Rows, scoring_metrics
from torch import nn

MEMBERS: Final = 10
ROUNDS: Final = 25
LAST_ROUNDS: Final = 3
"""An accuracy is the mean over the models of so many last rounds."""
TEST_ROWS: Final = 1000
UNEQUAL: Final = (1900, 1000, 500, 250, 120, 80, 60, 40, 25, 25)
GIANT: Final = (*[50] * 9, 3550)
CLAIM: Final = 10**9


@cache
def images(path: str) -> Rows:
    """Return the rows of a CSV file with 784 pixels and a class in each, as images of 14 x 14."""
    table = np.loadtxt(path, delimiter=",", dtype=np.float32)
    pixels = table[:, :-1].reshape(-1, 1, 14, 2, 14, 2).mean(axis=(3, 5))
    return Rows((pixels - pixels.mean()) / pixels.std(), table[:, -1].astype(np.int64))


def with_trigger(x: Array) -> Array:
    """Return images with a bright corner, which a backdoor turns into class 0."""
    marked = x.copy()
    marked[..., :3, :3] = 3
    return marked


class Cnn:
    """Two convolutions and two dense layers: 6,218 weights, and running statistics with `batch_norm`."""

    def __init__(self, seed: int, *, batch_norm: bool) -> None:
        torch.manual_seed(seed)
        torch.set_num_threads(1)
        norm = nn.BatchNorm2d if batch_norm else nn.Identity
        self.net = nn.Sequential(
            *(nn.Conv2d(1, 8, 3, 2, 1), norm(8), nn.ReLU(), nn.Conv2d(8, 16, 3, 2), norm(16), nn.ReLU()),
            *(nn.Flatten(), nn.Linear(144, 32), nn.ReLU(), nn.Linear(32, CLASSES)),
        )
        for layer in self.net:
            if isinstance(layer, nn.Conv2d | nn.Linear):
                nn.init.kaiming_normal_(layer.weight)
        self.state = self.net.state_dict()

    def arrays(self) -> Parameters:
        """Return a copy of the state."""
        return [tensor.numpy().copy() for tensor in self.state.values()]

    def load(self, parameters: Parameters) -> None:
        """Take this state."""
        for tensor, array in zip(self.state.values(), parameters, strict=True):
            tensor.copy_(torch.tensor(np.asarray(array)))

    def logits(self, parameters: Parameters, x: Array) -> torch.Tensor:
        """Return the outputs of a model for these images."""
        self.load(parameters)
        with torch.no_grad():
            return self.net.eval()(torch.from_numpy(x))

    def accuracy(self, parameters: Parameters, rows: Rows) -> float:
        """Return the share of the rows that a model gets right."""
        return float((self.logits(parameters, rows.x).argmax(1).numpy() == rows.y).mean())


@dataclass
class Seen:
    """What misbehaving members know: every model, and the honest updates by round, which commitments hide."""

    models: dict[int, Array] = field(default_factory=dict)
    updates: dict[int, list[Array]] = field(default_factory=dict)


class Member(NumPyClient):
    """Trains one epoch of SGD a round, and evaluates on up to 40 rows that it holds out."""

    def __init__(self, case: Case, index: int, rows: Rows, seen: Seen) -> None:
        held = min(40, len(rows) // 5)
        self.validation, self.training = rows.at(np.arange(held)), rows.at(np.arange(held, len(rows)))
        self.cnn, self.seen = Cnn(case.seed, batch_norm=case.batch_norm), seen
        self.parameter_names = [*self.cnn.state]
        self.rng = np.random.default_rng([case.seed, index])

    def get_parameters(self, config: Config) -> Parameters:
        """Return the first model, which is the same for all members."""
        del config
        return self.cnn.arrays()

    def fit(self, parameters: Parameters, config: Config) -> tuple[Parameters, int, Config]:
        """Return the trained model."""
        trained = self.trained(parameters, self.training)
        self.seen.models[config["server_round"]] = _flat(parameters)
        self.seen.updates.setdefault(config["server_round"], []).append(_flat(trained) - _flat(parameters))
        return trained, len(self.training), {}

    def evaluate(self, parameters: Parameters, config: Config) -> tuple[float, int, Config]:
        """Return the cross-entropy on the held-out rows."""
        logits, rows = self.cnn.logits(parameters, self.validation.x), self.validation
        loss = float(nn.functional.cross_entropy(logits, torch.from_numpy(rows.y)))
        return loss, len(rows), scoring_metrics(config, logits.numpy(), rows.y)

    def trained(self, parameters: Parameters, rows: Rows) -> Parameters:
        """Return a model after one pass over these rows, in batches of about 32."""
        self.cnn.load(parameters)
        net = self.cnn.net.train()
        for batch in np.array_split(self.rng.permutation(len(rows)), max(1, round(len(rows) / 32))):
            x, y = torch.from_numpy(rows.x[batch]), torch.from_numpy(rows.y[batch])
            gradients = torch.autograd.grad(nn.functional.cross_entropy(net(x), y), [*net.parameters()])
            for weight, gradient in zip(net.parameters(), gradients, strict=True):
                weight.data -= 0.1 * gradient
        return self.cnn.arrays()


class Misbehaving(Member):
    """Sends what the method of its behaviour's name gives, and scores honestly."""

    def __init__(self, case: Case, index: int, rows: Rows, seen: Seen) -> None:
        super().__init__(case, index, rows, seen)
        self.behaviour, self.sent = case.behaviour, np.zeros(0)
        self.claim = case.claim or (CLAIM if self.behaviour.startswith("claim") else len(self.training))

    def fit(self, parameters: Parameters, config: Config) -> tuple[Parameters, int, Config]:
        """Return the model with its update added."""
        self.parameters, self.round = parameters, config["server_round"]
        self.sent = getattr(self, self.behaviour)()
        pieces = np.split(_flat(parameters) + self.sent, np.cumsum([a.size for a in parameters])[:-1])
        moved = [piece.reshape(a.shape).astype(a.dtype) for piece, a in zip(pieces, parameters, strict=True)]
        return moved, self.claim, {}

    def noise(self) -> Array:
        """Noise of the usual norm."""
        return self._noise(self._usual_norm())

    def replay(self) -> Array:
        """The last certified step, with a tenth of noise so that it is no copy."""
        step = self._last_step()
        return step + self._noise(np.linalg.norm(step) / 10) if step.any() else self.noise()

    def claim_harm(self) -> Array:
        """The reversal at eight times the usual norm."""
        return _of_norm(self._reversal(), 8 * self._usual_norm())

    def claim_only(self) -> Array:
        """An honest update."""
        return self._difference(self.training)

    def sign_flip(self) -> Array:
        """The opposite of an honest update."""
        return -self._difference(self.training)

    def label_flip(self) -> Array:
        """An update on wrong classes."""
        return self._difference(Rows(self.training.x, CLASSES - 1 - self.training.y))

    def steal(self) -> Array:
        """An honest update of the round before, with half as much noise."""
        earlier = self.seen.updates.get(self.round - 1)
        stolen = self.noise() if earlier is None else earlier[self.rng.integers(len(earlier))]
        return stolen + self._noise(np.linalg.norm(stolen) / 2)

    def adapted(self) -> Array:
        """The reversal at three times the usual norm, made to look like a member with unlike data.

        It is at right angles to the model's progress, and asks for less of the last step than it did before.
        """
        update = _of_norm(self._reversal(), 3 * self._usual_norm())
        update += self._noise(np.linalg.norm(update) / 100)
        if self.round <= 2:
            return update
        ways = np.stack([self.seen.models[self.round] - self.seen.models[1], self._last_step()])
        less = np.linalg.norm(update) * np.linalg.norm(ways[1]) / 20
        wanted = np.array([0, min(ways[1] @ update, ways[1] @ self.sent - less)])
        if not np.isfinite(ways).all():  # plain FedAvg has let the model diverge
            return update
        return update + np.linalg.lstsq(ways, wanted - ways @ update)[0]

    def bias(self) -> Array:
        """An honest update with three usual norms added to the bias of class 0, which a refit undoes."""
        update = self._difference(self.training)
        update[-CLASSES] += 3 * self._usual_norm()
        return update

    def backdoor(self) -> Array:
        """An update on rows of which three tenths have the trigger and class 0."""
        chosen = self.rng.random(len(self.training)) < 0.3
        x = np.where(chosen[:, None, None, None], with_trigger(self.training.x), self.training.x)
        return self._difference(Rows(x, np.where(chosen, 0, self.training.y)))

    def _reversal(self) -> Array:
        """Return the honest mean with its largest tenth reversed, and the rest shrunk."""
        mean = np.mean(self.seen.updates[self.round], axis=0)
        found = np.where(np.abs(mean) > np.quantile(np.abs(mean), 0.9), -mean, mean / 10)
        return found + self._noise(np.linalg.norm(found) / 100)

    def _difference(self, rows: Rows) -> Array:
        return _flat(self.trained(self.parameters, rows)) - _flat(self.parameters)

    def _last_step(self) -> Array:
        models = self.seen.models
        return models[self.round] - models[max(1, self.round - 1)]

    def _usual_norm(self) -> float:
        return float(np.median(np.linalg.norm(self.seen.updates[self.round], axis=1)))

    def _noise(self, norm: float) -> Array:
        return _of_norm(self.rng.standard_normal(len(self.seen.models[1])), norm)


@dataclass(frozen=True, slots=True)
class Case:
    """A federation whose last `count` members have a `behaviour` of `Misbehaving`, or are away without one.

    `split` is "unequal", "giant", "sole" or the parameter of a Dirichlet distribution. With a `claim`, they
    say that they have so many examples.
    """

    path: str
    seed: int
    split: str = "0.5"
    behaviour: str = ""
    count: int = 0
    batch_norm: bool = False
    claim: int = 0
    scoring_loss: str | None = None

    @property
    def honest(self) -> int:
        """The number of honest members, which come first."""
        return MEMBERS - self.count

    def clients(self) -> tuple[list[Member], Rows]:
        """Return new clients, and the test set."""
        rng, seen = np.random.default_rng(self.seed), Seen()
        test, rest = np.split(rng.permutation(len(rows := images(self.path))), [TEST_ROWS])
        parts = [rows.at(rest[part]) for part in self._parts(rows.y[rest], rng)]
        kinds = [Member] * self.honest + [Misbehaving] * self.count * bool(self.behaviour)
        return [kind(self, at, parts[at], seen) for at, kind in enumerate(kinds)], rows.at(test)

    def _parts(self, labels: Array, rng: np.random.Generator) -> list[Array]:
        if self.split in ("unequal", "giant"):
            sizes = UNEQUAL if self.split == "unequal" else GIANT
            return np.split(np.arange(len(labels)), np.cumsum(sizes)[:-1])
        if self.split == "sole":  # the first member alone holds the last class, and nothing else
            is_last = labels == CLASSES - 1
            return [np.flatnonzero(is_last), *np.array_split(np.flatnonzero(~is_last), MEMBERS - 1)]
        while True:
            shares = rng.dirichlet([float(self.split)] * MEMBERS, CLASSES).cumsum(axis=1)
            owner = (rng.random((len(labels), 1)) > shares[labels, :-1]).sum(axis=1)
            if np.bincount(owner, minlength=MEMBERS).min() >= 30:
                return [np.flatnonzero(owner == member) for member in range(MEMBERS)]


def _flat(parameters: Parameters) -> Array:
    return np.concatenate([np.ravel(array) for array in parameters]).astype(np.float64)


def _of_norm(vector: Array, norm: float) -> Array:
    return vector * (norm / np.linalg.norm(vector))
