"""Says in a table and in sentences what members gain from joining, and who was rejected.

A sentence names a gain or a loss only where its confidence interval excludes zero (`data.gain`).
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, Final

from ledgerfed.data.gain import Gain, Losses, gain_over_time, standing_out
from ledgerfed.data.series.frequency import Frequency, Rule
from ledgerfed.data.tables.frame_columns import Columns
from ledgerfed.display.notes import decisive
from ledgerfed.limits import MOST_NAMED, some_of
from ledgerfed.tasks.forecast.model.notes import condensed
from ledgerfed.tasks.forecast.simulation.backtest import Backtest
from ledgerfed.tasks.forecast.simulation.comparison import ALONE, MODEL_NAMES, NAIVE, NO_DIFFERENCE, TOGETHER
from ledgerfed.tasks.forecast.simulation.played import Played

ENOUGH_HORIZONS: Final = 4
"""With fewer tested horizons the summary says how few rows it rests on."""
NAIVE_SUFFICES: Final = "for most members, the naive forecast is as good as both models"
Rows = Mapping[str, Mapping[str, float | None]]
"""The cells of a table of errors, by member or series and by column."""


def compared(found: Backtest, member_of: Mapping[str, str] | None, *, together: bool) -> Rows:
    """Return the rows of `Simulation.compare` by member, or without `member_of` by series.

    Without a federation they have only `naive` and `alone`. An interval that there is not has None for ends.
    """
    losses = found.losses if member_of is None else _by_member(found, member_of)
    if not together:
        errors = {name: own.errors() for name, own in losses.items()}
        return {name: {NAIVE: own[NAIVE], ALONE: own[TOGETHER]} for name, own in errors.items()}
    rows: dict[str, Mapping[str, float | None]] = {}
    measurable = _measurable(losses)
    for name, own in losses.items():
        gain = gain_over_time([own], TOGETHER, ALONE, found.horizon).document()
        rows[name] = {**own.errors(), **(gain if name in measurable else dict.fromkeys(gain))}
    return rows


def by_model(rows: Sequence[Mapping[str, Any]], names: Columns) -> list[dict[str, Any]]:
    """Return the rows of `Simulation.compare` as one for each model; only the federated one has a gain."""
    heading = "ledgerfed-model" if "model" in (names.series, *names.keys) else "model"
    gains = [name for name in ("gain", "gain-lo-95", "gain-hi-95") if name in rows[0]]
    return [
        {names.series: row[names.series], heading: model, "rmse": row[way]}
        | {name: row[name] if way == TOGETHER else None for name in gains}
        for row in rows
        for way, model in MODEL_NAMES.items()
        if way in row
    ]


def average_gain(found: Backtest, member_of: Mapping[str, str]) -> Gain | None:
    """Return the members' mean gain from joining; None if none was compared."""
    losses = [*_measurable(_by_member(found, member_of)).values()]
    return gain_over_time(losses, TOGETHER, ALONE, found.horizon) if losses else None


def does_naive_suffice(errors: Iterable[Mapping[str, Any]]) -> bool:
    """Return whether most members' errors show no need of either model, so that a gain says nothing."""
    suffices = [bool(own[NAIVE] <= min(own[ALONE], own[TOGETHER])) for own in errors]
    return 2 * sum(suffices) > len(suffices)


