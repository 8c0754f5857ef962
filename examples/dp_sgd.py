"""Train a logistic model among five members, each with differential privacy for its rows (DP-SGD).

Abadi et al., Deep Learning with Differential Privacy, CCS 2016. The data is generated. A member's epsilon
covers all that its `fit` returns in the whole run, but for the number of examples, which is public.
"""

import math
import secrets

import numpy as np

import ledgerfed as lf

FEATURES, ROWS, ROUNDS, STEPS = 400, 2000, 30, 2
SAMPLE, CLIP, NOISE, LEARNING_RATE = 0.25, 1.0, 4.5, 1.0
BUDGET, DELTA = 2.0, 1e-5
TRUTH = np.random.default_rng(0).normal(size=FEATURES) * (np.arange(FEATURES) < 10)


def epsilon(steps):
    """Return the epsilon of so many steps on Poisson samples, by Renyi differential privacy.

    Mironov, Talwar and Zhang 2019 (arXiv:1908.10530), converted as by Canonne, Kamath and Steinke 2020.
    """

    def at(order):
        terms = [
            math.log(math.comb(order, k) * (1 - SAMPLE) ** (order - k) * SAMPLE**k)
            + (k * k - k) / (2 * NOISE**2)
            for k in range(order + 1)
        ]
        divergence = steps * np.logaddexp.reduce(terms) / (order - 1)
        return divergence + math.log1p(-1 / order) - math.log(DELTA * order) / (order - 1)

    return min(map(at, range(2, 64)))


def generated(seed, rows):
    rng = np.random.default_rng(seed)
    x = rng.normal(size=(rows, FEATURES))
    return x, x @ TRUTH + rng.logistic(size=rows) > 0


class PrivateClient:
    """One member. Its held-out rows are never trained on, and epsilon does not cover them."""

    def __init__(self, seed):
        self.train, self.held_out = generated([seed, 0], ROWS), generated([seed, 1], 200)
        self.rng = np.random.default_rng(
            secrets.randbits(128)
        )  # whoever knows the seed can subtract the noise
        self.steps = 0  # on a node, keep this in a file: a restart must not renew the budget

    def get_parameters(self, _config):
        return [np.zeros(FEATURES, np.float32)]

    def fit(self, parameters, _config):
        if epsilon(self.steps + STEPS) > BUDGET:
            raise RuntimeError("the privacy budget is spent")
        self.steps += STEPS  # an aborted round counts too: its update was seen
        (x, y), weights = self.train, parameters[0].astype(float)
        for _ in range(STEPS):
            taken = self.rng.random(len(y)) < SAMPLE
            gradients = (1 / (1 + np.exp(-x[taken] @ weights)) - y[taken])[:, None] * x[taken]
            gradients /= np.maximum(1, np.linalg.norm(gradients, axis=1, keepdims=True) / CLIP)
            noisy = gradients.sum(axis=0) + self.rng.normal(0, NOISE * CLIP, FEATURES)
            weights -= LEARNING_RATE * noisy / (SAMPLE * len(y))
        return [weights.astype(np.float32)], len(y), {}

    def evaluate(self, parameters, config):
        x, y = self.held_out
        logits = x @ parameters[0]
        loss = np.mean(np.logaddexp(0, logits) - y * logits)
        metrics = {"accuracy": float(np.mean((logits > 0) == y))}
        if config.get("scoring") or config.get("cross_site"):  # another member's work is being checked
            metrics |= lf.scoring_metrics(logits, y, kind="logits", loss=loss)
        return float(loss), len(y), metrics


clients = [PrivateClient(seed) for seed in range(1, 6)]
fed = lf.simulate_network(clients, rounds=ROUNDS)

print(fed.evaluate().round(3).to_string(index=False))
print(f"\nEach member has spent epsilon {epsilon(clients[0].steps):.2f} at delta {DELTA}.")
print(*fed.notes, sep="\n")
