"""Texts with two wordings: one for whoever has a terminal, and a plain one for a site's people.

Rules:
- a `Wording` is the text for a terminal, so commands, JSON, reports and hashes get that and nothing else;
- its `plain` form says the same without a path, a command, a flag or a setting's key. Only the pages of a
  site with a `site.toml` show it;
- the plain form can mention columns, for which a page fills in the labels of its site's codebook;
- an `abridged` text also has a short form, for the five lines of a page. That page has the rest in a fold;
- an f-string or a method of `str` drops the plain form, so texts are put together by `compose` and `join`;
- an error's message may quote a path, so a site's people get it only if it was raised with `plain=`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from itertools import count
from string import Formatter
from typing import Self

from ledgerfed.display.labels import Labels, Mention, TitleOf
from ledgerfed.errors import LedgerFedError


@dataclass(frozen=True, slots=True)
class _Abridged:
    full: str
    short: str

    def fill(self, labels: Labels) -> str:
        return plain_of(self.full, labels)


Piece = str | Mention | _Abridged


class Wording(str):
    """A text for a terminal, with the `pieces` of its plain form.

    If it `is_for_it`, it has details that a custodian can pass on to IT.
    """

    pieces: tuple[Piece, ...]
    is_for_it: bool

    def __new__(cls, text: str, *plain: Piece, is_for_it: bool = False) -> Self:
        """Return the text; without a `plain` form, a site's people are told nothing in its place."""
        wording = super().__new__(cls, text)
        wording.pieces = tuple(piece for part in plain for piece in _pieces_of(part))
        wording.is_for_it = is_for_it
        return wording

    @property
    def plain(self) -> str:
        """Its plain form, which calls columns by their names."""
        return plain_of(self)


def plain_of(text: object, labels: Labels | None = None) -> str:
    """Return the plain form of a `Wording`, with any `labels` for its columns; any other value as text."""
    pieces = _pieces_of(text)
    return "".join(piece if isinstance(piece, str) else piece.fill(labels or {}) for piece in pieces)


def abridged(text: str, short: str) -> Wording:
    """Return a text with a `short` form, which may be empty. `compose` keeps that form."""
    return Wording(text, _Abridged(text, short), is_for_it=is_for_it(text))


def shortened(text: str) -> Wording:
    """Return a text whose plain form is the short one, in all its parts that are `abridged`."""
    pieces = (shortened(piece.short) if isinstance(piece, _Abridged) else piece for piece in _pieces_of(text))
    return Wording(text, *pieces)


def is_for_it(*texts: object) -> bool:
    """Return whether any of the texts has details that only a site's IT can use."""
    return any(isinstance(text, Wording) and text.is_for_it for text in texts)


def compose(template: str, *parts: object) -> Wording:
    """Return `template.format(*parts)` in both wordings; the template may have two itself."""
    pieces: list[Piece] = []
    places = count()
    for literal, name, form, conversion in Formatter().parse(plain_of(template)):
        pieces.append(literal)
        if name is None:
            continue
        part = parts[int(name) if name else next(places)]
        if isinstance(part, Wording):
            pieces.append(part)
        else:
            pieces.append(format(repr(part) if conversion == "r" else part, form or ""))
    return Wording(template.format(*parts), *pieces, is_for_it=is_for_it(template, *parts))


def join(separator: str, texts: Iterable[str]) -> Wording:
    """Return `separator.join(texts)` in both wordings; the plain one leaves out what has no plain form."""
    parts = [*texts]
    pieces = [piece for part in parts if plain_of(part) for piece in (separator, part)]
    return Wording(separator.join(parts), *pieces[1:], is_for_it=is_for_it(*parts))


def column_name(column: str) -> Wording:
    """Return a column's name, which pages replace by its label."""
    return Wording(column, TitleOf(column))


def change_both(change: Callable[[str], str], text: str) -> Wording:
    """Return a text after a `change` of both wordings, such as a capital at its beginning."""
    return Wording(change(text), change(plain_of(text)), is_for_it=is_for_it(text))


def setting_key(key: str) -> Wording:
    """Return a setting's key in brackets, to follow a sentence that says what it does."""
    return Wording(f" ({key})")


def setting_value(key: str, value: object, meaning: str) -> Wording:
    """Return "key = value", and for a site's people the value with what it is."""
    return Wording(f"{key} = {value}", f"{value} ({meaning})")


def error_wording(error: LedgerFedError, otherwise: str) -> Wording:
    """Return an error's message; a site's people read its plain form, or `otherwise` if it has none."""
    return Wording(str(error), error.plain or otherwise, is_for_it=not error.plain)


def _pieces_of(text: object) -> tuple[Piece, ...]:
    if isinstance(text, Wording):
        return text.pieces
    return (text,) if isinstance(text, Mention | _Abridged) else (str(text),)
