import pytest
from deployed_ledger import FIRST_STATE, NOW
from support.chain.chains import stranger

from ledgerfed.protocol.hashing import EMPTY, keccak
from ledgerfed.protocol.signature import address_of, sign_digest
from ledgerfed.protocol.transcript import Phase
from ledgerfed.protocol.transition import Abort, Certify, Force, Scores, Seal
from ledgerfed.protocol.typed_data import certificate_digest

ROOT, LEAF, SCORES = keccak(b"root"), keccak(b"leaf"), keccak(b"scores")
OUTCOME = (keccak(b"manifest"), keccak(b"new model"), keccak(b"new reputations"))
OUTSIDER = address_of(stranger(b"outsider"))


def certificate(ledger, keys=None, round_number=None):
    state = ledger.state()
    t = Certify(round_number or state["round"], *OUTCOME).after(ledger.view("transcript"))
    digest = certificate_digest(ledger.federation, round_number or state["round"], t)
    signing = keys if keys is not None else ledger.keys[: ledger.view("quorum")]
    return b"".join(sign_digest(key, digest) for key in signing)


def other(ledger, relayer):
    return next(m for m in ledger.members[: ledger.committee] if m != relayer)


def sealed(ledger):
    ledger.evm.block = ledger.state()["end"] + 1
    ledger.transact("seal", NOW, ROOT, 3, sender=ledger.relayer())
    return ledger


def scored(ledger):
    sealed(ledger)
    ledger.evm.block = ledger.state()["end"] + 1
    ledger.transact("scores", NOW, SCORES, sender=ledger.relayer())
    return ledger


def certified(ledger):
    scored(ledger)
    ledger.transact("certify", ledger.state()["round"], *OUTCOME, certificate(ledger), sender=OUTSIDER)
    return ledger


BRING = {"open": lambda ledger: ledger, "sealed": sealed, "scored": scored}


def test_a_whole_round_keeps_the_python_transcript_and_opens_the_next(ledger):
    t = ledger.view("transcript")
    block = ledger.evm.block = ledger.state()["end"] + 1
    relayer = ledger.relayer()
    assert relayer == ledger.members[1], "the turn of round 1"
    receipt = ledger.transact("seal", NOW, ROOT, 3, sender=relayer)
    t = Seal(1, ROOT, 3).after(t)
    assert ledger.view("transcript") == t
    sealed_state = {"phase": Phase.SEALED, "end": block + 5, "sealer": 1, "answerable": 0b0010}
    assert ledger.state() == FIRST_STATE | sealed_state
    (log,) = receipt.logs
    assert log.name == "Sealed"
    assert log.values == {
        "round": 1,
        "root": ROOT,
        "n": 3,
        "relayer": "0x" + relayer.hex(),
        "transcript": t,
    }

    (log,) = ledger.transact("force", NOW, LEAF, sender=ledger.members[2]).logs
    t = Force(1, 2, LEAF).after(t)
    assert ledger.view("transcript") == t
    assert ledger.node(ledger.members[2])["last_forced"] == 1
    assert log.values == {"round": 1, "index": 2, "leaf": LEAF, "transcript": t}

    block = ledger.evm.block = ledger.state()["end"] + 1
    relayer = ledger.relayer()
    assert relayer == ledger.members[2], "another member than the sealer"
    (log,) = ledger.transact("scores", NOW, SCORES, sender=relayer).logs
    t = Scores(1, SCORES).after(t)
    assert ledger.view("transcript") == t
    scored_state = sealed_state | {
        "phase": Phase.SCORED,
        "end": block + 10,
        "answerable": 0b0110,
    }
    assert ledger.state() == FIRST_STATE | scored_state
    assert log.values == {"round": 1, "root": SCORES, "relayer": "0x" + relayer.hex(), "transcript": t}

    receipt = ledger.transact("certify", 1, *OUTCOME, certificate(ledger), sender=OUTSIDER)
    (log,) = receipt.logs
    t = Certify(1, *OUTCOME).after(t)
    assert ledger.view("transcript") == t
    ended = {"round": 2, "phase": Phase.OPEN, "end": receipt.block + 4, "answerable": 0b0111}
    assert ledger.state() == FIRST_STATE | scored_state | ended
    manifest, model, reputations = OUTCOME
    assert log.values == {
        "round": 1,
        "manifest": manifest,
        "model": model,
        "reputations": reputations,
        "transcript": t,
    }


