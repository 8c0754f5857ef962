"""What a result says of its plan's screening (`consensus.totals.statistics.screening`)."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from ledgerfed.consensus.totals.statistics.kinds.kind import OFF_COMMONEST
from ledgerfed.consensus.totals.statistics.screening import DIFFERENCES, ROWS
from ledgerfed.display.notes import decisive
from ledgerfed.display.wording import Wording, compose
from ledgerfed.results.statistics.parts import Counter
from ledgerfed.results.statistics.words import Table

KEEP_PATIENTS: Final = Wording("keep_patients = true", "the choice to keep all patients")
EXCHANGEABLE_VISITS: Final = Wording('covariance = "exchangeable"', "an exchangeable covariance")
_OF_ALL_ROWS: Final = (
    ROWS,
    "events",
    "rows without an event",
    "rows outside the training",
    "rows in the training",
)
"""The cells that neither merging nor a smaller model can enlarge."""


def explain_screened(table: Table) -> str:
    """Return why the screening has ended an analysis, with the remedy."""
    about = table["about"]
    if about == DIFFERENCES:
        return compose(
            "ever more patients would leave the study, because its analyses differ by one or two; give them "
            "the same rows, or propose it with {}",
            KEEP_PATIENTS,
        )
    if OFF_COMMONEST in about:  # the counts cannot tell a lone value from a range that is far too wide
        return (
            f"the {about} may be of only one or two patients, whose values a sum would show; narrow the "
            "column's range if all its values lie in one half of it, or else drop the term"
        )
    if about in _OF_ALL_ROWS:
        remedy = "check its columns and conditions, or add patients"
    elif about.startswith("patients with "):
        template = "there are only one or two {}, whose values a sum would show; {}"
        return compose(template, about, remedy_for_visits(about))
    else:
        remedy = "merge the level with another, or drop the term or column, and do not filter them out"
    return f"the {about} are of only one or two patients, whose values a sum would show; {remedy}"


def remedy_for_visits(about: str) -> str:
    """Return what to do if a pair of visits has too few patients, or too few have come again."""
    if about.startswith("patients with both "):
        return compose("use {}, or leave out one of these visits", EXCHANGEABLE_VISITS)
    return "check the columns of the ids and of the visits, or fit a linear regression"


def note_leavers(table: Table, show_count: Counter, *, about: str = "") -> Iterator[str]:
    """Yield the note on the patients who have left the study, if any have; `about` precedes their number."""
    if "left_study" not in table:
        return
    count = show_count(table["left_study"])
    patients = "a few patients" if count is None else f"{about}{count:,} patient{'' if count == 1 else 's'}"
    yield decisive(
        compose(
            "{} left the whole study, because two of its analyses would differ by only one or two; an "
            "analysis by intention to treat needs a plan with {}",
            patients,
            KEEP_PATIENTS,
        )
    )
