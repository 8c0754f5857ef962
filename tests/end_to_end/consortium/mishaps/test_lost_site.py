"""What `status` and the pages say when a statistics study loses a site, in a `World` without nodes."""

import html
import json
import re
from dataclasses import asdict, replace

import pytest
from support.federations.following_status import next_commands
from support.federations.site_with_people import ORIGIN, client_of, serving
from support.federations.waiting_world import INVITED, NAMES, STUDY, World, with_proposal

from ledgerfed.display.wording import plain_of
from ledgerfed.membership.studies.waiting import clock
from ledgerfed.node.runtime.chain.watch import ChainSight
from ledgerfed.node.runtime.health.concerns import concerns_in
from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.node.runtime.studies.lost_site import with_lacking_sites
from ledgerfed.node.runtime.studies.member_names import member_names
from ledgerfed.node.runtime.studies.running.shrinking import Shrinking
from ledgerfed.results.value import Results

THREE, SUCCESSOR = INVITED[:3], f"{STUDY}-2"
PROPOSING = [
    *("study", "propose", SUCCESSOR, "--from", STUDY, "--invite", "north,south,east"),
    *("--purpose", "The plan of line, without west"),
]


@pytest.fixture(scope="module")
def proposed(tmp_path_factory):
    return with_proposal(tmp_path_factory.mktemp("proposed"))


@pytest.fixture
def world(proposed, tmp_path, monkeypatch):
    monkeypatch.setattr(
        "ledgerfed.node.runtime.studies.ending.closing._with_bundle", lambda closing, *_: closing
    )
    return World(proposed, tmp_path, monkeypatch)


def lose(world, *lost, after_a_sum=True):
    for name in INVITED[1:]:
        world.approve(name)
    world.step()
    if after_a_sum:
        world.seal()
    world.away.update(lost)
    world.step()


def told(world, name, lost="west"):
    concerns = [*map(asdict, concerns_in(world.sites.home(name)))]
    return next_commands({"concerns": concerns}, lost)


def follow(world, name):
    (words,) = told(world, name)
    world.sites.done(name, *words)
    if words[1] == "propose":
        world.sites.share()
        world.studies.append(SUCCESSOR)
        for member in NAMES:
            folder = world.folder(member, SUCCESSOR)
            world.shrinking[member, SUCCESSOR] = Shrinking(folder, world.addresses[member], print)
    world.step()
    return " ".join(words)


def add_to_note(folder, **facts):
    path = folder / "peers.json"
    path.write_text(json.dumps(json.loads(path.read_text()) | facts))


@pytest.mark.parametrize("is_removed", [False, True])
def test_each_step_leads_to_the_next_and_the_exposure_takes_each_members_word(world, is_removed):
    lose(world, "west")
    if is_removed:
        world.remove("west")
        world.step()
    assert told(world, "south") == [PROPOSING]
    follow(world, "south")
    assert told(world, "south") == []
    assert [follow(world, name) for name in ("north", "east")] == ["study approve line-2 --yes"] * 2
    for name in THREE:
        world.seal()
        assert SUCCESSOR not in world.summed
        assert "west has no part in it and can sign nothing" in world.summary(name, SUCCESSOR).detail
        assert follow(world, name) == "study approve line-2 --expose west --yes"
    assert "accepts exposing west" in world.sites.done("east", "study", "show", SUCCESSOR)
    world.seal()
    for name in THREE:
        assert follow(world, name) == "study close line"
        assert (world.summary(name).state, concerns_in(world.sites.home(name))) == ("closed", ())
    headings = [with_lacking_sites(world.folder("east", study), Results()).heading for study in world.studies]
    assert headings == ["", "These results lack west, which took part in the study before this one."]


def test_status_says_for_whom_it_waits_since_when_and_what_a_successor_shows(world):
    lose(world, "west")
    (concern,) = concerns_in(world.sites.home("north"))
    started = world.record("north", STUDY).start.start.time
    assert (concern.kind, concern.members, concern.since) == ("study-held-up", ("west",), started)
    assert concern.remedy.startswith(f"It has waited for west since {clock(started)}, and goes on by itself")
    assert "can show the figures of west" in concern.remedy
    assert "`" not in plain_of(concern.remedy)
    add_to_note(world.sites.home("north"), url=None)
    for words in (["status"], ["status", "--study", STUDY], ["study", "show", STUDY]):
        assert concern.remedy in world.sites.done("north", *words)
    world.away.clear()
    world.step()
    assert concerns_in(world.sites.home("north")) == ()


