"""Every waiting study has a way out: played with the real commands, among directories without nodes.

The test stands in for the nodes and the chain. It passes the signed documents on, deploys a contract for each
node that has its turn, asks the sites' limits, writes the notes on who is away, and carries out the removals
that a quorum has voted for.
"""

import json
import re
import shlex
import shutil
import tempfile
import time
from contextlib import suppress
from dataclasses import asdict
from itertools import combinations
from pathlib import Path

import pytest
from hypothesis import HealthCheck, Phase, settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, invariant, rule, run_state_machine_as_test
from support.federations import consortium
from support.statistics import generated_studies

from ledgerfed.errors import ConflictError, LedgerFedError, VerificationError
from ledgerfed.membership.epochs import without_place
from ledgerfed.membership.federation_file import FOUNDED, FederationFile, write_federation_file
from ledgerfed.membership.studies.book import SIGNED, StudyBook
from ledgerfed.membership.studies.genesis import configuration_of
from ledgerfed.membership.studies.waiting import (
    DAY,
    HOUR,
    TURN_SECONDS,
    WAYS_OUT,
    Awaits,
    has_turn,
    may_deploy,
)
from ledgerfed.node.runtime.health.concerns import concerns_in
from ledgerfed.node.runtime.health.standing import LedgerSummary, RosterSummary
from ledgerfed.node.runtime.progress import CallbackReporter
from ledgerfed.node.runtime.storage.directory import founded, own_signer, remembered
from ledgerfed.node.runtime.studies import closing
from ledgerfed.node.runtime.studies.answering import answer_study, hurry_study, invite_to_study
from ledgerfed.node.runtime.studies.limits import SiteLimits
from ledgerfed.node.runtime.studies.overview import Part, study_overview, summary_named
from ledgerfed.node.runtime.studies.rosters import Rosters, read_rosters, write_rosters
from ledgerfed.node.runtime.studies.shrinking import Shrinking
from ledgerfed.protocol.charter import Charter, SignedStart, Stance, Start, study_digest
from ledgerfed.protocol.quorum import quorum
from ledgerfed.transport import Peer

NAMES = (*consortium.NAMES, "coast")
INVITED, STUDY = consortium.NAMES, "line"
MEMBERS = st.sampled_from(NAMES)
SEVERAL = (STUDY, "again", "third")
DEPLOYING_SECONDS = 5
"""From a node's decision to deploy until the others have its start."""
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


@pytest.fixture(scope="module")
def several(proposed, tmp_path_factory):
    """South and East have each proposed the same plan again, to all five."""
    sites = consortium.copied(proposed, tmp_path_factory.mktemp("several"))
    options = {"plan": str(sites.root / "plan.toml")}
    for name, study in zip(("south", "east"), SEVERAL[1:], strict=True):
        table = sites.root / "tables" / STUDY / f"{name}.csv"
        sites.propose(name, study, table, task="statistics", options=options)
    sites.share()
    return sites


