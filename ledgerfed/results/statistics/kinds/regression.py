"""Generalised linear models, models for repeated measures and Cox models, as they are shown and released."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, replace
from functools import partial
from math import exp
from typing import Final

from ledgerfed.consensus.totals.statistics.newton import REFERENCE
from ledgerfed.display.numbers import readable
from ledgerfed.display.wording import Wording, column_name, compose, join
from ledgerfed.protocol.statistics.analysis_plan import (
    GAUSSIAN,
    POISSON,
    AnalysisPlan,
    Regression,
)
from ledgerfed.protocol.statistics.fit_methods import FIXED, UNSTRUCTURED
from ledgerfed.results.statistics import contrasts
from ledgerfed.results.statistics import estimable as study_estimable
from ledgerfed.results.statistics import fits as study_fits
from ledgerfed.results.statistics import methods as study_methods
from ledgerfed.results.statistics import splines as study_splines
from ledgerfed.results.statistics.contrast_text import format_contrasts, means_charts
from ledgerfed.results.statistics.disclosure.coefficients import release_regression, why_model_is_withheld
from ledgerfed.results.statistics.disclosure.regressions import (
    redacted_terms,
    why_curve_is_redacted,
    why_withheld,
)
from ledgerfed.results.statistics.estimable import reasons
from ledgerfed.results.statistics.fits import ratio_name
from ledgerfed.results.statistics.kinds.kind import Kind
from ledgerfed.results.statistics.labels import term_labels
from ledgerfed.results.statistics.parts import Part, flow_if_filtered
from ledgerfed.results.statistics.result import AnalysisResult
from ledgerfed.results.statistics.screening import EXCHANGEABLE_VISITS, remedy_for_visits
from ledgerfed.results.statistics.splines import SPLINE_CURVES, reference_of
from ledgerfed.results.statistics.text import (
    Record,
    format_cell,
    format_number,
    grid_of_columns,
    label_of,
    plain_columns,
    with_interval,
)
from ledgerfed.results.statistics.visits import covariance_part
from ledgerfed.results.statistics.words import (
    NO_SITES,
    RANDOM_SITES,
    Table,
    explain_aliased_term,
    p_value,
    quote_term,
    too_few_words,
)
from ledgerfed.results.value import Curve, Estimate, Figure, ForestPlot, Grid, LineChart

_FALSE_SUMS: Final = ". Usually the data cause this; false sums can too"
"""Ends the message on a failed fit, where no member's influence on it is opened that could show a lie."""
_PIECE: Final = "part of a spline"
"""Stands in place of a ratio: a piece of a spline cannot change while the other pieces stay."""
_LARGEST_EXPONENT: Final = 700
"""`exp` overflows a float a little above 709."""
_COEFFICIENT: Final = "coefficient"
_CAPTION_OF_FOREST = Wording(
    "Estimates with 95 % intervals: for one unit of a number, and against the first level of a category.",
    "Estimates with 95 % intervals: for one unit of a number, and against a category's reference level.",
)


def _fill(
    empty: AnalysisResult, fit: Regression, plan: AnalysisPlan, names: Mapping[int, str]
) -> AnalysisResult:
    """Return a regression's coefficients, and tell the members what a release will keep back."""
    table = empty.table
    if not plan.rule_set.opens_all_cells:  # only with flags is each member's bound on its pull certified
        pulls = study_fits.read_proved_pulls(table, names)
        unexplained = float(table["unexplained"])
        return replace(
            empty,
            rows=tuple(study_fits.make_rows(fit, table)),
            notes=(*study_fits.make_notes(fit, table), *study_fits.note_proved_pulls(pulls, unexplained)),
            pulls=pulls,
            unexplained=unexplained,
        )

    if "not_estimable" in table:
        table = study_estimable.without_terms(table, study_estimable.reasons(table))
    blank = table.get("blank", ())  # the positions of the terms without an estimate
    rows = tuple(study_fits.make_rows(fit, table))

    notes = [
        *study_estimable.notes(fit, table),
        *study_fits.make_notes(fit, table),
        *study_methods.notes(fit, table, plan),
        *study_splines.notes(fit, blank),
        *contrasts.notes(fit, table, plan),
    ]
    if why := why_withheld(fit, table, plan):
        notes.append(compose("a release withholds this model, because {}", why))
    elif redacted := sorted(redacted_terms(fit, table, plan) - set(blank)):
        why = why_curve_is_redacted(fit, table, plan) or "a cell has too few rows or none"
        terms = join(", ", (column_name(fit.terms[position].name) for position in redacted))
        notes.append(compose("a release redacts {}, since {}", terms, why))

    parts = (
        *flow_if_filtered(fit, table),
        *contrasts.parts(fit, table, fit.contrasts),
        *(() if fit.visits is None else [covariance_part(fit.visits, table)]),
        *study_methods.parts(fit, table),
        *study_splines.parts(fit, table, blank),
    )
    references = study_estimable.references(fit, table)
    return replace(empty, table=table, rows=rows, notes=tuple(notes), parts=parts, references=references)


