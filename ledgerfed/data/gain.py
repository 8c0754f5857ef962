"""How much smaller one method's errors are than another's, with a 95 % confidence interval.

Rules:
- the gain is that of the geometric mean over members of their ratios of errors. The interval is about these
  members and these trained models, on further rows of the same kind;
- the evidence is the keys, that is the times or the patients, and not the members: all members' losses at one
  key are left out together (a jackknife), so a shock that they share counts once;
- errors of neighbouring times are correlated. Their variance is the equal-weighted cosine estimate, with
  Student's t (Lazarus, Lewis, Stock and Watson 2018), and at most one degree of freedom for each horizon's
  worth of times after the first. It is enlarged by its bias where every shock lasts a whole horizon, and the
  standard error by one part in the degrees of freedom, since squared errors are skewed. Without a degree of
  freedom there is no interval;
- a difference is `shown` only if the interval excludes zero. Whoever looks at several members for one that
  differs says how many (Bonferroni).
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import lru_cache
from math import exp, inf, nan
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from ledgerfed.data.metrics import logit
from ledgerfed.data.series.arrays import Floats
from ledgerfed.display.notes import decisive, routine
from ledgerfed.limits import some_of

LEVEL: Final = 95
GAIN, LOW, HIGH = "gain", f"gain-lo-{LEVEL}", f"gain-hi-{LEVEL}"
"""The columns and JSON keys of a gain and of its interval's ends, in per cent."""
_ROUNDING: Final = 1e-9
"""Errors that differ by less than this share are equal."""
_LARGEST_EXPONENT: Final = 50.0


@dataclass(frozen=True, slots=True, eq=False)
class Losses:
    """The losses of several methods on the same predictions, added up by key.

    `keys` [n] are distinct and ascending. `sums` are float64 [n] by method, and `counts` [n] says how many
    predictions each sum has. A method's error is its mean loss to the `power`: 1/2 for squared errors. For
    risks, `events` [n] says how many of the predictions met an event.
    """

    keys: npt.NDArray[Any]
    counts: Floats
    sums: Mapping[str, Floats]
    power: float = 0.5
    events: Floats | None = None

    @classmethod
    def of_errors(cls, times: npt.NDArray[Any], errors: Mapping[str, Floats]) -> Losses:
        """Return the squared errors of forecasts for `times`; one counts if no method's error is NaN."""
        known = ~np.isnan(sum(errors.values()))
        squares = {method: missed[known] ** 2 for method, missed in errors.items()}
        return _by_key(np.broadcast_to(times, known.shape)[known], np.ones(known.sum()), squares, 0.5)

    @classmethod
    def of_risks(
        cls, units: npt.NDArray[Any], y: Floats, risks: Mapping[str, Floats], weights: Floats | None = None
    ) -> Losses:
        """Return the log losses of risks for outcomes `y` [n], by the patient or machine of each."""
        w = np.ones(len(y)) if weights is None else weights
        losses = {method: w * (np.logaddexp(0, logit(r)) - y * logit(r)) for method, r in risks.items()}
        found = _by_key(units.astype(str), w, losses, 1.0)
        return replace(found, events=_by_key(units.astype(str), w * y, {}, 1.0).counts)

    @classmethod
    def pooled(cls, parts: Sequence[Losses]) -> Losses:
        """Return the losses of several series as one, in which each series weighs alike."""
        keys = np.concatenate([part.keys for part in parts])
        counts = np.concatenate([part.counts / part.counts.sum() for part in parts])
        sums = {m: np.concatenate([p.sums[m] / p.counts.sum() for p in parts]) for m in parts[0].sums}
        return _by_key(keys, counts, sums, parts[0].power)

    def errors(self) -> dict[str, float]:
        """Return each method's error: the root mean squared error, or the mean log loss."""
        return {m: float(sums.sum() / self.counts.sum()) ** self.power for m, sums in self.sums.items()}


