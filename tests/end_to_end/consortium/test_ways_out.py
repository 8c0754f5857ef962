"""Every waiting study has a way out: played with the real commands, among directories without nodes.

The test stands in for the nodes. It passes the signed documents on, starts a study that is due, writes the
notes on who is away, and carries out the removals that a quorum has voted for.
"""

import json
import re
import shlex
import shutil
import tempfile
import time
from contextlib import suppress
from dataclasses import asdict
from pathlib import Path

import pytest
from hypothesis import HealthCheck, settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, rule, run_state_machine_as_test
from support.federations import consortium
from support.statistics import generated_studies

from ledgerfed.errors import ConflictError, LedgerFedError, VerificationError
from ledgerfed.membership.epochs import without_place
from ledgerfed.membership.federation_file import FOUNDED, FederationFile, write_federation_file
from ledgerfed.membership.studies.book import SIGNED, StudyBook
from ledgerfed.membership.studies.genesis import configuration_of
from ledgerfed.membership.studies.waiting import DAY, HOUR, WAYS_OUT, Awaits, turns_to_wait
from ledgerfed.node.runtime.health.concerns import concerns_in
from ledgerfed.node.runtime.health.standing import LedgerSummary, RosterSummary
from ledgerfed.node.runtime.storage.directory import founded, own_signer
from ledgerfed.node.runtime.studies import closing
from ledgerfed.node.runtime.studies.answering import answer_study, hurry_study, invite_to_study
from ledgerfed.node.runtime.studies.overview import Part, summary_named
from ledgerfed.node.runtime.studies.shrinking import Shrinking
from ledgerfed.protocol.charter import Charter, SignedStart, Stance, Start, study_digest
from ledgerfed.protocol.quorum import quorum
from ledgerfed.transport import Peer

NAMES = (*consortium.NAMES, "coast")
INVITED, STUDY = consortium.NAMES, "line"
MEMBERS = st.sampled_from(NAMES)
MANUAL = Path(__file__).parents[3] / "docs" / "how-to" / "studies.md"


@pytest.fixture(scope="module")
def proposed(tmp_path_factory):
    """North has proposed a plan of sums to all but Coast, with the defaults."""
    sites = consortium.on_paper(tmp_path_factory.mktemp("proposed"), NAMES)
    (plan := sites.root / "plan.toml").write_text(generated_studies.PLAN)
    table, *_ = (generated_studies.write_table(sites, STUDY, "statistics", name) for name in NAMES)
    offer = {"invited": INVITED}
    sites.propose("north", STUDY, table, offer, task="statistics", options={"plan": str(plan)})
    sites.share()
    return sites


