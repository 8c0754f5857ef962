"""Reads what was typed into a field, and collects the mistakes of a whole form."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from decimal import Decimal
from typing import Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.sdk.drafts import FieldError

Place = tuple[str, ...]
"""The path of a field in `DraftChoices`."""
_NUMBER: Final = re.compile(r"[+-]?([0-9]{1,30}(\.[0-9]{0,30})?|\.[0-9]{1,30})")


class FormError(InvalidValueError):
    """A form has these `mistakes`, each at its field."""

    def __init__(self, mistakes: Sequence[FieldError]) -> None:
        super().__init__(str(mistakes[0]))
        self.mistakes = mistakes


class Mistakes:
    """Collects the first mistake of each field, so that a person can correct all at once."""

    def __init__(self) -> None:
        self._by_field: dict[Place, FieldError] = {}

    def add(self, mistake: FieldError) -> None:
        """Note a mistake."""
        self._by_field.setdefault(mistake.field, mistake)

    @contextmanager
    def noting(self) -> Iterator[None]:
        """Note a FieldError or a FormError in place of raising it."""
        try:
            yield
        except FieldError as mistake:
            self.add(mistake)
        except FormError as error:
            for own in error.mistakes:
                self.add(own)

    def raise_any(self) -> None:
        """Raise FormError if there is one."""
        if self._by_field:
            raise FormError([*self._by_field.values()])


def read_number(text: str, *place: str) -> int | float:
    """Return a typed number; FieldError: it is none."""
    if not _NUMBER.fullmatch(text.strip()):
        raise FieldError("Give a number, such as 18 or 2.5.", *place)
    number = Decimal(text)
    return int(number) if number == number.to_integral_value() else float(number)


def read_whole_number(text: str, least: int, most: int, *place: str) -> int:
    """Return a typed whole number; FieldError: it is none from `least` to `most`."""
    number = read_number(text, *place)
    if not isinstance(number, int) or not least <= number <= most:
        raise FieldError(f"Give a whole number from {least:,} to {most:,}.", *place)
    return number


def number_text(number: float) -> str:
    """Return a number as one would type it, without an exponent."""
    text = f"{Decimal(repr(number)):f}"
    return text.rstrip("0").rstrip(".") if "." in text else text
