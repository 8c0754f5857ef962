"""A simulation says what real nodes need for the modalities that no single member has."""

import numpy as np
import pandas as pd
import pytest

import ledgerfed as lf

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore::UserWarning")]


def needs(federation):
    return [note.removeprefix("on real nodes, ") for note in federation.notes if "on real nodes" in note]


def test_a_risk_model_names_who_adds_a_modality_a_variable_and_who_has_nothing():
    random, members = np.random.default_rng(0), np.repeat([*"abcd"], [90, 80, 70, 60])
    outcomes = pd.DataFrame({"unique_id": range(300), "member": members, "y": random.integers(2, size=300)})
    labs = outcomes[["unique_id"]].assign(urea=random.normal(size=300), crp=random.normal(size=300))
    assert needs(lf.simulate_risk(outcomes, {"labs": labs}, privacy="open")) == []
    modalities = {"labs": labs.assign(crp=labs["crp"].mask(members == "a"))[:170], "vitals": labs[170:240]}
    added, unseen, bare = needs(lf.simulate_risk(outcomes, modalities, privacy="open"))
    assert added.startswith("'c' adds 'vitals' to the proposal of 'a'")
    assert unseen.startswith("the files of 'a' do not give 'crp'")
    assert bare == "a member needs a modality; there is none at 'd'"


def test_a_forecast_names_the_modality_that_partners_add():
    random, days = np.random.default_rng(0), pd.date_range("2024-01-01", periods=200)
    rows = pd.DataFrame({"unique_id": np.repeat([*"abcd"], 200), "ds": np.tile(days, 4)})
    causes = rows.assign(x=random.normal(size=800))
    rows["y"] = 100 + 9 * np.roll(causes["x"], 1) + random.normal(size=800)
    (added,) = needs(
        lf.simulate(rows, h=3, modalities={"weather": causes[:400], "vitals": causes[400:]}, privacy="open")
    )
    assert added.startswith("partners add 'vitals' to the proposal of 'a'")
