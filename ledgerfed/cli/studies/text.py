"""The studies of a consortium as lines for people, in `study list` and in `status`."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Final

from ledgerfed.display.text import visible

if TYPE_CHECKING:
    from ledgerfed.node.runtime.studies.overview import StudySummary

NOT_TOLD: Final = (
    "your node does not run, so the others do not know yet; `ledgerfed up` starts it and tells them"
)
_HEADINGS: Final = ("study", "task", "privacy", "state", "this site", "")


def list_lines(studies: Sequence[StudySummary]) -> Iterator[str]:
    """Yield a table of the studies, and a line for each that waits for this site."""
    if not studies:
        yield 'no study yet; `ledgerfed study propose NAME TABLE --purpose "…"` proposes one'
        return
    rows = [_HEADINGS, *(tuple(map(visible, _cells(one))) for one in studies)]
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    for row in rows:
        yield "  ".join(cell.ljust(width) for cell, width in zip(row, widths, strict=True)).rstrip()
    for one in studies:
        if one.waits is not None:
            yield f"* {one.name} waits for this site: `{one.waits}`"


def _cells(study: StudySummary) -> tuple[str, ...]:
    name = study.name
    if study.is_root:
        name += " (root)"
    if study.waits is not None:
        name += " *"
    return name, study.task or "?", study.privacy or "?", study.state, study.part or "?", study.detail
