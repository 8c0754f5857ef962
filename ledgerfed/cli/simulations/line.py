"""A command line of `ledgerfed simulate` as a value, which can be completed and printed for a shell.

Internal: it may change in any release.
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any, Final

from ledgerfed.errors import InvalidValueError

OF_FORECASTS: Final = "byzantine rounds keep_unusual sheet jobs family freq agg timezone country season"
"""The options that say that forecasts are meant."""
OF_RISKS: Final = "event predictors categories cases keep"
"""The options that say that risks are meant."""
COLUMN: Final = "COLUMN"
_PLACEHOLDERS: Final = re.compile(r" (COLUMN|HOW|(\w+=)?VALUE)( |$)")
"""The words in a printed command that the user is to replace."""
_LISTED: Final = 12
GROUPS: Final = 20
"""The members that too many series are grouped into."""


@dataclass(frozen=True, slots=True)
class Line:
    """The tables, and the options by their flags' names; None and an empty list are not given."""

    files: Sequence[Path]
    options: Mapping[str, Any]

    def __getitem__(self, name: str) -> Any:
        value = self.options.get(name)
        return None if value in ([], ()) else value

    def __str__(self) -> str:
        files = (f"./{file}" if str(file).startswith("-") else str(file) for file in self.files)
        return shlex.join(["ledgerfed", "simulate", *files, *self._words()])

    @property
    def has_files(self) -> bool:
        """Whether there are tables, and all can be read twice, which a pipe cannot."""
        return bool(self.files) and all(file.is_file() for file in self.files)

    @property
    def has_placeholders(self) -> bool:
        """Whether an option has a word in capitals for its value."""
        return _PLACEHOLDERS.search(" ".join(self._words())) is not None

    def named_columns(self, columns: Collection[str]) -> list[str]:
        """Return those of a table's columns to which the line gives a role."""
        from ledgerfed.data.tables.table import names_among

        named = [*self.given("target time series member_col").values()]
        for names in self.given("ignore predictors categories").values():
            named += names or ()
        return names_among(columns, filter(None, named))

    def changes_from(self, other: Line) -> set[str]:
        """Return the names of the options that the line has, and another lacks or has otherwise."""
        return {name for name in self.options if self[name] not in (None, other[name])}

    def given(self, names: str) -> dict[str, Any]:
        """Return these options, whose names have spaces between them."""
        return {name: self[name] for name in names.split()}

    def changed(self, **options: Any) -> Line:
        """Return the line with these options in place of its own."""
        return replace(self, options={**self.options, **options})

    def completed(self, **options: Any) -> Line:
        """Return the line with those of the options that it lacks."""
        return self.changed(**{name: value for name, value in options.items() if self[name] is None})

    def _words(self) -> Iterator[str]:
        for name in self.options:
            flag, value = name.replace("_", "-"), self[name]
            if isinstance(value, bool):
                yield f"--{flag}" if value else f"--no-{flag}"
            elif value is not None:
                for one in value if isinstance(value, list | tuple) else [value]:
                    yield from (f"--{flag}", str(one))


class UnsettledTableError(InvalidValueError):
    """A table does not run as it was asked for. The `hints` and the `command` get lines of their own."""

    def __init__(self, message: str, command: str, hints: Sequence[str] = ()) -> None:
        super().__init__(message)
        self.command, self.hints = command, tuple(hints)


def ask(question: str, line: Line, hints: Sequence[str], meaning: str) -> UnsettledTableError:
    """Return a question that ends in a command: one to complete, or one that does what `meaning` says."""
    last = "Replace the words in capitals:" if line.has_placeholders else f"This command {meaning}:"
    return UnsettledTableError(question, str(line), [*(f"  {hint}" for hint in hints), last])


def some_columns(names: Sequence[str], most: int = _LISTED) -> str:
    """Return the first names for a question, and how many more there are."""
    more = f" and {len(names) - most} more" if names[most:] else ""
    return ", ".join(map(repr, names[:most])) + more
