"""The table of analyses: for each kind, its exact result, its release, and how both are shown.

It has a row for each of `protocol.statistics.analysis_plan.KINDS`, and no default.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from ledgerfed.protocol.statistics.analysis_plan import Analysis, Curves, Describe, Regression
from ledgerfed.protocol.statistics.validation import Validation
from ledgerfed.results.statistics.kinds import curves, describe, regression, validation
from ledgerfed.results.statistics.kinds.kind import Kind
from ledgerfed.results.statistics.result import AnalysisResult
from ledgerfed.results.statistics.sites import ComparedTerms

KINDS: Final[Mapping[type, Kind[Any]]] = {
    Describe: describe.KIND,
    Curves: curves.KIND,
    Regression: regression.KIND,
    Validation: validation.KIND,
}


def kind_of(analysis: Analysis) -> Kind[Any]:
    """Return the row of an analysis."""
    return KINDS[type(analysis)]


def compared_terms(analysis: Analysis | None) -> ComparedTerms | None:
    """Return on what an analysis compares sites; None if it never does."""
    if analysis is None:
        return None
    make_terms = kind_of(analysis).compared_terms
    return None if make_terms is None else make_terms(analysis)


def labels_of(result: AnalysisResult, *, short: bool = False) -> dict[str, str]:
    """Return what pages call a result's terms; `short` labels, for a plot, lack the reference level."""
    if result.analysis is None:
        return {}
    make_labels = kind_of(result.analysis).labels
    return {} if make_labels is None else make_labels(result, result.analysis, short)