@dataclass(frozen=True, slots=True)
class Gain:
    """The logarithm of a ratio of errors, with its standard error and Student's degrees of freedom."""

    log_ratio: float
    std_error: float = inf
    degrees: int = 0

    @property
    def ratio(self) -> float:
        """The method's error over the other's."""
        return _exp(self.log_ratio)

    @property
    def percent(self) -> float:
        """By how many per cent the error is smaller; negative if it is larger."""
        return 100 * (1 - self.ratio)

    def ratios(self, among: int = 1) -> tuple[float, float] | None:
        """Return the interval of the `ratio`, as one `among` so many; None with too little evidence."""
        from scipy.special import stdtrit

        if self.degrees < 1:
            return None
        half = float(stdtrit(self.degrees, 1 - (100 - LEVEL) / 200 / among)) * self.std_error
        return _exp(self.log_ratio - half), _exp(self.log_ratio + half)

    def shown(self, among: int = 1) -> int:
        """Return 1 if the interval shows a gain, -1 if it shows a loss, and otherwise 0."""
        low, high = self.ratios(among) or (0, inf)
        return (high < 1 - _ROUNDING) - (low > 1 + _ROUNDING)

    def columns(self) -> dict[str, float]:
        """Return the gain and the ends of its interval, in per cent; they are NaN if there is none."""
        low, high = self.ratios() or (nan, nan)
        return {GAIN: self.percent, LOW: 100 * (1 - high), HIGH: 100 * (1 - low)}

    def document(self) -> dict[str, float | None]:
        """Return the `columns` as a JSON object."""
        return {name: None if np.isnan(value) else value for name, value in self.columns().items()}

    def interval(self, among: int = 1) -> str:
        """Return the interval of the gain in words, for brackets."""
        if (ends := self.ratios(among)) is None:
            return "too little was tested for a confidence interval"
        high, low = (100 * (1 - ratio) for ratio in ends)
        return f"gain {low:z.1f} to {high:z.1f} % at {LEVEL} % confidence"

    def size(self) -> str:
        """Return the difference in words, such as `12 % smaller`."""
        digits = 0 if abs(self.percent) >= 1 else 1
        return f"{abs(self.percent):.{digits}f} % {'smaller' if self.percent > 0 else 'larger'}"

    def of_joining(self, measure: str = "errors are") -> str:
        """Return in words what this gain of the federation over a member alone shows."""
        if not self.shown():
            return f"no difference between the federated and the local model is shown ({self.interval()})"
        return f"{measure} {self.size()} with the federated model than with the local one ({self.interval()})"


def gain_over_time(members: Sequence[Losses], method: str, other: str, h: int) -> Gain:
    """Return the gain of `method` over `other` in forecasts up to `h` rows ahead, whose keys are times."""
    from scipy.fft import dct

    log_ratio, moves = _jackknife(members, method, other)
    degrees = min(round(0.4 * len(moves) ** (2 / 3)), round(len(moves) / h) - 1)
    if degrees < 1:
        return Gain(log_ratio)
    slowest = dct(moves, norm="ortho")[1 : degrees + 1]
    variance = len(moves) * np.mean(slowest**2) * _understated(len(moves), degrees, h)
    return Gain(log_ratio, float(np.sqrt(variance)) * (1 + 1 / degrees), degrees)


def gain_over_units(members: Sequence[Losses], method: str, other: str) -> Gain:
    """Return the gain of `method` over `other` in predictions whose keys are independent units.

    Only the units with the rarer outcome give degrees of freedom: without an event, the lower risk always
    looks better.
    """
    if not any(member.keys.size for member in members):
        return Gain(nan)
    log_ratio, moves = _jackknife(members, method, other)
    with_event = {key for member in members for key in member.keys[member.events != 0]}
    without = {key for member in members for key in member.keys[member.events != member.counts]}
    degrees = min(len(with_event), len(without)) - 1
    if degrees < 1:
        return Gain(log_ratio)
    return Gain(log_ratio, float(np.sqrt((len(moves) - 1) * moves.var())), degrees)


