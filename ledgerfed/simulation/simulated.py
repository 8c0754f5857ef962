"""Try a federation on a data frame: every series is a member, and all of them are on this machine.

    fed = simulate(df, h=7)
    fed.forecast(level=[80, 95])  # for each member the next seven rows
    fed.compare()                 # the gain from joining

Members fit, commit, score and decide by the same functions and in the same integers as deployed nodes; only
signatures, network and chain are left out. With `ledger=True` these are real too.
"""

from __future__ import annotations

import warnings
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from functools import cached_property, partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import numpy as np

from ledgerfed.errors import InvalidValueError, NotFoundError
from ledgerfed.files import require_spared
from ledgerfed.forecasting.frame import forecast_columns
from ledgerfed.forecasting.plugins import added_models, model_files
from ledgerfed.forecasting.predict import checked_levels, forecast_all, newest
from ledgerfed.forecasting.result import Forecasts
from ledgerfed.membership.log_transform import in_logarithms, suits_logarithm
from ledgerfed.membership.settings import FEWEST_MEMBERS
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.series import Panel
from ledgerfed.simulation.attacks import FreeRider, SignFlip
from ledgerfed.simulation.backtest import backtest, most_tested, windows
from ledgerfed.simulation.comparison import NO_DIFFERENCE, Worth, against_rivals, places
from ledgerfed.simulation.covariates import Modalities, chosen_basis, usage
from ledgerfed.simulation.frames import Frames
from ledgerfed.simulation.progress import progress_bar
from ledgerfed.simulation.rounds import Played, play
from ledgerfed.tables.dataframe import Columns, SeriesTable, joined, opened, read_series
from ledgerfed.tables.timing import Timing
from ledgerfed.training.modalities import read_tables, settle_all, static_notes
from ledgerfed.training.update import UpdateMaker

if TYPE_CHECKING:
    from matplotlib.figure import Figure

ATTACKS: Final[Mapping[str, UpdateMaker]] = {"sign flip": SignFlip(), "free rider": FreeRider(0)}
"""The attacks that a simulated member can make: send a falsified model, or copy another member's."""
WORKSPACE: Final = "ledgerfed-simulation"
ENOUGH_HORIZONS: Final = 4
"""With fewer tested horizons the summary warns that a comparison may be chance."""


