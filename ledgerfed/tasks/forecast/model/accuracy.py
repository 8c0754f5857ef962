"""Stores a member's forecasts, one CSV file for each certified round, and measures their errors later.

Rules:
- each row names the round, the model's hash, and the manifest's hash, which leads to the updates behind the
  model;
- times are stored in UTC if the series has a zone, and the counted row `n` as `n` seconds after 1970;
- a forecast from a table that had lost its newest rows is not measured: its truth was known.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from csv import QUOTE_MINIMAL, QUOTE_NONNUMERIC
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta, timezone
from pathlib import Path
from typing import TYPE_CHECKING, Final

import numpy as np

from ledgerfed.data.gain import Gain, Losses, gain_over_time, standing_out
from ledgerfed.data.series import Panel
from ledgerfed.data.series.arrays import ONE_SECOND, Booleans, Integers, Times
from ledgerfed.data.series.frequency import Rule
from ledgerfed.data.tables.member import MemberRows
from ledgerfed.errors import ConfigurationError, NotFoundError
from ledgerfed.files import disk_full, write_whole
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.store.directory_version import require_known
from ledgerfed.tasks.forecast.model.frame import MODEL, SERIES, TIME, band, forecast_columns
from ledgerfed.tasks.forecast.model.result import Forecast

if TYPE_CHECKING:
    import pandas as pd

FOLDER: Final = "forecasts"
LEVELS: Final = (80.0, 95.0)
NEWEST: Final = 100
"""The most forecasts per series and horizon to measure errors on: the newest with a known true value."""
ENOUGH: Final = 20
"""How many forecasts must have met their truth before errors are compared in a sentence."""
ALONE, NAIVE = "alone", "naive"
METHODS: Final = [MODEL, ALONE, NAIVE]
OFFSETS: Final = {TIME: "ds_offset", "cutoff": "cutoff_offset"}
"""Times with a zone are stored in UTC. These columns have the seconds by which their clock is ahead."""


def forecast_table(found: Sequence[Forecast], *, in_utc: bool = False) -> pd.DataFrame:
    """Return forecasts in the columns that are stored, without those that name the round.

    `in_utc` is that of the `MemberRows`.
    """
    import pandas as pd

    table = pd.DataFrame(forecast_columns(found))
    table[TIME] = np.concatenate([forecast.times for forecast in found])
    table[ALONE] = np.concatenate([forecast.alone for forecast in found])
    table[NAIVE] = np.concatenate([forecast.naive for forecast in found])
    table["cutoff"] = np.concatenate([np.full(len(f.times), f.after) for f in found])
    zones = [forecast.zone for forecast in found]
    rows = np.split(np.arange(len(table)), np.cumsum([len(forecast.times) for forecast in found])[:-1])
    for name, column in OFFSETS.items():
        instants = table[name].to_numpy("datetime64[s]")
        table[column] = np.concatenate(
            [
                np.full(len(own), 0 if in_utc else np.nan) if zone is None else zone.ahead(instants[own])
                for zone, own in zip(zones, rows, strict=True)
            ]
        )
    return table


def local_times(table: pd.DataFrame, name: str) -> list[datetime]:
    """Return one of the OFFSETS' columns of stored forecasts on its series' clock, with any offset."""
    offsets = table.reindex(columns=[OFFSETS[name]]).to_numpy(float).ravel()  # earlier releases stored none
    times = table[name].to_numpy("datetime64[s]").tolist()
    return [
        time if np.isnan(ahead) else time.replace(tzinfo=UTC).astimezone(timezone(timedelta(seconds=ahead)))
        for time, ahead in zip(times, offsets.tolist(), strict=True)
    ]


def keep(directory: Path, manifest: Manifest, found: Sequence[Forecast], *, in_utc: bool = False) -> None:
    """Write the forecasts made with a round's model.

    Those that were made with it from another last value stay. If the table has lost its newest rows, nothing
    is written: the truth of such forecasts was known, and they would look better than they are.

    ConfigurationError: the file cannot be written.
    """
    import pandas as pd

    table = forecast_table(found, in_utc=in_utc)
    table["round"], table["model"] = manifest.round, to_hex(manifest.model)
    table["manifest"] = to_hex(manifest.hash())
    path = _path(directory, manifest.round)
    if is_kept(directory, manifest):
        before = _read(path)
        newest = before.groupby(SERIES)["cutoff"].max()
        table = table[~(table["cutoff"] < table[SERIES].map(newest))]
        made = [SERIES, "cutoff"]
        again = pd.MultiIndex.from_frame(before[made]).isin(pd.MultiIndex.from_frame(table[made]))
        table = pd.concat([before[~again], table], ignore_index=True)
    quoting = QUOTE_NONNUMERIC if table[SERIES].str.contains("\r").any() else QUOTE_MINIMAL
    try:
        path.parent.mkdir(exist_ok=True)
        write_whole(
            path, table.to_csv(index=False, float_format="%.7g", quoting=quoting).encode(), private=True
        )
    except OSError as error:
        raise disk_full(error, path) or ConfigurationError(
            f"cannot write {path}: {error.strerror}"
        ) from error


def is_kept(directory: Path, manifest: Manifest) -> bool:
    """Return whether the forecasts made with this round's certified model are stored."""
    path = _path(directory, manifest.round)
    return path.exists() and to_hex(manifest.hash()) in path.read_text("utf-8")