class World:
    """A copy of the directories, with a clock and with nodes that may be away."""

    def __init__(self, proposed, root, patch):
        self.sites, self.tables = consortium.copied(proposed, root), proposed.root / "tables" / STUDY
        self.now, self.away, self.summed, self.votes = time.time(), set(), (), {}
        self.addresses = dict(zip(NAMES, founded(self.sites.home("north")).addresses, strict=True))
        self.members = [*NAMES]
        self.shrinking = {
            name: Shrinking(self.folder(name), self.addresses[name], consortium.QUIET) for name in NAMES
        }
        patch.setattr(time, "time", lambda: self.now)

    @property
    def here(self):
        return [name for name in self.members if name not in self.away]

    def folder(self, name):
        return self.sites.home(name) / "studies" / STUDY

    def summary(self, name):
        return summary_named(self.sites.home(name), STUDY)

    def approve(self, name, **fields):
        self.sites.approve(name, STUDY, self.tables / f"{name}.csv", **fields)

    def step(self, seconds=1):
        """Let time pass, in which the running nodes do what they do by themselves."""
        self.now += seconds
        self._share()
        self._start()
        self._share()
        self._note()
        for name in self._running():
            record = self.sites.record(name, STUDY)
            overdue = self.shrinking[name].overdue(record)
            file = founded(record.folder)
            gone = [one for one, at in file.places.items() if file.addresses[at] in record.leavers]
            gone += [one for one in file.places if one not in self.members]
            for other in (*gone, *(file.names[one.index] for one in overdue)):
                self.vote(name, other)
        self._note()

    def vote(self, name, other):
        file = founded(self.folder(name))
        self.votes.setdefault(other, set()).add(name)
        voters = [file.places[one] for one in self.votes[other] if one in file.places and one in self.here]
        if other in file.places and quorum(file.config.committee).is_met(voters):
            with suppress(ConflictError):
                after = without_place(file, file.places[other])
                for one in NAMES:
                    if founded(self.folder(one)):
                        write_federation_file(self.folder(one) / FOUNDED, after)

    def remove(self, name):
        file = founded(self.sites.home(name))
        after = without_place(file, file.places[name])
        self.members.remove(name)
        for one in self.members:
            write_federation_file(self.sites.home(one) / FOUNDED, after)

    def follow(self, name):
        """Run the command that a site is told; one that is asked for a first answer approves."""
        study = self.summary(name)
        match shlex.split(study.wait.command)[1:] if study.wait else ():
            case ["study", "show", _] if study.part is Part.ASKED:
                self.approve(name)
            case ["study", "start", _]:
                hurry_study(self.sites.home(name), STUDY)
            case ["study", "approve", _, "--least", least]:
                self.approve(name, least=int(least), keeps_rows=True)
            case ["study", "invite", _, guest]:
                invite_to_study(self.sites.home(name), STUDY, [guest])
            case ["study", "close", _]:
                closing._vote(StudyBook(self.sites.home(name)), self.sites.record(name, STUDY), "")
            case ["remove", other, "--study", _]:
                self.vote(name, other)
            case words:
                assert words[:2] in ((), ["study", "show"]), words

    def _running(self):
        records = {name: self.sites.record(name, STUDY) for name in self.here if founded(self.folder(name))}
        return [name for name, record in records.items() if record.stage == "started"]

    def _share(self):
        found = {
            path.name: path for name in self.here for path in (self.folder(name) / SIGNED).glob("*.json")
        }
        for name in self.here:
            for path in found.values():
                if not (self.folder(name) / SIGNED / path.name).exists():
                    shutil.copy(path, self.folder(name) / SIGNED)

    def _start(self):
        present = [self.addresses[name] for name in self.members]
        if any(self.sites.record(name, STUDY).start for name in NAMES):
            return
        for name in self.here:
            record = self.sites.record(name, STUDY)
            charter = record.due_charter(present, int(self.now))
            if (
                charter
                and turns_to_wait(record, charter, present, self.addresses[name], self.now) is not None
            ):
                said = {"approvals": charter.approvals, "contract": b"\7" * 20, "time": int(self.now)}
                start = Start(proposal=record.proposal.hash(), block=9, **said)
                digest = study_digest(record.proposal.federation, start)
                signed = SignedStart(start, own_signer(self.sites.home(name)).sign_digest(digest))
                StudyBook(self.sites.home(name)).add_start(record, signed)
                names = {address: one for one, address in self.addresses.items()}
                peers = tuple(Peer(address, name=names[address]) for address in charter.members)
                study = self.sites.record(name, STUDY).federation
                file = FederationFile(study, 9, bytes(32), configuration_of(charter), peers)
                for peer in peers:
                    write_federation_file(self.folder(peer.name) / FOUNDED, file)
                return

    def _note(self):
        for name in self.here:
            note = {"at": int(self.now)}
            (self.sites.home(name) / "peers.json").write_text(json.dumps(note | {"index": NAMES.index(name)}))
            if (file := founded(self.folder(name))) is None:
                continue
            config = file.config
            standing = LedgerSummary(
                *(3, True, 0, 1, "open", 1 if self.summed else None, tuple(file.places.values())),
                *(config.committee, quorum(config.committee).needed, config.min_updates, None, False),
                roster=RosterSummary(config.summands, halted_by=tuple({*self.summed} - {*config.summands})),
            )
            away = [at for one, at in file.places.items() if one not in self.here]
            note |= {"standing": asdict(standing), "away": away, "under_way": {}}
            (self.folder(name) / "peers.json").write_text(json.dumps(note))

    def seal(self):
        """Let the first sum be made if all can send."""
        running = self._running()
        if running and not self.summed and not any(self.summary(name).wait for name in running):
            self.summed = founded(self.folder(running[0])).config.summands


