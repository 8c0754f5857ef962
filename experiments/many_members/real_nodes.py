"""How many bytes does a member of a federation of real nodes receive in a round?

    python -m experiments.many_members.real_nodes 40 [--rounds 2]

The nodes run in one process, on a development chain of their own. Every message is counted with what its
sender has signed beside it, as often as it is said; so is every answer to a question that is put to all, as
between machines. Nobody is hostile.
"""

from __future__ import annotations

import argparse
import sys
from collections.abc import Collection, Iterator
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from experiments.many_members.members import KNOWN, TESTED, found
from ledgerfed.data.regression.features import shared_columns
from ledgerfed.data.series.frequency import DAY
from ledgerfed.ledger.keys import demo_key
from ledgerfed.node.runtime.chain.devnet import own_chain
from ledgerfed.tasks.forecast.model.training.local import own_family, windows
from ledgerfed.tasks.forecast.simulation.nodes import Member, simulated_nodes
from ledgerfed.transport import InProcessTransport

CREDENTIALS, SIGNATURE = 147, 65
"""Bytes beside a message, besides its topic, and beside an answer."""


class Counting(InProcessTransport):
    """Counts what the last member receives."""

    def __init__(self, members: int) -> None:
        super().__init__()
        self.own: Final = members - 1
        self.received = 0

    def publish_to(self, topic: str, sender: int, receivers: Collection[int], data: bytes) -> None:
        """Send to these subscribers of a topic."""
        if sender != self.own and self.own in receivers:
            self.received += CREDENTIALS + len(topic) + len(data)
        super().publish_to(topic, sender, receivers, data)

    def request(self, peer: int, protocol: str, data: bytes, sender: int) -> bytes:
        """Ask one peer and return its answer."""
        answer = super().request(peer, protocol, data, sender)
        if peer == self.own:
            self.received += CREDENTIALS + len(protocol) + len(data)
        if sender == self.own and answer:
            self.received += SIGNATURE + len(answer)
        return answer

    def request_all(self, protocol: str, data: bytes, sender: int) -> Iterator[tuple[int, bytes]]:
        """Ask all others; all answers travel, however few are read."""
        return iter(list(super().request_all(protocol, data, sender)))


def main() -> None:
    """Print what a member received in each round."""
    parser = argparse.ArgumentParser(prog="python -m experiments.many_members.real_nodes")
    parser.add_argument("members", type=int)
    parser.add_argument("--rounds", type=int, default=2)
    given = parser.parse_args()
    basis, every = shared_columns("y", "", DAY, KNOWN), found(given.members)
    family = own_family(basis).name
    members = tuple(Member(panel, family, demo_key(0, i)) for i, panel in enumerate(every.panels))
    network, split = Counting(given.members), partial(windows, basis=basis, ahead=TESTED + 1)
    with TemporaryDirectory() as place, own_chain(Path(place)) as url:
        about = (Path(place), url, every.config, members, basis, split)
        with simulated_nodes(*about, transport=network) as federation:
            for number in range(1, given.rounds + 1):
                before = network.received
                federation.run(number)
                received = (network.received - before) / 1000
                sys.stdout.write(f"round {number} of {given.members} real nodes: {received:,.0f} kB each\n")
                sys.stdout.flush()


if __name__ == "__main__":
    main()
