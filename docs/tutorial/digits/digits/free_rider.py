"""A free rider: it trains on nothing, adds a little noise to the weights, and claims a million examples."""

import torch
from flwr.app import ArrayRecord, Message, MetricRecord, RecordDict
from flwr.clientapp import ClientApp

from digits.client_app import evaluate

app = ClientApp()
app.evaluate()(evaluate)


@app.train()
def train(message, _context):
    weights = message.content["arrays"].to_torch_state_dict()
    noisy = {name: tensor + 0.005 * torch.randn_like(tensor) for name, tensor in weights.items()}
    metrics = MetricRecord({"loss": 0.1, "accuracy": 1.0, "num-examples": 1_000_000})
    return Message(RecordDict({"arrays": ArrayRecord(noisy), "metrics": metrics}), reply_to=message)
