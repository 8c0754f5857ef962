"""Nobody can keep the turn: f hostile committee members that do their worst spoil f rounds, and no more."""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from dataclasses import replace

import pytest
from support.chain.roles import replace_relayer, replace_validator

from ledgerfed.node.rounds.messages import EVIDENCE, PROPOSAL
from ledgerfed.node.rounds.relayer import Relayer
from ledgerfed.node.rounds.validator import Validator
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.transcript import Phase
from ledgerfed.transport import Message

NOBODYS_ROOT = keccak(b"a root that nobody can open")


class Spoiler(Relayer):
    """Spoils every round as soon as it may send, or speak, in the phase that it `spoils`."""

    spoils = Phase.OPEN

    def while_open(self) -> None:
        view = self._chain.view
        if self.spoils is not Phase.OPEN:
            super().while_open()
        elif self._timing.may_relay():
            seal = self._ledger.seal
            self._reporter.sent(
                "seal",
                seal(self._signing.signer, view.round, view.transcript, NOBODYS_ROOT, view.epoch.min_updates),
            )

    def while_sealed(self) -> None:
        view = self._chain.view
        if self.spoils is not Phase.SEALED:
            super().while_sealed()
        elif self._timing.may_relay():
            scores = self._ledger.scores
            self._reporter.sent(
                "scores", scores(self._signing.signer, view.round, view.transcript, NOBODYS_ROOT)
            )

    def while_scored(self) -> None:
        """Propose an outcome with the own scores to some and one without them to others (see `_divides`)."""
        if self.spoils is not Phase.SCORED:
            super().while_scored()
        elif self._timing.may_propose() and len(self._inbox.pool.reveals) == len(
            self._chain.view.active_validators
        ):
            whole = self._inbox.pool.evidence()
            others = tuple(reveal for reveal in whole.reveals if reveal.index != self._chain.index)
            for number, proposal in enumerate((whole, replace(whole, reveals=others))):
                self._publisher.publish_with_backoff(PROPOSAL, f"proposal {number}", proposal.to_bytes())


class Mute(Validator):
    """Scores and reveals, and signs no outcome."""

    def _judge_proposals(self) -> None:
        return


def _divides(hostile: int, confidants: Collection[int]) -> Callable[[Message, int], Sequence[int]]:
    """A network on which only `confidants` are shown what holds the hostile member's scores."""

    def fault(message: Message, receiver: int) -> Sequence[int]:
        if message.sender != hostile or message.topic not in (EVIDENCE, PROPOSAL):
            return (0,)
        shown = any(r.index == hostile for r in RoundEvidence.from_bytes(message.data).reveals)
        if message.topic == PROPOSAL:
            return (0,) if shown == (receiver in confidants) else ()
        return (0,) if not shown or receiver in confidants else ()

    return fault


def _corrupt(world, hostile: int, spoils: Phase) -> None:
    agent = world.agents[hostile]
    replace_validator(agent, Mute)
    replace_relayer(agent, Spoiler)
    agent._relayer.spoils = spoils


@pytest.mark.threat("R7")
@pytest.mark.parametrize(
    ("phase", "hostile"),
    [
        (Phase.OPEN, 1),
        pytest.param(Phase.SEALED, 2, marks=pytest.mark.slow),
        pytest.param(Phase.SCORED, 2, marks=pytest.mark.slow),
    ],
)
def test_a_member_that_spoils_every_turn_it_gets_spoils_one_round(
    new_world, phase: Phase, hostile: int
) -> None:
    """Its turns are in rounds 1 and 5."""
    world = new_world(_divides(hostile, [0]) if phase is Phase.SCORED else None)
    world.start()
    _corrupt(world, hostile, phase)
    world.run(5)
    assert [done.round for done in world.view().certified] == [2, 3, 4, 5]
    assert hostile in world.view().suspended


@pytest.mark.threat("R7", "V3")
def test_a_validator_that_reveals_to_all_but_the_speaker_spoils_nothing(new_world) -> None:
    """The speaker of round 1 is member 2."""
    world = new_world(_divides(3, [0, 1]))
    world.start()
    agent = world.agents[3]
    replace_validator(agent, Mute)
    replace_relayer(agent, Relayer)
    world.run(1)
    assert [done.round for done in world.view().certified] == [1]


@pytest.mark.slow
@pytest.mark.threat("R7")
@pytest.mark.parametrize("phases", [(Phase.OPEN, Phase.OPEN), (Phase.SEALED, Phase.OPEN)])
def test_two_of_seven_that_do_their_worst_spoil_two_rounds(new_world, phases: tuple[Phase, Phase]) -> None:
    committee = tuple(range(7))
    config = {"depth": 3, "committee": committee, "min_updates": 5}
    world = new_world(config=config, nodes=7)
    world.start()
    for hostile, phase in zip((2, 3), phases, strict=True):
        _corrupt(world, hostile, phase)
    world.run(14)
    assert len(world.view().certified) == 12
