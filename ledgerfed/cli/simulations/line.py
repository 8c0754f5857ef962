"""The command line of `ledgerfed simulate` as a value, whose typed fields declare its flags.

The command's signature, the refusal of another task's flag and the printed commands follow from the fields.
`compare` and `models` put their flags for tables into a `Line` too, and so read and train as `simulate` does.
"""

# ruff: noqa: RUF009 (`_flag` returns a dataclass's field)
import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, fields, replace
from inspect import Parameter, signature
from pathlib import Path
from typing import Annotated, Any, Final, Self

import typer

from ledgerfed.cli import options
from ledgerfed.cli.flags import Command, with_flags
from ledgerfed.cli.simulations.table_flags import Country, Jobs, Members
from ledgerfed.cli.simulations.unsettled import UnsettledTableError
from ledgerfed.display.shell import shell_words
from ledgerfed.errors import ConfigurationError
from ledgerfed.limits import checked_horizon
from ledgerfed.options import Scope
from ledgerfed.sdk.keywords import all_of
from ledgerfed.sdk.task_options import HEADINGS, built_in, by_name, chosen_among, read_options

FORECASTS, RISKS, APPS = ("forecast",), ("risk",), ("network",)
_TABLES, _ALL = FORECASTS + RISKS, FORECASTS + RISKS + APPS
_PRINTED_FIRST: Final = """task target event time horizon series time_format keep where member_col modality
    cases level total freq agg season timezone country sheet jobs family byzantine plot"""
_PRINTED_LAST: Final = "privacy members rounds output json"
"""Only the order of a printed command; a flag that neither names stands between them."""
_ON_TIMES: Final = ("freq", "agg", "timezone", "season", "country")
"""Of several flags that are refused, these are named last, and --plot first."""
COLUMN: Final = "COLUMN"
_PLACEHOLDERS: Final = re.compile(r" (COLUMN|HOW|(\w+=)?VALUE)( |$)")
"""The words in a printed command that the user is to replace."""
_LISTED: Final = 12
DEFAULT_HORIZON: Final = 7
GROUPS: Final = 20
"""The members that too many series are grouped into."""


def _flag(tasks: tuple[str, ...], text: str = "", *names: str, **shown: Any) -> Any:
    """Return the field of a flag that these tasks take. Its help is the `text`, or else comes with its type.

    `names` and `shown` are for `typer.Option`.
    """
    heading = HEADINGS[tasks[0]] if len(tasks) == 1 else None
    option = typer.Option(*names, help=text, rich_help_panel=heading, **shown) if text else None
    return field(default=None, metadata={"tasks": tasks, "option": option})


def _switch(tasks: tuple[str, ...], *declared: str) -> Any:
    """Return the field of a `_flag` that takes no value."""
    return field(default=False, metadata=_flag(tasks, *declared).metadata)


