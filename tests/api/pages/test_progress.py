"""A study's Progress tab in each waiting state, and its buttons, in a `World` without nodes."""

import html
import json
import re
from contextlib import ExitStack
from dataclasses import replace

import pytest
from ledgerfed_api.pages.progress import progress_of
from support.federations.site_with_people import ORIGIN, client_of, serving
from support.federations.waiting_world import INVITED, STUDY, World, with_proposal

from ledgerfed.membership.ballot_box import BallotBox
from ledgerfed.membership.consent import Offer, TermsFile
from ledgerfed.membership.federation_file import FOUNDED, read_federation_file
from ledgerfed.membership.motions import Removal
from ledgerfed.membership.studies.policy import policy_path
from ledgerfed.membership.studies.waiting import DAY
from ledgerfed.membership.terms import MemberTerms
from ledgerfed.node.runtime.studies import going_on, mail
from ledgerfed.node.runtime.studies.proposals.answering import answer_study
from ledgerfed.protocol.charter import Stance
from ledgerfed.store.site_record import entries

THREE = INVITED[:3]
BUTTON = re.compile(r"data-body='([^']*)'.*?formaction=\"([^\"]*)\"[^>]*>([^<]*)</button>", re.S)
FOR_TERMINALS = re.compile(r"ledgerfed [a-z]+ [a-z-]|\s--[a-z]|\.toml|\s/[a-z]+/")


def text_of(markup):
    return " ".join(html.unescape(re.sub(r"<[^>]+>", " ", markup)).split())


class Offices:
    """The pages of the sites of a world, as their people read them."""

    def __init__(self, world, stack):
        self.world, self._stack, self._apps = world, stack, {}

    def client(self, site, role="custodian"):
        if site not in self._apps:
            home = self.world.sites.home(site)
            (home / "site.toml").write_text(f'url = "{ORIGIN}"\n')
            self._apps[site] = self._stack.enter_context(serving(home, {}))
            self._apps[site].state.answer = lambda *_: []  # as the page of a running node has
        return client_of(self._apps[site], "--role", role)

    def markup(self, site, role="custodian", path=f"/studies/{STUDY}"):
        answer = self.client(site, role).get(path)
        assert answer.status_code == 200, answer.text
        return answer.text

    def text(self, site, role="custodian", path=f"/studies/{STUDY}"):
        return text_of(self.markup(site, role, path).partition("<main")[2])

    def buttons(self, site, role="custodian", study=STUDY):
        markup = self.markup(site, role, f"/studies/{study}")
        return {label: (path, json.loads(body)) for body, path, label in BUTTON.findall(markup)}

    def press(self, site, label, study=STUDY):
        path, body = self.buttons(site, study=study)[label]
        answer = self.client(site).post(path, json=body)
        assert (answer.status_code, answer.json().get("repeated")) == (200, False), answer.text
        self.world.step()

    def steps(self, site):
        steps = re.findall(r'<li class="(\w+)"[^>]*>\s*<strong>([^<]*)', self.markup(site))
        return {title: status for status, title in steps}


@pytest.fixture(scope="module")
def proposed(tmp_path_factory):
    return with_proposal(tmp_path_factory.mktemp("proposed"))


@pytest.fixture
def world(proposed, tmp_path, monkeypatch):
    return World(proposed, tmp_path, monkeypatch)


@pytest.fixture
def offices(world):
    with ExitStack() as stack:
        yield Offices(world, stack)


def approve(world, *sites):
    for site in sites:
        world.approve(site)
    world.step()


def lose_west(world, *, after_first_sum):
    approve(world, *INVITED[1:])
    if after_first_sum:
        world.seal()
    world.away.add("west")
    world.step()