def simulate(
    df: Any,
    h: int,
    hostile: Mapping[str, str] | None = None,
    *,
    X_df: Any = None,
    modalities: Mapping[str, Any] | None = None,
    encoders: Mapping[str, Mapping[str, Any]] | None = None,
    cache: str | Path | None = None,
    ignore: str | Iterable[str] = (),
    rounds: int = 2,
    ledger: bool = False,
    directory: str | Path | None = None,
    keep_unusual: bool = False,
    id_col: str = "unique_id",
    time_col: str = "ds",
    target_col: str = "y",
    freq: str | None = None,
    agg: str | None = None,
    timezone: str | None = None,
    country: str | None = None,
) -> Simulation:
    """Return a federation whose members are the series of `df`, after it has trained together.

    With fewer than four series, which make no federation, each is forecast by a model of its own.
    Args:
        df: a pandas, polars or pyarrow frame with one row per series and time (`tables.dataframe` has the
            rules).
        h: how many rows ahead to forecast.
        hostile: members that attack, by name, and how: "sign flip" or "free rider".
        X_df: the rows to come, with the columns that are known ahead; they may also be in `df`.
        modalities: further tables by name, as frames or paths, each with its own times: wide or long tables,
            or lists of recordings or images. One without `id_col` applies to all series.
        encoders: settings of a modality's encoder, such as {"weather": {"statistics": ["max"]}}.
        cache: a folder that keeps the features of recordings and images.
        ignore: columns to leave out. Other columns of numbers that are not known ahead are observed
            covariates, and are used at the lags that improve the forecasts.
        rounds: how many rounds the members train.
        ledger: run the rounds on a real chain, and leave a workspace for `ledgerfed serve` and `ledgerfed
            audit export`.
        directory: the workspace, a new directory; by default `ledgerfed-simulation`.
        keep_unusual: use values many times as large as usual; by default they are left out and reported.
        freq: the frequency, as a pandas alias such as "MS" or "B"; by default the table's own.
        agg: how several rows of one period become one, such as "sum".
        timezone: the local clock, such as "Europe/Berlin"; by default that of the times.
        country: whose public holidays are used, such as "DE" or "DE-BY".
    Raises:
        InvalidValueError: the frame cannot be used, a series is too short, or there are too few of them for
            an attack or a ledger.
        NotFoundError: there is no such member, attack or column to ignore.
        ConfigurationError: the workspace is not empty.
    """
    if h < 1:
        raise InvalidValueError(f"h is the number of rows to forecast, 1 or more, got {h}")
    if directory is not None and not ledger:
        raise InvalidValueError("only the ledger needs a directory; give ledger=True, too")
    names = Columns(str(id_col), str(time_col), str(target_col))
    rows = df if X_df is None else joined(names, df, X_df)
    ignored = _ignored(ignore, names, df, X_df)
    timing = Timing(freq, agg, timezone, country)
    table = read_series(rows, h, names, keep_unusual=keep_unusual, ignore=ignored, timing=timing)
    if len(table.panels) < FEWEST_MEMBERS:
        few = (
            f"a federation needs {FEWEST_MEMBERS} members, the table has {len(table.panels)} "
            f"({', '.join(p.name for p in table.panels)})"
        )
        if hostile or ledger:
            raise InvalidValueError(f"{few}; each value of {id_col!r} is one")
        rounds, table = 0, replace(table, notes=(*table.notes, f"{few}: each was forecast alone"))
    attacks = _attacks(hostile or {}, [panel.name for panel in table.panels])
    workspace = Path(directory or WORKSPACE) if ledger else None
    frames = Frames.like(df, names)
    tables = read_tables({} if modalities is None else modalities, names)
    encodings = settle_all(tables, encoders or {}, table.step)
    others = Modalities(tables, encodings, frames.zone, None if cache is None else Path(cache))
    table, said = others.added_to(table)
    table = replace(table, notes=(*table.notes, *static_notes(tables, names.time), *said))
    return Simulation(
        rows,
        frames,
        table,
        h,
        attacks,
        rounds,
        workspace,
        keep_unusual=keep_unusual,
        modalities=others,
        timing=timing,
    )