@dataclass(frozen=True, slots=True)
class Line:
    """The tables and the options. `--help` lists the options in this order.

    An option that is no `_flag` is a setting, whose help and tasks are declared in `tasks/*/options.py`.
    """

    files: Sequence[Path]
    other_settings: Mapping[str, Any] = field(default_factory=dict)
    proposed_settings: tuple[str, ...] = ()
    """The names of the settings that the user did not give, which are printed last."""

    horizon: str | None = None
    level: list[float] | None = _flag(_TABLES, "A prediction interval's level in per cent; repeatable.")
    total: options.Totals = _flag(FORECASTS)
    target: options.TargetColumn = _flag(_TABLES)
    time: options.TimeColumn = _flag(_TABLES)
    series: options.SeriesColumn = _flag(_TABLES)
    byzantine: list[str] | None = _flag(
        FORECASTS,
        "Make a member Byzantine, by 'sign flip' or 'free rider'; repeatable.",
        "--byzantine",
        "--hostile",
        metavar="MEMBER=ATTACK",
    )
    rounds: int | None = _flag(
        FORECASTS + APPS,
        "For hidden forecasts, the most sums that a history is divided among (default 4); for open ones, the "
        "rounds on all rows (default 2); for an app, its rounds.",
        min=1,
    )
    output: Path | None = _flag(
        _ALL, "Write all forecasts or risks, or an app's weights, to this file.", "--output", "-o"
    )
    plot: options.Picture = _flag(FORECASTS)
    keep_unusual: options.KeepUnusual = _switch(FORECASTS)
    json: options.AsJson = _switch(_ALL)
    task: str | None = _flag(
        _TABLES, "forecast (default): a series' next values; risk: that of an event; network: a --client."
    )
    modality: options.Modalities = _flag(_TABLES)
    member_col: str | None = _flag(
        _TABLES, "The column that names the member; default: each series is one, or for risks detected."
    )
    cases: Path | None = _flag(RISKS, "A table of ids and times for which risks are wanted.")
    by_modality: bool = _switch(
        RISKS, "Also compare each modality alone with all together; trains again for each.", "--by-modality"
    )
    ignore: list[str] | None = None
    freq: options.Freq = _flag(FORECASTS)
    agg: options.Agg = _flag(FORECASTS)
    timezone: options.Timezone = _flag(FORECASTS)
    country: Country = _flag(FORECASTS)
    sheet: options.Sheet = _flag(FORECASTS)
    members: Members = _flag(_ALL)
    jobs: Jobs = _flag(_TABLES)
    family: options.Families = _flag(FORECASTS)
    privacy: options.Privacy = _flag(_TABLES)
    epsilon: float | None = None
    delta: float | None = None
    predictors: list[str] | None = None
    categories: list[str] | None = None
    min_events: int | None = None
    ridge: str | None = None
    client: str | None = _flag(
        APPS, "A Flower app that --members nodes run, without tables.", metavar="FOLDER"
    )
    python: str | None = _flag(APPS, "The interpreter that has its Flower.", metavar="PATH")
    option: list[str] | None = _flag(
        APPS, "A key of its run config, or else node config; repeatable.", metavar="KEY=VALUE"
    )
    rule: str | None = None
    top_k: float | None = None
    season: options.Season = _flag(FORECASTS)
    event: list[str] | None = _flag(
        RISKS,
        "The outcome's values that are the event, such as dead, or 1,2,3; default: 1 or yes.",
        metavar="VALUES",
    )
    details: bool = _switch(_ALL, "Print all notes, and more rows and measures.", "--details")
    keep: list[str] | None = _flag(
        RISKS, "Read only the rows with this value, such as PARAMCD=OS; repeatable.", metavar="COLUMN=VALUE"
    )
    time_format: options.TimeFormat = _flag(_TABLES)
    where: options.Where = _flag(_TABLES)

    def __str__(self) -> str:
        files = (f"./{file}" if str(file).startswith("-") else str(file) for file in self.files)
        return shell_words("ledgerfed", "simulate", *files, *self._words())

    @classmethod
    def read(cls, files: Sequence[Path], given: Mapping[str, Any]) -> Self:
        """Return the line for the keywords that a command `with_options` gets."""
        flags = {name: given[name] for name in _FLAGS}
        settings = chosen_among({name: given[name] for name in _SETTINGS}, Scope.SIMULATION)
        with_field = {name: settings.pop(name) for name in _OPTIONS if name in settings}
        return cls(files, settings, **flags, **with_field)

    @property
    def flags(self) -> dict[str, Any]:
        """The given options that are no settings, by name."""
        values = {name: getattr(self, name) for name in _FLAGS}
        return {name: one for name, one in values.items() if one is not False and one not in (None, [], ())}

    @property
    def settings(self) -> dict[str, Any]:
        """The given settings of tasks, by name."""
        with_field = {name: getattr(self, name) for name in _OPTIONS if name in _SETTINGS}
        return chosen_among({**self.other_settings, **with_field}, Scope.SIMULATION)

    @property
    def given(self) -> dict[str, Any]:
        """All given options by name, in the order in which they are printed."""
        given = self.settings | self.flags
        last = [*_PRINTED_LAST.split(), *self.proposed_settings]
        between = [name for name in given if name not in last]
        return {name: given[name] for name in (*_PRINTED_FIRST.split(), *between, *last) if name in given}

    @property
    def condition(self) -> str | None:
        """The one condition that all of `where` make."""
        return all_of(self.where or ())

    @property
    def has_files(self) -> bool:
        """Whether there are tables, and all can be read twice, which a pipe cannot."""
        return bool(self.files) and all(file.is_file() for file in self.files)

    @property
    def has_placeholders(self) -> bool:
        """Whether an option has a word in capitals for its value."""
        return _PLACEHOLDERS.search(" ".join(self._words())) is not None

    def flags_only_of(self, task: str) -> list[str]:
        """Return the names of the flags with a value that, of the tasks for tables, only this one takes."""
        return [name for name, value in self.flags.items() if value and {*tasks_of(name)} - {*APPS} == {task}]

    def require_no_flags_of(self, task: str) -> None:
        """Raise ConfigurationError if the line has a flag that only this other task takes."""
        names = sorted(self.flags_only_of(task), key=lambda name: (name != "plot", name in _ON_TIMES))
        if names:
            raise ConfigurationError(f"{as_flag(names[0])} belongs to --task {task}; remove one of the two")

    def forecast_horizon(self) -> int:
        """Return how many rows to forecast; InvalidValueError: `horizon` is no such number."""
        if self.horizon is None:
            return DEFAULT_HORIZON
        try:
            rows: object = int(self.horizon)
        except ValueError:
            rows = self.horizon.strip()  # for the message that refuses it
        return checked_horizon(rows)

    def settings_for(self, task: str) -> dict[str, Any]:
        """Return the given settings in the task's types; ConfigurationError: one is another task's."""
        return read_options(task, built_in(task, Scope.SIMULATION), self.settings, Scope.SIMULATION)

    def named_columns(self, columns: Collection[str]) -> list[str]:
        """Return those of a table's columns to which the line gives a role."""
        from ledgerfed.data.tables.table import names_among

        named = [self.target, self.time, self.series, self.member_col]
        for names in (self.ignore, self.predictors, self.categories):
            named += names or ()
        return names_among(columns, filter(None, named))

    def changes_from(self, other: Self) -> set[str]:
        """Return the names of the options that the line has, and another lacks or has otherwise."""
        others = other.given
        return {name for name, value in self.given.items() if value != others.get(name)}

    def changed(self, **changes: Any) -> Self:
        """Return the line with these options in place of its own."""
        proposed = [name for name in changes if name in _SETTINGS and name not in self.settings]
        return replace(self, proposed_settings=(*self.proposed_settings, *proposed), **changes)

    def completed(self, **changes: Any) -> Self:
        """Return the line with those of the options that it lacks."""
        return self.changed(**{name: value for name, value in changes.items() if name not in self.given})

    def _words(self) -> Iterator[str]:
        for name, value in self.given.items():
            flag = name.replace("_", "-")
            if isinstance(value, bool):
                yield f"--{flag}" if value else f"--no-{flag}"
            else:
                for one in value if isinstance(value, list | tuple) else [value]:
                    yield from (f"--{flag}", str(one))