def test_a_withdrawn_successor_leaves_its_name_taken(world):
    lose(world, "west")
    follow(world, "south")
    world.sites.done("south", "study", "close", SUCCESSOR)
    world.step()
    assert told(world, "north")[0][:3] == ["study", "propose", "line-3"]


def test_before_the_first_sum_the_study_itself_goes_on(world):
    lose(world, "west", after_a_sum=False)
    assert "It has opened no sum" in world.summary("north").wait.steps
    assert [follow(world, name) for name in THREE] == ["study approve line --least 3 --yes"] * 3
    assert told(world, "north") == [["remove", "west", "--study", STUDY]]


def test_too_few_to_remove_the_lost_take_a_successor_also_before_the_first_sum(world):
    lose(world, "east", "west", after_a_sum=False)
    steps = world.summary("north").wait.steps
    assert "--invite north,south " in steps
    assert "has opened no sum, but if it did, the difference would show the figures of east, west" in steps


def test_a_site_that_hears_nobody_is_not_led_to_a_successor(world):
    lose(world, *INVITED[1:])
    add_to_note(world.folder("north"), index=0)
    (concern,) = concerns_in(world.sites.home("north"))
    assert "check this machine's own network" in concern.remedy
    assert "propose" not in concern.remedy


def test_a_proposal_starts_without_a_site_that_is_not_heard_and_waits_for_one_that_is(world):
    for name in THREE[1:]:
        world.approve(name)
    world.step()
    assert told(world, "north") == []
    for name in THREE:
        add_to_note(world.sites.home(name), away=[3])
        assert follow(world, name) == "study approve line --least 3 --yes"
    add_to_note(world.sites.home("north"), away=[3])
    assert follow(world, "north") == "study start line"
    assert (world.summary("east").state, world.summary("east").members) == ("running", THREE)


def test_a_former_member_whose_name_another_has_taken_keeps_its_address(world):
    lose(world, "west")
    world.remove("west")
    home, address = world.sites.home("north"), world.addresses["west"]
    file = require_founded(home)
    assert member_names(world.books["north"], file)[address] == "west"
    again = replace(file, members=(*file.members[:4], replace(file.members[4], name="west")))
    assert address not in member_names(world.books["north"], again)


def test_only_a_studys_status_refers_to_the_plain_one_for_who_runs_the_chain(world):
    lose(world)
    away = ChainSight(
        block=7, looked=world.now - 900, moved=world.now - 900, patience=60, error="", is_away=True
    )
    for folder, refers in ((world.folder("north"), True), (world.sites.home("north"), False)):
        (concern,) = concerns_in(folder, away)
        assert ("`status` without --study says who runs it" in concern.remedy) == refers


def test_an_operators_pages_have_the_commands(world):
    lose(world, "west")
    with serving(world.sites.home("north"), {}) as app:
        for path in ("/", f"/studies/{STUDY}"):
            page = html.unescape(client_of(app, "--role", "custodian").get(path).text)
            assert page.count("<code>ledgerfed study propose line-2 --from line --invite") == 1


def test_a_researchers_form_invites_the_others_and_a_reader_of_one_study_hears_of_no_other(world):
    lose(world, "west")
    home = world.sites.home("north")
    data = f"data.own.path = {json.dumps(str(world.tables / 'north.csv'))}"
    (home / "site.toml").write_text(f'url = "{ORIGIN}"\n{data}\n')
    with serving(home, {}) as app:
        researcher = client_of(app, "--role", "researcher")
        form = researcher.get(f"/propose?predecessor={STUDY}").text
        assert f'name="name" value="{SUCCESSOR}"' in form
        assert re.findall(r'value=""(\w+)"" data-as="json" checked', html.unescape(form)) == [*THREE]
        follow(world, "south")
        page = researcher.get(f"/studies/{STUDY}").text
        assert (SUCCESSOR in page, "Draft a successor" in page) == (True, False)
        reader = client_of(app)
        key = json.loads(world.sites.done("north", "key", "reader", "guest", "--study", STUDY, "--json"))[
            "key"
        ]
        reader.headers["Authorization"] = f"Bearer {key}"
        for path in ("/", f"/studies/{STUDY}", f"/v1/studies/{STUDY}"):
            answer = reader.get(path)
            assert (answer.status_code, SUCCESSOR in answer.text) == (200, False), path
