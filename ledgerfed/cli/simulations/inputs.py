"""What `simulate`, `compare` and `models` are told about tables, and the federation that they train."""

from __future__ import annotations

import warnings
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from ledgerfed.cli.jobs import default_jobs, pool
from ledgerfed.errors import InvalidValueError
from ledgerfed.limits import require_at_most

if TYPE_CHECKING:
    from ledgerfed.data.tables.dialect import Writing
    from ledgerfed.data.tables.simulation_files import Found
    from ledgerfed.tasks.forecast.simulation.trained_federation import Simulation

Ignored = Annotated[
    list[str] | None, typer.Option(metavar="COLUMN", help="A column that the model must not use; repeatable.")
]
Members = Annotated[
    int | None,
    typer.Option(
        "--members", min=1, help="Split the series in turn, or the patients at random, into so many members."
    ),
]
Country = Annotated[
    str | None,
    typer.Option(
        help="Use this country's public holidays, such as DE or DE-BY; by member: north=DE,west=FR."
    ),
]
Jobs = Annotated[
    int | None, typer.Option(min=1, max=61, help="Worker processes; default: by table, cores and memory.")
]


@dataclass(frozen=True, slots=True)
class Asked:
    """The options that say what to read, `settings` for `lf.simulate`, and the values of `--family`."""

    files: Sequence[Path]
    columns: tuple[str | None, str | None, str | None]
    sheet: str | None
    member_col: str | None
    horizon: int
    jobs: int | None
    timing: Mapping[str, Any]
    settings: Mapping[str, Any]
    families: Sequence[str] = ()


def countries(text: str | None) -> str | dict[str, str] | None:
    """Return one country, or that of each member."""
    if text is None or "=" not in text:
        return text
    pairs = [pair.rpartition("=") for pair in text.split(",")]
    if not all(member.strip() for member, _, _ in pairs):
        raise InvalidValueError(f"--country is one such as DE, or north=DE,west=FR for members, got {text!r}")
    return {member.strip(): country for member, _, country in pairs}


def families(given: Sequence[str]) -> tuple[str, dict[str, str]]:
    """Return the family that `--family` names for all members, or "auto", and those for single ones."""
    pairs = [text.rpartition("=") for text in given]
    named: dict[str | None, str] = {}
    for text, (member, equals, name) in zip(given, pairs, strict=True):
        if not name or (equals and not member):
            raise InvalidValueError(f"--family wants NAME or MEMBER=NAME, such as west=arima, got {text!r}")
        if named.setdefault(member or None, name) != name:
            who = repr(member) if member else "all members"
            raise InvalidValueError(
                f"--family names both {named[member or None]} and {name} for {who}; keep one"
            )
    return named.get(None, "auto"), {member: name for member, name in named.items() if member}


@contextmanager
def trained(asked: Asked, output: Path | None, cost: int = 1) -> Iterator[tuple[Found, Writing, Simulation]]:
    """Yield the rows of the tables, or of an example, how they are written, and the trained federation.

    Its processes run until the context ends; by default there are enough for `cost` times the usual work.
    """
    from ledgerfed.data.tables.regular import CounterWarning
    from ledgerfed.data.tables.simulation_files import read_files
    from ledgerfed.data.tables.table import names_among
    from ledgerfed.data.tables.timing import Timing
    from ledgerfed.tasks.forecast.simulation.members import grouped

    timing, (default, own) = Timing(**asked.timing).checked(), families(asked.families)
    ignore = asked.settings.get("ignore") or ()
    if asked.files:
        found = read_files(
            asked.files,
            *asked.columns,
            sheet=asked.sheet,
            timing=timing,
            member=asked.member_col,
            ignore=ignore,
        )
    else:
        from ledgerfed.tasks.forecast.simulation.example import example

        found = example()
    names, member = found.names, found.member or asked.member_col
    grouping, keys = grouped(found.frame, names.keys or names.series, member, asked.settings["n_members"])
    series = grouping.require_few_enough(found.frame, keys, asked.horizon)
    _require_room(output, series * asked.horizon)
    from ledgerfed.sdk import simulate as simulated  # only now, so that a refusal comes at once
    from ledgerfed.tasks.forecast.simulation.choices import ByMember

    with pool(asked.jobs or default_jobs(cost * series)) as executor:
        with warnings.catch_warnings(action="ignore", category=CounterWarning):  # it is printed as a note
            federation = simulated.simulate(
                found.frame,
                asked.horizon,
                id_col=names.keys or names.series,
                time_col=names.time,
                target_col=names.target,
                member_col=member,
                family=ByMember(own, default),
                executor=executor,
                **asked.timing,
                **{**asked.settings, "ignore": names_among(found.frame.columns, ignore)},
            )
        yield found, found.writing, federation


def _require_room(output: Path | None, rows: int) -> None:
    from ledgerfed.data.tables.write import EXCEL_ROWS

    if output is not None and output.suffix.lower() == ".xlsx":
        require_at_most(f"{output} would have {{}} rows", rows, EXCEL_ROWS, "write CSV or Parquet")
