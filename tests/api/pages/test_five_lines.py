"""A page's five lines have at most 120 words, and what they leave out is on the page all the same."""

import re
from collections import defaultdict
from dataclasses import replace

import pytest
from ledgerfed_api.plain_review import in_short
from support.federations import linked_on_paper, paper_study
from support.federations.custodian_office import PLAN, open_office
from support.federations.served_studies import TABLES, on_paper

from ledgerfed.display.wording import abridged, plain_of
from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.studies.genesis import configuration_for, settings_of
from ledgerfed.node.runtime.studies.review.disclosing import disclosure_of
from ledgerfed.protocol.canonical import canonical_json
from ledgerfed.protocol.network.basis import NetworkBasis, Tensor
from ledgerfed.results.statistics.validation.groups import name_groups
from ledgerfed.sdk.validation_proposal import _written_plan
from ledgerfed.tasks.network.settings import NetworkDecisions
from ledgerfed.tasks.transformer.model.risk_inputs import RiskNetwork

MODES = {"open": {"publish_units": True}, "secure-sum": {"privacy": "secure-sum"}, "epsilon": {"epsilon": 4}}
HARD_WORDS = re.compile(r"secret share|collu|committee|0x[0-9a-f]{8}|\s--[a-z]|…")


@pytest.fixture
def sites(tmp_path):
    paper_study.survey().to_csv(tmp_path / "table.csv", index=False)
    return on_paper(tmp_path)


def propose(sites, **keywords):
    return sites.propose("south", "study", sites.root / "table.csv", {"least": 3}, **keywords)


def short_text(record):
    """Return the lines as a page first shows them, which must be short and plain."""
    disclosure = disclosure_of(record)
    assert disclosure.is_complete
    lines = in_short(disclosure.brief(), {})
    text = " ".join(f"{question} {answer}" for question, answer in lines.items())
    assert len(text.split()) <= 120, text
    assert not HARD_WORDS.search(text), text
    assert len([question for question in lines if "role" not in question]) == 5
    return text


@pytest.mark.parametrize("privacy", ["open", "secure-sum"])
@pytest.mark.parametrize(
    "controls", ["", "min_cell = 0\nround_to = 1\nkeep_patients = true\n"], ids=["usual", "weakened"]
)
def test_a_papers_analyses(sites, privacy, controls):
    (plan := sites.root / "plan.toml").write_text(controls + paper_study.PLAN)
    text = short_text(propose(sites, task="statistics", privacy=privacy, options={"plan": str(plan)}))
    assert "2 regressions" in text
    assert "can work out single patients" in text
    assert ("no count is redacted; no count is rounded" in text) == bool(controls)
    assert ("All patients are kept" in text) == bool(controls)


@pytest.mark.parametrize("mode", MODES)
def test_a_risk_model(sites, mode):
    text = short_text(propose(sites, task="risk", target="admitted", **MODES[mode]))
    worst = {"open": "that patient's outcome", "secure-sum": "single patients", "epsilon": "nobody can check"}
    assert worst[mode] in text


@pytest.mark.slow_after_first
@pytest.mark.parametrize("mode", MODES)
def test_a_validation(sites, mode, monkeypatch):
    model = paper_study.model_of_survey(sites, **MODES[mode])
    written = _written_plan(model, defaultdict(lambda: None))
    (plan := sites.root / "plan.toml").write_text(written.text())
    paper_study.score_without_a_chain(monkeypatch)
    text = short_text(propose(sites, task="statistics", options={"plan": str(plan)}))
    assert "not anonymous" in text
    assert ("privacy bound" in text) == (mode == "epsilon")


@pytest.mark.parametrize("privacy", ["open", "secure-sum"])
def test_a_forecast(sites, privacy):
    record = sites.propose("south", "study", TABLES / "south.csv", target="visits", privacy=privacy)
    assert "the newest values" in short_text(record)


@pytest.mark.parametrize("task", ["network", "transformer"])
def test_a_network(sites, task):
    record = propose(sites, task="risk", target="admitted", publish_units=True)
    builtin = RiskNetwork.of(settings_of(record.proposal).basis).text() if task == "transformer" else None
    basis = NetworkBasis((Tensor("weights", (8,)),), (bytes(32),), builtin=builtin)
    members = len(record.invited)
    settings = canonical_json(NetworkDecisions(name="study", members=members, basis=basis).document())
    proposal = replace(record.proposal, task=task, settings=settings.decode())
    proposal = replace(proposal, planned=configuration_for(proposal, members).hash())
    text = short_text(replace(record, signed=replace(record.signed, proposal=proposal)))
    assert "reconstruct training examples" in text


@pytest.mark.parametrize("no_scores", [False, True])
def test_both_roles_of_a_linked_study(sites, no_scores):
    tables = linked_on_paper.write_tables(sites.root, hospitals=1)
    linked_on_paper.propose(sites, "study", tables, no_scores=no_scores)
    for site in (linked_on_paper.SERVICE, "north"):
        assert "no outside review" in short_text(sites.record(site, "study"))


def test_a_long_list_is_cut_and_a_warning_never():
    warning, listed = "danger " * 130, "column " * 200
    assert len(in_short({"What is read": listed}, {})["What is read"].split()) == 117
    assert in_short({"What is read": listed, "What is at risk": warning}, {})["What is at risk"] == warning
    assert in_short({"What is read": abridged("age, sex", "2 columns")}, {}) == {"What is read": "age, sex"}


def test_the_page_has_the_full_lines_and_every_note_of_the_check(tmp_path):
    with open_office(tmp_path) as office:
        office.be_asked(plan=f"min_cell = 2\n{PLAN}")
        check, page = office.check(), office.page()
        brief = disclosure_of(office.sites.record("north", "study")).brief()
    assert all(plain_of(answer) in page for answer in brief.values())
    assert all(line["answer"] in page for line in check["short_brief"])
    assert len(check["plain_brief"]) == len(check["short_brief"]) == len(brief)
    assert len(check["plain_notes"]) == len(check["notes"]) > 0


def test_a_score_without_a_range_is_refused_without_a_flag(sites):
    model = paper_study.model_of_survey(sites, publish_units=True)
    with pytest.raises(InvalidValueError, match=r"its least and its largest score, such as nihss=0\.\.100$"):
        _written_plan(model, defaultdict(lambda: None, against="nihss"))


def test_a_note_names_groups_as_patients():
    words = name_groups(["all", "in the training", "sex = F"])
    assert words == "all patients; the patients in the training; the patients with sex = F"