def gain_over_splits(splits: Sequence[Sequence[Losses]], method: str, other: str) -> Gain:
    """Return the mean gain over random splits of the same units, each given as the losses of its members.

    A unit is left out of all splits at once, so it counts once. The variance of the mean between the splits
    is added, with Satterthwaite's degrees of freedom.
    """
    whole = gain_over_units([member for members in splits for member in members], method, other)
    if len(splits) == 1 or whole.degrees < 1:
        return whole
    each = [gain_over_units(members, method, other).log_ratio for members in splits]
    within, between = whole.std_error**2, float(np.var(each, ddof=1)) / len(each)
    if not between:
        return whole
    degrees = (within + between) ** 2 / (within**2 / whole.degrees + between**2 / (len(each) - 1))
    return Gain(whole.log_ratio, (within + between) ** 0.5, min(whole.degrees, int(degrees)))


def gain_over_trials(log_ratios: Floats) -> Gain:
    """Return the mean gain of independent trials, given by the logarithms of their ratios of errors."""
    mean, count = float(log_ratios.mean()), len(log_ratios)
    return Gain(mean, float(log_ratios.std(ddof=1) / count**0.5), count - 1) if count > 1 else Gain(mean)


def standing_out(gains: Mapping[str, Gain], least: float = 0.0) -> Iterator[str]:
    """Yield sentences that name the members whose gain or loss is shown, allowing for their number.

    One of fewer per cent than `least` is not named.
    """
    for sign, what, as_note in ((1, "gain", routine), (-1, "loss", decisive)):
        shown = {name: gain for name, gain in gains.items() if gain.shown(len(gains)) == sign}
        if named := [f"{name} ({gain.size()})" for name, gain in shown.items() if abs(gain.percent) >= least]:
            text = f"allowing for the number of members, a {what} from joining is shown for {some_of(named)}"
            yield as_note(text, f"members' {what}")


def _jackknife(members: Sequence[Losses], method: str, other: str) -> tuple[float, Floats]:
    """Return the members' mean log ratio of errors, and how it moves without each key, float64 [keys]."""
    whole, moves = [], []
    for member in members:
        ours, theirs = member.sums[method], member.sums[other]
        floor = _ROUNDING**2 * (ours.sum() + theirs.sum()) + np.finfo(float).tiny  # errors may be zero
        ratio = np.log((ours.sum() + floor) / (theirs.sum() + floor))
        without = np.log((ours.sum() - ours + floor) / (theirs.sum() - theirs + floor))
        whole.append(member.power * ratio)
        moves.append(member.power * (without - ratio) / len(members))
    places = np.unique(np.concatenate([member.keys for member in members]), return_inverse=True)[1]
    return float(np.mean(whole)), np.bincount(places, np.concatenate(moves)).astype(np.float64)


@lru_cache
def _understated(times: int, degrees: int, h: int) -> float:
    """Return the variance of the mean over that of the slowest cosines, if each shock lasts `h` times."""
    waves = np.cos(np.pi * np.outer(np.arange(degrees + 1), np.arange(times) + 0.5) / times)
    variances = [np.sum(np.convolve(wave, np.ones(h)) ** 2) / (wave @ wave) for wave in waves]
    return float(variances[0] / np.mean(variances[1:]))


def _by_key(keys: npt.NDArray[Any], counts: Floats, losses: Mapping[str, Floats], power: float) -> Losses:
    distinct, places = np.unique(keys, return_inverse=True)

    def added(values: Floats) -> Floats:
        return np.bincount(places, values).astype(np.float64)

    return Losses(distinct, added(counts), {method: added(loss) for method, loss in losses.items()}, power)


def _exp(exponent: float) -> float:
    return exp(min(exponent, _LARGEST_EXPONENT))
