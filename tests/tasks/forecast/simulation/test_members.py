"""Series are grouped into members, each of which sends one update for all of them."""

from dataclasses import replace

import holidays
import numpy as np
import pandas as pd
import polars as pl
import pytest
from support.forecast.daily_series import daily

import ledgerfed as lf
from ledgerfed.data.regression import model_to_precision
from ledgerfed.data.regression.features import shared_columns
from ledgerfed.data.series.frequency import DAY
from ledgerfed.data.tables.dataframe import read_series
from ledgerfed.errors import InvalidValueError, NotFoundError
from ledgerfed.tasks.forecast.model import named_fit, selection
from ledgerfed.tasks.forecast.simulation.rounds import play
from ledgerfed.tasks.forecast.simulation.training_plan import TrainingPlan

FIRMS = ("alm", "birch", "cedar", "dale", "elm")


def shops(days=70, firms=FIRMS):
    """Return two series of each firm; all firms call one of them `main`."""
    parts = [daily(days, ("main", f"shop {n}"), seed=n).assign(firm=firm) for n, firm in enumerate(firms)]
    return pd.concat(parts, ignore_index=True)


@pytest.fixture(scope="module")
def attacked():
    return lf.simulate(shops(), 3, {"dale": "sign flip"}, member_col="firm", privacy="open")


def test_one_name_in_several_members_is_a_series_in_each_and_that_is_said(attacked):
    found = attacked.forecast()
    assert list(found.columns) == ["firm", "unique_id", "ds", "ledgerfed"]
    assert found.groupby(["firm", "unique_id"]).size().tolist() == [3] * 10
    assert found[found.unique_id == "main"].ledgerfed.nunique() == 15
    assert "10 series in 5 members, by 'firm'" in attacked.notes
    assert any(note.startswith("'main' has rows in the members alm, birch") for note in attacked.notes)


@pytest.mark.slow
def test_attacks_refusals_and_gains_are_those_of_members(attacked):
    assert attacked.members == FIRMS
    assert set(attacked.refused["firm"]) == {"dale"}
    members, series = attacked.compare().set_index("firm"), attacked.compare(per_series=True)
    assert tuple(members.index) == FIRMS
    assert members.alone["elm"] == pytest.approx((series[series.firm == "elm"].alone ** 2).mean() ** 0.5)
    assert "as the geometric mean of 5 members" in attacked.summary()[0]
    assert attacked.summary()[-1].startswith("dale was rejected in round")


def test_newer_rows_of_one_member_give_forecasts_of_its_series(attacked):
    newer = shops(72).query("firm == 'elm'").groupby("unique_id").tail(2)
    found = attacked.forecast(df=newer)
    assert set(zip(found.firm, found.unique_id, strict=True)) == {("elm", "main"), ("elm", "shop 4")}
    assert found.ds.min() == newer.ds.max() + pd.Timedelta(days=1)


def members_of(panels, members):
    return {panel.name: member for panel, member in zip(panels, members, strict=True)}


@pytest.mark.slow
def test_a_member_sends_the_rows_of_all_its_series():
    panels = read_series(daily(70), 1).panels[:4]
    basis = shared_columns("y", "", DAY, 69)
    training = TrainingPlan(rounds=1, member_of=members_of(panels, "abcd"))
    paired, halved = (play(some, basis, 1, training) for some in (2 * panels, panels))
    assert paired.names == ("a", "b", "c", "d")
    assert paired.model.contributors == halved.model.contributors == 4
    sent = [
        np.trace(model_to_precision(played.model)) / sum(v.weight for v in played.decided[0].verdicts)
        for played in (paired, halved)
    ]
    assert sent[0] / sent[1] == pytest.approx(2, rel=0.05)


@pytest.mark.slow
def test_numbers_as_members_stay_numbers():
    table = pl.from_pandas(daily(40)).with_columns(firm=pl.col("unique_id").rank("dense").cast(pl.Int64) % 4)
    fed = lf.simulate(table, 2, {3: "free rider"}, member_col="firm", privacy="open")
    assert fed.forecast()["firm"].dtype == fed.refused["firm"].dtype == pl.Int64
    assert set(fed.refused["firm"]) == {3}


