"""A figure of a page as an SVG file that stands alone.

The file is cut out of the page's own markup, so it holds nothing that the page lacks. Its styles are
attributes with plain colours, which word processors and drawing programs read too.
"""

from __future__ import annotations

from typing import Final
from xml.etree.ElementTree import Element, SubElement, fromstring, tostring

from ledgerfed.errors import NotFoundError
from ledgerfed.report.plot import GRID, INK, LINE_HEIGHT, wrapped

_ON_WHITE: Final = {INK: "#000000", GRID: "#dddddd"}
_FONT: Final = {"font-family": "Arial, Helvetica, sans-serif", "font-size": "12"}
_MARGIN: Final = 6


def figure_file(sections: str, name: str) -> bytes:
    """Return the figure of this name in a page's sections, on white and below its title.

    Raises:
        NotFoundError: the sections have no such figure.
    """
    figures = {figure.get("data-name"): figure for figure in fromstring(f"<p>{sections}</p>").iter("figure")}
    if name not in figures:
        raise NotFoundError(f"no figure {name!r:.80} is released; the page links the figures that there are")
    (plot,), caption = figures[name]
    title, *shapes = plot
    width, height = map(int, plot.attrib["viewBox"].split()[2:])
    heading = wrapped(title.text or "", width - 2 * _MARGIN)
    top = LINE_HEIGHT * len(heading) + _MARGIN

    size = {"width": str(width), "height": str(top + height)}
    file = Element("svg", {**size, **_FONT}, xmlns="http://www.w3.org/2000/svg")
    file.set("viewBox", f"0 0 {width} {top + height}")
    file.append(title)
    SubElement(file, "desc").text = " ".join("".join(caption.itertext()).split())
    SubElement(file, "rect", size, fill="#ffffff")
    for number, line in enumerate(heading, 1):
        SubElement(file, "text", x=str(_MARGIN), y=str(LINE_HEIGHT * number + 2)).text = line
    for shape in shapes:
        shape.attrib = {key: _ON_WHITE.get(value, value) for key, value in shape.items()}
    SubElement(file, "g", transform=f"translate(0 {top})").extend(shapes)
    return tostring(file, encoding="unicode").encode()
