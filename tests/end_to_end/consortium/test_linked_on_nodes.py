"""A service learns from hospitals' outcomes on real nodes, which are killed, restored and lost on the way.

The service runs the chain. The data are generated.
"""

import shutil
import signal
from contextlib import contextmanager

import pandas as pd
import pytest
from support import linked_nodes as linked
from support.federations import consortium
from support.harness.node_processes import called
from support.harness.waiting import until
from support.linked import linked_data
from support.linked_nodes import SERVICE
from support.statistics.generated_studies import SECONDS

import ledgerfed as lf
from ledgerfed.consensus.intersection.layout import REPLIES, TABLE
from ledgerfed.node.rounds.message_rounds import IN_DOUBT
from ledgerfed.node.runtime.health.standing import read_sight
from ledgerfed.node.runtime.studies.overview import summary_named
from ledgerfed.tasks.linked.task import LinkedOutcomes

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(1500)]
HOSPITALS = ("north", "south", "west")


def with_tables(tmp_path_factory, hospitals):
    root = tmp_path_factory.mktemp("nodes")
    data = linked_data(users=200 * len(hospitals), hospitals=len(hospitals), new=300)
    with consortium.running(root, (SERVICE, *hospitals)) as sites:
        try:
            yield sites, data, data.write(root / "tables")
        finally:
            for name, node in sites.nodes.items():
                (root / f"{name}.log").write_text(
                    "".join([*(f"{line}\n" for line in node.said), *node.errors])
                )


@pytest.fixture(scope="module")
def two(tmp_path_factory):
    yield from with_tables(tmp_path_factory, HOSPITALS[:1])


@pytest.fixture(scope="module")
def four(tmp_path_factory):
    yield from with_tables(tmp_path_factory, HOSPITALS)


def stored_reply(sites, name, study):
    return LinkedOutcomes().sent_messages(linked.folder(sites, name, study).home).load(REPLIES)


def stop_when(sites, name, condition):
    """Freeze a node as soon as a condition holds."""
    until(condition, sites.nodes[name].last_words, seconds=SECONDS, pause=0.002)
    sites.nodes[name].process.send_signal(signal.SIGSTOP)


def has_sent(sites, name, study, step):
    return (linked.folder(sites, name, study).home / "messages" / f"step-{step + 1}.bin").exists()


def hear_in_round(sites, name, study, event, number):
    sites.nodes[name].expect(
        lambda line: (line.get("study"), line["event"], line.get("round")) == (study, event, number), SECONDS
    )


def wait_for_commitment(sites, name, study, number, *, author):
    """Wait until a node has another's commitment; its author logs it before it has left."""

    def has_arrived():
        under_way = read_sight(linked.folder(sites, name, study).home).note.get("under_way") or {}
        return under_way.get("round") == number and author in under_way["heard"]

    until(has_arrived, sites.nodes[name].last_words, seconds=SECONDS)


@contextmanager
def reply_held_up(sites, name, study, files):
    """Take a hospital's table away after it has blinded its ids."""
    stop_when(sites, name, lambda: has_sent(sites, name, study, TABLE))
    away = files[name].rename(sites.root / "away.csv")
    sites.nodes[name].process.send_signal(signal.SIGCONT)
    try:
        yield
    finally:
        away.rename(files[name])


def back_up(sites, name):
    path = sites.root / f"{name}.backup"
    path.unlink(missing_ok=True)
    sites.done(name, "backup", path, "--no-passphrase")


def restore(sites, name):
    shutil.rmtree(sites.home(name))
    sites.done(name, "restore", sites.root / f"{name}.backup")
    sites.start(name, "up")


def auroc(sites, data, files, study):
    """Return that of the service's command, on users whom neither side has listed."""
    out = sites.root / f"{study}-risks.csv"
    modality = f"vitals={files['new_vitals']}"
    sites.done(SERVICE, "predict", files["new"], "--study", study, "--modality", modality, "-o", out)
    both = pd.read_csv(out, dtype={"unique_id": str}).merge(data.new[["unique_id", "y"]], validate="1:1")
    events = both.y.sum()
    return (both.risk.rank()[both.y == 1].sum() - events * (events + 1) / 2) / events / (len(both) - events)


def require_scores_of_the_linked(sites, data, name, study):
    scores = pd.read_csv(linked.folder(sites, name, study).scores, dtype={"unique_id": str})
    assert {*scores.unique_id} == {*data.hospitals[name].unique_id} & {*data.users.unique_id}


def require_verified(sites, name, study):
    bundle = sites.root / f"{study}.zip"
    sites.done(name, "audit", "export", "--study", study, "-o", bundle)
    second = linked.second_verifier(bundle)
    assert second.returncode == 0, second.stdout + second.stderr
    assert lf.verify_bundle(bundle).passed


@pytest.mark.ci
def test_two_finish_although_the_hospital_is_killed_after_its_reply(two):
    sites, data, files = two
    linked.propose(sites, "killed", files, ["north"])
    linked.approve(sites, "killed", files, ["north"])
    stop_when(sites, "north", lambda: has_sent(sites, "north", "killed", REPLIES))
    sites.nodes["north"].kill()
    reply = stored_reply(sites, "north", "killed")
    sites.start("north", "up")

    report = linked.finish(sites, "killed", ["north"])
    assert (report.failure, report.used) == ("", (1,))
    assert linked.log_of(sites, SERVICE, "killed").steps[REPLIES][1] == reply
    assert not linked.folder(sites, SERVICE, "killed").keys.exists()
    assert auroc(sites, data, files, "killed") > 0.8
    require_scores_of_the_linked(sites, data, "north", "killed")
    require_verified(sites, "north", "killed")


