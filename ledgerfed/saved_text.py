"""Decodes the text that people saved: tables, settings, lists of ids and passphrases.

Rules:
- a file with a byte-order mark is in the encoding of that mark: UTF-8, UTF-16 or UTF-32;
- any other file is UTF-8, or else Windows-1252, which gets a note;
- a file that does not fit is refused. No letter is replaced, and no other encoding is guessed;
- so is one that plainly is not in Windows-1252 either. With wrong letters, a withdrawn id would match no
  row, and one series or patient would become two.
"""

from __future__ import annotations

import logging
import re
from dataclasses import dataclass
from typing import Final

from ledgerfed.display.notes import Note
from ledgerfed.errors import InvalidValueError

UTF_8: Final = "utf-8"
WINDOWS_1252: Final = "cp1252"
_WITH_MARK: Final = {
    "utf-8": "utf-8-sig",
    "utf-16le": "utf-16",
    "utf-16be": "utf-16",
    "utf-32le": "utf-32",
    "utf-32be": "utf-32",
}
"""Python's codecs that read and write a mark, by the library's name for that mark."""
_NOT_WESTERN: Final = re.compile(rb"[\xc2-\xdf][\x80-\xbf]|[\x80-\xff]{3}")
"""A letter of UTF-8, or three letters in a row that ASCII lacks, as in Cyrillic or Chinese code pages."""

# The library logs that it has replaced letters, even in an empty file. `decode_text` raises instead.
logging.getLogger("bs4.dammit").setLevel(logging.ERROR)


@dataclass(frozen=True, slots=True)
class SavedText:
    """A decoded file.

    Attributes:
        text: its content, without a mark and with its own line ends.
        encoding: the codec that reads the file, and writes another like it.
        notes: one for the user if the file was read as Windows-1252.
    """

    text: str
    encoding: str
    notes: tuple[str, ...] = ()


def decode_text(place: object, data: bytes) -> SavedText:
    """Return the text in the bytes of a file; `place` names the file in messages.

    Raises:
        InvalidValueError: the bytes fit none of the encodings. The message shows none of them.
    """
    from bs4.dammit import UnicodeDammit  # 0.1 s, which a command that reads no text is spared

    decoded = UnicodeDammit(data, user_encodings=[UTF_8, WINDOWS_1252])
    text, encoding = decoded.unicode_markup, decoded.original_encoding
    mark = decoded.detector.sniffed_encoding

    # The library never gives up. It goes on to `<?xml encoding=…?>`, to the guess of any detector that is
    # installed, and then replaces letters. None of these results is taken.
    allowed = (mark,) if mark else (UTF_8, WINDOWS_1252)
    has_lost_letters = decoded.contains_replacement_characters and text != ""
    if text is None or encoding not in allowed or has_lost_letters:
        expected = mark.upper() if mark else "UTF-8 or Windows-1252"
        raise InvalidValueError(
            f"{place} is no text in {expected}; save it as UTF-8, or read it again if it is being written"
        )

    if mark:
        return SavedText(text, _WITH_MARK[mark])
    if encoding == WINDOWS_1252:
        if _NOT_WESTERN.search(data):
            valid_beginning, _, _ = data.decode(UTF_8, "replace").partition("\N{REPLACEMENT CHARACTER}")
            line = valid_beginning.count("\n") + 1
            raise InvalidValueError(
                f"{place} has letters in line {line} that are not in UTF-8, and is not in Windows-1252 "
                "either; save it as UTF-8, or read it again if it is being written"
            )
        note = f"{place} was read as Windows-1252; if its letters look wrong, save it as UTF-8"
        return SavedText(text, WINDOWS_1252, (Note(note, "encoding"),))
    return SavedText(text, UTF_8)
