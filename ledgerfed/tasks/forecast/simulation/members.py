"""Says which member of a simulation each series belongs to.

Rules:
- by default each series is a member; `member_col` names a column of members, and `n_members` deals the
  series, in the order of their names, into so many;
- the member's column is one of the columns that name a series, so one name in two members is two series;
- too many series or members are refused before any row is put on a grid (`limits`).
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, Final

import narwhals as nw

from ledgerfed.data.tables.frame_columns import Columns, opened
from ledgerfed.data.tables.table import JOIN
from ledgerfed.display.notes import Note
from ledgerfed.errors import InvalidValueError, NotFoundError
from ledgerfed.limits import (
    MOST_SERIES,
    checked_count,
    checked_horizon,
    require_at_most,
    require_few_members,
    some_of,
)

if TYPE_CHECKING:
    from ledgerfed.data.tables.dates.timing import Timing
    from ledgerfed.tasks.forecast.simulation.frames import Frames

DEALT: Final = "member"
"""The heading, and the first word of the names, of members that no column names."""


@dataclass(frozen=True, slots=True)
class Grouping:
    """The `column` that names the members, at `place` among the key columns; or how many are `dealt`."""

    column: str | None = None
    place: int = 0
    dealt: int | None = None

    @property
    def groups(self) -> bool:
        """Whether a member may have several series."""
        return self.column is not None or self.dealt is not None

    def of_members(self, frames: Frames) -> Frames:
        """Return the `Frames` for tables that have a row for a member where others have one for a series."""
        if not self.groups:
            return frames
        kind = nw.String() if self.column is None else (frames.key_types or [frames.series_type])[self.place]
        names = replace(frames.names, series=self.column or DEALT, keys=())
        return replace(frames, names=names, series_type=kind, key_types=())

    def rule(self, frames: Frames) -> str:
        """Return in words what makes a member."""
        if self.dealt is not None:
            return "n_members (--members) says how many, and each needs a series"
        return f"each value of {self.column or frames.names.series!r} is one"

    def member_of(self, frames: Frames, series: Sequence[str]) -> dict[str, str]:
        """Return the member of each series, by its name."""
        if self.column is not None:
            return {name: frames.parts(name)[self.place] for name in series}
        if self.dealt is None:
            return {name: name for name in series}
        return {name: f"{DEALT} {1 + place % self.dealt}" for place, name in enumerate(series)}

    def require_few_enough(
        self, df: Any, keys: str | Sequence[str], horizon: int, *, ledger: bool = False
    ) -> int:
        """Return how many series the `keys` tell apart in a user's frame, without reading its times.

        InvalidValueError: there are more series, members or forecasts than the limits allow.
        """
        wanted = _listed(keys)
        table = _opened(df, wanted)
        if not wanted or not set(wanted) <= set(table.columns):
            return 1
        distinct = table.select(wanted).unique()
        series = len(distinct)
        require_at_most("the table has {} series", series, MOST_SERIES, "split it, or sum some of them")
        members = (
            min(series, self.dealt or series) if self.column is None else distinct[self.column].n_unique()
        )
        require_few_members(members, grouped=self.groups, ledger=ledger)
        checked_horizon(horizon, series)
        return series

    def by_series(self, timing: Timing, frames: Frames, series: Sequence[str]) -> Timing:
        """Return the timing with the country of each series, if it has that of each member.

        NotFoundError: it names a member that has no series, or lacks one that has.
        """
        if not isinstance(timing.country, Mapping):
            return timing
        countries = {str(member): country for member, country in timing.country.items()}
        member_of = (
            self.member_of(frames, series) if self.column is not None else {name: name for name in series}
        )
        members = dict.fromkeys(member_of.values())
        if unknown := [member for member in countries if member not in members]:
            raise NotFoundError(f"country names {unknown[0]!r}, and the table has only {some_of([*members])}")
        if lacking := [member for member in members if member not in countries]:
            raise NotFoundError(f"country names no country for {some_of(lacking)}; give one for each")
        return replace(timing, country={name: countries[member] for name, member in member_of.items()})

    def notes(self, frames: Frames, member_of: Mapping[str, str]) -> Iterator[str]:
        """Yield how the series were grouped, and which names several members have."""
        if not self.groups:
            return
        how = "dealt in turn" if self.column is None else f"by {self.column!r}"
        yield Note(
            f"{len(member_of):,} series in {len(set(member_of.values())):,} members, {how}", "grouping"
        )
        having: dict[str, list[str]] = {}
        for name, member in member_of.items() if self.column is not None else ():
            parts = frames.parts(name)
            having.setdefault(JOIN.join(parts[: self.place] + parts[self.place + 1 :]), []).append(member)
        if shared := [name for name, members in having.items() if name and len(members) > 1]:
            others = f"; likewise {some_of(shared[1:])}" if len(shared) > 1 else ""
            yield (
                f"{shared[0]!r} has rows in the members {some_of(having[shared[0]])}, and is a series of its "
                f"own in each{others}"
            )


def grouped(
    df: Any, id_col: str | Sequence[str], member_col: str | None, n_members: int | None
) -> tuple[Grouping, str | Sequence[str]]:
    """Return the grouping that the arguments of `simulate` ask for, and all columns that name a series.

    A frame may lack the key column `unique_id`: each member then has one series.
    Raises:
        InvalidValueError: both ways of grouping are given, there is no such column, or a row has no member.
    """
    if member_col is None:
        return Grouping(dealt=None if n_members is None else checked_count("n_members", n_members)), id_col
    if n_members is not None:
        raise InvalidValueError("give member_col (--member-col) or n_members (--members), not both")
    given = _listed(id_col)
    table = _opened(df, {*given, member_col})
    column = str(member_col)
    _require_members(table, column)
    keys = [key for key in given if key != Columns().series or key in table.columns]
    keys = keys if column in keys else [column, *keys]
    return Grouping(column, keys.index(column)), keys if len(keys) > 1 else column


def _listed(keys: str | Sequence[str]) -> list[str]:
    return [*dict.fromkeys(map(str, keys if isinstance(keys, list | tuple) else [keys]))]


def _opened(df: Any, keys: Collection[str]) -> nw.DataFrame[Any]:
    """Return a frame in which the `keys` are columns, also if pandas holds them in its index."""
    levels = [level for level in getattr(getattr(df, "index", None), "names", ()) if level in keys]
    rows = df.to_frame("") if getattr(df, "ndim", None) == 1 and hasattr(df, "index") else df  # a Series
    levels = [level for level in levels if level not in rows.columns]
    return opened(rows.reset_index(levels) if levels else rows)


def _require_members(table: nw.DataFrame[Any], column: str) -> None:
    if column not in table.columns:
        raise InvalidValueError(
            f"the table has no column {column!r}, only {some_of(table.columns)}; say which names the members "
            "with member_col (--member-col)"
        )
    cells = table[column]
    blank = [cell for cell in cells.drop_nulls().unique().to_list() if cell != cell or not str(cell).strip()]
    empty = (cells.is_null() | cells.is_in(blank)) if blank else cells.is_null()
    if rows := empty.arg_true().to_list():
        more = f", nor have {len(rows) - 1:,} more" if len(rows) > 1 else ""
        raise InvalidValueError(f"row {rows[0] + 1} has no member in {column!r}{more}; name one in each row")
