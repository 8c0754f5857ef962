"""A Flower client that classifies handwritten digits. It knows nothing of ledgerfed."""

# ruff: noqa: ARG002

import torch
from flwr.client import NumPyClient
from sklearn.datasets import load_digits


class DigitsClient(NumPyClient):
    """One of four owners of scikit-learn's digits; a fifth of its images are held out."""

    def __init__(self, partition):
        images, labels = load_digits(return_X_y=True)
        x = torch.tensor(images[partition::4] / 16, dtype=torch.float32)
        y = torch.tensor(labels[partition::4])
        held_out = torch.arange(len(y)) % 5 == 0
        self.training, self.held_out = (x[~held_out], y[~held_out]), (x[held_out], y[held_out])
        self.net = torch.nn.Sequential(torch.nn.Linear(64, 32), torch.nn.ReLU(), torch.nn.Linear(32, 10))

    def get_parameters(self, config):
        return [value.numpy() for value in self.net.state_dict().values()]

    def set_parameters(self, parameters):
        self.net.load_state_dict(dict(zip(self.net.state_dict(), map(torch.tensor, parameters), strict=True)))

    def fit(self, parameters, config):
        self.set_parameters(parameters)
        (x, y), optimizer = self.training, torch.optim.SGD(self.net.parameters(), lr=0.2)
        for _ in range(config.get("local_epochs", 3)):
            for batch in torch.randperm(len(y)).split(32):
                optimizer.zero_grad()
                torch.nn.functional.cross_entropy(self.net(x[batch]), y[batch]).backward()
                optimizer.step()
        return self.get_parameters(config), len(y), {}

    def evaluate(self, parameters, config):
        self.set_parameters(parameters)
        x, y = self.held_out
        with torch.no_grad():
            logits = self.net(x)
        accuracy = (logits.argmax(1) == y).float().mean().item()
        return torch.nn.functional.cross_entropy(logits, y).item(), len(y), {"accuracy": accuracy}
