"""How much one slow member delays the rounds of a network federation, and what its updates count.

    python benchmarks/network/network_slow.py [--members 4 --rounds 12 --fit 4 --evaluate 0.4 --slower 5]

Two federations of real processes run one after the other, with default settings. Their clients sleep. In the
second, the last member becomes slower in round 2, in training and in scoring, so the time to find that out is
included. It is a validator, and takes its turns as the relayer. Times run from the first certified round to
the last, as the founder sees them.
"""

from __future__ import annotations

import argparse
import tempfile
import time
from collections.abc import Sequence
from pathlib import Path

from network_processes import certifications, recorded, running_nodes
from rich.console import Console

from ledgerfed.protocol.manifest import Manifest

MOST_DELAY = 0.2
CONSOLE = Console(soft_wrap=True, highlight=False)


def play(asked: argparse.Namespace, slower: float) -> tuple[float, int, Sequence[Manifest]]:
    """Return the seconds a round, the last member's index, and the manifests of the timed rounds."""
    usual = {"fit": asked.fit, "evaluate": asked.evaluate}
    options = [*[usual] * (asked.members - 1), {**usual, "slower": slower}]
    times = []
    with (
        tempfile.TemporaryDirectory() as scratch,
        CONSOLE.status("founding") as status,
        running_nodes(Path(scratch), options) as nodes,
    ):
        for place, count in certifications(nodes, asked.rounds + 1):
            if place == 0:
                times.append(time.monotonic())
                status.update(f"{count} of {asked.rounds + 1} rounds")
        last = next(line["node"] for line in nodes[-1].said if line["event"] == "started")
        manifests = recorded(Path(scratch, "0"), asked.rounds + 1)[1:]
    return (times[-1] - times[0]) / asked.rounds, last, manifests


def fresh(manifests: Sequence[Manifest], without: int | None = None) -> str:
    """Return how many of the members' updates were admitted in the round that they were trained for."""
    verdicts = [v for manifest in manifests for v in manifest.verdicts if v.index != without]
    return f"{sum(v.admitted and not dict(v.measures)['staleness'] for v in verdicts)} of {len(verdicts)}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--members", type=int, default=4)
    parser.add_argument("--rounds", type=int, default=12)
    parser.add_argument("--fit", type=float, default=4.0, help="seconds of a training")
    parser.add_argument("--evaluate", type=float, default=0.4, help="seconds of an evaluation")
    parser.add_argument("--slower", type=float, default=5.0)
    asked = parser.parse_args()
    equal, _, manifests = play(asked, 1.0)
    CONSOLE.print(f"all alike: {equal:.2f} s a round; updates in their own round: {fresh(manifests)}")
    unequal, slow, manifests = play(asked, asked.slower)
    CONSOLE.print(
        f"one slow: {unequal:.2f} s a round; the others' in their own round: {fresh(manifests, slow)}"
    )
    CONSOLE.print(f"delay: {unequal / equal - 1:+.1%} (target: at most {MOST_DELAY:.0%})")
    for manifest in manifests:
        if (verdict := manifest.verdicts[slow]).admitted:
            others = max(v.weight for v in manifest.verdicts if v.index != slow)
            CONSOLE.print(
                f"round {manifest.round}: the slow member's update is {dict(verdict.measures)['staleness']} "
                f"models old, and has {verdict.weight / others:.2f} of the largest other weight"
            )


if __name__ == "__main__":
    main()
