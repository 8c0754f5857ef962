"""A simulated risk federation predicts with the model of any of its rounds."""

from __future__ import annotations

import pandas as pd
import pytest
from support.risk.risk_files import tables

import ledgerfed as lf
from ledgerfed.errors import NotFoundError


@pytest.mark.slow
def test_a_round_is_answered_by_its_own_model_or_refused():
    made = [tables(site) for site in range(4)]
    outcomes = pd.concat(one["outcomes"].assign(member=f"m{k}") for k, one in enumerate(made))
    modalities = {name: pd.concat(one[name] for one in made) for name in ("labs", "patients")}
    fed, cases = lf.simulate_risk(outcomes, modalities, privacy="open"), outcomes.drop(columns="y")[:5]
    last, first, decided = fed.predict(cases), fed.predict(cases, round=1), fed.trained.rounds.decided
    assert ({*first["round"]}, {*first["model"]}) == ({1}, {f"0x{decided[0].model.hex()}"})
    assert [*first["risk"]] != pytest.approx([*last["risk"]], rel=1e-3)
    assert fed.predict(cases, round=decided[-1].round).equals(last)
    with pytest.raises(NotFoundError, match="round 99 has no certified risk model"):
        fed.predict(cases, round=99)