class World:
    """A copy of the directories, with a clock and with nodes that may be away.

    The `chain` has each study's federation file in force, and `summed` the one of its first sum. Members have
    `accepted` exposures, as (study, member, site).
    """

    def __init__(self, proposed, root, patch):
        self.sites, self.tables = consortium.copied(proposed, root), proposed.root / "tables" / STUDY
        self.now, self.away, self.votes, self.said = time.time(), set(), {}, []
        self.chain, self.summed, self.accepted, self.limits = {}, {}, set(), {}
        self.addresses = dict(zip(NAMES, founded(self.sites.home("north")).addresses, strict=True))
        self.members, self.books = [*NAMES], {name: StudyBook(self.sites.home(name)) for name in NAMES}
        self.studies = [study for study in SEVERAL if self.folder("north", study).exists()]
        tell = CallbackReporter(self.said.append)
        self.shrinking = {
            (name, study): Shrinking(self.folder(name, study), self.addresses[name], tell)
            for name in NAMES
            for study in self.studies
        }
        patch.setattr(time, "time", lambda: self.now)

    @property
    def here(self):
        return [name for name in self.members if name not in self.away]

    def folder(self, name, study=STUDY):
        return self.sites.home(name) / "studies" / study

    def record(self, name, study):
        return self.books[name].record_in(self.folder(name, study))

    def summary(self, name, study=STUDY):
        return summary_named(self.sites.home(name), study)

    def approve(self, name, study=STUDY, **fields):
        self.sites.approve(name, study, self.tables / f"{name}.csv", **fields)

    def objection(self, name, study):
        """Return what the site's limits say; as in a node, they last as long as the study."""
        folder, file = self.folder(name, study), self.chain[study]
        if (name, study) not in self.limits:
            site = remembered(folder).site(folder, consortium.QUIET)
            self.limits[name, study] = SiteLimits(site, file.config, self.addresses[name])
        return self.limits[name, study](file.config, file.addresses, study in self.summed) or ""

    def step(self, seconds=1):
        """Let time pass, in which the running nodes do what they do by themselves."""
        self.now += seconds
        for study in self.studies:
            self._share(study)
            if study not in self.chain:
                self._start(study)
                self._share(study)
        self._note()
        before = {**self.chain}
        for study, file in before.items():
            for name in self._running(study):
                record = self.record(name, study)
                overdue = self.shrinking[name, study].overdue(record)
                gone = [one for one, at in file.places.items() if file.addresses[at] in record.leavers]
                gone += [one for one in file.places if one not in self.members]
                for other in (*gone, *(file.names[one.index] for one in overdue)):
                    self.vote(name, other, study)
        if before != self.chain:
            self._note()

    def vote(self, name, other, study=STUDY):
        file, votes = self.chain[study], self.votes.setdefault((study, other), set())
        votes.add(name)
        voters = [file.places[one] for one in votes if one in file.places and one in self.here]
        if other in file.places and quorum(file.config.committee).is_met(voters):
            with suppress(ConflictError):
                self._put_in_force(study, without_place(file, file.places[other]))

    def remove(self, name):
        file = founded(self.sites.home(name))
        after = without_place(file, file.places[name])
        self.members.remove(name)
        for one in self.members:
            write_federation_file(self.sites.home(one) / FOUNDED, after)

    def follow(self, name, study=STUDY):
        """Run the command that a site is told; one that is asked for a first answer approves."""
        summary = self.summary(name, study)
        match shlex.split(summary.wait.command)[1:] if summary.wait else ():
            case ["study", "show", _] if summary.part is Part.ASKED:
                self.approve(name, study)
            case ["study", "start", _]:
                hurry_study(self.sites.home(name), study)
            case ["study", "approve", _, "--least", least]:
                self.approve(name, study, least=int(least), keeps_rows=True)
            case ["study", "invite", _, guest]:
                invite_to_study(self.sites.home(name), study, [guest])
            case ["study", "close", _]:
                closing._vote(self.books[name], self.record(name, study), "")
            case ["remove", other, "--study", _]:
                self.vote(name, other, study)
            case ["status", "--study", _] if re.search(rf"each of [\w, ]*{name}[\w, ]* must", summary.detail):
                exposed = re.findall(rf"`ledgerfed study approve {study} --expose (\w+)`", summary.detail)
                self.approve(name, study, expose=exposed)
                names = {f"0x{address.hex()}": one for one, address in self.addresses.items()}
                self.accepted |= {(study, name, names.get(one, one)) for one in exposed}
            case ["study", "show", _] | ["status", "--study", _] if study in self.chain:
                assert summary.wait.awaits is not Awaits.SITE or "--expose" in summary.detail
                assert summary.wait.at_deadline == "each site can close it alone"
                if summary.wait.until <= self.now:  # it needs the consent of a member that stays away
                    closing._vote(self.books[name], self.record(name, study), "")
            case words:
                assert words[:2] in ((), ["study", "show"]), words

    def _running(self, study):
        members = (name for name in self.here if name in self.chain[study].places)
        return [name for name in members if self.record(name, study).stage == "started"]

    def _share(self, study):
        folders = [self.folder(name, study) / SIGNED for name in self.here]
        found = {path.name: path for folder in folders for path in folder.glob("*.json")}
        for folder in folders:
            for path in found.values():
                if not (folder / path.name).exists():
                    shutil.copy(path, folder)

    def _start(self, study):
        """Let every node deploy whose turn comes before it has heard of another's start."""
        present, now, turns = [self.addresses[name] for name in self.members], int(self.now), []
        for name in self.here:
            record, own = self.record(name, study), self.addresses[name]
            charter = record.due_charter(present, now)
            if charter and may_deploy(record, charter, present, own, now):
                turns.append((deploys_at(record, own, now), name, charter))
        if not turns:
            return
        first, name, charter = min(turns)
        assert [one for at, one, _ in turns if at <= first + DEPLOYING_SECONDS] == [name], "two contracts"
        record, block = self.record(name, study), 9 + len(self.chain)
        said = {"approvals": charter.approvals, "contract": bytes([block]) * 20, "time": now}
        start = Start(proposal=record.proposal.hash(), block=block, **said)
        digest = study_digest(record.proposal.federation, start)
        signed = SignedStart(start, own_signer(self.sites.home(name)).sign_digest(digest))
        for one in NAMES:  # a node that was away catches up before it does anything else
            self.books[one].add_start(self.record(one, study), signed)
        names = {address: one for one, address in self.addresses.items()}
        peers = tuple(Peer(address, name=names[address]) for address in charter.members)
        federation = self.record(name, study).federation
        self._put_in_force(
            study, FederationFile(federation, block, bytes(32), configuration_of(charter), peers)
        )

    def _put_in_force(self, study, file):
        """Only those who are still members get an epoch's file."""
        self.chain[study] = file
        for name in file.places:
            write_federation_file(self.folder(name, study) / FOUNDED, file)

    def _note(self):
        rosters = {}
        for study, file in self.chain.items():
            contract, sealed = (
                file.federation.contract,
                (self.summed[study].addresses,) if study in self.summed else (),
            )
            epoch = len(file.members) - len(file.places)
            rosters[contract] = Rosters(contract=contract, epoch=epoch, members=file.addresses, sealed=sealed)
        for name in self.here:
            home, note = self.sites.home(name), {"at": int(self.now)}
            (home / "peers.json").write_text(json.dumps(note | {"index": NAMES.index(name)}))
            if rosters != read_rosters(home):
                write_rosters(home, rosters)
            for study in self.chain:
                if (self.folder(name, study) / FOUNDED).exists():
                    (self.folder(name, study) / "peers.json").write_text(
                        json.dumps(note | self._sight(name, study))
                    )

    def _sight(self, name, study):
        file = self.chain[study]
        if name not in file.places:
            return {"is_out": True}
        config, summed = file.config, self.summed[study].config.summands if study in self.summed else ()
        standing = LedgerSummary(
            *(3, True, 0, 1, "open", 1 if summed else None, tuple(file.places.values())),
            *(config.committee, quorum(config.committee).needed, config.min_updates, None, False),
            roster=RosterSummary(config.summands, halted_by=tuple({*summed} - {*config.summands})),
        )
        away = [at for one, at in file.places.items() if one not in self.here]
        objection = (
            self.objection(name, study) if self.record(name, study).runs_at(self.addresses[name]) else ""
        )
        return {"standing": asdict(standing), "away": away, "under_way": {}, "objection": objection}

    def seal(self):
        """Let the first sum of each study be made in which all can send."""
        for study, file in self.chain.items():
            summaries = (self.summary(name, study) for name in file.places)
            is_due = study not in self.summed and {*file.places} <= {*self.here}
            if is_due and all(one.state == "running" and not one.wait for one in summaries):
                self.summed[study] = file
                self._note()

    def exposed(self):
        """Return the sites that two sums show without consent, from the sums alone."""
        found = set()
        for pair in combinations(self.summed, 2):
            first, second = ({*self.summed[study].places} for study in pair)
            if len(first ^ second) <= 2:
                found |= {site for site in first ^ second if not any(self._allows(one, site) for one in pair)}
        return found

    def _allows(self, study, site):
        accepting = {name for name in NAMES if (study, name, site) in self.accepted}
        return site in accepting or accepting >= {*self.summed[study].places} - {site}


