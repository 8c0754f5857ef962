"""The global model of rows shorter than an hour, on generated speeds that break down in rush hours."""

import tomllib
from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
from support.forecast.generated_speeds import DAY, speeds

import ledgerfed as lf
from ledgerfed.data.regression import Basis, short_term
from ledgerfed.data.regression.features import shared_columns
from ledgerfed.data.series.arrays import ONE_SECOND
from ledgerfed.data.tables.dataframe import read_series
from ledgerfed.data.tables.profile import survey
from ledgerfed.data.tables.source import Source
from ledgerfed.errors import InvalidValueError
from ledgerfed.tasks.forecast.first_settings import decide
from ledgerfed.tasks.forecast.founding import _as_founded
from ledgerfed.tasks.forecast.lines import series_text
from ledgerfed.tasks.forecast.model.validation import stacked
from ledgerfed.tasks.forecast.settings import Decisions
from ledgerfed.tasks.forecast.simulation.covariates import chosen_basis

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")
TIMES = np.datetime64("2026-03-02", "s") + 900 * np.arange(10 * DAY) * ONE_SECOND


@pytest.mark.parametrize("last_week", [False, True])
def test_a_column_uses_nothing_after_its_origin(last_week):
    values = np.random.default_rng(0).normal(size=len(TIMES))
    ahead, changed = np.arange(1, 2 * DAY), np.where(np.arange(len(TIMES)) > 8 * DAY, 9.0, values)
    before, after = (
        short_term.columns(one, TIMES, 8 * DAY + ahead, ahead, DAY, 46, last_week)
        for one in (values, changed)
    )
    assert np.isfinite(before).all()
    assert np.allclose(before, after, atol=1e-9)


def test_the_random_features_are_pinned():
    found = short_term.columns(
        np.sin(np.arange(len(TIMES)) / 7), TIMES, np.array([900]), np.array([3]), DAY, 46
    )
    assert found.shape == (1, len(short_term.names(46)))
    assert found @ np.arange(found.size) == pytest.approx([180.452375], abs=1e-5)


def test_last_week_adds_two_pinned_columns_and_changes_no_other():
    given = np.sin(np.arange(len(TIMES)) / 7), TIMES, np.array([900]), np.array([3]), DAY, 46
    earlier = dict(zip(short_term.names(46), short_term.columns(*given)[0], strict=True))
    columns = dict(zip(short_term.names(46, True), short_term.columns(*given, True)[0], strict=True))
    added = [columns.pop(name) for name in ("a week ago against the newest's", "a week ago, later")]
    assert columns == earlier
    assert added == pytest.approx([0.173013, 0.327941], abs=1e-5)


def test_a_basis_without_last_week_keeps_the_id_that_it_had():
    earlier = shared_columns("y", "", 900, 1000, short_term=True)
    assert earlier.basis_id.hex() == "ec294bbbba218ecd44f00f5255b1332381fd9e47a651c714f860103eaa5a1b6b"
    basis = shared_columns("y", "", 900, 1000, short_term=True, last_week=True)
    assert basis.document()["target"] == earlier.document()["target"] | {"last_week": True}
    assert Basis.from_document(basis.document()) == basis


@pytest.mark.parametrize(("step", "value"), [(3600, True), (900, 1), (900, False)])
def test_last_week_has_one_spelling_and_needs_random_features(step, value):
    document = shared_columns("y", "", step, 1000, short_term=True).document()
    document["target"]["last_week"] = value
    with pytest.raises(InvalidValueError, match=r"last_week|unknown keys"):
        Basis.from_document(document)


