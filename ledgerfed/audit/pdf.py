"""Renders the report's page (`audit.page`) as a PDF; the same page and fonts give the same bytes."""

from __future__ import annotations

from collections.abc import Iterator
from io import BytesIO
from itertools import accumulate
from typing import Any, Final
from xml.etree import ElementTree
from xml.etree.ElementTree import Element

from ledgerfed.audit.lettering import BOLD, FONT, MONO, Lettering, lettering_for
from ledgerfed.audit.plot import GRID, INK
from ledgerfed.display.text import WHITESPACE, escaped, visible

_COLOURS: Final = {"good": "#1a7f37", "bad": "#cf222e", "": "#9a6700"}
_CODE_POINTS: Final = "Letters for which no font was installed are written as their Unicode code points: {}."
_WIDTH: Final = 480
"""Points between the margins of an A4 page."""
_PADDING, _LETTER, _LONGEST_WORD = 12, 5.5, 12
"""Points beside a cell's text, points for a letter of it, and after how many letters a word may break."""
_LOWER, _LABEL = 2 / 3, 20
"""How high a chart is beside that on a screen, and points from one of its labels to the next, at least."""
_PLOTS: Final = 0.56
"""Points for a pixel of a plot (`audit.plot`): two narrow ones fit side by side."""
_TEXTS: Final = ("h1", "h2", "summary", "p", "li", "th", "td", "figcaption", "text")


def pdf_of(page: str) -> bytes:
    """Return the PDF of the report's page, with page numbers; warns of letters that no font has."""
    from reportlab.lib.pagesizes import A4
    from reportlab.platypus import SimpleDocTemplate

    head, body = ElementTree.fromstring(visible(page, WHITESPACE))
    letters = lettering_for(_text(element) for element in body.iter() if element.tag in _TEXTS)
    if letters.fonts.missing:
        ElementTree.SubElement(body, "p").text = _CODE_POINTS.format(escaped(letters.fonts.missing[0]))
    file = BytesIO()
    margin = (A4[0] - _WIDTH) / 2
    document = SimpleDocTemplate(
        file,
        pagesize=A4,
        leftMargin=margin,
        rightMargin=margin,
        title=head.findtext("title"),
        author="ledgerfed",
        invariant=1,
    )

    def number(canvas: Any, _document: Any) -> None:
        canvas.setFont(FONT, 8)
        canvas.drawRightString(A4[0] - margin, 36, f"page {canvas.getPageNumber()}")

    document.build(list(_flowing(body, letters)), onFirstPage=number, onLaterPages=number)
    return file.getvalue()


def _styles() -> Any:
    from reportlab.lib.styles import getSampleStyleSheet

    styles = getSampleStyleSheet()
    for name in ("BodyText", "Bullet", "Italic"):
        styles[name].fontName = styles[name].bulletFontName = FONT
        styles[name].fontSize, styles[name].leading = 9, 13
    styles["Bullet"].leftIndent, styles["Bullet"].bulletIndent = 12, 0
    styles["Italic"].spaceAfter = 8
    for name in ("Title", "Heading2", "Heading3"):
        styles[name].fontName, styles[name].alignment, styles[name].keepWithNext = BOLD, 0, 1
    return styles


def _flowing(body: Element, letters: Lettering) -> Iterator[Any]:
    """Yield the elements of the document, in order."""
    from reportlab.platypus import KeepTogether, Paragraph, Spacer, Table

    styles = _styles()
    side_by_side = {figure for row in body.iterfind(".//div[@class='plots']") for figure in row}
    for element in body.iter():
        text = letters.markup(_text(element)) if element.tag in _TEXTS else ""
        match element.tag:
            case "h1":
                yield Paragraph(text, styles["Title"])
            case "h2" | "summary":
                yield Spacer(1, 8)
                yield Paragraph(text, styles["Heading2"])
            case "p" if "class" in element.attrib:
                colour = _COLOURS[element.attrib["class"].removeprefix("verdict").strip()]
                yield Paragraph(f'<font color="{colour}">{text}</font>', styles["Heading3"])
            case "p":
                yield Paragraph(text, styles["BodyText"])
            case "li":
                yield Paragraph(text, styles["Bullet"], bulletText="•")
            case "table":
                yield _table(element, styles, letters)
            case "div" if element.get("class") == "plots":
                look = [("VALIGN", (0, 0), (-1, -1), "TOP"), ("LEFTPADDING", (0, 0), (-1, -1), 0)]
                yield Table(
                    [[_figure(one, styles, letters) for one in element]],
                    _WIDTH / 2,
                    style=look,
                    hAlign="LEFT",
                )
            case "figure" if element not in side_by_side:
                yield KeepTogether(_figure(element, styles, letters))


def _figure(figure: Element, styles: Any, letters: Lettering) -> list[Any]:
    from reportlab.platypus import Paragraph

    chart, legend = figure
    drawing = _plot_of(chart, letters) if chart.get("class") == "plot" else drawing_of(chart)
    return [drawing, Paragraph(letters.markup(_text(legend)), styles["Italic"])]


def _text(element: Element) -> str:
    return " ".join("".join(element.itertext()).split())


