"""The validation of predicted risks, as it is shown and released; `validation/` has the work."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace
from typing import Final

from ledgerfed.display.wording import compose
from ledgerfed.protocol.statistics.analysis_plan import (
    AnalysisPlan,
)
from ledgerfed.protocol.statistics.plan_words import validation_in_words
from ledgerfed.protocol.statistics.validation import Validation
from ledgerfed.results import value
from ledgerfed.results.statistics.kinds.kind import Kind
from ledgerfed.results.statistics.result import AnalysisResult
from ledgerfed.results.statistics.validation.charts import validation_charts
from ledgerfed.results.statistics.validation.exact import exact_figures
from ledgerfed.results.statistics.validation.groups import header_of, is_subgroup
from ledgerfed.results.statistics.validation.headline import headline, pools_sites
from ledgerfed.results.statistics.validation.release import release_validation, why_validation_is_withheld
from ledgerfed.results.statistics.validation.spread import MEASURE_NAMES
from ledgerfed.results.statistics.validation.text import part_grid, performance_grid, subgroup_grid
from ledgerfed.results.statistics.words import (
    Table,
)

_REFERENCES: Final = {"auroc": 0.5, "intercept": 0.0, "slope": 1.0}
"""Where a plot's line stands for each measure: at chance, or at perfect calibration."""


def _fill(
    empty: AnalysisResult, analysis: Validation, plan: AnalysisPlan, _names: Mapping[int, str]
) -> AnalysisResult:
    return replace(empty, **exact_figures(analysis, empty.table, plan)._asdict())


def _explain_too_few(analysis: Validation, table: Table, _plan: AnalysisPlan) -> str:
    counts = table["strata"][0]  # of all patients
    if counts["unfollowed"] and not counts["rows"]:
        return f"none of the {counts['unfollowed']:,} rows was followed to the horizon, so lower the horizon"
    remedy = f"check the column {analysis.outcome!r} and any filter"
    if counts["censored"] and counts["non_events"] < counts["events"]:
        remedy = f"{counts['censored']:,} rows are censored before the horizon, so lower the horizon"
    if counts["unfollowed"]:  # rows of sites that followed nobody up to the time that the risk refers to
        remedy = (
            f"{counts['unfollowed']:,} rows are of sites that followed nobody so long, so lower the horizon"
        )
    elif counts["left_out"]:
        remedy += f", and why {counts['left_out']:,} rows are incomplete"
    return (
        f"a validation needs 2 patients with an event and 2 without, and there are {counts['events']:,} and "
        f"{counts['non_events']:,}; {remedy}"
    )


class _ComparedMeasures:
    def name_term(self, line: Table, /) -> str:
        return str(line["measure"])

    def scale_name(self, term: str, /) -> str:
        return MEASURE_NAMES[term]

    def describe(self, term: str, _label: str, /) -> str:
        return MEASURE_NAMES[term]

    def is_ratio(self, _term: str, /) -> bool:
        return False

    def reference(self, term: str, /) -> float:
        return _REFERENCES[term]

    def find_blank(self, _table: Table, _plan: AnalysisPlan, /) -> Collection[int]:
        return ()

    def gives_cross_table(self, _table: Table, /) -> bool:
        return False


def _make_subgroup_table(result: AnalysisResult) -> Iterator[value.Table]:
    subgroups = [record for record in result.records() if is_subgroup(record)]
    if subgroups:
        grid = subgroup_grid(subgroups, is_pooled=pools_sites(result))
        yield value.Table.of_records(subgroups, name="subgroups", title=grid.title, grid=grid)


KIND: Final[Kind[Validation]] = Kind(
    title=lambda analysis: compose("Validation of {}", validation_in_words(analysis)),
    heading=lambda *_: "Validation",
    header=lambda _analysis, plan: header_of(plan),
    fill=_fill,
    propensity=lambda _: None,
    explain_too_few=_explain_too_few,
    explain_failure=None,
    clusters_patients=True,
    why_withheld=why_validation_is_withheld,
    release=release_validation,
    ends_flow_with_own_total=True,
    compared_terms=lambda _: _ComparedMeasures(),
    has_events=lambda _: True,
    grid=lambda result, analysis: performance_grid(
        analysis, result.records(), result.inputs, is_pooled=pools_sites(result)
    ),
    figures=validation_charts,
    part_grid=lambda _result, analysis, part: part_grid(analysis, part),
    headline=headline,
    excerpts=_make_subgroup_table,
)
