"""Should a member forecast with the shared model alone, or with the average of that and its own?

    python -m studies.average_with_own

Ten stations of Chicago's railway at five places of their history, 28 days forecast 1 to 7 days ahead after
so many days of training. Error against that of the member's own autoregression (geometric mean), and the
share of members that are more than 1 % worse off than with it:

    days   shared model as a prior   the model itself   average with one's own
      75   1.024  42 %               1.041  50 %        1.003  26 %
     110   1.015  54 %               1.023  58 %        0.991  26 %
     200   0.974  16 %               0.987  24 %        0.978  12 %
     420   0.994  22 %               1.013  44 %        0.987  10 %

So members average these two, with exponential smoothing as a third. That way was chosen on these
very figures, among five (the others averaged the model itself with one's own, or all three), so they flatter
it. A run before at the places 1500, 2100, 2700, 3300, 3900 and 4500 gave 0.983, 0.999, 1.007 and
0.993: on these series joining is worth nothing that we could tell from chance.
"""

from __future__ import annotations

import sys
from dataclasses import replace

import numpy as np

from ledgerfed.datasets.transit import load_transit
from ledgerfed.exchange import model_to_theta
from ledgerfed.exchange.features import shared_columns
from ledgerfed.forecasting.forecaster import Forecaster
from ledgerfed.forecasting.multistep import paths
from ledgerfed.series import Panel
from ledgerfed.series.arrays import Floats
from ledgerfed.series.frequency import DAY
from ledgerfed.simulation.rounds import play

TESTED, STEPS = 28, 7
PLACES = (1300, 2000, 2700, 3400, 4100)


def newest(panel: Panel, stop: int, days: int) -> Panel:
    """Return the last `days` before row `stop`, and nothing but the target."""
    return replace(panel.head(stop).newest(days), modalities=())


def errors(member: Forecaster, model: Floats) -> list[float]:
    """Return the member's error by way to forecast, over that of its own model."""
    whole = member.prepared.whole
    shared, itself, own = (paths(whole, theta, STEPS) for theta in (member.shared, model, member.alone))
    made = np.arange(len(whole.y)) - np.arange(1, STEPS + 1)[:, None]
    counts = (made >= member.trained - 1) & ~np.isnan(whole.y - own)
    ways = (shared, itself, (shared + own) / 2, own)
    found = [float(np.sqrt(np.mean((whole.y - way)[counts] ** 2))) for way in ways]
    return [error / found[-1] for error in found[:-1]]


def main() -> None:
    """Print the table."""
    for days in (75, 110, 200, 420):
        ratios = []
        for stop in PLACES:
            panels = [newest(panel, stop, days + TESTED) for panel in load_transit()[:10]]
            basis = shared_columns("riders", "thousand/day", DAY, days)
            played = play(panels, basis, TESTED, {}, 2, lambda _: None)
            ratios += [errors(member, model_to_theta(played.model)) for member in played.members]
        table = np.array(ratios)
        means, harmed = np.exp(np.log(table).mean(axis=0)), (table > 1.01).mean(axis=0)
        cells = (f"{mean:.3f}  {share:3.0%}" for mean, share in zip(means, harmed, strict=True))
        sys.stdout.write(f"{days:8}   {'        '.join(cells)}\n")


if __name__ == "__main__":
    main()
