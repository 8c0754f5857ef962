"""Risk models that nodes fit by descent: when a refit is due, whose rows are in it, and who is waited for."""

from __future__ import annotations

import shutil
import time
from dataclasses import replace
from types import SimpleNamespace

import numpy as np
import pytest
from node.rounds.conftest import OWNER
from support.risk.risk_sites import cohorts, sites

from ledgerfed.membership.federation_file import FOUNDED, FederationFile, write_federation_file
from ledgerfed.membership.secure_defaults import with_privacy
from ledgerfed.node.rounds.secure.sums import NodeSums
from ledgerfed.node.rounds.task import Summands
from ledgerfed.node.runtime.health.attendance import Attendance
from ledgerfed.node.runtime.storage.withdrawal_record import add_to_record
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.privacy import SecureSum
from ledgerfed.protocol.risk.descent import Stage
from ledgerfed.tasks.risk.defaults import risk_configuration
from ledgerfed.tasks.risk.fit_calls import PAUSE_DAYS, FitCalls
from ledgerfed.tasks.risk.fits import NodeFits
from ledgerfed.tasks.risk.model.secure.descent_task import DescentSums
from ledgerfed.tasks.risk.refit_calls import DAY
from ledgerfed.tasks.risk.withdrawal.history import History
from ledgerfed.tasks.withdrawal import State
from ledgerfed.transport.peer import Peer

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]
NODES, FIRST = 5, 80


class Clinics:
    """Five nodes, four of them holders; each has the `FIRST` of its patients, and a fit has three sums."""

    def __init__(self, new_world, nodes=NODES, sizes=()):
        self.basis, self.all = cohorts(*sites(nodes, 160), nonlinear=False)
        self.rows = {index: self.first(index, FIRST) for index in range(nodes)}
        self.now = time.time()

        def hidden(small):
            config = risk_configuration("clinics", self.basis, nodes)
            config = replace(config, windows=small.windows, committee=(0, 1, 2, 3))
            config = with_privacy(config, SecureSum(batches=1, rows=1, min_cases=3, steps=2))
            return replace(config, sizes=sizes)

        tasks = dict.fromkeys(range(nodes), self._task)
        self.world = new_world(configure=hidden, nodes=nodes, tasks=tasks, owner=OWNER.address)
        self.world.start()

    def _task(self, node):
        sums = DescentSums(lambda: self.rows[node.index], self.basis, bytes([node.index]))
        fits = NodeFits(node, sums, FitCalls(node, lambda: self.now))
        return NodeSums(node, Summands(task=fits, schedule=fits, ends_without_batch=True))

    def first(self, index, count, start=0):
        return self.all[index][np.isin(np.arange(160), range(start, count))]

    @property
    def descent(self):
        last = self.world.agents[0].manifests()[-1:]
        return last[0].sums.descent if last else None

    def play(self, sums, asleep=()):
        """Return the blocks that were waited for in so many rounds."""
        last = len(self.world.view().certified) + sums
        agents = self.world.agents

        def is_over():
            return all(len(one.view.certified) >= last for at, one in agents.items() if at not in asleep)

        return self.world.run(1000, asleep, until=is_over)

    def stays_idle(self):
        """Return whether nobody commits in the open round for a while."""
        ledger, number = self.world.gateway(), self.world.view().round
        for _ in range(4):
            while any([agent.step() for agent in self.world.agents.values()]):  # noqa: C419 (each steps)
                pass
            ledger.wait_for_block(ledger.block_number() + 1)
        return "commit" not in self.world.steps(round_number=number)

    def said(self, index):
        return " ".join(one.detail for one in self.world.seen if one.index == index)

    def withdrawal(self, index, patient):
        """Return what `ledgerfed withdraw` reads in a member's directory."""
        world, home = self.world, self.world.directory / str(index)
        peers = tuple(Peer(world.key(at).address, None, f"c{at}") for at in range(world.nodes))
        file = FederationFile(world.federation, world.deployed_in, bytes(32), world.config, peers)
        write_federation_file(home / FOUNDED, file)
        manifests = {str(one.round): to_hex(one.hash()) for one in world.agents[index].manifests()}
        member = SimpleNamespace(directory=home, data=SimpleNamespace(index=index, manifests=manifests))
        record = add_to_record(home, {patient: (patient,)})
        return History(member, record.withdrawn).of(record.entry(patient))

    def uses(self, index):
        spans = self.world.agents[index].task._spendings.spent().spans
        return {name: [(one.first, one.last) for one in own] for name, own in spans.items() if name.isdigit()}


def test_a_refit_waits_for_enough_new_outcomes_and_a_correction_waits_for_it(new_world):
    clinics = Clinics(new_world)
    clinics.play(3)
    assert clinics.descent.stage is Stage.DONE
    assert clinics.stays_idle()
    assert all(agent.is_finished() for agent in clinics.world.agents.values())
    assert not [*clinics.world.directory.glob("*/shares/tested-*")]

    clinics.rows |= {0: clinics.first(0, 160), 1: clinics.first(1, 119), 2: clinics.first(2, 120)}
    clinics.rows[3] = replace(clinics.rows[3], y=np.r_[1 - clinics.rows[3].y[:1], clinics.rows[3].y[1:]])
    assert clinics.stays_idle()
    assert "80 of 160 cases are new; a refit begins once 3 members" in clinics.said(0)
    clinics.rows[1] = clinics.first(1, 160)
    clinics.play(3)
    assert (clinics.descent.number, clinics.descent.cases) == (2, (160, 160, 120, 80, 80))
    assert clinics.stays_idle()


