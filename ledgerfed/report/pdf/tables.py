"""Sets the tables of the report's page for its PDF; a long one repeats its header on each page.

A `look` is a list of ReportLab's table commands: a name, the first and the last cell as (column, row), and
values. `letters` chooses an installed font for each run of text. Lengths are points.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final
from xml.etree.ElementTree import Element

from ledgerfed.report.pdf.lettering import FONT, Lettering, usual_letters
from ledgerfed.report.pdf.text import ACCENT, RULE, SHADE, TONES, WIDTH, classes, paragraph, style, text_of

_PADDING, _LONGEST_WORD, _HALF_A_HASH = 4, 80, 130
"""Points on either side of a cell's text, and the widths from which a word and a hash may break."""
_NAMES, _WIDEST_MARK = 105, 34
"""The widths of the grid's first column and of its others."""
_TERMS, _LABELS = 76, 132
"""The widths of the terms in a list of facts, and beside a whole hash."""
_LOOK: Final = (
    ("VALIGN", (0, 0), (-1, -1), "TOP"),
    ("FONT", (0, 0), (-1, -1), FONT, 7, 10),
    *((f"{side}PADDING", (0, 0), (-1, -1), _PADDING) for side in ("LEFT", "RIGHT")),
    *((f"{side}PADDING", (0, 0), (-1, -1), 2.5) for side in ("TOP", "BOTTOM")),
)
_LINES: Final = ("LINEBELOW", (0, 0), (-1, -1), 0.3, RULE)
_MARKS: Final = {
    "admitted": TONES["good"],
    "missing": TONES["wait"],
    "rejected": ("#ffffff", TONES["bad"][0]),
}


def table_of(table: Element, letters: Lettering, *, of_figures: bool = False) -> Any:
    """Return a table whose first row is its header; one `of_figures` has numbers from its second column."""
    from reportlab.lib.enums import TA_LEFT, TA_RIGHT

    def cell_of(cell: Element, column: int) -> Any:
        is_number = "number" in classes(cell) or (of_figures and column > 0)
        return paragraph(cell, letters, _choose_style(cell), alignment=TA_RIGHT if is_number else TA_LEFT)

    rows = [[cell_of(cell, column) for column, cell in enumerate(row)] for row in table]
    look = [_LINES, ("BACKGROUND", (0, 0), (-1, 0), SHADE), ("LINEBELOW", (0, 0), (-1, 0), 0.7, ACCENT)]
    marked = (at for at, row in enumerate(table) if "bad" in classes(row))
    look += [("BACKGROUND", (0, at), (-1, at), TONES["bad"][1]) for at in marked]
    return _build_table(rows, column_widths(table), look, header=1)


def grid_of(table: Element, letters: Lettering) -> Any:
    """Return the grid of verdicts, which has a name and then a mark for each round in a row."""
    rows = [[paragraph(row[0], letters, _choose_style(row[0])), *map(text_of, row[1:])] for row in table]
    look: list[Any] = [("ALIGN", (1, 0), (-1, -1), "CENTER"), ("GRID", (1, 1), (-1, -1), 1, "#ffffff")]
    look.append(("VALIGN", (0, 0), (-1, -1), "MIDDLE"))
    for y, row in enumerate(table):
        for x, cell in enumerate(row):
            if mark := _MARKS.get(cell.get("class", "")):
                look += [("TEXTCOLOR", (x, y), (x, y), mark[0]), ("BACKGROUND", (x, y), (x, y), mark[1])]
    mark_columns = len(table[0]) - 1
    mark_width = min(_WIDEST_MARK, (WIDTH - _NAMES) / mark_columns)
    return _build_table(rows, [_NAMES, *[mark_width] * mark_columns], look, header=1)


def facts_of(facts: Element, letters: Lettering) -> Any:
    """Return a description list, with each term beside its value."""
    pairs = zip(facts[::2], facts[1::2], strict=True)
    rows = [[paragraph(term, letters, "dt"), paragraph(value, letters, "p")] for term, value in pairs]
    look = [_LINES, ("LINEABOVE", (0, 0), (-1, 0), 0.3, RULE), ("LEFTPADDING", (0, 0), (0, -1), 0)]
    terms = _LABELS if "hashes" in classes(facts) else _TERMS
    return _build_table(rows, [terms, WIDTH - terms], look)


def box_of(content: list[Any], ink: str, background: str) -> Any:
    """Return the content on a background, with a bar on its left."""
    cell = (0, 0), (-1, -1)
    look: list[Any] = [("BACKGROUND", *cell, background), ("LINEBEFORE", *cell, 3, ink, "butt")]
    look += [("LEFTPADDING", *cell, 11), ("TOPPADDING", *cell, 6), ("BOTTOMPADDING", *cell, 7)]
    return _build_table([[content]], [WIDTH], look)


def column_widths(table: Element) -> list[float]:
    """Give each column room for its longest word; the rest goes first to those that then need no wrapping."""
    usual_letters()
    needs = [[*map(_measure_cell, column)] for column in zip(*table, strict=True)]
    widths = [max(least for least, _ in column) for column in needs]
    if sum(widths) > WIDTH:  # so many columns that words must break
        return _share_width([0.0] * len(widths), widths)
    return _share_width(widths, [max(most for _, most in column) for column in needs])


def _share_width(least: Sequence[float], most: Sequence[float]) -> list[float]:
    """Return widths that fill the page, by max-min fair shares of what the least ones leave."""
    widths = [*least]
    for done, at in enumerate(sorted(range(len(least)), key=lambda at: most[at] - least[at])):
        widths[at] = min(most[at], least[at] + (WIDTH - sum(widths)) / (len(least) - done))
    return [width * WIDTH / sum(widths) for width in widths]


def _measure_cell(cell: Element) -> tuple[float, float]:
    """Return a cell's width with as many lines as it has words, and with one."""
    from reportlab.pdfbase.pdfmetrics import stringWidth

    kind, text = _choose_style(cell), text_of(cell)
    look, room = style(kind), 2 * _PADDING + 0.5
    whole, *words = (stringWidth(part, look.fontName, look.fontSize) for part in (text, *text.split(" ")))
    if cell.find("br") is not None:
        whole = max(stringWidth(line, look.fontName, look.fontSize) for line in cell.itertext())
    if "short" in classes(cell):
        return room + whole, room + whole
    least = min(max(words), _HALF_A_HASH if kind == "long" else _LONGEST_WORD)
    return room + least, room + (least if "halved" in classes(cell) else whole)


def _choose_style(cell: Element) -> str:
    if "long" in classes(cell):
        return "long"
    return "td" if cell.get("scope") == "row" else cell.tag


def _build_table(rows: list[list[Any]], widths: Sequence[float], look: list[Any], header: int = 0) -> Any:
    from reportlab.platypus import LongTable

    spaces = {"spaceBefore": 2, "spaceAfter": 8}
    return LongTable(
        rows, widths, style=[*_LOOK, *look], repeatRows=header, splitInRow=40, hAlign="LEFT", **spaces
    )