def _explain_too_few(fit: Regression, table: Table, plan: AnalysisPlan) -> str:
    counted = table["about"]  # "rows with …" a level or a term, or else something of the outcome
    if counted.startswith("patients with "):
        return compose("there are no {}; {}", counted, remedy_for_visits(counted))
    if counted.startswith("rows with "):
        return too_few_words(counted, "merge levels or drop the term", plan)
    return too_few_words(counted, f"check the column {fit.event or fit.outcome.name!r}", plan)


def _explain_failed_fit(fit: Regression, table: Table, plan: AnalysisPlan) -> str:
    """Return the message on a failure that only a regression can have."""
    status, about = table["status"], table["about"]
    if status == "too-many-columns" and table.get("has_small_sites"):
        return compose(
            "{:,} rows at {} sites are too few for a weighted logistic model with an intercept for each "
            "site, whose odds ratios would be too far from 1; fit it without weights, or use {}",
            table["rows"],
            table["members"],
            Wording('site_effects="none" and cov_type="cluster"', "one intercept, and errors by site"),
        )
    if table.get("is_of_sites"):
        return compose(
            "the term {} is constant within every site, and each site has its own intercept; drop the term, "
            "or compare sites with {}",
            quote_term(about),
            RANDOM_SITES if table["members"] >= plan.min_sites else NO_SITES,
        )
    if status == "too-many-columns":
        terms = len(fit.terms)
        site_intercepts = table.get("members", 0) if fit.methods.site_effects == FIXED else 0
        # The plan asks for so many rows a term, and any fit needs more rows than it has coefficients.
        rows_needed = max(plan.rows_per_column * terms, terms + site_intercepts + 1)
        return compose(
            "{} {:,} complete rows, and there are {:,}; drop terms, or lower {}",
            "1 term needs" if terms == 1 else f"{terms} terms need",
            rows_needed,
            table["rows"],
            Wording(
                f"rows_per_column = {plan.rows_per_column}",
                f"the plan's {plan.rows_per_column} rows for each term",
            ),
        )
    if status == "collinear":
        return _explain_collinearity(fit, about)
    other_cause = _FALSE_SUMS if plan.rule_set.hides_pulls else ""
    if status == "separation":
        return compose(
            "separation: the coefficient of {} grows without end, because that term predicts the outcome "
            "(almost) perfectly; drop it, merge its rare levels, or look for an extreme value in it{}",
            quote_term(about),
            other_cause,
        )
    if fit.visits is not None:
        return compose(
            "no convergence after {} sums: the covariance between the visits has no estimate; leave out a "
            "visit whose patients are few, or whose outcome is constant or follows from the terms, as at "
            "baseline{}{}",
            table["sums"],
            compose("; or if no visit is such, use {}", EXCHANGEABLE_VISITS)
            if fit.visits.covariance == UNSTRUCTURED
            else "",
            other_cause,
        )
    return compose(
        "no convergence after {} sums{}; drop rare or nearly collinear terms, or take the logarithm of "
        "skewed ones{}",
        table["sums"],
        compose(", least of all for {}", quote_term(about)) if about else "",
        other_cause,
    )


