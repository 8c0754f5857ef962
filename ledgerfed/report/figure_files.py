"""A figure of a page as an SVG file that stands alone.

The plot is cut out of the page's own markup, so it holds nothing that the page lacks. Its styles are
attributes with plain colours, which word processors and drawing programs read too.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final
from xml.etree.ElementTree import Element, SubElement, fromstring, tostring

from ledgerfed.display.text import visible
from ledgerfed.errors import NotFoundError
from ledgerfed.report.plot import GRID, INK, LINE_HEIGHT, widest, wrapped
from ledgerfed.results.value import Grid

_ON_WHITE: Final = {INK: "#000000", GRID: "#dddddd"}
_FONT: Final = {"font-family": "Arial, Helvetica, sans-serif", "font-size": "12"}
_MARGIN: Final = 6
_Line = list[tuple[int, str]]
"""The texts of one line, each with its distance from the margin."""


def figure_file(
    sections: str, name: str, notes: Sequence[str] = (), grid: Grid | None = None, *, heading: str = ""
) -> bytes:
    """Return the figure of this name in a page's sections, on white and below its title.

    A `heading` replaces that title, for a plot whose page says elsewhere what it is of.
    Below the plot stand any `grid`, such as the numbers at risk, and then its caption and the `notes`.

    Raises:
        NotFoundError: the sections have no such figure.
    """
    figures = {figure.get("data-name"): figure for figure in fromstring(f"<p>{sections}</p>").iter("figure")}
    if name not in figures:
        raise NotFoundError(f"no figure {name!r:.80} is released; the page links the figures that there are")
    (plot, *_), caption = figures[name]
    title, *shapes = plot
    title.text = visible(heading) or title.text
    width, height = map(int, plot.attrib["viewBox"].split()[2:])
    room = width - 2 * _MARGIN
    description = " ".join("".join(caption.itertext()).split())

    above: list[_Line] = [[(0, line)] for line in wrapped(title.text or "", room)]
    below: list[_Line] = [] if grid is None else [*_lay_out(grid, room)]
    for note in filter(None, (description, *notes)):
        below += [[], *([(0, line)] for line in wrapped(note, room))]
    top = LINE_HEIGHT * len(above) + _MARGIN
    whole_height = top + height + LINE_HEIGHT * len(below) + 2 * _MARGIN

    size = {"width": str(width), "height": str(whole_height)}
    file = Element("svg", {**size, **_FONT}, xmlns="http://www.w3.org/2000/svg")
    file.set("viewBox", f"0 0 {width} {whole_height}")
    file.append(title)
    SubElement(file, "desc").text = description
    SubElement(file, "rect", size, fill="#ffffff")
    for start, lines in ((2, above), (top + height, below)):
        for number, line in enumerate(lines, 1):
            for left, text in line:
                SubElement(
                    file, "text", x=str(_MARGIN + left), y=str(start + LINE_HEIGHT * number)
                ).text = text
    for shape in shapes:
        shape.attrib = {key: _ON_WHITE.get(value, value) for key, value in shape.items()}
    SubElement(file, "g", transform=f"translate(0 {top})").extend(shapes)
    return tostring(file, encoding="unicode").encode()


def _lay_out(grid: Grid, room: int) -> Iterator[_Line]:
    """Yield a grid's lines below its title; the columns that do not fit the room follow in further blocks."""
    rows = [grid.header, *grid.rows]
    labels = [wrapped(row[0], room / 3) for row in rows]
    label_room = widest([line for label in labels for line in label]) + 2 * _MARGIN
    cell_room = widest([cell for row in rows for cell in row[1:]]) + _MARGIN
    per_block = max(1, (room - label_room) // cell_room)
    yield from ([], [(0, grid.title)])
    for first in range(1, len(grid.header), per_block):
        for label, row in zip(labels, rows, strict=True):
            cells = enumerate(row[first : first + per_block])
            yield [(0, label[0]), *((label_room + cell_room * place, visible(cell)) for place, cell in cells)]
            yield from ([(0, line)] for line in label[1:])
