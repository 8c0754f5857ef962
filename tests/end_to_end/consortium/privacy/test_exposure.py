"""A study less one with another roster is a site's own table, so nodes wait for that site or for a record."""

import json
from dataclasses import replace

import pytest
from support.federations.consortium import QUIET
from support.federations.site_studies import PLAN, patients, risk_model, started, table_one
from support.harness.node_processes import called

from ledgerfed.audit.charter import CharterSummary, later_answers
from ledgerfed.membership.epochs import without_place
from ledgerfed.membership.federation_file import FOUNDED, write_federation_file
from ledgerfed.membership.own_client import OwnClient
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.node.runtime.members.leaving import approvals_needed, effect_on_studies
from ledgerfed.node.runtime.storage.directory import remembered, require_founded
from ledgerfed.node.runtime.studies.review.exposure import Exposures
from ledgerfed.node.runtime.studies.running.limits import SiteLimits
from ledgerfed.node.runtime.studies.running.lost_contract import MARK
from ledgerfed.node.runtime.studies.running.rosters import FILE, Rosters, write_rosters
from ledgerfed.protocol.change import VACANT

PAIR = {"least": 2}
STAYING = ("north", "south", "east", "west")
pytestmark = pytest.mark.ci


@pytest.fixture
def table(tmp_path):
    return patients(tmp_path / "patients.csv", range(120))


@pytest.fixture
def cohort(sites, table):
    """Five sites have a Table 1; returns the name of the fifth."""
    table_one(sites, "cohort", table)
    return begun(sites, "cohort", table, sites.names[1:]) and sites.names[-1]


def begun(sites, name, table, partners=STAYING[1:]):
    return started(sites, name, table, partners, block=10 + len(StudyBook(sites.home("north")).read()))


def objection(sites, name, *, has_begun=False):
    sites.share()
    record = sites.record("north", name)
    config, site = require_founded(record.folder).config, remembered(record.folder).site(record.folder, QUIET)
    return SiteLimits(site, config, sites.address("north"))(config, record.founders, has_begun)


@pytest.mark.threat("Y4")
def test_the_others_send_nothing_until_the_site_that_declined_allows_it(sites, table, cohort):
    table_one(sites, "later", table)
    assert "If this site declines, the others wait" in sites.done(cohort, "study", "show", "later")
    sites.done(cohort, "study", "decline", "later", "--reason", "No consent")
    begun(sites, "later", table)
    assert f"its difference from 'cohort' would show the figures of {cohort}" in objection(sites, "later")
    assert objection(sites, "cohort") is None
    assert objection(sites, "later", has_begun=True) is None
    refused = called("study", "decline", "later", "--expose", "north", "--dir", str(sites.home(cohort)))
    assert "can only --expose itself" in refused.err
    sites.done(cohort, "study", "decline", "later", "--expose", cohort)
    assert objection(sites, "later") is None
    assert f"accepts exposing {cohort}; its reason: No consent" in sites.done(
        "north", "study", "show", "later"
    )


@pytest.mark.threat("Y4")
def test_each_remaining_operator_overrides_it_by_name_and_that_is_on_the_record(sites, table, cohort):
    table_one(sites, "later", table)
    sites.done("south", "study", "approve", "later", table, "--expose", cohort, "--yes")
    begun(sites, "later", table)
    for name in ("north", "east", "west"):
        [found] = json.loads(sites.done(name, "study", "show", "later", "--json"))["site"]["exposures"]
        assert (found["site"], found["awaited"][0]) == (cohort, name)
        assert f"study approve later --expose {cohort}" in objection(sites, "later")
        sites.done(name, "study", "approve", "later", "--expose", cohort, "--yes")
        sites.share()
    assert objection(sites, "later") is None
    record = sites.record("north", "later")
    later = tuple(one.answer for one in later_answers(record.charter, record.answers))
    acts = CharterSummary(charter=record.charter, later=later, deployed=0, unsigned=(), owner=None).acts
    accepting = [act.member for act in acts if f"figures of 0x{sites.address(cohort).hex()}" in act.detail]
    assert (sorted(accepting), record.leavers) == ([0, 1, 2, 3], ())


def test_a_site_that_joins_a_later_study_is_exposed_too_unless_it_allows_restarts(sites, table):
    table_one(sites, "cohort", table)
    begun(sites, "cohort", table)
    for name, options in (("later", {}), ("allowed", {"allow_restart": True})):
        table_one(sites, name, table)
        sites.approve(sites.names[-1], name, table, client=OwnClient(options=options))
        begun(sites, name, table)
        assert (objection(sites, name) is None) == bool(options)


