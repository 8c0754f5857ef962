"""What a proposal would disclose, as a data-protection officer reads it."""

import json
from dataclasses import replace
from pathlib import Path

import pytest
from support.federations.site_studies import patients, risk_model, started, table_one
from support.histories.plug_in_walks import loaded_tasks

from ledgerfed.membership import task
from ledgerfed.membership.studies.genesis import configuration_for, settings_of
from ledgerfed.membership.studies.outline import Outline
from ledgerfed.node.runtime.studies.review.disclosing import disclosure_of
from ledgerfed.protocol.canonical import canonical_json
from ledgerfed.protocol.network.basis import NetworkBasis, Tensor
from ledgerfed.tasks.network.settings import NetworkDecisions
from ledgerfed.tasks.transformer.model.risk_inputs import RiskNetwork

TESTS = Path(__file__).parents[3]
TABLES = TESTS.parent / "docs" / "tutorial"


@pytest.fixture
def table(tmp_path):
    return patients(tmp_path / "patients.csv", range(120))


def words(found):
    json.dumps(found.document())
    return "\n".join(found.lines())


def changed(record, **fields):
    return replace(record, signed=replace(record.signed, proposal=replace(record.proposal, **fields)))


def test_statistics_name_their_columns_and_what_holds_with_all_and_with_the_fewest_members(sites, table):
    table_one(sites, "table", table, offer={"least": 2, "purpose": "Fully anonymous; reads only the pulse."})
    found = disclosure_of(sites.record("east", "table"))
    assert [read.columns for read in found.reads] == [("age", "dead")]
    assert [(one.members, one.colluders, one.summands) for one in found.sizes] == [(5, 2, 5), (2, 1, 2)]
    said = words(found)
    assert "pulse" not in said
    assert "anonymous" not in said
    assert "the one other member, if the study has its fewest members" in said
    assert "a sum of two hides nothing" in said
    assert "there is no differential privacy" in said
    assert "each site's size" in said
    assert "a least cell size protects against no member" in said
    assert "can steer a fit and read single patients" in said
    *_, sees, risk = found.brief().values()
    assert sees.startswith("any member can work out some of this site's figures, and the one other member")
    assert risk.startswith("members can work out single patients")
    keys = [one.key for one in found.readers]
    assert keys == ["members", "colluders", "auditors", "public", "consortium", "relays", "chain"]
    assert [one.members for one in disclosure_of(started(sites, "table", table)).sizes] == [2]


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize(
    ("keywords", "privacy", "cohort", "said", "unsaid"),
    [
        ({"publish_units": True}, "open", 5, "every update of this site", "shares"),
        ({"privacy": "secure-sum"}, "secure-sum", 3, "a patient is in 6 fits at most", "information matrix"),
        ({"epsilon": 4}, "epsilon", 1, "a patient enters one of them at most", "no differential privacy"),
    ],
)
def test_a_risk_model_is_told_by_its_privacy_mode(sites, table, keywords, privacy, cohort, said, unsaid):
    record = risk_model(sites, "risk", table, **keywords)
    found = disclosure_of(sites.record("east", "risk"))
    assert (found.privacy, Outline.proposed(record.proposal).cohort) == (privacy, cohort)
    assert [read.columns for read in found.reads] == [("dead", "age", "pulse")]
    assert said in words(found)
    assert unsaid not in words(found)
    *_, sees, risk = found.brief().values()
    assert ("columns differ in only one patient" in risk) == (privacy == "open")
    who, what = {
        "open": ("audit bundle", "that patient's outcome"),
        "secure-sum": ("any member", "can read single patients"),
        "epsilon": ("take away all noise", "only if enough members add their noise"),
    }[privacy]
    assert (who in sees, what in risk) == (True, True)


def test_a_forecast_says_that_it_goes_on_and_that_one_series_has_no_cover(sites):
    found = disclosure_of(sites.propose("south", "visits", TABLES / "south.csv", target="visits"))
    assert found.reads[0].columns[0] == "visits"
    assert "no end date" in words(found)
    assert "if a site has only one series" in words(found)
    assert "the newest values" in found.brief()["What is at risk"]


@pytest.mark.parametrize("is_builtin", [False, True], ids=["network", "transformer"])
def test_a_network_says_that_its_updates_are_open_and_who_reads_the_data(sites, table, is_builtin):
    record = risk_model(sites, "net", table, publish_units=True)
    builtin = RiskNetwork.of(settings_of(record.proposal).basis).text() if is_builtin else None
    basis = NetworkBasis((Tensor("weights", (8,)),), (bytes(32),), builtin=builtin)
    settings = canonical_json(NetworkDecisions(name="net", members=5, basis=basis).document()).decode()
    record = changed(record, task="transformer" if is_builtin else "network", settings=settings)
    found = disclosure_of(changed(record, planned=configuration_for(record.proposal, 5).hash()))
    assert (found.privacy, found.sizes[0].colluders) == ("open", None)
    assert found.reads[0].columns == (("dead", "age", "pulse") if is_builtin else ())
    assert ("this site's own client" in words(found)) != is_builtin
    assert "Training examples can be reconstructed" in words(found)
    assert "can reconstruct training examples" in found.brief()["What is at risk"]


def test_settings_that_give_other_rules_than_the_proposer_signed_promise_nothing(sites, table):
    table_one(sites, "table", table)
    record = sites.record("east", "table")
    for fields in ({"planned": bytes(32)}, {"settings": "[]"}, {"settings": '{"task":"risk"}'}):
        found = disclosure_of(changed(record, **fields))
        assert (found.is_complete, found.results) == (False, ())
        assert "it cannot be approved" in words(found)
        assert found.brief()["What is at risk"].startswith("not known")


@pytest.mark.threat("Y1")
def test_a_plug_in_is_loaded_only_once_the_member_names_it(sites, table, monkeypatch, request):
    monkeypatch.syspath_prepend(TESTS / "tasks" / "plug_in")
    task._registered.cache_clear()
    request.addfinalizer(task._registered.cache_clear)
    sites.propose("south", "means", patients(table, range(120), heading=None), task="means")
    sites.share()
    record, loaded = sites.record("east", "means"), loaded_tasks(monkeypatch)
    found = disclosure_of(record)
    assert (found.is_complete, found.privacy, Outline.proposed(record.proposal).cohort) == (
        False,
        "open",
        None,
    )
    assert "add --task means" in words(found)
    assert not disclosure_of(changed(record, task="risk")).is_complete
    assert not loaded
    assert "ledgerfed cannot check what it reads or sends" in words(disclosure_of(record, "means"))
    assert "the node's rights" in disclosure_of(record, "means").brief()["What is at risk"]
    assert "means" in loaded