@pytest.fixture
def world(proposed, tmp_path, monkeypatch):
    return World(proposed, tmp_path, monkeypatch)


def one_declines(world):
    for name in ("south", "east"):
        world.approve(name)
    answer_study(world.sites.home("west"), STUDY, Stance.DECLINE)
    world.step()


def test_the_manual_has_every_waiting_state_with_its_command():
    rows = dict(
        re.findall(r"^\| `([a-z ]+)` \|[^|]+\| `([^`]+)` \|[^|]+\|[^|]+\|$", MANUAL.read_text(), re.M)
    )
    spelled = {"study": "NAME", "member": "MEMBER", "least": "N"}
    assert rows == {state.value: WAYS_OUT[state].command.format(**spelled) for state in Awaits}


def test_three_go_on_without_one_that_declines_once_each_has_agreed(world):
    one_declines(world)
    wait = world.summary("south").wait
    assert (wait.awaited, wait.command) == (
        ("north", "south", "east"),
        "ledgerfed study approve line --least 3",
    )
    (concern,) = concerns_in(world.sites.home("south"))
    assert (concern.kind, wait.command in concern.remedy) == ("study-unstarted", True)
    for name in ("north", "south"):
        world.sites.done(name, *shlex.split(wait.command)[1:], "--yes")
    world.step()
    assert world.summary("north").wait.awaited == ("east",)
    record = world.sites.record("north", STUDY)
    with pytest.raises(VerificationError, match="approved for 4 members or more, and has 3"):
        Charter(record.signed, tuple(record.approvals(record.invited))).require_authentic()
    world.follow("east")
    world.step()
    assert world.summary("east").members == ("north", "south", "east")
    assert world.summary("east").wait is None


def test_a_guest_takes_part_once_every_approver_has_invited_it(world):
    one_declines(world)
    with pytest.raises(ConflictError, match="an approver can invite you"):
        world.approve("coast")
    world.sites.done("south", "study", "invite", STUDY, "coast")
    world.step()
    world.approve("coast")
    world.step()
    wait = world.summary("north").wait
    assert (wait.awaited, wait.command) == (("north", "east"), "ledgerfed study invite line coast")
    record = world.sites.record("north", STUDY)
    with pytest.raises(VerificationError, match="has not invited"):
        Charter(record.signed, tuple(record.approvals(record.invited))).require_authentic()
    for name in wait.awaited:
        world.follow(name)
    world.step()
    assert world.summary("coast").members == ("north", "south", "east", "coast")


def test_a_proposal_that_cannot_start_lapses_and_an_approval_revives_it(world):
    one_declines(world)
    world.step(28 * DAY)
    assert (world.summary("east").state, concerns_in(world.sites.home("east"))) == ("lapsed", ())
    assert "--from line" in world.summary("east").detail
    world.approve("west")
    world.step()
    assert world.summary("east").state == "running"


def test_status_names_a_proposer_that_is_away_and_another_node_starts_after_an_hour(world):
    world.away.add("north")
    for name in INVITED[1:]:
        world.approve(name)
    world.step(60)
    (concern,) = concerns_in(world.sites.home("east"))
    assert (concern.members, "`ledgerfed study start line`" in concern.remedy) == (("north",), True)
    world.step(HOUR)
    record = world.sites.record("east", STUDY)
    assert record.start.author(record.proposal) == world.addresses["south"]


