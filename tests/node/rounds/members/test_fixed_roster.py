"""Nodes on the scheme `sum`: every sum has the whole roster and the same rows, or does not happen."""

from __future__ import annotations

import re
import shutil
from dataclasses import replace
from functools import partial

import pytest
from support.consensus.sum_recorder import STEPS, Recorder, step_of, until_killed
from support.statistics.small_study import TOTALS, Figures, totals_config

from ledgerfed.ledger.keys import demo_key
from ledgerfed.membership.declared_sizes import sizes_among, with_roster
from ledgerfed.node.rounds.reporting import ALL_SPENT
from ledgerfed.node.rounds.secure.cohort import IN_DOUBT, NOT_AGREED, OTHER_ROWS
from ledgerfed.node.rounds.summing import summing
from ledgerfed.node.rounds.task import OwnRows, Summands
from ledgerfed.node.runtime.health.attendance import roster_summary
from ledgerfed.node.runtime.health.standing import RosterSummary
from ledgerfed.node.runtime.summing import totals_of
from ledgerfed.node.training.answers import COMPLETE, NO_SIZE, AnsweringTask
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.totals import DeclaredSize, progress_of
from ledgerfed.protocol.transcript import Phase

OWNER = demo_key(11, 5)
slow = partial(pytest.param, marks=pytest.mark.slow)
BOTH_MODES = pytest.mark.parametrize("hidden", [True, False])


class Study:
    """A `World` on TOTALS; member i has the figure i + 1, and the first four hold shares."""

    def __init__(self, new_world, stakes, hidden):
        def configure(usual):
            config = totals_config(hidden=hidden, stakes=stakes)
            return replace(config, windows=usual.windows, committee=(0, 1, 2, 3))

        self.world = new_world(configure=configure, nodes=len(stakes), owner=OWNER.address)
        self.network = self.world.transport = Recorder()
        for index in range(len(stakes)):
            self.start(index)

    def start(self, index, figure=None, settles_on=None, **stated):
        answers = Figures(figure or index + 1)
        usual = {"allows_restart": self.world.config.roster[index].allows_restart}
        task = AnsweringTask(answers)

        def settle():
            task.answers = Figures(settles_on)
            return task.answers.digest

        usual |= {"settle": settle} if settles_on else {}
        summands = Summands(task=task, rows=OwnRows(**{"digest": answers.digest} | usual | stated))
        self.world.tasks[index] = summing(lambda _: summands)
        self.world.start(index)
        self.network.dead.discard(index)
        self.world.agents[index].step = until_killed(self.world.agents[index].step)

    def kill(self, index):
        self.network.dead.add(index)
        self.world.stop(index)

    def play(self, sums):
        """Run until so many sums are certified, and begin no further one."""
        world = self.world
        while len(world.view().certified) < sums:
            world.run(max(1, world.view().round), self.network.dead.__contains__)

    def idle(self, blocks=16):
        """Let more than a window pass."""
        world, end = self.world, self.world.gateway().block_number() + blocks
        world.run(99, self.network.dead.__contains__, lambda: world.gateway().block_number() >= end)

    def remove(self, index):
        """Remove a member, and let the others accept the smaller sums."""
        world, members = self.world, [*self.world.view().members]
        members[index] = VACANT
        world.announce(
            with_roster(world.config, sizes_among(world.config, members), (0, 1, 2, 3)), {index: VACANT}
        )
        world.run(99, until=lambda: all(agent.view.epoch.number for agent in world.agents.values()))
        for agent in world.agents.values():
            agent.node.consenting.look = partial(setattr, agent.node.consenting, "is_given", True)
            agent.node.reporter.unhindered("terms")

    def totals(self):
        return totals_of(TOTALS, progress_of(self.world.agents[0].base_model()))

    def why(self, index):
        return self.world.agents[index].node.reporter.sits_out["why"]

    def summary(self):
        return roster_summary(self.world.agents[0].node)


def exact(*figures):
    x, n = sum(figures), len(figures)
    return [[[x, 2 * n], [0, 1, 1]], [[x / 4, -x / 8], [n / 4, -x / 2]]]


