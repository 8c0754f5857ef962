"""A machine whose only installed fonts are generated ones, in which every letter is a black square."""

from fontTools.fontBuilder import FontBuilder
from fontTools.pens.t2CharStringPen import T2CharStringPen
from fontTools.pens.ttGlyphPen import TTGlyphPen

from ledgerfed.display import fonts


def square(pen):
    pen.moveTo((100, 0))
    for corner in ((100, 800), (900, 800), (900, 0)):
        pen.lineTo(corner)
    pen.closePath()
    return pen


def font_file(path, letters):
    """Write a font whose family is the file's stem: `.ttf` with TrueType outlines, `.otf` with CFF ones."""
    glyphs = [".notdef", *(f"u{ord(letter):X}" for letter in letters)]
    font = FontBuilder(1000, isTTF=path.suffix == ".ttf")
    font.setupGlyphOrder(glyphs)
    font.setupCharacterMap(dict(zip(map(ord, letters), glyphs[1:], strict=True)))
    if path.suffix == ".ttf":
        font.setupGlyf({name: square(TTGlyphPen(None)).glyph() for name in glyphs})
    else:
        shapes = {name: square(T2CharStringPen(1000, None)).getCharString() for name in glyphs}
        font.setupCFF(path.stem, {"FamilyName": path.stem}, shapes, {})
    font.setupHorizontalMetrics(dict.fromkeys(glyphs, (1000, 100)))
    font.setupHorizontalHeader(ascent=800, descent=-200)
    font.setupNameTable({"familyName": path.stem, "styleName": "Regular", "psName": path.stem})
    font.setupOS2()
    font.setupPost()
    font.save(path)
    return path


def install_only(monkeypatch, *paths):
    """Let these be the installed fonts; afterwards matplotlib has forgotten them."""
    from matplotlib import font_manager

    known = font_manager.fontManager
    own = [entry for entry in known.ttflist if "mpl-data" in entry.fname]
    monkeypatch.setattr(known, "ttflist", own)
    monkeypatch.setattr(font_manager, "findSystemFonts", lambda: [str(path) for path in paths])
    assert fonts.font_files() == sorted(map(str, paths))
