"""Example rows for a simulation that is given no table, from the shipped transit data."""

from __future__ import annotations

import pandas as pd

from ledgerfed.data.datasets.transit import load_transit
from ledgerfed.data.tables.formats.simulation_files import Found
from ledgerfed.data.tables.frame_columns import Columns


def example(stations: int = 8, days: int = 90) -> Found:
    """Return the last days of some stations of the shipped railway, as example data."""
    parts = [
        pd.DataFrame({"station": panel.name, "day": panel.times[-days:], "riders": panel.target[-days:]})
        for panel in load_transit()[:stations]
    ]
    what = (
        f"no file was named: thousand riders a day at {stations} stations of Chicago's railway, {days} days"
    )
    return Found(pd.concat(parts, ignore_index=True), Columns("station", "day", "riders"), (what,))
