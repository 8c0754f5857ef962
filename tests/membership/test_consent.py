"""Which changes of terms, keys and holders need a member's acceptance."""

from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st
from node.rounds.conftest import configuration
from support.federations.founding_settings import DECISIONS

from ledgerfed.membership.consent import UNKNOWN, Consent, TermsFile
from ledgerfed.membership.secure_defaults import with_privacy
from ledgerfed.membership.terms import MemberTerms, weakened
from ledgerfed.protocol.noise import Noise
from ledgerfed.protocol.privacy import SecureSum
from ledgerfed.protocol.replay.epochs import Epoch

SEVEN = tuple(range(7))
CONFIG = with_privacy(configuration(depth=4, committee=SEVEN, min_updates=6), SecureSum())
STRICT = MemberTerms(5, 5, 2, 3, 5, 3, Noise("1", "1e-06", 1 << 20), 1)
VOTED = (0, 1, 2, 3, 4)


def epochs(*changes):
    """Nine members, of whom seven hold, and an epoch for each dictionary of what differs from the last."""
    members = tuple(bytes([index + 1]) * 20 for index in range(9))
    found = [Epoch(0, b"", SEVEN, CONFIG.min_updates, members, 1, 1, b"")]
    for change in changes:
        more = tuple(bytes([100 + len(found) * 10 + k]) * 20 for k in range(change.pop("joins", 0)))
        usual = {"number": len(found), "signers": (), "members": found[-1].members + more}
        found.append(replace(found[-1], **usual | change))
    return found


def offered(history, consent=None):
    last = history[-1]
    config = replace(CONFIG, committee=last.committee, min_updates=last.min_updates)
    return (consent or Consent(MemberTerms.of(CONFIG))).offer(config, history, in_force=True)


@pytest.mark.parametrize(
    ("change", "words"),
    [
        ({"min_series": 4}, "(min_series) falls from 5 to 4"),
        ({"min_events": 1}, "(min_events) falls from 5 to 1"),
        ({"min_units": 1}, "(min_units) falls from 2 to 1"),
        ({"min_cases": 2}, "(min_cases) falls from 3 to 2"),
        ({"min_members": 3}, "(min_members) falls from 5 to 3"),
        ({"readers": 2}, "can read every update falls from 3 to 2"),
        ({"readers": 0}, "no longer hidden"),
        ({"noise": Noise("8", "1e-06", 1 << 17)}, "to that of epsilon 8"),
        ({"noise": Noise("1", "1e-06", 1 << 17)}, "the noise of sums falls"),
        ({"noise": None}, "no longer get the noise of epsilon 1"),
        ({"gossip_steps": 2}, "(gossip_steps) rises from 1 to 2"),
    ],
)
def test_each_term_that_discloses_more_is_named_and_its_reverse_is_not(change, words):
    (said,) = weakened(STRICT, replace(STRICT, **change))
    assert words in said
    assert weakened(replace(STRICT, **change), STRICT) == ()


NUMBERS = st.integers(1, 4)
NOISES = st.sampled_from([None, Noise("1", "1e-06", 1 << 20), Noise("8", "1e-06", 1 << 17)])
TERMS = st.builds(MemberTerms, *[NUMBERS] * 6, NOISES, NUMBERS)


@given(TERMS, TERMS)
def test_the_laxer_terms_cover_both_and_both_cover_the_stricter(one, other):
    for terms in (one, other):
        assert weakened(one.laxer(other), terms) == weakened(terms, one.stricter(other)) == ()


@pytest.mark.threat("O5")
@pytest.mark.parametrize(
    ("changes", "words"),
    [
        ([{"joins": 1}], "the owner alone brought in member 9"),
        ([{"committee": (0, 1, 2, 3, 4, 7, 8)}], "the owner alone made member 7"),
        ([{"committee": (0, 1, 2, 3), "signers": VOTED}], "can read every update falls from 3 to 2"),
        ([{"min_updates": 5, "signers": VOTED}], "(min_members) falls from 6 to 5"),
        ([{"min_updates": 8, "signers": VOTED}, {"min_updates": 7}], "(min_members) falls from 8 to 7"),
        ([{"joins": 1}, {}, {"signers": VOTED}], "the owner alone brought in member 9"),
        (
            [{"committee": (0,)}, {"joins": 2, "committee": (0, 1, 2, 3, 4, 9, 10), "signers": (0,)}],
            "brought in member 9 with the key",
        ),
    ],
    ids=["key", "holders", "fewer holders", "smaller sums", "above the first", "later vote", "own quorum"],
)
def test_these_epochs_need_acceptance_and_then_no_more(changes, words):
    history = epochs(*changes)
    offer = offered(history)
    assert words in offer.what
    consent = Consent(MemberTerms.of(CONFIG)).accepting(offer)
    assert offered(history, consent) is None
    imposed = replace(history[-1], number=9, signers=(), members=(*history[-1].members, bytes([99]) * 20))
    assert offered([*history, imposed], consent).id != offer.id


@pytest.mark.parametrize(
    "changes",
    [
        [{"joins": 1, "committee": (0, 1, 2, 3, 4, 5, 9), "signers": VOTED}],
        [{"min_updates": 7}],
        [{"committee": (0, 1, 2, 3, 4, 7, 8)}, {"committee": SEVEN}],
        [{"committee": (0,)}, {"committee": SEVEN}, {"joins": 1, "signers": VOTED}],
    ],
    ids=["a quorum's holder", "stricter", "undone", "a vote after it was undone"],
)
def test_these_need_none(changes):
    assert offered(epochs(*changes)) is None


def test_a_member_that_cannot_learn_its_first_terms_is_asked():
    offer = offered(epochs({}), Consent())
    assert offer.changes == (UNKNOWN,)
    assert offered(epochs({}), Consent().accepting(offer)) is None


def test_a_newcomer_is_told_the_min_series_in_force():
    founded = replace(DECISIONS, members=4, min_series=5)
    lowered = replace(founded.configuration(4, 1.0), min_series=2)
    assert founded.in_force(lowered, 4).configuration(4, 1.0) == lowered


def test_joining_again_does_not_replace_what_was_accepted(tmp_path):
    TermsFile(tmp_path).join(STRICT)
    TermsFile(tmp_path).join(MemberTerms())
    assert TermsFile(tmp_path).read() == Consent(STRICT)