def test_three_go_on_without_a_silent_site_after_one_press_of_each(world, offices):
    approve(world, "south", "east")
    assert offices.steps("north") == {
        **{"Proposed": "done", "Sites answer": "now"},
        **dict.fromkeys(("Start", "Sums", "Results", "Closed"), "ahead"),
    }
    assert "Waiting for an answer from west." in offices.text("north")
    assert "Nothing waits for you" in offices.text("east", path="/")
    assert re.search("With so few, .* can read all of this site's figures", offices.text("south"))
    offices.press("south", "Go on with 3")
    assert ("The study line waits for your consent to fewer sites", "/studies/line") in mail._news(
        world.sites.home("east"), {}, world.now
    )
    assert offices.buttons("south") == {}
    assert "Yet to press “Go on with 3”: north and east." in offices.text("south", "reader")
    assert "line waits for a decision of this site. Next: Go on with 3." in offices.text("east", path="/")
    for site in ("north", "east"):
        offices.press(site, "Go on with 3")
    assert (world.summary("east").state, world.summary("east").members) == ("running", THREE)
    assert offices.steps("east")["Sums"] == "now"
    actions = [entry["action"] for entry in entries(world.sites.home("east"))]
    assert actions == ["approve for 3 members", "start without west"]


def test_a_press_from_before_the_last_answer_signs_nothing(world, offices):
    approve(world, "south", "east")
    path, body = offices.buttons("north")["Go on with 3"]
    approve(world, "west")
    assert offices.client("north").post(path, json=body).status_code == 409
    assert world.record("north", STUDY).fewest(world.addresses["north"]) == 4


def test_a_site_is_not_offered_fewer_members_than_its_policy_asks_for(world, offices):
    approve(world, "south", "east")
    path, body = offices.buttons("north")["Go on with 3"]
    policy_path(world.sites.home("north")).write_text("min_partners = 3\n")
    assert offices.buttons("north") == {}
    assert "policy asks for 4 members or more" in offices.text("north")
    assert offices.client("north").post(path, json=body).status_code == 409


@pytest.mark.parametrize("cause", ["a refusal", "the deadline"])
def test_three_go_on_when_no_further_answer_can_be_awaited(world, offices, cause):
    approve(world, "south", "east")
    if cause == "a refusal":
        answer_study(world.sites.home("west"), STUDY, Stance.DECLINE)
    world.step(1 if cause == "a refusal" else 15 * DAY)
    assert "Waiting for north, south and east to agree to a smaller study." in offices.text("east")
    for site in THREE:
        offices.press(site, "Go on with 3")
    assert world.summary("north").members == THREE


def test_a_proposer_whom_all_have_declined_invites_another_site(world, offices):
    for site in INVITED[1:]:
        answer_study(world.sites.home(site), STUDY, Stance.DECLINE)
    world.step()
    offices.press("north", "Invite coast")
    assert "Waiting for an answer from coast." in offices.text("north")


def test_another_approver_starts_a_study_whose_proposer_is_away(world, offices):
    world.away.add("north")
    approve(world, *INVITED[1:])
    assert "Waiting for the node of north to start the study." in offices.text("east")
    offices.press("east", "Start it from this site")
    assert world.summary("east").contract is not None


def test_one_press_consents_and_votes_out_a_site_that_holds_up_the_first_sum(world, offices, monkeypatch):
    def vote(folder, member):
        BallotBox(folder).cast(Removal(read_federation_file(folder / FOUNDED).places[member]))
        world.vote(folder.parents[1].name, member)

    monkeypatch.setattr(going_on, "remove_member", vote)  # the world has no chain
    lose_west(world, after_first_sum=False)
    assert "Waiting for west to send the first sum. This site's node does not hear west." in offices.text(
        "north"
    )
    offices.press("north", "Go on with 3")
    assert "Yet to press “Go on with 3”: south and east." in offices.text("north")
    for site in ("south", "east"):
        offices.press(site, "Go on with 3")
    assert (world.summary("north").members, world.summary("north").wait) == (THREE, None)
    assert "west removed" in offices.text("north")


def test_a_study_that_has_lost_a_site_for_good_is_closed_and_gets_a_successor(world, offices, monkeypatch):
    monkeypatch.setattr(
        "ledgerfed.node.runtime.studies.ending.closing._with_bundle", lambda closing, *_: closing
    )
    lose_west(world, after_first_sum=True)
    page = offices.markup("north")
    assert "Waiting for west to send again." in page
    assert f'href="/propose?predecessor={STUDY}">Draft a successor' in page
    offices.press("north", "Vote to close it")
    assert offices.buttons("north") == {}
    assert "Closing it for all takes 2 more of south, east and west." in offices.text("south")
    world.step(15 * DAY)
    offices.press("north", "Close it for this site")
    assert offices.steps("north")["Closed"] == "done"


