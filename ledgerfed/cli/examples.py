"""The examples in a command's docstring, for `--help` and the generated reference.

An example is a paragraph `Example: ledgerfed ...`. It may end with `  # what it is for`.
"""

from __future__ import annotations

import shlex
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final

_MARK: Final = "Example: "
_CONTINUED: Final = " \\"


@dataclass(frozen=True, slots=True)
class Example:
    """A command line, and what it is for if the command's description leaves that open."""

    command: str
    purpose: str = ""

    def lines(self, width: int) -> list[str]:
        """Return lines that can be pasted into a shell; a long command continues before an option."""
        first, *options = _pieces(self.command)
        lines = [first]
        for number, option in enumerate(options, 1):
            room = width if number == len(options) else width - len(_CONTINUED)
            joined = f"{lines[-1]} {option}"
            if len(joined) <= room or sys.platform == "win32":  # its shells continue no line after \
                lines[-1] = joined
            else:
                lines[-1] += _CONTINUED
                lines.append(f"    {option}")
        return [f"# {self.purpose}", *lines] if self.purpose else lines


def description_in(text: str | None) -> str:
    """Return a help text without its examples."""
    return "\n\n".join(part for part in _paragraphs(text) if not part.startswith(_MARK))


def examples_in(text: str | None) -> list[Example]:
    """Return the examples of a help text, in their order."""
    marked = (" ".join(part.split()) for part in _paragraphs(text) if part.startswith(_MARK))
    return [Example(*line.removeprefix(_MARK).split(" # ", 1)) for line in marked]


def _paragraphs(text: str | None) -> list[str]:
    return (text or "").split("\n\n")


def _pieces(command: str) -> Iterator[str]:
    """Yield the command's first words, and then each option with the words after it."""
    piece: list[str] = []
    for word in shlex.split(command, posix=False):  # quotes stay
        if word.startswith("-"):
            yield " ".join(piece)
            piece = []
        piece.append(word)
    yield " ".join(piece)
