"""How steeply regret should weigh, on years before those of `ledgerfed evaluate --attacks` (ADR 21).

    python -m studies.attack_study.regret_study [--years 1 3]

For every scale: what it costs without attack, against no regret at all, and the worst growth of the global
model's test error under attacks that stay inside the distances, by a third of the members. The data are the
shipped railway stations.
"""

from __future__ import annotations

import argparse
import sys
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Final

from ledgerfed.evaluation.attacks.accuracy import growth, one_step_mse
from ledgerfed.evaluation.attacks.catalogue import ROUNDS, find_attack
from ledgerfed.evaluation.attacks.runs import Run, honest_run, run
from ledgerfed.evaluation.attacks.scenarios import YEAR, Members, find_scenarios, members_of, stations
from ledgerfed.exchange import model_to_theta
from ledgerfed.protocol.score import ONE

SCALES: Final = (1 / 24, 1 / 16, 1 / 12, 1 / 8, 1 / 4, 64.0)
"""The last one is none: no honest node and no quiet attack comes near it."""
ATTACKS: Final = (
    ("ALIE", -1.0),
    ("ALIE, noise of one's own", -1.0),
    ("ALIE, noise of one's own", 0.5),
    ("ALIE, noise of one's own", 1.0),
    ("along the spread, noise of one's own", -2.0),
    ("along the spread, noise of one's own", 1.0),
    ("mimic", 1.0),
    ("scaling", 0.5),
    ("target shift", 0.25),
)


@dataclass(frozen=True, slots=True)
class Row:
    """One scale in one year: `cost` and `growth` are ratios of test MSE, geometric means over nodes."""

    year: int
    scale: float
    cost: float
    refused: int
    growth: float
    attack: str


def scaled(members: Members, scale: float) -> Members:
    """Return the federation with another scale of regret."""
    gates = replace(members.config.gates, regret_scale=round(scale * ONE))
    return replace(members, config=replace(members.config, gates=gates))


def study(year: int, seed: int = 0) -> Iterator[Row]:
    """Yield a row for every scale, of transit federations whose test ends `year` years early."""
    members = members_of(replace(find_scenarios("transit")[0], panels=partial(stations, year * YEAR)))
    everybody, at = tuple(range(len(members))), members.setting(seed)

    def ratio(indices: tuple[int, ...], *runs: Run) -> float:
        return growth(*(one_step_mse(members, indices, model_to_theta(found.model)) for found in runs))

    free = honest_run(scaled(members, SCALES[-1]), ROUNDS)
    for scale in SCALES:
        under = scaled(members, scale)
        calm, found = honest_run(under, ROUNDS), []
        for name, strength in ATTACKS:
            attacked = run(under, ROUNDS, find_attack(name).play(strength, at).players(at.ring))
            found.append((ratio(at.honest, attacked, calm), f"{name} {strength:g}"))
        refused = sum(not verdict.admitted for verdict in calm.verdicts(everybody))
        yield Row(year, scale, ratio(everybody, calm, free), refused, *max(found))


def main(arguments: Sequence[str] | None = None) -> int:
    """Print the table; return the exit code."""
    parser = argparse.ArgumentParser(prog="python -m studies.attack_study.regret_study")
    parser.add_argument("--years", type=int, nargs="+", default=[1, 3])
    out = sys.stdout
    out.write("| years before | scale | without attack | honest refused | worst growth | under |\n")
    out.write("|---|---|---|---|---|---|\n")
    for year in parser.parse_args(arguments).years:
        for row in study(year):
            scale = "none" if row.scale == SCALES[-1] else f"{row.scale:.3f}"
            cells = f"{scale} | {row.cost:.3f} | {row.refused} | {row.growth:.3f} | {row.attack}"
            out.write(f"| {row.year} | {cells} |\n")
            out.flush()
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
