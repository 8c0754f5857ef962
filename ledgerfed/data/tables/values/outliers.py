"""Leaves out values that look wrong: codes for missing, typing errors, and an incomplete last period.

Rules:
- `tables.values.missing_codes`, `tables.dates.far_dates`, `tables.values.stuck_runs` and
  `tables.values.last_period` say which codes, dates, runs and last values;
- a date less than `FAR` steps from the others is right if another series has it, as in sparse tables;
- a value looks mistyped, as 36252 for 362,52, if it is `TIMES` times as large as usual around it, and `ALONE`
  times as large as any other of the series. If three or more values are as large, they are taken as right;
- `SLIPPED` times are enough if no other value reaches even a third of that (`CALM`): the error may be a
  decimal sign one place off;
- a peak is right if demand is intermittent, if the sizes around it vary enough to explain it (lumpy demand),
  or if there is one like it a year before or after;
- such values are not used for training or for measuring errors until their owner has confirmed them. One note
  names all codes, and one each of the other values. A low last value that is not unheard of is only named.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats, Integers, Times, usual_size
from ledgerfed.data.series.frequency import DAY, WEEK, YEAR, Frequency, Rule
from ledgerfed.data.tables.dates.far_dates import FAR, far_away, usual_step
from ledgerfed.data.tables.grid.series_rows import SeriesRows
from ledgerfed.data.tables.questions import DOUBTFUL_CODES
from ledgerfed.data.tables.values.last_period import Shortfall, incomplete
from ledgerfed.data.tables.values.missing_codes import coded, far_repeats, on_doubtful_code
from ledgerfed.data.tables.values.stuck_runs import stuck_runs
from ledgerfed.display.notes import Note, Weight, decisive, weight_of_loss
from ledgerfed.limits import MOST_NAMED

TIMES: Final = 30.0
SLIPPED: Final = 7.0
CALM: Final = 3.0
ALONE: Final = 2.0
REPEATED: Final = 3
AROUND: Final = 30
"""The number of values on either side from which the usual size is computed."""
_LIVELY: Final = 20
"""The number of largest other values from which the series' variability is computed."""
FEWEST: Final = 14
"""With fewer values, no value is reported as mistyped."""
_TAIL: Final = 4.0
"""Sizes explain a peak up to their ratio of upper decile and median to this power: for log-normal sizes, five
standard deviations."""
_WIDER: Final = 3 * AROUND
_INTERMITTENT: Final = 0.15
"""The share of an intermittent series' demands that had none a season before."""
_MOVABLE: Final = 5 * WEEK
"""How far from its date a yearly peak may come back, as Easter does."""
_CONFIRM: Final = "It is left out until you correct it, or confirm it with --keep-unusual"


def without_unusual(
    series: Sequence[SeriesRows], frequency: Frequency | None = None
) -> tuple[tuple[SeriesRows, ...], tuple[str, ...]]:
    """Return the series without values that look wrong, and sentences on these.

    Without a `frequency`, each series has that of its usual step.
    """
    plain, notes = _without_codes(series, frequency)
    dated = zip(plain, _mistyped_dates(plain), strict=True)
    found = [_without_doubts(rows, frequency or _frequency_of(rows.times), far) for rows, far in dated]
    return tuple(rows for rows, _ in found), (*notes, *(note for _, said in found for note in said))


