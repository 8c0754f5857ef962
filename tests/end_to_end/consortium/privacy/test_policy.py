"""A site's policy: its file, and what it does to proposals, approvals and studies that run."""

import json
import os
import re
from dataclasses import replace
from decimal import Decimal

import pytest
from support.federations.consortium import QUIET
from support.federations.site_studies import patients, risk_model, set_policy, started, table_one
from support.harness.node_processes import called

from ledgerfed.errors import ConfigurationError, ConflictError
from ledgerfed.membership.studies.outline import Outline
from ledgerfed.membership.studies.policy import EXAMPLE, Policy, read_policy, states_family
from ledgerfed.membership.studies.record import Stage
from ledgerfed.node.runtime.health.concerns import concerns_in
from ledgerfed.node.runtime.progress import CallbackReporter
from ledgerfed.node.runtime.storage.directory import MIN_CELL_ACCEPTED, remembered, require_founded
from ledgerfed.node.runtime.storage.patient_record import read_patients, record_path
from ledgerfed.node.runtime.studies.review.declining import Declining
from ledgerfed.node.runtime.studies.running.limits import SiteLimits
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.charter import Stance

PAIR = {"least": 2}


@pytest.fixture
def table(tmp_path):
    return patients(tmp_path / "patients.csv", range(120))


def test_the_example_sets_nothing_and_each_of_its_limits_can_be_set(tmp_path):
    (tmp_path / "policy.toml").write_text(EXAMPLE)
    assert read_policy(tmp_path) == Policy()
    (tmp_path / "policy.toml").write_text(re.sub(r"(?m)^# (\w+ = )", r"\1", EXAMPLE), encoding="utf-16")
    assert read_policy(tmp_path) == Policy(
        tasks=("statistics", "risk"),
        privacy="secure-sum",
        min_cohort=5,
        min_patients=50,
        min_partners=3,
        max_epsilon=Decimal(8),
        min_cell=10,
        round_to=5,
        state_family=False,
    )


@pytest.mark.parametrize(
    ("text", "said"),
    [
        ("min_partner = 3", r"'min_partner' is no limit \(is it min_partners\?\)"),
        ("[policy]\nmin_partners = 3", "'policy' is no limit"),
        ('tasks = "risk"', "tasks is a list of names"),
        ('privacy = "secure"', "privacy is one of"),
        ("privacy = []", "privacy is one of"),
        ("min_cohort = true", "min_cohort is a whole number"),
        ("min_patients = -1", "min_patients is a whole number"),
        ("max_epsilon = nan", "max_epsilon is a number"),
        ('max_epsilon = "8"', "without quotes"),
        ('state_family = "no"', "state_family is true or false"),
        ("tasks = [", "cannot be read"),
        ("", "it is empty"),
    ],
)
def test_a_wrong_policy_is_refused_with_its_file_and_the_reason(tmp_path, text, said):
    (tmp_path / "policy.toml").write_text(text)
    with pytest.raises(ConfigurationError, match=rf"policy\.toml.*{said}"):
        read_policy(tmp_path)
    assert not states_family(tmp_path)


@pytest.mark.parametrize(
    ("policy", "members", "broken"),
    [
        (Policy(tasks=("risk",), privacy="secure-sum", min_cohort=3, min_partners=3), 4, []),
        (Policy(tasks=()), 4, ["tasks"]),
        (
            Policy(privacy="epsilon", min_cohort=4, min_partners=4),
            4,
            ["privacy", "min_cohort", "min_partners"],
        ),
        (Policy(max_epsilon=Decimal(0)), 4, []),
    ],
)
def test_each_limit_holds_at_its_value_and_breaks_beyond(policy, members, broken):
    found = policy.objections(Outline(task="risk", privacy="secure-sum", cohort=3), members)
    assert [re.search(r"\((\w+)\)$", line)[1] for line in found] == broken


