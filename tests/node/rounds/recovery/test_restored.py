"""A node that was restored from a backup, or started late, says nothing that costs it or the round."""

from __future__ import annotations

import shutil
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from support.transport.lossy_network import LossyTransport

from ledgerfed.node.rounds.messages import EVIDENCE, PROPOSAL, SIGNATURE, Statement
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.score import NOT_HELD
from ledgerfed.protocol.transcript import Phase
from ledgerfed.store.workspace import open_store
from ledgerfed.tasks.forecast.model.training.update import honest_update
from ledgerfed.transport import Message

LOSER = 2


class Ear:
    """Hears what each node signs, across restarts of the network."""

    def __init__(self) -> None:
        self.signed: dict[tuple[str, int, int], set[bytes]] = {}

    def __call__(self, message: Message, _receiver: int) -> tuple[int, ...]:
        if message.topic == SIGNATURE:
            statement = Statement.from_bytes(message.data)
            self._hear("certificate", statement.round, statement.signer, statement.subject)
        if message.topic == EVIDENCE:
            said = RoundEvidence.from_bytes(message.data)
            for leaf in said.leaves:
                self._hear("leaf", said.round, leaf.index, leaf.leaf)
            for score in said.commitments:
                self._hear("scores", said.round, score.index, score.commitment)
        return (0,)

    def _hear(self, kind: str, round_number: int, signer: int, subject: bytes) -> None:
        self.signed.setdefault((kind, round_number, signer), set()).add(subject)


def _back_up(world: Any, index: int, place: Path) -> None:
    """Copy a node's directory as it is now."""
    world.stop(index)
    shutil.copytree(world.directory / str(index), place)
    world.start(index)


def _restore(world: Any, index: int, place: Path, *, with_chain: bool = False) -> None:
    """Put the copy in place of the directory; nobody remembers what the node has said since."""
    for other in range(4):
        world.stop(other)
    shutil.rmtree(world.directory / str(index))
    shutil.copytree(place, world.directory / str(index))
    with open_store(world.directory / str(index)) as store:
        store.journal.mark_restored(with_chain=with_chain)


def _pass(world: Any, blocks: int) -> None:
    """Let blocks go by."""
    ledger = world.gateway()
    ledger.wait_for_block(ledger.block_number() + blocks)


@pytest.mark.ci
@pytest.mark.threat("K9", "N5")
@pytest.mark.parametrize("said", ["leaf", "scores"])
def test_a_restored_node_never_contradicts_what_it_said_after_the_backup(
    new_world: Callable, tmp_path: Path, said: str
) -> None:
    """Its table has grown meanwhile, so it would sign another leaf and other scores."""
    ear = Ear()
    world = new_world(ear)
    world.start()
    world.run(1)
    _back_up(world, LOSER, tmp_path / "backup")
    late = {(LOSER + 1) % 4, world.relayer()} - {LOSER}
    asleep = late if said == "leaf" else {(LOSER + 1) % 4} - {world.relayer()}
    world.run(2, asleep=asleep, until=lambda: (said, 2, LOSER) in ear.signed)
    _restore(world, LOSER, tmp_path / "backup")
    world.updates[LOSER] = lambda context: replace(honest_update(context), n_samples=79)
    grown = replace(world.series[LOSER], name="grown")
    world.series = (*world.series[:LOSER], grown, *world.series[LOSER + 1 :])
    world.transport = LossyTransport(ear)
    world.start()
    world.run(4)
    world.assert_one_history()
    assert all(len(subjects) == 1 for subjects in ear.signed.values()), "a node signed two statements"
    assert not world.view().convicted
    assert world.steps(LOSER).count("sit out") == 1
    assert world.reasons(world.view().certified[-1].round) == ["admitted"] * 4


@pytest.mark.ci
@pytest.mark.threat("K9", "V4")
def test_a_restored_validator_certifies_no_second_outcome(new_world: Callable, tmp_path: Path) -> None:
    """The backup is from before its certificate; then somebody proposes evidence that lacks a reveal."""
    ear = Ear()
    world = new_world(ear)
    world.start()
    world.run(1, until=lambda: world.phase() is Phase.SCORED)
    speaker = world.relayer()
    node = (speaker + 1) % 4
    _back_up(world, node, tmp_path / "backup")
    world.run(1, until=lambda: "certify" in world.steps(node))
    evidence = world.agents[speaker].node.inbox.pool.evidence()
    assert len(evidence.reveals) == 4
    _restore(world, node, tmp_path / "backup")
    world.transport = LossyTransport(ear)
    world.start(node)
    tempting = replace(evidence, reveals=tuple(r for r in evidence.reveals if r.index != (node + 1) % 4))
    world.transport.publish(PROPOSAL, speaker, tempting.to_bytes())
    for _ in range(3):
        world.agents[node].step(1)
        _pass(world, 1)
    assert world.steps(node).count("certify") == 1


@pytest.mark.ci
def test_a_restored_node_still_opens_the_update_that_its_backup_knows(
    new_world: Callable, tmp_path: Path
) -> None:
    """To commit and never open would cost it its reputation."""
    world = new_world()
    world.start()
    world.run(1, until=lambda: world.phase() is Phase.SEALED)
    _back_up(world, LOSER, tmp_path / "backup")
    _restore(world, LOSER, tmp_path / "backup")
    world.transport = LossyTransport()
    world.start()
    world.run(1)
    assert world.reasons(1) == ["admitted"] * 4
    assert "score" not in world.steps(LOSER)


@pytest.mark.ci
def test_nodes_that_all_start_late_in_a_window_hear_each_other_before_they_score(new_world: Callable) -> None:
    world = new_world()
    world.start()
    world.run(1, until=lambda: world.phase() is Phase.SEALED)
    for index in range(4):
        world.stop(index)
    _pass(world, world.config.windows.force + world.config.windows.score // 2)
    world.transport = LossyTransport()
    world.start()
    world.run(1)
    assert world.reasons(1) == ["admitted"] * 4


@pytest.mark.ci
def test_a_node_that_starts_among_others_is_told_again_what_they_have_said(new_world: Callable) -> None:
    """They repeat themselves after ever longer pauses, which would be too late for it."""
    world = new_world(config={"windows": replace(new_world().config.windows, score=40)})
    world.start()
    scorer = 3
    world.run(1, until=lambda: "commit" in world.steps(scorer))  # so its scores are waited for
    world.run(1, asleep={scorer}, until=lambda: world.phase() is Phase.SEALED and "open" in world.steps(0))
    head = world.view().end + 9
    world.run(1, asleep={scorer}, until=lambda: world.gateway().block_number() >= head)
    world.agents[scorer].node.listener.listen()  # what came before it died is lost
    world.start(scorer)
    world.run(1, until=lambda: "score" in world.steps(scorer))
    assert not {0, 1, 2} & _not_held(world, scorer)


def _not_held(world: Any, scorer: int) -> set[int]:
    """Whose updates a validator did not have when it scored."""
    node = world.agents[scorer].node
    own = RoundEvidence.from_bytes(node.signing.recalled("scores", node.chain.view.sealed_transcript))
    return {index for index, score in enumerate(own.reveals[0].scores) if score == NOT_HELD}
