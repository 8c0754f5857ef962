"""Cuts a member's series into batches that share no value, for secure sums.

Rules:
- a batch is a span of time, the same for all series of a member, and later than all that it has spent. So
  corrected rows, and renamed or added series, bring no value back;
- a row covers its whole period, however it is dated, and a span ends 26 hours later, which is the largest
  difference between two clocks. The rows in that margin enter no sum;
- the oldest rows, which an open update holds out, enter no sum either, as far as a batch can spare them. So
  both modes learn from the same years;
- the unspent history is divided evenly among the first `batches` sums, as far as each part has the `rows` of
  the federation's terms. Later, a batch is all that is unspent, once it has so many;
- a batch is cut out before anything is computed. Its units, stand-ins and lags come from its own rows, and a
  covariate counts from its first reading that owes nothing to an earlier time.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from math import ceil, inf
from typing import Final

import numpy as np

from ledgerfed.data.modalities.durations import parse_duration
from ledgerfed.data.modalities.encoder import Clock
from ledgerfed.data.modalities.same_ids import count_different
from ledgerfed.data.regression import Basis, Design
from ledgerfed.data.series import Panel, Window, align, standardisation
from ledgerfed.data.series.arrays import Floats, Integers
from ledgerfed.data.series.frequency import DAY, HOUR, Frequency, Rule
from ledgerfed.data.series.panel import Modality
from ledgerfed.data.series.standardise import TARGET
from ledgerfed.data.tables.period_bounds import Periods
from ledgerfed.errors import InvalidValueError
from ledgerfed.node.training.spent import EARLIEST, Span, Spent
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.protocol.privacy import SecureSum
from ledgerfed.tasks.forecast.model.training.local import MOST_HELD_OUT, prepare_all

EVERY_SERIES: Final = ""
"""The subject of a member's spans."""
CLOCKS_APART: Final = 26 * HOUR
"""From UTC-12 to UTC+14."""
_LOOKS_BACK: Final = {
    "window": ("window", "delay"),
    "autoregression": ("window", "delay"),
    "bands": ("seconds", "history"),
    "image": (),
}
"""The settings that add up to how far an encoder looks back; if the first is empty, there is no limit."""


@dataclass(frozen=True, slots=True, eq=False)
class Batch:
    """The regression rows of each series in a `span`; `cases` of them have a value of their own.

    `names` are those of the series.
    """

    span: Span
    series: tuple[Design, ...]
    cases: int
    names: tuple[str, ...] = ()


def rows_before(basis: Basis) -> int:
    """Return how many rows at the start of a batch serve only as lags."""
    return max(basis.lags, default=basis.reach)


