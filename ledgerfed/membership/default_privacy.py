"""The privacy mode of a proposer who names none.

Rules:
- updates are hidden, in a federation as in a study;
- where nothing can be hidden, the proposer must state the mode. That is so in a task without secure
  aggregation, and wherever two members can be alone: each subtracts its own update from their sum;
- a file of settings that got its mode by default has `privacy = "auto"`, since its number of members
  can still be edited.
"""

from __future__ import annotations

from typing import Final

from ledgerfed.errors import ConfigurationError
from ledgerfed.protocol.privacy import OPEN, SECURE_SUM

AS_FLAG: Final = "add --privacy {}"
AS_KEY: Final = 'set privacy = "{}"'
SUM_OF_TWO: Final = "with two members, each can work out the other's update from their sum"


def default_mode(usual: str | None, spelling: str, *, can_be_pair: bool) -> str:
    """Return a task's `usual` mode, if that hides anything; two members alone can start if `can_be_pair`.

    Raises:
        ConfigurationError: the proposer must state the mode, whose `spelling` is AS_FLAG or AS_KEY.
    """
    if usual is None:
        raise ConfigurationError(
            "this task has no secure aggregation, so every member reads each update, and can tell from it "
            f"who was in the training; to accept that, {spelling.format(OPEN)}"
        )
    if usual == SECURE_SUM and can_be_pair:
        raise ConfigurationError(
            f"{SUM_OF_TWO}; to accept that, {spelling.format(SECURE_SUM)}, which publishes only the sum, "
            f"or {spelling.format(OPEN)}",
            plain="two sites can work out each other's figures; edit the draft, and choose its privacy mode",
        )
    return usual
