"""A predictor that is rare at the proposer is used, or the draft is refused; no rare level is published."""

from dataclasses import replace

import pandas as pd
import pytest
from fastapi.testclient import TestClient
from ledgerfed_api import Settings, create_app, readers
from ledgerfed_api.readers import Role
from support.federations import planted_sites as planted
from support.federations.served_studies import on_paper

from ledgerfed.cli.page_answers import answer_on_page
from ledgerfed.data.modalities.encoder import Work
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.cases.one_table import attributes_settings
from ledgerfed.tasks.risk.model.features.founding import propose_basis
from ledgerfed.tasks.risk.model.features.options import RiskOptions

DRAFT = {"name": "study", "purpose": "Why", "data": "visits", "task": "risk", "event": "yes"}


def basis_with(heading, usual, rare, count):
    """Return the basis of generated patients, of whom `count` have the `rare` value."""
    table = planted.registry(0, 60)
    cells = [rare] * count + [usual] * (len(table) - count)
    table = pd.DataFrame({"y": (table.status == "dead") * 1, "age": table.age, heading: cells})
    options = RiskOptions(outcome="y", encoders=attributes_settings(None, ["age", heading]))
    return propose_basis(RiskData(table, {}), options, Work(), coarse=True)[0]


@pytest.mark.parametrize(
    ("heading", "usual", "rare", "feature"),
    [
        ("sex", "female", "male", "sex=male"),
        ("Gender", "M", "f", "Gender=F"),
        ("smoker", "No", "Yes", "smoker"),
        ("smoker", 0, 1, "smoker"),
    ],
)
def test_a_rare_predictor_is_used_and_the_basis_is_the_same_without_any_case_of_it(
    heading, usual, rare, feature
):
    basis = basis_with(heading, usual, rare, 4)
    assert feature in [column.feature for column in basis.columns]
    assert basis == basis_with(heading, usual, rare, 0)


@pytest.mark.slow
def test_a_draft_has_sex_with_four_men_and_is_refused_for_a_level_that_cannot_be_published(tmp_path):
    sites = on_paper(tmp_path)
    planted.declare(home := sites.home("north"), 0)
    patients = pd.read_csv(file := home / "data" / "visits" / "patients.csv")
    is_rare = patients.index < 4
    patients["sex"] = ["male" if rare else "female" for rare in is_rare]
    patients["treatment"] = ["penicillamine" if rare else "placebo" for rare in is_rare]
    patients.to_csv(file, index=False)
    planted.confirm(home, "visits")
    key = readers.admit(home, "custodian", replace(readers.EVERYTHING, is_exact=True), Role.CUSTODIAN)
    app = create_app(Settings(workspace=home))
    app.state.answer = lambda *said: answer_on_page(home, *said)

    with TestClient(app, "https://node.example", headers={"Authorization": f"Bearer {key}"}) as custodian:

        def sign(name, settings):
            draft = DRAFT | {"name": name, "settings": {"target": "y", **settings}}
            digest = custodian.post("/v1/drafts", json=draft).json()["digest"]
            checked = custodian.post(f"/v1/drafts/{name}/check", json={})
            return checked, custodian.post("/v1/studies", json={"draft": name, "digest": digest})

        checked, refused = sign("all", {})
        _, signed = sign("study", {"ignore": ["patients.treatment"]})

    assert "cannot be a predictor" in checked.text
    assert (refused.is_success, "'treatment' cannot be a predictor" in refused.text) == (False, True)
    assert signed.is_success
    settings = sites.record("north", "study").proposal.settings
    assert ("sex=male" in settings, "penicillamine" in settings) == (True, False)