@pytest.mark.slow
def test_series_are_dealt_into_members_on_request():
    fed = lf.simulate(daily(40), 2, n_members=4, privacy="open")
    assert fed.trained_together
    assert fed.member_of["east"] == fed.member_of["mid"] == "member 1"
    assert list(fed.forecast().columns) == ["unique_id", "ds", "ledgerfed"]


def test_with_one_member_each_series_is_forecast_alone():
    fed = lf.simulate(shops(40, FIRMS[:1]), 2, member_col="firm", privacy="open")
    assert not fed.trained_together
    assert any("the table has 1 (alm)" in note for note in fed.notes)


@pytest.mark.slow
def test_each_member_has_the_holidays_of_its_country():
    days = pd.date_range("2023-01-01", "2025-07-03")
    table = daily(len(days), ("a", "b")).assign(ds=[*days, *days], firm=lambda df: df.unique_id.str.upper())
    for firm, country in (("A", "US"), ("B", "DE")):
        free = pd.to_datetime([*holidays.country_holidays(country, years=range(2023, 2026))])
        table.loc[(table.firm == firm) & table.ds.isin(free), "y"] -= 60
    found = lf.simulate(
        table, 1, member_col="firm", country={"A": "US", "B": "DE"}, privacy="open"
    ).forecast()
    assert found.ledgerfed.tolist() == pytest.approx([116 - 60, 216], abs=25)  # Friday, the 4th of July


@pytest.mark.parametrize(
    ("change", "options", "error", "said"),
    [
        ({}, {"member_col": "owner"}, InvalidValueError, "no column 'owner'.*member_col"),
        ({"firm": lambda df: df.firm.mask(df.index == 4)}, {}, InvalidValueError, "row 5 has no member in"),
        ({"firm": lambda df: df.firm.replace("elm", " ")}, {}, InvalidValueError, "nor have 39 more"),
        ({}, {"n_members": 4}, InvalidValueError, "not both"),
        ({}, {"byzantine": {"main": "sign flip"}}, NotFoundError, "no member 'main'.*alm, birch"),
        ({}, {"country": {"oak": "DE"}}, NotFoundError, "country names 'oak'"),
        ({}, {"country": {"alm": "DE"}}, NotFoundError, "no country for birch, cedar"),
    ],
)
def test_a_mistake_about_members_is_one_line(change, options, error, said):
    with pytest.raises(error, match=said):
        lf.simulate(shops(20).assign(**change), 2, **{"member_col": "firm", **options})


@pytest.mark.slow
def test_members_of_several_series_certify_the_same_model_on_a_chain(tmp_path):
    table = shops(firms=FIRMS[:4])
    on_chain = lf.simulate(
        table, 3, member_col="firm", rounds=1, workspace=tmp_path / "chain", privacy="open"
    )
    assert on_chain.model == lf.simulate(table, 3, member_col="firm", rounds=1, privacy="open").model
    assert on_chain.refused.empty


def test_a_member_with_many_series_selects_for_its_update_only_within_a_budget(monkeypatch):
    monkeypatch.setattr(named_fit, "UPDATE_BUDGET", 250)
    selected, ranked = [], selection._ranked
    monkeypatch.setattr(selection, "_ranked", lambda rows, h: selected.append(rows.name) or ranked(rows, h))
    panels = read_series(daily(70), 1).panels[:4]
    many = [replace(panels[0], name=f"more {place}") for place in range(3)]
    training = TrainingPlan(rounds=1, member_of=members_of([*panels, *many], "abcdaaa"))
    played = play([*panels, *many], shared_columns("y", "", DAY, 69), 1, training)
    assert selected == [*(panel.name for panel in panels), "more 0"]
    assert len(played.panels) == 7
    assert any(note.startswith("a: the first 2 of 4 series make their update") for note in played.notes)
