"""Reads the argument `byzantine`, which maps members to their attacks."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from ledgerfed.errors import InvalidValueError
from ledgerfed.limits import some_of


def checked_byzantine(byzantine: Any, attacks: Mapping[str, object]) -> Mapping[Any, Any]:
    """Return the argument, empty for None; InvalidValueError: it is no mapping."""
    if isinstance(byzantine, Mapping) or not byzantine:
        return byzantine or {}
    example = {"west": next(iter(attacks))}
    raise InvalidValueError(f"byzantine maps members to attacks, such as {example}; got {byzantine!r:.80}")


def attacks_by_member[Attack](
    byzantine: Mapping[Any, Any] | None, members: Sequence[str], attacks: Mapping[str, Attack]
) -> dict[str, Attack]:
    """Return each Byzantine member's attack: one of `attacks` by name, or the caller's own function.

    InvalidValueError: there is no such member or attack.
    """
    found = {}
    for member, attack in checked_byzantine(byzantine, attacks).items():
        if str(member) not in members:
            raise InvalidValueError(f"byzantine: {member!r:.80} is no member; name one of {some_of(members)}")
        is_known = isinstance(attack, str) and attack in attacks
        if not is_known and not callable(attack):
            known = " or ".join(map(repr, attacks))
            raise InvalidValueError(f"byzantine: there is no attack {attack!r:.80}; choose {known}")
        found[str(member)] = attacks[attack] if is_known else attack
    return found
