"""Cuts a member's series into batches that share no value, for forecasting under secure aggregation.

A member's hidden update in a sum is made from one batch (`consensus.summed_round`), whose values are spent
afterwards (`node.training.spent`). Times are in seconds. Rules:

1. A batch is a span of time, the same for all series of a member, and later than all that it has spent. So
   corrected rows, and renamed or added series, bring no value back.
2. A row covers its whole period, however it is dated, and a span ends 26 hours later, which is the largest
   difference between two clocks. The rows in that *margin* enter no sum.
3. The oldest rows, which a member with open updates holds out to score others, enter no sum either, as far as
   a batch can spare them. So both privacy modes learn from the same years.
4. The unspent history is divided evenly among the first sums, as far as each part has enough rows. Later, a
   batch is all that is unspent, once that is enough.
5. A batch is cut out before anything is computed. Its standardisation, its stand-ins for missing values and
   its lags come from its own rows, and a covariate counts from its first reading that owes nothing to an
   earlier time.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from math import ceil, inf
from typing import Final

import numpy as np

from ledgerfed.data.modalities.durations import parse_duration
from ledgerfed.data.modalities.encoder import Clock
from ledgerfed.data.modalities.patients.same_ids import count_different
from ledgerfed.data.regression import Basis, Design
from ledgerfed.data.series import Panel, Window, align, standardisation
from ledgerfed.data.series.arrays import Floats, Integers
from ledgerfed.data.series.frequency import DAY, HOUR, Frequency, Rule
from ledgerfed.data.series.panel import Modality
from ledgerfed.data.series.standardise import TARGET
from ledgerfed.data.tables.grid.period_bounds import Periods
from ledgerfed.errors import InvalidValueError
from ledgerfed.node.training.spent import EARLIEST, Span, Spent
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.protocol.privacy import SecureSum
from ledgerfed.tasks.forecast.model.training.local import MOST_HELD_OUT, prepare_all

EVERY_SERIES: Final = ""
"""A span names whom its values are about. Here that is no patient, but all of the member's series at once."""
CLOCKS_APART: Final = 26 * HOUR
"""From UTC-12 to UTC+14."""
_LOOKS_BACK: Final = {
    "window": ("window", "delay"),
    "autoregression": ("window", "delay"),
    "bands": ("seconds", "history"),
    "image": (),
}
"""By encoder, which turns a covariate's source into features: the settings that add up to how far it looks
back. If the first of them is not set, there is no limit."""