def kept_manifest(directory: Path, number: int, model: str | None) -> str | None:
    """Return the hash of a round's manifest; None if no forecasts by that round and model are stored."""
    if not (path := _path(directory, number)).exists():
        return None
    table = _read(path)
    return next(iter(table["manifest"][table["model"] == model]), None)


def kept(directory: Path) -> pd.DataFrame:
    """Return all stored forecasts, oldest round first, one row for each round, series and time.

    Raises:
        NotFoundError: no round has been certified since the node started.
        ConfigurationError: a file is damaged.
    """
    import pandas as pd

    require_known(directory)
    paths = sorted((directory / FOLDER).glob("round-*.csv"))
    if not paths:
        raise NotFoundError(f"there are no forecasts in {directory} yet; a node writes them after a round")
    return pd.concat(map(_read, paths), ignore_index=True)


def newest_forecasts(directory: Path) -> pd.DataFrame:
    """Return the newest forecast of each series by the newest round's model; raises what `kept` raises."""
    found = kept(directory)
    found = found[found["round"] == found["round"].max()]
    return found[found["cutoff"] == found.groupby(SERIES)["cutoff"].transform("max")]


def _read(path: Path) -> pd.DataFrame:
    import pandas as pd

    try:
        table = pd.read_csv(
            path,
            dtype={SERIES: str},
            parse_dates=[TIME, "cutoff"],
            keep_default_na=False,  # a series may be called NA
            na_values="",
        )
        return table.astype({MODEL: float, ALONE: float, NAIVE: float, "round": int})
    except (ValueError, KeyError) as error:  # pandas' parser errors are ValueErrors
        raise ConfigurationError(f"{path} is damaged; move it away: {error}") from error


def accuracy(directory: Path, rows: MemberRows) -> pd.DataFrame:
    """Return the errors of the stored forecasts whose true values are known.

    A zero counts, too, on a day that has turned out closed since the forecast was made.

    One row for each series and number of rows `ahead`: the number of `forecasts` compared, at most the newest
    100, and the root mean squared errors of `ledgerfed`, of the member's own models (`alone`) and of
    repeating the last season (`naive`). `inside-80` is the share of values in the band at the level 80.
    Raises:
        NotFoundError: no round has been certified since the node started.
        ConfigurationError: a file of forecasts is damaged.
    """
    met = _newest_met(directory, rows)
    truth = met["truth"]
    errors = {name: (met[name] - truth).abs() for name in METHODS}
    inside = {f"inside-{k:g}": truth.between(met[band(k)[0]], met[band(k)[1]]) for k in LEVELS}
    return _pooled(met[[SERIES, "ahead"]].assign(forecasts=1, **errors, **inside), [SERIES, "ahead"])


def errors_over_time(directory: Path, rows: MemberRows) -> pd.DataFrame:
    """Return the errors of `accuracy` for each time that was forecast, pooled over series and horizons.

    All stored forecasts count, not only the newest. Raises what `accuracy` raises.
    """
    met = _met(kept(directory), rows)
    squares = met[METHODS].sub(met["truth"], axis=0) ** 2
    return (squares.groupby(met[TIME]).mean() ** 0.5).reset_index()


@dataclass(frozen=True, slots=True)
class Joining:
    """The gain of the stored forecasts over those made alone: `of_all` series pooled, and `by_series`."""

    of_all: Gain
    by_series: Mapping[str, Gain]

    def in_words(self) -> list[str]:
        """Return sentences that name a gain or a loss only where its confidence interval excludes zero."""
        return [self.of_all.of_joining(), *(standing_out(self.by_series) if len(self.by_series) > 1 else ())]


def gain_from_joining(directory: Path, rows: MemberRows) -> Joining | None:
    """Return the gain in the forecasts that `accuracy` measures, None without any; raises what it raises."""
    met = _newest_met(directory, rows)
    if met.empty:
        return None
    return Joining(_gain(met), {str(name): _gain(own) for name, own in met.groupby(SERIES)})


