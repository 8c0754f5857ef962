"""`simulate_linked` takes the nodes' steps, and the conformance suite's totals are the encrypted ones."""

import numpy as np
import pandas as pd
import pytest
from support.linked import linked_data

import ledgerfed as lf
from benchmarks.linked.conformance_totals import noise_at, reply_in_clear
from ledgerfed.data.metrics import auroc
from ledgerfed.tasks.linked import hospital
from ledgerfed.tasks.linked.exchange import reply
from ledgerfed.tasks.linked.model.directions import Directions
from ledgerfed.tasks.linked.model.fit import fit_model
from ledgerfed.tasks.linked.model.users import read_users

pytestmark = pytest.mark.filterwarnings("ignore:.*whose ids have no case")
DATA = linked_data()
VITALS = {"vitals": DATA.vitals}


def simulate(outcomes=DATA.outcomes, **options):
    return lf.simulate_linked(outcomes, **{"users": DATA.users, "modalities": VITALS, **options})


@pytest.fixture
def without_noise(monkeypatch):
    monkeypatch.setattr(reply, "draw_noise", lambda _level, count: [0] * count)
    monkeypatch.setattr(hospital, "dither", lambda scores, _names, _secret: scores)


@pytest.mark.slow
@pytest.mark.usefixtures("without_noise")
def test_the_encrypted_totals_give_the_very_model_of_the_totals_in_clear():
    spaced = DATA.outcomes.unique_id.str.replace(r"(\d{3})", r"\1 ", regex=True).str.strip()
    steps = []
    study = simulate(DATA.outcomes.assign(unique_id=spaced), on_progress=steps.append)

    users = read_users(DATA.users, VITALS)
    directions = Directions.of(users.columns)
    rows, y = directions.integer_rows(users.columns)[:200], DATA.outcomes.y.to_numpy(float)[:200]
    replies = {1 + first: reply_in_clear(rows[first::2], y[first::2], noise_at(3), None) for first in (0, 1)}
    fit = fit_model(users, directions, replies)
    assert study.model.to_bytes() == fit.model.to_bytes()

    assert auroc(DATA.new.y.to_numpy(float), study.predict(DATA.new).risk.to_numpy()) > 0.85
    assert study.scores["north"].unique_id.tolist() == spaced[:200:2].tolist()
    own_events = fit.own_event_effect * (y[::2] - y[::2].mean())
    np.testing.assert_allclose(
        study.scores["north"].score + own_events, study.predict().score[:200:2], atol=0.04
    )
    assert "north has scores for 100 of its 110 patients." in study.summary()
    assert "step 3 of 5, replies: south" in steps


@pytest.mark.parametrize(
    ("options", "cause"),
    [
        ({"epsilon": 0}, "epsilon is"),
        ({"epsilon": None}, "are numbers"),
        ({"epsilon": float("nan")}, "epsilon"),
        ({"member_col": "site"}, "no column 'site'"),
        ({"modalities": DATA.vitals}, "tables by name"),
        ({"outcomes": DATA.outcomes.drop(columns="ds")}, "nobody would be linked"),
        ({"outcomes": DATA.outcomes.replace({"member": {"south": None}})}, "row 2 has no 'member'"),
        ({"outcomes": DATA.outcomes.replace({DATA.users.unique_id[7]: "1.2E+11"})}, "row 8: the id"),
    ],
)
def test_bad_input_is_refused_before_any_step(options, cause):
    steps = []
    with pytest.raises(lf.LedgerFedError, match=cause):
        simulate(**options, on_progress=steps.append)
    assert not any(step.startswith("step") for step in steps)


@pytest.mark.slow
def test_nobody_linked_is_an_error():
    with pytest.raises(lf.FitError, match=r"hardly anybody is linked|too few linked"):
        simulate(DATA.outcomes.assign(ds=47))


@pytest.mark.slow
def test_files_without_times_under_other_headings_with_attributes(tmp_path):
    data = linked_data(times=False)
    files = data.write(tmp_path)
    for name, path in files.items():
        frame = pd.read_csv(path).rename(columns={"unique_id": "nhs", "y": "died"})
        frame = frame.assign(age=40 + frame.nhs % 41) if name in ("users", "new") else frame
        frame.to_csv(path, index=False)
    with pytest.warns(UserWarning, match="the cases have none"):
        study = lf.simulate_linked(
            [files["north"], files["south"]],
            users=files["users"],
            modalities={"vitals": files["vitals"]},
            id_col="nhs",
            outcome="died",
            epsilon=8,
        )
    with pytest.warns(UserWarning, match="the cases have none"):
        predicted = study.predict(files["new"], {"vitals": files["new_vitals"]})
    assert (study.members, study.model.signals) == (("north", "south"), ("vitals", "attributes"))
    assert [*predicted] == ["unique_id", "risk", "score"]
    assert auroc(data.new.y.to_numpy(float), predicted.risk.to_numpy()) > 0.8


@pytest.mark.slow
@pytest.mark.usefixtures("without_noise")
def test_a_reversed_hospital_is_left_out_and_one_without_users_is_warned_of():
    data = linked_data(users=600, hospitals=3, linked=600)
    hospitals = data.hospitals | {"east": pd.DataFrame({"unique_id": [5, 6], "ds": 48, "y": [0, 1]})}
    hospitals["south"]["y"] = 1 - hospitals["south"].y
    with pytest.warns(UserWarning) as caught:  # noqa: PT030
        study = lf.simulate_linked(hospitals, users=data.users, modalities={"vitals": data.vitals})
    warned = " ".join(str(warning.message) for warning in caught)
    assert study.contradicting == ("south",)
    assert "contradict the others': 'south'" in warned
    assert "no patient of 'east' is linked" in warned
    assert {warning.filename for warning in caught} == {__file__}
    assert study._service.left_out.keys() == {study.members.index("south") + 1}
    new = study.predict(data.new, {"vitals": data.vitals})
    assert auroc(data.new.y.to_numpy(float), new.risk.to_numpy()) > 0.8


@pytest.mark.slow
def test_scores_serve_a_risk_study_whose_new_patients_get_the_services_predictions():
    study = simulate(epsilon=8)
    federation = lf.simulate_risk(
        DATA.outcomes[:200], {"scores": pd.concat(study.scores.values())}, privacy="open"
    )
    risks = federation.predict(DATA.new, {"scores": study.predict(DATA.new).drop(columns="risk")}).risk
    assert auroc(DATA.new.y.to_numpy(float), risks.to_numpy()) > 0.85