@dataclass(frozen=True, slots=True, eq=False)
class Batch:
    """The rows from which a member makes its update for one sum.

    Attributes:
        span: the time that the batch spends, with the margin.
        series: the regression rows of each series that has enough of them in the span.
        cases: how many of all those rows have a real target, and not a stand-in.
        names: the names of the series.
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
    """Return a member's next batch.

    Args:
        panels: the member's series.
        basis: the columns of the regression.
        privacy: the federation's terms: among how many `batches` a history is divided, how many `rows` of
            time each must span, and the `min_cases` that it must have over all series.
        spent: the spans of the member's earlier batches.
        opened: how many sums the federation has opened so far.
        min_series: the fewest series that must stand behind an update.

    Raises:
        InvalidValueError: the member has no batch; the message says when it will.
    """
    # Rule 1: `starts` are the unspent times at which any series has a value, in order.
    spent_until = max((span.last for span in spent.spans.get(EVERY_SERIES, ())), default=EARLIEST)
    unspent = [starts[starts > spent_until] for starts in map(_starts_of_values, panels)]
    starts = np.unique(np.concatenate([np.empty(0, np.int64), *unspent]))
    needed = privacy.rows + rows_before(basis)
    if len(starts) < needed:
        raise InvalidValueError(_explain_wait(panels, spent_until, len(starts), needed))

    is_first_batch = spent_until == EARLIEST
    if is_first_batch:  # rule 3
        held_out = min(MOST_HELD_OUT, len(starts) // 5, len(starts) - needed)
        starts = starts[held_out:]

    # Rule 4: take the first of equal parts, each but the last followed by a margin. If it has too many gaps,
    # divide into fewer and longer parts.
    margin = rows_between(basis.frequency)
    series_count = cases = 0
    most_parts = max(1, min(privacy.batches - opened, (len(starts) + margin) // (needed + margin)))
    for parts in range(most_parts, 0, -1):
        length = (len(starts) + margin) // parts - margin
        batch = _make_batch(
            panels, basis, first=int(starts[0]), last=int(starts[length - 1]), rows=privacy.rows
        )
        series_count, cases = count_different(batch.names), batch.cases
        if series_count >= min_series and cases >= privacy.min_cases:
            return batch
    raise InvalidValueError(
        f"{series_count} series with {cases} complete rows vary since the last batch, and a batch needs "
        f"{min_series} series and {privacy.min_cases} rows; it waits for further rows"
    )


def span_of(panels: Sequence[Panel]) -> tuple[Span, ...]:
    """Return the span of all values that the panels have; nothing if they have none."""
    ends = [_last_second(panel, int(rows[-1])) for panel in panels if (rows := _rows_with_values(panel)).size]
    return (Span(EVERY_SERIES, EARLIEST, max(ends)),) if ends else ()


def _explain_wait(panels: Sequence[Panel], spent_until: int, have: int, needed: int) -> str:
    """Return the message for a member with too few unspent rows, with the date when it may have enough."""
    lack = f"the next sum needs {needed} rows that were in no earlier one, and there are {have}"
    last_rows = [(panel, int(rows[-1])) for panel in panels if (rows := _rows_with_values(panel)).size]
    if not last_rows:
        return "no series has rows enough to train on; give more rows"
    panel, row = max(last_rows, key=lambda pair: pair[0].times[pair[1]])  # the newest value of all
    periods = Periods.dated(panel.frequency, panel.times[0])
    if spent_until > EARLIEST:  # the last batch's margin may reach beyond that value
        row = max(row, int(periods.numbers(np.array([spent_until], "datetime64[s]"))[0]))
    due = panel.frequency.label(panel.grid([row + needed - have])[0])
    return f"{lack}; the next is complete with the row of {due} at the earliest"


def _make_batch(panels: Sequence[Panel], basis: Basis, first: int, last: int, rows: int) -> Batch:
    """Return the batch of the periods that begin from second `first` to second `last`.

    A series is in it only with at least half of the `rows` that a batch must span.
    """
    series, names = list[Design](), list[str]()
    end = last
    cases = 0
    for panel in panels:
        with_values, starts = _rows_with_values(panel), _starts_of_values(panel)
        inside = with_values[(starts >= first) & (starts <= last)]
        if not inside.size:
            continue
        end = max(end, _last_second(panel, int(inside[-1])))
        piece = _cut_panel(panel, basis, int(inside[0]), int(inside[-1]))
        usable = _build_design(piece, basis)
        if usable is None:
            continue
        design, real_rows = usable
        if 2 * real_rows >= rows:
            series.append(design)
            names.append(panel.name)
            cases += real_rows
    return Batch(Span(EVERY_SERIES, first, end), tuple(series), cases, tuple(names))


def _build_design(piece: Panel, basis: Basis) -> tuple[Design, int] | None:
    """Return a piece's regression rows in its own units (rule 5), and how many have a real target.

    None if its target is constant, or a number is not finite.
    """
    scale = standardisation(align(piece), Window(0, len(piece)), logarithm=basis.logarithm)
    _, spread = scale.moments[TARGET]
    if not 0 < spread < inf:
        return None
    # `rows` marks the rows that count: in `train` with stand-ins as targets, in `whole` without.
    prepared = prepare_all(piece, len(piece), basis, scale)
    with_past = np.arange(len(piece)) >= rows_before(basis)
    design = replace(prepared.train, rows=prepared.train.rows & with_past)
    if not all(np.isfinite(values).all() for values in design.sample()):
        return None
    return design, int((design.rows & prepared.whole.rows).sum())


def _cut_panel(panel: Panel, basis: Basis, first: int, last: int) -> Panel:
    """Return the rows `first` to `last` of a panel, with what its covariates say of that time alone."""
    times = panel.times[first : last + 1]
    used_names = {term.modality for term in basis.channels}
    encodings = {encoding.name: encoding for encoding in basis.encodings}
    modalities: list[Modality] = []
    for modality in panel.modalities:  # the covariates of one source, with times of their own
        if modality.name not in used_names:
            continue
        inside = (modality.times >= times[0]) & (modality.times <= times[-1])
        reading_times, values = modality.times[inside], modality.values[inside]
        if not reading_times.size:  # a modality needs at least one row
            reading_times, values = times[:1], np.full((1, len(modality.channels)), np.nan)
        if not modality.known_ahead:  # unlike a holiday, a measurement may have been made before the batch
            seconds = _look_back_seconds(encodings[modality.name]) if modality.name in encodings else 0.0
            early_rows = int(np.ceil(min(seconds / panel.period, len(values))))
            values = _blank_early_readings(values, early_rows)
        modalities.append(replace(modality, times=reading_times, values=values, age=None))
    return replace(panel, times=times, target=panel.target[first : last + 1], modalities=tuple(modalities))


def _blank_early_readings(values: Floats, early_rows: int) -> Floats:
    """Return readings [n, channels] with NaN in the `early_rows`, and from there until a channel changes.

    A reading is repeated in later rows until the next is due, so the first one may be from an earlier time.
    """
    blanked = np.full(values.shape, np.nan)
    rest = values[early_rows:]
    is_still_first = np.logical_and.accumulate(rest == rest[:1], axis=0)
    blanked[early_rows:] = np.where(is_still_first, np.nan, rest)
    return blanked


def _look_back_seconds(encoding: Encoding) -> float:
    """Return how long before its row's end a feature's oldest value may lie; infinity if that is unknown."""
    keys = _LOOKS_BACK.get(encoding.encoder)
    if keys is None or not all(encoding.settings.get(key) for key in keys[:1]):
        return inf
    return sum(parse_duration(encoding.settings.get(key) or 0, Clock.NONE, zero=True) for key in keys)


def _rows_with_values(panel: Panel) -> Integers:
    return np.flatnonzero(~np.isnan(panel.target))


def _starts_of_values(panel: Panel) -> Integers:
    return _period_starts(panel, _rows_with_values(panel))


def _period_starts(panel: Panel, rows: Integers) -> Integers:
    """Return the second at which the period of each of the `rows` begins, on the series' clock."""
    return Periods.dated(panel.frequency, panel.times[0]).starts(rows).astype(np.int64)


def _last_second(panel: Panel, row: int) -> int:
    """Return the last second that a row may cover, on any clock."""
    return int(_period_starts(panel, np.array([row + 1]))[0]) - 1 + _margin_seconds(panel.frequency)


def _margin_seconds(frequency: Frequency) -> int:
    """Return the margin of rule 2; rows that are counted, and not dated, are on no clock and need none."""
    return 0 if frequency.rule is Rule.STEPS else CLOCKS_APART


def rows_between(frequency: Frequency) -> int:
    """Return how many rows the margin between two batches takes at most."""
    return ceil(
        _margin_seconds(frequency) / (DAY if frequency.rule is Rule.BUSINESS_DAYS else frequency.period)
    )
