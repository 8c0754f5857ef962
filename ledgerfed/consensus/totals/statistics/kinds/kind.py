"""What validators and auditors need of a kind of analysis."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import product
from typing import Final

from ledgerfed.consensus.totals.steps import Consent, Steps
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan
from ledgerfed.protocol.totals import Quantity

PLENTY: Final = 1 << 40
"""A count that passes every least size, so that an analysis goes on to its widest ask."""
OFF_COMMONEST: Final = "off its commonest value"
"""Is in the name of each cell that `is_number`."""


@dataclass(frozen=True, slots=True)
class Cell:
    """Patients over whom an analysis sums values, such as a group; `name` follows "only one or two".

    One that `is_number` stands for those off the commonest value of a model's number. No site knows that
    value, so it has three counts: the patients off each site's own, and those in each half of the range.
    """

    name: str
    is_number: bool = False

    @property
    def counts(self) -> int:
        """How many counts a screening asks for it."""
        return 3 if self.is_number else 1


def group_cells(plan: AnalysisPlan, *columns: str | None) -> Iterator[Cell]:
    """Yield a cell for each combination of the levels of the columns that are given; none without any."""
    names = [[plan.group_name(by, group) for group in range(plan.groups(by))] for by in columns if by]
    if names:
        yield from (Cell(f"rows with {' and '.join(levels)}") for levels in product(*names))


@dataclass(frozen=True, slots=True, kw_only=True)
class Kind[Analysis]:
    """A row of the table of analyses.

    Attributes:
        steps: returns a generator that yields each ask, is sent its totals, and returns the certified table.
            It gets the analysis's index in the plan, and the sites that consent to be named.
        widest_asks: yields the quantities of the asks that can be wider than the first. A plan is held to
            the scheme's limits by them, before it runs.
        cells: yields the groups and levels that end the analysis if one has just one or two patients.
    """

    steps: Callable[[AnalysisPlan, Analysis, int, Consent], Steps]
    widest_asks: Callable[[AnalysisPlan, Analysis], Iterable[Sequence[Quantity]]]
    cells: Callable[[AnalysisPlan, Analysis], Iterable[Cell]]