@pytest.mark.parametrize(("least", "members"), [(3, INVITED[:3]), (None, INVITED)])
def test_a_member_that_holds_up_the_first_sum_is_voted_out_as_far_as_all_approvals_allow(
    world, least, members
):
    world.approve("north", least=3, keeps_rows=True)
    for name in INVITED[1:]:
        world.approve(name, least=least if name == "east" else 3)
    world.step()
    world.away.add("west")
    world.step(13 * DAY)
    assert (world.summary("north").members, world.summary("north").wait.awaited) == (INVITED, ("west",))
    world.step(2 * DAY)
    assert world.summary("north").members == members


def test_a_restart_after_the_deadline_is_no_cause_for_a_removal(world):
    world.approve("north", least=3, keeps_rows=True)
    for name in INVITED[1:]:
        world.approve(name, least=3)
    world.step()
    world.away.add("west")
    world.step(15 * DAY)
    world.step(60)
    assert world.summary("north").members == INVITED


def test_no_state_is_without_a_way_out(proposed):
    seen = set()

    class Consortium(RuleBasedStateMachine):
        def __init__(self):
            super().__init__()
            self.root, self.patch = tempfile.TemporaryDirectory(), pytest.MonkeyPatch()
            self.world = World(proposed, Path(self.root.name), self.patch)

        def does(self, name, act):
            if name in self.world.members:
                with suppress(LedgerFedError):  # a refusal changes nothing
                    act()
            self.world.step()

        @initialize(approvers=st.sets(st.sampled_from(INVITED[1:])), least=st.sampled_from([None, 2, 3]))
        def most_approve(self, approvers, least):
            for name in sorted({*INVITED[1:]} - approvers):
                self.does(name, lambda name=name: self.world.approve(name, least=least))

        @rule(name=MEMBERS, least=st.sampled_from([None, 2, 3, 4]))
        def approves(self, name, least):
            self.does(name, lambda: self.world.approve(name, least=least, keeps_rows=bool(least)))

        @rule(name=st.sampled_from(NAMES[1:]))
        def declines_or_leaves(self, name):
            self.does(name, lambda: answer_study(self.world.sites.home(name), STUDY, Stance.DECLINE))

        @rule(name=MEMBERS)
        def invites(self, name):
            self.does(name, lambda: invite_to_study(self.world.sites.home(name), STUDY, ["coast"]))

        @rule(name=MEMBERS)
        def stops_or_restarts(self, name):
            self.world.away ^= {name}
            self.world.step()

        @rule(name=MEMBERS)
        def is_removed(self, name):
            self.does(name, lambda: self.world.remove(name))

        @rule(days=st.sampled_from([0, 1, 15]))
        def time_passes(self, days):
            self.world.seal()
            self.world.step(1 + days * DAY)

        def teardown(self):
            try:
                self.all_follow_their_commands()
            finally:
                self.patch.undo()
                self.root.cleanup()

        def all_follow_their_commands(self):
            """Those who are away stay away; the others come to a study that runs, or that has ended."""
            world = self.world
            for turn in range(12):
                world.step(15 * DAY if turn > 3 else 1)
                studies = {name: world.summary(name) for name in world.here}
                waits = {name: study.wait for name, study in studies.items() if study.wait}
                for name, study in studies.items():
                    assert name in waits or study.state not in ("proposed", "paused", "failed", "stopped")
                    if study.state == "running" and name not in waits:
                        assert {*study.members} <= {*world.here}
                if not waits:
                    return
                assert all(wait.awaited and wait.until and wait.at_deadline for wait in waits.values())
                seen.update(wait.awaits for wait in waits.values())
                for name in waits:
                    world.follow(name)
            pytest.fail(f"no way out of {waits}")

    quick = settings(
        max_examples=settings().max_examples // 3,
        stateful_step_count=8,
        deadline=None,
        derandomize=True,
        suppress_health_check=list(HealthCheck),
    )
    run_state_machine_as_test(Consortium, settings=quick)
    assert len(seen) >= 4, seen
