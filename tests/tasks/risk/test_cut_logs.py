"""With every encoder, a log that is cut at its start gives the same risk or a doubt; data are generated."""

import wave

import numpy as np
import pandas as pd
import pytest
from support.risk.image_networks import generated_weights, write_network

from ledgerfed.data.modalities.encode import encode, settle
from ledgerfed.data.modalities.registry import encoder_names
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.cases.units import design_of
from ledgerfed.tasks.risk.model.features.founding import propose_basis
from ledgerfed.tasks.risk.model.features.options import RiskOptions
from ledgerfed.tasks.risk.model.predictions.predict import asked_cases
from ledgerfed.tasks.risk.model.predictions.short_history import with_short_histories
from ledgerfed.tasks.risk.model.predictions.since_entry import with_entry

KEYS = ["unique_id", "ds"]
OF_HISTORIES = ("autoregression", "events", "window")


def log_of(rows, encoder="window"):
    log = pd.MultiIndex.from_product([range(12), range(rows)], names=KEYS).to_frame(index=False)
    values = np.random.default_rng(0).normal(20, 1, len(log))
    return log.assign(code="heat", numeric_value=values) if encoder == "events" else log.assign(heat=values)


def basis_of(log, horizon="", **settings):
    cases = log[KEYS].groupby("unique_id").tail(1) if horizon else log[KEYS].iloc[::7]
    data = RiskData(cases.assign(y=cases.unique_id % 2), {"a": log})
    return propose_basis(data, RiskOptions(horizon=horizon, encoders={"a": settings}))[0]


def cut(log, firsts):
    """Return a case at the end of one log for each first row, as given and as read, and the tables."""
    rows = pd.concat(log[(log.unique_id == 0) & (log.ds >= k)].assign(unique_id=k) for k in firsts)
    given = pd.DataFrame({"unique_id": firsts, "ds": log.ds.max()})
    tables, cases, _ = asked_cases(given, {"a": rows}, *KEYS)
    return given, cases, tables


@pytest.mark.parametrize("horizon", ["", 20])
@pytest.mark.parametrize("rows", [60, 150])
@pytest.mark.parametrize("encoder", OF_HISTORIES)
def test_a_cut_history_gives_the_same_inputs_or_a_doubt(encoder, rows, horizon):
    basis = basis_of(log := log_of(rows, encoder), horizon, encoder=encoder)
    # Steps of 12 rows stay clear of the 5 % by which a first row may be late.
    given, cases, tables = cut(log, [*range(0, rows, 12), rows - 2, rows - 1])
    cases = with_entry(basis, cases, given, tables, None, tuple(KEYS))
    doubted = with_short_histories(given.assign(doubts=""), basis, tables, cases).doubts != ""
    X = design_of(basis, {"a": encode(basis.encodings[0], tables["a"], cases)}, len(cases)).X
    inputs = np.column_stack([X, cases.since_entry]) if horizon else X
    assert not doubted[0]
    assert given.unique_id[~doubted & ~np.isclose(inputs, inputs[0]).all(1)].tolist() == []


def recording(folder, k):
    with wave.open(path := str(folder / f"{k}.wav"), "wb") as file:
        file.setparams((1, 2, 8000, 0, "NONE", ""))
        file.writeframes(np.random.default_rng(k).integers(-999, 999, 8000, np.int16).tobytes())
    return path


def image(folder, k):
    from PIL import Image

    pixels = np.random.default_rng(k).integers(0, 255, (32, 32), np.uint8)
    Image.fromarray(pixels).save(path := str(folder / f"{k}.png"))
    return path


@pytest.mark.parametrize(
    "encoder",
    [
        pytest.param(name, marks=[pytest.mark.slow] * (name == "image"))
        for name in encoder_names()
        if name not in OF_HISTORIES
    ],
)
def test_every_other_encoder_reads_only_the_newest_row(encoder, tmp_path):
    cell = {"bands": recording, "image": image}.get(encoder, lambda _, k: 20.5 + k)
    log = pd.DataFrame({"unique_id": 0, "ds": range(3), "seen": [cell(tmp_path, k) for k in range(3)]})
    chosen = {"encoder": encoder}
    if encoder == "image":
        chosen["network"] = write_network(tmp_path / "network", "resnet18", generated_weights("resnet18"))
    _, cases, tables = cut(log, [0, 1, 2])
    values = encode(settle("a", tables["a"], chosen), tables["a"], cases).values
    assert np.isfinite(values).any()
    np.testing.assert_allclose(values, values[[0, 0, 0]])


def test_without_a_horizon_no_statistic_of_a_long_log_tells_the_row_number():
    log = log_of(150)
    dated = log.assign(ds=pd.Timestamp("2026-01-01") + pd.to_timedelta(log.ds, "D"))
    for table, window in ((log, "60"), (dated, "60 days")):
        settings = basis_of(table).encodings[0].settings
        assert settings["window"] == window
        assert not {"count", "change"} & {*settings["statistics"]}
    assert "count" in basis_of(log, window="").encodings[0].settings["statistics"]


def test_a_short_regular_log_is_not_counted_either():
    assert "count" not in basis_of(log_of(60)).encodings[0].settings["statistics"]
