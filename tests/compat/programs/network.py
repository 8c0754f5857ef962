"""Sends messages through a network that loses, repeats and delays them."""

from ledgerfed.network import InProcessTransport, deliver

from .common import refusal

DELAYS = {b"late": (2,), b"lost": (), b"twice": (0, 1)}


def run(folder):
    network = InProcessTransport(fault=lambda message, peer: DELAYS.get(message.data, deliver(message, peer)))
    for peer in (0, 1):
        network.subscribe("news", peer)
    network.serve(1, "echo", lambda sender, data: data)
    for data in (*DELAYS, b"plain"):
        network.publish("news", 0, data)
    return {
        "looks": [[message.data.decode() for message in network.receive("news", 1)] for _ in range(4)],
        "own": network.receive("news", 0),
        "requests": [network.request(1, "echo", b"a", 0), refusal(network.request, 1, "echo", b"lost", 0)],
    }
