"""An honest member: it trains on its own images, and evaluates on those that it holds out."""

import torch
from flwr.app import ArrayRecord, Message, MetricRecord, RecordDict
from flwr.clientapp import ClientApp
from torch.nn.functional import cross_entropy

from digits.task import own_digits, perceptron

EPOCHS, BATCH = 3, 16
app = ClientApp()


def received(message):
    net = perceptron()
    net.load_state_dict(message.content["arrays"].to_torch_state_dict())
    return net


def measured(net, x, y):
    with torch.no_grad():
        logits = net(x)
    accuracy = (logits.argmax(1) == y).float().mean().item()
    return MetricRecord(
        {"loss": cross_entropy(logits, y).item(), "accuracy": accuracy, "num-examples": len(y)}
    )


@app.train()
def train(message, context):
    net, ((x, y), _) = received(message), own_digits(context.node_config["partition-id"])
    optimizer = torch.optim.SGD(net.parameters(), lr=message.content["config"]["lr"])
    for _ in range(EPOCHS):
        for batch in torch.randperm(len(y)).split(BATCH):
            optimizer.zero_grad()
            cross_entropy(net(x[batch]), y[batch]).backward()
            optimizer.step()
    reply = RecordDict({"arrays": ArrayRecord(net.state_dict()), "metrics": measured(net, x, y)})
    return Message(reply, reply_to=message)


@app.evaluate()
def evaluate(message, context):
    _, (x, y) = own_digits(context.node_config["partition-id"])
    return Message(RecordDict({"metrics": measured(received(message), x, y)}), reply_to=message)