def _without_doubts(
    rows: SeriesRows, frequency: Frequency, dates: Mapping[int, str]
) -> tuple[SeriesRows, list[str]]:
    notes: list[str] = []
    for kind, find in (("mistyped dates", lambda *_: dates.items()), ("mistyped values", _mistyped_values)):
        if reasons := dict(find(rows, frequency)):
            is_last = rows.last in reasons  # the forecast starts from it
            weight = Weight.DECISIVE if is_last else weight_of_loss(len(reasons), rows.values)
            notes += [
                Note(f"{rows.name}, {frequency.label(rows.times[n])}: {why}", kind, weight)
                for n, why in reasons.items()
            ]
            rows = replace(rows, target=_without(rows.target, list(reasons)))
    for run in [*stuck_runs(rows, frequency)]:
        first, last_one = (frequency.label(rows.times[n]) for n in run[[0, -1]])
        notes.append(
            decisive(
                f"{rows.name}, {first} to {last_one}: {len(run):,} values in a row are "
                f"{rows.target[run[0]]:,.10g}, far more than ever before; was the sensor off or stuck? "
                f"{_CONFIRM}",
                "stuck values",
            )
        )
        rows = replace(rows, target=_without(rows.target, run))
    if last := incomplete(rows, frequency):
        notes.append(decisive(_on_last_period(rows, last, frequency), "last period"))
        left_out = [rows.last] if last.unheard_of else []
        rows = replace(rows, target=_without(rows.target, left_out))
    return rows, notes


def _on_last_period(rows: SeriesRows, last: Shortfall, frequency: Frequency) -> str:
    usual = float(f"{last.expected:.3g}")
    return (
        f"{rows.name}, {frequency.label(rows.times[rows.last])}: the last value is "
        f"{rows.target[rows.last]:,.10g}, where about {usual:,.10g} is usual; is that period incomplete? "
    ) + (_CONFIRM if last.unheard_of else "It is used, since the series has had such values; else delete it")


def _without(values: Floats, places: Sequence[int] | Integers) -> Floats:
    found = values.copy()
    found[places] = np.nan
    return found


def _frequency_of(times: Times) -> Frequency:
    step, month = usual_step(times), Frequency(1, Rule.MONTHS).period
    return Frequency(round(step / month), Rule.MONTHS) if step > 4 * WEEK else Frequency(step)


def _without_codes(
    series: Sequence[SeriesRows], frequency: Frequency | None
) -> tuple[list[SeriesRows], list[str]]:
    """Return the series without codes for missing, in target and covariates, and notes on them."""
    kept, codes, places = [], set[str](), list[tuple[str, Times]]()
    weights: list[Weight] = []

    def cleaned(values: Floats, times: Times, name: str) -> Floats:
        found = np.flatnonzero(coded(values))
        if not found.size:
            return values
        codes.update(f"{code:.7g}" if code % 1 else f"{code:.10g}" for code in np.unique(values[found]))
        places.append((name, times[found]))
        weights.append(weight_of_loss(found.size, len(values)))
        return _without(values, found)

    questions: list[str] = []
    for rows in series:
        target = cleaned(rows.target, rows.times, rows.name)
        for value in far_repeats(target)[1]:
            found = np.flatnonzero(target == value)
            if not _intermittent(rows, frequency or _frequency_of(rows.times)):
                questions.append(
                    decisive(f"{rows.name}: {on_doubtful_code(value, len(found))}", DOUBTFUL_CODES)
                )
                target = _without(target, found)
        columns = {c: cleaned(v, rows.times, f"{c!r} of {rows.name}") for c, v in rows.columns.items()}
        kept.append(replace(rows, target=target, columns=columns))
    if not places:
        return kept, questions
    on_codes = _on_codes(sorted(codes), places, frequency or Frequency(1))
    return kept, [*questions, Note(on_codes, "codes", max(weights))]