@pytest.mark.threat("Y1")
def test_a_node_declines_against_the_policy_and_its_reason_has_no_count_of_the_site(sites, table):
    table_one(sites, "table", table, proposer="south", privacy="open")
    table_one(sites, "hidden", table, proposer="south")
    set_policy(sites, 'privacy = "secure-sum"\nmin_cohort = 5\nmin_patients = 500')
    declining = Declining(sites.home("north"), me := sites.address("north"), QUIET)
    declining.look()
    answer = declining.answered(sites.record("north", "table")).newest(me).answer
    assert (answer.stance, answer.reason) == (
        Stance.DECLINE,
        "against the site's policy: it has open updates, and this site asks for secure aggregation "
        "(privacy); its least cohort is 1, and this site asks for 5 (min_cohort)",
    )
    assert declining.answered(sites.record("north", "hidden")).waits_for(me)  # a policy never approves
    for name, limit in (("table", "privacy"), ("hidden", "min_patients")):
        with pytest.raises(ConflictError, match=rf"\({limit}\).*Nothing was signed"):
            sites.approve("north", name, table)
    assert remembered(sites.record("north", "hidden").folder) is None
    assert not (sites.home("north") / "patients").exists()


def test_a_stricter_policy_takes_an_approval_back_until_the_start(sites, table):
    table_one(sites, "own", table, offer=PAIR)
    table_one(sites, "begun", table, offer=PAIR)
    started(sites, "begun", table)
    set_policy(sites, 'tasks = ["risk"]')
    declining = Declining(sites.home("north"), me := sites.address("north"), QUIET)
    declining.look()
    assert declining.answered(sites.record("north", "own")).stage is Stage.WITHDRAWN
    assert declining.answered(sites.record("north", "begun")).runs_at(me)
    with pytest.raises(ConflictError, match=r"\(tasks\)"):
        table_one(sites, "again", table)


@pytest.mark.threat("Y1")
def test_a_damaged_policy_approves_nothing_and_declines_nothing(sites, table):
    table_one(sites, "table", table, proposer="south")
    set_policy(sites, "tasks = []\nmin_partner = 9")
    heard = []
    declining = Declining(sites.home("north"), me := sites.address("north"), CallbackReporter(heard.append))
    declining.look()
    assert declining.answered(sites.record("north", "table")).waits_for(me)
    assert [(event.name, "'min_partner' is no limit" in event.detail) for event in heard] == [
        ("trouble", True)
    ]
    assert "policy-damaged" in [concern.kind for concern in concerns_in(sites.home("north"))]
    with pytest.raises(ConfigurationError, match="is no limit"):
        sites.approve("north", "table", table)
    with pytest.raises(ConfigurationError, match="is no limit"):
        table_one(sites, "own", table)


@pytest.mark.threat("Y1")
def test_the_least_partners_are_signed_so_that_no_smaller_study_starts(sites, table):
    set_policy(sites, "min_partners = 2")
    set_policy(sites, "min_partners = 3", site="south")
    record = table_one(sites, "table", table, offer=PAIR)
    assert record.newest(sites.address("north")).answer.least == 3
    sites.approve("south", "table", table)
    sites.approve("east", "table", table)
    sites.share()
    assert sites.record("north", "table").possible_charter(record.proposal.invited) is None
    sites.approve("west", "table", table)
    sites.share()
    assert len(sites.record("north", "table").possible_charter(record.proposal.invited).members) == 4


def limits_of(sites, record):
    config = require_founded(record.folder).config
    site = remembered(record.folder).site(record.folder, QUIET)
    limits = SiteLimits(site, config, sites.address("north"))
    return lambda members=record.founders, config=config: limits(config, members, False)


