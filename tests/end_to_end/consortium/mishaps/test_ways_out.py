"""Every waiting study has a way out: played with the real commands, in a `World` without nodes."""

import re
import shlex
import tempfile
from contextlib import suppress
from itertools import combinations
from pathlib import Path

import pytest
from hypothesis import HealthCheck, Phase, settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, invariant, rule, run_state_machine_as_test
from support.federations import consortium
from support.federations.waiting_world import (
    DEPLOYING_SECONDS,
    INVITED,
    NAMES,
    SEVERAL,
    STUDY,
    World,
    deploys_at,
    with_proposal,
)

from ledgerfed.errors import ConflictError, LedgerFedError, VerificationError
from ledgerfed.membership.studies.waiting import (
    DAY,
    HOUR,
    TURN_SECONDS,
    WAYS_OUT,
    Awaits,
)
from ledgerfed.node.runtime.health.concerns import concerns_in
from ledgerfed.node.runtime.studies.overview import study_overview
from ledgerfed.node.runtime.studies.proposals.answering import answer_study, hurry_study, invite_to_study
from ledgerfed.protocol.charter import Charter, Stance

MEMBERS = st.sampled_from(NAMES)
MANUAL = Path(__file__).parents[4] / "docs" / "operate" / "studies.md"


@pytest.fixture(scope="module")
def proposed(tmp_path_factory):
    return with_proposal(tmp_path_factory.mktemp("proposed"))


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
