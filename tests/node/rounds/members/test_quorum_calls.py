"""A quorum of the committee changes a running federation without its owner, and the nodes follow."""

from __future__ import annotations

from dataclasses import replace

import pytest
from node.rounds.conftest import NODES, OWNER, key
from support.histories.second_verifier import verify_bundle

from ledgerfed.audit.bundle import write_bundle
from ledgerfed.errors import TransactionRevertedError
from ledgerfed.node.runtime.storage.audit_export import read_history
from ledgerfed.protocol.change import Change
from ledgerfed.protocol.replay.events import QuorumSigned


@pytest.mark.ci
def test_a_quorum_opens_an_epoch_and_replaces_the_owner(new_world, tmp_path) -> None:
    world = new_world(owner=OWNER.address)
    world.start()
    after = replace(world.config, min_updates=3)
    world.store(0).blobs.put(after.to_bytes())
    change, ledger = Change(after.hash(), 3, after.committee), world.gateway(world.store(1))
    for_change, for_owner = (
        [key(index).sign_digest(digest) for index in (0, 1, 3)]
        for digest in (ledger.change_digest(change), ledger.owner_digest(key(2).address))
    )
    ledger.replace_owner(key(1), key(2).address, for_owner)
    ledger.propose_by_quorum(key(1), 1, change, for_change)
    with pytest.raises(TransactionRevertedError, match="a quorum has announced a change"):
        world.gateway(world.store(2)).propose(key(2), 1, replace(change, min_updates=1))
    world.run(2)
    view = world.view()
    assert (view.epoch.number, view.epoch.signers, view.epoch.min_updates) == (1, (0, 1, 3), 3)
    assert (view.owner, view.appointed_by) == (key(2).address, (0, 1, 3))
    assert view.change_digest(change) == ledger.change_digest(change)
    assert view.owner_digest(OWNER.address) == ledger.owner_digest(OWNER.address)
    assert world.reasons(2) == ["admitted"] * NODES

    history, path = read_history(ledger, world.deployed_in, world.store(0).blobs.get), tmp_path / "bundle.zip"
    write_bundle(history, path)
    report = verify_bundle(path)
    assert report.passed, report.verdict
    assert "chosen by a quorum: 1; epoch 1 was decided by a quorum (0, 1, 3)" in str(report.steps[5])
    fewer = [
        replace(e, signatures=e.signatures[1:]) if isinstance(e, QuorumSigned) else e for e in history.events
    ]
    write_bundle(replace(history, events=tuple(fewer), proofs={}), path)
    assert "signed by 2, 3 are needed" in verify_bundle(path).verdict
