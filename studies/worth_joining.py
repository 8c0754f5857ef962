"""What is joining worth, beside the best models that a member can have alone?

    python -m studies.worth_joining                      # stations of Chicago's railway, 2011 to 2016
    python -m studies.worth_joining births.csv load.csv  # and other tables: times, then a column a series

It needs the extra `compare`. Six series are members. At five places of their history they know so many rows,
and forecast four times: 7 days or 24 hours ahead, refitted each time. `ledgerfed compare` does the same with
the newest rows of a table. Errors are over those of the best own model (geometric mean over members);
`no worse` is the share of members whose error is at most 1 % larger. `to alone` is the error over that of
ledgerfed without partners, with its 95 % confidence interval over the places. The last lines are about a
series that comes with few days to others with long histories.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Final

import numpy as np
import pandas as pd

from ledgerfed.datasets.transit import load_transit
from ledgerfed.exchange.features import shared_columns
from ledgerfed.measures.gain import gain_over_trials
from ledgerfed.series import Panel
from ledgerfed.series.frequency import DAY
from ledgerfed.simulation.comparison import (
    ALONE,
    NAIVE,
    OWN,
    POOLED,
    PRETRAINED,
    TOGETHER,
    Worth,
    against_rivals,
    average,
)
from ledgerfed.simulation.rounds import play
from ledgerfed.training.local import until

MEMBERS: Final = 6
WINDOWS: Final = 4
PLACES: Final = (0.55, 0.65, 0.75, 0.85, 0.95)
"""Where in the history of the series the forecasts end; places with too few rows before them are left out."""
WAYS: Final = (ALONE, POOLED, NAIVE, PRETRAINED)
"""What stands beside `together`; the last where the machine has the pretrained model."""
NEW: Final = {DAY: (21, 35, 56), 3600: (4 * 24, 7 * 24)}
"""How many rows a series has that comes new to others with long histories, by the step between two."""
KNOWN: Final = {DAY: (60, 365), 3600: (14 * 24, 60 * 24)}
"""How many rows a member knows, short and long, by the step between two."""


def tables(files: Sequence[str]) -> Iterator[tuple[str, list[Panel]]]:
    """Yield the series of the railway, and those of each file by its name."""
    yield "railway stations", [replace(panel, modalities=()) for panel in load_transit()[1::2]]
    for file in files:
        rows = pd.read_csv(file, index_col=0, parse_dates=True)
        times = rows.index.to_numpy().astype("datetime64[s]")
        step = int((times[1] - times[0]).astype(np.int64))
        yield Path(file).stem, [Panel(n, step, times, rows[n].to_numpy(float), "y", "") for n in rows]


def ends(panels: Sequence[Panel], known: int) -> list[int]:
    """Return the rows at which forecasts end, each with enough rows before it."""
    needed = known + WINDOWS * (horizon(panels[0]) + 1)
    return [stop for place in PLACES if (stop := int(place * len(panels[0]))) >= needed]


def horizon(panel: Panel) -> int:
    """Return how many rows to forecast: a week of days, or a day of hours."""
    return 7 if panel.period == DAY else 24


def worth(
    members: Sequence[Panel], stop: int, known: int, newcomer: tuple[Panel, int] | None = None
) -> tuple[Worth, ...]:
    """Return what joining was worth to members that knew so many rows; their forecasts end at `stop`.

    Or to a newcomer alone, given with the rows that it knows: the members have trained without it.
    """
    step, h = members[0].period, horizon(members[0])
    cutoffs = [(h + 1) * window - 1 for window in range(WINDOWS, 0, -1)]
    seen = [panel.head(stop).newest(known + cutoffs[0]) for panel in members]
    first = [until(panel.head(known), h) for panel in seen]
    basis = shared_columns(members[0].target_name, members[0].unit, step, known)
    model = play(first, basis, h, {}, 2, lambda _: None, steps=h).model
    if newcomer is not None:
        seen = [newcomer[0].head(stop).newest(newcomer[1] + cutoffs[0])]
    return against_rivals(seen, basis, model, cutoffs, h, lambda _: None)


def newcomers(panels: Sequence[Panel], known: int) -> list[tuple[Worth, ...]]:
    """Return by place what joining was worth to each series, had it come with so many rows to the others."""
    long = KNOWN[panels[0].period][1]
    others = {new: [panel for panel in panels if panel is not new] for new in panels}
    return [
        tuple(found for new in panels for found in worth(others[new], stop, long, (new, known)))
        for stop in ends(panels, long)
    ]


def merged(parts: Sequence[tuple[Worth, ...]]) -> list[Worth]:
    """Return for each series its errors at all places together."""
    found = []
    for same in zip(*parts, strict=True):
        errors = {way: float(np.sqrt(np.mean([w.errors[way] ** 2 for w in same]))) for way in same[0].errors}
        found.append(Worth(same[0].series, same[0].own, errors))
    return found


def main() -> None:
    """Print a line for each table and length of history."""
    print_line("", "known", TOGETHER, "no worse", "worst", "to alone", "from", "to", *WAYS)
    read = list(tables(sys.argv[1:]))
    for length in range(2):  # short histories, then long ones
        for name, panels in read:
            members, known = (
                panels[:: max(1, len(panels) // MEMBERS)][:MEMBERS],
                KNOWN[panels[0].period][length],
            )
            parts = [worth(members, stop, known) for stop in ends(members, known)]
            print_found(name, known * panels[0].period // DAY, parts)
    for name, panels in read:
        members, step = panels[:: max(1, len(panels) // MEMBERS)][:MEMBERS], panels[0].period
        for known in NEW[step]:
            print_found(f"new: {name}", known * step // DAY, newcomers(members, known))


def print_found(name: str, days: int, parts: Sequence[tuple[Worth, ...]]) -> None:
    """Print the line of a case in which so many days were known.

    For a newcomer, the model on everybody's rows has its own rows only.
    """
    found = merged(parts)
    gain = gain_over_trials(np.log([average(part, to=ALONE) for part in parts]))
    ratios = np.array([one.ratio() for one in found])
    print_line(
        name,
        f"{days} days",
        f"{average(found):.3f}",
        f"{np.mean(ratios <= 1.01):.0%}",
        f"{ratios.max():.2f}",
        f"{gain.ratio:.3f}",
        *(f"{end:.3f}" for end in gain.ratios() or (np.nan, np.nan)),
        *(f"{average(found, way, OWN):.3f}" for way in WAYS if way in found[0].errors),
    )


def print_line(name: str, *cells: str) -> None:
    """Print a line of the table."""
    sys.stdout.write(f"{name:22}" + "".join(f"{cell:>10}" for cell in cells) + "\n")
    sys.stdout.flush()


if __name__ == "__main__":
    main()
