"""A node prepares its rows again only if they may have changed."""

from __future__ import annotations

import time

from support.forecast.daily_series import daily

from ledgerfed.data.regression.features import shared_columns
from ledgerfed.data.tables.source import Source
from ledgerfed.protocol.canonical import canonical_json
from ledgerfed.tasks.forecast.own_table import FRESH_SECONDS, OwnTable

BASIS = canonical_json(shared_columns("y", "", 86_400, 100).document())


def test_a_file_is_read_again_when_it_is_new_has_changed_or_was_read_long_ago(tmp_path):
    path, now = tmp_path / "north.csv", [time.time()]
    daily(100, ("north",)).to_csv(path, index=False)
    table = OwnTable(tmp_path, Source(str(path)), BASIS, {}, None, lambda: now[0])
    assert table() is not table()
    now[0] = time.time() + 60
    first = table()
    assert table() is first
    now[0] += FRESH_SECONDS + 1
    assert table() is not first
    daily(101, ("north",)).to_csv(path, index=False)
    assert table().series[0].train.rows.sum() > first.series[0].train.rows.sum()
