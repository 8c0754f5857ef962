"""`ledgerfed study`, `--study` and their Python, among directories whose nodes do not run."""

import inspect
import io
import json
import shlex
import shutil
from dataclasses import replace
from pathlib import Path

import pytest
from support.federations.consortium import copied
from support.harness.node_processes import called
from typer.main import get_command

import ledgerfed as lf
from ledgerfed.cli.app import app
from ledgerfed.display.remedies import OF_MEMBERS, OF_RESULTS, OF_RULES, in_study
from ledgerfed.errors import ConfigurationError, ConflictError, NotFoundError, WaitTimeoutError
from ledgerfed.membership.ballot_box import BallotBox, Count, Standing
from ledgerfed.membership.endpoint_note import EndpointNote, write_endpoint_note
from ledgerfed.membership.federation_file import FOUNDED, FederationFile, peers_of, write_federation_file
from ledgerfed.membership.motions import Removal
from ledgerfed.membership.studies.genesis import configuration_of, settings_of
from ledgerfed.node.runtime.health.concerns import concerns_in
from ledgerfed.node.runtime.storage.directory import remembered, require_founded

TABLES = Path(__file__).parents[4] / "docs" / "tutorial"
MEMBERS = ("north", "south")
PLAN = '[columns]\nx = {range = [0, 9]}\n[[analysis]]\nkind = "describe"\ncolumns = ["x"]\n'


def typed(sites, name, line):
    return called(*shlex.split(line), "--dir", str(sites.home(name)))


def refusal(sites, name, line):
    ended = typed(sites, name, line)
    assert (bool(ended.code), ended.out) == (True, "")
    return ended.err.splitlines()[-1]


def start(sites, study, table, **keywords):
    """Start a study of the MEMBERS, and write what their nodes would take up."""
    north, south = (lf.consortium(sites.home(name)) for name in MEMBERS)
    offer = {"invite": ["south", "east"], "least": 2, "privacy": "secure-sum"}
    north.propose(study, table, purpose="To try it", **offer, **keywords)
    sites.share()
    south.studies[study].approve(table)
    sites.start_on_paper("north", study)
    for name in MEMBERS:
        record = sites.record(name, study)
        peers = peers_of(record.founders, [require_founded(sites.home(name))])
        file = FederationFile(record.federation, 9, bytes(32), configuration_of(record.charter), peers)
        write_federation_file(record.folder / FOUNDED, file)


@pytest.fixture(scope="module")
def with_one(founded_on_paper, tmp_path_factory):
    sites = copied(founded_on_paper, tmp_path_factory.mktemp("one"))
    start(sites, "visits", TABLES / "south.csv", target="visits")
    return sites


@pytest.fixture
def one(with_one, tmp_path):
    """The study `visits` has started with north and south, and without east."""
    return copied(with_one, tmp_path)


@pytest.fixture
def two(one, tmp_path):
    """So has `counts`, of ten rows each."""
    (tmp_path / "plan.toml").write_text(PLAN)
    (tmp_path / "x.csv").write_text("x,y\n" + "1,2\n" * 10)
    start(one, "counts", tmp_path / "x.csv", task="statistics", options={"plan": tmp_path / "plan.toml"})
    return one


@pytest.fixture
def proposed(sites):
    lf.consortium(sites.home("north")).propose(
        "visits", TABLES / "north.csv", target="visits", purpose="Plan"
    )
    sites.share()
    return sites


@pytest.mark.ci
def test_a_proposal_hides_updates_and_says_so_and_what_all_will_see(sites):
    said = typed(
        sites, "north", f"study propose visits {TABLES}/north.csv --target visits --purpose Plan"
    ).out
    assert settings_of(sites.record("north", "visits").proposal).privacy is not None
    for words in (
        "secure aggregation hides the updates",
        "also those who decline",
        "names of your columns",
        "node does not run",
        "What is at risk: ",
        "`ledgerfed study show visits`",
    ):
        assert words in said
    assert len(said.split()) < 300


@pytest.mark.ci
def test_a_written_file_signs_nothing_and_is_proposed_as_edited(sites, tmp_path):
    file = tmp_path / "visits.toml"
    line = f"study propose visits {TABLES}/north.csv --target visits --privacy open --write {file}"
    assert "updates are open" in typed(sites, "north", line).out
    assert typed(sites, "north", "study list --json").document["studies"] == []
    assert "address" not in file.read_text()
    edited = file.read_text().replace("horizon = 7", "horizon = 3")
    file.write_text(edited.replace('privacy = "open"', 'privacy = "secure-sum"'))
    assert "leave --target out" in refusal(
        sites, "north", f"study propose v --file {file} --target a --dry-run"
    )
    offer = "--purpose Plan --invite east,west --least 2 --days 1 --json"
    made = typed(sites, "north", f"study propose visits --file {file} {offer}").document
    assert (made["settings"]["horizon"], made["privacy"], made["least"]) == ("3", "secure-sum", 2)
    assert [one["member"] for one in made["answers"]] == ["north", "east", "west"]
    assert made["deadline"] - made["proposed_at"] == 86_400


