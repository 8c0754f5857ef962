"""Lays the report's PDF out on A4 pages, with running heads, page numbers, contents and bookmarks.

A number that is known only at the end is drawn as a form XObject, which is defined last. So one pass does.
"""

from __future__ import annotations

from io import BytesIO
from itertools import zip_longest
from typing import Any, Final
from xml.etree.ElementTree import Element

from ledgerfed.report.pdf.lettering import FONT, Lettering
from ledgerfed.report.pdf.text import ACCENT, HEIGHT, MUTED, RULE, WIDTH, collapsed, style, text_of

_LEFT, _BOTTOM = 57.6, 56
_TOP: Final = _BOTTOM + HEIGHT
_NUMBER: Final = 20
"""The width of a page number in the contents."""


def contents_of(links: Element, letters: Lettering) -> Any:
    """Return the table of contents, with the links to the parts in two columns."""
    from reportlab.platypus import Paragraph, Table
    from reportlab.platypus.flowables import CallerMacro

    def row(link: Element) -> list[Any]:
        target = link.attrib["href"]
        title = Paragraph(f'<a href="{target}">{letters.markup(text_of(link))}</a>', style("td"))
        return [title, CallerMacro(lambda cell: cell.canv.doForm(f"part-{target[1:]}"))]

    entries = [*map(row, links.iter("a"))]
    half, cells = (len(entries) + 1) // 2, ((0, 0), (-1, -1))
    rows = [
        [*left, "", *right] for left, right in zip_longest(entries[:half], entries[half:], fillvalue=("", ""))
    ]
    look: list[Any] = [("FONT", *cells, FONT), ("LEFTPADDING", *cells, 0), ("BOTTOMPADDING", *cells, 1)]
    look += [("LINEBELOW", (first, 0), (first + 1, -1), 0.3, RULE) for first in (0, 3)]
    title = (WIDTH - 3 * _NUMBER) / 2
    return Table(rows, [title, _NUMBER, _NUMBER, title, _NUMBER], 13, style=look, hAlign="LEFT")


def paged(story: list[Any], head: Element, letters: Lettering) -> bytes:
    """Return the PDF of the flowables; one with a `bookmark`, a pair of id and title, begins a part."""
    from reportlab.lib.pagesizes import A4
    from reportlab.platypus import BaseDocTemplate, Frame, PageTemplate
    from reportlab.platypus.flowables import CallerMacro

    file, parts = BytesIO(), dict[str, int]()
    frame = Frame(_LEFT, _BOTTOM, WIDTH, HEIGHT, 0, 0, 0, 0)
    pages = PageTemplate(frames=[frame], onPage=lambda canvas, _: _draw_margins(canvas, head, letters))
    about = {"title": head.findtext("title"), "author": "ledgerfed", "lang": "en"}
    document = BaseDocTemplate(file, pagesize=A4, pageTemplates=[pages], invariant=1, **about)

    def note_part(flowable: Any) -> None:
        if hasattr(flowable, "bookmark"):
            key, title = flowable.bookmark
            parts[key] = document.page
            document.canv.bookmarkPage(key)
            document.canv.addOutlineEntry(title, key)

    document.afterFlowable = note_part
    story[-1].spaceAfter = 0  # or the macro could begin an empty page
    document.build([*story, CallerMacro(lambda last: _define_numbers(last.canv, parts))])
    return file.getvalue()


def _draw_margins(canvas: Any, head: Element, letters: Lettering) -> None:
    """Draw what identifies a loose page: the page's meta elements `header`, `verdict` and `footer`."""
    from reportlab.lib.enums import TA_LEFT, TA_RIGHT
    from reportlab.platypus import Paragraph

    places = {"header": (_TOP + 18, TA_LEFT), "verdict": (_TOP + 18, TA_RIGHT), "footer": (32, TA_LEFT)}
    for meta in head.iter("meta"):
        if place := places.get(meta.get("name", "")):
            look = style("note", fontSize=6.5, leading=8.5, alignment=place[1])
            line = Paragraph(letters.markup(collapsed(meta.get("content"))), look)
            line.wrap(WIDTH, HEIGHT)
            line.drawOn(canvas, _LEFT, place[0])
    canvas.saveState()
    for height, colour, thickness in ((_TOP + 14, ACCENT, 1), (45, RULE, 0.3)):
        canvas.setStrokeColor(colour)
        canvas.setLineWidth(thickness)
        canvas.line(_LEFT, height, _LEFT + WIDTH, height)
    canvas.restoreState()
    canvas.doForm(f"page-{canvas.getPageNumber()}")


def _define_numbers(canvas: Any, parts: dict[str, int]) -> None:
    """Define the forms that pages have referred to: each "Page n of N", and each part's page number."""
    count = canvas.getPageNumber()
    forms = [(f"page-{n}", _LEFT + WIDTH, 34.0, 6.5, f"Page {n} of {count}") for n in range(1, count + 1)]
    forms += [(f"part-{key}", _NUMBER, 2.5, 7.5, str(number)) for key, number in parts.items()]
    for name, right, height, size, text in forms:
        canvas.beginForm(name)
        canvas.setFont(FONT, size)
        canvas.setFillColor(MUTED)
        canvas.drawRightString(right, height, text)
        canvas.endForm()
