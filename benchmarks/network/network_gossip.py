"""Measures gossip between certified rounds against certifying every step, through `lf.simulate_network`.

    python benchmarks/network/network_gossip.py [--generated] [--seeds 0 1 2]

Sixteen members run the same number of local steps in every row. "local steps" spends them without gossip
between as few rounds, which shows what the gossip itself is worth. In the last column a quarter of the
members send the opposite of their difference, ten times as long, to neighbours and to the ledger. A figure is
the test accuracy in percent over the last tenth of the rounds, with its standard deviation over seeds. Every
certified round takes three transactions.
"""

from __future__ import annotations

import argparse
import sys
import warnings
from collections.abc import Mapping
from typing import Any, Final

import numpy as np
from network_accuracy_clients import Client, Config, Parameters, accuracy, digits, generated, split

import ledgerfed as lf

MEMBERS, FITS, STEPS, GOSSIP = 16, 100, 8, 4
FEW: Final = FITS // (GOSSIP + 1)
WAYS: Final[Mapping[str, tuple[int, int, Mapping[str, Any]]]] = {
    "certify every step": (FITS, STEPS, {}),
    "gossip on a ring": (FEW, STEPS, {"gossip_steps": GOSSIP, "topology": "ring"}),
    "gossip on a random graph": (FEW, STEPS, {"gossip_steps": GOSSIP, "topology": "random"}),
    "local steps": (FEW, STEPS * (GOSSIP + 1), {}),
}
"""Rounds, steps of SGD in a `fit`, and options."""
CASES: Final = {
    "identical": (None, False),
    "Dirichlet 0.5": (0.5, False),
    "Dirichlet 0.1": (0.1, False),
    "Dirichlet 0.5, Byzantine": (0.5, True),
}


class SignFlipper(Client):
    """A Byzantine member, to its neighbours and on the ledger."""

    def fit(self, parameters: Parameters, config: Config) -> tuple[Parameters, int, Config]:
        """Return the parameters less ten times the honest difference."""
        after, examples, _ = super().fit(parameters, config)
        return [old - 10 * (new - old) for old, new in zip(parameters, after, strict=True)], examples, {}


def measured(way: str, case: str, seed: int, of_generated: bool) -> tuple[float, int]:
    """Return the accuracy in percent, and the number of certified rounds."""
    (rounds, steps, options), (alpha, attacked) = WAYS[way], CASES[case]
    parts, test = split(generated(seed) if of_generated else digits(), MEMBERS, alpha, seed)
    hostile = np.random.default_rng(seed).choice(np.arange(1, MEMBERS), attacked * MEMBERS // 4, False)
    clients = [
        (SignFlipper if member in hostile else Client)(rows, seed, member, steps=steps)
        for member, rows in enumerate(parts)
    ]
    found: list[float] = []
    with warnings.catch_warnings():
        warnings.filterwarnings("ignore", ".* was rejected in round")
        lf.simulate_network(
            clients, rounds, on_round=lambda _, now: found.append(accuracy(now, test)), **options
        )
    return 100 * float(np.mean(found[-(rounds // 10) :])), len(found)


def main() -> None:
    """Print the table as Markdown."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--generated", action="store_true", help="use generated data, not the digits")
    parser.add_argument("--seeds", type=int, nargs="+", default=[0, 1, 2])
    asked = parser.parse_args()
    sys.stdout.write(f"| | transactions | {' | '.join(CASES)} |\n|{'---|' * (len(CASES) + 2)}\n")
    for way in WAYS:
        cells, certified = [], 0
        for case in CASES:
            sys.stderr.write(f"{way}, {case}\n")
            runs = np.array([measured(way, case, seed, asked.generated) for seed in asked.seeds])
            cells.append(f"{runs[:, 0].mean():.1f} ± {runs[:, 0].std():.1f}")
            certified = max(certified, int(runs[:, 1].max()))
        sys.stdout.write(f"| {way} | {3 * certified} | {' | '.join(cells)} |\n")
        sys.stdout.flush()


if __name__ == "__main__":
    main()
