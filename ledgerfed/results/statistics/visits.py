"""The visits of a model for repeated measures: their order, and the covariance between them.

The certified table counts the patients of each of the model's `cell_names` in `visits`. Its
`visit_covariance` is an upper triangle over the visits that have patients.

A release redacts a cell unless both its visits, and their pair, have `min_cell` patients. An exchangeable
covariance needs so many with several visits.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from math import inf, sqrt
from typing import Final

from ledgerfed.protocol.statistics.fit_methods import EXCHANGEABLE, Visits
from ledgerfed.results.statistics.freedom import matrix_of
from ledgerfed.results.statistics.parts import Counter, Part, exactly
from ledgerfed.results.statistics.words import Row, Table

COVARIANCE: Final = "covariance"
_HEADER: Final = ("visit", "other", "patients", "covariance", "correlation")
_NUMBER: Final = re.compile(r"(?:(?<!\w)-)?[0-9]+(?:\.[0-9]+)?")
_FIRST: Final = re.compile("base|screen", re.IGNORECASE)
"""Among numbered visits, one that begins so comes first, and any other without a number last."""
ANY_VISIT, ANY_OTHER = "any", "any other"


def covariance_part(visits: Visits, table: Table, show_count: Counter = exactly) -> Part:
    """Return each visit's variance, and then each covariance; one whose count is redacted is blank."""
    matrix, counts = matrix_of(table["visit_covariance"]), table["visits"]
    title = "Covariance of a patient's residuals between visits"

    def figures(first: int, second: int, *patients: int) -> Row:
        shown = [*map(show_count, patients)]
        if not all(shown):
            return shown[0], None, None
        covariance = float(matrix[first, second])
        return shown[0], covariance, covariance / sqrt(matrix[first, first] * matrix[second, second])

    if visits.covariance == EXCHANGEABLE:
        variance = ANY_VISIT, ANY_VISIT, *figures(0, 0, table["patients"])
        return Part(
            COVARIANCE, title, _HEADER, (variance, (ANY_VISIT, ANY_OTHER, *figures(0, 1, counts[-1])))
        )

    rows: list[Row] = []
    for (first, second), patients in zip(visits.cells, counts, strict=False):
        places = (sum(map(bool, counts[:visit])) for visit in (first, second))
        cell = figures(next(places), next(places), patients, counts[first], counts[second])
        rows.append((visits.levels[first], visits.levels[second], *cell))
    return Part(COVARIANCE, title, _HEADER, tuple(rows))


def number_levels(levels: Sequence[str]) -> dict[str, float]:
    """Return the number in each level that has one, as "week 12" does; none unless all are written alike."""
    numbered = {level: _NUMBER.findall(level) for level in levels if _NUMBER.search(level)}
    are_alike = len({_NUMBER.sub("0", level) for level in numbered}) == 1
    if not are_alike or any(len(found) > 1 for found in numbered.values()):
        return {}
    return {level: float(found[0]) for level, found in numbered.items()}


def in_time_order(levels: Sequence[str]) -> list[str]:
    """Return visits in the codebook's order, or by their numbers if that is only the alphabet's."""
    numbers = number_levels(levels)
    if not numbers or [*levels] != sorted(levels):
        return [*levels]
    return sorted(levels, key=lambda level: numbers.get(level, -inf if _FIRST.match(level) else inf))


def has_small_cell(visits: Visits, table: Table, min_cell: int) -> bool:
    """Return whether a release redacts a cell of the covariance."""
    counts = table["visits"]
    deciding = counts[-1:] if visits.covariance == EXCHANGEABLE else counts
    return min_cell > 1 and min(deciding) < min_cell
