r"""Shows users' text as text.

Rules:
- a name is kept as it was given, and is made safe only where it is shown or written for people;
- a character that would steer the display is shown as its escape, such as `\x1b`: control codes, the codes
  that change the direction of writing, and invisible spaces. Nothing is dropped, so names stay different;
- in a CSV file, an apostrophe stands before text that a spreadsheet would take for a formula (CWE-1236).
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from typing import Final

WHITESPACE: Final = "\t\n\r"
"""The control codes that a page takes for spaces."""
_STEERING: Final = re.compile(
    r"[\x00-\x1f\x7f-\x9f\u061c\u200b\u200e\u200f\u2028-\u202e\u2060-\u206f\ud800-\udfff\ufeff\ufff9-\ufffb"
    r"\ufffe\uffff]"
)
_FORMULA: Final = re.compile(r"\s*[=+\-@\uff1d\uff0b\uff0d\uff20]")
"""Spreadsheets for East Asia also take the full-width signs."""
_NEGATIVE: Final = re.compile(r"-[0-9]+(?:[.,][0-9]+)?")


def visible(text: str, keep: str = "") -> str:
    """Return the text with an escape for each character that would steer a display, but those to `keep`."""
    return _STEERING.sub(lambda found: found[0] if found[0] in keep else escaped(found[0]), text)


def escaped(letter: str) -> str:
    r"""Return a character's code point as Python writes it: `\t`, `\x1b`, `\u6771`."""
    return letter.encode("unicode_escape").decode()


def on_page(value: object) -> object:
    """Return what a template prints for a value (jinja2's `finalize`); markup stays markup."""
    if not isinstance(value, str):
        return value
    shown = visible(value, WHITESPACE)
    return value if shown == value else type(value)(shown) if hasattr(value, "__html__") else shown


def is_formula(text: str) -> bool:
    """Return whether a spreadsheet would take a cell with this text for a formula."""
    return _FORMULA.match(text) is not None and _NEGATIVE.fullmatch(text) is None


def in_cell(text: str) -> str:
    """Return what a CSV file holds for a text."""
    shown = visible(text, keep="\n")
    return f"'{shown}" if is_formula(shown) else shown


def in_columns(columns: Iterable[Sequence[str]]) -> list[str]:
    """Return columns of texts as `visible` lines, the first column to the left, the others to the right."""
    from rich.cells import cell_len

    padded: list[list[str]] = []
    for column in columns:
        cells = [*map(visible, column)]
        widths = [cell_len(cell) for cell in cells]  # a letter of 東京 takes two places
        widest, pad = max(widths), str.rjust if padded else str.ljust
        padded.append(
            [pad(cell, len(cell) + widest - width) for cell, width in zip(cells, widths, strict=True)]
        )
    return ["  ".join(row) for row in zip(*padded, strict=True)]


def without_middle(text: str, longest: int) -> str:
    """Return a text of at most `longest` letters; names often differ only at one end."""
    half = longest // 2
    return text if len(text) <= longest else f"{text[:half]}…{text[1 - half :]}"
