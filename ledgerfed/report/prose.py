"""Filters for templates, which set sentences and commands that were written for a terminal."""

from __future__ import annotations

import re
from typing import Final

from markupsafe import Markup

_CODE: Final = re.compile(r"(?<!\w)`([a-z-][^`\n]*)`(?!\w)|(?<![\w-])(--[a-z][a-z-]+|0x[0-9a-f]{40,}\b)")
"""Group 1 is what stands in backticks, and group 2 an option or a hash."""
_BEFORE_A_HASH: Final = re.compile(r" (?=(?:--[a-z-]+ 0x[0-9a-f]+ ?)+$|--validation |--sha256 |-o )")
"""The space before `--validation`, or before one of the options with hashes that end a command."""
_HEADING: Final = re.compile(r"(</?h)([23])\b")


def prose(text: str) -> Markup:
    """Return ledgerfed's own words escaped, with options, hashes and what stands in backticks as code."""
    pieces: list[str] = []
    # The split gives plain text, group 1, group 2, plain text, and so on; a group that did not match is None.
    for position, part in enumerate(_CODE.split(text)):
        if part:
            is_code = position % 3 != 0
            pieces.append(Markup("<code>{}</code>").format(part) if is_code else part)
    return Markup().join(pieces)


def sentence(text: str) -> str:
    """Return a phrase, which must not begin with a name, with a capital and a full stop."""
    return text[:1].upper() + text[1:].removesuffix(".") + "."


def continued(command: str) -> str:
    """Return a command with a line for each validation and final hash; a POSIX shell reads the same."""
    return " \\\n  ".join(_BEFORE_A_HASH.split(command))


def nested(sections: Markup) -> Markup:
    """Return sections with their headings one level lower."""
    return Markup(_HEADING.sub(lambda tag: f"{tag[1]}{int(tag[2]) + 1}", sections))
