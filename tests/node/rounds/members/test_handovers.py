"""A handover binds its signer, and nobody signs or believes anything in an epoch without a quorum's."""

from dataclasses import replace

import pytest
from node.rounds.conftest import OWNER, key
from support.federations.handover_world import Stage

from ledgerfed.membership.announcements import Handover, handover_digest
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.node.rounds.handovers import SURE, coming_epoch
from ledgerfed.node.rounds.messages import HANDOVERS
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.hashing import EMPTY
from ledgerfed.protocol.transition import Certify
from ledgerfed.protocol.typed_data import certificate_digest
from ledgerfed.transport import Peer

pytestmark = pytest.mark.threat("C9")
WITH_4 = (0, 1, 2, 4)


@pytest.fixture
def stage(new_world):
    """Five members, of whom the first four validate. No node runs yet."""
    return Stage(new_world(nodes=5, config={"depth": 3}, owner=OWNER.address))


def due(stage, committee):
    """Announce a committee in an idle round, so that its epoch is due at once."""
    stage.mine(stage.world.config.windows.commit + 1)
    return stage.change(committee, voters=(0, 1, 2))


def signers(stage, index):
    """Return whose handovers a node holds, to the epoch that is due or else to the one in force."""
    agent = stage.world.agents[index]
    epoch = coming_epoch(agent.view) or agent.view.epoch
    return {held.validator for held in agent.witnesses.handovers.held if held.transcript == epoch.transcript}


def file_of(stage, committee):
    world = stage.world
    peers = tuple(Peer(key(index).address) for index in range(world.nodes))
    config = replace(world.config, committee=committee)
    return FederationFile(world.federation, world.deployed_in, EMPTY, config, peers)


def said(stage, index, words):
    return any(words in progress.detail for progress in stage.world.seen if progress.index == index)


def test_a_change_that_the_host_hides_from_one_member_gives_no_round_two_results(stage):
    """Member 3 sees the old committee certify round 1. For the others, member 4 has its seat by then."""
    world, fork = stage.world, stage.fork()
    stage.start(0, 1, 3)
    stage.until(lambda: world.agents[3].view.certified)
    stage.stop(0, 1, 3)

    stage.lose_branch(fork)
    stage.open_at_once(due(stage, WITH_4))
    stage.start(1, 2, 4)
    stage.start(0, is_bound=False)  # the host, the one faulty validator
    stage.play(20)
    assert signers(stage, 2) == {0, 2}
    assert len(stage.results(1)) == 1
    assert world.gateway().state().round == 1
    assert "commit" not in world.steps(2) + world.steps(4)
    assert said(stage, 1, "does not hand over: it has signed this round or a later one")


def test_validators_that_signed_on_a_lost_branch_abort_the_round_and_then_hand_over(stage):
    world, fork = stage.world, stage.fork()
    stage.start(0, 1, 2)
    stage.until(lambda: world.view().certified)
    stage.lose_branch(fork)
    due(stage, WITH_4)
    stage.start(0, 1, 2, 4)
    stage.until(lambda: stage.believes(4, 1) and world.view().certified)
    assert (world.view().epoch.round, world.view().certified[0].round) == (2, 2)
    assert world.steps().count("abort") == 1


def test_a_validator_hands_over_to_one_committee_only_also_after_a_restart(stage):
    world, fork = stage.world, stage.fork()
    due(stage, WITH_4)
    stage.start(1)
    stage.until(lambda: signers(stage, 1))

    stage.lose_branch(fork)
    due(stage, (0, 1, 3, 4))
    stage.start(0, 1, 3)
    stage.play(20)
    assert (signers(stage, 0), world.view().epoch.number) == ({0, 3}, 0)
    assert said(stage, 1, "it has handed over to another committee")
    assert "abort" not in world.steps(), "no later round would free it"
    stage.start(2)
    stage.until(lambda: stage.believes(1, 1))


@pytest.mark.parametrize("is_late", [False, True], ids=["when due", "after the opening"])
def test_a_validator_signs_no_round_that_it_has_handed_over_until_the_change_is_made_again(stage, is_late):
    world, fork = stage.world, stage.fork()
    change = due(stage, WITH_4)
    if is_late:
        stage.open_at_once(change)
    stage.start(1)
    stage.until(lambda: signers(stage, 1))

    stage.lose_branch(fork)
    stage.start(0, 1, 3)
    stage.until(lambda: world.view().round == 2)
    assert not world.view().certified
    assert ["certify" in world.steps(index) for index in (0, 1, 3)] == [True, False, True]
    assert said(stage, 1, "Make the same change of members or rules again")
    stage.change(WITH_4)
    stage.start(4)
    stage.until(lambda: world.view().certified)
    assert world.view().certified[0].signers == (0, 1, 4)


@pytest.mark.ci
@pytest.mark.slow
def test_a_site_that_gives_up_rounds_is_free_of_its_handovers(stage):
    fork = stage.fork()
    due(stage, WITH_4)
    stage.start(0, 1, 2)
    stage.until(lambda: stage.believes(0, 1))
    stage.lose_branch(fork)
    for finality in stage.finality.values():
        finality.times_given_up = 1
    stage.until(lambda: stage.world.view().certified)
    assert (stage.world.view().epoch.number, stage.world.view().certified[0].round) == (0, 1)


