"""What a service and a hospital read before they sign."""

import json
import re
from dataclasses import replace

import pytest
from support.federations.linked_on_paper import SERVICE, propose, start, write_tables
from support.federations.served_studies import on_paper

from ledgerfed.membership.epochs import resized
from ledgerfed.membership.terms import MemberTerms, weakened
from ledgerfed.node.runtime.privacy_line import tell_privacy
from ledgerfed.node.runtime.progress import CallbackReporter
from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.node.runtime.studies.review.disclosing import disclosure_of
from ledgerfed.protocol.change import VACANT
from ledgerfed.tasks.linked.task import LinkedOutcomes

PROMISED = (
    "experimental",
    "no outside review",
    "any ids, up to its size",
    "it gets their scores",
    "steer what the scores show",
    "epsilon does not protect the service",
    "two noisy totals and two noisy counts from each hospital",
    "each hospital adds its own noise, so that bound needs nobody else",
    "a rerun spends epsilon again",
    "nobody can check the linkage, the noise, the outcomes or the fit",
    "'nhs number'",
    "numbers, such as 48",
)
OF_OTHER_SCHEMES = re.compile(
    r"\bupdates?\b|\bexact\b|\bshares?\b|\bsums?\b|no differential privacy|secure aggregation|enough members"
    r"|collude|difference|redact|\bcells?\b|privacy(:| is) open"
)


@pytest.fixture(scope="module")
def tables(tmp_path_factory):
    return write_tables(tmp_path_factory.mktemp("tables"), hospitals=3)


@pytest.fixture(scope="module")
def sites(tmp_path_factory, tables):
    sites = on_paper(tmp_path_factory.mktemp("sites"))
    propose(sites, "quiet", tables, no_scores=True)
    propose(sites, "alarm", tables, id_kind="NHS number", outcome_event="death within 30 days")
    for hospital in ("north", "south", "west"):
        sites.approve(hospital, "alarm", tables[hospital])
    start(sites, "alarm")
    return sites


def require_true(text, own_role):
    text = text.lower()
    assert [words for words in PROMISED if words not in text] == []
    assert OF_OTHER_SCHEMES.findall(text) == []
    other = "a hospital" if own_role == "the service" else "the service"
    assert re.search(rf"this site('s role:| is) {own_role}", text).end() < text.index(f"{other} brings")


@pytest.mark.parametrize(("site", "role"), [("north", "a hospital"), (SERVICE, "the service")])
def test_show_and_terms_say_what_each_role_gives_and_learns(sites, site, role):
    require_true(sites.done(site, "study", "show", "alarm"), role)
    require_true(sites.done(site, "terms", "--study", "alarm"), role)
    shown = json.loads(sites.done(site, "study", "show", "alarm", "--json"))
    require_true("\n".join(f"{line['question']}: {line['answer']}" for line in shown["brief"]), role)
    disclosure = shown["disclosure"]
    assert (shown["privacy"], disclosure["roles"][0]["name"]) == ("messages", role)
    assert "the outcome (1 for 'death within 30 days', else 0)" in sites.done(site, "study", "show", "alarm")
    assert (disclosure["epsilon"] is None) == (site == SERVICE)


@pytest.mark.parametrize(("is_proposer", "role"), [(False, "a hospital"), (True, "the service")])
def test_a_node_says_the_same(sites, is_proposer, role):
    heard, config = [], require_founded(sites.record("north", "alarm").folder).config
    tell_privacy(CallbackReporter(heard.append), config, is_proposer=is_proposer)
    require_true(heard[0].detail, role)


def test_a_dry_run_says_the_same_also_for_two_members(sites, tables):
    options = "--task", "linked", "--modality", f"vitals={tables['vitals']}", "--id-kind", "NHS number"
    words = "study", "propose", "draft", tables["users"], *options, "--invite", "north", "--dry-run"
    require_true(sites.done(SERVICE, *words), "the service")


def test_without_scores_none_is_promised_and_hospitals_still_learn_who_is_a_user(sites):
    said = sites.done("north", "study", "show", "quiet")
    assert "are the service's users, and no scores" in said
    assert "can test who is a user" in said
    assert not re.search("gets their scores|sealed score|steer", said)


def test_a_task_that_describes_no_roles_gets_the_worst_case(sites, monkeypatch):
    described = LinkedOutcomes.data_use
    monkeypatch.setattr(LinkedOutcomes, "data_use", lambda *given: replace(described(*given), roles=None))
    said = "\n".join(disclosure_of(sites.record("north", "alarm")).lines())
    assert "members can read whatever the task's messages show of a single patient" in said
    assert OF_OTHER_SCHEMES.findall(said) == []


def test_losing_a_hospital_asks_for_no_new_terms(sites):
    file = require_founded(sites.record("north", "alarm").folder)
    smaller = resized(file.config, (*file.addresses[:3], VACANT))
    assert len(smaller.committee) == 3
    assert weakened(MemberTerms.of(file.config), MemberTerms.of(smaller)) == ()
