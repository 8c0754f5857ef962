"""How far a site pulls the coefficients of a fit. It computes that, like `unit_check`, and tells nobody."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from math import ceil, sqrt
from pathlib import Path

import numpy as np

from ledgerfed.membership.scored_cases import input_doubts
from ledgerfed.node.runtime.storage.directory import own_signer, require_founded
from ledgerfed.protocol.statistics.validation import Validation
from ledgerfed.results.statistics.analysis import AnalysisResult
from ledgerfed.results.statistics.fits import large_pulls
from ledgerfed.results.statistics.methods import is_overdispersed
from ledgerfed.results.statistics.validation.doubts import on_reversed_site
from ledgerfed.results.statistics.words import Z_95
from ledgerfed.tasks.statistics.own_rows import SNAPSHOT
from ledgerfed.tasks.statistics.rows import Rows
from ledgerfed.tasks.statistics.site_sums.answers import SiteAnswers
from ledgerfed.tasks.statistics.unit_check import unit_notes


def with_pulls(shown: AnalysisResult, sites: Mapping[str, SiteAnswers], *, are_all: bool) -> AnalysisResult:
    """Return a result with the pulls of the sites whose rows are here, rounded up; any other as it is."""
    if "influence" not in shown.table or shown.plan is None:
        return shown
    index = [one.name for one in shown.plan.analyses].index(shown.name)
    found = {name: site.pull(index, shown.table) for name, site in sites.items()}
    pulls = {name: max(1, ceil(np.abs(pull).max(initial=0))) for name, pull in found.items()}
    total = float(np.abs(np.sum([*found.values()], axis=0)).max(initial=0)) if are_all else None
    named = () if is_overdispersed(shown.table) else large_pulls(pulls)  # then every member's is large
    large = (f"{note}. No other member sees this" if not are_all else note for note in named)
    return replace(shown, pulls=pulls, unexplained=total, notes=(*shown.notes, *large))


def with_own_checks(
    shown: AnalysisResult, sites: Mapping[str, SiteAnswers], *, are_all: bool
) -> AnalysisResult:
    """Return a result with the pulls of the sites whose rows are here, and the notes on their units."""
    index = [analysis.name for analysis in shown.plan.analyses].index(shown.name) if shown.plan else 0
    reassurance = "" if are_all else ". No other member sees this"
    units = [
        note + reassurance
        for name, site in sites.items()
        for note in unit_notes(shown, index, site, f"at {name}, the" if are_all else "your")
    ]
    shown = replace(shown, notes=(*units, *shown.notes), own_doubts=tuple(_own_doubts(shown, sites)))
    return with_pulls(shown, sites, are_all=are_all)


def _own_doubts(shown: AnalysisResult, sites: Mapping[str, SiteAnswers]) -> Iterator[str]:
    """Yield what these sites' rows say against the inputs of a validation."""
    if not isinstance(shown.analysis, Validation) or not shown.rows:
        return
    for name, site in sites.items():
        if shown.inputs:
            yield from (f"{doubt.removesuffix('.')} at {name}." for doubt in input_doubts(site.notes))
        if (auroc := site.validation_answers(shown.analysis).own_estimates[0]) is not None:
            logit, variance = auroc
            if logit + Z_95 * sqrt(variance) < 0:
                yield on_reversed_site(name, shown.analysis)


def with_own_pulls(tables: Sequence[AnalysisResult], home: Path) -> tuple[AnalysisResult, ...]:
    """Return a study's results with the pulls and checks of the member in `home`, if it has rows."""
    plan = next((one.plan for one in tables if "influence" in one.table or (one.rows and one.sites)), None)
    if plan is None or not (home / SNAPSHOT).exists():
        return tuple(tables)
    file, address = require_founded(home), own_signer(home).address
    own = SiteAnswers(plan, Rows.load(home / SNAPSHOT)[0], b"")
    sites = {name: own for name, index in file.places.items() if file.addresses[index] == address}
    return tuple(with_own_checks(shown, sites, are_all=False) for shown in tables)
