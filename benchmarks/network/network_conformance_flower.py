"""Runs the cases of `network_conformance.py` under Flower's server and FedAvg, in Flower's own interpreter.

It reads one case as JSON from each line of its input, and answers with its points. Attackers are left out.
"""

from __future__ import annotations

import json
import logging
import sys
from typing import Any

import numpy as np
from network_accuracy_flower import Everybody, flwr
from network_conformance_members import LAST_ROUNDS, ROUNDS, Case, points


def measured(case: Case) -> float:
    """Return the mean points of the last rounds' models."""
    clients, test = case.clients()
    found: list[float] = []

    def evaluate(number: int, parameters: list[Any], _: Any) -> None:
        if number > ROUNDS - LAST_ROUNDS:
            found.append(points(parameters, test))

    strategy = flwr.server.strategy.FedAvg(fraction_evaluate=0.0, evaluate_fn=evaluate)
    honest = Everybody([client for client in clients if not client.attack])
    server = flwr.server.Server(client_manager=honest, strategy=strategy)
    server.set_max_workers(1)
    server.fit(ROUNDS, timeout=None)
    return float(np.mean(found))


if __name__ == "__main__":
    logging.getLogger("flwr").setLevel(logging.ERROR)
    for line in sys.stdin:
        sys.stdout.write(f"{measured(Case(**json.loads(line)))}\n")