class Simulation:
    """A trained federation, from which members get forecasts and comparisons; made by `simulate`.

    Every table is of the kind that was given, pandas for instance. `notes` say what of the table was used.
    """

    def __init__(
        self,
        rows: Any,
        frames: Frames,
        table: SeriesTable,
        h: int,
        attacks: Mapping[int, UpdateMaker],
        rounds: int,
        workspace: Path | None,
        *,
        keep_unusual: bool,
        modalities: Modalities | None = None,
        timing: Timing = Timing(),
    ) -> None:
        self._timing = timing
        self._modalities = modalities or Modalities()
        self._logarithm = suits_logarithm(table.panels)
        self.h = h
        self.notes = (*table.notes, *([in_logarithms(frames.names.target)] if self._logarithm else []))
        self.members = tuple(panel.name for panel in table.panels)
        self._rows, self._table, self._frames, self._names = rows, table, frames, frames.names
        self._attacks, self._rounds, self._keep_unusual = attacks, rounds, keep_unusual
        self._earlier: dict[int, Played] = {}
        self._played = self._play(h, workspace)
        self.notes += tuple(usage(table, self._played.basis, self._modalities.encodings))
        if (able := len(self._played.names)) < FEWEST_MEMBERS and self._rounds:
            self._rounds = 0
            few = f"a federation needs {FEWEST_MEMBERS} members that can train, and {able} have enough rows"
            self.notes += (f"{few}: each series was forecast alone",)

    def __repr__(self) -> str:
        return "\n".join([*self.summary(), *self.notes])

    @property
    def model(self) -> str:
        """The hash of the last certified model."""
        return to_hex(self._played.model.hash())

    @property
    def trained_together(self) -> bool:
        """Whether there were members enough for a federation; otherwise each series was forecast alone."""
        return self._rounds > 0

    @property
    def season(self) -> int:
        """The number of rows in the season that the naive forecast repeats."""
        return self._table.frequency.season

    def summary(self) -> list[str]:
        """Return sentences on the average gain from joining, and on refused members and the reasons."""
        if not self._rounds:
            return []
        rows = self.compare_rows()
        if not rows:
            return ["too few rows to say whether joining helps"]
        ratios = [row["together"] / row["alone"] for row in rows]
        gain = 100 * (1 - float(np.exp(np.mean(np.log(ratios)))))
        better = sum(ratio < 1 for ratio in ratios)
        if abs(gain) < NO_DIFFERENCE:
            worth = "joining makes practically no difference: errors are as large together as alone"
        else:
            worth = f"errors are {abs(gain):.0f} % {'smaller' if gain > 0 else 'larger'} together than alone"
        lines = [
            f"{self.h} rows ahead, {worth}, on average over {len(ratios)} members; {better} of them forecast "
            "better together"
        ]
        if self.tested_rows < ENOUGH_HORIZONS * self.h:
            lines.append(f"that rests on the newest {self.tested_rows} rows alone, and may be chance")
        young = [name for name in self.members if name not in {row[self._names.series] for row in rows}]
        if young:
            lines.append(f"too few rows to compare: {', '.join(young)}")
        best_naive = [row for row in rows if row["naive"] < min(row["alone"], row["together"])]
        if best_naive:
            names = ", ".join(row[self._names.series] for row in best_naive)
            lines.append(f"repeating the last {self.season} rows was better than both models for {names}")
        rounds: dict[tuple[str, str], list[str]] = {}
        for member, number, reason in self._refusals():
            rounds.setdefault((member, reason), []).append(str(number))
        lines += [f"{who} was refused in round {', '.join(n)}: it {why}" for (who, why), n in rounds.items()]
        return lines + [f"a round was given up: {reason}" for reason in self._played.given_up]

    def forecast(
        self,
        h: int | None = None,
        df: Any = None,
        X_df: Any = None,
        level: Iterable[float] | None = None,
        modalities: Mapping[str, Any] | None = None,
    ) -> Any:
        """Return the next rows of each series: `unique_id`, `ds`, `ledgerfed`.

        For every `level`, such as 80, also `ledgerfed-lo-80` and `ledgerfed-hi-80`, a band that should
        contain 80 % of the true values. The shared model is not trained again.
        Args:
            h: how many rows; by default the `h` given to `simulate`.
            df: newer rows, of all series or of some; then only these are forecast.
            X_df: the rows to come, with the columns that are known ahead.
            modalities: newer rows of modalities that were given to `simulate`, by name.
        Raises:
            InvalidValueError: a frame cannot be used, or a level is not between 1 and 100.
            NotFoundError: `simulate` was given no such modality.
        """
        found = self.forecasts(h, df, X_df, level, modalities)
        for note in found.notes:
            warnings.warn(note, stacklevel=2)
        return self._frames.made(forecast_columns(found.found, self._names.series, self._names.time))

    def forecasts(
        self,
        h: int | None = None,
        df: Any = None,
        X_df: Any = None,
        level: Iterable[float] | None = None,
        modalities: Mapping[str, Any] | None = None,
    ) -> Forecasts:
        """Like `forecast`, but return a `Forecasts` object, with the warnings as notes."""
        steps = self.h if h is None else h
        table = self._rows_now(steps, df, X_df, {} if modalities is None else modalities)
        found = self._forecast(table.panels, steps, level or (), table.newest)
        doubts = [doubt for doubt in table.doubts if doubt not in self._table.doubts]
        found = replace(found, notes=(*doubts, *found.notes))
        unused = [] if X_df is None else sorted(self._frames.others(X_df) - set(self._table.known))
        if not unused:
            return found
        note = f"{', '.join(unused)}: not used, since the federation trained without; give X_df to simulate"
        return replace(found, notes=(note, *found.notes))

    def compare(self, *, rivals: bool = False) -> Any:
        """Return each member's errors on its newest rows, forecast by models that were not trained on them.

        `naive` repeats the last season, `alone` are the member's own models in ledgerfed, `together` is the
        federation's forecast; without a federation there are only `naive` and `alone`. Root mean squared
        errors over all horizons up to `h`, in the unit of the target; `gain` is how much smaller the error is
        together than alone, in per cent.
        Args:
            rivals: compare also with the best models outside ledgerfed, which takes minutes and the extra
                `compare`. `best own` is the error of the model named in `own`, `pooled` that of one LightGBM
                on all members' rows, and `gain` is relative to `best own`. All are fitted again for each
                forecast.
        Raises:
            ConfigurationError: the extra `compare` is not installed.
            InvalidValueError: no series has rows enough.
        """
        rows = self.compare_rows() if not rivals else self.worth_rows(self.worth())
        if not rows:
            raise InvalidValueError("too few rows to compare models on; give longer histories")
        return self._frames.made({name: [row[name] for row in rows] for name in rows[0]})

    def compare_rows(self) -> list[dict[str, Any]]:
        """Return the table of `compare` as one mapping for each member."""
        rows = []
        for name, errors in self._tested.items():
            found: dict[str, Any] = {self._names.series: name, "naive": errors["naive"]}
            if not self._rounds:
                rows.append({**found, "alone": errors["together"]})
                continue
            gain = 100 * (1 - errors["together"] / errors["alone"]) if errors["alone"] else 0.0
            rows.append({**found, **errors, "gain": gain})
        return rows

    def worth(self, *, baselines: bool = True) -> tuple[Worth, ...]:
        """Return each series' errors with the federation and with the best models that its member has alone.

        Args:
            baselines: whether to measure `best own` and `pooled`, which need the extra `compare`.
        Raises:
            ConfigurationError: the extra `compare` is not installed.
        """
        cutoffs = places(self.tested_rows, self.h)
        played, panels = self._without(cutoffs[0]), self._table.panels
        with progress_bar(len(panels) + len(cutoffs)) as tell:
            return against_rivals(
                panels, played.basis, played.model, cutoffs, self.h, tell, baselines=baselines
            )

    def worth_rows(self, found: Iterable[Worth]) -> list[dict[str, Any]]:
        """Return the results of `worth` as one mapping for each series."""
        return [
            {self._names.series: w.series, **w.errors, "own": w.own, "gain": 100 * (1 - w.ratio())}
            for w in found
        ]

    def cross_validation(
        self,
        h: int | None = None,
        n_windows: int | None = None,
        step_size: int | None = None,
        level: Iterable[float] | None = None,
    ) -> Any:
        """Return forecasts of rows whose values are known, by a federation trained without them.

        The columns are those of `forecast`, and `cutoff`, the last row that a forecast was made from, the
        target, `alone` (the member's own models) and `naive` (the last season repeated).
        Args:
            h: how many rows a window has; by default the `h` given to `simulate`.
            n_windows: how many windows; by default as many as `compare` tests.
            step_size: how many rows lie between two cutoffs; by default `h`.
        Raises:
            InvalidValueError: too few rows are left to train on.
        """
        steps = self.h if h is None else h
        stride = steps if step_size is None else step_size
        if min(steps, stride, 1 if n_windows is None else n_windows) < 1:
            raise InvalidValueError("h, n_windows and step_size are 1 or more")
        fitting = 1 + max(0, self.tested_rows - steps) // stride
        cutoffs = [steps + stride * number for number in reversed(range(n_windows or fitting))]
        played = self._without(max(cutoffs[0], self.tested_rows))
        levels, warn = checked_levels(level or ()), partial(warnings.warn, stacklevel=4)
        table = self._table.panels
        return self._frames.made(
            windows(table, played.basis, played.model, cutoffs, steps, levels, self._names, warn)
        )

    @property
    def refused(self) -> Any:
        """The refused members, with round and reason in words; a frame of the kind that was given."""
        names, found = (self._names.series, "round", "reason"), self._refusals()
        return self._frames.made({name: [row[place] for row in found] for place, name in enumerate(names)})

    def plot(self, path: str | Path | None = None, level: float = 80, members: int = 8) -> Figure:
        """Return a figure of the first members' forecasts, and write it to `path` if given.

        ConfigurationError: `path` is the file of a model that the forecasts use.
        """
        from ledgerfed.simulation.plots import draw, saved_as

        if isinstance(path, str | Path):  # matplotlib takes open files, too
            require_spared(model_files(), [saved_as(Path(path))])
        panels = self._table.panels[:members]
        found = self._forecast(panels, self.h, (level,), self._table.newest).found
        figure = draw(panels, found, together=self.trained_together)
        if path is not None:
            figure.savefig(path, dpi=110)
        return figure

    def _forecast(
        self, panels: Sequence[Panel], steps: int, levels: Iterable[float], after: np.datetime64 | None
    ) -> Forecasts:
        played = self._played
        return forecast_all(panels, played.basis, played.model, steps, levels, after, added_models())

    @cached_property
    def _tested(self) -> dict[str, dict[str, float]]:
        """The errors by series and model; none where too few rows are left to train on."""
        try:
            members = self._without(self.tested_rows).members
        except InvalidValueError:
            return {}
        return backtest(members, self.h, self.tested_rows)

    @property
    def tested_rows(self) -> int:
        return most_tested(self._table.panels, self.h)

    def _without(self, rows: int) -> Played:
        """Return the federation trained without the newest `rows` values of all members."""
        if rows not in self._earlier:
            self._earlier[rows] = self._play(self.h + rows)
        return self._earlier[rows]

    def _rows_now(self, steps: int, df: Any, X_df: Any, modalities: Mapping[str, Any]) -> SeriesTable:
        """Return the rows of the series to be forecast, including newly given ones."""
        newer = read_tables(modalities, self._names)
        if unknown := sorted(newer.keys() - self._modalities.tables.keys()):
            raise NotFoundError(
                f"the federation trained without a modality {unknown[0]!r}; give it to simulate"
            )
        if df is None and X_df is None and not newer and steps <= self.h:
            return self._table
        rows, known = joined(self._names, self._rows, df, X_df), self._table.known
        ignored = self._frames.others(rows) - {*known, *self._table.past}
        table = read_series(
            rows,
            steps,
            self._names,
            known,
            keep_unusual=self._keep_unusual,
            ignore=ignored,
            timing=self._timing,
        )
        used = replace(self._modalities, encodings=self._played.basis.encodings)
        table, _ = used.followed_by(newer).added_to(table)
        if df is None:
            return table
        asked = {str(name) for name in self._frames.series(df)}
        panels = tuple(panel for panel in table.panels if panel.name in asked)
        return replace(table, panels=panels, newest=newest(panels))

    def _play(self, ahead: int, workspace: Path | None = None) -> Played:
        """Train without the last `ahead` rows, empty future rows included."""
        table = self._table
        basis = chosen_basis(table, ahead, self._modalities.encodings, logarithm=self._logarithm)
        with progress_bar(len(table.panels) + self._rounds) as tell:
            return play(table.panels, basis, ahead, self._attacks, self._rounds, tell, workspace)

    def _refusals(self) -> list[tuple[str, int, str]]:
        """Return the member, the round and the reason in words of each refused update."""
        members = self._played.names
        return [
            (members[verdict.index], manifest.round, verdict.reason.words)
            for manifest in self._played.decided
            for verdict in manifest.verdicts
            if verdict.index < len(members) and not verdict.admitted
        ]


def _ignored(ignore: str | Iterable[str], names: Columns, *frames: Any) -> set[str]:
    """Return the names of the columns to leave out; NotFoundError: one is no covariate of any frame."""
    ignored = {ignore} if isinstance(ignore, str) else set(map(str, ignore))
    columns = {name for frame in frames if frame is not None for name in opened(frame).columns}
    others = sorted(columns - {names.series, names.time, names.target})
    if unknown := sorted(ignored.difference(others)):
        raise NotFoundError(
            f"no column {unknown[0]!r} to ignore; the covariates are {', '.join(others) or 'none'}"
        )
    return ignored


def _attacks(hostile: Mapping[str, str], members: Sequence[str]) -> dict[int, UpdateMaker]:
    """Return the attacks by the member's position."""
    for member, attack in hostile.items():
        if member not in members:
            raise NotFoundError(f"no member {member!r} to be hostile; the table has {', '.join(members)}")
        if attack not in ATTACKS:
            raise NotFoundError(f"no attack {attack!r}; there are {', '.join(ATTACKS)}")
    return {members.index(member): ATTACKS[attack] for member, attack in hostile.items()}
