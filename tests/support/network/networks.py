"""A tiny network federation on generated data: Flower-style clients in numpy, and rounds without a chain."""

from __future__ import annotations

import numpy as np

from ledgerfed.node.simulation.dry_run import TaskRun
from ledgerfed.node.simulation.shards import MemoryShards
from ledgerfed.tasks.network.clients.clients import ClientLearner, found
from ledgerfed.tasks.network.clients.task import NetworkTask
from ledgerfed.tasks.network.defaults import network_config

FEATURES, CLASSES = 8, 3
SHARD_SIZE = 16
"""The 27 values of the model make two shards."""


def generated(seed, rows=60, shares=None):
    """Return rows [n, FEATURES] and labels [n] around centres that are the same for every seed."""
    centres = np.random.default_rng(0).normal(size=(CLASSES, FEATURES))
    rng = np.random.default_rng([1, seed])
    labels = rng.choice(CLASSES, rows, p=shares)
    return (centres[labels] + rng.normal(size=(rows, FEATURES))).astype(np.float32), labels


class TinyClient:
    """Softmax regression with the methods of Flower's `NumPyClient`; `shares` are those of its classes."""

    def __init__(self, seed=0, rows=60, shares=None, steps=3, rate=0.2):
        self.X, self.y = generated(int(seed), int(rows), shares)
        self.steps, self.rate = steps, rate

    def get_parameters(self, config):
        return [np.zeros((FEATURES, CLASSES), np.float32), np.zeros(CLASSES, np.float32)]

    def fit(self, parameters, config):
        return self.trained(parameters, self.y), len(self.y), {}

    def evaluate(self, parameters, config):
        p = probabilities(parameters, self.X)
        loss = -np.log(p[np.arange(len(self.y)), self.y] + 1e-30).mean()
        return float(loss), len(self.y), {"accuracy": float((p.argmax(axis=1) == self.y).mean())}

    def trained(self, parameters, labels):
        weights, bias = (np.array(array, np.float32) for array in parameters)
        for _ in range(self.steps):
            error = (probabilities([weights, bias], self.X) - np.eye(CLASSES)[labels]) / len(labels)
            weights -= self.rate * (self.X.T @ error)
            bias -= self.rate * error.sum(axis=0)
        return [weights, bias]


class SignFlipper(TinyClient):
    """A Byzantine client that sends the opposite of its difference, times `factor`."""

    factor = 1

    def fit(self, parameters, config):
        after = self.trained(parameters, self.y)
        return [p - self.factor * (a - p) for p, a in zip(parameters, after, strict=True)], len(self.y), {}


class LabelFlipper(TinyClient):
    """A Byzantine client that trains on wrong labels."""

    def fit(self, parameters, config):
        return self.trained(parameters, (self.y + 1) % CLASSES), len(self.y), {}


def probabilities(parameters, X):
    logits = X.astype(np.float64) @ parameters[0] + parameters[1]
    raised = np.exp(logits - logits.max(axis=1, keepdims=True))
    return raised / raised.sum(axis=1, keepdims=True)


def accuracy(vector):
    """Return the accuracy of a model's vector on 600 rows that no client has."""
    X, y = generated(10_000, 600)
    parameters = [vector[:-CLASSES].reshape(FEATURES, CLASSES), vector[-CLASSES:]]
    return float((probabilities(parameters, X).argmax(axis=1) == y).mean())


def tiny_clients(members=4):
    return [TinyClient(seed) for seed in range(members)]


def tiny_federation(clients=None, shard_size=SHARD_SIZE, **options):
    """Return the configuration, the clients' learners and the genesis shards; options as `network_config`."""
    clients = tiny_clients() if clients is None else clients
    basis, shards = found(clients[0], shard_size=shard_size)
    config = network_config("tiny", basis, len(clients), **{"rules": 7} | options)
    return config, [ClientLearner(client, basis) for client in clients], shards


def tiny_run(clients=None, **options):
    """Return a `TaskRun` of these clients, by default four honest ones; `run.store.held` has all shards."""
    config, learners, shards = tiny_federation(clients, **options)
    store = MemoryShards(shards)
    return TaskRun(config, [NetworkTask(config, learner, store) for learner in learners], store)