def deploys_at(record, own, asked):
    """Return when a node deploys, within the time that its member is told."""
    waits = range(len(record.invited) * TURN_SECONDS)
    return asked + next(waited for waited in waits if has_turn(record, own, asked + waited, waited))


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
    assert record.start.author(record.proposal) in [world.addresses[name] for name in INVITED[1:]]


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


def test_no_two_approvers_deploy_together_whenever_they_run_start(proposed):
    record = proposed.record("north", STUDY)
    proposer, *others = record.invited
    moments = [{deploys_at(record, own, asked) for asked in range(100)} for own in others]
    for ones, twos in combinations(moments, 2):
        assert min(abs(one - two) for one in ones for two in twos) > 2 * DEPLOYING_SECONDS
    assert deploys_at(record, proposer, 0) + TURN_SECONDS <= min(map(min, moments))


def all_approve(world, study):
    for name in NAMES:
        world.approve(name, study)
    world.step()


def goes(world, name, study, how):
    if how == "leaves":
        answer_study(world.sites.home(name), study, Stance.LEAVE)
    elif how == "is expelled":
        world.remove(name)
    elif how == "is removed":
        for voter in world.here:
            world.vote(voter, name, study)
    else:
        world.away.add(name)
        world.step()
        world.step(15 * DAY)
    world.step()


WAYS_TO_GO = ["is removed", "is voted out", "is expelled", "leaves"]


