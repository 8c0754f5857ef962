"""Names the Byzantine-robust rule by which a federation aggregates updates, and says how many it needs.

The configuration and each round's outcome hold an `Aggregation`; `consensus.aggregation` computes the rules.
The default is `redescending`. A configuration of the first release may name another rule that weighs whole
updates, and a neural network's any of NETWORK_RULES.

A rule tolerates f *hostile* (Byzantine) updates among n, if n is at least 2f + 1, or 2f + 3 for Krum. With f
too small, those updates can do any harm; with f too large, accuracy falls by about f / (n - f)
(arXiv 2510.04432).
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum
from typing import Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.document import Record
from ledgerfed.protocol.hashing import require_range

REDESCENDING: Final = "redescending"
"""The farther an update is from the others, the less it counts, down to nothing (`aggregation.whitened`)."""


class Rule(StrEnum):
    """A robust rule. The last two work on each coordinate separately, the others weigh whole updates."""

    MEAN = "mean"
    REDESCENDING = "redescending"
    GEOMETRIC_MEDIAN = "geometric-median"
    KRUM = "krum"
    MULTI_KRUM = "multi-krum"
    MINIMUM_DIAMETER = "minimum-diameter"
    CENTERED_CLIPPING = "centered-clipping"
    COVARIANCE_FILTER = "covariance-filter"
    MEDIAN = "median"
    TRIMMED_MEAN = "trimmed-mean"


BY_COORDINATE: Final = frozenset((Rule.MEDIAN, Rule.TRIMMED_MEAN))
"""These rules give no update a weight."""
NETWORK_RULES: Final = (
    Rule.CENTERED_CLIPPING,
    Rule.COVARIANCE_FILTER,
    Rule.MULTI_KRUM,
    Rule.KRUM,
    Rule.GEOMETRIC_MEDIAN,
    Rule.TRIMMED_MEAN,
    Rule.MEDIAN,
    Rule.MEAN,
)
"""The rules that a network federation may name; the first is the default."""


@dataclass(frozen=True, slots=True)
class Aggregation(Record):
    """How a federation weighs the updates of a round.

    Attributes:
        rule: the name of a `Rule`.
        hostile: f, the number of Byzantine updates that it must tolerate.
        mixing: whether every update is first averaged with its nearest neighbours.
    """

    rule: str = REDESCENDING
    hostile: int = 0
    mixing: bool = False

    def __post_init__(self) -> None:
        require_range("the number of Byzantine updates", self.hostile, 0, 1 << 20)
        if not isinstance(self.rule, str) or not isinstance(self.mixing, bool):
            raise InvalidValueError(f"a rule is a name, and mixing true or false, got {self!r}")

    @property
    def least_updates(self) -> int:
        """The smallest number of updates with which the rule tolerates so many hostile ones."""
        return least_updates(self.rule, self.hostile)

    @property
    def is_default(self) -> bool:
        """Whether it is `redescending` without mixing."""
        return self.rule == REDESCENDING and not self.mixing

    def require_known(self) -> None:
        """Raise InvalidValueError unless it is the default rule, to which a running federation may change."""
        if not self.is_default:
            raise InvalidValueError(
                f"updates are weighed by {REDESCENDING!r} without mixing, not by {str(self.rule)!r} "
                f"{'with' if self.mixing else 'without'} it"
            )

    def require_for_networks(self) -> None:
        """Check that a network federation may name this rule; InvalidValueError: it may not."""
        if self.rule not in NETWORK_RULES:
            raise InvalidValueError(
                f"a network has no rule {str(self.rule)!r:.40}; name one of {', '.join(NETWORK_RULES)}"
            )
        if self.mixing or self.hostile:
            raise InvalidValueError(
                "a network's rule takes its number of Byzantine updates from each round, and does not mix; "
                f"set hostile to 0 and mixing to false, not {self.hostile} and {str(self.mixing).lower()}"
            )

    def require(self, n: int) -> Rule:
        """Return the rule if it can weigh n updates.

        Raises:
            InvalidValueError: there is no such rule, it gives no weights, or n is too small.
        """
        known = [str(rule) for rule in Rule if rule not in BY_COORDINATE]
        if self.rule not in known:
            raise InvalidValueError(f"updates are weighed by one of {known}, not by {str(self.rule)!r}")
        if self.mixing and self.rule == REDESCENDING:
            raise InvalidValueError(f"{REDESCENDING!r} weighs single updates; name another rule to mix them")
        require_bound(Rule(self.rule), n, self.hostile)
        return Rule(self.rule)


def least_updates(rule: str, hostile: int) -> int:
    """Return the smallest number of updates with which a rule tolerates so many hostile ones."""
    return 2 * hostile + (3 if rule in (Rule.KRUM, Rule.MULTI_KRUM) else 1)


def require_bound(rule: Rule, n: int, hostile: int) -> None:
    """Check that `rule` works with n updates of which `hostile` may be arbitrary.

    Raises:
        InvalidValueError: hostile is negative, n is too small, or the plain mean is to tolerate hostile
            updates.
    """
    if hostile < 0:
        raise InvalidValueError(f"the number of Byzantine updates must not be negative, got {hostile}")
    if rule is Rule.MEAN and hostile:
        raise InvalidValueError(
            f"the mean tolerates no Byzantine update, {hostile} were asked for; name another rule"
        )
    least = least_updates(rule, hostile)
    if n < least:
        raise InvalidValueError(
            f"{rule} with {hostile} Byzantine updates needs at least {least} in all, got {n}"
        )
