"""A member's own options for its table, as flags, arguments and keys of `[own]` give them."""

from __future__ import annotations

from typing import Final

from ledgerfed.errors import ConfigurationError, InvalidValueError
from ledgerfed.tables.source import Source

OF_SERIES: Final = ("sheet", "freq", "agg", "timezone", "country")
"""The fields of a `Source` that only forecasts use."""
OPTIONS: Final = ("time", "series", "query", *OF_SERIES)


def checked_source(source: Source, *, of_risk: bool = False) -> Source:
    """Return a source whose options have a meaning, without reading its table.

    Raises:
        InvalidValueError: one has none.
        ConfigurationError: it is the source `of_risk` outcomes, and has an option of forecasts.
    """
    given = {name: value for name in OPTIONS if (value := getattr(source, name)) is not None}
    for name, value in given.items():
        if not isinstance(value, str):
            raise InvalidValueError(f"{name} is a text in quotes, got {value!r}")
    if of_risk and (idle := [name for name in OF_SERIES if name in given]):
        raise ConfigurationError(f"a federation that predicts risks has no use for {idle[0]}; leave it out")
    source.timing.checked()
    return source
