"""Renders the report's page (`report.page`) as a PDF; the same page and fonts give the same bytes.

The PDF has the page's text and no other, so the two agree. The page's `header` becomes page one.
Each element becomes a *flowable*, ReportLab's block of layout, and their list is the *story*. Two attributes
are ours: a flowable that `leads` stays on one page with the next, and one with a `bookmark` begins a part.
`letters` chooses an installed font for each run of text. Lengths are points.
"""

from __future__ import annotations

from collections.abc import Iterator
from threading import Lock
from typing import Any, Final
from xml.etree import ElementTree
from xml.etree.ElementTree import Element

from ledgerfed.display.text import WHITESPACE, escaped, visible
from ledgerfed.report.pdf.lettering import MONO, Lettering, lettering_for
from ledgerfed.report.pdf.pages import contents_of, paged
from ledgerfed.report.pdf.plots import drawing_of
from ledgerfed.report.pdf.tables import box_of, facts_of, grid_of, table_of
from ledgerfed.report.pdf.text import (
    HEIGHT,
    RULE,
    SHADE,
    TONES,
    WIDTH,
    classes,
    collapsed,
    paragraph,
    style,
    text_of,
)

_CODE_POINTS: Final = "Letters for which no font was installed are written as their Unicode code points: {}."
_SHORT, _BEGINNING = 210, 90
"""A table or text up to the first height stays on one page; a longer one begins where the second is left."""
_FULLEST: Final = 1.4 * HEIGHT
"""A summary of up to this height is set smaller to fit page one; a longer one goes on to page two."""
_IN_A_BOX: Final = WIDTH - 16
"""The width of the text in a shaded box."""
_SETTING: Final = Lock()
"""One document at a time: all share ReportLab's fonts."""


def pdf_of(page: str) -> bytes:
    """Return the PDF of the report's page, with page numbers; warns of letters that no font has."""
    head, body = ElementTree.fromstring(visible(page, WHITESPACE))
    texts = [*body.itertext(), *(meta.get("content") for meta in head)]
    commands = (line for block in body.iter("pre") for line in _split_lines(block))
    with _SETTING:
        letters = lettering_for([*map(collapsed, texts), *commands])
        if letters.fonts.missing:
            ElementTree.SubElement(body, "p").text = _CODE_POINTS.format(escaped(letters.fonts.missing[0]))
        return paged(_add_page_breaks([*_convert_children(body, letters)]), head, letters)


def _convert_children(parent: Element, letters: Lettering) -> Iterator[Any]:
    """Yield the flowables of an element's children, in order."""
    for number, element in enumerate(parent, 1):
        kinds = classes(element)
        match element.tag:
            case "header":
                yield from _fit_page_one(element, letters)
            case "nav":
                yield from (_set_heading(element[0], letters), contents_of(element, letters))
            case "h1" | "h2" | "h3" | "h4" | "summary":
                yield _set_heading(element, letters)
            case "p":
                text = paragraph(element, letters, "note" if "note" in kinds else "p")
                text.leads = "leads" in kinds
                yield text
            case "li":
                bullet = f"{number}." if parent.tag == "ol" else "•"
                item = paragraph(element, letters, "li", bullet, leftIndent=15)
                item.leads = number == 1 and len(parent) > 1
                yield item
            case "dl":
                yield facts_of(element, letters)
            case "pre":
                yield from _set_preformatted(element, letters)
            case "table" if "grid" in kinds:
                yield grid_of(element, letters)
            case "table":
                element[:] = [*element.iter("tr")]  # without any thead and tbody
                yield table_of(element, letters, of_figures="figures" in classes(parent))
            case "div" if "verdict" in kinds:
                yield _set_verdict(element, letters)
            case "div" if "plots" in kinds:
                yield _set_figures([*element], letters, WIDTH / 2)
            case "figure":
                yield _set_figures([element], letters, WIDTH)
            case _:
                yield from _convert_children(element, letters)


def _fit_page_one(summary: Element, letters: Lettering) -> list[Any]:
    from reportlab.platypus import KeepInFrame, PageBreak

    parts = [*_convert_children(summary, letters)]
    if sum(part.wrap(WIDTH, HEIGHT)[1] + part.getSpaceAfter() for part in parts) > _FULLEST:
        return parts
    return [KeepInFrame(WIDTH, HEIGHT, parts, mode="shrink"), PageBreak()]


def _set_heading(element: Element, letters: Lettering) -> Any:
    if "minor" in classes(element):
        kind = "h3"
    elif element.tag == "summary":
        kind = "h4"
    else:
        kind = element.tag
    heading = paragraph(element, letters, kind)
    heading.leads = True
    if kind == "h2" and "id" in element.attrib:
        heading.bookmark = element.get("id"), text_of(element)
    return heading


def _add_page_breaks(story: list[Any]) -> list[Any]:
    """Add page breaks that keep a short table whole, and a heading or a legend with what it `leads` to."""
    from reportlab.platypus import CondPageBreak, LongTable, Paragraph, Table

    # Going backwards, `room` is what the next part needs on its page; a part that leads to it adds that.
    backwards, room = [], 0.0
    for part in reversed(story):
        backwards.append(part)
        if isinstance(part, Paragraph | Table):
            height = part.wrap(WIDTH, _SHORT)[1]
            may_split = height > _SHORT and isinstance(part, Paragraph | LongTable)
            following = room + part.getSpaceAfter() if getattr(part, "leads", False) else 0
            room = part.getSpaceBefore() + (_BEGINNING if may_split else height) + following
            backwards.append(CondPageBreak(min(room, HEIGHT - 1)))
    return backwards[::-1]


def _set_verdict(box: Element, letters: Lettering) -> Any:
    ink, background = TONES[classes(box)[-1]]
    opinion, headline, *rest = box
    lines = [paragraph(opinion, letters, "opinion", textColor=ink), paragraph(headline, letters, "headline")]
    return box_of([*lines, *(paragraph(line, letters, "p") for line in rest)], ink, background)


def _set_preformatted(block: Element, letters: Lettering) -> list[Any]:
    """Return a block line by line. A command's lines never wrap, since a shell would end it there."""
    from reportlab.pdfbase.pdfmetrics import stringWidth
    from reportlab.platypus import Paragraph, XPreformatted

    lines = _split_lines(block)
    if "command" not in classes(block):
        return [Paragraph(letters.markup(line) or "&nbsp;", style("pre", fontSize=7.5)) for line in lines]
    widest = max(
        sum(stringWidth(part, font or MONO, 1) for font, part in letters.runs(line)) for line in lines
    )
    look = style("pre", fontSize=min(style("pre").fontSize, _IN_A_BOX / widest))
    return [box_of([XPreformatted("\n".join(map(letters.markup, lines)), look)], RULE, SHADE)]


def _split_lines(block: Element) -> list[str]:
    return "".join(block.itertext()).expandtabs().splitlines()


def _set_figures(figures: list[Element], letters: Lettering, room: float) -> Any:
    """Return figures side by side, each above its caption."""
    from reportlab.platypus import Table

    cells = [
        [drawing_of(next(chart.iter("svg")), letters, room), paragraph(caption, letters, "note")]
        for chart, caption in figures
    ]
    look = [("VALIGN", (0, 0), (-1, -1), "TOP"), ("LEFTPADDING", (0, 0), (-1, -1), 0)]
    return Table([cells], room, style=look, hAlign="LEFT", spaceAfter=6)
