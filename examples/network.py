"""Train a small neural network among five members, with a client in plain NumPy.

A client has the three methods of Flower's NumPyClient. The data is generated: points in a plane,
whose class says whether both coordinates have the same sign. No linear model can learn that.
"""

import numpy as np

import ledgerfed as lf

HIDDEN, STEPS, LEARNING_RATE = 16, 30, 0.5


def forward(parameters, x):
    """Return the hidden layer (n, HIDDEN) and the logits (n,)."""
    w1, b1, w2 = parameters
    hidden = np.tanh(x @ w1 + b1)
    return hidden, hidden @ w2


class Client:
    """One member: 200 points to train on, and 100 held out."""

    def __init__(self, seed):
        x = np.random.default_rng(seed).normal(size=(300, 2))
        y = x[:, 0] * x[:, 1] > 0
        self.train, self.held_out = (x[:200], y[:200]), (x[200:], y[200:])

    def get_parameters(self, _config):
        rng = np.random.default_rng(0)
        return [rng.normal(0, 0.5, shape).astype(np.float32) for shape in ((2, HIDDEN), HIDDEN, HIDDEN)]

    def fit(self, parameters, _config):
        x, y = self.train
        w1, b1, w2 = (array.copy() for array in parameters)
        for _ in range(STEPS):  # gradient descent on the log loss
            hidden, logits = forward((w1, b1, w2), x)
            error = (1 / (1 + np.exp(-logits)) - y) / len(y)
            back = np.outer(error, w2) * (1 - hidden**2)
            w1 -= LEARNING_RATE * x.T @ back
            b1 -= LEARNING_RATE * back.sum(axis=0)
            w2 -= LEARNING_RATE * hidden.T @ error
        return [w1, b1, w2], len(y), {}

    def evaluate(self, parameters, config):
        x, y = self.held_out
        _, logits = forward(parameters, x)
        loss = np.mean(np.logaddexp(0, logits) - y * logits)
        metrics = {"accuracy": float(np.mean((logits > 0) == y))}
        if config.get("scoring") or config.get("cross_site"):  # another member's work is being checked
            metrics |= lf.scoring_metrics(logits, y, kind="logits", loss=loss)
        return float(loss), len(y), metrics


class SignFlipper(Client):
    """A Byzantine member, which sends the opposite of its update."""

    def fit(self, parameters, config):
        trained, examples, metrics = super().fit(parameters, config)
        return [2 * old - new for old, new in zip(parameters, trained, strict=True)], examples, metrics


clients = {
    "north": Client(1),
    "south": Client(2),
    "east": Client(3),
    "hill": Client(4),
    "west": SignFlipper(5),
}

fed = lf.simulate_network(clients, rounds=10)

print("The global model on each member's held-out points:")
print(fed.evaluate().round(3).to_string(index=False))

print("\nThe mean weight of each member's updates; west is Byzantine:")
print(fed.verdicts().groupby("member")["weight"].mean().round(3).to_string())