def _explain_collinearity(fit: Regression, about: str) -> str:
    if about == fit.outcome.name:
        return (
            f"the terms give the outcome {about!r} exactly, or it is constant; drop the term that repeats "
            "it, or narrow the outcome's range if that is far too wide"
        )
    return compose("the term {} {}", quote_term(about), explain_aliased_term(fit))


@dataclass(frozen=True, slots=True)
class _ComparedTerms:
    fit: Regression

    def name_term(self, line: Table, /) -> str:
        return str(self.fit.terms[line["term"]].name)

    def scale_name(self, term: str, /) -> str:
        # A term of a spline means nothing alone, so it stays a coefficient, like those of a linear model.
        if any(self.fit.terms[position].name == term for position in self.fit.spline_terms):
            return _COEFFICIENT
        return ratio_name(self.fit) or _COEFFICIENT

    def describe(self, term: str, label: str, /) -> str:
        return f"{self.scale_name(term)} of {label}"

    def is_ratio(self, term: str, /) -> bool:
        return self.scale_name(term) != _COEFFICIENT

    def reference(self, _term: str, /) -> None:
        return None

    def find_blank(self, table: Table, plan: AnalysisPlan, /) -> Collection[int]:
        return redacted_terms(self.fit, table, plan)

    def gives_cross_table(self, table: Table, /) -> bool:
        """Return whether every term but the intercept is binary."""
        # `cross` lists by position the slopes that count as binary, which a number with two values can be.
        binary_slopes = table.get("cross", {}).get("terms", ())
        return all(
            term.is_indicator or position in binary_slopes for position, term in enumerate(self.fit.slopes)
        )


def _format_coefficients(result: AnalysisResult, fit: Regression) -> Grid:
    """Return each term's effect and test; where the effect is a ratio, its coefficient follows."""
    ratio, why_not_estimable, spline_terms = ratio_name(fit), reasons(result.table), fit.spline_terms
    # Members see the terms as the formula has them. A release has labels, from protocol version 9 on.
    labels = _label_terms(result, fit) if result.is_released and result.sites is not None else {}
    effect_columns = ("ratio", "ratio_lower", "ratio_upper") if ratio else ("coef", "lower", "upper")
    header = ["term", f"{ratio or 'coefficient'} (95 % CI)", "p"]
    if ratio:
        header.append("coefficient")
    statistic = "z" if fit.visits is None else "t"
    header += ["SE", statistic]
    if fit.visits is not None:
        header.append("df")

    rows = []
    for position, row in enumerate(result.records()):
        effect = with_interval(*(row[name] for name in effect_columns), is_ratio=ratio is not None)
        p, z = row["p"], row[statistic]
        if position in why_not_estimable:
            effect = "reference" if why_not_estimable[position] == REFERENCE else "not estimable"
        elif position in spline_terms and row["coef"] is not None:
            p, z = None, None  # a spline is tested as a whole
            if ratio:
                effect = _PIECE
        cells = [labels.get(row["term"], row["term"]), effect, p_value(p)]
        if ratio:
            cells.append(format_number(row["coef"]))
        cells += [format_number(row["se"]), format_number(z, "z.2f")]
        if fit.visits is not None:
            cells.append(format_number(row["df"], ".0f"))
        rows.append(tuple(cells))
    return Grid(tuple(header), tuple(rows))


def _format_part(result: AnalysisResult, fit: Regression, part: Part) -> Grid | None:
    if part.name in (contrasts.CONTRASTS, contrasts.ADJUSTED_MEANS):
        return format_contrasts(result, fit, part)
    ratio = ratio_name(fit)
    spline_pieces = {fit.terms[position].name for position in fit.spline_terms}

    def format_effect(row: Record) -> str:
        """Return a coefficient with its interval, as a ratio if the model has ratios."""
        figures = [row["coef"], row["lower"], row["upper"]]
        if not ratio:
            return with_interval(*figures)
        if row.get("term") in spline_pieces:
            return _PIECE
        ratios = [None if figure is None else exp(min(figure, _LARGEST_EXPONENT)) for figure in figures]
        return with_interval(*ratios, is_ratio=True)

    if part.name == SPLINE_CURVES:
        columns = plain_columns(part.header[:2])
        columns[f"{ratio or 'difference'} (95 % CI)"] = format_effect
    elif part.name == study_methods.HETEROGENEITY:
        columns = plain_columns(part.header[:5])
        columns["I²"] = lambda row: format_number(row["I2"], ".0%")
        columns["tau²"] = partial(format_cell, "tau2")
        columns[f"random-effects {ratio or 'coefficient'} (95 % CI)"] = format_effect
    else:
        return None
    return grid_of_columns(part, columns)


