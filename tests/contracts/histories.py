"""Short histories of a federation, which together make every call of the contract and prove every fault.

A history is a function. It is given what begins a federation, and asserts what becomes of it.
"""

from checked_play import ADDRESSES, OUTSIDER
from deployed_ledger import OWNER
from faults import SUBJECTS
from played_rounds import leaf_of

from ledgerfed.protocol.change import VACANT, Change
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.transcript import Phase
from ledgerfed.protocol.transition import Fault

SEATED, UNSEATED, LEFT_OUT, JOINER = 3, 2, 5, 7  # of the seven nodes, 2 and 5 have no seat
HISTORIES = []


def history(told):
    """Let a function be one of the histories."""
    HISTORIES.append(told)
    return told


@history
def a_round_is_sealed_scored_and_certified(found):
    play = found()
    assert not play.scores()
    assert not play.certify()
    assert not play.seal(UNSEATED)
    assert not play.seal(count=1), "fewer leaves than min_updates"
    assert not play.seal(offset=1)
    assert play.seal()
    assert not play.seal()
    assert not play.scores(), "nodes may still force their leaves in"
    play.wait_for_the_end(1)
    assert play.scores()
    assert not play.certify(play.committee[:3]), "three of five are no quorum"
    assert not play.certify((*play.committee[:3], UNSEATED))
    assert play.certify(play.committee[1:])
    assert play.model.ended == {1: Phase.CERTIFIED}


@history
def a_relayer_that_sleeps_is_replaced_in_the_second_half_of_its_window(found):
    play = found()
    turn = play.committee.index(ADDRESSES.index(play.model.relayer(play.block)))
    other = play.committee[turn - 1]
    play.wait_for_the_end(3)
    assert not play.seal(other)
    play.wait(1)
    assert play.seal(other)


@history
def leaves_stand_in_the_seal_where_the_federation_wants_them_there(found):
    play = found(leaves_on_chain=True)
    assert not play.seal(other_way=True)
    assert play.seal()


@history
def a_node_that_was_left_out_forces_its_leaf_in_once(found):
    play = found()
    assert not play.force(LEFT_OUT), "nothing is sealed"
    play.go_on()
    assert play.force(LEFT_OUT)
    assert not play.force(LEFT_OUT, leaf_of(2))
    assert not play.force(OUTSIDER)
    play.wait_for_the_end(1)
    assert not play.force(SEATED), "the force window has ended"


@history
def a_round_that_stands_still_is_given_up_in_every_phase(found):
    play = found()
    commit, _, score, *_ = play.model.windows
    for phase, patience in ((Phase.OPEN, commit), (Phase.SEALED, score), (Phase.SCORED, 0)):
        while play.model.phase is not phase:
            play.go_on()
        play.wait_for_the_end(patience)
        assert not play.abort(), "the deadline is the last block of the window"
        play.wait(1)
        assert phase is Phase.OPEN or not play.go_on(), "it is too late"
        assert not play.abort(offset=1)
        assert play.abort()
    assert set(play.model.ended.values()) == {Phase.ABORTED}


@history
def who_signs_two_statements_for_one_place_is_removed(found):
    play = found()
    play.go_on()
    assert not play.challenge_statements(Fault.TWO_LEAVES, SEATED, subjects=SUBJECTS[:1] * 2)
    assert not play.challenge_statements(Fault.TWO_LEAVES, OUTSIDER)
    assert play.challenge_statements(Fault.TWO_LEAVES, SEATED)
    assert not play.challenge_statements(Fault.TWO_COMMITMENTS, SEATED), "nobody is removed twice"
    assert play.challenge_statements(Fault.TWO_RECEIPTS, UNSEATED)
    assert play.challenge_statements(Fault.TWO_COMMITMENTS, LEFT_OUT)
    assert play.standing == (0, 1, 4, 6)


@history
def a_certificate_falls_with_one_of_its_signers_and_the_others_sign_again(found):
    play = found()
    for _ in ("seal", "scores", "certify"):
        play.go_on()
    play.wait_for_the_end()
    assert not play.challenge_certificates(SEATED, offset=-1, same=True)
    assert play.challenge_certificates(SEATED, offset=-1)
    assert (play.model.phase, play.model.fallen) == (Phase.SCORED, 1)
    assert not play.certify(play.committee), "one of them was removed"
    assert play.certify()
    play.wait_for_the_end(1)
    assert play.challenge_statements(Fault.TWO_LEAVES, LEFT_OUT, offset=-1)
    assert play.model.fallen == 1, "the challenge window is over"


@history
def a_sealer_that_breaks_its_receipt_is_removed(found):
    play = found()
    play.go_on()
    assert play.force(LEFT_OUT)
    assert not play.challenge_receipt(broken=False)
    assert not play.challenge_receipt(whole=False)
    assert not play.challenge_receipt(UNSEATED)
    sealer = play.sealer
    assert play.challenge_receipt()
    play.wait_for_the_end(4)
    assert not play.scores(sealer)
    assert play.scores(play.standing[0])


@history
def a_node_that_forces_another_leaf_than_it_signed_is_removed(found):
    play = found()
    play.go_on()
    assert not play.challenge_doubled(SEATED, leaf_of(2)), "it has forced none"
    assert play.force(SEATED, leaf_of(1))
    assert not play.challenge_doubled(SEATED, leaf_of(1))
    assert not play.challenge_doubled(SEATED, leaf_of(2), signer=UNSEATED)
    assert play.challenge_doubled(SEATED, leaf_of(2))
    assert SEATED not in play.standing


