"""Members that are unlike each other train the Transformer for risks in a simulation."""

from __future__ import annotations

from unittest.mock import Mock

import numpy as np
import pandas as pd
import pytest
from support.network.builtin_scoring import require_scoring_metrics
from support.risk.beat_files import all_sites, patients

import ledgerfed as lf
from ledgerfed.data.safetensors import read_stored
from ledgerfed.errors import InvalidValueError, NotFoundError
from ledgerfed.tasks.transformer.simulation import risk

pytestmark = [pytest.mark.slow, pytest.mark.torch, pytest.mark.filterwarnings("ignore::UserWarning")]


def test_every_member_gets_a_network_that_finds_the_events_of_new_patients(tmp_path):
    outcomes, files = all_sites(tmp_path)
    ages = pd.DataFrame({"unique_id": files.unique_id, "age": 40 + np.arange(len(files))})[:9]
    fed = lf.simulate_risk_transformer(outcomes, {"ecg": files, "patients": ages}, rounds=6)
    new, their_files = patients(tmp_path, "new")
    found = fed.compare(new, {"ecg": their_files}, alone=True).set_index(["model", "member"])
    assert found.auroc["transformer"].min() > 0.95
    assert found.auroc["ensemble", "west"] > 0.95
    assert found.log_loss["transformer", "west"] < found.log_loss["transformer alone", "west"] / 2
    assert set(fed.verdicts().reason) == {"admitted"}
    assert fed.compare().cases.tolist() == [33] * 12

    risks, weights = fed.predict(outcomes), fed.weights().set_index("member").weight
    assert risks.weight.tolist() == weights[outcomes.member].tolist()
    assert risks.risk[outcomes.y == 1].mean() > 5 * risks.risk[outcomes.y == 0].mean()
    shared = fed.predict(new, {"ecg": their_files})
    assert shared.risk.equals(shared["risk-transformer"])
    first = fed.predict(new, {"ecg": their_files}, round=1)
    assert ({*first["round"]}, {*first.model}) == ({1}, {*fed.verdicts().query("round == 1").model})
    assert not np.allclose(first.risk, shared.risk)
    assert fed.predict(new, {"ecg": their_files}, round=6).equals(shared)
    with pytest.raises(NotFoundError, match="round 7 has no certified risk model"):
        fed.predict(round=7)
    fed.save(tmp_path / "model.safetensors")
    assert read_stored(tmp_path / "model.safetensors")


def test_an_event_log_without_recordings_trains_a_hazard(monkeypatch):
    founding = Mock(wraps=risk.found)
    monkeypatch.setattr(risk, "found", founding)
    rng, log, sensors = np.random.default_rng(0), [], []
    for number, life in enumerate(rng.integers(40, 80, 12)):
        log.append((f"m{number}", life, 1, f"plant {number % 4}"))
        wear = np.exp((np.arange(life) - life) / 10) + 0.05 * rng.normal(size=life)
        sensors.append(pd.DataFrame({"unique_id": f"m{number}", "ds": np.arange(life), "wear": wear}))
    outcomes = pd.DataFrame(log, columns=["unique_id", "ds", "y", "member"])
    tables, encoders = {"sensors": pd.concat(sensors)}, {"sensors": {"known_before": ["wear"]}}
    fed = lf.simulate_risk_transformer(outcomes, tables, horizon=12, rounds=5, encoders=encoders)
    assert set(fed.weights().split) == {"unit"}
    assert fed.compare().query("model == 'transformer'").auroc.min() > 0.95
    assert fed.compare().auroc_time_alone.min() > 0.7
    require_scoring_metrics(founding.call_args.args[0])


@pytest.mark.parametrize(
    ("wrong", "words"),
    [({"rounds": 0}, "rounds"), ({"options": {"epochs": 2}}, "no option 'epochs'"), ({"rule": "x"}, "'x'")],
)
def test_a_wrong_argument_is_named(wrong, words):
    with pytest.raises(InvalidValueError, match=words):
        lf.simulate_risk_transformer(*lf.load_liver(), "clinic", **wrong)


def test_patients_that_two_members_list_are_refused():
    rng = np.random.default_rng(0)
    once = pd.DataFrame(rng.normal(size=(60, 5))).add_prefix("x").assign(y=np.arange(60) % 2)
    table = pd.concat([once, once], ignore_index=True).assign(member=np.arange(120) // 30)
    table["unique_id"] = table.index
    labs = table.drop(columns=["member", "y"])
    with pytest.raises(InvalidValueError, match=r"60 subjects seem to be listed again.* keep one of each"):
        lf.simulate_risk_transformer(table[["unique_id", "member", "y"]], {"labs": labs}, rounds=1)