@pytest.fixture
def study(new_world):
    def found(*further, hidden=True):
        return Study(
            new_world, (DeclaredSize(4), DeclaredSize(8), DeclaredSize(64), DeclaredSize(8), *further), hidden
        )

    return found


@pytest.mark.ci
@pytest.mark.parametrize("hidden", [True, slow(False)])
def test_a_plan_waits_for_a_member_that_is_down_and_ends_after_its_last_sum(study, hidden):
    found = study(DeclaredSize(0), hidden=hidden)
    found.play(1)
    found.kill(3)
    found.idle()
    assert (found.world.view().round, found.world.phase()) == (2, Phase.OPEN)
    assert not found.world.agents[0].is_finished()
    assert found.summary() == RosterSummary((0, 1, 2, 3))

    found.start(3)
    found.play(2)
    found.idle(2)
    assert found.totals() == exact(1, 2, 3, 4)
    assert all(agent.is_finished() for agent in found.world.agents.values())
    assert (found.why(0), found.why(4), found.summary().is_complete) == (COMPLETE, NO_SIZE, True)
    assert "commit" not in found.world.steps(4) + found.world.steps(round_number=3)
    found.world.assert_one_history()


@pytest.mark.slow
@pytest.mark.parametrize(("hidden", "step"), [(False, "leaf"), *((True, step) for step in STEPS)])
def test_a_member_that_dies_in_a_round_loses_nothing(study, hidden, step):
    found = study(hidden=hidden)
    found.network.doomed = {3: step}
    found.world.run(1, until=lambda: bool(found.network.dead))
    found.kill(3)
    found.world.run(1)
    assert step != "leaf" or not found.world.view().certified

    found.start(3)
    found.play(2)
    assert found.totals() == exact(1, 2, 3, 4)


@pytest.mark.slow
def test_a_question_that_is_opened_twice_has_the_same_total(study):
    found = study()
    found.network.fault = lambda message, _: () if step_of(message) == "signature" else (0,)
    pools = lambda: [agent.node.inbox.pool for agent in found.world.agents.values()]  # noqa: E731
    found.world.run(1, until=lambda: any(one.opened for one in pools()))
    first = next(one.opened.total for one in pools() if one.opened)
    found.world.run(1)
    found.world.heal()
    found.start(2)
    found.play(1)
    assert found.world.view().given_up == (1,)
    assert progress_of(found.world.agents[0].base_model()).sums[0].total == first


@pytest.mark.ci
@pytest.mark.parametrize("hidden", [slow(True), False])
def test_a_member_answers_from_no_other_rows_than_at_first(study, hidden):
    found = study(hidden=hidden)
    found.play(1)
    found.start(1, figure=3, are_as_before=True)
    found.idle(3)
    assert found.why(1) == OTHER_ROWS
    assert "commit" not in found.world.steps(1, 2)

    found.start(1)
    found.play(2)
    assert found.totals() == exact(1, 2, 3, 4)


@pytest.mark.slow
@BOTH_MODES
@pytest.mark.parametrize("restarts", [False, True])
def test_rows_that_lose_a_patient_after_the_first_commitment_are_in_no_sum(study, hidden, restarts):
    found = study(hidden=hidden)
    found.kill(3)
    found.start(1, figure=3, settles_on=2)
    found.idle(3)
    assert "commit" in found.world.steps(1)
    if restarts:
        found.start(1, settles_on=2)

    found.start(3)
    found.world.run(1)
    assert "open" not in found.world.steps(1, 1)
    found.play(2)
    assert found.totals() == exact(1, 2, 3, 4)


@pytest.mark.slow
@BOTH_MODES
def test_a_member_that_misses_the_first_seal_is_in_no_doubt_about_its_rows(study, hidden):
    found = study(hidden=hidden)
    found.start(3, settles_on=4)
    found.network.doomed = {3: "leaf"}
    found.world.run(1, until=lambda: bool(found.network.dead))
    found.kill(3)
    found.world.run(1)

    found.start(3, settles_on=4)
    found.play(2)
    assert found.totals() == exact(1, 2, 3, 4)


@pytest.mark.ci
def test_a_study_goes_on_from_the_digest_that_a_release_has_recorded(study):
    found = study(hidden=False)
    found.play(1)
    found.start(1, digest=b"today's digest of the same rows", released_digest=lambda: Figures(2).digest)
    found.play(2)
    assert found.totals() == exact(1, 2, 3, 4)