def worth_joining(
    found: Backtest, member_of: Mapping[str, str], tested: int, frequency: Frequency
) -> Iterator[str]:
    """Yield sentences on the gain from joining in the newest `tested` rows, and on who was not compared."""
    everybody = _by_member(found, member_of)
    losses = _measurable(everybody)
    gain = average_gain(found, member_of)
    if gain is None:
        yield "no series could be tested" if found.failed else "too few rows to say whether joining helps"
    elif gain.shown() == 1 and does_naive_suffice(own.errors() for own in everybody.values()):
        yield f"whether joining helps cannot be told: {NAIVE_SUFFICES}"
    else:
        worth = gain.of_joining()
        if gain.shown() and abs(gain.percent) < NO_DIFFERENCE:
            worth = f"joining makes practically no difference ({gain.interval()})"
        horizon = span(found.horizon, frequency)
        yield f"at a horizon of {horizon}, {worth}, as the geometric mean of {len(losses)} members"
        each = {name: gain_over_time([own], TOGETHER, ALONE, found.horizon) for name, own in losses.items()}
        yield from standing_out(each, NO_DIFFERENCE)
        if tested < ENOUGH_HORIZONS * found.horizon:
            yield decisive(f"the comparison rests on the newest {span(tested, frequency)} only")
        if exact := [name for name in everybody if name not in losses]:
            yield decisive(f"the mean gain leaves out {some_of(exact)}, whose naive forecast has no error")
        tried = {*everybody, *(member_of[series] for series in found.failed)}
        if young := [name for name in dict.fromkeys(member_of.values()) if name not in tried]:
            yield decisive(f"too few rows to compare: {some_of(young)}")
    errors = {name: own.errors() for name, own in losses.items()}
    if naive := [name for name, e in errors.items() if e[NAIVE] < min(e[ALONE], e[TOGETHER])]:
        repeated = repeated_by_naive(
            found, frequency, [name for name in member_of if member_of[name] in naive]
        )
        yield decisive(f"repeating {repeated} was better than both models for {some_of(naive)}")


def not_compared(found: Backtest) -> tuple[str, ...]:
    """Return sentences on the series whose test failed, each with the cause."""
    return condensed([*found.failed.values()])


def _by_member(found: Backtest, member_of: Mapping[str, str]) -> dict[str, Losses]:
    """Return each member's losses; its errors are the root mean squares of those of its series."""
    own: dict[str, list[Losses]] = {}
    for series, losses in found.losses.items():
        own.setdefault(member_of[series], []).append(losses)
    return {member: Losses.pooled(parts) for member, parts in own.items()}


def _measurable(losses: Mapping[str, Losses]) -> Mapping[str, Losses]:
    """Return the members whose naive forecast has an error, if any has.

    For a constant series, such as one of zeros, the ratio of two tiny errors would outweigh all others.
    """
    return {name: own for name, own in losses.items() if own.errors()[NAIVE] > 0} or losses


def span(rows: int, frequency: Frequency) -> str:
    """Return a number of rows in words, such as `7 rows`; months, quarters and years are called so."""
    count, _, unit = str(frequency).partition(" ")
    noun = unit if frequency.rule is Rule.MONTHS and count == "1" else "row"
    return f"{rows} {noun}" if rows == 1 else f"{rows} {noun}s"


def last_season(frequency: Frequency) -> str:
    """Return in words what the naive forecast repeats."""
    return "the last value" if frequency.season == 1 else f"the last {span(frequency.season, frequency)}"


def repeated_by_naive(found: Backtest, frequency: Frequency, series: Iterable[str]) -> str:
    """Return in words what the naive forecast repeats for those of the `series` that were tested."""
    are_short = [name in found.short for name in series if name in found.losses]
    exception = " (or a shorter series' last value)" if any(are_short) else ""
    return "the last value" if all(are_short) else last_season(frequency) + exception


def refusals(played: Played) -> list[tuple[str, int, str]]:
    """Return the member, the round and the reason in words of each rejected update; who sat out sent none."""
    silent = {(one.round, one.index) for one in played.sat_out}
    return [
        (played.names[verdict.index], manifest.round, verdict.reason.words)
        for manifest in played.decided
        for verdict in manifest.verdicts
        if verdict.index < len(played.names) and not verdict.admitted
        if (manifest.round, verdict.index) not in silent
    ]


def setbacks(played: Played) -> Iterator[str]:
    """Yield sentences on rejected members and aborted rounds."""
    rounds: dict[str, dict[str, list[str]]] = {}
    for member, number, reason in refusals(played):
        rounds.setdefault(reason, {}).setdefault(member, []).append(str(number))
    for why, members in rounds.items():
        for who, numbers in [*members.items()][:MOST_NAMED]:
            yield decisive(f"{who} was rejected in round {', '.join(numbers)}: it {why}", "rejected updates")
        if others := [*members][MOST_NAMED:]:
            yield decisive(f"likewise {some_of(others)}", "rejected updates")
    yield from (decisive(f"a round was given up: {reason}", "aborted rounds") for reason in played.given_up)