def _gain(met: pd.DataFrame) -> Gain:
    missed = {name: (met[name] - met["truth"]).to_numpy() for name in (MODEL, ALONE)}
    losses = Losses.of_errors(met[TIME].to_numpy("datetime64[s]"), missed)
    return gain_over_time([losses], MODEL, ALONE, max(1, int(met["ahead"].max())))


def _newest_met(directory: Path, rows: MemberRows) -> pd.DataFrame:
    return _met(kept(directory), rows).groupby([SERIES, "ahead"]).tail(NEWEST)


def over_all_series(found: pd.DataFrame) -> pd.DataFrame:
    """Return the table of `accuracy` pooled over all series: one row for each number of rows ahead."""
    return _pooled(found, ["ahead"])


def errors_together(found: pd.DataFrame) -> pd.Series[float]:
    """Return the table of `accuracy` pooled into one row."""
    return _pooled(found.assign(ahead=0), ["ahead"]).iloc[0]


def _pooled(found: pd.DataFrame, by: Sequence[str]) -> pd.DataFrame:
    """Return one row for each value of the columns `by`, in which each forecast weighs alike."""
    weights, keys = found["forecasts"], [found[name] for name in by]
    figures = found.drop(columns=[SERIES, "ahead", "forecasts"])
    figures[METHODS] **= 2
    sums = figures.mul(weights, axis=0).groupby(keys).sum()
    total = weights.groupby(keys).sum()
    means = sums.div(total, axis=0)
    means[METHODS] **= 0.5
    means.insert(0, "forecasts", total)
    return means.reset_index()


def accuracy_in_words(found: pd.DataFrame) -> str:
    """Return what `accuracy` found in a sentence without the member's own figures.

    It is empty if fewer than ENOUGH forecasts have met their truth.
    """
    if found.empty or over_all_series(found)["forecasts"].max() < ENOUGH:
        return ""
    total, ahead = errors_together(found), found["ahead"]
    change = 1 - total[MODEL] / total[NAIVE] if total[NAIVE] else 0.0
    smaller = "smaller" if change >= 0 else "larger"
    return (
        f"{total['forecasts']:.0f} forecast values, at horizons {ahead.min()} to {ahead.max()}, were made "
        f"before the truth was known. Their errors were {abs(change):.0%} {smaller} than those of the "
        f"seasonal naive forecast, and {total['inside-80']:.0%} of the values lay inside the 80 % prediction "
        "interval."
    )


def _met(forecasts: pd.DataFrame, rows: MemberRows) -> pd.DataFrame:
    """Return the forecasts whose `truth` is known, and how many rows `ahead` they were, by cutoff.

    If several rounds forecast from the same last value, the last round counts.
    """
    import pandas as pd

    times, cutoffs = (forecasts[name].to_numpy("datetime64[s]") for name in (TIME, "cutoff"))
    ahead, truth = np.zeros(len(forecasts), np.int64), np.full(len(forecasts), np.nan)
    places, known_before = forecasts.groupby(SERIES).indices, np.zeros(len(forecasts), bool)
    for panel in (panel for panel in rows.panels if panel.name in places):
        own, known = places[panel.name], rows.table[panel.name]
        known_rows = panel.frequency.rows(panel.times[0], known.times)
        made_at, at = _rows(panel, cutoffs[own]), _rows(panel, times[own])
        truth[own] = pd.Series(known.target, known_rows).groupby(level=0).last().reindex(at).to_numpy()
        ahead[own] = at - made_at
        known_before[own] = _with_hindsight(made_at, known_rows[known.last])
    met = forecasts.assign(ahead=ahead, truth=truth)[~known_before]
    met = met[met["round"] == met.groupby([SERIES, "cutoff"])["round"].transform("max")]
    return met.dropna(subset="truth").sort_values("cutoff", kind="stable")


def _rows(panel: Panel, instants: Times) -> Integers:
    """Return the nearest row of each instant: a clock may have changed, which the forecast did not know."""
    return panel.rows_at(instants + (panel.period // 2 if panel.rule is Rule.SECONDS else 0) * ONE_SECOND)


def _with_hindsight(cutoffs: Integers, last: int) -> Booleans:
    """Return which forecasts, in the order in which they were made, begin before an earlier one.

    A cutoff beyond the table's `last` row may be a mistyped date, and does not count.
    """
    return cutoffs < np.maximum.accumulate(np.where(cutoffs <= last, cutoffs, cutoffs.min()))


def _path(directory: Path, number: int) -> Path:
    return directory / FOLDER / f"round-{number:06d}.csv"
