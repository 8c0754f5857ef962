"""A statistics plan's methods in words, for its members before they approve it and for its results."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from ledgerfed.display.wording import Wording, column_name, compose, join, setting_key
from ledgerfed.protocol.statistics.analysis_plan import COX, MILLION, AnalysisPlan, Curves, Regression
from ledgerfed.protocol.statistics.certified_model import (
    FOLLOW_UP,
    IN_TRAINING,
    MODEL_RISK,
    PREDICTORS,
    RISK_KIND,
    SINCE_ENTRY,
)
from ledgerfed.protocol.statistics.fit_methods import ATT, CLUSTER, COMMON, FIXED, HC0, HC1, RANDOM
from ledgerfed.protocol.statistics.validation import Validation

OF_A_MODEL: Final = {
    MODEL_RISK: "the model's risk",
    IN_TRAINING: "whether in the training",
    FOLLOW_UP: "time followed",
    SINCE_ENTRY: "horizons since entry",
    RISK_KIND: "kind of risk",
    PREDICTORS: "predictors read",
}
"""What pages call the columns that a site computes to validate a certified model."""
_CHOSEN: Final = {
    FIXED: "an intercept for each member",
    RANDOM: "a random intercept for each member",
    HC0: "robust errors by row (HC0)",
    HC1: "robust errors by row (HC1)",
    CLUSTER: "robust errors by site",
}


def name_column(column: str) -> Wording:
    """Return a column's name; a page has its label, or the words for one that is computed for a model."""
    return Wording(column, OF_A_MODEL[column]) if column in OF_A_MODEL else column_name(column)


def grouping_in_words(by: str | None) -> str:
    """Return such as ", by arm"; nothing for an analysis without groups."""
    return "" if by is None else compose(", by {}", name_column(by))


def methods_in_words(fit: Regression) -> Iterator[str]:
    """Yield a phrase for each method that shapes a regression's coefficients or errors."""
    methods = fit.methods
    if fit.visits is not None:
        yield compose(
            "an {} covariance between the levels of {}", fit.visits.covariance, name_column(fit.visits.column)
        )
    if fit.family == COX and methods.baseline == COMMON:
        if methods.strata:
            yield f"a common baseline in each stratum of {' and '.join(methods.strata)}"
        else:
            yield "a common baseline"
    elif fit.family == COX:
        yield f"stratified by {' and '.join(('member', *methods.strata))}"
    if methods.entry is not None:
        yield f"delayed entry at {methods.entry}"
    if fit.offset is not None:
        yield f"the offset {fit.offset.name}"
    if methods.competing is not None:
        yield f"the competing event {methods.competing}"
    yield from _weights_in_words(fit, methods.estimand, "frequency " if methods.frequencies else "")
    for one in (one for one in (methods.site_effects, methods.cov_type) if one in _CHOSEN):
        yield _CHOSEN[one].replace("by row", "by patient") if methods.by_patient else _CHOSEN[one]


def curves_in_words(curves: Curves) -> Iterator[str]:
    """Yield a phrase for the competing event and for the weights of curves."""
    if curves.competing is not None:
        yield f"the competing event {curves.competing}"
    yield from _weights_in_words(curves, curves.estimand)
    if curves.is_standardised:
        yield "standardised by site"


def _weights_in_words(analysis: Curves | Regression, estimand: str, kind: str = "") -> Iterator[str]:
    if analysis.weights is not None:
        yield f"the {kind}weights {analysis.weights.name}"
    if analysis.propensity is not None:
        among = "the treated" if estimand == ATT else "all"
        yield f"propensity weights (IPTW) for the effect among {among} from {analysis.propensity.formula}"


def tests_in_words(fit: Regression) -> Iterator[str]:
    """Yield a phrase for each further table that a regression asks for."""
    if fit.methods.heterogeneity:
        names = " and ".join(fit.terms[term].name for term in fit.methods.heterogeneity)
        yield f"heterogeneity of {names} between sites"
    if fit.methods.ph_test is not None:
        yield f"a test of proportional hazards ({fit.methods.ph_test})"
    if fit.propensity is not None:
        yield "a balance table"
    if fit.contrasts is not None:
        by = (
            "" if fit.contrasts.by is None else compose(" at each level of {}", name_column(fit.contrasts.by))
        )
        yield compose("differences between the groups of {}{}", name_column(fit.contrasts.column), by)
    for spline in fit.splines:
        yield f"a joint test and a curve for the restricted cubic spline of {spline.column}"