def _table(table: Element, styles: Any, letters: Lettering) -> Any:
    from reportlab.lib import colors
    from reportlab.lib.styles import ParagraphStyle
    from reportlab.platypus import Paragraph, Table

    plain = ParagraphStyle("cell", styles["BodyText"], fontSize=7.5, leading=10, spaceBefore=0)
    long = ParagraphStyle("hash", plain, fontName=MONO, fontSize=6, leading=8, wordWrap="CJK")
    head = [Paragraph(f"<b>{letters.markup(_text(cell))}</b>", plain) for cell in table[0]]
    rows = [
        [Paragraph(letters.markup(_text(cell)), long if cell.get("class") else plain) for cell in row]
        for row in table[1:]
    ]
    grid = Table([head, *rows], colWidths=column_widths(table), repeatRows=1, splitInRow=1, hAlign="LEFT")
    grid.setStyle(
        [("LINEBELOW", (0, 0), (-1, -1), 0.3, colors.lightgrey), ("VALIGN", (0, 0), (-1, -1), "TOP")]
    )
    return grid


def column_widths(table: Element) -> list[float]:
    """Give each column room for its longest word, and share the rest by the longest text of each.

    A column of cells with a class, such as hashes, may break its words anywhere.
    """
    columns = list(zip(*table, strict=True))
    words = [
        0
        if column[-1].get("class")
        else max(len(word) for cell in column for word in ("", *_text(cell).split()))
        for column in columns
    ]
    least = [_PADDING + _LETTER * min(_LONGEST_WORD, letters) for letters in words]
    if sum(least) > _WIDTH:  # so many columns that words must break
        return [_WIDTH / len(columns)] * len(columns)
    longest = [min(60, max(1, *(len(_text(cell)) for cell in column))) for column in columns]
    rest = (_WIDTH - sum(least)) / sum(longest)
    return [room + rest * length for room, length in zip(least, longest, strict=True)]


def drawing_of(chart: Element) -> Any:
    """Return the bars and labels of a picture, lower than on a screen and no wider than the page."""
    from reportlab.graphics.shapes import Drawing, Rect, String
    from reportlab.lib.colors import HexColor

    width, height = (float(size) for size in chart.attrib["viewBox"].split()[2:])
    across, up = min(_LOWER, _WIDTH / width), _LOWER
    drawing = Drawing(width * across, height * up)
    for bar in chart.iter("rect"):
        left, top, wide, high = (float(bar.attrib[name]) for name in ("x", "y", "width", "height"))
        place = (left * across, (height - top - high) * up, wide * across, high * up)
        if high:  # an empty one would be a hairline
            drawing.add(Rect(*place, fillColor=HexColor(_COLOURS[bar.attrib["class"]]), strokeColor=None))
    free = 0.0
    for label in chart.iter("text"):
        left, top = float(label.attrib["x"]) * across, float(label.attrib["y"])
        if left >= free:
            drawing.add(String(left, (height - top) * up, label.text, fontName=FONT, fontSize=7))
            free = left + _LABEL
    return drawing


def _plot_of(plot: Element, letters: Lettering) -> Any:
    """Return the drawing of a plot of `audit.plot`."""
    from reportlab.graphics.shapes import Drawing

    width, height = (float(size) for size in plot.attrib["viewBox"].split()[2:])
    drawing = Drawing(width * _PLOTS, height * _PLOTS, *(_shape(part, height, letters) for part in plot[1:]))
    drawing.scale(_PLOTS, _PLOTS)
    return drawing


def _shape(part: Element, height: float, letters: Lettering) -> Any:
    """Return a line, area, dot or text of a plot; in a PDF, heights count from below."""
    from reportlab.graphics.shapes import Circle, Polygon, PolyLine

    given = part.attrib
    if part.tag == "text":
        label = _label(part, letters)
        label.translate(float(given["x"]), height - float(given["y"]))
        label.rotate(90 if "transform" in given else 0)
        return label
    points = [
        (float(x), height - float(y)) for x, y in (p.split(",") for p in part.get("points", "").split())
    ]
    if part.tag == "polygon":
        shade = {"fillColor": _colour(given["fill"]), "fillOpacity": float(given["fill-opacity"])}
        return Polygon([value for point in points for value in point], strokeColor=None, **shade)
    stroke = {"strokeColor": _colour(given["stroke"]), "strokeWidth": float(given.get("stroke-width", 1))}
    if part.tag == "circle":
        x, y, radius = (float(given[name]) for name in ("cx", "cy", "r"))
        return Circle(x, height - y, radius, fillColor=_colour(given["fill"]), **stroke)
    dashes = [float(length) for length in given.get("stroke-dasharray", "").split()]
    return PolyLine(points, strokeDashArray=dashes or None, **stroke)


def _label(text: Element, letters: Lettering) -> Any:
    """Return a text of a plot, which may need several fonts, with its anchor at the origin."""
    from reportlab.graphics.shapes import Group, String
    from reportlab.pdfbase.pdfmetrics import stringWidth

    runs = [(font or FONT, part) for font, part in letters.runs(_text(text)) if part]
    starts = list(accumulate((stringWidth(part, font, 11) for font, part in runs), initial=0.0))
    anchor = starts.pop() * {"start": 0, "middle": 0.5, "end": 1}[text.attrib["text-anchor"]]
    placed = zip(starts, runs, strict=True)
    label = Group(*(String(x - anchor, 0, part, fontName=font, fontSize=11) for x, (font, part) in placed))
    if text.attrib["text-anchor"] == "end" and anchor > (room := float(text.attrib["x"])):
        label.scale(room / anchor, 1)  # code points and wide letters take more room than was kept
    return Group(label)


def _colour(name: str) -> Any:
    from reportlab.lib import colors

    named = {"none": None, INK: colors.black, GRID: colors.lightgrey}
    return named[name] if name in named else colors.HexColor(name)
