"""Held-out cases, the Transformer's weight and its description; none of it needs PyTorch."""

from __future__ import annotations

import json

import numpy as np
import pytest
from support.risk.beat_files import patients

from ledgerfed.data.metrics import expit
from ledgerfed.data.modalities.encoder import Cases, Clock, Work
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.protocol.risk.basis import Column, RiskBasis
from ledgerfed.tasks.risk.model.cases.cohort import Cohort, read_cohort
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.cases.units import Design
from ledgerfed.tasks.risk.model.features.founding import propose_basis
from ledgerfed.tasks.risk.model.features.options import RiskOptions
from ledgerfed.tasks.transformer.model.risk_ensemble import Ensemble
from ledgerfed.tasks.transformer.model.risk_inputs import Examples, RiskNetwork, with_waveforms
from ledgerfed.tasks.transformer.model.risk_split import held_out, is_by_unit

NETWORK = RiskNetwork.of(RiskBasis("y", (Encoding("labs", "static"),), (Column("labs", "x", "0", "1"),)))


def cohort(units, each, y=None, x=None):
    n = units * each
    ids = np.repeat(np.array([f"p{k}" for k in range(units)], object), each)
    cases = Cases(ids, np.tile(np.arange(each, dtype=float), units), Clock.NUMBERS)
    design = Design(np.zeros((n, 1)) if x is None else x[:, None], np.ones((n, 1), bool))
    return Cohort(cases, design, np.zeros(n) if y is None else y.astype(float), np.ones(n))


def test_whole_patients_are_held_out_and_new_ones_move_none():
    few, more = cohort(100, 3), cohort(300, 3)
    assert is_by_unit(few, held_out(few))
    assert 0.15 < held_out(more).mean() < 0.25
    assert np.array_equal(held_out(more)[:300], held_out(few))


def test_a_member_with_few_patients_holds_out_their_newest_cases():
    own = cohort(3, 10)
    assert np.array_equal(held_out(own), own.cases.times >= 8)


@pytest.mark.parametrize("own", [cohort(3, 10, np.tile(np.arange(10) >= 8, 3)), cohort(2, 1), cohort(7, 4)])
def test_few_units_are_split_whole_if_time_would_take_all_events_or_no_case(own):
    held = held_out(own)
    assert is_by_unit(own, held)
    assert 0 < held.sum() < len(own)


@pytest.fixture
def ensemble(monkeypatch):
    """Return the ensemble of a member whose Transformer gives the log odds `made`."""
    monkeypatch.setattr(RiskNetwork, "log_odds", lambda _self, _vector, inputs: inputs["made"])
    return lambda own, made: Ensemble.of(Examples(NETWORK, own, {"made": made[:, None]}), np.zeros(1))


def drawn(n):
    rng = np.random.default_rng(0)
    truth = 2 * rng.normal(size=n) - 2
    return truth, rng.random(n) < expit(truth), rng.normal(size=n)


@pytest.mark.parametrize(("units", "each"), [(1500, 1), (3, 500), (1, 1500)])
def test_the_weight_goes_to_the_model_that_predicts_the_held_out_cases(ensemble, units, each):
    truth, y, noise = drawn(1500)
    assert ensemble(cohort(units, each, y, noise), truth).weight > 0.85
    assert ensemble(cohort(units, each, y, truth), 2 * noise).weight < 0.15


def test_an_overconfident_transformer_of_another_event_rate_is_calibrated(ensemble):
    truth, y, noise = drawn(5000)
    own, made = cohort(5000, 1, y, noise), 2 * truth + 3
    risks = ensemble(own, made).risks(own.design, {"made": made[:, None]})
    assert np.abs(risks["transformer"] - expit(truth)).mean() > 0.15
    assert np.abs(risks["ensemble"] - expit(truth)).mean() < 0.03


def test_a_member_without_events_keeps_the_ranking_of_the_transformer(ensemble):
    own, made = cohort(3, 50), drawn(150)[0]
    risk = ensemble(own, made).columns(own.design, {"made": made[:, None]})["risk"]
    assert np.array_equal(np.argsort(risk), np.argsort(made))
    assert risk.mean() < 0.02


def test_without_a_held_out_case_the_transformer_has_no_weight(ensemble):
    found = ensemble(cohort(1, 4), np.zeros(4))
    assert (found.weight, found.held_out_risks()) == (0, None)
    assert "too few cases" in found.in_words()


def test_a_member_without_a_recording_or_a_channel_has_them_missing(tmp_path):
    outcomes, files = patients(tmp_path, "north", 2)
    network = RiskNetwork.of(propose_basis(RiskData(outcomes, {"ecg": files}), RiskOptions())[0])
    assert RiskNetwork.from_text(network.text()) == network
    outcomes, files = patients(tmp_path, "east", 2, channels=1, rate=160)
    data = RiskData(outcomes, {"ecg": files[:1]})
    inputs = with_waveforms(network, read_cohort(data, network.linear), data, Work()).inputs
    has_file, known = (outcomes.unique_id == "east-0").to_numpy(), ~np.isnan(inputs["waveform of ecg"])
    assert known[has_file, :, 0].all()
    assert not known[~has_file].any()
    assert not known[:, :, 1].any()
    assert np.array_equal(np.isnan(inputs["features of ecg"]).all(axis=(1, 2)), ~has_file)
    vector = np.random.default_rng(0).normal(0, 0.1, network.architecture.weights).astype(np.float32)
    assert np.isfinite(network.log_odds(vector, inputs)).all()


@pytest.mark.parametrize(
    "change",
    [
        {"task": "forecast"},
        {"windows": [{"modality": "labs", "channels": 1, "samples": 32, "decimation": 1}]},
        {"architecture": NETWORK.architecture.document() | {"outputs": 2}},
    ],
)
def test_a_description_that_does_not_fit_its_modalities_is_refused(change):
    text = json.dumps(NETWORK.document() | change, sort_keys=True, separators=(",", ":"))
    with pytest.raises(InvalidValueError, match=r"cannot be used: .*(task 'forecast'|not those of its)"):
        RiskNetwork.from_text(text)