def certify_alone(world, signer):
    """Let the one validator of the epoch in force certify a made-up outcome."""
    ledger, made_up = world.gateway(world.store(3)), bytes(range(32))
    ledger.wait_for_block(ledger.state().end)
    ledger.seal(signer, 1, ledger.transcript(), made_up, 2)
    ledger.wait_for_block(ledger.state().end)
    ledger.scores(signer, 1, ledger.transcript(), made_up)
    outcome = made_up, made_up, made_up
    digest = certificate_digest(world.federation, 1, Certify(1, *outcome).after(ledger.transcript()))
    ledger.certify(signer, 1, *outcome, [signer.sign_digest(digest)])


@pytest.mark.parametrize("has_new_file", [False, True], ids=["founder", "newcomer"])
def test_a_round_is_neither_seen_nor_final_before_its_epoch_has_a_quorums_handovers(stage, has_new_file):
    world = stage.world
    stage.open_at_once(due(stage, (0,)))
    certify_alone(world, key(0))
    stage.start(1, 2)
    world.named = [file_of(stage, (0,) if has_new_file else world.config.committee).validators]
    stage.start(4)
    stage.play(5)
    assert (signers(stage, 4), world.agents[4].view.certified, stage.results(1)) == ({1, 2}, (), set())
    assert said(stage, 4, "until 1 more committee members hand over to epoch 1")

    stage.start(3)
    stage.until(lambda: stage.believes(4, 1))
    assert [done.round for done in world.agents[4].view.certified] == [1]
    assert stage.finality[4].results[1]


@pytest.mark.ci
@pytest.mark.slow
def test_a_committee_without_a_quorum_is_replaced_only_where_a_person_gives_the_new_file(stage):
    world = stage.world
    due(stage, (0, 1))
    stage.start(0, 1, 4)
    stage.play(20)
    assert world.view().epoch.number == 0
    for index in (0, 1):
        world.agents[index].witnesses.handovers.accepted = [file_of(stage, (0, 1))]
    stage.until(lambda: world.agents[0].view.certified)
    assert not stage.believes(4, 1)
    stage.start(0)
    world.agents[0].step()
    assert stage.believes(0, 1), "the file is needed once"


def test_an_epoch_that_an_earlier_release_has_confirmed_needs_no_handovers(stage):
    world = stage.world
    stage.open_at_once(due(stage, (0, 4)))
    transcript = world.gateway().transcript()
    for index in (0, 4):
        step = f"{SURE}:{transcript.hex()[:16]}"
        world.store(index).journal.record(world.federation, index, 1, step, transcript)
    stage.start(0, 4)
    stage.until(lambda: world.view().certified)
    assert signers(stage, 4) <= {0}


@pytest.mark.ci
@pytest.mark.slow
def test_one_of_a_pair_goes_on_without_the_other_only_if_its_member_has_voted_for_that(new_world):
    stage = Stage(new_world(nodes=3, config={"committee": (0, 1)}, owner=OWNER.address))
    world = stage.world
    stage.mine(world.config.windows.commit + 1)
    stage.open_at_once(stage.change((0, 2)))
    stage.start(0)
    stage.play(5)
    assert not stage.believes(0, 1)
    world.agents[0].witnesses.handovers.voted = [file_of(stage, (0, 2))]
    stage.start(2)
    stage.until(lambda: world.agents[0].view.certified)


def test_a_validator_that_leaves_lets_one_that_stays_open_the_epoch(new_world):
    """Else it would take its handover with it, and the third validator is away."""
    stage = Stage(new_world(nodes=3, config={"committee": (0, 1, 2)}, owner=OWNER.address))
    stage.mine(stage.world.config.windows.commit + 1)
    stage.change((1, 2), {0: VACANT})
    stage.start(1)
    stage.start(0)
    stage.until(lambda: stage.believes(1, 1))
    assert "open epoch" in stage.world.steps(1)


@pytest.mark.ci
@pytest.mark.slow
def test_false_answers_count_for_nothing_and_stop_nobody(stage):
    world = stage.world
    stage.open_at_once(due(stage, WITH_4))
    transcript = world.gateway().transcript()
    signature = key(4).sign_digest(handover_digest(world.federation, transcript))
    claims = [transcript + index.to_bytes(4, "big") + signature for index in (1, 2, 4, 99, 2**32 - 1)]
    stage.start(0, 3, 4)
    for answer in (b"?", bytes(101), b"\xff" * 10_000, *claims):
        world.transport.serve(4, HANDOVERS, lambda *_, answer=answer: answer)
        stage.play(2)
    assert not world.agents[0].witnesses.handovers.take(world.view(), [Handover(transcript, 4, signature)])
    assert (signers(stage, 0), stage.believes(0, 1)) == ({0, 3}, False)