def test_three_sites_and_other_columns_expose_nobody_and_a_study_that_never_sent_counts_for_nothing(
    sites, table, cohort
):
    table_one(sites, "pair", table, offer=PAIR)
    begun(sites, "pair", table, ["south"])
    (plan := sites.root / "pulse.toml").write_text(
        PLAN.replace("age = {range = [18, 100]}", "pulse = {range = [0, 200]}")
        .replace('["age"]', '["pulse"]')
        .replace('by = "dead"', "")
    )
    sites.propose("north", "pulse", table, task="statistics", options={"plan": str(plan)})
    sites.share()
    begun(sites, "pulse", table)
    assert (objection(sites, "pair"), objection(sites, "pulse")) == (None, None)

    table_one(sites, "waiting", table)
    begun(sites, "waiting", table)
    table_one(sites, "again", table)
    begun(sites, "again", table, sites.names[1:])
    assert "its difference from 'waiting'" in objection(sites, "again")
    StudyBook(sites.home("north")).close_here(sites.record("north", "waiting"))
    assert objection(sites, "again") is None


@pytest.mark.parametrize(("keywords", "waits"), [({"privacy": "secure-sum"}, True), ({"epsilon": 4}, False)])
def test_a_risk_model_of_a_described_outcome_waits_unless_it_has_noise(sites, table, cohort, keywords, waits):
    risk_model(sites, "risk", table, **keywords)
    begun(sites, "risk", table)
    assert (f"figures of {cohort}" in (objection(sites, "risk") or "")) == waits


def test_the_members_on_the_chain_count_before_any_file_has_them(sites, table, cohort):
    table_one(sites, "later", table)
    record = begun(sites, "later", table, sites.names[1:])
    config, site = require_founded(record.folder).config, remembered(record.folder).site(record.folder, QUIET)
    limits = SiteLimits(site, config, sites.address("north"))
    assert limits(config, record.founders, False) is None
    assert f"figures of {cohort}" in limits(config, (*record.founders[:4], VACANT), False)
    (sites.home("north") / FILE).write_text("{")
    assert "sends nothing until its limits can be checked" in limits(config, record.founders, False)


def test_a_removal_says_what_follows_for_the_studies_that_it_concerns(sites, table, cohort):
    table_one(sites, "later", table)
    folder, home = begun(sites, "later", table, sites.names[1:]).folder, sites.home("north")
    file = require_founded(folder)
    (note,) = effect_on_studies(folder, file, 4)
    assert note.endswith(
        f"north, south, east, west must run `ledgerfed study approve later --expose {cohort}`"
    )
    notes = effect_on_studies(home, require_founded(home), 4)
    assert "removed from its studies too (cohort, later)" in notes[0]
    assert notes[-1].endswith(f"later --expose {cohort}`")
    assert approvals_needed(folder, four := without_place(file, 4)) == ()
    assert "study approve later --least 3" in approvals_needed(folder, without_place(four, 3))[0]
    assert approvals_needed(home, four) is None


def note_a_sum(home, file):
    contract, members = file.federation.contract, file.addresses
    write_rosters(home, {contract: Rosters(contract=contract, epoch=0, members=members, sealed=(members,))})


def test_the_consortiums_own_study_counts_with_a_member_that_was_removed_since(sites, table, cohort):
    table_one(sites, "later", table)
    home = sites.home("north")
    config = replace(require_founded(sites.record("north", "cohort").folder).config, name="root")
    note_a_sum(home, file := replace(require_founded(home), configuration=config))
    write_federation_file(home / FOUNDED, without_place(file, 4))
    found = {one.earlier: one.site for one in Exposures(home).of(sites.record("north", "later"))}
    assert found == dict.fromkeys(("root", "cohort"), cohort)


def test_a_closed_study_counts_with_its_sums_though_a_member_left_it_afterwards(sites, table, cohort):
    table_one(sites, "closed", table)
    record, home = begun(sites, "closed", table, sites.names[1:]), sites.home("north")
    note_a_sum(home, require_founded(record.folder))
    sites.done(cohort, "study", "decline", "closed")
    StudyBook(home).close_here(record)
    table_one(sites, "later", table, offer={"invited": STAYING})
    assert [one.earlier for one in Exposures(home).of(sites.record("north", "later"))] == ["cohort", "closed"]


def test_a_lost_study_counts_with_its_founders_though_its_address_is_anothers_now(sites, table, cohort):
    table_one(sites, "anew", table)
    record, home = begun(sites, "anew", table), sites.home("north")
    note_a_sum(home, require_founded(record.folder))  # on paper, all studies have one address
    (sites.record("north", "cohort").folder / MARK).touch()
    assert [(one.earlier, one.site) for one in Exposures(home).of(record)] == [("cohort", cohort)]
