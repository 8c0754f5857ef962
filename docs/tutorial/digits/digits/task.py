"""The model, and each member's quarter of scikit-learn's handwritten digits."""

import numpy as np
import torch
from sklearn.datasets import load_digits

TRAINING_IMAGES = 360


def perceptron():
    return torch.nn.Sequential(torch.nn.Linear(64, 32), torch.nn.ReLU(), torch.nn.Linear(32, 10))


def own_digits(partition):
    """Return a member's images and labels for training, and those that it holds out."""
    images, labels = load_digits(return_X_y=True)
    # Dealt at random, so that the held-out images are like the others.
    own = np.random.default_rng(0).permutation(len(labels))[partition::4]
    x, y = torch.tensor(images[own] / 16, dtype=torch.float32), torch.tensor(labels[own])
    return (x[:TRAINING_IMAGES], y[:TRAINING_IMAGES]), (x[TRAINING_IMAGES:], y[TRAINING_IMAGES:])
