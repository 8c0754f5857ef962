"""What validators and auditors need of a kind of analysis."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import Final, Generic, TypeVar

from ledgerfed.consensus.totals.steps import Consent, Steps
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan
from ledgerfed.protocol.totals import Quantity

PLENTY: Final = 1 << 40
"""A count that passes every least size, so that an analysis goes on to its widest ask."""
_Analysis = TypeVar("_Analysis")


@dataclass(frozen=True, slots=True, kw_only=True)
class Kind(Generic[_Analysis]):
    """A row of the table of analyses.

    Attributes:
        steps: returns a generator that yields each ask, is sent its totals, and returns the certified table.
            It gets the analysis's index in the plan, and the sites that consent to be named.
        widest_asks: yields the quantities of the asks that can be wider than the first. A plan is held to
            the scheme's limits by them, before it runs.
    """

    steps: Callable[[AnalysisPlan, _Analysis, int, Consent], Steps]
    widest_asks: Callable[[AnalysisPlan, _Analysis], Iterable[Sequence[Quantity]]]
