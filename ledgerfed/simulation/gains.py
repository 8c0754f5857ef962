"""Says in a table and in sentences what members gain from joining, and who was refused.

A sentence names a gain or a loss only where its confidence interval excludes zero (`measures.gain`).
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Final

import numpy as np

from ledgerfed.forecasting.notes import condensed
from ledgerfed.limits import MOST_NAMED, some_of
from ledgerfed.measures.gain import Gain, Losses, gain_over_time, standing_out
from ledgerfed.series.frequency import Frequency, Rule
from ledgerfed.simulation.backtest import Backtest
from ledgerfed.simulation.comparison import ALONE, NAIVE, NO_DIFFERENCE, TOGETHER
from ledgerfed.simulation.rounds import Played

ENOUGH_HORIZONS: Final = 4
"""With fewer tested horizons the summary warns that a comparison may be chance."""
Rows = Mapping[str, Mapping[str, float | None]]
Errors = Mapping[str, Mapping[str, float]]
"""Root mean squared errors by series or member, and by model."""


def by_member(errors: Errors, owners: Mapping[str, str]) -> Errors:
    """Return each member's errors: the root mean squares of those of its series."""
    own: dict[str, list[Mapping[str, float]]] = {}
    for series, found in errors.items():
        own.setdefault(owners[series], []).append(found)
    return {
        member: {
            model: float(np.hypot.reduce([e[model] for e in all_]) / len(all_) ** 0.5) for model in all_[0]
        }
        for member, all_ in own.items()
    }


def with_gain(errors: Mapping[str, float], *, together: bool) -> dict[str, float]:
    """Return a row of `Simulation.compare`; without a federation it has only `naive` and `alone`."""
    if not together:
        return {"naive": errors["naive"], "alone": errors["together"]}
    return {**errors, "gain": 100 * (1 - _ratio(errors))}


def gains(errors: Errors, members: Sequence[str], h: int, tested: int, frequency: Frequency) -> Iterator[str]:
    """Yield sentences on the average gain, measured up to `h` rows ahead on the newest `tested` rows."""
    ratios = np.maximum([_ratio(found) for found in errors.values()], np.finfo(float).tiny)
    gain = 100 * (1 - float(np.exp(np.mean(np.log(ratios)))))
    if abs(gain) < NO_DIFFERENCE:
        worth = "joining makes practically no difference: errors are as large together as alone"
    else:
        worth = f"errors are {abs(gain):.0f} % {'smaller' if gain > 0 else 'larger'} together than alone"
    yield (
        f"{span(h, frequency)} ahead, {worth}, on average over {len(ratios)} members; "
        f"{int((ratios < 1).sum())} of them forecast better together"
    )
    if tested < ENOUGH_HORIZONS * h:
        yield f"that rests on the newest {span(tested, frequency)} alone, and may be chance"
    if young := [name for name in members if name not in errors]:
        yield f"too few rows to compare: {some_of(young)}"
    if naive := [name for name, e in errors.items() if e["naive"] < min(e["alone"], e["together"])]:
        yield f"repeating {last_season(frequency)} was better than both models for {some_of(naive)}"


def compared(found: Backtest, owners: Mapping[str, str] | None, *, together: bool) -> Rows:
    """Return the rows of `Simulation.compare` by member, or without `owners` by series.

    Without a federation they have only `naive` and `alone`. An interval that there is not has None for ends.
    """
    losses = found.losses if owners is None else _by_member(found, owners)
    if not together:
        errors = {name: own.errors() for name, own in losses.items()}
        return {name: {NAIVE: own[NAIVE], ALONE: own[TOGETHER]} for name, own in errors.items()}
    return {
        name: own.errors() | gain_over_time([own], TOGETHER, ALONE, found.h).document()
        for name, own in losses.items()
    }


def average_gain(found: Backtest, owners: Mapping[str, str]) -> Gain | None:
    """Return the members' mean gain from joining; None if none was compared."""
    losses = [*_by_member(found, owners).values()]
    return gain_over_time(losses, TOGETHER, ALONE, found.h) if losses else None


def worth_joining(
    found: Backtest, owners: Mapping[str, str], tested: int, frequency: Frequency
) -> Iterator[str]:
    """Yield sentences on the gain from joining in the newest `tested` rows, and on who was not compared."""
    losses, gain = _by_member(found, owners), average_gain(found, owners)
    if gain is None:
        yield "no series could be tested" if found.failed else "too few rows to say whether joining helps"
    else:
        worth = gain.of_joining()
        if gain.shown() and abs(gain.percent) < NO_DIFFERENCE:
            worth = f"joining makes practically no difference ({gain.interval()})"
        yield f"{span(found.h, frequency)} ahead, {worth}, on average over {len(losses)} members"
        each = {name: gain_over_time([own], TOGETHER, ALONE, found.h) for name, own in losses.items()}
        yield from standing_out(each, NO_DIFFERENCE)
        if tested < ENOUGH_HORIZONS * found.h:
            yield f"that rests on the newest {span(tested, frequency)} only"
        tried = {*losses, *(owners[series] for series in found.failed)}
        if young := [name for name in dict.fromkeys(owners.values()) if name not in tried]:
            yield f"too few rows to compare: {some_of(young)}"
    errors = {name: own.errors() for name, own in losses.items()}
    if naive := [name for name, e in errors.items() if e[NAIVE] < min(e[ALONE], e[TOGETHER])]:
        yield f"repeating {last_season(frequency)} was better than both models for {some_of(naive)}"


def not_compared(found: Backtest) -> tuple[str, ...]:
    """Return sentences on the series whose test failed, each with the cause."""
    return condensed([*found.failed.values()])


def _by_member(found: Backtest, owners: Mapping[str, str]) -> dict[str, Losses]:
    """Return each member's losses; its errors are the root mean squares of those of its series."""
    own: dict[str, list[Losses]] = {}
    for series, losses in found.losses.items():
        own.setdefault(owners[series], []).append(losses)
    return {member: Losses.pooled(parts) for member, parts in own.items()}


def span(rows: int, frequency: Frequency) -> str:
    """Return a number of rows in words, such as `7 rows`; months, quarters and years are called so."""
    count, _, unit = str(frequency).partition(" ")
    return f"{rows} {unit if frequency.rule is Rule.MONTHS and count == '1' else 'row'}{'s' * (rows != 1)}"


def last_season(frequency: Frequency) -> str:
    """Return in words what the naive forecast repeats."""
    return "the last value" if frequency.season == 1 else f"the last {span(frequency.season, frequency)}"


def refusals(played: Played) -> list[tuple[str, int, str]]:
    """Return the member, the round and the reason in words of each refused update."""
    return [
        (played.names[verdict.index], manifest.round, verdict.reason.words)
        for manifest in played.decided
        for verdict in manifest.verdicts
        if verdict.index < len(played.names) and not verdict.admitted
    ]


def setbacks(played: Played) -> Iterator[str]:
    """Yield sentences on refused members and aborted rounds."""
    rounds: dict[str, dict[str, list[str]]] = {}
    for member, number, reason in refusals(played):
        rounds.setdefault(reason, {}).setdefault(member, []).append(str(number))
    for why, members in rounds.items():
        for who, numbers in [*members.items()][:MOST_NAMED]:
            yield f"{who} was refused in round {', '.join(numbers)}: it {why}"
        if others := [*members][MOST_NAMED:]:
            yield f"likewise {some_of(others)}"
    yield from (f"a round was given up: {reason}" for reason in played.given_up)


def _ratio(errors: Mapping[str, float]) -> float:
    return errors["together"] / errors["alone"] if errors["alone"] else 1.0
