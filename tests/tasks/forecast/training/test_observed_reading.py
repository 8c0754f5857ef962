"""A founder's survey proposes observed covariates, and each member reads those that it has."""

import numpy as np
import pytest
from support.forecast.observed import sensed

from ledgerfed.data.regression import Basis
from ledgerfed.data.regression.features import shared_columns
from ledgerfed.data.regression.observed import Observed
from ledgerfed.data.tables.dataframe import read_series
from ledgerfed.data.tables.profile import survey
from ledgerfed.data.tables.source import Source
from ledgerfed.errors import InvalidValueError
from ledgerfed.tasks.forecast.model.narrowing import narrowed
from ledgerfed.tasks.forecast.model.training.reading import read_rows, read_table, survey_with
from ledgerfed.tasks.forecast.simulation.rounds import play
from ledgerfed.tasks.forecast.simulation.training_plan import TrainingPlan

DAY = 86_400
DF = sensed(members="a", lag=2, useless=2).drop(columns="unique_id").rename(columns={"ds": "day"})


def written(path, frame):
    frame.to_csv(path, index=False)
    return str(path)


def test_a_surveyed_column_is_read_and_a_member_may_lack_it(tmp_path):
    source = Source(written(tmp_path / "north.csv", DF))
    found = survey(source)
    assert found.observed == (Observed("sensor", (2,)),)
    assert "observed: sensor (2 rows before)" in found.notes
    basis = shared_columns("y", "", DAY, found.rows, observed=found.observed)
    (column,) = basis.observed
    X, y = read_table(source, basis).series[0].train.sample()
    assert np.corrcoef(X[:, column], y)[0, 1] > 0.99
    for frame in (DF[["day", "y"]], DF.assign(sensor=np.nan)):
        reading = read_table(Source(written(tmp_path / "south.csv", frame)), basis)
        assert not reading.series[0].train.X[:, column].any()
        assert any("has no readings of 'sensor', which the federation uses" in n for n in reading.notes)
    with pytest.raises(InvalidValueError, match="'sensor' holds no numbers but 'high'"):
        read_table(Source(written(tmp_path / "west.csv", DF.assign(sensor="high"))), basis)


def test_a_founders_modality_is_pinned_in_the_basis_and_read_by_members(tmp_path):
    source = Source(written(tmp_path / "north.csv", DF[["day", "y"]]))
    places = {"plant": written(tmp_path / "plant.csv", DF.drop(columns="y"))}
    found, encodings = survey_with(source, places)
    basis = shared_columns("y", "", DAY, found.rows, observed=found.observed, encodings=encodings)
    assert [term.name for term in basis.channels] == ["plant/sensor.mean:held@2"]
    assert Basis.from_document(basis.document()) == basis
    assert basis.document()["encodings"][0]["settings"]["window"] == "1 day"
    assert "encodings" not in shared_columns("y", "", DAY, found.rows, encodings=encodings).document()
    (panel,) = read_rows(source, basis, places).panels
    assert panel.modality("plant").column("sensor.mean") == pytest.approx(DF["sensor"].to_numpy())
    notes = read_table(source, basis).notes
    assert "no file of the modality 'plant' is given; your forecasts do without it" in notes


@pytest.mark.ci
def test_members_are_admitted_and_drop_the_useless_columns_that_a_founder_names():
    panels = read_series(sensed(300, useless=20), 1).panels
    named = [Observed.from_document(name) for name in ("sensor", *(f"noise{k}" for k in range(20)))]
    basis = shared_columns("y", "", DAY, 300, observed=named)
    played = play(panels, basis, 1, TrainingPlan(rounds=2))
    assert [verdict.admitted for manifest in played.decided for verdict in manifest.verdicts] == [True] * 8
    kept = [narrowed(panel, basis, played.model, 1)[0].channels for panel in panels]
    assert all(terms[0].channels == ("sensor",) for terms in kept)
    assert sum(map(len, kept)) <= 5


@pytest.mark.parametrize(
    ("named", "message"),
    [
        ({"column": "x", "lags": [0]}, "different numbers from 1 on"),
        ({"column": "x", "lags": [50]}, "looks too far back for 100 rows"),
        ({"column": "x", "lags": list(range(1, 10))}, "9 lags in all, and 100 rows are enough for 8"),
        ({"column": "x", "modality": "sound"}, "there is no such modality"),
    ],
)
def test_an_impossible_covariate_is_refused(named, message):
    with pytest.raises(InvalidValueError, match=message):
        shared_columns("y", "", DAY, 100, observed=[Observed.from_document(named)])