@pytest.mark.parametrize(
    ("options", "words"),
    [
        ("", "add --purpose"),
        ("--purpose x --invite nobody", "the members are north"),
        ("--purpose x --least 6", "--least is from 2 to the 5"),
        ("--purpose x --from earlier", "no study 'earlier'"),
        ("--purpose x --task statistics", "--write FILE"),
    ],
)
def test_a_wrong_proposal_gets_its_remedy_and_leaves_nothing(sites, options, words):
    assert words in refusal(sites, "north", f"study propose visits {TABLES}/north.csv {options}")
    assert not lf.consortium(sites.home("north")).studies


@pytest.mark.ci
@pytest.mark.parametrize(("answer", "part"), [(None, "asked"), ("\n", "asked"), ("y\n", "approved")])
def test_approve_shows_the_study_and_signs_only_after_a_yes(proposed, monkeypatch, answer, part):
    terminal = io.StringIO(answer)
    terminal.isatty = lambda: answer is not None
    monkeypatch.setattr("sys.stdin", terminal)
    ended = typed(proposed, "south", f"study approve visits {TABLES}/south.csv")
    assert "What leaves this site" in ended.err
    assert ("`ledgerfed study show visits`" in ended.err, len(ended.err.split()) < 200) == (True, True)
    assert (ended.code == 0) == (part == "approved")
    assert lf.consortium(proposed.home("south")).studies["visits"].status.part == part


@pytest.mark.ci
def test_list_status_and_health_say_what_waits_until_the_site_answers(proposed):
    home = proposed.home("east")
    for line in ("study list", "status"):
        assert (
            "visits waits for this site: `ledgerfed study show visits`" in typed(proposed, "east", line).out
        )
    assert [(one.kind, one.stops) for one in concerns_in(home)] == [("study-waits", False)]
    assert "visits" not in repr(concerns_in(home, at_home=False))
    assert (
        typed(proposed, "east", "study decline visits --reason 'no consent' --json").document["waits"] is None
    )
    assert concerns_in(home) == ()
    proposed.share()
    assert "its reason: no consent" in typed(proposed, "west", "study show visits").out


@pytest.mark.ci
def test_what_another_member_has_written_steers_no_terminal(sites, tmp_path):
    table = tmp_path / "north.csv"
    table.write_text((TABLES / "north.csv").read_text().replace("visits", "vi\x1b[2Jsits", 1))
    lf.consortium(sites.home("north")).propose("visits", table, target="vi\x1b[2Jsits", purpose="Plan")
    sites.share()
    shown = typed(sites, "south", "study show visits").out
    assert r"vi\x1b[2Jsits" in shown
    assert "\x1b" not in shown + str(lf.consortium(sites.home("south")).studies["visits"].show())


@pytest.mark.ci
def test_a_study_starts_early_only_with_enough_approvals(proposed):
    study = lf.consortium(proposed.home("north")).studies["visits"]
    assert "too few members" in refusal(proposed, "north", "study start visits")
    for name in ("south", "east", "west"):
        lf.consortium(proposed.home(name)).studies["visits"].approve(TABLES / f"{name}.csv")
    proposed.share()
    assert "it waits for coast. `ledgerfed study start visits`" in study.status.detail
    assert "the node of north to start it" in study.start().detail


def test_a_site_corrects_its_files_after_the_start_and_signs_nothing(two, tmp_path):
    before, moved = two.record("south", "counts"), shutil.move(tmp_path / "x.csv", tmp_path / "moved.csv")
    assert "uses these files" in typed(two, "south", f"study approve counts {moved} --yes").out
    (tmp_path / "more.csv").write_text("x,y\n" + "1,2\n" * 100)
    assert "at most 16 rows" in refusal(two, "south", f"study approve counts {tmp_path}/more.csv --yes")
    assert remembered(before.folder).source.place == str(moved)
    assert two.record("south", "counts").answers == before.answers


def test_a_correction_keeps_what_it_does_not_name(one):
    study = lf.consortium(one.home("north")).studies["visits"]
    study.approve(family="ar")
    study.approve(TABLES / "east.csv")
    kept = remembered(study.status.folder)
    assert (Path(kept.source.place).name, kept.source.target, kept.family) == ("east.csv", "visits", "ar")


def test_the_only_study_needs_no_name_and_several_are_listed(one, request):
    assert typed(one, "south", "config show --json").document["name"] == "visits"
    assert typed(one, "east", "config show --json").document["name"] == "trial"
    assert "no study has started at this site" in refusal(one, "east", "forecast")
    request.getfixturevalue("two")
    assert "has the studies counts, visits; add --study NAME" in refusal(one, "south", "config show")
    for name in ("counts", "visits", "trial"):
        assert typed(one, "south", f"config show --study {name} --json").document["name"] == name
    assert typed(one, "south", "status --json").document["federation"] == "trial"
    assert "started without this site" in refusal(one, "east", "forecast --study visits")
    assert "after `accept`" in refusal(one, "south", "terms --study visits accept")


