"""A command line of `ledgerfed simulate` as a value, which can be completed and printed for a shell.

Internal: it may change in any release.
"""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any, Final

from ledgerfed.errors import InvalidValueError

OF_FORECASTS: Final = "byzantine rounds keep_unusual sheet jobs family freq agg timezone country season"
"""The options that say that forecasts are meant."""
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
    """A table does not run as it was asked for; `command` runs it, and is printed as a line of its own."""

    def __init__(self, message: str, command: str) -> None:
        super().__init__(message)
        self.command = command
