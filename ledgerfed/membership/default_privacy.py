"""The privacy mode of a proposer who names none.

Rules:
- updates are hidden, in a federation as in a study;
- where nothing can be hidden, the proposer must state the mode. That is so in a task without secure
  aggregation, and wherever two members can be alone: each subtracts its own update from their sum;
- a file of settings that got its mode by default says so by `allow_two = false`, since its number of members
  can still be edited.
"""

from __future__ import annotations

from typing import Final

from ledgerfed.errors import ConfigurationError
from ledgerfed.protocol.privacy import OPEN, SECURE_SUM
from ledgerfed.protocol.quorum import PAIR

AS_FLAG: Final = "--privacy {}"
AS_KEY: Final = 'privacy = "{}"'
ALLOW_TWO: Final = "allow_two"
SUM_OF_TWO: Final = "with two members, each can work out the other's update from their sum"


def default_mode(usual: str | None, fewest: int, spelling: str) -> str:
    """Return a task's `usual` mode, if it holds among the `fewest` members who can start.

    Raises:
        ConfigurationError: the proposer must state the mode, whose `spelling` is AS_FLAG or AS_KEY.
    """
    if usual is None:
        raise ConfigurationError(
            "this task has no secure aggregation, so every member reads each update, and can tell from it "
            f"who was in the training; to accept that, add {spelling.format(OPEN)}"
        )
    if usual == SECURE_SUM and fewest == PAIR:
        raise ConfigurationError(
            f"{SUM_OF_TWO}; to accept that, add {spelling.format(SECURE_SUM)}, which publishes only the sum, "
            f"or {spelling.format(OPEN)}",
            plain="two sites can work out each other's figures; edit the draft, and choose its privacy mode",
        )
    return usual
