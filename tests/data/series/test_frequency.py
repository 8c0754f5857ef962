"""Calendar rules and local clocks, against pandas."""

import numpy as np
import pandas as pd
import pytest

from ledgerfed.data.series.frequency import Frequency
from ledgerfed.data.series.zones import Zone
from ledgerfed.errors import InvalidValueError

ALIASES = {
    "15min": ("15 minutes", 96),
    "D": ("1 day", 7),
    "B": ("1 business day", 5),
    "W-SAT": ("1 week", 1),
    "MS": ("1 month", 12),
    "ME": ("1 month", 12),
    "QE-NOV": ("1 quarter", 4),
    "6MS": ("2 quarters", 2),
    "YE-FEB": ("1 year", 1),
}


def seconds(times):
    return pd.DatetimeIndex(times).to_numpy("datetime64[s]")


@pytest.mark.parametrize("alias", ALIASES)
def test_a_grid_goes_on_as_the_offset_of_pandas_does(alias):
    words, season = ALIASES[alias]
    frequency, times = (
        Frequency.from_words(words),
        seconds(pd.date_range("1965-02-27", periods=60, freq=alias)),
    )
    assert (str(frequency), frequency.season) == (words, season)
    assert frequency.grid(times[20:23], np.arange(-20, 40)).tolist() == times.tolist()
    assert frequency.rows(times[20], times).tolist() == list(range(-20, 40))


def test_the_thirtieth_of_each_month_comes_back_after_february():
    found = Frequency.from_words("month").grid(seconds(["2024-12-30", "2025-01-30"]), [2, 3])
    assert found.tolist() == seconds(["2025-02-28", "2025-03-30"]).tolist()


@pytest.mark.parametrize("name", ["Europe/Berlin", "America/Santiago", "Australia/Lord_Howe"])
def test_a_clock_shows_every_instant_once_and_skips_what_pandas_does(name):
    local = pd.date_range("2025-01-01", "2026-01-01", freq="30min", tz=name)
    instants, shown = seconds(local.tz_convert(None)), seconds(local.tz_localize(None))
    walls = seconds(pd.date_range("2025-01-01", "2026-01-01", freq="30min"))
    for zone in (Zone.named(name), Zone.seen(instants, (shown - instants).astype(np.int64))):
        assert zone.walls(instants).tolist() == shown.tolist()
        assert zone.occurrences(walls).tolist() == instants.tolist()
        assert walls[zone.skips(walls)].tolist() == np.setdiff1d(walls, shown).tolist() != []


def test_an_unknown_zone_is_refused_with_an_example():
    with pytest.raises(InvalidValueError, match="no time zone 'Berlin'; name one such as Europe/Berlin"):
        Zone.named("Berlin")
