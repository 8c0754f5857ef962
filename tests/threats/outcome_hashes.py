"""What a round comes to, and a matrix product large enough for threads.

`python tests/threats/outcome_hashes.py ORDER` (forward, reverse or shuffled) prints a JSON object of hashes.
A program, so that each run has the number of BLAS threads and the seed of Python's hashes that it is given.
"""

from __future__ import annotations

import json
import random
import sys
from dataclasses import replace

import numpy as np
from consensus.conftest import make_scene

from ledgerfed.consensus import PastUpdate, decide
from ledgerfed.consensus.aggregation.integers import factor
from ledgerfed.protocol.hashing import keccak


def ordered(rows: list, order: str) -> list:
    """The rows in another order."""
    if order == "shuffled":
        random.Random(7).shuffle(rows)
    return rows[::-1] if order == "reverse" else rows


def main(order: str) -> None:
    scene = make_scene(nodes=12, committee=7, depth=4)
    liar = scene.update(5)
    scene = scene.send(5, replace(liar, z=tuple(-v // 2 for v in liar.z)))
    past = [PastUpdate(number, index, scene.update(index)) for number in (3, 4) for index in range(12)]
    given = scene.given()
    payloads = dict(ordered([*given.payloads.items()], order))
    history = tuple(ordered(past, order))
    outcome = decide(replace(given, payloads=payloads, history=history))
    found = {"outcome": outcome.manifest().hash().hex()}
    rows = np.random.default_rng(3).integers(1 - (1 << 17), 1 << 17, size=(200, 3000), dtype=np.int64)
    places = ordered([*range(200)], order)
    products = np.empty((200, 200), dtype=np.int64)
    products[np.ix_(places, places)] = factor(rows[places]).products(rows[places])
    found["product"] = keccak(products.tobytes()).hex()
    json.dump(found, sys.stdout)


if __name__ == "__main__":
    main(sys.argv[1])