def test_only_new_federations_get_last_week(tmp_path):
    table = speeds(1, 5)
    table.to_csv(tmp_path / "own.csv", index=False)
    decisions = decide(survey(Source(str(tmp_path / "own.csv"))), None, 4)
    assert decisions.basis().last_week
    assert chosen_basis(read_series(table, 1), 1, (), logarithm=False).last_week
    assert tomllib.loads(series_text(decisions, ""))["last_week"] is True
    stored = {key: value for key, value in decisions.document().items() if key != "last_week"}
    earlier = Decisions.from_document(stored)
    assert earlier.document() == stored | {"last_week": False}
    assert earlier.basis() == replace(decisions.basis(), last_week=False)
    assert _as_founded(decisions, earlier.basis(), print) == earlier  # a line that is added afterwards


def test_the_rows_decide_how_many_random_features_there_are():
    units = [shared_columns("y", "", 900, rows, short_term=True).units for rows in (100, 200, 1000)]
    assert units == [0, 14, 46]
    assert not shared_columns("y", "", 3600, 1000, short_term=True).units
    basis = shared_columns("y", "", 900, 1000, short_term=True)
    assert Basis.from_document(basis.document()) == basis


def test_settings_from_before_the_key_keep_their_lags(tmp_path):
    speeds(1, 5).to_csv(tmp_path / "own.csv", index=False)
    decisions = decide(survey(Source(str(tmp_path / "own.csv"))), None, 4)
    assert decisions.basis().units == 46
    earlier = {key: value for key, value in decisions.document().items() if key != "short_term"}
    basis = Decisions.from_document(earlier).basis()
    assert basis.lags[:3] == (1, 2, 3)
    assert "units" not in basis.document()["target"]


@pytest.mark.parametrize(("rows", "has_it"), [(600, False), (1500, True)])
def test_a_new_federation_needs_a_day_of_rows_and_stored_settings_keep_their_model(tmp_path, rows, has_it):
    minutes = pd.date_range("2026-03-02", periods=rows, freq="min")
    table = pd.DataFrame({"unique_id": "a", "ds": minutes, "y": np.random.default_rng(0).normal(size=rows)})
    table.to_csv(tmp_path / "own.csv", index=False)
    decisions = decide(survey(Source(str(tmp_path / "own.csv"))), None, 4)
    assert bool(decisions.basis().units) == has_it
    assert bool(chosen_basis(read_series(table, 1), 1, (), logarithm=False).units) == has_it
    assert Decisions.from_document(decisions.document() | {"short_term": True}).basis().units


@pytest.mark.parametrize("privacy", ["open", "secure-sum"])
def test_a_member_gains_in_its_first_day(privacy):
    table = speeds(5, 8)
    federation = lf.simulate(table[table.unique_id != "e"], 4, privacy=privacy)
    assert federation.rounds()["admitted"].min() == 4
    errors, young = [], table[table.unique_id == "e"]
    for day in range(0, 8 * DAY, 2 * DAY):
        for rows in (36, 42, 72):
            (found,) = federation.forecasts(df=young[day : day + rows]).found
            true = young.y.to_numpy()[day + rows :][:4]
            errors.append([np.mean((made - true) ** 2) for made in (found.mean, found.alone)])
            assert "global" in {part.name for part in found.parts if part.weight}
    together, alone = np.sqrt(np.mean(errors, axis=0))
    assert together < 0.95 * alone


def test_a_stacked_weight_is_the_best_one_or_stays_near_its_prior():
    own, other = np.random.default_rng(0).normal(size=(2, 3, 2000))
    assert stacked(own, 2 * other, 0.7)[1] == pytest.approx([0.2] * 3, abs=0.03)
    assert stacked(own, 30 * other, 0.7)[1].tolist() == [0, 0, 0]
    shrunk, unshrunk = (stacked(own[:, :4], other[:, :4], 0.3, *spread)[1] for spread in ((), (1e6,)))
    assert ((unshrunk < shrunk) & (shrunk < 0.3)).all()
    assert stacked(own, own, 0.3)[1] == pytest.approx([0.3] * 3)
    assert stacked(own, other * np.nan, 0.3)[1] == pytest.approx([0.3] * 3)
