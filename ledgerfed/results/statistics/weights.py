"""What a propensity model did to the rows of a regression or of curves, in notes.

A propensity model estimates each row's probability of the treatment, from which the row gets its weight. The
analysis's certified table counts the rows whose weight was `capped`, and has the table of that model under
`propensity`: its `status`, and the term that a failure is `about`.

The study's members and a release get the same notes. `show_count` tells them apart: for members it is
`exactly`, which changes no count. A release passes a function that rounds a count, and gives None for one
that is too small to show.
"""

from __future__ import annotations

from collections.abc import Iterator

from ledgerfed.display.notes import decisive
from ledgerfed.protocol.statistics.fit_methods import LARGEST_PROPENSITY_WEIGHT
from ledgerfed.results.statistics.parts import Counter, exactly
from ledgerfed.results.statistics.words import Table


def rows_in_words(show_count: Counter, count: int) -> str:
    """Return a number of rows as it may be shown: "12 rows", "about 10 rows" or "some rows"."""
    rows = show_count(count)
    if rows is None:
        return "some rows"
    if show_count is not exactly:
        return f"about {rows:,} rows"
    return "1 row" if rows == 1 else f"{rows:,} rows"


def note_capped_weights(table: Table, show_count: Counter) -> Iterator[str]:
    """Yield a note if rows have the largest weight in place of a larger one."""
    if table["capped"]:
        yield decisive(
            f"{rows_in_words(show_count, table['capped'])} would weigh more than "
            f"{LARGEST_PROPENSITY_WEIGHT:,}, and so got that weight: the groups hardly overlap there; "
            "narrow the subset"
        )


def note_propensity(table: Table, show_count: Counter) -> Iterator[str]:
    """Yield a note if there is a propensity model that has no finite maximum, or has not reached it."""
    if "propensity" not in table:
        return
    status = table["propensity"]["status"]
    if status == "separation":
        # The term can be a rare level, so a release does not name it.
        term = table["propensity"]["about"] if show_count is exactly else "a term"
        yield decisive(
            f"{term} predicts the treatment perfectly, so some rows have no "
            "counterpart in the other group; merge its levels, or narrow the subset"
        )
    elif status != "done":
        yield "the propensity model has not fully converged, so the weights are rough"
