"""`ledgerfed simulate --total` prints and writes totals in place of the rows. The sales are generated."""

import json

import numpy as np
import pandas as pd
import pytest
from support.harness.node_processes import called


@pytest.fixture
def command(tmp_path):
    """Simulates a firm with two shops, and a firm with a young one; the last day is a Sunday."""
    random = np.random.default_rng(0)
    pd.concat(
        pd.DataFrame(
            {"day": pd.date_range(end="2025-03-09", periods=days), "sales": random.poisson(90, days)}
        ).assign(firm=firm, shop=shop)
        for firm, shop, days in (("old", "n", 70), ("old", "s", 70), ("young", "e", 21))
    ).to_csv(tmp_path / "shops.csv", index=False)
    flags = "--series shop --member-col firm --family ar --jobs 1"
    return ("simulate", str(tmp_path / "shops.csv"), *flags.split())


def test_the_totals_of_members_are_printed_with_their_week_and_written(command, tmp_path):
    printed = called(*command, "--total", "W", "--total", "series", "-o", str(tmp_path / "totals.json")).out
    assert "over 1 week from Monday to Sunday, dated by the last day:" in printed
    assert "no prediction interval for totals of young" in printed
    old, young = json.loads((tmp_path / "totals.json").read_text("utf-8"))
    assert (old["firm"], old["day"]) == ("old", "2025-03-16")
    assert old["ledgerfed-lo-80"] < 14 * 90 < old["ledgerfed-hi-80"]
    assert (young["firm"], young["ledgerfed-lo-80"]) == ("young", None)


def test_a_mistyped_total_is_refused_before_the_table_is_read(command, monkeypatch):
    monkeypatch.setattr("ledgerfed.cli.simulations.forecast.read_files", lambda *_, **__: pytest.fail("read"))
    assert "or the word series, got 'weeks of'" in called(*command, "--total", "weeks of").err
