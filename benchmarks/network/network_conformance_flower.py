"""Runs the cases of `network_conformance.py` under Flower's server and FedAvg, in Flower's own interpreter.

It reads one case as JSON from each line of its input, and answers with its points and log loss. Attackers
are left out.
"""

from __future__ import annotations

import json
import logging
import sys
from typing import Any

from network_accuracy_flower import Everybody, flwr
from network_conformance_members import ROUNDS, Case, merits


def measured(case: Case) -> list[float]:
    """Return the `merits` of the last rounds' models."""
    clients, test = case.clients()
    models: list[list[Any]] = []

    def evaluate(_number: int, parameters: list[Any], _config: Any) -> None:
        models.append(parameters)

    strategy = flwr.server.strategy.FedAvg(fraction_evaluate=0.0, evaluate_fn=evaluate)
    honest = Everybody([client for client in clients if not client.attack])
    server = flwr.server.Server(client_manager=honest, strategy=strategy)
    server.set_max_workers(1)
    server.fit(ROUNDS, timeout=None)
    return merits(models, test)


if __name__ == "__main__":
    logging.getLogger("flwr").setLevel(logging.ERROR)
    for line in sys.stdin:
        sys.stdout.write(f"{measured(Case(**json.loads(line)))}\n")
