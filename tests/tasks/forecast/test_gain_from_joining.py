"""A node's stored forecasts show a gain from joining only when enough of them have met their truth."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
from support.forecast.daily_series import daily

from ledgerfed.data.tables.dataframe import read_series
from ledgerfed.data.tables.grid.series_rows import SeriesRows
from ledgerfed.data.tables.member import MemberRows
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.tasks.forecast.model.accuracy import gain_from_joining, keep
from ledgerfed.tasks.forecast.model.result import Forecast


def certified(number, model=b"\x05" * 32):
    """Return the manifest of a round that certified some model."""
    return Manifest(Federation(1, b"\x01" * 20), number, *[b"\x02" * 32] * 2, (), model, (), b"\x03" * 32)


def in_table(*panels):
    """Return panels as rows that were read from a table."""
    return MemberRows(panels, (), table={p.name: SeriesRows(p.name, p.times, p.target, {}) for p in panels})


def kept_at(directory, rows, alone):
    """Keep a week's forecasts from each row; the errors without partners are `alone` times as large."""
    panel, rng = read_series(daily(200, ("north",)), 0).panels[0], np.random.default_rng(0)
    for number, row in enumerate(rows, start=1):
        true, missed = panel.target[row : row + 7], rng.normal(size=(2, 7))
        found = Forecast(
            panel.name, panel.times[row - 1], panel.times[row : row + 7], true, true, true, {}, 7
        )
        bands = dict.fromkeys((80.0, 95.0), (true, true))
        made = replace(found, mean=true + missed[0], alone=true + alone * missed[1], bands=bands)
        keep(directory, certified(number), [made])
    return gain_from_joining(directory, in_table(panel))


def test_one_week_of_smaller_errors_shows_no_gain(tmp_path):
    (said,) = kept_at(tmp_path, [100], alone=5).in_words()
    assert said.startswith(
        "no difference between the federated and the local model is shown (too little was tested"
    )


def test_eight_weeks_of_smaller_errors_show_a_gain(tmp_path):
    found = kept_at(tmp_path, range(100, 156, 7), alone=2)
    assert found.of_all.ratios()[0] < 0.5 < found.of_all.ratios()[1] < 1
    assert "% smaller with the federated model" in found.in_words()[0]