def test_the_shortest_windows_still_make_a_round(deploy_ledger, reverts):
    ledger = deploy_ledger(windows=(1, 0, 1, 1, 0))
    certified(ledger)
    ledger.evm.block = ledger.state()["end"] + 1
    relayer = ledger.relayer()
    ledger.transact("seal", NOW, ROOT, 3, sender=relayer)
    with reverts("the force window has ended"):
        ledger.transact("force", NOW, LEAF, sender=ledger.members[0])
    ledger.transact("scores", NOW, SCORES, sender=ledger.relayer())


# seal


@pytest.mark.threat("R3")
def test_a_round_is_sealed_from_the_block_after_the_challenge_window(ledger, reverts):
    certified(ledger)
    end = ledger.state()["end"]
    ledger.evm.block = end
    with reverts("the window has not begun"):
        ledger.transact("seal", NOW, ROOT, 3, sender=ledger.relayer())
    ledger.evm.block = end + 1
    ledger.transact("seal", NOW, ROOT, 3, sender=ledger.relayer())


@pytest.mark.threat("R3")
def test_another_committee_member_may_seal_only_in_the_second_half_of_the_window(ledger, reverts):
    end, late = ledger.state()["end"], other(ledger, ledger.relayer())
    ledger.evm.block = end + 5
    with reverts("another relayer's turn"):
        ledger.transact("seal", NOW, ROOT, 3, sender=late)
    ledger.evm.block = end + 6
    ledger.transact("seal", NOW, ROOT, 3, sender=late)


def test_half_of_an_odd_window_is_rounded_down(deploy_ledger, reverts):
    ledger = deploy_ledger(windows=(5, 5, 5, 5, 5))
    end, late = ledger.state()["end"], other(ledger, ledger.relayer())
    ledger.evm.block = end + 2
    with reverts("another relayer's turn"):
        ledger.transact("seal", NOW, ROOT, 3, sender=late)
    ledger.evm.block = end + 3
    ledger.transact("seal", NOW, ROOT, 3, sender=late)


@pytest.mark.threat("N8")
def test_after_the_commit_window_only_the_next_in_turn_seals(ledger, reverts):
    end, first = ledger.state()["end"], ledger.relayer()
    ledger.evm.block = end + 11
    with reverts("another relayer's turn"):
        ledger.transact("seal", NOW, ROOT, 3, sender=first)
    ledger.evm.block = end + 12
    assert first == ledger.members[1]
    ledger.transact("seal", NOW, ROOT, 3, sender=ledger.members[2])


@pytest.mark.parametrize("sender", ["outsider", "node"])
def test_only_the_committee_seals_and_scores(deploy_ledger, reverts, sender):
    ledger = deploy_ledger(nodes=6)
    wrong = OUTSIDER if sender == "outsider" else ledger.members[4]
    ledger.evm.block = ledger.state()["end"] + 9
    with reverts("not on the committee"):
        ledger.transact("seal", NOW, ROOT, 3, sender=wrong)
    sealed(ledger)
    ledger.evm.block = ledger.state()["end"] + 9
    with reverts("not on the committee"):
        ledger.transact("scores", NOW, SCORES, sender=wrong)


@pytest.mark.parametrize(
    ("root", "n", "reason"),
    [
        (ROOT, 1, "fewer leaves than min_updates"),
        (ROOT, 9, "the tree has fewer positions"),
        (EMPTY, 2, "root is empty"),
    ],
)
def test_a_seal_that_cannot_be_true_is_refused(ledger, reverts, root, n, reason):
    ledger.evm.block = ledger.state()["end"] + 1
    with reverts(reason):
        ledger.transact("seal", NOW, root, n, sender=ledger.relayer())


@pytest.mark.parametrize("n", [2, 8])
def test_the_fewest_and_the_most_leaves_are_sealed(ledger, n):
    ledger.evm.block = ledger.state()["end"] + 1
    (log,) = ledger.transact("seal", NOW, ROOT, n, sender=ledger.relayer()).logs
    assert log.values["n"] == n


