"""Texts with two wordings: one for whoever has a terminal, and a plain one for a site's people.

Rules:
- a `Wording` is the text for a terminal, so commands, JSON, reports and hashes get that and nothing else;
- its `plain` form says the same without a path, a command, a flag or a setting's key. Only the pages of a
  site with a `site.toml` show it;
- an f-string or a method of `str` drops the plain form, so texts are put together by `compose` and `join`;
- an error's message may quote a path, so a site's people get it only if it was raised with `plain=`.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Self

from ledgerfed.errors import LedgerFedError


class Wording(str):
    """A text for a terminal, with its `plain` form. If it `is_for_it`, a custodian can pass it on to IT."""

    plain: str
    is_for_it: bool

    def __new__(cls, text: str, plain: str = "", *, is_for_it: bool = False) -> Self:
        """Return the text; without `plain`, a site's people are told nothing in its place."""
        wording = super().__new__(cls, text)
        wording.plain, wording.is_for_it = plain_of(plain), is_for_it
        return wording


def plain_of(text: object) -> str:
    """Return the plain form of a `Wording`, and any other value as its text."""
    return text.plain if isinstance(text, Wording) else str(text)


def is_for_it(*texts: object) -> bool:
    """Return whether any of the texts has details that only a site's IT can use."""
    return any(isinstance(text, Wording) and text.is_for_it for text in texts)


def compose(template: str, *parts: object) -> Wording:
    """Return `template.format(*parts)` in both wordings; the template may have two itself."""
    plain_parts = [part.plain if isinstance(part, Wording) else part for part in parts]
    plain = plain_of(template).format(*plain_parts)
    return Wording(template.format(*parts), plain, is_for_it=is_for_it(template, *parts))


def join(separator: str, texts: Iterable[str]) -> Wording:
    """Return `separator.join(texts)` in both wordings; the plain one leaves out what has no plain form."""
    parts = [*texts]
    plain = separator.join(filter(None, map(plain_of, parts)))
    return Wording(separator.join(parts), plain, is_for_it=is_for_it(*parts))


def change_both(change: Callable[[str], str], text: str) -> Wording:
    """Return a text after a `change` of both wordings, such as a capital at its beginning."""
    return Wording(change(text), change(plain_of(text)), is_for_it=is_for_it(text))


def setting_key(key: str) -> Wording:
    """Return a setting's key in brackets, to follow a sentence that says what it does."""
    return Wording(f" ({key})")


def error_wording(error: LedgerFedError, otherwise: str) -> Wording:
    """Return an error's message; a site's people read its plain form, or `otherwise` if it has none."""
    return Wording(str(error), error.plain or otherwise, is_for_it=not error.plain)
