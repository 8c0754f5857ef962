from __future__ import annotations

import hashlib
import subprocess
import sys

import numpy as np
import pytest

from ledgerfed.data.datasets.transit import FILE, GAMES, STATIONS, WEATHER, load_transit


def riders(station: str, day: str) -> float:
    panel = next(p for p in load_transit() if p.name == station)
    return float(panel.target[np.searchsorted(panel.times, np.datetime64(day))])


def test_twenty_stations_share_5684_days_without_a_gap() -> None:
    panels = load_transit()
    assert [p.name for p in panels] == sorted(STATIONS)
    assert len(panels) == 20
    for panel in panels:
        assert len(panel) == 5_698 - 14
        assert (str(panel.times[0]), str(panel.times[-1])) == ("2001-01-22T00:00:00", "2016-08-14T00:00:00")
        assert not np.isnan(panel.target).any()
        assert panel.modalities == panels[0].modalities


def test_weather_is_known_after_its_day_and_games_ahead_of_it() -> None:
    weather, games = load_transit()[0].modalities
    assert (weather.name, weather.known_ahead, len(weather.channels)) == ("weather", False, len(WEATHER))
    assert (games.name, games.known_ahead, games.channels) == ("games", True, GAMES)
    assert set(np.unique(games.values)) == {0.0, 1.0}


def test_riders_belong_to_their_own_day() -> None:
    """First three values of the unlagged `ridership` column of the source, and days everybody knows."""
    assert [riders("Clark_Lake", f"2001-01-{day}") for day in (22, 23, 24)] == [15.732, 15.762, 15.872]
    assert riders("Clark_Lake", "2015-12-25") < 0.4 * riders("Clark_Lake", "2015-12-18")
    for station, parade, week_before in (  # of the White Sox and of the Blackhawks, through the Loop
        ("Clark_Lake", "2005-10-28", "2005-10-21"),
        ("Monroe", "2015-06-18", "2015-06-11"),
    ):
        assert riders(station, parade) > 1.4 * riders(station, week_before)


def test_weekends_are_quieter_than_weekdays_at_every_station() -> None:
    for panel in load_transit():
        weekday = (panel.times.astype("datetime64[D]").astype(int) + 3) % 7
        assert panel.target[weekday == 6].mean() < panel.target[weekday == 2].mean()


def test_the_shipped_file_is_the_one_that_was_derived() -> None:
    pinned = "51a7d45302e0c387d44694d948236cc0103128a73438ec8d87c2654d8c7aa408"
    assert hashlib.sha256(FILE.read_bytes()).hexdigest() == pinned


@pytest.mark.slow
@pytest.mark.integration
def test_loading_needs_no_pandas() -> None:
    script = (
        "import sys, ledgerfed.data.datasets.transit as t; t.load_transit(); print('pandas' in sys.modules)"
    )
    assert subprocess.check_output([sys.executable, "-c", script], text=True) == "False\n"