def _on_codes(codes: Sequence[str], places: Sequence[tuple[str, Times]], frequency: Frequency) -> str:
    most = max(1, MOST_NAMED // len(places))
    where = []
    for name, times in places[:MOST_NAMED]:
        labels = ", ".join(map(frequency.label, times[:most]))
        if len(times) > most:
            labels += ", …"
        where.append(f"{name}: {labels}")
    if len(places) > MOST_NAMED:
        where.append("…")
    count = sum(len(times) for _, times in places)
    noun = "times" if count > 1 else "time"
    return (
        f"{' or '.join(codes)} seems to stand for a missing value, and is left out {count:,} {noun} "
        f"({'; '.join(where)}). If it is a real value, confirm it with --keep-unusual"
    )


def _mistyped_dates(series: Sequence[SeriesRows]) -> list[dict[int, str]]:
    """Return for each series the positions of dates that look mistyped, and why."""
    far = [dict(far_away(rows)) for rows in series]
    if not any(far):
        return [{} for _ in series]
    pairs = list(zip(series, far, strict=True))
    usual = np.concatenate([rows.times[~np.isnan(_without(rows.target, list(own)))] for rows, own in pairs])
    trusted = set(np.unique(usual).tolist())
    return [
        {
            place: f"all other rows are {steps} steps away or more; is the date right? {_CONFIRM}"
            for place, steps in own.items()
            if steps >= FAR or rows.times[place].item() not in trusted
        }
        for rows, own in pairs
    ]


def _mistyped_values(rows: SeriesRows, frequency: Frequency) -> Iterator[tuple[int, str]]:
    found = unusual(rows.target)
    for place, times in [] if found and _intermittent(rows, frequency) else found:
        if frequency.rule is Rule.STEPS or not _comes_back(rows, place, frequency):
            size = f"{rows.target[place]:,.10g}"
            yield place, f"{size} is {times:.0f} times its usual value; is that right? {_CONFIRM}"


def _intermittent(rows: SeriesRows, frequency: Frequency) -> bool:
    """Return whether a series has zeros at irregular times, unlike one that is closed on some days."""
    places = frequency.rows(rows.times[0], rows.times)
    zeros, demands = places[rows.target == 0], places[np.abs(rows.target) > 0]
    lag = max(frequency.cycles, default=1)
    return bool(len(demands) < FEWEST or np.isin(demands - lag, zeros).mean() >= _INTERMITTENT)


def _comes_back(rows: SeriesRows, place: int, frequency: Frequency) -> bool:
    """Return whether a peak has one like it about a year, or several, before or after it."""
    distance = np.abs(rows.times - rows.times[place]).astype(np.int64)
    then = (distance > YEAR // 2) & (np.abs((distance + YEAR // 2) % YEAR - YEAR // 2) <= _MOVABLE + DAY)
    alike = np.abs(rows.target[then]) >= abs(rows.target[place]) / (2 * ALONE)
    return frequency.period < YEAR and bool(alike.any())


def unusual(values: Floats) -> list[tuple[int, float]]:
    """Return the positions of values [T] that look like typing errors, with their ratio to the usual size."""
    present = np.flatnonzero(~np.isnan(values))
    if len(present) < FEWEST:
        return []
    sizes = np.abs(values[present])
    top = np.sort(np.partition(sizes, -REPEATED)[-REPEATED:])[::-1]
    alone = [n for n in range(1, REPEATED) if top[n - 1] > ALONE * top[n]]
    if not alone:
        return []
    order = np.argsort(-sizes, kind="stable")
    plain, count = _without(sizes, order[:REPEATED]), max(alone)
    times = {place: _times(sizes, place, plain) for place in sorted(order[:count].tolist())}
    times = {place: size for place, size in times.items() if size >= max(SLIPPED, _explained(plain, place))}
    if not times:
        return []
    liveliest = max(_times(sizes, place, plain) for place in order[count : count + _LIVELY].tolist())
    return [
        (int(present[place]), size) for place, size in times.items() if size >= min(TIMES, CALM * liveliest)
    ]


def _times(sizes: Floats, place: int, plain: Floats) -> float:
    """Return the ratio of a value to the usual one of the `plain` sizes around it; 0 if there is none."""
    usual = usual_size(plain[max(0, place - AROUND) : place + AROUND + 1])
    return float(sizes[place] / usual) if usual else 0.0


def _explained(plain: Floats, place: int) -> float:
    """Return up to which multiple of their median the sizes around a place explain a peak."""
    near = plain[max(0, place - _WIDER) : place + _WIDER + 1]
    sizes = np.sort(near[near > 0])
    return float(sizes[9 * len(sizes) // 10] / sizes[len(sizes) // 2]) ** _TAIL if sizes.size else 0.0
