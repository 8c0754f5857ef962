"""A withdrawn patient or machine as its member is told of it, and the methods that withdraw one."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum
from pathlib import Path
from typing import Final

WAIT_SECONDS: Final = 300.0


class State(StrEnum):
    """What the certified rounds and the member's journal show of a withdrawn patient or machine."""

    WAITING = "waiting"
    OUT = "out"
    NEVER_IN = "never-in"
    STAYS = "stays"
    MAY_STAY = "may-stay"


@dataclass(frozen=True, slots=True)
class Withdrawal:
    """A withdrawal's `state`, the same in a `summary`, and what `remains` of the unit in the history.

    `reference` names it in place of the id, which is not stored; `id` is None unless the caller gave it.
    `first_round` and `first_model` are those of the first refit without the unit, once its state is "out".
    `rounds` are those in which an update or a sum had it, or may have. `files` are the member's tables that
    still have rows of it, under these `spellings`. `notes` say what was erased, and what is left to do.
    """

    reference: str
    withdrawn_at: str
    state: State
    summary: str
    first_round: int | None = None
    first_model: str | None = None
    rounds: tuple[int, ...] = ()
    remains: tuple[str, ...] = ()
    id: str | None = None
    spellings: tuple[str, ...] = ()
    files: tuple[str, ...] = ()
    notes: tuple[str, ...] = ()


class Withdrawing:
    """The methods for withdrawals of whatever `ledgerfed.open` returns."""

    directory: Path

    def withdraw(self, *ids: str | int, wait: float = WAIT_SECONDS) -> tuple[Withdrawal, ...]:
        """Keep patients or machines out of training and predictions, and erase their cached encodings.

        The member's files are not changed. While its node runs, this waits so many seconds at most for the
        first model without them. A second call with an id gives its state.
        Raises:
            NotFoundError: no file has an id, and no update had it; nobody is withdrawn then.
            ConfigurationError: the federation predicts no risks, or the member's table has no ids.
        """
        from ledgerfed.runtime.withdrawing import withdraw

        return withdraw(self.directory, ids, wait, getattr(self, "tell", None))

    def withdrawals(self) -> tuple[Withdrawal, ...]:
        """Return all withdrawals with their present states, oldest first; raises as `withdraw`."""
        from ledgerfed.runtime.withdrawing import withdrawals

        return withdrawals(self.directory)