def test_going_on_asks_to_accept_what_the_difference_from_an_earlier_study_shows(world, offices):
    approve(world, *INVITED[1:])
    world.seal()
    settings = {"task": "statistics", "options": {"plan": str(world.sites.root / "plan.toml")}}
    world.sites.propose("north", "again", world.tables / "north.csv", {"invited": INVITED}, **settings)
    world.sites.share()
    for site in THREE[1:]:
        world.approve(site, "again")
    world.sites.share()
    page = offices.markup("north", path="/studies/again")
    assert "required> I accept that the difference from line shows the figures of west." in page
    offices.press("north", "Go on with 3", "again")
    assert world.summary("north", "again").own.exposes == ("west",)


def test_a_study_that_exposes_a_site_names_who_can_accept_and_that_site_can(world, offices):
    settings = {"task": "statistics", "options": {"plan": str(world.sites.root / "plan.toml")}}
    answer_study(world.sites.home("west"), STUDY, Stance.DECLINE)
    for site in THREE:
        world.approve(site, least=3)
    world.step()
    world.seal()
    world.sites.propose("north", "again", world.tables / "north.csv", {"invited": INVITED}, **settings)
    world.sites.share()
    world.follow_too("again")
    for site in INVITED[1:]:
        world.approve(site, "again")
    world.step()

    awaited = "Waiting for west, or else north, south and east, to accept that this study would show"
    for site in INVITED:
        assert awaited in offices.text(site, path="/studies/again")
    offices.press("west", "Accept that the difference from line shows the figures of west", "again")
    assert "Waiting for west, or else" not in offices.text("north", path="/studies/again")


def test_a_custodian_accepts_changed_terms(world, offices):
    approve(world, *INVITED[1:])
    terms = TermsFile(world.folder("north"))
    offer = Offer(1, False, ("a sum needs 3 members, not 4",), MemberTerms.of(world.chain[STUDY].config))
    terms.change(lambda consent: replace(consent, offers=(offer,)))
    assert "What changes: a sum needs 3 members, not 4." in offices.text("north")
    offices.press("north", "Accept the new terms")
    assert (terms.read().offers, terms.read().terms) == ((), offer.terms)


def test_a_proposal_that_has_lapsed_can_be_copied(world, offices):
    world.step(40 * DAY)
    assert offices.steps("north")["Sites answer"] == "stopped"
    assert f'href="/propose?copy={STUDY}">Copy as a new draft' in offices.markup("north", "researcher")
    assert "Copy as a new draft" not in offices.markup("north", "reader")


@pytest.mark.parametrize("role", ["researcher", "reader"])
def test_others_than_a_custodian_get_no_button_and_no_command(world, offices, role):
    def check():
        for path in ("/", *(f"/studies/{STUDY}?tab={tab}" for tab in ("progress", "results", "audit"))):
            assert FOR_TERMINALS.findall(offices.text("north", role, path)) == [], path
        assert offices.buttons("north", role) == {}

    approve(world, "south", "east")
    check()
    lose_west(world, after_first_sum=False)
    check()
    assert "It waits for this site's custodian." in offices.text("north", role)
    world.away.add("north")
    world.step(DAY)
    check()


def test_a_running_study_names_whose_part_of_the_round_it_awaits(world):
    approve(world, *INVITED[1:])
    path = world.folder("north") / "peers.json"
    turnout = {"faults": 1, "said": {}, "sent": [0, 2], "since": world.now, "coming": [], "unsigned": []}
    note = json.loads(path.read_text()) | {"turnout": turnout}
    path.write_text(json.dumps(note))
    assert progress_of(world.summary("north")).headline == "Waiting for south and west to send for round 1."
    note["standing"]["phase"] = "sealed"
    path.write_text(json.dumps(note))
    assert "west to check and sign round 1." in progress_of(world.summary("north")).headline


def test_a_finished_study_waits_for_the_check_of_its_outputs(world):
    approve(world, *INVITED[1:])
    finished = replace(world.summary("north"), state="finished", last_round=3)
    for outputs, current in ((["waiting", "released"], "Output check"), (["released"], "Results")):
        steps = progress_of(finished, outputs).steps
        assert [step.title for step in steps if step.status == "now"] == [current]
    steps = progress_of(finished, ["released", "refused"]).steps
    assert "2 of 2 decided, 1 not released" in [step.note for step in steps]
