"""Trains the forecast federation that a line of `ledgerfed simulate`, `compare` or `models` asks for.

The models take long to import. So `trained` imports them only after the tables have passed the limits.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Final

from ledgerfed.cli.jobs import default_jobs, pool
from ledgerfed.cli.simulations.line import Line
from ledgerfed.cli.simulations.table_flags import countries
from ledgerfed.data.tables.dates.timing import Timing
from ledgerfed.data.tables.formats.simulation_files import Found, read_files
from ledgerfed.data.tables.formats.write import EXCEL_ROWS
from ledgerfed.data.tables.table import names_among
from ledgerfed.errors import InvalidValueError
from ledgerfed.limits import require_at_most
from ledgerfed.membership.modality_tables import named_places
from ledgerfed.membership.secure_settings import require_mode
from ledgerfed.protocol.task import FORECAST, RISK
from ledgerfed.tasks.forecast.simulation.members import grouped
from ledgerfed.tasks.forecast.totals.total import read_total

if TYPE_CHECKING:
    from ledgerfed.tasks.forecast.simulation.trained_federation import Simulation

_BASELINES_COST: Final = 50
"""How many times as long a series takes with the baselines."""


def simulate_forecasts(line: Line) -> None:
    """Print whether joining pays, and the forecasts; ConfigurationError: an option is another task's."""
    line.require_no_flags_of(RISK)
    line.settings_for(FORECAST)  # refuses those of other tasks
    read_total(line.total)  # refuses a mistyped one before the training
    with trained(line) as (found, federation):
        from ledgerfed.cli.simulations.forecast_report import print_forecasts

        print_forecasts(line, found, federation)


def compare_forecasts(line: Line) -> None:
    """Print the federation's errors beside those of the baselines."""
    from ledgerfed.cli.simulations.forecast_report import print_comparison
    from ledgerfed.tasks.forecast.simulation.baselines import own_models

    own_models()  # before minutes of work, say what is not installed
    with trained(line, cost=_BASELINES_COST) as (found, federation):
        print_comparison(line, found, federation)


@contextmanager
def trained(line: Line, cost: int = 1) -> Iterator[tuple[Found, Simulation]]:
    """Yield the rows of the line's tables, or of an example, and the trained federation.

    Its processes run until the context ends; by default there are enough for `cost` times the usual work.
    """
    # 1. Read the flags, so that a mistyped one is refused before any table is read.
    horizon = line.forecast_horizon()
    timing = Timing(
        line.freq,
        line.agg,
        line.timezone,
        countries(line.country),
        line.season,
        line.time_format,
        line.condition,
    )
    byzantine = dict(map(_attack, line.byzantine or ()))
    privacy = None if line.privacy is None else require_mode(line.privacy)
    modalities = named_places(line.modality)
    timing.checked()
    default_family, family_by_member = _families(line.family or ())

    # 2. Read the tables, and refuse too many series.
    found = _read(line, timing)
    id_col = found.names.keys or found.names.series
    member_col = found.member or line.member_col
    grouping, keys = grouped(found.frame, id_col, member_col, line.members)
    series = grouping.require_few_enough(found.frame, keys, horizon)
    _require_room(line.output, series * horizon)

    # 3. Train.
    from ledgerfed.tasks.forecast.simulation.choices import Families
    from ledgerfed.tasks.forecast.simulation.request import ForecastRequest
    from ledgerfed.tasks.forecast.simulation.trained_federation import Simulation

    request = ForecastRequest(
        df=found.frame,
        horizon=horizon,
        id_col=id_col,
        time_col=found.names.time,
        target_col=found.names.target,
        timing=timing,
        ignore=frozenset(names_among(found.frame.columns, line.ignore or ())),
        keep_unusual=line.keep_unusual,
        modalities=modalities,
        member_col=member_col,
        n_members=line.members,
        families=Families(default_family, family_by_member),
        byzantine=byzantine,
        rounds=line.rounds,
        privacy=privacy,
    )
    with pool(line.jobs or default_jobs(cost * series)) as executor:
        yield found, Simulation(request, executor)


def _read(line: Line, timing: Timing) -> Found:
    if not line.files:
        from ledgerfed.tasks.forecast.simulation.example import example

        return example()
    return read_files(
        line.files,
        target=line.target,
        time=line.time,
        series=line.series,
        sheet=line.sheet,
        timing=timing,
        member=line.member_col,
        ignore=line.ignore or (),
        where=line.condition,
    )


def _attack(text: str) -> tuple[str, str]:
    member, equals, attack = text.partition("=")
    if not equals:
        raise InvalidValueError(f"--byzantine wants MEMBER=ATTACK, such as west='sign flip', got {text!r}")
    return member, attack


def _families(given: Sequence[str]) -> tuple[str, dict[str, str]]:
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


def _require_room(output: Path | None, rows: int) -> None:
    if output is not None and output.suffix.lower() == ".xlsx":
        require_at_most(f"{output} would have {{}} rows", rows, EXCEL_ROWS, "write CSV or Parquet")
