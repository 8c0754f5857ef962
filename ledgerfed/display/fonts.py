"""Finds installed fonts for the letters of users' names.

Rules:
- DejaVu Sans, which comes with matplotlib, draws what it can: Latin, Greek, Cyrillic, Arabic, Hebrew;
- for other letters the installed fonts are searched afresh, since matplotlib's own list lacks those that
  were installed after its first run. Only fonts with outlines count, so no colour emoji;
- a letter that no font has is drawn as its code point, and one `MissingFontWarning` names it.
"""

from __future__ import annotations

import warnings
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Final

from ledgerfed.display.text import escaped, visible

BASE: Final = "DejaVu Sans"
_NAMED: Final = 12
"""So many letters without a font are named."""


class MissingFontWarning(UserWarning):
    """No installed font has some letters of a name."""


@dataclass(frozen=True, slots=True)
class Fonts:
    """The `families` that draw some texts, in the order in which they are tried, and `missing` letters."""

    families: tuple[str, ...]
    missing: str

    def drawn(self, text: str) -> str:
        """Return one of these texts as it can be drawn."""
        return visible(text).translate({ord(letter): escaped(letter) for letter in self.missing})

    @property
    def note(self) -> str:
        """A line that names the missing letters and the remedy; empty if there are none."""
        if not self.missing:
            return ""
        more = f" and {len(self.missing) - _NAMED} more" if len(self.missing) > _NAMED else ""
        return (
            f"no installed font has the letters {self.missing[:_NAMED]}{more}, so their code points are "
            f"drawn; install {_advice(self.missing)}"
        )


@dataclass(frozen=True, slots=True)
class _Found:
    """A font file that has some of the wanted `letters`."""

    path: str
    family: str
    regular: bool
    letters: frozenset[str]


def fonts_for(texts: Iterable[str]) -> Fonts:
    """Return fonts for the texts, and make them known to matplotlib; warns of letters that none has."""
    from matplotlib import font_manager, get_data_path

    letters = dict.fromkeys(visible("".join(texts)))
    base = font_manager.get_font(f"{get_data_path()}/fonts/ttf/DejaVuSans.ttf")
    wanted = {letter for letter in letters if not base.get_char_index(ord(letter))}
    families, found = [BASE], list(_having(wanted)) if wanted else []
    while found := [font for font in found if font.letters & wanted]:
        best = max(found, key=lambda font: (len(font.letters & wanted), font.regular, "Sans" in font.family))
        if all(entry.fname != best.path for entry in font_manager.fontManager.ttflist):
            font_manager.fontManager.addfont(best.path)
        families.append(best.family)
        wanted -= best.letters
    fonts = Fonts(tuple(families), "".join(letter for letter in letters if letter in wanted))
    if fonts.missing:
        warnings.warn(fonts.note, MissingFontWarning, stacklevel=2)
    return fonts


def font_files() -> list[str]:
    """Return the system's and the user's font files, and those that a program gave to matplotlib."""
    from matplotlib import font_manager, get_data_path

    added = (entry.fname for entry in font_manager.fontManager.ttflist)
    own = get_data_path()  # its other fonts are for formulas
    return sorted({*font_manager.findSystemFonts(), *(path for path in added if not path.startswith(own))})


def _having(wanted: set[str]) -> Iterator[_Found]:
    from matplotlib.ft2font import FaceFlags, FT2Font

    for path in font_files():
        try:
            font = FT2Font(path)
        except OSError, RuntimeError:  # damaged, removed, or of bitmaps
            continue
        placeholder = "lastresort" in font.family_name.lower().replace(" ", "")  # a box for every letter
        letters = frozenset(letter for letter in wanted if font.get_char_index(ord(letter)))
        if letters and font.scalable and not placeholder and FaceFlags.COLOR not in font.face_flags:
            yield _Found(path, font.family_name, font.style_name in ("Regular", "Book"), letters)


def _advice(letters: str) -> str:
    """Return fonts that have such letters, with their packages on Debian and Ubuntu."""
    from unicodedata import category, east_asian_width

    def font(letter: str) -> str:
        if category(letter) in ("So", "Sk"):
            return "Symbola (fonts-symbola)"
        wide = east_asian_width(letter) in "WFH"
        return "Noto Sans CJK (fonts-noto-cjk)" if wide else "Noto Sans for that script (fonts-noto-core)"

    return ", ".join(dict.fromkeys(map(font, letters)))