_SETTINGS: Final = by_name(Scope.SIMULATION)
_FLAGS: Final = {one.name: one for one in fields(Line) if one.metadata}
_OPTIONS: Final = [one.name for one in fields(Line) if one.name in _FLAGS or one.name in _SETTINGS]


def tasks_of(name: str) -> tuple[str, ...]:
    """Return the tasks that take an option."""
    return tuple(_FLAGS[name].metadata["tasks"] if name in _FLAGS else _SETTINGS[name])


def as_flag(name: str) -> str:
    """Return how an option is written on the command line."""
    return f"--{name.replace('_', '-')}"


def with_options(command: Command) -> Command:
    """Give a command that takes `files` and `**given` the options of `Line`, and all other settings."""
    files, given = signature(command, eval_str=True).parameters.values()
    flags = []
    for name, flag in _FLAGS.items():
        annotation: Any = Annotated[flag.type, flag.metadata["option"]]
        flags.append(Parameter(name, files.kind, default=flag.default, annotation=annotation))
    vars(command)["__signature__"] = signature(command).replace(parameters=[files, *flags, given])
    return with_flags(files.name, *_OPTIONS)(command)


def ask(question: str, line: Line, hints: Sequence[str], meaning: str) -> UnsettledTableError:
    """Return a question that ends in a command: one to complete, or one that does what `meaning` says."""
    last = "Replace the words in capitals:" if line.has_placeholders else f"This command {meaning}:"
    return UnsettledTableError(question, str(line), [*(f"  {hint}" for hint in hints), last])


def some_columns(names: Sequence[str], most: int = _LISTED) -> str:
    """Return the first names for a question, and how many more there are."""
    more = f" and {len(names) - most} more" if names[most:] else ""
    return ", ".join(map(repr, names[:most])) + more
