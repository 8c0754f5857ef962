"""A rule of RuleFit (Friedman and Popescu 2008), and the union of the rules that members propose.

Rules:
- a rule holds where all its conditions do; they are on features of one modality, as these are recorded;
- a missing value lies below every threshold;
- conditions ascend by feature and side, so that equal rules have equal bytes.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from itertools import chain, zip_longest
from typing import Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.document import Record

MOST_RULES: Final = 128
MOST_CONDITIONS: Final = 3
_THRESHOLD: Final = re.compile(r"0|-?(?!0$)(0|[1-9][0-9]{0,20})(\.[0-9]{0,29}[1-9])?")


@dataclass(frozen=True, slots=True)
class Condition(Record):
    """A feature is `above` a `threshold`, or is not. A flag has no threshold: it is above where it is set."""

    feature: str
    above: bool
    threshold: str | None = None

    def __post_init__(self) -> None:
        Record.__post_init__(self)
        if self.threshold is not None and not _THRESHOLD.fullmatch(self.threshold):
            raise InvalidValueError(
                f"the threshold of {self.feature!r} is a number without an exponent or spare zeros, such as "
                f"0.25; got {self.threshold!r:.80}"
            )

    @property
    def label(self) -> str:
        """The condition in words."""
        if self.threshold is None:
            return self.feature if self.above else f"not {self.feature}"
        return f"{self.feature} {'above' if self.above else 'not above'} {self.threshold}"


@dataclass(frozen=True, slots=True)
class Rule(Record):
    """The path to a node of a decision tree, without the node's value."""

    modality: str
    conditions: tuple[Condition, ...]

    def __post_init__(self) -> None:
        Record.__post_init__(self)
        sides = [(one.feature, one.above) for one in self.conditions]
        if not 1 <= len(sides) <= MOST_CONDITIONS or sides != sorted({*sides}):
            raise InvalidValueError(
                f"a rule has 1 to {MOST_CONDITIONS} conditions that ascend by feature and side, "
                f"got {self.label!r:.200}"
            )

    @property
    def features(self) -> set[tuple[str, str]]:
        """The modality and name of each feature that the rule reads."""
        return {(self.modality, one.feature) for one in self.conditions}

    @property
    def label(self) -> str:
        """The rule in words, such as "age above 70 and not ward=cardiac"."""
        return " and ".join(one.label for one in self.conditions)


def share_of(members: int) -> int:
    """Return how many rules each of so many members may propose."""
    return -(-MOST_RULES // members)


def union(proposals: Iterable[Sequence[Rule]], most: int) -> tuple[Rule, ...]:
    """Return at `most` so many rules: every member's first, then every member's second, and so on.

    The order of the members does not matter.
    """
    turns = (sorted(filter(None, turn), key=_order) for turn in zip_longest(*proposals))
    return tuple(dict.fromkeys(chain.from_iterable(turns)))[:most]


def _order(rule: Rule) -> tuple[str, list[tuple[str, bool, str]]]:
    return rule.modality, [(one.feature, one.above, one.threshold or "") for one in rule.conditions]