# force


@pytest.mark.threat("N2", "N8")
def test_a_leaf_is_forced_until_the_force_window_ends(ledger, reverts):
    end = sealed(ledger).state()["end"]
    ledger.evm.block = end + 1
    with reverts("the force window has ended"):
        ledger.transact("force", NOW, LEAF, sender=ledger.members[0])
    ledger.evm.block = end
    ledger.transact("force", NOW, LEAF, sender=ledger.members[0])


def test_a_node_forces_once_a_round_and_again_in_the_next(ledger, reverts):
    sealed(ledger)
    ledger.transact("force", NOW, LEAF, sender=ledger.members[1])
    with reverts("forced a leaf already"):
        ledger.transact("force", NOW, keccak(b"second leaf"), sender=ledger.members[1])
    ledger.transact("force", NOW, LEAF, sender=ledger.members[3])
    ledger.evm.block = ledger.state()["end"] + 11
    ledger.transact("abort", 1, sender=OUTSIDER)
    sealed(ledger)
    ledger.transact("force", NOW, LEAF, sender=ledger.members[1])
    forced = {"index": 1, "joined": 0, "last_forced": 2, "seat": 2, "removed": False}
    assert ledger.node(ledger.members[1]) == forced


@pytest.mark.threat("N13")
def test_only_a_registered_node_forces_a_leaf_that_is_not_empty(deploy_ledger, reverts):
    ledger = sealed(deploy_ledger(nodes=6))
    with reverts("not a registered node"):
        ledger.transact("force", NOW, LEAF, sender=OUTSIDER)
    with reverts("the leaf is empty"):
        ledger.transact("force", NOW, EMPTY, sender=ledger.members[5])
    ledger.transact("force", NOW, LEAF, sender=ledger.members[5])  # a node need not be on the committee


# scores


@pytest.mark.threat("N8")
def test_scores_wait_for_the_force_window_and_end_with_their_own(ledger, reverts):
    end = sealed(ledger).state()["end"]
    for block, reason in ((end, "the window has not begun"), (end + 11, "the window has ended")):
        ledger.evm.block = block
        with reverts(reason):
            ledger.transact("scores", NOW, SCORES, sender=ledger.relayer())
    ledger.evm.block = end + 10
    ledger.transact("scores", NOW, SCORES, sender=ledger.relayer())


@pytest.mark.threat("R3")
def test_another_committee_member_may_score_only_in_the_second_half_of_the_window(ledger, reverts):
    end, late = sealed(ledger).state()["end"], other(ledger, ledger.relayer())
    ledger.evm.block = end + 5
    with reverts("another relayer's turn"):
        ledger.transact("scores", NOW, SCORES, sender=late)
    with reverts("root is empty"):
        ledger.transact("scores", NOW, EMPTY, sender=ledger.relayer())
    ledger.evm.block = end + 6
    ledger.transact("scores", NOW, SCORES, sender=late)


# phases


@pytest.mark.parametrize("phase", ["open", "sealed", "scored"])
def test_a_call_of_another_phase_is_refused(ledger, reverts, phase):
    BRING[phase](ledger)
    for name, call in {
        "open": ("seal", NOW, ROOT, 3),
        "sealed": ("scores", NOW, SCORES),
        "sealed too": ("force", NOW, LEAF),
        "scored": ("certify", 1, *OUTCOME, certificate(ledger)),
    }.items():
        if not name.startswith(phase):
            with reverts("the round is in another phase"):
                ledger.transact(*call, sender=ledger.relayer())


def test_a_call_for_another_round_or_history_is_refused(ledger, reverts):
    earlier = ledger.view("transcript")
    for call in (("seal", keccak(earlier), ROOT, 3), ("seal_leaves", keccak(earlier), [LEAF])):
        with reverts("the federation has moved on"):
            ledger.transact(*call, sender=ledger.relayer())
    sealed(ledger)
    for block in (ledger.evm.block_hash(ledger.evm.block - 2), earlier, EMPTY):
        with reverts("the leaf is for another seal"):
            ledger.transact("force", block, LEAF, sender=ledger.relayer())
    with reverts("the federation has moved on"):
        ledger.transact("scores", earlier, SCORES, sender=ledger.relayer())
    ledger.evm.block = ledger.state()["end"] + 1
    ledger.transact("scores", NOW, SCORES, sender=ledger.relayer())
    for wrong_round in (0, 2, 1 + 2**32):
        with reverts("another round is current"):
            ledger.transact("certify", wrong_round, *OUTCOME, certificate(ledger), sender=OUTSIDER)
        with reverts("another round is current"):
            ledger.transact("abort", wrong_round, sender=OUTSIDER)


