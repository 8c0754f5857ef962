"""Runs the cases of `network_accuracy.py` under Flower's server and strategies, in Flower's own interpreter.

It reads one case as JSON from each line of its input, and answers with the accuracy of each strategy. The
robust strategies are told that a quarter of the members may be Byzantine. Bulyan needs 4f + 3 members, so it
gets the largest f that it accepts.
"""

from __future__ import annotations

import json
import logging
import sys
from importlib import import_module
from typing import Any

import numpy as np
from network_accuracy_attacks import ABSENT, LAST_ROUNDS, Case
from network_accuracy_clients import accuracy

flwr: Any = import_module("flwr")


def strategies(case: Case) -> dict[str, tuple[Any, dict[str, Any]]]:
    """Return Flower's strategy classes by name, each with its options."""
    known, n = flwr.server.strategy, case.members
    robust = {
        "Krum": (known.Krum, {"num_malicious_clients": n // 4}),
        "Multi-Krum": (known.Krum, {"num_malicious_clients": n // 4, "num_clients_to_keep": n - n // 4}),
        "FedMedian": (known.FedMedian, {}),
        "FedTrimmedAvg": (known.FedTrimmedAvg, {"beta": 0.25}),
        "Bulyan": (known.Bulyan, {"num_malicious_clients": (n - 3) // 4, "to_keep": 0}),
    }
    return {"FedAvg": (known.FedAvg, {})} | ({} if case.attack == ABSENT else robust)


class Local:
    """A `ClientProxy` for a client in this process."""

    def __init__(self, cid: str, client: Any) -> None:
        self.cid, self._client = cid, client.to_client()

    def get_parameters(self, ins: Any, **_: Any) -> Any:
        """Ask the client."""
        return self._client.get_parameters(ins)

    def fit(self, ins: Any, **_: Any) -> Any:
        """Ask the client."""
        return self._client.fit(ins)


class Everybody:
    """A `ClientManager` that samples all clients in their order, so that a run can be repeated."""

    def __init__(self, clients: list[Any]) -> None:
        self._proxies = [Local(str(at), client) for at, client in enumerate(clients)]

    def num_available(self) -> int:
        """Return the number of clients."""
        return len(self._proxies)

    def sample(self, num_clients: int, **_: Any) -> list[Local]:
        """Return the first so many."""
        return self._proxies[:num_clients]


def measured(case: Case, kind: Any, options: dict[str, Any]) -> float:
    """Return the mean test accuracy of the last rounds' models."""
    clients, test = case.clients()
    found: list[float] = []

    def evaluate(number: int, parameters: list[Any], _: Any) -> None:
        if number > case.rounds - LAST_ROUNDS:
            found.append(accuracy(parameters, test))

    strategy = kind(
        fraction_evaluate=0.0, evaluate_fn=evaluate, on_fit_config_fn=lambda r: {"server_round": r}, **options
    )
    server = flwr.server.Server(client_manager=Everybody(clients), strategy=strategy)
    server.set_max_workers(1)
    server.fit(case.rounds, timeout=None)
    return float(np.mean(found))


def main() -> None:
    """Answer every line of the input."""
    logging.getLogger("flwr").setLevel(logging.ERROR)
    for line in sys.stdin:
        case = Case(**json.loads(line))
        found = {name: measured(case, *how) for name, how in strategies(case).items()}
        sys.stdout.write(json.dumps(found) + "\n")
        sys.stdout.flush()


if __name__ == "__main__":
    main()
