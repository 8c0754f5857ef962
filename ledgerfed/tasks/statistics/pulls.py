"""How far a site pulls the coefficients of a fit. It computes that, like `unit_check`, and tells nobody."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from math import ceil
from pathlib import Path
from typing import Final

import numpy as np

from ledgerfed.display.notes import decisive
from ledgerfed.node.runtime.storage.directory import own_signer, require_founded
from ledgerfed.protocol.statistics.analysis_plan import read_plan
from ledgerfed.results.statistics.fits import large_pulls
from ledgerfed.results.statistics.methods import is_overdispersed
from ledgerfed.results.statistics.result import AnalysisResult
from ledgerfed.tasks.statistics.rows import Rows
from ledgerfed.tasks.statistics.site_sums.answers import SiteAnswers
from ledgerfed.tasks.statistics.snapshot import SNAPSHOT
from ledgerfed.tasks.statistics.unit_check import unit_notes

_ONLY_HERE: Final = ". No other member sees this"


def with_pulls(shown: AnalysisResult, sites: Mapping[str, SiteAnswers], *, are_all: bool) -> AnalysisResult:
    """Return a result with the pulls of the sites whose rows are here, rounded up; any other as it is."""
    if "influence" not in shown.table or shown.plan is None:
        return shown
    index = [analysis.name for analysis in shown.plan.analyses].index(shown.name)
    pulls = {name: site.pull(index, shown.table) for name, site in sites.items()}
    bounds = {name: max(1, ceil(np.abs(pull).max(initial=0))) for name, pull in pulls.items()}

    unexplained = None
    if are_all:  # true pulls add up to 0
        unexplained = float(np.abs(np.sum(list(pulls.values()), axis=0)).max(initial=0))

    notes: list[str] = []
    if not is_overdispersed(shown.table):  # otherwise every member's pull is large
        notes = list(large_pulls(bounds))
    if not are_all:
        notes = [f"{note}{_ONLY_HERE}" for note in notes]
    return replace(shown, pulls=bounds, unexplained=unexplained, notes=(*shown.notes, *notes))


def with_own_checks(
    shown: AnalysisResult, sites: Mapping[str, SiteAnswers], *, are_all: bool
) -> AnalysisResult:
    """Return a result with the pulls, the notes on units and the doubts of the sites whose rows are here."""
    plan = shown.plan
    notes: list[str] = []
    doubts: list[str] = []
    if plan is not None and shown.rows:
        index = [analysis.name for analysis in plan.analyses].index(shown.name)
        reassurance = "" if are_all else _ONLY_HERE
        for name, site in sites.items():
            answers = site.of_analysis(index, shown.table.get("without", ()))
            if plan.rule_set.checks_units:
                whose = f"at {name}, the" if are_all else "your"
                comparisons = answers.compare_means(shown.table)
                notes += [decisive(note + reassurance) for note in unit_notes(comparisons, plan, whose)]
            doubts += answers.find_doubts(shown, name)
    shown = replace(shown, notes=(*notes, *shown.notes), own_doubts=tuple(doubts))
    return with_pulls(shown, sites, are_all=are_all)


def with_own_pulls(tables: Sequence[AnalysisResult], home: Path) -> tuple[AnalysisResult, ...]:
    """Return a study's results with the pulls and checks of the member in `home`, if it has rows."""
    has_checks = any("influence" in shown.table or (shown.rows and shown.sites) for shown in tables)
    if not has_checks or not (home / SNAPSHOT).exists():
        return tuple(tables)
    file, address = require_founded(home), own_signer(home).address
    # A result's own plan will not do: it lacks the levels of empty groups, by which the rows are coded too.
    plan = read_plan(file.config.basis)
    rows, _ = Rows.load(home / SNAPSHOT)
    answers = SiteAnswers(plan, rows, b"")
    sites = {name: answers for name, index in file.places.items() if file.addresses[index] == address}
    return tuple(with_own_checks(shown, sites, are_all=False) for shown in tables)
