"""Reads the tables of a `ForecastRequest` into the members' series, and later reads newer rows like them."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from ledgerfed.data.tables.conditions.where import frame_where
from ledgerfed.data.tables.dataframe import SeriesTable, read_series
from ledgerfed.data.tables.frame_columns import opened
from ledgerfed.data.tables.layout.new_study import new_study
from ledgerfed.display.notes import routine
from ledgerfed.errors import InvalidValueError, NotFoundError
from ledgerfed.limits import checked_horizon, some_of
from ledgerfed.membership.settings import FEWEST_MEMBERS
from ledgerfed.node.simulation.mode import Mode
from ledgerfed.node.simulation.progress import progress_bar
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.tasks.forecast.model.predict import newest
from ledgerfed.tasks.forecast.model.training.modalities import read_tables, settle_all, static_notes
from ledgerfed.tasks.forecast.simulation.choices import attacks_of
from ledgerfed.tasks.forecast.simulation.covariates import Modalities
from ledgerfed.tasks.forecast.simulation.frames import Frames
from ledgerfed.tasks.forecast.simulation.members import Grouping, grouped
from ledgerfed.tasks.forecast.simulation.request import ForecastRequest
from ledgerfed.tasks.forecast.simulation.training_plan import TrainingPlan


@dataclass(frozen=True, slots=True, eq=False, kw_only=True)
class MemberSeries:
    """The tables of a request as they were read.

    Attributes:
        request: what was asked for.
        rows: the user's rows in one frame, to which newer rows are joined.
        frames: reads and makes frames like the user's.
        grouping: says whose each series is.
        table: the series, with the features of the `modalities`, and with empty rows for the horizon.
        modalities: the further tables.
        mode: whether the members that were found hide their updates.
        training: the request's choices for the series and members that were found.
    """

    request: ForecastRequest
    rows: Any
    frames: Frames
    grouping: Grouping
    table: SeriesTable
    modalities: Modalities
    mode: Mode
    training: TrainingPlan

    def with_newer_rows(
        self,
        horizon: int,
        *,
        df: Any,
        X_df: Any,
        modalities: Mapping[str, Any],
        encodings: tuple[Encoding, ...],
        on_progress: Callable[[str], None] | None,
    ) -> SeriesTable:
        """Return the series to be forecast: those in `df`, or else all. `encodings` are the trained model's.

        NotFoundError: the request had no such modality.
        """
        frames, known = self.frames, self.table.known
        newer = read_tables(modalities, frames.names, self.request.timing.time_format)
        if unknown := sorted(newer.keys() - self.modalities.tables.keys()):
            raise NotFoundError(
                f"the federation trained without a modality {unknown[0]!r}; give it to simulate"
            )
        if df is None and X_df is None and not newer and horizon <= self.request.horizon:
            return self.table
        df, _ = _rows_where(df, self.request.where)
        rows = frames.joined(self.rows, df, X_df)
        asked = set() if df is None else {str(name) for name in frames.series(df)}
        series = [*{*frames.known, *asked}]
        checked_horizon(horizon, len(asked or series))
        with progress_bar(None, on_progress) as tell:
            tell(f"reading {len(series):,} series")
            table = read_series(
                rows,
                horizon=horizon,
                names=frames.names,
                known=known,
                keep_unusual=self.request.keep_unusual,
                ignore=frames.others(rows) - {*known, *self.table.past, *self.table.with_levels},
                timing=self.grouping.by_series(self.request.timing, frames, series),
                frequency=self.table.frequency,
            )
        table, _ = replace(self.modalities, encodings=encodings).followed_by(newer).added_to(table)
        if df is None:
            return table
        panels = tuple(panel for panel in table.panels if panel.name in asked)
        return replace(table, panels=panels, newest=newest(panels))


@new_study()
def read_members(request: ForecastRequest, on_progress: Callable[[str], None] | None) -> MemberSeries:
    """Return the members' series, and how they are to train.

    Raises:
        NotFoundError: there is no such member, attack or column to ignore.
        InvalidValueError: a table cannot be used, or has too few members for an attack or a ledger.
    """
    # 1. Find the series and members by name. What is wrong with these is refused before the slow reading.
    df, on_rows = _rows_where(request.df, request.where)
    request = replace(request, df=df)
    grouping, keys = grouped(request.df, request.id_col, request.member_col, request.n_members)
    grouping.require_few_enough(request.df, keys, request.horizon, ledger=request.is_on_ledger)
    frames = Frames.of(request.df, keys, request.time_col, request.target_col, request.timing)
    rows = frames.long(request.df) if request.X_df is None else frames.joined(request.df, request.X_df)
    of_members = grouping.of_members(frames)
    families = request.families.of_each(_members(grouping.member_of(frames, frames.known)), of_members)
    _require_ignorable(request, frames)
    timing = grouping.by_series(request.timing, frames, frames.known)

    # 2. Put the series on their grid of times. Those that cannot be used are left out.
    with progress_bar(None, on_progress) as tell:
        tell(f"reading {len(frames.known):,} series")
        table = read_series(
            rows,
            horizon=request.horizon,
            names=frames.names,
            keep_unusual=request.keep_unusual,
            ignore=request.ignore,
            timing=timing,
        )

    # 3. Plan the rounds of the members that are left. Too few of them have only their local forecasts.
    member_of = grouping.member_of(frames, [panel.name for panel in table.panels])
    members = _members(member_of)
    mode = request.mode_among(len(members))
    rounds = request.rounds_in(mode)
    if len(members) < FEWEST_MEMBERS:
        few = (
            f"a federation needs {FEWEST_MEMBERS} members, the table has {len(members)} ({some_of(members)})"
        )
        if request.byzantine or request.is_on_ledger:
            raise InvalidValueError(f"{few}; {grouping.rule(frames)}")
        each = "each series" if grouping.groups else "each"
        note = routine(f"{few}: {each} has only its local forecast")  # a command's verdict says the same
        table = replace(table, notes=(*table.notes, note))
        rounds = 0
    training = TrainingPlan(
        rounds=rounds,
        horizon=request.horizon,
        privacy=mode.privacy,
        member_of=member_of,
        families={series: families[member] for series, member in member_of.items()},
        attacks=attacks_of(request.byzantine, members, of_members),
    )

    # 4. Add the features of the modalities.
    tables = read_tables(request.modalities, frames.names, request.timing.time_format)
    encodings = settle_all(tables, request.encoders, table.frequency)
    modalities = Modalities(tables, encodings, frames.zone, request.cache)
    table, unused = modalities.added_to(table)
    return MemberSeries(
        request=request,
        rows=rows,
        frames=frames,
        grouping=grouping,
        table=replace(
            table, notes=(*on_rows, *table.notes, *static_notes(tables, frames.names.time), *unused)
        ),
        modalities=modalities,
        mode=mode,
        training=training,
    )


def _rows_where(df: Any, condition: str | None) -> tuple[Any, tuple[str, ...]]:
    """Return the rows of a frame that pass a condition, and a note on that."""
    if df is None or condition is None:
        return df, ()
    kept, note = frame_where(opened(df), condition, "the table")
    return kept.to_native(), (note,)


def _members(member_of: Mapping[str, str]) -> Sequence[str]:
    return [*dict.fromkeys(member_of.values())]


def _require_ignorable(request: ForecastRequest, frames: Frames) -> None:
    """Raise NotFoundError if a column to ignore is no covariate of any frame."""
    covariates = frames.others(request.df)
    if request.X_df is not None:
        covariates |= frames.others(request.X_df)
    if unknown := sorted(request.ignore - covariates):
        listed = ", ".join(sorted(covariates)) or "none"
        raise NotFoundError(f"no column {unknown[0]!r} to ignore; the covariates are {listed}")
