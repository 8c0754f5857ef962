"""What a federation takes along to a new contract, from histories that release 80fc69b stored."""

from dataclasses import replace
from functools import reduce

import pytest
from released.archives import history_file

from ledgerfed.audit.bundle import open_archive
from ledgerfed.audit.contract import unread_state
from ledgerfed.consensus.reputation import FAULT, QUARANTINE_ROUNDS
from ledgerfed.consensus.succession import require_succession, succession
from ledgerfed.errors import InvalidValueError, VerificationError
from ledgerfed.protocol.configuration import MAX_FORCE_WINDOW, FederationConfig
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.model import encode_model
from ledgerfed.protocol.replay import apply
from ledgerfed.protocol.replay.events import Disputed
from ledgerfed.protocol.versions import RULES_3, rules_of


class Old:
    def __init__(self, name, place):
        history = open_archive(history_file("80fc69b", name, place)).history()
        self.fetch = {keccak(history.config): history.config, **history.blobs}.__getitem__
        self.events, self.unread = history.events, unread_state(history)
        self.state, self.block = self.after(self.events), history.head.number + 1
        self.earned = Manifest.from_bytes(self.fetch(self.state.certified[-1].manifest)).reputations
        self.due = succession(self.state, self.fetch)

    def after(self, events):
        return reduce(apply, events, self.unread)

    def require(self, told):
        require_succession(told, self.block, self.unread, self.events, self.fetch)


def test_places_of_members_that_left_are_closed_up(tmp_path):
    old = Old("newcomer", tmp_path)
    config = old.due.config
    assert (old.state.members[0], old.state.committee) == (bytes(20), (1, 2, 3, 4))
    assert (old.due.members, config.committee) == (old.state.members[1:], (0, 1, 2, 3))
    assert (config.genesis_reputations(4), config.genesis_model().hash()) == (old.earned[1:], old.state.model)
    assert (FederationConfig.from_bytes(config.to_bytes()), rules_of(config)) == (config, RULES_3)
    old.require(old.due)
    with pytest.raises(InvalidValueError, match="5 members, but the predecessor has 4"):
        config.genesis_reputations(5)


@pytest.mark.threat("U2")
def test_a_fault_that_no_outcome_has_charged_is_charged_and_costs_the_seat(tmp_path):
    old = Old("fault_not_charged", tmp_path)
    (culprit,) = old.state.faulted
    carried = old.due.config.genesis_reputations(4)[culprit]
    assert min(carried.trainer.b, carried.validator.b) >= FAULT > old.earned[culprit].trainer.b
    assert carried.quarantined_until == QUARANTINE_ROUNDS
    assert set(old.due.config.committee) == {0, 1, 2, 3} - {culprit}


def test_a_quarantine_lasts_as_many_more_rounds_as_it_would_have(tmp_path):
    old = Old("fault_heard_again", tmp_path)
    assert max(row.quarantined_until for row in old.earned) == 2 + QUARANTINE_ROUNDS
    assert (
        max(row.quarantined_until for row in old.due.config.genesis_reputations(4)) == QUARANTINE_ROUNDS - 1
    )


def test_a_force_window_is_cut_to_what_todays_contract_takes(tmp_path):
    assert Old("long_force_window", tmp_path).due.config.windows.force == MAX_FORCE_WINDOW


@pytest.mark.threat("U2")
def test_nobody_moves_from_the_state_before_a_conviction(tmp_path):
    old = Old("fault_not_charged", tmp_path)
    proof = next(place for place, event in enumerate(old.events) if isinstance(event, Disputed))
    earlier = succession(old.after(old.events[:proof]), old.fetch)
    with pytest.raises(VerificationError, match="went on after the link, with Disputed"):
        old.require(earlier)
    old.block = old.events[proof].at.block_number - 1  # what comes after the move does not undo it
    old.require(earlier)


def linked(due, **changes):
    return replace(due, config=replace(due.config, predecessor=replace(due.config.predecessor, **changes)))


@pytest.mark.parametrize(
    ("forge", "said"),
    [
        (lambda due: replace(due, members=due.members[::-1]), "the members"),
        (lambda due: replace(due, owner=due.members[0]), "the owner"),
        (lambda due: replace(due, config=replace(due.config, min_updates=1)), "the configuration"),
        (lambda due: linked(due, reputations=due.config.predecessor.reputations[::-1]), "the reputations"),
        (lambda due: linked(due, transcript=keccak(b"?")), "never had the transcript"),
        (
            lambda due: linked(
                due, model=encode_model(replace(due.config, predecessor=None).genesis_model())
            ),
            "the model",
        ),
    ],
)
@pytest.mark.threat("U1")
def test_a_successor_that_differs_is_refused(tmp_path, forge, said):
    old = Old("fault_not_charged", tmp_path)
    with pytest.raises(VerificationError, match=said):
        old.require(forge(old.due))