def test_two_finish_with_the_reply_in_the_hospitals_backup(two):
    sites, data, files = two
    linked.propose(sites, "restored", files, ["north"])
    linked.approve(sites, "restored", files, ["north"])
    stop_when(sites, "north", lambda: has_sent(sites, "north", "restored", REPLIES))
    sites.nodes["north"].kill()
    reply = stored_reply(sites, "north", "restored")
    back_up(sites, "north")
    restore(sites, "north")

    assert linked.finish(sites, "restored", ["north"]).used == (1,)
    assert linked.log_of(sites, SERVICE, "restored").steps[REPLIES][1] == reply
    require_scores_of_the_linked(sites, data, "north", "restored")
    require_verified(sites, "north", "restored")


def test_a_backup_from_before_the_study_began_still_opens_the_scores(two):
    sites, _, files = two
    linked.propose(sites, "early", files, ["north"])
    sites.nodes["north"].end()
    linked.approve(sites, "early", files, ["north"])
    back_up(sites, "north")
    sites.start("north", "up")
    linked.finish(sites, "early", ["north"])
    scores = linked.folder(sites, "north", "early").scores.read_bytes()

    sites.nodes["north"].kill()
    restore(sites, "north")
    linked.hear(sites, "north", "early", lambda line: "have a score" in line)
    assert linked.folder(sites, "north", "early").scores.read_bytes() == scores
    assert stored_reply(sites, "north", "early") is None


def test_with_nobody_linked_there_is_an_error_and_no_model(two):
    sites, data, files = two
    strangers = sites.root / "strangers.csv"
    data.hospitals["north"].assign(unique_id=lambda rows: "X" + rows.unique_id).to_csv(strangers, index=False)
    linked.propose(sites, "nobody", files, ["north"])
    linked.approve(sites, "nobody", {"north": strangers}, ["north"])

    assert "hardly anybody is linked" in linked.finish(sites, "nobody", ["north"]).failure
    assert not linked.folder(sites, SERVICE, "nobody").model.exists()
    ended = called("predict", str(files["new"]), "--study", "nobody", "--dir", str(sites.home(SERVICE)))
    assert (ended.code != 0, ended.out, "without a model" in ended.err) == (True, "", True)
    require_verified(sites, "north", "nobody")


def test_four_finish_when_one_is_killed_and_one_is_restored_from_before_its_reply(four):
    """South dies after it has committed to its reply, so the round fails after North's has left."""
    sites, data, files = four
    linked.propose(sites, "doubt", files, HOSPITALS)
    sites.nodes["north"].end()
    linked.approve(sites, "doubt", files, HOSPITALS)
    back_up(sites, "north")
    sites.start("north", "up")

    with reply_held_up(sites, "west", "doubt", files):
        for name in (SERVICE, "north", "west"):
            wait_for_commitment(sites, name, "doubt", REPLIES + 1, author=2)
        sites.nodes["south"].kill()
    reply = stored_reply(sites, "south", "doubt")
    hear_in_round(sites, "north", "doubt", "open", REPLIES + 1)
    sites.nodes["north"].kill()

    def is_aborted():
        return read_sight(linked.folder(sites, SERVICE, "doubt").home).standing.aborts

    until(is_aborted, sites.nodes[SERVICE].last_words, seconds=SECONDS)
    restore(sites, "north")
    sites.start("south", "up")

    report = linked.finish(sites, "doubt", HOSPITALS)
    replies = linked.log_of(sites, SERVICE, "doubt").steps[REPLIES]
    assert (replies[1].refusal, replies[2]) == (IN_DOUBT, reply)
    assert (report.used, [*report.left_out]) == ((2, 3), [1])
    assert "north" in sites.done(SERVICE, "results", "--study", "doubt")
    assert auroc(sites, data, files, "doubt") > 0.8
    require_scores_of_the_linked(sites, data, "north", "doubt")
    require_verified(sites, "west", "doubt")


def test_four_finish_without_a_hospital_that_is_lost(four):
    sites, data, files = four
    staying = HOSPITALS[:2]
    linked.propose(sites, "lost", files, HOSPITALS)
    linked.approve(sites, "lost", files, HOSPITALS)
    with reply_held_up(sites, "west", "lost", files):
        hear_in_round(sites, "west", "lost", "certified", REPLIES)
        sites.nodes["west"].kill()

    def wait_at(name):
        wait = summary_named(sites.home(name), "lost").wait
        return wait if wait and wait.awaited == ("west",) else None

    for _ in ("approve --least", "remove"):
        for name in (SERVICE, *staying):
            wait = until(lambda name=name: wait_at(name), sites.nodes[name].last_words, seconds=SECONDS)
            sites.done(name, *wait.command.split()[1:], *(["--yes"] if "approve" in wait.command else []))

    report = linked.finish(sites, "lost", staying)
    assert (report.used, [*report.left_out]) == ((1, 2), [3])
    assert "west" in sites.done(SERVICE, "results", "--study", "lost")
    assert auroc(sites, data, files, "lost") > 0.8
    require_verified(sites, "south", "lost")
