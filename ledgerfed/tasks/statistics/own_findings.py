"""Adds to a member's results what its own rows say of them, also where these results are redacted."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from ledgerfed.node.runtime.results import study_in
from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.results.statistics.result import AnalysisResult
from ledgerfed.tasks.statistics.pulls import with_own_pulls
from ledgerfed.tasks.statistics.snapshot import SNAPSHOT


def with_own_findings(shown: Sequence[AnalysisResult], home: Path) -> tuple[AnalysisResult, ...]:
    """Return all results of a plan with the pull, warnings on units and doubts of the member in `home`."""
    if not any(result.is_released for result in shown) or not (home / SNAPSHOT).exists():
        return with_own_pulls(shown, home)

    # They need the exact totals, and show none: a pull is rounded up, and a mean is of ten rows or more.
    exact = study_in(home, require_founded(home).config).tables(str).values()
    findings = with_own_pulls([replace(result, notes=(), pulls={}) for result in exact], home)
    return tuple(
        replace(result, notes=(*own.notes, *result.notes), pulls=own.pulls, own_doubts=own.own_doubts)
        for result, own in zip(shown, findings, strict=True)
    )
