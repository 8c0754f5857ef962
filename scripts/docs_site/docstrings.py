"""A Griffe extension that prepares our docstrings, which are plain text, for Markdown.

Internal: it may change in any release.
"""

from __future__ import annotations

import re
from typing import Final

from griffe import Extension, Object

CODE_OR_SECOND_BRACKET: Final = re.compile(r"(`[^`]*`)|(?<=\])(\s?)\[")
SECTION_AFTER_TEXT: Final = re.compile(r"(?<=\S)\n(?=(?:Args|Attributes|Raises|Returns):\n)")


class PlainDocstrings(Extension):
    """Keeps a shape such as `datetime64[s] [T]` from being a link, and `Args:` from joining a paragraph."""

    def on_instance(self, *, obj: Object, **_: object) -> None:
        if obj.docstring:
            text = SECTION_AFTER_TEXT.sub("\n\n", obj.docstring.value)
            obj.docstring.value = CODE_OR_SECOND_BRACKET.sub(lambda found: found[1] or rf"{found[2]}\[", text)
