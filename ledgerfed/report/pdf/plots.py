"""Draws the report's SVG plots in its PDF, as ReportLab's shapes.

It reads only the SVG that `report.plot` writes: a title, and then polylines, polygons, circles and texts.
`letters` chooses an installed font for each run of text.
"""

from __future__ import annotations

from itertools import accumulate
from typing import Any, Final
from xml.etree.ElementTree import Element

from ledgerfed.report.pdf.lettering import FONT, Lettering, lettering_for
from ledgerfed.report.pdf.text import HEIGHT, WIDTH, text_of
from ledgerfed.report.plot import GRID, INK

_SCALE: Final = 2 / 3
"""Points for a pixel, where there is room."""
_HIGHEST: Final = HEIGHT - 120
"""This leaves room for a heading and a caption."""


def drawing_of(chart: Element, letters: Lettering | None = None, room: float = WIDTH) -> Any:
    """Return the drawing of a plot, no wider than `room` points and no higher than a page."""
    from reportlab.graphics.shapes import Drawing

    letters = letters or lettering_for(map(text_of, chart))
    width, height = (float(size) for size in chart.attrib["viewBox"].split()[2:])
    scale = min(_SCALE, room / width, _HIGHEST / height)
    drawing = Drawing(
        width * scale, height * scale, *(_convert_shape(part, height, letters) for part in chart[1:])
    )
    drawing.scale(scale, scale)
    return drawing


def _convert_shape(part: Element, height: float, letters: Lettering) -> Any:
    """Return a line, area, dot or text of a plot; in a PDF, heights count from below."""
    from reportlab.graphics.shapes import Circle, Polygon, PolyLine

    attributes = part.attrib
    if part.tag == "text":
        label = _convert_label(part, letters)
        label.translate(float(attributes["x"]), height - float(attributes["y"]))
        label.rotate(90 if "transform" in attributes else 0)
        return label
    pairs = (pair.split(",") for pair in part.get("points", "").split())
    points = [(float(x), height - float(y)) for x, y in pairs]
    if part.tag == "polygon":
        shade = {
            "fillColor": _convert_colour(attributes["fill"]),
            "fillOpacity": float(attributes["fill-opacity"]),
        }
        return Polygon([value for point in points for value in point], strokeColor=None, **shade)
    stroke = {
        "strokeColor": _convert_colour(attributes["stroke"]),
        "strokeWidth": float(attributes.get("stroke-width", 1)),
    }
    if part.tag == "circle":
        x, y, radius = (float(attributes[name]) for name in ("cx", "cy", "r"))
        return Circle(x, height - y, radius, fillColor=_convert_colour(attributes["fill"]), **stroke)
    dashes = [float(length) for length in attributes.get("stroke-dasharray", "").split()]
    return PolyLine(points, strokeDashArray=dashes or None, **stroke)


def _convert_label(text: Element, letters: Lettering) -> Any:
    """Return a text of a plot, which may need several fonts, with its anchor at the origin."""
    from reportlab.graphics.shapes import Group, String
    from reportlab.pdfbase.pdfmetrics import stringWidth

    runs = [(font or FONT, part) for font, part in letters.runs(text_of(text)) if part]
    starts = list(accumulate((stringWidth(part, font, 11) for font, part in runs), initial=0.0))
    anchor = starts.pop() * {"start": 0, "middle": 0.5, "end": 1}[text.attrib["text-anchor"]]
    placed = zip(starts, runs, strict=True)
    label = Group(*(String(x - anchor, 0, part, fontName=font, fontSize=11) for x, (font, part) in placed))
    if text.attrib["text-anchor"] == "end" and anchor > (room := float(text.attrib["x"])):
        label.scale(room / anchor, 1)  # code points and wide letters take more room than was kept
    return Group(label)


def _convert_colour(name: str) -> Any:
    from reportlab.lib import colors

    named = {"none": None, INK: colors.black, GRID: colors.lightgrey}
    return named[name] if name in named else colors.HexColor(name)
