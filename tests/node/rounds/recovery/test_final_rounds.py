"""Real agents on a chain whose host rewrites it, and after a snapshot of one of them."""

import json
import shutil
from dataclasses import replace

import pytest
from support.transport.lossy_network import LossyTransport

from ledgerfed.membership.federation_file import FOUNDED, FederationFile, write_federation_file
from ledgerfed.node.rounds.messages import EVIDENCE
from ledgerfed.node.runtime.chain.finality import ChainDiffersError, FinalityGuard
from ledgerfed.node.runtime.progress import CallbackReporter
from ledgerfed.node.runtime.storage.directory import KEY
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.hashing import EMPTY
from ledgerfed.protocol.transcript import Phase
from ledgerfed.tasks.forecast.model.training.update import honest_update
from ledgerfed.transport import Peer


def guard_all(world):
    """Give each node its guard, which trusts the chain to execute its blocks; return the guards."""
    peers = tuple(Peer(world.key(index).address, name=f"m{index}") for index in range(4))
    file, guards = FederationFile(world.federation, world.deployed_in, EMPTY, world.config, peers), {}
    for index in range(4):
        home = world.store(index).directory
        write_federation_file(home / FOUNDED, file)
        (home / KEY).write_text(json.dumps({"address": peers[index].address.hex()}))
        guards[index] = FinalityGuard(home, CallbackReporter(lambda _: None))
        assert guards[index].admits(world.rpc)
    world.wrap = lambda index, ports: replace(ports, finality=guards[index])
    return guards


@pytest.mark.integration
@pytest.mark.threat("C9")
def test_a_host_that_serves_a_rewritten_longer_chain_gets_no_signature(new_world, monkeypatch):
    world = new_world()
    guards = guard_all(world)
    world.start()
    before = world.rpc.call("evm_snapshot")
    world.run(1)
    world.rpc.call("evm_revert", before)
    world.rpc.call("anvil_mine", hex(3 * world.view().block))

    signed = []
    monkeypatch.setattr(type(world.key(0)), "sign_digest", lambda _key, digest: signed.append(digest))
    for index, guard in guards.items():
        with pytest.raises(ChainDiffersError):
            world.agents[index].step()
        assert not guard.admits(world.rpc)
        world.start(index)
        with pytest.raises(ChainDiffersError):
            world.agents[index].step()
    assert not signed


@pytest.mark.ci
@pytest.mark.slow
@pytest.mark.threat("C9")
def test_a_round_whose_certificate_only_one_member_was_shown_gets_no_other_result(new_world):
    """The host lets the round begin anew for the three others, and without the update of the first."""
    world = new_world()
    guards = guard_all(world)
    world.start()
    before = world.rpc.call("evm_snapshot")
    world.run(1, until=lambda: world.phase() is Phase.SCORED)
    shown = world.relayer()
    others = [index for index in range(4) if index != shown]
    while world.gateway().state().round == 1:
        for index in (*others, shown):  # the others take no step once the certificate is on the chain
            world.agents[index].step(1)
    world.agents[shown].step(1)
    assert [certified.round for certified in world.agents[shown].view.certified] == [1]
    assert sum("certify" in world.steps(index) for index in others) >= 2

    world.rpc.call("evm_revert", before)
    world.rpc.call("anvil_mine", hex(1))
    assert [index for index, guard in guards.items() if guard.admits(world.rpc)] == others
    world.stop(shown)
    for index in others:  # nobody brings the first member's leaf up again
        world.store(index).heard.path.unlink()
    world.transport = LossyTransport()
    world.start(*others)
    world.run(2)
    assert [certified.round for certified in world.view().certified] == [2]
    assert any("on a branch that the chain has left" in progress.detail for progress in world.seen)


@pytest.mark.ci
@pytest.mark.slow_after_first
@pytest.mark.threat("K9")
@pytest.mark.parametrize("is_relayer_late", [True, False])
def test_a_node_from_a_snapshot_signs_no_second_leaf_when_all_have_restarted(
    new_world, tmp_path, is_relayer_late
):
    """The snapshot has its last certified update, so nothing in its directory shows that it is old."""
    leaves = set()

    def hear(message, _receiver):
        if message.topic == EVIDENCE:
            said = RoundEvidence.from_bytes(message.data)
            leaves.update((said.round, leaf.index, leaf.leaf) for leaf in said.leaves)
        return (0,)

    world = new_world(hear)
    world.start()
    world.run(1)
    relayer = world.relayer()
    old, slow, third = (index for index in range(4) if index != relayer)
    world.stop(old)
    shutil.copytree(world.directory / str(old), tmp_path / "snapshot")
    world.start(old)
    world.run(2, asleep={slow}, until=lambda: (relayer, old) in world.agents[old].node.inbox.pool.receipts)
    for index in (slow, third):
        world.agents[index].step(2)
    assert world.phase() is Phase.OPEN

    for index in range(4):
        world.stop(index)
    shutil.rmtree(world.directory / str(old))
    shutil.copytree(tmp_path / "snapshot", world.directory / str(old))
    world.updates[old] = lambda context: replace(honest_update(context), n_samples=79)
    world.transport = LossyTransport(hear)
    world.start(*([slow, third, old] if is_relayer_late else range(4)))
    for agent in [*world.agents.values()] * 3:
        agent.step(3)
    world.start(relayer)
    world.run(3)
    assert len([leaf for number, index, leaf in leaves if (number, index) == (2, old)]) == 1
    assert not world.view().disputes
    assert world.reasons(3)[old] != "absent"


@pytest.mark.ci
@pytest.mark.slow
def test_a_relayer_that_sits_a_round_out_does_not_keep_the_others_waiting(new_world):
    world = new_world()
    world.start()
    world.run(1, until=lambda: world.phase() is Phase.SEALED)
    relayer = world.relayer()
    world.store(relayer).journal.mark_restored(with_chain=False)
    world.start(relayer)
    world.run(1)
    steps = world.steps(relayer, 1)
    assert "sit out" in steps
    assert "score" not in steps
    sent = [(progress.index, progress.step) for progress in world.seen if progress.gas]
    assert sent[1:] == [(relayer, "scores"), (relayer, "certify")]
