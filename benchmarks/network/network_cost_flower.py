"""Flower's gRPC server (`start_server`) and its clients for `network_cost.py`, in Flower's own interpreter.

    network_cost_flower.py server ADDRESS MEMBERS
    network_cost_flower.py client ADDRESS SEED VALUES

The server runs FedAvg until it is killed, and prints a line of JSON after each round's aggregation.
"""

from __future__ import annotations

import json
import logging
import socket
import sys
import time
from contextlib import suppress
from importlib import import_module
from typing import Any

from network_plain_client import PlainClient

flwr: Any = import_module("flwr")


def serve(address: str, members: int) -> None:
    """Let all members train and evaluate in each round."""

    def tell(number: int, *_: Any) -> None:
        if number:
            sys.stdout.write(json.dumps({"event": "certified", "round": number}) + "\n")
            sys.stdout.flush()

    strategy = flwr.server.strategy.FedAvg(
        min_fit_clients=members,
        min_evaluate_clients=members,
        min_available_clients=members,
        on_fit_config_fn=lambda number: {"server_round": number},
        on_evaluate_config_fn=lambda number: {"server_round": number},
        evaluate_fn=tell,
    )
    config = flwr.server.ServerConfig(num_rounds=1_000_000)
    flwr.server.start_server(server_address=address, config=config, strategy=strategy)


def take_part(address: str, seed: int, values: int, rows: int = 0) -> None:
    """Run the client of ledgerfed's nodes, once the server listens."""
    host, _, port = address.rpartition(":")
    while True:
        with suppress(ConnectionRefusedError), socket.create_connection((host, int(port))):
            break
        time.sleep(0.2)
    client = type("Client", (PlainClient, flwr.client.NumPyClient), {})(seed, values, rows=rows)
    flwr.client.start_client(server_address=address, client=client.to_client(), insecure=True)


if __name__ == "__main__":
    logging.getLogger("flwr").setLevel(logging.ERROR)
    role, where, *numbers = sys.argv[1:]
    {"server": serve, "client": take_part}[role](where, *map(int, numbers))
