"""Are honest members admitted by the default gates, and crude attacks refused?

    python -m experiments.honest_admission [--federations 6] [--seed 100] [--kind NAME ...] [FILE.csv ...]

For each kind of panel (`experiments.honest_panels`), federations of 4 to 8 members play three rounds, as in
`simulate`. In turn, their members choose their families, send exact statistics, or are dealt families whose
updates are distilled. One more federation of eight has a sign flip and a free rider. A CSV file has a column
of times, and one for each member. The gates were developed on seeds below 100.

An update that its author withholds because a gate would refuse it counts as refused. An admitted one is
*light* if it has less than a hundredth of the largest weight of its round.
"""

from __future__ import annotations

import argparse
import sys
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from itertools import cycle, islice, product
from pathlib import Path
from typing import Final

import numpy as np
import pandas as pd

from experiments.honest_panels import KINDS, Draw, from_csv
from ledgerfed.data.series import Panel
from ledgerfed.data.tables.dataframe import read_series
from ledgerfed.tasks.forecast.log_transform import suits_logarithm
from ledgerfed.tasks.forecast.model.selection import AUTO
from ledgerfed.tasks.forecast.model.training.update import UpdateMaker
from ledgerfed.tasks.forecast.simulation.attacks import FreeRider, SignFlip
from ledgerfed.tasks.forecast.simulation.covariates import chosen_basis
from ledgerfed.tasks.forecast.simulation.played import Played
from ledgerfed.tasks.forecast.simulation.rounds import play
from ledgerfed.tasks.forecast.simulation.training_plan import TrainingPlan

ROUNDS: Final = 3
SIZES: Final = (4, 8, 4, 5)
EXACT: Final = ("ar",)
MIXED: Final = (
    "theta",
    "smoothing",
    "ar",
    "seasonal_profile",
    "intermittent",
    "mstl",
    "local_level",
    "arima",
)
FAMILIES: Final = ((AUTO,), EXACT, MIXED)
HEADER: Final = (
    "kind",
    "honest rejected",
    "light",
    "rounds aborted",
    "sign flip rejected",
    "free rider rejected",
)
Tally = Counter[tuple[str, str]]
"""How often an honest member, an attacker or a round had which fate."""


def played(panels: Sequence[Panel], families: Sequence[str], attacks: Mapping[str, UpdateMaker]) -> Played:
    """Return the rounds of members with these series; the `families` are dealt to them in turn."""
    rows = [pd.DataFrame({"unique_id": p.name, "ds": p.times, "y": p.target}) for p in panels]
    table = read_series(pd.concat(rows, ignore_index=True), 1, keep_unusual=True)
    basis = chosen_basis(table, 1, (), logarithm=suits_logarithm(table.panels))
    dealt = {panel.name: family for panel, family in zip(table.panels, cycle(families))}
    hostile = {place: attacks[name] for place, name in enumerate(dealt) if name in attacks}
    return play(table.panels, basis, 1, TrainingPlan(rounds=ROUNDS, families=dealt, attacks=hostile))


def honest_tally(found: Played) -> Tally:
    """Return the verdicts on the members that could train, and how many rounds were certified or aborted."""
    told = Counter({("round", "certified"): len(found.decided), ("round", "aborted"): len(found.given_up)})
    for manifest in found.decided:
        largest = max(verdict.weight for verdict in manifest.verdicts)
        for verdict in manifest.verdicts[: len(found.names)]:
            is_light = verdict.admitted and 100 * verdict.weight < largest
            told["honest", "light" if is_light else verdict.reason.value] += 1
    return told


def attack_tally(panels: Sequence[Panel], seed: int) -> Tally:
    """Return the verdicts on a sign flip and a free rider, which are the first two members."""
    found = played(panels, EXACT, {panels[0].name: SignFlip(), panels[1].name: FreeRider(seed)})
    attackers = {panels[0].name: "sign flip", panels[1].name: "free rider"}
    return Counter(
        (attackers[name], manifest.verdicts[index].reason.value)
        for manifest, (index, name) in product(found.decided, enumerate(found.names))
        if name in attackers
    )


def tally(draw: Draw, federations: int, seed: int) -> Tally:
    """Return what becomes of so many honest federations of a kind, and of one with attackers."""
    told = attack_tally(draw(np.random.default_rng([seed, federations]), max(SIZES)), seed)
    for number, (size, families) in enumerate(islice(zip(cycle(SIZES), cycle(FAMILIES)), federations)):
        dealt = np.roll(families, -number).tolist()
        told += honest_tally(played(draw(np.random.default_rng([seed, number]), size), dealt, {}))
    return told


def row(name: str, told: Tally) -> str:
    """Return a row of the Markdown table."""
    rounds = told["round", "certified"] + told["round", "aborted"]
    cells = (
        _refused(told, "honest", why=True),
        told["honest", "light"],
        f"{told['round', 'aborted']} of {rounds}",
    )
    return _line([name, *cells, _refused(told, "sign flip"), _refused(told, "free rider")])


def _refused(told: Tally, who: str, *, why: bool = False) -> str:
    fates = {fate: count for (whose, fate), count in sorted(told.items()) if whose == who}
    refused = {fate: count for fate, count in fates.items() if fate not in ("admitted", "light")}
    reasons = ", ".join(f"{reason} {count}" for reason, count in refused.items())
    return f"{sum(refused.values())} of {sum(fates.values())}" + f" ({reasons})" * bool(why and reasons)


def _line(cells: Iterable[object]) -> str:
    return f"| {' | '.join(map(str, cells))} |\n"


def main(arguments: Sequence[str] | None = None) -> None:
    """Print the table, a row as soon as it is measured."""
    parser = argparse.ArgumentParser(prog="python -m experiments.honest_admission", description=__doc__)
    parser.add_argument("files", nargs="*", type=Path, metavar="FILE.csv")
    parser.add_argument("--kind", nargs="*", choices=KINDS, default=KINDS, metavar="NAME")
    parser.add_argument("--federations", type=int, default=6)
    parser.add_argument("--seed", type=int, default=100)
    options = parser.parse_args(arguments)
    kinds = {name: KINDS[name] for name in options.kind} | {p.name: from_csv(p) for p in options.files}
    sys.stdout.write(_line(HEADER) + _line(["---"] * len(HEADER)))
    total = Tally()
    for name, draw in kinds.items():
        told = tally(draw, options.federations, options.seed)
        total += told
        sys.stdout.write(row(name, told))
        sys.stdout.flush()
    sys.stdout.write(row("all", total))


if __name__ == "__main__":
    main()