@history
def a_median_that_lies_falls_and_its_signers_go(found):
    play = found()
    for _ in ("seal", "scores", "certify"):
        play.go_on()
    assert not play.challenge_median(), "an honest median stands"
    for _ in ("seal", "scores"):
        play.go_on()
    assert play.certify(play.committee[:4], lie=1)
    assert not play.challenge_median(back=2)
    assert play.challenge_median()
    assert play.standing == play.committee[4:]
    assert play.model.ended == {1: Phase.CERTIFIED, 2: Phase.ABORTED}, "one member is no quorum"


@history
def an_epoch_that_was_announced_begins_between_two_rounds(found):
    play = found()
    new = Change(keccak(b"configuration"), 3, (1, 2, 7), (0, 3, 7), (VACANT, ADDRESSES[8], ADDRESSES[JOINER]))
    assert not play.propose(new, ADDRESSES[OUTSIDER])
    assert not play.propose(Change(new.config_hash, 3, (1, 9)))
    assert play.propose(new)
    for _ in ("seal", "scores", "certify"):
        assert not play.open_epoch()
        play.go_on()
    assert not play.propose(new), "an epoch is due"
    play.wait_for_the_end()
    assert not play.open_epoch(), "the certificate may still fall"
    play.wait(1)
    assert not play.seal()
    assert not play.open_epoch(Change(new.config_hash, 1, (0,)))
    assert play.open_epoch()
    assert play.committee == (1, 2, JOINER)
    for _ in ("seal", "scores", "certify"):
        assert play.go_on()


@history
def in_a_new_epoch_whoever_was_removed_answers_again_and_a_new_key_for_itself(found):
    play = found()
    for culprit in (SEATED, UNSEATED):
        assert play.challenge_statements(Fault.TWO_LEAVES, culprit)
    assert play.propose(Change(keccak(b"configuration"), 2, (0, 1, 3), (UNSEATED,), (ADDRESSES[JOINER],)))
    play.wait_for_the_end(7)
    assert play.abort()
    play.wait_for_the_end(1)
    assert play.open_epoch()
    assert not play.challenge_statements(Fault.TWO_LEAVES, UNSEATED), "its key is nobody's"
    for culprit in (SEATED, JOINER):
        assert play.challenge_statements(Fault.TWO_LEAVES, culprit)


@history
def an_owner_hands_over_to_whom_it_has_named(found):
    play = found()
    successor = ADDRESSES[SEATED]
    assert not play.accept_ownership(successor)
    assert not play.propose_owner(successor, successor)
    assert play.propose_owner(OWNER, successor)
    assert not play.accept_ownership(OWNER)
    assert play.accept_ownership(successor)
    assert not play.propose_owner(OWNER, OWNER)


@history
def an_idle_round_is_sealed_by_whoever_has_the_turn(found):
    play = found()
    play.wait_for_the_end(play.model.windows[0] + 1)
    had = []
    for _ in range(12):
        had.append(ADDRESSES.index(play.model.relayer(play.block)))
        block = play.block
        assert not play.seal(next(who for who in play.committee if who != had[-1]))
        play.ledger.evm.block = block + 1
    assert had == [3, 3, 4, 4, 6, 6, 0, 0, 1, 1, 3, 3]
    for _ in ("seal", "scores", "certify"):
        assert play.go_on()
    assert play.model.ended == {1: Phase.CERTIFIED}


@history
def an_epoch_begins_in_an_idle_round_without_an_abort(found):
    play = found()
    new = Change(keccak(b"configuration"), 3, (1, 2, 3))
    assert play.propose(new)
    play.wait_for_the_end(play.model.windows[0])
    assert not play.open_epoch(), "the round may still be sealed"
    play.wait_for_the_end(play.model.windows[0] + 1)
    assert not play.seal()
    assert not play.propose(new)
    assert play.open_epoch()
    play.wait(20)
    assert play.propose_by_quorum(Change(new.config_hash, 1, (0,)))
    assert play.open_epoch()
    assert (play.round, play.model.epoch) == (1, 2)


@history
def a_quorum_announces_what_the_owner_cannot_replace(found):
    play = found()
    own, voted = (Change(keccak(b"configuration"), least, (1, 2, 3)) for least in (1, 2))
    assert play.go_on()
    assert play.propose(own)
    assert play.challenge_statements(Fault.TWO_LEAVES, 6)
    for wrong in ((0, 1, 3), (0, 1, 3, 6), (0, 1, UNSEATED, 3), (1, 0, 3, 4), (0, 1, 1, 3)):
        assert not play.propose_by_quorum(voted, wrong)
    assert play.propose_by_quorum(voted)
    assert not play.propose(own)
    assert not play.propose_by_quorum(voted, used=1)
    assert play.propose_by_quorum(voted)
    play.wait(20)
    assert play.abort()
    assert play.go_on()
    assert play.model.min_updates == 2
    assert play.propose(own)


@history
def a_quorum_replaces_the_owner_and_its_successor(found):
    play = found()
    assert play.propose_owner(OWNER, ADDRESSES[OUTSIDER])
    assert not play.replace_owner(VACANT)
    assert not play.replace_owner(ADDRESSES[SEATED], (0, 1, 3))
    assert play.replace_owner(ADDRESSES[SEATED])
    assert not play.accept_ownership(ADDRESSES[OUTSIDER])
    assert not play.propose_owner(OWNER, OWNER)
    assert not play.replace_owner(ADDRESSES[SEATED], used=1)


def tell(told, begin):
    """Play a history and return its federations; `begin(leaves_on_chain=False)` gives a CheckedPlay."""
    plays = []

    def found(**terms):
        plays.append(begin(**terms))
        return plays[-1]

    told(found)
    for play in plays:
        play.compare_everything()
    return plays