# abort


@pytest.mark.threat("R3")
@pytest.mark.parametrize(("phase", "grace"), [("open", 10), ("sealed", 10), ("scored", 0)])
def test_anybody_aborts_a_round_after_its_deadline_and_not_before(ledger, reverts, phase, grace):
    BRING[phase](ledger)
    before, t = ledger.state(), ledger.view("transcript")
    ledger.evm.block = before["end"] + grace
    with reverts("the deadline has not passed"):
        ledger.transact("abort", 1, sender=OUTSIDER)
    ledger.evm.block += 1
    receipt = ledger.transact("abort", 1, sender=OUTSIDER)
    (log,) = receipt.logs
    t = Abort(1, Phase(before["phase"])).after(t)
    assert ledger.view("transcript") == t
    assert log.values == {"round": 1, "phase": before["phase"], "transcript": t}
    opened = {"round": 2, "phase": Phase.OPEN, "end": receipt.block}
    assert ledger.state() == before | opened | {"answerable": 0, "suspended": before["answerable"]}
    certified(ledger)  # and the federation goes on


def _given_up(ledger):
    ledger.evm.block = ledger.state()["end"] + 1
    ledger.transact("abort", ledger.state()["round"], sender=OUTSIDER)


@pytest.mark.threat("R7")
def test_who_relayed_a_round_that_was_not_certified_relays_no_more(ledger, reverts):
    _given_up(scored(ledger))
    assert ledger.state()["suspended"] == 0b0110, "member 1 has sealed, 2 has anchored scores"
    ledger.evm.block = ledger.state()["end"] + 6
    for member in ledger.members[1:3]:
        with reverts("the sender has lost its turns"):
            ledger.transact("seal", NOW, ROOT, 3, sender=member)
    turns = [ledger.members.index(certified(ledger).relayer()) for _ in range(4)]
    assert turns == [3, 0, 3, 3], "of rounds 3 to 6: member 3 stands in for 1 and 2"


@pytest.mark.threat("R7")
def test_all_have_their_turns_again_once_a_quorum_has_lost_them(ledger):
    _given_up(scored(ledger))
    _given_up(scored(ledger))
    assert ledger.state()["suspended"] == 0
    assert ledger.relayer() == ledger.members[3], "the turn of round 3"


# certify


@pytest.mark.threat("N8")
def test_an_outcome_is_certified_until_the_certify_window_ends(ledger, reverts):
    end, signatures = scored(ledger).state()["end"], certificate(ledger)
    ledger.evm.block = end + 1
    with reverts("the certify window has ended"):
        ledger.transact("certify", 1, *OUTCOME, signatures, sender=OUTSIDER)
    ledger.evm.block = end
    ledger.transact("certify", 1, *OUTCOME, signatures, sender=OUTSIDER)


def test_the_next_round_may_follow_at_once_without_a_challenge_window(deploy_ledger):
    ledger = deploy_ledger(windows=(10, 5, 10, 10, 0))
    certified(ledger)
    assert ledger.state()["end"] == ledger.evm.block - 1  # the block of the certificate
    sealed(ledger)


@pytest.mark.threat("N9")
def test_a_certificate_is_not_replayed(ledger, reverts):
    scored(ledger)
    signatures = certificate(ledger)
    ledger.transact("certify", 1, *OUTCOME, signatures, sender=OUTSIDER)
    with reverts("another round is current"):
        ledger.transact("certify", 1, *OUTCOME, signatures, sender=OUTSIDER)
    scored(ledger)
    with reverts("not on the committee"):
        ledger.transact("certify", 2, *OUTCOME, signatures, sender=OUTSIDER)
