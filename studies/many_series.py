"""Are honest members refused when some hold one series and others many?

    python -m studies.many_series [--trials 10] [--days 400]

A trial draws stations and a day between 2002 and 2013 from the shipped railway, deals the stations out to
eight members, and runs three rounds of a federation with the default rules. It prints how many updates were
refused, and why: with one station a member, and with 1, 1, 1, 1, 1, 2, 4 and 8 stations.

Of 240 updates in 10 trials, none was refused either way with 400 days of rows. With 100 days, 10 were refused
with one station a member and 9 with up to 8, all of them of members with one station.
"""

from __future__ import annotations

import argparse
import sys
from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from functools import partial

import numpy as np

from ledgerfed.datasets.transit import load_transit
from ledgerfed.errors import RoundAbortedError
from ledgerfed.evaluation.attacks.hostile import AttackContext, play_rounds
from ledgerfed.exchange.features import shared_columns
from ledgerfed.exchange.random_effects import add_up
from ledgerfed.membership.defaults import configuration
from ledgerfed.models import load_family
from ledgerfed.protocol.payload import Update
from ledgerfed.training.local import LocalModel, PreparedSeries, fit_local, prepare, until, windows
from ledgerfed.training.update import make_update

SHARES = {"one each": (1,) * 8, "1 to 8": (1, 1, 1, 1, 1, 2, 4, 8)}
FIRST_BACK, LAST_BACK = 800, 5000
ROUNDS = 3
Fits = Sequence[tuple[PreparedSeries, LocalModel]]


def summed(fits: Fits, context: AttackContext) -> Update:
    """Return what an honest member with these series sends."""
    return add_up([make_update(prepared, local, context.base) for prepared, local in fits])


def trial(shares: Sequence[int], days: int, rng: np.random.Generator) -> Counter[str]:
    """Return how often each verdict fell in one federation."""
    panels = load_transit()
    stop = len(panels[0]) - int(rng.integers(FIRST_BACK, LAST_BACK))
    basis = shared_columns(panels[0].target_name, panels[0].unit, panels[0].period, days)
    family, fits = load_family("ar"), []
    for place in rng.permutation(len(panels))[: sum(shares)]:
        panel = until(replace(panels[place].head(stop).newest(days), modalities=()), 1)
        prepared = prepare(panel, windows(panel, basis, 1), basis)
        fits.append((prepared, fit_local(prepared, family)))
    ends = np.cumsum(shares)
    members = [fits[end - share : end] for end, share in zip(ends, shares, strict=True)]
    series, locals_ = zip(*(own[0] for own in members), strict=True)
    config = configuration("study", basis, len(members))
    makers = {index: partial(summed, own) for index, own in enumerate(members)}
    found: Counter[str] = Counter()
    for outcome in play_rounds(config, series, locals_, makers, ROUNDS):
        if isinstance(outcome, RoundAbortedError):
            found["round aborted"] += 1
        else:
            found.update(f"{v.reason} ({shares[v.index]} series)" for v in outcome.verdicts if not v.admitted)
            found["updates"] += len(outcome.verdicts)
    return found


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--trials", type=int, default=10)
    parser.add_argument("--days", type=int, default=400)
    given = parser.parse_args()
    for name, shares in SHARES.items():
        rng = np.random.default_rng(11)
        found = sum((trial(shares, given.days, rng) for _ in range(given.trials)), Counter())
        sys.stdout.write(f"{name}: {dict(found)}\n")


if __name__ == "__main__":
    main()
