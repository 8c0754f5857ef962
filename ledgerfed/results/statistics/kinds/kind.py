"""What members, auditors and outside readers need of a kind of analysis."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass

from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan, Regression
from ledgerfed.results import value
from ledgerfed.results.statistics.disclosure.counts import Rule
from ledgerfed.results.statistics.parts import Part
from ledgerfed.results.statistics.result import AnalysisResult
from ledgerfed.results.statistics.sites import ComparedTerms
from ledgerfed.results.statistics.words import Table


@dataclass(frozen=True, slots=True, kw_only=True)
class Kind[Analysis]:
    """A row of the table of analyses. A kind that has no such thing as a field describes gives None.

    Attributes:
        title: returns the analysis in words.
        header: returns the names of its rows' columns.
        fill: takes a result that has only its certified table, and adds rows, notes and further tables. It
            gets the members' names by registry index.
        propensity: returns the model that gives the rows their weights, if there is one.
        explain_too_few: returns the message for the status "too-few", with the remedy.
        explain_failure: returns the message for a status that only this kind has.
        clusters_patients: whether it treats a patient's rows as a cluster. If not, a release withholds a
            result in which patients repeat.
        why_withheld: returns why no figure of an exact result is released, or None. It also gets results
            that have failed or still run.
        release: takes a result without any figure and the exact one, and adds to the first what outside
            readers may see, with the rounded `rows` in its table. Without rows, the result is withheld.
        ends_flow_with_own_total: whether the released flow of patients ends with these `rows`, and not with
            the exact number rounded.
        compared_terms: returns on what its sites are compared, where they consent to be named.
        has_events: returns whether the `events` of its table are worth a mention below it.
        grid: returns the rows as people read them.
        part_grid: returns the same for a further table, or None to have it plain.
        figures: yields its plots.
        describe_tests: yields the sentences on its tests, which stand below its table.
        heading: returns what people read above an analysis that its plan has not named.
        headline: returns its findings in sentences.
        summary: returns a short table that stands below its first figure.
        excerpts: yields tables that repeat some of its rows.
        labels: returns what pages call its terms; the last argument asks for short labels.
    """

    title: Callable[[Analysis], str]
    header: Callable[[Analysis, AnalysisPlan], tuple[str, ...]]
    fill: Callable[[AnalysisResult, Analysis, AnalysisPlan, Mapping[int, str]], AnalysisResult]

    propensity: Callable[[Analysis], Regression | None]
    explain_too_few: Callable[[Analysis, Table, AnalysisPlan], str]
    explain_failure: Callable[[Analysis, Table, AnalysisPlan], str] | None

    # What is released has no default, so that a new kind must decide each of these.
    clusters_patients: bool
    why_withheld: Callable[[AnalysisResult, Analysis, AnalysisPlan, Rule], str | None] | None
    release: Callable[[AnalysisResult, AnalysisResult, Analysis, AnalysisPlan, Rule], AnalysisResult]
    ends_flow_with_own_total: bool
    compared_terms: Callable[[Analysis], ComparedTerms] | None

    has_events: Callable[[Analysis], bool]
    grid: Callable[[AnalysisResult, Analysis], value.Grid]
    figures: Callable[[AnalysisResult, Analysis], Iterable[value.Figure]]
    part_grid: Callable[[AnalysisResult, Analysis, Part], value.Grid | None] | None = None
    describe_tests: Callable[[AnalysisResult, Analysis], Iterable[str]] | None = None
    heading: Callable[[AnalysisResult, Analysis], str] | None = None
    headline: Callable[[AnalysisResult], Sequence[str]] | None = None
    summary: Callable[[AnalysisResult], value.Grid] | None = None
    excerpts: Callable[[AnalysisResult], Iterable[value.Table]] | None = None
    labels: Callable[[AnalysisResult, Analysis, bool], dict[str, str]] | None = None
