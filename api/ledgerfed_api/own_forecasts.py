"""A member's own forecasts for programs: the stored ones, or new ones as `ledgerfed forecast` makes them.

Rules:
- without `horizon`, `level`, `series` and `total`, the answer is what the node has stored: nothing is fitted;
- a request is refused before any fit if it asks for more than MOST_SERIES, MOST_ROWS or MOST_LEVELS;
- one request is computed at a time, in this process, and at most MOST_WAITING wait for their turn.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from threading import BoundedSemaphore, Lock
from typing import TYPE_CHECKING, Any, Final

from ledgerfed.errors import InvalidValueError, NotFoundError
from ledgerfed.limits import checked_horizon, require_at_most, some_of
from ledgerfed_api.problems import BusyError

if TYPE_CHECKING:
    import pandas as pd

    from ledgerfed.data.regression import Basis
    from ledgerfed.data.tables.member import MemberRows
    from ledgerfed.tasks.forecast.member import Member
    from ledgerfed.tasks.forecast.model.result import Forecast
    from ledgerfed.tasks.forecast.totals.total import Total

MOST_SERIES: Final = 200
MOST_ROWS: Final = 20_000
"""Series times horizon."""
MOST_LEVELS: Final = 10
MOST_WAITING: Final = 3
"""Each holds one of the threads that the other resources need."""
_PARAMETERS: Final = ("horizon", "level", "series", "total", "limit", "cursor")
_STORED_DECIMALS, _ALL_DECIMALS = 10, 15
_ELSEWHERE: Final = "name one with series=, or run `ledgerfed forecast` on the member's machine"
_turn: Final = Lock()
_places: Final = BoundedSemaphore(1 + MOST_WAITING)


@dataclass(frozen=True, slots=True)
class Asked:
    """The options of a request, and the names of its parameters that are none."""

    horizon: int | None = None
    levels: tuple[float, ...] = ()
    series: tuple[str, ...] = ()
    unknown: tuple[str, ...] = ()
    total: Total | None = None

    @classmethod
    def of(cls, query: Sequence[tuple[str, str]]) -> Asked:
        """Read a query's names and values; InvalidValueError: a value is not allowed."""
        from ledgerfed.tasks.forecast.model.predict import checked_levels
        from ledgerfed.tasks.forecast.totals.total import read_total

        horizon = dict(query).get("horizon")
        series = tuple(dict.fromkeys(text for name, text in query if name == "series"))
        levels = checked_levels(_level(text) for name, text in query if name == "level")
        require_at_most("there are {} levels", len(levels), MOST_LEVELS, "ask for fewer")
        total = read_total([text for name, text in query if name == "total"])
        unknown = sorted({name for name, _ in query} - {*_PARAMETERS})
        return cls(None if horizon is None else _horizon(horizon), levels, series, tuple(unknown), total)

    @property
    def is_plain(self) -> bool:
        """Whether the request is for what the node has stored."""
        return self.horizon is None and not self.levels and not self.series and self.total is None

    @property
    def notes(self) -> list[str]:
        """A note on unknown parameters; they are no error, since clients add some to get past caches."""
        names = some_of([repr(name) for name in self.unknown])
        return (
            [f"ignored: {names}; the parameters are {', '.join(_PARAMETERS[:-1])} and {_PARAMETERS[-1]}"]
            if names
            else []
        )


def forecasts_document(directory: Path, asked: Asked) -> dict[str, Any]:
    """Return all rows under `forecasts`; times with a zone have its offset; counted rows are numbers.

    Raises:
        NotFoundError: it is no node's directory, or there is no certified round or no such series.
        InvalidValueError: the request is beyond the limits, or no series can be forecast.
        BusyError: too many requests are waiting.
    """
    from ledgerfed.tasks.forecast.member import open_node
    from ledgerfed.tasks.forecast.model.accuracy import newest_forecasts

    if asked.is_plain:
        return _document(
            open_node(directory).basis, newest_forecasts(directory), asked.notes, _STORED_DECIMALS
        )
    with _in_turn():
        return _computed(directory, asked)


