"""Runs the cases of `network_reputation.py` under Flower's server and FedAvg, in Flower's own interpreter.

It reads one case as JSON from each line of its input, and answers with the accuracy.
"""

from __future__ import annotations

import json
import logging
import sys
from typing import Any

import numpy as np
from network_accuracy_flower import Everybody, flwr
from network_reputation_members import LAST_ROUNDS, ROUNDS, Case, Cnn


def measured(case: Case) -> float:
    """Return the mean test accuracy of the last rounds' models."""
    (clients, test), judge = case.clients(), Cnn(case.seed, batch_norm=case.batch_norm)
    found: list[float] = []

    def evaluate(number: int, parameters: list[Any], _: Any) -> None:
        if number > ROUNDS - LAST_ROUNDS:
            found.append(judge.accuracy(parameters, test))

    strategy = flwr.server.strategy.FedAvg(
        fraction_evaluate=0.0, evaluate_fn=evaluate, on_fit_config_fn=lambda r: {"server_round": r}
    )
    server = flwr.server.Server(client_manager=Everybody(clients), strategy=strategy)
    server.set_max_workers(1)
    server.fit(ROUNDS, timeout=None)
    return float(np.mean(found))


def main() -> None:
    """Answer every line of the input."""
    logging.getLogger("flwr").setLevel(logging.ERROR)
    for line in sys.stdin:
        sys.stdout.write(f"{measured(Case(**json.loads(line)))}\n")
        sys.stdout.flush()


if __name__ == "__main__":
    main()