def test_the_results_of_a_study_need_no_chain(two):
    ended = typed(two, "south", "results --study counts")
    assert (ended.code, ended.err) == (0, "")


def test_a_remedy_names_the_study_in_which_it_is_given(two):
    assert "`ledgerfed results --study counts`" in refusal(two, "south", "forecast --study counts")
    text = "`ledgerfed up`, `ledgerfed terms accept 5c`, `ledgerfed models --dir a` and `ledgerfed modelling`"
    assert in_study(text, "x") == text.replace("5c", "5c --study x")


def test_a_vote_in_a_study_asks_the_others_for_no_vote_in_the_consortium(one):
    record = one.record("south", "visits")
    box = BallotBox(record.folder)
    box.cast(Removal(0))
    box.keep(Count(one.address("south"), Standing(record.federation.contract, record.founders, 2)))
    (motion,) = typed(one, "south", "motions --study visits --json").document["motions"]
    assert motion["command"] == "ledgerfed remove --study visits north"
    assert typed(one, "south", "motions --study visits").out.count("--study") == 1


def commands(command, above=()):
    if command.params:
        yield " ".join(above), {option for one in command.params for option in one.opts}
    for name, inner in getattr(command, "commands", {}).items():
        yield from commands(inner, (*above, name))


def test_every_command_that_is_said_to_take_a_study_does():
    takers = {name for name, options in commands(get_command(app)) if "--study" in options}
    assert takers >= {*OF_RESULTS, *OF_RULES, *OF_MEMBERS, "withdraw"}


@pytest.mark.parametrize(
    "line",
    ["up", "invite far", "approve", "key show", "backup b.zip", "serve", "chain move north"],
)
def test_what_concerns_the_whole_node_refuses_the_folder_of_a_study(with_one, line):
    folder = with_one.record("south", "visits").folder
    before = sorted(folder.iterdir())
    ended = called(*line.split(), "--dir", str(folder))
    assert (ended.code, ended.err.split()[-1]) == (2, str(with_one.home("south")))
    assert sorted(folder.iterdir()) == before


def test_a_damaged_study_fails_health_and_hides_no_other(two):
    (two.record("south", "counts").folder / "proposal.json").write_text("{")
    status = typed(two, "south", "status --json").document
    assert {one["name"]: one["state"] for one in status["studies"]} == {
        "visits": "stopped",
        "counts": "damaged",
    }
    assert [(one["kind"], one["stops"]) for one in status["concerns"]] == [("study-fails", True)]


def test_python_opens_the_consortium_where_there_is_no_root_study(two):
    site = lf.open(two.home("south"))
    assert (type(site), site.name, sorted(site.studies)) == (lf.Consortium, "trial", ["counts", "visits"])
    assert isinstance(lf.open(site.directory, study="counts"), lf.StatisticsMember)
    assert isinstance(site.studies["counts"].open(), lf.StatisticsMember)
    assert json.dumps(site.studies["counts"].show().document())
    with pytest.raises(NotFoundError, match="this site knows"):
        site.studies["other"]
    with pytest.raises(ConfigurationError, match="a study's folder"):
        lf.up(directory=site.studies["counts"].status.folder)
    with pytest.raises(WaitTimeoutError):
        site.studies["counts"].wait(timeout=0)
    assert site.studies["counts"].leave("no time").part == "left"
    with pytest.raises(ConflictError, match="has left"):
        site.studies["counts"].wait()
    assert {"predictors", "predecessor", "invite"} <= {*inspect.signature(site.propose).parameters}


@pytest.mark.ci
def test_a_root_study_is_listed_meant_by_default_and_can_be_succeeded(one):
    home, earlier = one.home("south"), settings_of(one.record("south", "visits").proposal)
    root = replace(earlier, name="first", members=5, privacy=None)
    write_federation_file(
        home / FOUNDED, replace(require_founded(home), configuration=root.configuration(5, 1.0))
    )
    write_endpoint_note(home, EndpointNote(root, ""))
    listed = typed(one, "south", "study list --json").document["studies"]
    assert [(study["name"], study["is_root"]) for study in listed] == [("first", True), ("visits", False)]
    assert typed(one, "south", "config show --json").document["name"] == "first"
    assert "write `ledgerfed results --study NAME`" in refusal(one, "south", "results")
    assert "consortium's own contract" in refusal(one, "south", "study leave first")
    typed(one, "south", f"study propose second {TABLES}/south.csv --from first --purpose 'Hide updates'")
    shown = typed(one, "south", "study show second --json").document
    assert (shown["predecessor"], shown["differences"]) == (
        "first",
        ["changes privacy to secure-sum; it was open"],
    )