def _label_terms(result: AnalysisResult, fit: Regression, short: bool = False) -> dict[str, str]:
    if result.plan is None:
        return {}
    terms = [term.name for term in fit.terms]
    labels = term_labels(terms, result.plan.variables, short=short, references=result.references)
    # A forest plot shows a term without its interaction with a spline, so the label says where it holds.
    for spline in fit.splines:
        linear = terms[spline.terms[0]]
        for term in terms:
            if f"{term}:{linear}" in terms or f"{linear}:{term}" in terms:
                labels[term] = f"{labels.get(term, term)}, at {spline.column} = 0"
    return labels


def _make_figures(result: AnalysisResult, fit: Regression) -> Iterator[Figure]:
    yield from means_charts(result, fit)
    if forest_terms(fit):
        yield _make_forest_plot(result, fit)
    yield from spline_charts(result, fit)


def forest_terms(fit: Regression) -> list[int]:
    """Return the positions of the terms that a forest plot has: all but the intercept and the splines."""
    first_slope = 1 if fit.has_intercept else 0
    return sorted(set(range(first_slope, len(fit.terms))) - fit.spline_terms)


def _make_forest_plot(result: AnalysisResult, fit: Regression) -> ForestPlot:
    """Return the `forest_terms` that have an estimate: ratios, or a linear model's coefficients."""
    ratio = ratio_name(fit)
    value, lower, upper = _choose_effect_columns(fit)
    records = result.records()
    rows = [records[position] for position in forest_terms(fit) if records[position]["coef"] is not None]
    return ForestPlot(
        title=f"Forest plot of {result.name}",
        x_title=ratio or "coefficient",
        estimates=[Estimate(row["term"], row[value], row[lower], row[upper]) for row in rows],
        caption=_CAPTION_OF_FOREST,
        of_ratios=ratio is not None,
    )


def spline_charts(result: AnalysisResult, fit: Regression) -> Iterator[LineChart]:
    """Yield a regression's curve of each spline against its reference value, with its pointwise interval."""
    part = result.part(SPLINE_CURVES)
    if part is None:
        return
    columns = ("value", *_choose_effect_columns(fit))
    for spline in fit.splines:
        rows = [row for row in part.records() if row["column"] == spline.column]
        if not rows:  # it is redacted, or not estimable
            continue
        label = label_of(result, spline.column)
        x, y, lower, upper = ([row[column] for row in rows] for column in columns)
        yield LineChart(
            title=f"Spline of {label} in {result.name}",
            x_title=label,
            y_title=f"{ratio_name(fit) or 'difference'} against {readable(reference_of(spline))}",
            curves=[Curve(label, x, y, lower, upper)],
            caption=f"A cubic spline with knots at {', '.join(spline.knots)}, and its 95 % interval.",
        )


def _choose_effect_columns(fit: Regression) -> tuple[str, str, str]:
    """Return the columns of the effect that a figure shows, and of the ends of its interval."""
    return ("ratio", "ratio_lower", "ratio_upper") if ratio_name(fit) else ("coef", "lower", "upper")


KIND: Final[Kind[Regression]] = Kind(
    title=study_fits.make_title,
    heading=lambda _, fit: f"{study_fits.model_name(fit)} regression",
    header=lambda fit, _plan: study_fits.header_of(fit),
    fill=_fill,
    propensity=lambda fit: fit.propensity,
    explain_too_few=_explain_too_few,
    explain_failure=_explain_failed_fit,
    clusters_patients=True,
    why_withheld=why_model_is_withheld,
    release=release_regression,
    ends_flow_with_own_total=False,
    compared_terms=_ComparedTerms,
    has_events=lambda fit: fit.family not in (GAUSSIAN, POISSON),
    grid=_format_coefficients,
    figures=_make_figures,
    part_grid=_format_part,
    labels=_label_terms,
)
