"""The type and colours of the report's PDF, and the text of its HTML page as ReportLab's paragraphs in them.

`letters` escapes a text, and chooses an installed font for each run of it. Lengths are points.
"""

from __future__ import annotations

import re
from functools import cache
from typing import Any, Final
from xml.etree.ElementTree import Element

from ledgerfed.report.pdf.lettering import BOLD, FONT, MONO, Lettering

WIDTH, HEIGHT = 480, 724
"""Points between the margins of an A4 page."""
TEXT, ACCENT, MUTED, RULE, SHADE = "#1f2328", "#17365d", "#57606a", "#c9d1d9", "#f3f5f8"
TONES: Final = {"good": ("#1a6b35", "#e6f3ea"), "wait": ("#7d5400", "#fdf5dc"), "bad": ("#a81c27", "#fbeaea")}
"""Ink and background, by the class of a verdict."""

_STYLES: Final[dict[str, tuple[str, float, float, str, float, float]]] = {
    # font, size, leading, colour, space before and after
    "h1": (BOLD, 19, 24, ACCENT, 0, 5),
    "h2": (BOLD, 13, 17, ACCENT, 14, 4),
    "h3": (BOLD, 9.5, 13, ACCENT, 8, 4),
    "h4": (BOLD, 8.5, 12, TEXT, 8, 3),
    "p": (FONT, 8.5, 12.2, TEXT, 0, 5),
    "li": (FONT, 8.5, 12.2, TEXT, 0, 3),
    "opinion": (BOLD, 14, 18, TEXT, 0, 3),
    "headline": (BOLD, 9.5, 13.5, TEXT, 0, 4),
    "note": (FONT, 7.5, 10.5, MUTED, 2, 6),
    "dt": (FONT, 8, 12.2, MUTED, 0, 0),
    "th": (BOLD, 7, 10, ACCENT, 0, 0),
    "td": (FONT, 7.5, 10, TEXT, 0, 0),
    "long": (MONO, 6.5, 10, TEXT, 0, 0),
    "pre": (MONO, 8, 11.5, TEXT, 0, 0),
}
_INLINE: Final = {"br": "<br/>", "strong": "<b>{}</b>", "code": f'<font name="{MONO}">{{}}</font>'}
_SPACES: Final = re.compile(r"[ \t\r\n]+")
"""A no-break space is none of them."""


@cache
def style(kind: str, **changes: Any) -> Any:
    """Return the paragraph style of a tag or class."""
    from reportlab.lib.styles import ParagraphStyle

    keys = "fontName", "fontSize", "leading", "textColor", "spaceBefore", "spaceAfter"
    look = dict(zip(keys, _STYLES[kind], strict=True)) | changes
    return ParagraphStyle(kind, bulletFontName=FONT, bulletFontSize=8.5, allowWidows=0, **look)


def paragraph(element: Element, letters: Lettering, kind: str, bullet: str = "", **changes: Any) -> Any:
    """Return an element's text, with its bold words and its code."""
    from reportlab.platypus import Paragraph

    return Paragraph(_markup(element, letters).strip(), style(kind, **changes), bullet or None)


def text_of(element: Element) -> str:
    """Return all text of an element, on one line."""
    return collapsed("".join(element.itertext())).strip(" ")


def collapsed(text: str | None) -> str:
    """Return a text with the spaces that a browser shows."""
    return _SPACES.sub(" ", text or "")


def classes(element: Element) -> list[str]:
    """Return an element's classes."""
    return element.get("class", "").split()


def _markup(element: Element, letters: Lettering) -> str:
    inner = (_markup(child, letters) + letters.markup(collapsed(child.tail)) for child in element)
    return _INLINE.get(element.tag, "{}").format(letters.markup(collapsed(element.text)) + "".join(inner))
