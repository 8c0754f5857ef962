"""The public holidays of a country or region, from the `holidays` package."""

from __future__ import annotations

from functools import lru_cache

import numpy as np

from ledgerfed.data.series.arrays import Times
from ledgerfed.errors import InvalidValueError


def require_country(country: str) -> None:
    """Raise InvalidValueError unless the package knows this country, or region such as `DE-BY`."""
    holidays_in(country, 2000, 2000)


@lru_cache(maxsize=64)
def holidays_in(country: str, first_year: int, last_year: int) -> Times:
    """Return the days in order; InvalidValueError: there is no such country."""
    import holidays

    nation, _, region = str(country).strip().upper().partition("-")
    try:
        found = holidays.country_holidays(nation, region or None, range(first_year, last_year + 1))
    except NotImplementedError as error:
        raise InvalidValueError(
            f"no public holidays are known for {country!r}; give an ISO 3166 code such as DE or DE-BY"
        ) from error
    return np.array(sorted(found), "datetime64[D]")
