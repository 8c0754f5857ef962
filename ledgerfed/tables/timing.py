"""What a user says about the times of a table, where the table itself does not."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Timing:
    """The options of the same names, as they were given; None leaves each to the table.

    `freq` is the frequency of the series: a pandas alias such as `MS`, or words such as `1 month`. `agg`
    says how several rows of one period become one, such as `sum`. `timezone` names the member's local clock,
    such as `Europe/Berlin`, and `country` whose public holidays apply, such as `DE` or `DE-BY`.
    """

    freq: str | None = None
    agg: str | None = None
    timezone: str | None = None
    country: str | None = None
