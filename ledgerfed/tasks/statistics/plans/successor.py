"""A finished plan as a person would write it, so that a successor can start from it."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from ledgerfed.protocol.statistics.analysis_plan import ROUND_TO, AnalysisPlan, Curves
from ledgerfed.protocol.statistics.fit_methods import NO_EFFECTS, NONROBUST
from ledgerfed.tasks.statistics.plans.entries import written_analysis, written_column
from ledgerfed.tasks.statistics.plans.plan_file import CONTROLS, WrittenPlan
from ledgerfed.tasks.statistics.plans.planned_fits import default_edges
from ledgerfed.tasks.statistics.plans.variables import as_number


def as_written(plan: AnalysisPlan) -> WrittenPlan:
    """Return what `finished` turns into this plan, or into the same without flags."""
    analyses = {analysis.name: written_analysis(analysis) for analysis in plan.analyses}
    if not plan.rule_set.has_fine_time_bins:
        for curves in plan.curves:
            analyses[curves.name] |= _find_asked_times(curves)
    if not plan.rule_set.compares_within_sites:  # nobody chose these, so a successor gets today's defaults
        for entry in analyses.values():
            if entry.get("site_effects") == NO_EFFECTS:
                del entry["site_effects"]
            is_chosen = plan.cluster_col is not None or "propensity" in entry or "competing" in entry
            if entry.get("cov_type") == NONROBUST and not is_chosen:
                del entry["cov_type"]
    return WrittenPlan(
        min_cell=plan.min_cell,
        round_to=plan.round_to or ROUND_TO,
        rows_per_column=plan.rows_per_column,
        min_sites=plan.min_sites,
        keep_patients=plan.keep_patients,
        id_col=plan.id_col,
        cluster_col=plan.cluster_col,
        visit_col=plan.visit_col,
        visit=plan.visit,
        risk_model=plan.risk_model,
        columns={variable.name: written_column(variable) for variable in plan.variables},
        analysis=list(analyses.values()),
    )


def with_changes(earlier: WrittenPlan, document: dict[str, Any]) -> WrittenPlan:
    """Return a plan with the columns, analyses and controls of a TOML document, and remove their keys.

    A column or an analysis replaces the one of its name. InvalidValueError: a part is misplaced.
    """
    controls = {key: document[key] for key in CONTROLS if key in document}
    changes = WrittenPlan.taken_from(document)
    analyses = {analysis["name"]: analysis for analysis in earlier.analysis}
    added = []
    for analysis in changes.analysis:
        # An analysis without a name is called by its kind. `make_plan` refuses a malformed one.
        name = analysis.get("name", analysis.get("kind")) if isinstance(analysis, dict) else None
        if isinstance(name, str) and name in analyses:
            analyses[name] = analysis
        else:
            added.append(analysis)
    controls["risk_model"] = changes.risk_model or earlier.risk_model
    columns = {**earlier.columns, **changes.columns}
    return replace(earlier, columns=columns, analysis=[*analyses.values(), *added], **controls)


def _find_asked_times(curves: Curves) -> dict[str, Any]:
    """Return the key `times` of curves with flags, which had the asked times as their only edges."""
    has_default_edges = set(curves.edges[1:-1]) == set(default_edges(curves.edges[-1])) - {0}
    if has_default_edges:
        return {}
    return {"times": [as_number(edge) for edge in curves.edges[1:]]}
