"""A member or a holder lies: the sum stays exact, and only what a signature proves is charged."""

from __future__ import annotations

from dataclasses import replace

import pytest
from support.consensus.dealings import forged, moved
from support.consensus.sum_recorder import Watched
from support.federations.secure_world import opened_sums

from ledgerfed.consensus.secagg import deal
from ledgerfed.consensus.secagg.norm_proof import slack_of
from ledgerfed.node.rounds.messages import PART, VOTE
from ledgerfed.node.rounds.secure import mode
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.manifest import Conduct, Reason
from ledgerfed.protocol.opened_sum import RosterVote, roster_digest
from ledgerfed.protocol.score import GATED

LIAR = 4


@pytest.fixture
def watched(new_world, monkeypatch):
    found = Watched(new_world, monkeypatch, nodes=5, holders=4)
    found.start()
    return found


def last_manifest(watched):
    return watched.world.agents[0].manifests()[-1]


def assert_only_this_holder_is_charged(watched, liar):
    last, before = last_manifest(watched), watched.world.config.genesis_reputation
    assert last.sums.roster == (0, 1, 2, 3, 4)
    assert [s.conduct for s in last.scorers] == [
        Conduct.FAULT if i == liar else Conduct.HEARD for i in range(4)
    ]
    fallen = [i for i, after in enumerate(last.reputations) if after.validator.value < before.validator.value]
    assert fallen == [liar]


@pytest.mark.slow
@pytest.mark.threat("H4")
def test_a_false_proof_keeps_its_member_out_of_this_sum_and_the_next(watched):
    def too_long(terms, member, values, seed):
        return forged(terms, member, [1000 * v for v in values], slack_of(terms, values), seed)

    watched.dealers[LIAR] = too_long
    watched.run(1)
    last, before = last_manifest(watched), watched.world.config.genesis_reputation
    assert [v.reason for v in last.verdicts] == [Reason.ADMITTED] * 4 + [Reason.FALSE_PROOF]
    assert last.reputations[LIAR].trainer.value < before.trainer.value / 2
    assert last.reputations[LIAR].quarantined_until > 2

    del watched.dealers[LIAR]
    watched.run(2)
    assert [opened.roster for opened in opened_sums(watched.world)] == [(0, 1, 2, 3)] * 2
    assert len(watched.members[LIAR].made) == 1
    watched.assert_private_and_exact()


@pytest.mark.slow
@pytest.mark.threat("H5")
@pytest.mark.parametrize(("cheated", "reason"), [((1,), Reason.ADMITTED), ((1, 2), Reason.OFF_ROSTER)])
def test_a_false_share_gets_no_receipt_and_proves_no_fault(watched, cheated, reason):
    def cheating(*arguments):
        true = deal(*arguments)
        return replace(true, shares=tuple(moved(s, seat in cheated) for seat, s in enumerate(true.shares)))

    watched.dealers[LIAR] = cheating
    watched.run(1)
    last, before = last_manifest(watched), watched.world.config.genesis_reputation
    assert [v.reason for v in last.verdicts] == [Reason.ADMITTED] * 4 + [reason]
    assert last.reputations[LIAR].trainer.b <= before.trainer.b
    assert [s.conduct for s in last.scorers] == [Conduct.HEARD] * 4
    with_parts = {m.sender for m in watched.network.said if m.topic == PART}
    assert with_parts.isdisjoint(cheated) == (reason is Reason.ADMITTED)
    watched.assert_private_and_exact()


@pytest.mark.threat("H5")
@pytest.mark.parametrize("liar", [3, pytest.param(0, marks=pytest.mark.slow)])
def test_a_false_part_is_left_out_and_charged_to_its_holder(watched, monkeypatch, liar):
    holder = watched.world.agents[liar].task.holder
    true = holder.share_of_sum
    monkeypatch.setattr(holder, "share_of_sum", lambda *arguments: moved(true(*arguments), 1))
    watched.network.fault = lambda message, _: (
        (3,) if message.topic == PART and message.sender != liar else (0,)
    )
    watched.run(1)

    assert [part.index for part in opened_sums(watched.world)[0].false_parts] == [liar]
    assert_only_this_holder_is_charged(watched, liar)
    watched.assert_private_and_exact(liars={liar})


@pytest.mark.slow
@pytest.mark.threat("H3")
@pytest.mark.parametrize("signer", [1, 2], ids=["its own", "another's"])
def test_a_second_signed_roster_is_charged_only_to_the_holder_that_signed_it(watched, signer):
    world, other = watched.world, keccak(b"another roster")
    watched.run(1, until=lambda: bool(watched.dealt))
    digest = roster_digest(world.federation, watched.dealt[0].terms.hash(), other)
    watched.network.publish(VOTE, 1, RosterVote(1, other, world.key(signer).sign_digest(digest)).to_bytes())
    watched.network.fault = lambda message, _: (3,) if message.topic == PART else (0,)
    watched.run(1)

    if signer == 1:
        assert [vote.index for vote in opened_sums(world)[0].double_votes] == [1]
        assert_only_this_holder_is_charged(watched, 1)
    else:
        assert [s.conduct for s in last_manifest(watched).scorers] == [Conduct.HEARD] * 4
    watched.assert_private_and_exact()


@pytest.mark.slow
@pytest.mark.threat("H3")
@pytest.mark.parametrize(("chosen", "sizes"), [(3, []), (4, [4])])
def test_a_faulty_relayer_cannot_have_a_sum_of_a_few_chosen_members_opened(
    new_world, monkeypatch, chosen, sizes
):
    """It receipts only the chosen of seven members, and anchors that with two honest holders' receipts."""
    watched = Watched(new_world, monkeypatch, nodes=7, holders=4)
    watched.start()
    holder = watched.world.agents[0].task.holder
    true = holder.receipts
    monkeypatch.setattr(holder, "receipts", lambda *given: (*true(*given)[:chosen], *[GATED] * (8 - chosen)))
    monkeypatch.setattr(mode, "roster_of", lambda *_: (0,))  # a relayer anchors whatever it has
    monkeypatch.setattr(watched.world.agents[3].task, "may_score", lambda: False)
    watched.run(1)

    assert chosen >= watched.world.config.min_updates
    assert "scores" in watched.world.steps()
    assert [len(summed) for summed in watched.sums()] == sizes