@pytest.mark.threat("Y1")
def test_a_study_that_runs_gets_no_data_while_it_breaks_the_policy(sites, table):
    table_one(sites, "table", table, offer=PAIR)
    record = started(sites, "table", table, partners=("south", "east"))
    objection = limits_of(sites, record)
    assert objection() is None
    set_policy(sites, "min_partners = 2\nmin_cohort = 5\nmin_patients = 120")
    assert objection() is None
    assert "it has 1 other site" in objection(members=(*record.founders[:2], VACANT))
    opened = replace(require_founded(record.folder).config, privacy=None)
    assert "least cohort is 1" in objection(config=opened)
    for text, said in (("min_cohort = 6", "least cohort is 5"), ("min_patients = 121", "too few patients")):
        set_policy(sites, text)
        assert said in objection()
        assert said in sites.done("north", "policy")
    set_policy(sites, "min_cohort = ")
    assert "until its limits can be checked" in objection()
    (sites.home("north") / "policy.toml").unlink()
    assert objection() is None


@pytest.mark.ci
@pytest.mark.threat("Y2")
def test_the_total_epsilon_refuses_an_approval_and_stops_a_study_whose_table_grows_into_another(sites, table):
    set_policy(sites, "max_epsilon = 6")
    risk_model(sites, "first", table, epsilon=4, offer=PAIR)
    with pytest.raises(ConflictError, match="a total epsilon of 8, and this site allows 6"):
        risk_model(sites, "second", patients(sites.root / "later.csv", range(119, 240)), epsilon=4)
    later = patients(sites.root / "later.csv", range(120, 240))
    risk_model(sites, "second", later, epsilon=4, offer=PAIR)
    record = started(sites, "second", later)
    objection = limits_of(sites, record)
    assert objection() is None
    os.utime(patients(later, range(119, 200)), (1, 1))
    assert "a total epsilon of 8" in objection()
    kept = read_patients(record_path(sites.home("north"), record.proposal))
    assert kept.among(["P118", "P119", "P239"]) == {"P119", "P239"}


def test_the_command_writes_an_example_once_and_checks_the_file(sites):
    assert "no limit is set" in sites.done("north", "policy")
    sites.done("north", "policy", "init")
    set_policy(sites, 'tasks = ["statistic"]\nmax_epsilon = 0.5')
    assert "exists" in called("policy", "init", "--dir", str(sites.home("north"))).err
    said = sites.done("north", "policy")
    assert "'statistic' is not installed here (is it statistics?)" in said
    assert "studies without noise give no bound, and pass" in said
    assert json.loads(sites.done("north", "policy", "--json"))["policy"]["max_epsilon"] == "0.5"


def test_a_policy_can_demand_a_stricter_release(sites, table):
    table_one(sites, "table", table, proposer="south", privacy="open")
    for key in ("min_cell", "round_to"):
        set_policy(sites, f"{key} = 10")
        with pytest.raises(ConflictError, match=rf"releases with {key} = 5, and this site asks for 10"):
            sites.approve("north", "table", table)
    set_policy(sites, "min_cell = 5\nround_to = 5")
    assert sites.approve("north", "table", table).stance_of(sites.address("north")) is Stance.APPROVE


@pytest.mark.ci
@pytest.mark.threat("Y1")
def test_a_site_that_has_relied_on_min_cell_accepts_its_new_meaning_before_it_answers(sites, table):
    table_one(sites, "table", table)
    limits = limits_of(sites, started(sites, "table", table, sites.names[1:]))
    (sites.home("north") / MIN_CELL_ACCEPTED).unlink()  # as release 2e47c226 has left it
    assert limits() is None
    set_policy(sites, "min_cohort = 5")
    north = "--dir", str(sites.home("north"))
    assert "ledgerfed policy accept" in called("study", "approve", "table", str(table), "--yes", *north).err
    assert re.search("sends nothing.*min_cell now limits what is released", limits())
    for words in (("policy",), ("study", "show", "table")):
        assert "ledgerfed policy accept" in sites.done("north", *words)
    assert "min_cell now limits what is released" in sites.done("north", "policy", "accept")
    assert "policy accept" not in sites.done("north", "policy")
    assert limits() is None
