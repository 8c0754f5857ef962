"""A member's table becomes what its node trains on, as it stands at each reading."""

from __future__ import annotations

from functools import partial
from pathlib import Path

import numpy as np
import pytest
from support.forecast.written_tables import BASIS, DAYS, written

from ledgerfed.data.tables.source import Source
from ledgerfed.errors import InvalidValueError
from ledgerfed.tasks.forecast.model.training.reading import read_table


def write(path: Path, days: int, sites: dict[str, int]) -> None:
    """Write a table of sites that report every so many days."""
    noise = np.random.default_rng(3)
    rows = [
        f"{site},{day},{noise.normal(50, 9) if place % every == 0 else ''}"
        for site, every in sites.items()
        for place, day in enumerate(DAYS[:days])
    ]
    written(path, ["site,day,riders", *rows])


def test_rows_that_were_appended_are_there_at_the_next_reading(tmp_path: Path) -> None:
    path = tmp_path / "sites.csv"
    rows = partial(read_table, Source(str(path)), BASIS)
    for days in (30, 33):
        write(path, days, {"east": 1, "west": 1})
        newest = [prepared.train.times[prepared.train.rows][-1] for prepared in rows().series]
        assert newest == [np.datetime64(DAYS[days - 1])] * 2


def test_a_series_without_a_complete_row_is_left_out_and_named_unless_it_is_the_only_one(
    tmp_path: Path,
) -> None:
    path = tmp_path / "sites.csv"
    rows = partial(read_table, Source(str(path)), BASIS)
    write(path, 40, {"east": 1, "weekly": 3, "west": 1})
    reading = rows()
    assert [prepared.name for prepared in reading.series] == ["east", "west"]
    (told,) = reading.left_out
    assert told.startswith("'weekly' is left out: no complete row")
    write(path, 40, {"weekly": 3})
    with pytest.raises(InvalidValueError, match="no complete row"):
        rows()


def test_a_series_that_is_too_short_does_not_train_and_the_member_goes_on_all_the_same(
    tmp_path: Path,
) -> None:
    path = tmp_path / "sites.csv"
    rows = partial(read_table, Source(str(path)), BASIS)
    write(path, 13, {"east": 1})
    reading = rows()
    assert reading.series == ()
    (told,) = reading.left_out
    assert told == "'sites' has 13 of the 14 values that training takes; it is forecast all the same"
