"""Sets the text of a PDF in any script.

reportlab embeds only TrueType outlines, and sets one letter after the other from left to right. So what its
fonts cannot set goes into a small font that is made for the document, from matplotlib's outlines:
- a letter that stands alone, as in Chinese, is a glyph at its own code point;
- letters that join, combine or run from right to left are one glyph together, at a private code point. The
  letters follow it without ink, so that the text can be searched.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from functools import cache
from hashlib import sha256
from io import BytesIO
from typing import Any, Final
from unicodedata import bidirectional, category
from xml.sax.saxutils import escape

from ledgerfed.display.fonts import Fonts, fonts_for

FONT, BOLD, MONO = "DejaVuSans", "DejaVuSans-Bold", "DejaVuSansMono"
_EM, _LONGEST = 500, 30
"""The units of a letter's height, and the most letters in one glyph: its coordinates have 16 bits."""
_HIDDEN: Final = _EM // 8
"""The width of a letter without ink; readers take two that are closer for one."""
_PRIVATE: Final = range(0xE000, 0xF900)
_NOTHING: Final = re.compile("(?!)")


@dataclass(frozen=True, slots=True)
class Lettering:
    """The stretches of text that match `foreign` are set in the font `made`, as `codes` has them."""

    fonts: Fonts
    foreign: re.Pattern[str]
    made: str
    codes: Mapping[str, str]

    def runs(self, text: str) -> Iterator[tuple[str, str]]:
        """Yield the parts of one of the document's texts, each after its font; empty for the usual one."""
        for at, part in enumerate(self.foreign.split(self.fonts.drawn(text))):
            yield (self.made, self.codes[part]) if at % 2 else ("", part)

    def markup(self, text: str) -> str:
        """Return one of the document's texts for a `Paragraph`."""
        return "".join(
            f'<font name="{font}">{escape(part)}</font>' if font else escape(part)
            for font, part in self.runs(text)
        )


def lettering_for(texts: Iterable[str]) -> Lettering:
    """Return how a document with these texts is set, and register its fonts with reportlab."""
    from reportlab.pdfbase.pdfmetrics import registerFont
    from reportlab.pdfbase.ttfonts import TTFont

    given = list(dict.fromkeys(texts))
    fonts = fonts_for(given)
    drawn = [fonts.drawn(text) for text in given]
    foreign = _foreign(set("".join(drawn)), usual_letters())
    stretches = sorted({stretch for text in drawn for stretch in foreign.findall(text)})
    if not stretches:
        return Lettering(fonts, foreign, FONT, {})
    codes, glyphs = _glyphs(stretches)
    name = "Names-" + sha256(repr((fonts.families, stretches)).encode()).hexdigest()[:12]
    registerFont(TTFont(name, _font_file(name, glyphs, fonts)))
    return Lettering(fonts, foreign, name, codes)


@cache
def usual_letters() -> set[int]:
    """Register the fonts of the report, and return the code points that all of them have."""
    from matplotlib import get_data_path
    from reportlab.pdfbase.pdfmetrics import registerFont, registerFontFamily
    from reportlab.pdfbase.ttfonts import TTFont

    fonts = [TTFont(name, f"{get_data_path()}/fonts/ttf/{name}.ttf") for name in (FONT, BOLD, MONO)]
    for font in fonts:
        registerFont(font)
    registerFontFamily(FONT, normal=FONT, bold=BOLD, italic=FONT, boldItalic=BOLD)
    return set.intersection(*(set(font.face.charToGlyph) for font in fonts))


def _runs_left(letter: str) -> bool:
    return bidirectional(letter) in ("R", "AL", "AN")


def _combines(letter: str) -> bool:
    return category(letter) in ("Mn", "Mc", "Me", "Cf", "Sk")


