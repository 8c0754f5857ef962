"""CUSUM of squared errors in integers: a quick alarm when errors have grown.

Page, "Continuous inspection schemes", Biometrika 41 (1954), one-sided; the usual level is estimated from the
errors so far (self-starting, Hawkins 1987, The Statistician 36). Rules:
- a squared error is divided by the mean of those before it, and cut at CAP times that mean: one outlier is no
  drift;
- the sum S grows by what exceeds 1 + `slack` and never falls below zero; S > `threshold` is an alarm, and the
  change is dated to the step after S last was zero;
- there is no alarm in the first `warmup` errors;
- the threshold was simulated on errors without drift: `python -m experiments.drift.threshold`.
"""

from __future__ import annotations

from dataclasses import dataclass

from ledgerfed.data.series.drift import CAP, ONE, THRESHOLD
from ledgerfed.errors import InvalidValueError


@dataclass(frozen=True, slots=True)
class CusumRule:
    """`slack` and `threshold` in units of 1/1024 of a mean squared error; `warmup` in errors.

    A slack of one half is the best against a doubled error (Page's reference value, half way between).
    """

    threshold: int = THRESHOLD
    slack: int = ONE // 2
    warmup: int = 30

    def __post_init__(self) -> None:
        if self.threshold < 1 or self.slack < 0 or self.warmup < 2:
            raise InvalidValueError(f"threshold >= 1, slack >= 0 and warmup >= 2 must hold, got {self}")


@dataclass(frozen=True, slots=True)
class Cusum:
    """The state after `seen` squared errors.

    `total` is their sum, each capped; `above` the sum S, which has been above zero for `rising` errors.
    """

    rule: CusumRule
    seen: int = 0
    total: int = 0
    above: int = 0
    rising: int = 0

    @property
    def level(self) -> int:
        """The mean squared error so far in integer units, at least 1."""
        return max(1, self.total // max(1, self.seen))

    def update(self, square: int) -> tuple[Cusum, bool]:
        """Return the sum after one more squared error (an integer), and whether it is above the threshold."""
        if self.seen < self.rule.warmup:
            return Cusum(self.rule, self.seen + 1, self.total + square), False
        counted = min(square, CAP * self.level)
        above = max(0, self.above + counted * ONE // self.level - ONE - self.rule.slack)
        after = Cusum(self.rule, self.seen + 1, self.total + counted, above, self.rising + 1 if above else 0)
        return after, above > self.rule.threshold
