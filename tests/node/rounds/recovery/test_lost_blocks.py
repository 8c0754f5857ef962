"""Which blocks a founder takes back that has lost its newest ones, when members may lie."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import accumulate

import pytest
from support.federations.founding_settings import DECISIONS

from ledgerfed.errors import InvalidValueError, WaitTimeoutError
from ledgerfed.node.runtime.chain.replica import PATIENCE_SECONDS, Part, best_history, still_missing
from ledgerfed.protocol.hashing import EMPTY, keccak

CONFIG = DECISIONS.configuration(4, 1.0)
BACKUP = ["genesis", "round 1 certified", "a"]
LOST = [*BACKUP, "b", "round 2 certified", "c", "d"]


class History:
    """A chain whose blocks are words; those with an exclamation mark break a rule."""

    def __init__(self, words: Sequence[str]) -> None:
        self.words = list(words)

    def __len__(self) -> int:
        return len(self.words)

    def hashes(self) -> list[bytes]:
        return list(accumulate((word.encode() for word in self.words), lambda a, b: keccak(a + b)))

    def knows(self, block_hash: bytes) -> bool:
        return block_hash in self.hashes()

    def certificates(self) -> list[int]:
        return [number for number, word in enumerate(self.words) if "certified" in word]

    def cut(self, count: int) -> None:
        del self.words[count:]

    def extend(self, blocks: Sequence[bytes]) -> None:
        for block in blocks:
            if b"!" in block:
                raise InvalidValueError("executing it gives another block")
            self.words.append(block.decode())


def _taken(*members: Sequence[str], handed_out: int = 100) -> list[str]:
    """Return the history of a founder that has BACKUP, and whose members have these."""

    def copy(member: int, first: int) -> Part:
        words = members[member]
        newest = History(words).hashes()[-1] if words else EMPTY
        return Part(len(words), newest, tuple(word.encode() for word in words[first : first + handed_out]))

    copies = {member: copy(member, len(words)) for member, words in enumerate(members)}
    return best_history(History(BACKUP), copies, CONFIG, copy, lambda: History(BACKUP)).words


def test_the_founder_takes_back_what_members_have() -> None:
    assert _taken([], LOST, LOST, LOST[:-2]) == LOST


def test_a_founder_that_has_lost_nothing_keeps_its_history() -> None:
    assert _taken([], BACKUP, BACKUP[:2], []) == BACKUP
    assert _taken() == BACKUP


@pytest.mark.threat("C7")
@pytest.mark.parametrize(
    "lie",
    [
        [*BACKUP, "b", *"xxxxxxxxx"],
        [*BACKUP, *"xxxxxxxxx"],
        [*BACKUP, "b", "round 2 certified!", *"xxxxxxxxx"],
        [*LOST[:-1], "x!"],
        [*LOST, *"xxxxxxxxx"],
        ["another genesis", *LOST[1:], *"xxxxxxxxx"],
    ],
)
def test_one_honest_member_is_enough_to_bring_all_certified_rounds_back(lie: Sequence[str]) -> None:
    up_to_the_round = LOST[: LOST.index("round 2 certified") + 1]
    assert _taken([], lie) in (BACKUP, up_to_the_round)
    assert _taken([], lie, LOST) in (up_to_the_round, LOST)
    assert _taken([], lie, LOST, LOST) == LOST
    assert _taken([], lie, LOST[:-1], LOST) in (LOST[:-1], LOST)


@pytest.mark.threat("C7")
def test_a_member_that_hands_out_blocks_one_by_one_is_left_alone() -> None:
    assert _taken([], [*LOST, *"xxxxxxxxx"], handed_out=1) == BACKUP


def test_a_member_that_is_gone_again_hands_out_nothing() -> None:
    def gone(_member: int, _first: int) -> Part:
        raise WaitTimeoutError("it does not answer")

    own = History(BACKUP)
    copies = {1: Part(9, bytes(31) + b"1")}
    assert best_history(own, copies, CONFIG, gone, lambda: History(BACKUP)) is own


def test_the_founder_waits_for_all_validators_and_at_last_for_all_but_f() -> None:
    config = DECISIONS.configuration(7, 1.0)
    assert config.faults == 2
    assert still_missing({}, config, 0, 1.0) == 6
    assert still_missing({1, 2, 3, 4, 5, 6}, config, 0, 0.0) == 0
    assert still_missing({1, 2, 3, 4}, config, 0, PATIENCE_SECONDS - 1) == 2
    assert still_missing({1, 2, 3, 4}, config, 0, PATIENCE_SECONDS) == 0
    assert still_missing({1, 2, 3, 9}, config, 0, 1e9) == 1
