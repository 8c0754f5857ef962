"""A holder's part of a sum leaves only after a quorum of different holders has signed the roster."""

from __future__ import annotations

import json
import re
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest
from support.chain.signatures import signed_again
from support.consensus.sum_recorder import Watched

from ledgerfed.ledger.challenges import TwoStatements
from ledgerfed.node.rounds.messages import PART, VOTE
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.opened_sum import RosterVote, roster_digest
from ledgerfed.protocol.score import GATED
from ledgerfed.protocol.transcript import Phase
from ledgerfed.protocol.transition import Fault
from ledgerfed.protocol.typed_data import leaf_digest
from ledgerfed.store.workspace import DATABASE_FILE

FAULTY, VICTIM, LATE = (0, 6), 3, 5


def anchored_without_the_victim(new_world, monkeypatch):
    """Return seven holders that have not looked at the anchored receipts yet.

    One faulty holder gives the victim no receipt and an honest one is late, so the roster depends on whether
    the receipts of holder 6 count.
    """
    watched = Watched(new_world, monkeypatch, nodes=7, holders=7)
    watched.start()
    agents = watched.world.agents
    holder = agents[0].task.holder
    true = holder.receipts
    holder.receipts = lambda *given: tuple(GATED if i == VICTIM else s for i, s in enumerate(true(*given)))
    agents[LATE].task.may_score = lambda: False
    for agent in agents.values():
        agent.task.while_scored = lambda: None
    watched.run(
        1, lambda: all(a.view.phase is Phase.SCORED and a.node.inbox.pool.scored for a in agents.values())
    )
    return watched


def signed_roster(watched, index):
    """Let an honest holder sign its roster, and each faulty one the same roster twice; return its hash."""
    world, network = watched.world, watched.network
    del world.agents[index].task.while_scored
    world.agents[index].step(1)
    vote = next(RosterVote.from_bytes(m.data) for m in network.said if (m.topic, m.sender) == (VOTE, index))
    digest = roster_digest(world.federation, watched.dealt[0].terms.hash(), vote.roster)
    for faulty in FAULTY:
        for nonce in (1, 2):
            signature = signed_again(world.key(faulty), digest, nonce)
            network.publish(VOTE, faulty, RosterVote(faulty, vote.roster, signature).to_bytes())
    world.agents[index].step(1)
    return vote.roster


def prove_own_fault(world, index):
    leaves, opened_at = (keccak(b"a"), keccak(b"b")), world.view().opened_at
    digests = (leaf_digest(world.federation, 1, index, leaf, opened_at, 0) for leaf in leaves)
    signatures = tuple(map(world.key(index).sign_digest, digests))
    proof = TwoStatements(Fault.TWO_LEAVES, 1, index, opened_at, leaves, signatures)
    world.gateway(world.store(index)).challenge(world.key(index), proof)


def rosters_in_journal(world, index):
    """Return what the query that docs/operate/upgrade.md gives to holders finds."""
    page = (Path(__file__).parents[4] / "docs/operate/upgrade.md").read_text("utf-8")
    (query,) = re.findall(r'"(SELECT .*)"', page)
    with closing(sqlite3.connect(world.directory / str(index) / DATABASE_FILE)) as database:
        return [json.loads(members) for _, _, members in database.execute(query)]


def with_parts(watched):
    return {message.sender for message in watched.network.said if message.topic == PART}


@pytest.mark.ci
@pytest.mark.threat("H3")
def test_two_faulty_holders_that_sign_twice_get_no_parts_of_two_rosters(new_world, monkeypatch):
    watched = anchored_without_the_victim(new_world, monkeypatch)
    first = signed_roster(watched, 1)
    prove_own_fault(watched.world, 6)
    second = signed_roster(watched, 2)
    assert first != second
    assert with_parts(watched) == set()

    assert [signed_roster(watched, index) for index in (3, 4)] == [second] * 2
    watched.world.agents[1].step(1)
    assert with_parts(watched) == {4}, "the fifth holder completes a quorum, for one of the rosters"
    assert len(watched.sums()) == 1
    assert [rosters_in_journal(watched.world, index) for index in (1, 2)] == [
        [[0, 1, 2, 3, 4, 5, 6]],
        [[0, 1, 2, 4, 5, 6]],
    ]
