"""A site's policy and its record of patients count a linked study by the site's role."""

import json
from dataclasses import replace

import pytest
from support.federations.consortium import QUIET
from support.federations.linked_on_paper import SERVICE, in_groups, propose, respelt, start, write_tables
from support.federations.served_studies import on_paper
from support.federations.site_studies import patients, risk_model, set_policy, view

import ledgerfed as lf
from ledgerfed.errors import ConflictError
from ledgerfed.membership.studies.outline import Outline
from ledgerfed.node.runtime.storage.directory import remembered, require_founded
from ledgerfed.node.runtime.storage.patient_record import read_patients, record_path
from ledgerfed.node.runtime.studies.review.declining import Declining
from ledgerfed.node.runtime.studies.review.policy_check import check_policy
from ledgerfed.node.runtime.studies.running.limits import SiteLimits
from ledgerfed.protocol.document import without_unset

TOO_MUCH = r"total epsilon of {}, and this site allows 4 \(max_epsilon\)\. Nothing was signed"


@pytest.fixture
def sites(tmp_path):
    return on_paper(tmp_path, ("north", "south", SERVICE))


@pytest.fixture
def tables(tmp_path):
    return write_tables(tmp_path / "tables")


def answer_of_node(sites, site, name):
    """Return the newest answer of a site, once its node has held the proposal against the policy."""
    declining = Declining(sites.home(site), sites.address(site), QUIET)
    declining.look()
    newest = declining.answered(sites.record(site, name)).newest(sites.address(site))
    return newest and newest.answer


def objection_of_node(sites, site, name):
    record = sites.record(site, name)
    config = require_founded(record.folder).config
    limits = SiteLimits(remembered(record.folder).site(record.folder, QUIET), config, sites.address(site))
    return limits(config, record.founders, False)


def test_of_two_studies_at_epsilon_3_the_second_is_refused_under_a_limit_of_4(sites, tables):
    for site in ("north", SERVICE):
        set_policy(sites, "max_epsilon = 4", site)
    propose(sites, "first", tables)
    propose(sites, "second", tables)  # the service spends nothing
    sites.approve("north", "first", tables["north"])
    with pytest.raises(ConflictError, match=TOO_MUCH.format(6)):
        sites.approve("north", "second", tables["north"])
    grouped = respelt(tables["north"], sites.root / "grouped.csv", in_groups)
    with pytest.raises(ConflictError, match=TOO_MUCH.format(6)):
        sites.approve("north", "second", grouped)
    sites.approve("north", "second", respelt(tables["north"], sites.root / "others.csv", "x{}".format))


def test_a_rerun_spends_epsilon_again(sites, tables):
    set_policy(sites, "max_epsilon = 4")
    propose(sites, "first", tables)
    sites.approve("north", "first", tables["north"])
    start(sites, "first")
    sites.done(SERVICE, "study", "propose", "again", "--from", "first", "--purpose", "Why")
    sites.share()
    overlap = view(sites, "again", tables["north"]).overlap.document()
    assert (overlap["spent"], overlap["planned"]) == (
        {"epsilon": "3", "delta": "1e-06"},
        {"epsilon": "6", "delta": "2e-06"},
    )
    with pytest.raises(ConflictError, match=TOO_MUCH.format(6)):
        lf.consortium(sites.home("north")).studies["again"].approve()


@pytest.mark.parametrize("is_risk_first", [True, False])
@pytest.mark.slow_after_first
def test_it_adds_up_with_a_risk_study_that_writes_the_id_in_groups(sites, tables, is_risk_first):
    set_policy(sites, "max_epsilon = 4")
    cases = patients(sites.root / "cases.csv", range(859, 920), spelling="943 076 5{}")  # one is a user
    risk_model(sites, "risk", cases, proposer="south", epsilon=1.5)
    propose(sites, "alarm", tables)
    first, second = [("risk", cases), ("alarm", tables["north"])][:: 1 if is_risk_first else -1]
    sites.approve("north", *first)
    assert view(sites, *second).overlap.document()["studies"][0]["patients"] == 1
    with pytest.raises(ConflictError, match=TOO_MUCH.format(4.5)):
        sites.approve("north", *second)


@pytest.mark.slow
def test_a_record_of_an_earlier_release_rules_no_patient_out_until_its_node_renews_it(sites, tables):
    cases = patients(sites.root / "cases.csv", range(60), spelling="111 000 {:04}")
    record = risk_model(sites, "risk", cases, epsilon=2)
    path = record_path(sites.home("north"), record.proposal)
    stored = json.loads(path.read_text())
    path.write_text(json.dumps({key: stored[key] for key in ("version", "study", "marks")}))
    propose(sites, "alarm", tables)
    overlap = view(sites, "alarm", tables["north"]).overlap
    assert (overlap.planned.epsilon, "an earlier release" in overlap.shared[0].said) == (5, True)
    sites.approve("north", "risk", cases)
    assert view(sites, "alarm", tables["north"]).overlap.planned.epsilon == 3


@pytest.mark.parametrize("policy", ['privacy = "epsilon"', 'privacy = "secure-sum"', "min_cohort = 50"])
@pytest.mark.slow_after_first
def test_a_hospital_meets_each_privacy_limit_and_the_service_none(sites, tables, policy):
    set_policy(sites, policy)
    propose(sites, "alarm", tables)
    assert answer_of_node(sites, "north", "alarm") is None
    sites.approve("north", "alarm", tables["north"])
    start(sites, "alarm")
    assert objection_of_node(sites, "north", "alarm") is None
    assert check_policy(sites.home("north")).document()["studies"][0]["objections"] == []

    set_policy(sites, policy, SERVICE)
    limit = f"({policy.split()[0]})"
    assert limit in objection_of_node(sites, SERVICE, "alarm")
    [study] = check_policy(sites.home(SERVICE)).document()["studies"]
    assert (study["privacy"], study["epsilon"], limit in study["objections"][0]) == ("open", None, True)
    with pytest.raises(ConflictError, match="Nothing was signed") as refusal:
        propose(sites, "other", tables)
    assert "updates" not in str(refusal.value)


@pytest.mark.slow
def test_a_node_declines_an_epsilon_above_its_limit_and_stops_when_the_limit_is_lowered(sites, tables):
    for name in ("first", "second"):
        propose(sites, name, tables)
        sites.approve("north", name, tables["north"])
    for site in ("south", SERVICE):
        set_policy(sites, "max_epsilon = 2", site)
    assert "and this site allows 2 in all (max_epsilon)" in answer_of_node(sites, "south", "first").reason
    assert answer_of_node(sites, SERVICE, "first").reason == ""
    start(sites, "second")
    set_policy(sites, "max_epsilon = 4")
    assert "total epsilon of 6" in objection_of_node(sites, "north", "second")
    assert objection_of_node(sites, SERVICE, "second") is None


def test_the_record_keeps_the_role_and_a_plug_in_is_judged_by_its_stated_epsilon(sites, tables):
    propose(sites, "alarm", tables)
    proposal = sites.approve("north", "alarm", tables["north"]).proposal
    kept = read_patients(record_path(sites.home("north"), proposal)).about.outline
    assert (kept.role, kept.privacy, float(kept.epsilon), kept.delta) == ("invited", "epsilon", 3, "1e-06")
    assert Outline.proposed(replace(proposal, task="stranger")) == replace(kept, task="stranger", cohort=None)
    assert Outline.from_document(without_unset(kept.document(), ["min_cell", "round_to"])) == kept
