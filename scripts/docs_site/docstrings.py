"""A Griffe extension that prepares our docstrings, which are plain text, for Markdown.

Griffe reads the source, so it cannot see the entries that decorators add to a docstring. `make docs` writes
those docstrings into a file first (`declared_help.py`), and they replace the source's here.
"""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import Final

from griffe import Extension, Object

DECLARED_HELP: Final = Path(__file__).parents[2] / "build" / "declared-help.json"
CODE_OR_SECOND_BRACKET: Final = re.compile(r"(`[^`]*`|\nExamples\n-+\n[\s\S]*)|(?<=\])(\s?)\[")
SECTION_AFTER_TEXT: Final = re.compile(r"(?<=\S)\n(?=(?:Args|Attributes|Raises|Returns):\n)")


class PlainDocstrings(Extension):
    """Keeps a shape such as `datetime64[s] [T]` from being a link, and `Args:` from joining a paragraph."""

    def __init__(self) -> None:
        self._declared_help: dict[str, str] = json.loads(DECLARED_HELP.read_text("utf-8"))

    def on_instance(self, *, obj: Object, **_: object) -> None:
        if obj.docstring:
            text = SECTION_AFTER_TEXT.sub("\n\n", self._declared_help.get(obj.path, obj.docstring.value))
            obj.docstring.value = CODE_OR_SECOND_BRACKET.sub(lambda found: found[1] or rf"{found[2]}\[", text)