def models_document(directory: Path, asked: Asked) -> dict[str, Any]:
    """Return under `series` the models behind `forecasts_document`; it raises what that does."""
    from ledgerfed.tasks.forecast.kept_models import KeptModels, kept_models
    from ledgerfed.tasks.forecast.member import open_node
    from ledgerfed.tasks.forecast.model.tried import as_document, tried

    notes = asked.notes
    if not asked.is_plain:
        with _in_turn():
            member = open_node(directory)
            found, _, notes = _made(member, replace(asked, total=None))  # a total has its rows' models
        kept = KeptModels(member.data.family, tried(found))
    elif (stored := kept_models(directory)) is None:
        raise NotFoundError("there are no models to list yet; the node lists them with its next forecasts")
    else:
        kept = stored
    return as_document(kept.series, dict.fromkeys(kept.series, kept.family)) | {"notes": notes}


def _computed(directory: Path, asked: Asked) -> dict[str, Any]:
    from ledgerfed.tasks.forecast.member import open_node
    from ledgerfed.tasks.forecast.model.accuracy import forecast_table, kept_manifest

    member = open_node(directory)
    data, (found, rows, notes) = member.data, _made(member, asked)
    table = forecast_table(found, in_utc=rows.in_utc).assign(round=data.round, model=data.model)
    if data.round is not None and (manifest := kept_manifest(directory, data.round, data.model)):
        table["manifest"] = manifest
    return _document(member.basis, table, notes, _ALL_DECIMALS)


def _made(member: Member, asked: Asked) -> tuple[Sequence[Forecast], MemberRows, list[str]]:
    """Return new forecasts, the rows that they are made from, and all notes."""
    from ledgerfed.tasks.forecast.model.accuracy import LEVELS

    member.global_model()  # before a large table is read, say if there is none
    data, rows = member.data, member.read()
    if asked.series:
        rows = _only(rows, asked.series)
    count, steps = len(rows.panels), asked.horizon or data.horizon
    require_at_most("the request is for {} series", count, MOST_SERIES, _ELSEWHERE)
    what = f"{count:,} series at horizon {steps:,} make {{}} forecasts"
    require_at_most(what, count * steps, MOST_ROWS, f"choose a shorter horizon, {_ELSEWHERE}")
    found = member.forecasts_from(rows, steps, asked.levels or LEVELS, total=asked.total)
    return found.found, rows, [*asked.notes, *rows.notes, *found.notes]


def _only(rows: MemberRows, series: Sequence[str]) -> MemberRows:
    """Return the rows of these series, in the table's order; NotFoundError: the table lacks one."""
    names = [panel.name for panel in rows.panels]
    for name in series:
        if name not in names:
            raise NotFoundError(f"no series {name!r}; there are {some_of(names)}")
    return replace(rows, panels=tuple(panel for panel in rows.panels if panel.name in series))


def _document(basis: Basis, table: pd.DataFrame, notes: Sequence[str], decimals: int) -> dict[str, Any]:
    from ledgerfed.data.series.frequency import Rule
    from ledgerfed.tasks.forecast.model.accuracy import OFFSETS, local_times

    for name in OFFSETS:
        if basis.rule is Rule.STEPS:
            table = table.assign(**{name: basis.frequency.ticks(table[name])})
        else:
            texts = [time.isoformat(timespec="milliseconds") for time in local_times(table, name)]
            table = table.assign(**{name: texts})
    table = table.drop(columns=[*OFFSETS.values()], errors="ignore")
    rows = json.loads(table.to_json(orient="records", double_precision=decimals))
    source = {name: rows[0][name] if rows else None for name in ("round", "model")}
    return {"target": basis.target, "unit": basis.unit, **source, "notes": notes, "forecasts": rows}


@contextmanager
def _in_turn() -> Iterator[None]:
    if not _places.acquire(blocking=False):
        raise BusyError(
            f"{1 + MOST_WAITING} requests for new forecasts are under way; ask again later, or without "
            "parameters for the stored forecasts"
        )
    try:
        with _turn:
            yield
    finally:
        _places.release()


def _horizon(text: str) -> int:
    try:
        steps: int | str = int(text)
    except ValueError:
        steps = text
    return checked_horizon(steps)


def _level(text: str) -> float:
    try:
        return float(text)
    except ValueError as error:
        raise InvalidValueError(
            f"a level is a percentage between 1 and 100, got {text!r}; write several as level=80&level=95"
        ) from error