def _foreign(letters: set[str], usual: set[int]) -> re.Pattern[str]:
    """Return the pattern of a stretch: words from right to left with their numbers, or unusual letters."""
    left = "".join(filter(_runs_left, letters))
    marks = "".join(one for one in letters if _combines(one) and not one.isascii())
    others = "".join(one for one in letters if ord(one) not in usual and one not in left)
    kinds = []
    if left:
        kinds.append(f"[{left}](?:[{left}{marks}0-9 -]{{0,{_LONGEST - 2}}}[{left}{marks}0-9])?")
    if others:
        first = f"[{others}]"
        if lone_marks := "".join(mark for mark in marks if mark in others):
            first += f"|[^ $](?=[{lone_marks}])"  # these take the usual letter before them along
        kinds.append(f"(?:{first})[{others}{marks}]{{0,{_LONGEST - 1}}}")
    return re.compile(f"({'|'.join(kinds)})") if kinds else _NOTHING


def _glyphs(stretches: list[str]) -> tuple[dict[str, str], dict[str, str]]:
    """Return the characters that set each stretch, and for each character the text that it draws."""
    taken = set("".join(stretches))
    free = (chr(code) for code in _PRIVATE if chr(code) not in taken)
    joined = dict(
        zip((s for s in stretches if any(_runs_left(c) or _combines(c) for c in s)), free, strict=False)
    )
    glyphs = {letter: letter for stretch in stretches if stretch not in joined for letter in stretch}
    codes = {stretch: stretch for stretch in stretches}
    for stretch, code in joined.items():
        hidden = [letter for letter in stretch.replace(" ", "\xa0") if not glyphs.get(letter)]
        glyphs |= {code: stretch} | dict.fromkeys(hidden, "")
        codes[stretch] = code + "".join(reversed(hidden) if _runs_left(stretch[0]) else hidden)
    return codes, glyphs


def _font_file(name: str, glyphs: Mapping[str, str], fonts: Fonts) -> BytesIO:
    """Return a TrueType font in which each character draws its text."""
    from fontTools.fontBuilder import FontBuilder

    names = {code: f"u{ord(code):04X}" for code in glyphs}
    shapes = {".notdef": _outline("", fonts)} | {
        names[c]: _outline(text, fonts) for c, text in glyphs.items()
    }
    font, file = FontBuilder(_EM), BytesIO()
    font.setupHead(unitsPerEm=_EM, created=0, modified=0)
    font.setupGlyphOrder(list(shapes))
    font.setupCharacterMap({ord(code): glyph for code, glyph in names.items()})
    font.setupGlyf(shapes)
    font.setupHorizontalMetrics(
        {".notdef": (0, 0)} | {names[c]: _metrics(shapes[names[c]], text) for c, text in glyphs.items()}
    )
    font.setupHorizontalHeader(ascent=_EM * 4 // 5, descent=-_EM // 5)
    font.setupNameTable({"familyName": name, "styleName": "Regular", "psName": name})
    font.setupPost()
    font.save(file)
    return BytesIO(file.getvalue())


def _metrics(shape: Any, text: str) -> tuple[int, int]:
    """Return a glyph's width and where its ink begins; the hidden letters after it fill part of its room."""
    if not shape.numberOfContours:
        return _HIDDEN, 0
    room = shape.xMax + max(shape.xMin, _EM // 25)
    if len(text) > 1:
        room -= _HIDDEN * len(text)
    return max(0, room), shape.xMin


def _outline(text: str, fonts: Fonts) -> Any:
    """Return a TrueType glyph of the whole text, as matplotlib sets it."""
    from fontTools.pens.cu2quPen import Cu2QuPen
    from fontTools.pens.ttGlyphPen import TTGlyphPen
    from matplotlib.font_manager import FontProperties
    from matplotlib.path import Path
    from matplotlib.textpath import text_to_path

    glyph = TTGlyphPen(None)
    pen = Cu2QuPen(glyph, max_err=0.5)
    strokes = {
        Path.MOVETO: pen.moveTo,
        Path.LINETO: pen.lineTo,
        Path.CURVE3: pen.qCurveTo,
        Path.CURVE4: pen.curveTo,
    }
    corners, codes = text_to_path.get_text_path(FontProperties(family=list(fonts.families)), text or " ")
    for points, code in Path(corners, codes).iter_segments(simplify=False) if len(codes) else ():
        if code in strokes:
            strokes[code](*map(tuple, points.reshape(-1, 2) * _EM / text_to_path.FONT_SCALE))
        else:
            pen.closePath()
    return glyph.glyph()