@pytest.mark.ci
@pytest.mark.threat("Y4")
@pytest.mark.parametrize("how", WAYS_TO_GO)
@pytest.mark.parametrize(("whole", "shrunken"), [("again", "third"), ("third", "again")])
def test_a_study_that_loses_a_member_waits_for_consent_whichever_started_first(
    several, tmp_path, monkeypatch, how, whole, shrunken
):
    world = World(several, tmp_path, monkeypatch)
    for study in ("again", "third"):
        all_approve(world, study)
    world.summed[whole] = world.chain[whole]
    goes(world, "coast", shrunken, how)
    world.seal()
    assert ({*world.chain[shrunken].places}, [*world.summed]) == ({*INVITED}, [whole])
    assert f"its difference from {whole!r} would show" in world.summary("north", shrunken).detail
    assert ("then waits, since its difference" in str(world.said)) == (how == "is voted out")
    for name in INVITED:
        world.follow(name, shrunken)
    world.step()
    world.seal()
    assert (shrunken in world.summed, world.exposed()) == (True, set())


@pytest.mark.ci
@pytest.mark.threat("Y4")
def test_a_shrunken_study_counts_with_the_roster_of_its_sums_also_at_the_removed_site(
    several, tmp_path, monkeypatch
):
    world = World(several, tmp_path, monkeypatch)
    all_approve(world, "again")
    goes(world, "coast", "again", "is removed")
    world.seal()
    for name in NAMES:
        assert "from 'again' would show the figures of coast" in world.sites.done(
            name, "study", "show", "third"
        )
    for name in INVITED[1:]:
        world.approve(name)
    world.step()
    assert world.objection("north", STUDY) == ""


@pytest.mark.ci
def test_no_state_is_without_a_way_out_and_none_exposes_a_site(several):
    seen, any_study = set(), st.sampled_from(SEVERAL)

    class Consortium(RuleBasedStateMachine):
        def __init__(self):
            super().__init__()
            self.root, self.patch = tempfile.TemporaryDirectory(), pytest.MonkeyPatch()
            self.world = World(several, Path(self.root.name), self.patch)

        def does(self, name, act):
            if name in self.world.members:
                with suppress(LedgerFedError):  # a refusal changes nothing
                    act()
            self.world.step()

        @initialize(
            silent=st.fixed_dictionaries(dict.fromkeys(SEVERAL, st.sets(MEMBERS, max_size=3))),
            least=st.sampled_from([None, 2, 3]),
        )
        def most_approve(self, silent, least):
            for study in SEVERAL:
                for name in sorted({*NAMES} - silent[study]):
                    if self.world.record(name, study).waits_for(self.world.addresses[name]):
                        self.world.approve(name, study, least=least)
            self.world.step()

        @rule(name=MEMBERS, study=any_study, least=st.sampled_from([None, 2, 3, 4]))
        def approves(self, name, study, least):
            self.does(name, lambda: self.world.approve(name, study, least=least, keeps_rows=bool(least)))

        @rule(name=st.sampled_from(NAMES[1:]), study=any_study)
        def declines_or_leaves(self, name, study):
            self.does(name, lambda: answer_study(self.world.sites.home(name), study, Stance.DECLINE))

        @rule(study=any_study, without_proposer=st.booleans())
        def all_start_at_once(self, study, without_proposer):
            if without_proposer:
                self.world.away.add(NAMES[SEVERAL.index(study)])
            for name in self.world.here:
                with suppress(ConflictError):
                    hurry_study(self.world.sites.home(name), study)
            self.world.step()

        @rule(name=MEMBERS, study=any_study)
        def is_removed_from_a_study(self, name, study):
            if study in self.world.chain:
                goes(self.world, name, study, "is removed")

        @rule(name=MEMBERS, study=any_study)
        def follows(self, name, study):
            if name in self.world.here:
                self.does(name, lambda: self.world.follow(name, study))

        @invariant()
        def nobody_is_exposed(self):
            assert not self.world.exposed()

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
                world.seal()
                self.nobody_is_exposed()
                found = {
                    (name, one.name): one
                    for name in world.here
                    for one in study_overview(world.sites.home(name))
                }
                waits = {key: study.wait for key, study in found.items() if study.wait}
                for key, study in found.items():
                    assert key in waits or study.state not in ("proposed", "paused", "failed", "stopped")
                    if study.state == "running" and key not in waits:
                        assert {*study.members} <= {*world.here}
                if not waits:
                    return
                assert all(wait.awaited and wait.until and wait.at_deadline for wait in waits.values())
                seen.update(wait.awaits for wait in waits.values())
                for key in waits:
                    world.follow(*key)
            pytest.fail(f"no way out of {waits}")

    quick = settings(
        max_examples=settings().max_examples // 3,
        stateful_step_count=8,
        deadline=None,
        derandomize=True,
        phases=[Phase.generate],  # shrinking eight steps takes many minutes
        suppress_health_check=list(HealthCheck),
    )
    run_state_machine_as_test(Consortium, settings=quick)
    assert len(seen) >= 4, seen
    assert Awaits.SITE in seen