def test_a_member_beyond_its_size_is_admitted_and_told_and_a_new_size_brings_a_refit(new_world):
    clinics = Clinics(new_world, sizes=(128, 128, 128, FIRST, 32))
    clinics.play(3)
    assert (clinics.descent.stage, clinics.descent.cases) == (Stage.DONE, (80, 80, 80, 80, 32))
    assert clinics.said(4).count("has 80 cases, and its agreed size allows 32") == 1
    assert "agreed size" not in clinics.said(3)
    assert clinics.stays_idle()

    clinics.world.announce(replace(clinics.world.config, sizes=(128,) * 5), {})
    clinics.play(3)
    assert (clinics.descent.number, clinics.descent.cases) == (2, (80,) * 5)
    assert "refit" not in clinics.said(3)
    assert clinics.stays_idle()


@pytest.mark.threat("D7")
def test_a_removed_patient_leaves_at_once_and_is_refitted_once_in_a_pause(new_world):
    clinics = Clinics(new_world)
    clinics.play(1)
    removed = clinics.all[4].patients[0]
    clinics.rows[4] = clinics.first(4, FIRST + 5, start=1).flipped()
    task = clinics.world.agents[4].task
    kept = task._task._standing(task._start()).task.read()
    assert np.array_equal(kept.y, clinics.all[4].y[1:FIRST])
    clinics.world.run(3)
    assert clinics.descent.stage is Stage.DONE
    waiting = clinics.withdrawal(4, removed)
    assert (waiting.state, waiting.rounds) == (State.WAITING, (1, 2, 3))
    assert clinics.withdrawal(4, clinics.all[4].patients[FIRST]).state is State.NEVER_IN

    clinics.rows[4] = clinics.first(4, FIRST, start=1)
    clinics.play(3)
    assert (clinics.descent.number, clinics.descent.stage) == (2, Stage.DONE)
    assert clinics.uses(4)[removed] == [(1, 1)]
    out = clinics.withdrawal(4, removed)
    assert (out.state, out.first_round, out.rounds) == (State.OUT, 6, (1, 2, 3))
    assert out.first_model == to_hex(clinics.world.view().model)
    assert clinics.stays_idle()

    clinics.rows[3] = clinics.first(3, FIRST, start=20)
    clinics.world.start()
    assert clinics.stays_idle()
    assert "withdrawn or removed since; asking for a refit" in clinics.said(3)
    assert "so this node waits until" in clinics.said(0)
    clinics.now += PAUSE_DAYS * DAY + 1
    assert not clinics.stays_idle()


def test_a_slow_member_is_waited_for_and_one_that_is_out_is_not_and_returns_in_a_refit(new_world):
    clinics = Clinics(new_world)
    world = clinics.world
    late = world.gateway().block_number() + 3 * world.config.windows.commit // 4
    world.run(1, asleep=lambda index: index == 4 and world.view().block < late)
    assert clinics.descent.members == (0, 1, 2, 3, 4)

    first, second = clinics.play(1, asleep=[4]), clinics.play(1, asleep=[4])
    assert second < world.config.windows.commit // 2 < first
    assert (clinics.descent.members, clinics.descent.stage) == ((0, 1, 2, 3), Stage.DONE)
    assert [*world.directory.glob("4/shares/tested-*")]
    world.start(4)
    world.run(3)
    assert not [*world.directory.glob("4/shares/tested-1-*")]
    clinics.play(3)
    assert (clinics.descent.number, clinics.descent.members) == (2, (0, 1, 2, 3, 4))


def test_a_rejected_member_asks_for_a_refit_only_once_it_has_corrected_its_outcomes(new_world):
    clinics = Clinics(new_world)
    clinics.rows[4] = clinics.rows[4].flipped()
    clinics.play(5)
    assert (clinics.descent.rejected, clinics.descent.stage) == ((4,), Stage.DONE)
    assert clinics.stays_idle()
    assert clinics.withdrawal(4, clinics.all[4].patients[0]).first_round == 5
    clinics.rows[4] = clinics.first(4, FIRST)
    clinics.play(2)
    assert (clinics.descent.number, clinics.descent.members) == (2, (0, 1, 2, 3, 4))


def test_a_lost_journal_counts_every_fit_so_far_and_the_member_goes_on(new_world):
    clinics = Clinics(new_world)
    clinics.play(3)
    clinics.world.stop(4)
    shutil.rmtree(clinics.world.directory / "4")
    clinics.world.start(4)
    clinics.play(3)
    assert "counts as used in every fit so far" in clinics.said(4)
    assert "cannot tell which cases the last fit has" in clinics.said(4)
    assert clinics.withdrawal(4, clinics.all[4].patients[-1]).rounds == (1, 2, 3)
    assert {own[0] for own in clinics.uses(4).values()} == {(0, 1)}
    clinics.now += PAUSE_DAYS * DAY + 1
    if 4 not in clinics.descent.members:  # it was silent in the round in which it returned
        clinics.play(3)
    assert clinics.descent.cases_of(4) == FIRST


def test_a_fit_without_a_spare_member_waits_until_any_rule_changes(new_world):
    clinics = Clinics(new_world)
    world = clinics.world
    for index in (0, 1):
        clinics.rows[index] = clinics.first(index, 2)
    world.run(1)
    world.stop(4)
    clinics.rows[0] = clinics.first(0, FIRST)
    clinics.stays_idle()
    turnout = Attendance(world.agents[0].node).look()
    assert (turnout.in_fit, turnout.sent, turnout.coming) == ((2, 3, 4), (2, 3), ())
    assert turnout.since is not None

    gates = replace(world.config.gates, max_payload_bytes=world.config.gates.max_payload_bytes + 1)
    world.announce(replace(world.config, gates=gates), {})
    clinics.play(1)
    assert (clinics.descent.number, clinics.descent.members) == (2, (0, 2, 3))
