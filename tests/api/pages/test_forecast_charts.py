"""The dashboard shows a series on its own calendar and clock."""

import numpy as np
import pandas as pd
import pytest
from ledgerfed_api.pages.forecasts import shown_series

from ledgerfed.data.series import Panel
from ledgerfed.data.series.frequency import DAY, HOUR, Frequency, Rule
from ledgerfed.data.series.zones import Zone


def shown(frequency, first, zone=None, h=2):
    times = frequency.grid(np.array([first], "datetime64[s]"), np.arange(12))
    panel = Panel("a", frequency.period, times, np.arange(12.0), "y", "", rule=frequency.rule, zone=zone)
    numbers = {"ledgerfed": 12.0, "alone": 11.0, "ledgerfed-lo-80": 10.0, "ledgerfed-hi-80": 14.0}
    stored = pd.DataFrame({"ds": panel.instants(panel.grid(12 + np.arange(h))), **numbers})
    return shown_series("a", stored, panel, frequency)


@pytest.mark.parametrize(
    ("series", "dates"),
    [
        ((Frequency(DAY), "2025-01-01"), ["2025-01-01", "2025-01-13", "2025-01-14"]),
        ((Frequency(1, Rule.MONTHS), "2024-01-01"), ["2024-01", "2025-01", "2025-02"]),
        ((Frequency(1, Rule.MONTHS), "2024-01-31"), ["2024-01-31", "2025-01-31", "2025-02-28"]),
        ((Frequency(12, Rule.MONTHS), "2013-01-01"), ["2013", "2025", "2026"]),
        ((Frequency(1, Rule.STEPS), 72), ["row 72", "row 84", "row 85"]),
        (
            (Frequency(HOUR), "2025-03-29T23", Zone("Europe/Berlin")),
            ["2025-03-29 23:00", "2025-03-30 11:00", "2025-03-30 12:00"],
        ),
    ],
)
def test_rows_and_chart_are_dated_as_the_series_is(series, dates):
    item = shown(*series)
    assert item["rows"] == [(date, 12.0, 10.0, 14.0) for date in dates[1:]]
    assert f'"start">{dates[0]}</text>' in item["chart"]
    assert f'"end">{dates[-1]}</text>' in item["chart"]
    assert item["chart"].split('class="past" points="')[1].split('"')[0].count(",") == 12


def test_one_row_ahead_has_its_band():
    assert '<polyline class="bar"' in shown(Frequency(DAY), "2025-01-01", h=1)["chart"]