def screening_in_words(plan: AnalysisPlan) -> str:
    """Return what a screened plan does with the patients by whom two of its analyses differ."""
    if plan.keep_patients:
        return compose(
            "all patients are kept{}, so where two analyses differ by one or two, members can subtract the "
            "totals and read these patients' values",
            setting_key("keep_patients"),
        )
    return "where two analyses differ by one or two patients, these leave the whole study"


def further_sums_in_words(plan: AnalysisPlan) -> Iterator[str]:
    """Yield what the methods of a plan without flags ask of a member, besides counts and derivatives."""
    methods = [fit.methods for fit in plan.regressions]
    if any(analysis.subset for analysis in plan.analyses):
        yield "the number of rows that each filter removes"
    if plan.curves or any(one.needs_life_table for one in methods):
        yield "a life table whose bins are split until many hold a single time, such as one day"
    if any(curves.competing for curves in plan.curves):
        yield "how many events at each time of a life table are competing ones"
    if any(curves.is_weighted for curves in plan.curves):
        yield "the sums of the weights, and of their squares, at each time of a life table"
    if any(curves.site_effects for curves in plan.curves):
        yield (
            "how far the groups' shares at this site differ from the others', and if they do, sums of its "
            "weights at each time of a life table, which can show at which site an event was"
        )
    if plan.rule_set.searches_quartiles and any(
        one.is_numeric for table in plan.describe for one in plan.described(table)
    ):
        yield "ever finer counts around each quartile, until its first digits are known"
        if plan.rule_set.counts_distinct_values:
            yield "the rows with each value of a number that has at most three"
    if plan.validations:
        yield "a fine histogram of the predicted risks and of any existing score, without outcomes"
        yield "the outcomes in groups of ten or more rows with like risks, and between decision thresholds"
        yield "moments of this site's own AUROC, calibration intercept and slope, for their heterogeneity"
        if plan.rule_set.guards_pairs:
            yield f"the pairs of patients within sites, if {plan.min_sites} sites or more have both outcomes"
        elif plan.rule_set.ranks_within_sites:
            yield "the pairs of patients within sites, which among few sites can show this site's events"
    if plan.cluster_col is not None:
        yield "the number of patients, and products of each patient's scores"
    if any(fit.visits for fit in plan.regressions):
        yield (
            "the patients at each visit and pair of visits, and sums of products for each pair. From these, "
            "a member can work out a patient who alone has missed just certain visits"
        )
    if any(fit.has_grid for fit in plan.regressions):
        yield f"each term's mean and, if {plan.min_sites} sites or more have rows, this site's own intercept"
    if any(curves.by and curves.has_tests for curves in plan.curves):
        yield "observed and expected events by group, for the log-rank test stratified by member"
    if any(fit.kind == "glm" and fit.methods.site_effects is None for fit in plan.regressions):
        yield "derivatives with this site's own intercept, to compare a fit with that within sites"
    if plan.regressions and plan.rule_set.counts_cross_cells and plan.min_cell > 1:
        yield "the rows and events in each pair of a model's two-valued terms, to find small cells"
    if any(fit.narrows_ranges for fit in plan.models):
        yield "a coarse histogram of each numeric term, in a model with splines, powers or products"
    if any(fit.shapes for fit in plan.models):
        yield "the rows around each knot, and off a number's commonest values, to find small cells"
    if any(map(plan.checks_leverage, plan.regressions)):
        yield "a flag for each term of a model that rests on a single patient"
    if any(one.heterogeneity or one.cov_type == CLUSTER for one in methods):
        yield "squares of this site's own estimate or gradient, for heterogeneity and errors by site"
    if any(one.site_effects == RANDOM for one in methods):
        yield "derivatives of a random intercept, which can show the sites' means if they are few"


def validation_in_words(validation: Validation) -> str:
    """Return what a validation is of, such as "risk for dead, against score, by sex"."""
    words = compose("{} for {}", name_column(validation.risk), name_column(validation.outcome))
    if validation.horizon is not None:
        whole, millionths = divmod(validation.horizon, MILLION)
        horizon = f"{whole}.{millionths:06}".rstrip("0").removesuffix(".")
        words = compose("{} until {} = {}", words, name_column(validation.time or ""), horizon)
    columns = {
        "with the competing event": validation.competing,
        "predicted at": validation.since_entry,
        "against": validation.against,
        "by": validation.by,
    }
    roles = (compose("{} {}", role, name_column(column)) for role, column in columns.items() if column)
    return join(", ", [words, *roles])
