"""Fills in and reports future covariates, such as holidays, that lack values for the rows to be forecast.

Such a covariate is a channel of a modality (`regression.basis`) that is `known_ahead`. Throughout, `ahead`
are the times of the rows to be forecast, on the series' local clock. The messages are `decisive` notes, those
that could change a reader's decision.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

import numpy as np

from ledgerfed.data.regression.basis import Basis
from ledgerfed.data.series.arrays import Times
from ledgerfed.data.series.frequency import DAY, Frequency, Rule
from ledgerfed.data.series.panel import Modality, Panel
from ledgerfed.display.notes import decisive


def completed(modality: Modality, ahead: Times) -> Modality:
    """Return a modality that is known ahead with a value for each of the times `ahead`; others unchanged.

    Where a channel lacks one, its median stands in: no holiday, and the usual temperature.
    """
    if not modality.known_ahead or not len(ahead):
        return modality
    lacking = [_times_without_reading(modality, channel, ahead) for channel in range(len(modality.channels))]
    if not any(missing.size for missing in lacking):
        return modality
    times = np.union1d(modality.times, ahead)
    values = np.full((len(times), len(lacking)), np.nan)
    values[np.searchsorted(times, modality.times)] = modality.values
    for channel, missing in enumerate(lacking):
        values[np.searchsorted(times, missing), channel] = _median_reading(modality, channel)
    return replace(modality, times=times, values=values)


def shortfalls(panel: Panel, basis: Basis, ahead: Times) -> Iterator[str]:
    """Yield a message for each column of the basis without values for some wall times `ahead`."""
    used = {(term.modality, name) for term in basis.channels if not term.lag for name in term.channels}
    for modality in panel.modalities:
        for channel, name in enumerate(modality.channels):
            missing = _times_without_reading(modality, channel, ahead)
            if (modality.name, name) not in used or not missing.size:
                continue
            first = panel.frequency.label(missing[0])
            yield decisive(
                f"{name!r} is not known for {missing.size} of {len(ahead)} future rows, the first is "
                f"{first}; its usual value stands in. Fill it in, in rows with an empty target",
                "unknown ahead",
            )


def never_met(panel: Panel, ahead: Times) -> Iterator[str]:
    """Yield a message for each column that marks some of the wall times `ahead` and none that is known."""
    last = panel.times[~np.isnan(panel.target)][-1]
    for modality in panel.modalities:
        for name, values in zip(modality.channels, modality.values.T, strict=True):
            marked = modality.times[values == 1]
            soon = np.intersect1d(marked, ahead)
            if modality.known_ahead and soon.size and marked[0] > last and np.isin(values, (0, 1)).all():
                whole = np.unique(soon.astype("datetime64[D]")) if panel.frequency.within_day else soon
                days = ", ".join(map(panel.frequency.label, whole))
                yield decisive(
                    f"{name!r} marks {days}, and no row before, so nothing says what such days are like: "
                    "add earlier ones, with 0 or an empty value where you were closed",
                    "unseen days",
                )


def _times_without_reading(modality: Modality, channel: int, ahead: Times) -> Times:
    """Return the times without a valid reading; none if the channel has fewer than two.

    A reading is valid until the next one, but no longer than the median interval between two.
    """
    read = modality.times[~np.isnan(modality.values[:, channel])]
    if len(read) < 2:
        return ahead[:0]
    latest = np.searchsorted(read, ahead, side="right") - 1
    return np.asarray(ahead[(latest < 0) | (ahead >= _next_due(read)[latest])])


def _next_due(read: Times) -> Times:
    """Return when the reading after each is due; monthly ones follow the calendar."""
    usual, monthly = int(np.median(np.diff(read).astype(np.int64))), Frequency(1, Rule.MONTHS)
    if usual >= 28 * DAY:
        months = monthly.rows(read[0], read)
        if (monthly.grid(read, months) == read).all():
            return monthly.grid(read, months + int(np.median(np.diff(months))))
    return np.asarray(read + np.timedelta64(usual, "s"))


def _median_reading(modality: Modality, channel: int) -> float:
    return float(np.nanmedian(modality.values[:, channel]))
