"""The `config` that a client gets in a round: the member's keys, or those that its function returns.

Rules:
- with keys alone, `server_round` and `current_round` are the round's number on the ledger, where an aborted
  round has a number too;
- a function counts models, as a Flower server does. It gets 1 for the round that makes the first model, and
  the same number again after an abort. `server_round` and `current_round` are then that number;
- it is called once for each number, and never for `get_parameters`, which belongs to no round;
- `evaluate` also gets SCORING, unless its model is a certified one. So a client that logs its losses can
  keep other members' updates out of its learning curve.

A worker imports this under the member's interpreter, so it needs the standard library and numpy only.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from functools import lru_cache
from typing import Any, Final, TypeAlias

from ledgerfed.errors import FitError
from ledgerfed.tasks.network.clients.client_calls import Config, members_code

ConfigFunction: TypeAlias = Callable[[int], Mapping[str, Any]]
MemberConfig: TypeAlias = Mapping[str, Any] | ConfigFunction
SCORING: Final = {"scoring": True}


class RoundNumber(int):
    """A round's number on the ledger; the round makes the model with the `ordinal`, counted from 1."""

    ordinal: int

    @classmethod
    def among(cls, number: int, certified: Iterable[int]) -> RoundNumber:
        """Return the number of a round in a federation in which these rounds are certified."""
        counted = cls(number)
        counted.ordinal = 1 + sum(earlier < number for earlier in certified)
        return counted


def ordinal_of(round_number: int) -> int:
    """Return which model a round makes; a plain number stands for a round without an abort before it."""
    return round_number.ordinal if isinstance(round_number, RoundNumber) else round_number


def round_config(config: MemberConfig, round_number: int) -> Config:
    """Return a member's keys and the round's number, under both names that Flower's examples give it.

    Raises:
        FitError: the member's function has failed.
    """
    if callable(config):
        number = ordinal_of(round_number)
        keys = called(config, number) if number else {}
    else:
        number, keys = int(round_number), dict(config)
    return {**keys, "server_round": number, "current_round": number}


def called(function: ConfigFunction, number: int) -> Config:
    """Return the keys that a member's function gives for a round; FitError: it fails, or gives none."""
    with members_code("the config function"):
        keys = function(number)
    if not isinstance(keys, Mapping) or not all(isinstance(key, str) for key in keys):
        raise FitError(
            f"the config function returned {keys!r:.60} for round {number}; return a dict with texts as keys"
        )
    return dict(keys)


def with_keys(config: MemberConfig, *, above: Mapping[str, Any] | None = None) -> MemberConfig:
    """Return a config whose own keys those `above` replace; its function remembers the last few rounds."""
    if not callable(config):
        return {**config, **(above or {})}

    @lru_cache(maxsize=4)
    def keys(number: int) -> Config:
        return {**called(config, number), **(above or {})}

    return keys