def next_batch(
    panels: Sequence[Panel], basis: Basis, privacy: SecureSum, spent: Spent, opened: int, min_series: int = 1
) -> Batch:
    """Return a member's batch after so many sums have been `opened`.

    InvalidValueError: it has none; the message says when it will.
    """
    border = max((span.last for span in spent.spans.get(EVERY_SERIES, ())), default=EARLIEST)
    unspent = [starts[starts > border] for starts in map(_starts_of_values, panels)]
    starts = np.unique(np.concatenate([np.empty(0, np.int64), *unspent]))
    needed = privacy.rows + rows_before(basis)
    if len(starts) < needed:
        raise InvalidValueError(_when(panels, border, len(starts), needed))
    if border == EARLIEST:
        starts = starts[min(MOST_HELD_OUT, len(starts) // 5, len(starts) - needed) :]
    margin = rows_between(basis.frequency)
    series = cases = 0
    parts = max(1, min(privacy.batches - opened, (len(starts) + margin) // (needed + margin)))
    for count in range(parts, 0, -1):  # a part with many gaps grows
        last = starts[(len(starts) + margin) // count - margin - 1]
        batch = _batch(panels, basis, first=int(starts[0]), last=int(last), rows=privacy.rows)
        series, cases = count_different(batch.names), batch.cases
        if series >= min_series and cases >= privacy.min_cases:
            return batch
    raise InvalidValueError(
        f"{series} series with {cases} complete rows vary since the last batch, and a batch needs "
        f"{min_series} series and {privacy.min_cases} rows; it waits for further rows"
    )


def span_of(panels: Sequence[Panel]) -> tuple[Span, ...]:
    """Return the span of all values that the panels have; nothing if they have none."""
    ends = [_end(panel, int(rows[-1])) for panel in panels if (rows := _with_values(panel)).size]
    return (Span(EVERY_SERIES, EARLIEST, max(ends)),) if ends else ()


def _when(panels: Sequence[Panel], border: int, have: int, needed: int) -> str:
    lack = f"the next sum needs {needed} rows that were in no earlier one, and there are {have}"
    known = [(panel, int(rows[-1])) for panel in panels if (rows := _with_values(panel)).size]
    if not known:
        return "no series has rows enough to train on; give more rows"
    panel, row = max(known, key=lambda one: one[0].times[one[1]])
    periods = Periods.dated(panel.frequency, panel.times[0])
    if border > EARLIEST:
        row = max(row, int(periods.numbers(np.array([border], "datetime64[s]"))[0]))
    due = panel.frequency.label(panel.grid([row + needed - have])[0])
    return f"{lack}; the next is complete with the row of {due} at the earliest"


def _batch(panels: Sequence[Panel], basis: Basis, first: int, last: int, rows: int) -> Batch:
    """Return the batch of the periods that begin from second `first` to second `last`."""
    series, names = list[Design](), list[str]()
    end = last
    cases = 0
    for panel in panels:
        known, starts = _with_values(panel), _starts_of_values(panel)
        inside = known[(starts >= first) & (starts <= last)]
        if not inside.size:
            continue
        end = max(end, _end(panel, int(inside[-1])))
        for design, real in _regression_rows(_cut(panel, basis, int(inside[0]), int(inside[-1])), basis):
            if 2 * real >= rows:
                series.append(design)
                names.append(panel.name)
                cases += real
    return Batch(Span(EVERY_SERIES, first, end), tuple(series), cases, tuple(names))


def _regression_rows(piece: Panel, basis: Basis) -> Iterator[tuple[Design, int]]:
    """Yield a piece's rows in its own units, and how many are no stand-ins; nothing if it is constant."""
    scale = standardisation(align(piece), Window(0, len(piece)), logarithm=basis.logarithm)
    if 0 < scale.moments[TARGET][1] < inf:
        prepared = prepare_all(piece, len(piece), basis, scale)
        with_past = np.arange(len(piece)) >= rows_before(basis)
        rows = replace(prepared.train, rows=prepared.train.rows & with_past)
        if all(np.isfinite(values).all() for values in rows.sample()):
            yield rows, int((rows.rows & prepared.whole.rows).sum())


def _cut(panel: Panel, basis: Basis, first: int, last: int) -> Panel:
    """Return the rows `first` to `last` of a panel, with what its covariates say of that time alone."""
    times = panel.times[first : last + 1]
    used = {term.modality for term in basis.channels}
    encodings = {encoding.name: encoding for encoding in basis.encodings}
    kept: list[Modality] = []
    for modality in (one for one in panel.modalities if one.name in used):
        inside = (modality.times >= times[0]) & (modality.times <= times[-1])
        at, values = modality.times[inside], modality.values[inside]
        if not at.size:
            at, values = times[:1], np.full((1, len(modality.channels)), np.nan)
        if not modality.known_ahead:
            back = _looks_back(encodings[modality.name]) if modality.name in encodings else 0.0
            values = _own_readings(values, int(np.ceil(min(back / panel.period, len(values)))))
        kept.append(replace(modality, times=at, values=values, age=None))
    return replace(panel, times=times, target=panel.target[first : last + 1], modalities=tuple(kept))


def _own_readings(values: Floats, blind: int) -> Floats:
    """Return readings [n, channels] without the first `blind` rows, and the reading that stands in the next.

    That one may have been made earlier, and held since (`data.regression.observed`).
    """
    found = np.full(values.shape, np.nan)
    rest = values[blind:]
    found[blind:] = np.where(np.logical_and.accumulate(rest == rest[:1], axis=0), np.nan, rest)
    return found


def _looks_back(encoding: Encoding) -> float:
    """Return how long before its row's end a feature's oldest value may lie; infinity if that is unknown."""
    keys = _LOOKS_BACK.get(encoding.encoder)
    if keys is None or not all(encoding.settings.get(key) for key in keys[:1]):
        return inf
    return sum(parse_duration(encoding.settings.get(key) or 0, Clock.NONE, zero=True) for key in keys)


def _with_values(panel: Panel) -> Integers:
    return np.flatnonzero(~np.isnan(panel.target))


def _starts_of_values(panel: Panel) -> Integers:
    return _starts(panel, _with_values(panel))


def _starts(panel: Panel, rows: Integers) -> Integers:
    """Return the second at which the period of each of the `rows` begins, on the series' clock."""
    return Periods.dated(panel.frequency, panel.times[0]).starts(rows).astype(np.int64)


def _end(panel: Panel, row: int) -> int:
    """Return the last second that a row may cover, on any clock."""
    return int(_starts(panel, np.array([row + 1]))[0]) - 1 + _margin(panel.frequency)


def _margin(frequency: Frequency) -> int:
    return 0 if frequency.rule is Rule.STEPS else CLOCKS_APART


def rows_between(frequency: Frequency) -> int:
    """Return how many rows the margin between two batches takes at most."""
    return ceil(_margin(frequency) / (DAY if frequency.rule is Rule.BUSINESS_DAYS else frequency.period))