@pytest.mark.slow
@BOTH_MODES
def test_a_member_that_lost_its_journal_must_state_that_its_rows_are_the_same(study, hidden):
    found = study(DeclaredSize(8), hidden=hidden)
    found.play(1)
    found.kill(1)
    shutil.rmtree(found.world.directory / "1")
    found.start(1)
    found.idle()
    assert found.why(1) == IN_DOUBT

    found.start(1, are_as_before=True)
    found.play(2)
    assert found.totals() == exact(1, 2, 3, 4, 5)
    assert ALL_SPENT not in found.world.agents[1].node.reporter.hindrances
    assert not [one for one in found.world.seen if "none of the present ones" in one.detail]


def test_a_member_sends_nothing_under_an_agreement_that_it_has_not_given(study):
    found = study(DeclaredSize(8, allows_restart=True))
    found.start(4, allows_restart=False)
    found.idle(2)
    assert found.why(4) == NOT_AGREED
    assert "commit" not in found.world.steps(4)


@pytest.mark.slow
@BOTH_MODES
def test_a_plan_starts_again_without_a_member_that_has_agreed(study, hidden):
    found = study(DeclaredSize(8, allows_restart=True), hidden=hidden)
    found.play(1)
    assert found.summary().dispensable == (4,)
    found.kill(4)
    found.remove(4)
    found.play(3)
    assert found.totals() == exact(1, 2, 3, 4)


@pytest.mark.slow
@BOTH_MODES
def test_a_plan_halts_without_a_member_that_has_not_agreed(study, hidden):
    found = study(DeclaredSize(8), hidden=hidden)
    found.play(1)
    found.kill(4)
    found.remove(4)
    found.idle()
    assert found.totals() == exact(1, 2, 3, 4, 5)[:1]
    assert all("the plan is halted: member 4 left" in found.why(index) for index in range(4))
    assert found.summary() == RosterSummary((0, 1, 2, 3), halted_by=(4,))
    assert not found.world.agents[0].is_finished()


@pytest.mark.slow
def test_a_plan_starts_without_a_member_of_which_no_share_has_left(study):
    found = study(DeclaredSize(8))
    found.kill(4)
    found.idle(3)
    found.remove(4)
    found.play(2)
    assert found.totals() == exact(1, 2, 3, 4)


@pytest.mark.slow
def test_a_sum_that_was_opened_and_never_certified_binds_the_roster_too(study):
    """The model has no trace of that sum, so only the journals can refuse; one is enough."""
    found = study(DeclaredSize(8))
    found.network.fault = lambda message, _: () if step_of(message) == "signature" else (0,)
    found.world.run(1)
    found.world.heal()
    found.kill(4)
    found.remove(4)
    for index in (1, 2, 3):
        found.world.agents[index].task.dealer._cohort._missed = tuple
    found.idle()
    assert "the plan is halted: member 4 left" in found.why(0)
    assert found.world.agents[0].heard() == [1, 2, 3]
    assert not found.world.view().certified


def late_opening(found, member, blocks):
    """Let a member open its update so many blocks after it could."""
    trainer, chain, could = (agent := found.world.agents[member])._trainer, agent.node.chain, {}
    opening = trainer.while_scored

    def open_late():
        if chain.head >= could.setdefault(chain.view.round, chain.head) + blocks:
            opening()

    trainer.while_scored = open_late


def test_a_member_that_needs_most_of_the_window_causes_no_abort(study):
    found = study()
    late_opening(found, 3, found.world.config.windows.score * 2 // 3)
    found.play(1)
    assert not found.world.view().aborted


def test_an_abort_names_the_member_that_was_late(study):
    found = study()
    late_opening(found, 3, 3 * found.world.config.windows.score)
    found.world.run(1)
    assert len(found.world.view().aborted) == 1
    said = [one.detail for one in found.world.seen if one.step == "late" and one.index == 0]
    assert len(said) == 1
    assert re.fullmatch(
        r"aborted: the update of member 3 had not arrived here after \d+ s; the committee .*", said[0]
    )
