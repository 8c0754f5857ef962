"""The further tables and notes of a regression: what its methods add to the coefficients.

Each follows from a key of the certified table, which is there if the fit has that method:
- `variances`: the variance components of a model with a random intercept for each member;
- `within`: how each coefficient would shift if every site had its own intercept;
- `heterogeneity`: how a term's estimate differs between the sites, by Cochran's Q, I² and tau²;
- `ph_test`: a Cox model's test of proportional hazards, for each term and last for all;
- `balance`: the sums that show whether a propensity model's weights have made the two arms alike;
- `dispersion`: Pearson's chi-square over its degrees of freedom, by which a Poisson model is checked.

Where a function takes `show_count`, that gives a number of rows as the reader may see it: `exactly` for
members, and redacted or rounded for a release.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from math import exp, sqrt
from typing import Final

from ledgerfed.display.notes import Note, decisive, routine
from ledgerfed.display.numbers import readable
from ledgerfed.display.wording import Wording, column_name, compose, join
from ledgerfed.protocol.statistics.analysis_plan import BINOMIAL, COX, AnalysisPlan, Regression
from ledgerfed.protocol.statistics.fit_methods import CLUSTER, COMMON, NONROBUST
from ledgerfed.results.site_confounding import CONFOUNDED, differs_within_sites
from ledgerfed.results.statistics.curves import chi_square_tail
from ledgerfed.results.statistics.disclosure.regressions import cells_by_arm
from ledgerfed.results.statistics.estimable import reasons
from ledgerfed.results.statistics.fits import RATIOS, covariance_of
from ledgerfed.results.statistics.parts import Counter, Part, exactly
from ledgerfed.results.statistics.repeated_patients import note_intervals
from ledgerfed.results.statistics.weights import note_capped_weights, note_propensity, rows_in_words
from ledgerfed.results.statistics.words import (
    FIXED_SITES,
    RANDOM_SITES,
    ROBUST_ERRORS,
    Z_95,
    Row,
    Table,
    figure,
    min_sites_words,
)

HETEROGENEITY: Final = "heterogeneity"
PH_TEST: Final = "ph_test"
BALANCE: Final = "balance"
WITHIN_SITES: Final = "within_sites"
VARIANCES: Final = "variances"
_IMBALANCE: Final = 0.1
"""A standardised difference above this is the usual sign that two arms are not balanced."""
_FEW_CLUSTERS: Final = 10
"""Standard errors that are clustered by fewer sites than this get a note that they are too small."""
_OVERDISPERSED: Final = 1.2
"""A dispersion up to this gets no note: it makes standard errors less than a tenth too small."""
_LARGEST_EXPONENT: Final = 700
"""`exp` overflows a float a little above 709."""
_HETEROGENEITY_HEADER: Final = ("term", "sites", "Q", "df", "p", "I2", "tau2", "coef", "se", "lower", "upper")
_NO_TEST: Final = (None, 0, None)
"""The statistic, the degrees of freedom and the p-value of a test that is not shown."""


def parts(fit: Regression, table: Table) -> Iterator[Part]:
    """Yield the tables of the methods that the fit has."""
    if "variances" in table:
        variances = [float(variance) for variance in table["variances"]]
        names = ("residual", "members' intercepts")[-len(variances) :]  # only a linear model has the first
        components = [(name, value, sqrt(value)) for name, value in zip(names, variances, strict=True)]
        yield Part(VARIANCES, "Variance components", ("component", "variance", "sd"), tuple(components))
    if confounded := tuple(_find_confounded_terms(fit, table)):
        header = ("term", "pooled", "coef", "se")
        title = "Coefficients that differ within sites (coef and se are within sites, and approximate)"
        yield Part(WITHIN_SITES, title, header, confounded)
    if "heterogeneity" in table:
        rows = tuple(_make_heterogeneity_row(fit, entry) for entry in table["heterogeneity"])
        yield Part(HETEROGENEITY, "Heterogeneity between sites", _HETEROGENEITY_HEADER, rows)
    if "ph_test" in table:
        title = f"Test of proportional hazards (time transform: {fit.methods.ph_test})"
        yield Part(PH_TEST, title, ("term", "statistic", "df", "p"), tuple(_make_ph_test_rows(fit, table)))
    if fit.propensity is not None:
        title = f"Balance: standardised differences of {fit.propensity.outcome.name} against the others"
        differences = tuple(_measure_balance(fit.propensity, table))
        yield Part(BALANCE, title, ("term", "smd_before", "smd_after"), differences)


def notes(fit: Regression, table: Table, plan: AnalysisPlan, show_count: Counter = exactly) -> Iterator[str]:
    """Yield what the methods did to the rows, and what speaks against the estimates or their errors."""
    methods, members = fit.methods, table["members"]
    if table["idle"]:  # rows that their site's own intercept or baseline explains in full
        rows = rows_in_words(show_count, table["idle"])
        same = "the same outcome" if fit.family == BINOMIAL else "no event"
        inform = "informs" if rows == "1 row" else "inform"
        yield f"{rows} {inform} no coefficient: at their sites, all have {same}"
    yield from note_capped_weights(table, show_count)

    if fit.family == COX and methods.entry is None:
        yield from note_intervals(table, plan)
    if fit.visits is not None:
        yield routine("the covariance is estimated by REML, and the degrees of freedom are Satterthwaite's")
    elif methods.by_patient and methods.cov_type == NONROBUST and table["patients"] < table["rows"]:
        template = "the standard errors take the rows of a patient as independent; use {}"
        yield decisive(compose(template, _name_robust_errors(table)))
    if table.get("is_conditional"):
        yield routine("the sites are small, so this is a conditional logistic regression, given their events")
    if methods.cov_type == CLUSTER and members < _FEW_CLUSTERS:
        yield decisive(
            f"errors by site are too small with fewer than {_FEW_CLUSTERS} sites, and there are {members}"
        )
    yield from _note_overdispersion(fit, table)

    yield from _note_confounding_by_site(fit, table)
    yield from _note_uncompared_terms(fit, table, plan)
    yield from _note_heterogeneity(fit, table, plan)
    if "variances" in table and not float(table["variances"][-1]) > 1e-12:
        yield "the variance between members is estimated as 0, so the fit is that with one intercept"

    if fit.propensity is not None:
        unbalanced = [
            column_name(term)
            for term, _, after in _measure_balance(fit.propensity, table)
            if after is not None and abs(after) > _IMBALANCE
        ]
        if unbalanced:
            template = "after weighting, the groups still differ by more than {} SD in {}"
            yield decisive(compose(template, _IMBALANCE, join(", ", unbalanced)))
        yield from note_propensity(table, show_count)


def is_overdispersed(table: Table) -> bool:
    """Return whether counts vary more than a Poisson model allows, and more so than chance would have it."""
    degrees_of_freedom = max(1, table["rows"] - len(table["terms"]))
    by_chance = 1 + 3 * sqrt(2 / degrees_of_freedom)  # three SDs of a chi-square over its degrees of freedom
    dispersion = figure(table.get("dispersion")) or 0
    return dispersion > max(_OVERDISPERSED, by_chance)


def _note_overdispersion(fit: Regression, table: Table) -> Iterator[str]:
    if not is_overdispersed(table):
        return
    dispersion = float(table["dispersion"])
    finding = f"overdispersion: Pearson's chi-square is {readable(dispersion)} times its degrees of freedom"
    if fit.methods.cov_type != NONROBUST:
        yield f"{finding}; the robust standard errors allow for that"
        return
    template = "{}, so standard errors are about {:.1f} times too small; use {}"
    yield decisive(compose(template, finding, sqrt(dispersion), _name_robust_errors(table)))


def _name_robust_errors(table: Table) -> str:
    """Return how to get robust errors; a random intercept takes none."""
    return join(" with ", [FIXED_SITES, ROBUST_ERRORS]) if "variances" in table else ROBUST_ERRORS


def _find_confounded_terms(
    fit: Regression, table: Table
) -> Iterator[tuple[str, float, float | None, float | None]]:
    """Yield name, pooled coefficient, and coefficient within sites with its error, where these two differ."""
    for entry in table.get("within", ()):
        name, pooled = fit.terms[entry["term"]].name, float(table["params"][entry["term"]])
        within, within_variance = pooled + float(entry["shift"]), figure(entry["variance"])
        model_error = sqrt(max(0, float(entry["pooled"])))
        widening = _find_widening(fit, table, entry["term"], model_error)
        pooled_error = widening * model_error
        if within_variance is None:
            if differs_within_sites(pooled, pooled_error, within, pooled_error):
                yield name, pooled, None, None
            continue
        within_error = widening * sqrt(max(0, within_variance))
        if differs_within_sites(pooled, pooled_error, within, within_error):
            yield name, pooled, within, within_error


def _find_widening(fit: Regression, table: Table, position: int, model_error: float) -> float:
    """Return the factor on a term's standard errors in `within`, which are always model-based."""
    cov_type = fit.methods.cov_type
    # Errors by site hold the differences between the sites, which a model within sites removes. But with
    # weights they are the only ones that do not depend on the weights' unit.
    takes_robust_errors = fit.is_weighted if cov_type == CLUSTER else cov_type != NONROBUST
    if takes_robust_errors and model_error > 0:
        robust_variance = float(covariance_of(table)[position, position])
        return sqrt(max(0, robust_variance)) / model_error
    return sqrt(float(table["dispersion"])) if is_overdispersed(table) else 1.0


def _note_confounding_by_site(fit: Regression, table: Table) -> Iterator[str]:
    ratio = RATIOS.get(fit.family)

    def format_effects(*coefficients: float) -> list[str]:
        effects = [exp(min(value, _LARGEST_EXPONENT)) if ratio else value for value in coefficients]
        by_digits = ([f"{effect:.{digits}g}" for effect in effects] for digits in range(3, 18))
        return next(texts for texts in by_digits if texts[0] != texts[1] or effects[0] == effects[1])

    spline_pieces = {fit.terms[position].name for position in fit.spline_terms}
    terms = []
    for name, pooled, within, _ in _find_confounded_terms(fit, table):
        term = column_name(name)
        if within is not None and name not in spline_pieces:
            term = compose("{} (about {}, against {} here)", term, *format_effects(within, pooled))
        terms.append(term)
    if terms:
        template = (
            "within sites, the {} differs materially for {}: the formula has one intercept for all sites; "
            "use {} to adjust for site"
        )
        yield decisive(compose(template, ratio or "coefficient", join(", ", terms), FIXED_SITES), CONFOUNDED)


def _note_uncompared_terms(fit: Regression, table: Table, plan: AnalysisPlan) -> Iterator[str]:
    """Yield where the comparison within sites cannot speak for a pooled coefficient."""
    if fit.family == COX and fit.methods.baseline == COMMON and table["members"] > 1:
        yield Note("all sites share one baseline, so the hazard ratios are not adjusted for site", CONFOUNDED)
    if "within" not in table:  # only a model with one intercept for several sites has it
        return
    if table["members"] < plan.min_sites:
        template = (
            "the estimates are not adjusted for site, and so few sites can hide confounding by site; use {}"
        )
        yield Note(compose(template, FIXED_SITES), CONFOUNDED)
        return
    accounted_for = {entry["term"] for entry in table["within"]} | {*table.get("blank", ()), *reasons(table)}
    positions = range(1, len(fit.terms))
    constant = [column_name(fit.terms[at].name) for at in positions if at not in accounted_for]
    if constant and fit.methods.cov_type != CLUSTER:
        template = "no site's rows tell of {}: the estimate compares sites, and its error counts rows; use {}"
        yield decisive(compose(template, join(", ", constant), RANDOM_SITES), CONFOUNDED)


def _make_heterogeneity_row(fit: Regression, entry: Table) -> Row:
    """Return a term's test of heterogeneity and its random-effects estimate, as far as they may be shown."""
    name, sites, q = fit.terms[entry["term"]].name, entry["members"], figure(entry["q"])
    test: Row = (None,) * 4
    if q is not None:
        df = sites - 1
        test = q, df, chi_square_tail(q, df), max(0, 1 - df / q) if q else 0.0
    row: Row = (name, sites, *test, figure(entry["tau2"]))
    if (coefficient := figure(entry["coef"])) is not None:
        error = sqrt(max(0, float(entry["variance"])))
        row = (*row, coefficient, error, coefficient - Z_95 * error, coefficient + Z_95 * error)
    return *row, *[None] * (len(_HETEROGENEITY_HEADER) - len(row))


def _note_heterogeneity(fit: Regression, table: Table, plan: AnalysisPlan) -> Iterator[str]:
    if table.get("is_score_test") and any(entry["q"] for entry in table["heterogeneity"]):
        yield routine("Q is a score test, from each site's one-step estimate, which also suits small sites")
    for entry in table.get("heterogeneity", ()):
        name, members = column_name(fit.terms[entry["term"]].name), entry["members"]
        if without_estimate := table["members"] - members:
            sites = f"{without_estimate} of {table['members']} sites"
            yield compose("heterogeneity of {} leaves out {}, whose own rows give no estimate", name, sites)
        if entry["coef"] is not None and entry["q"] is None:
            yield compose(
                "there is no Q of {}: its score test needs {}", name, min_sites_words(plan.min_sites)
            )
        if entry["coef"] is None:
            what = "heterogeneity" if entry["q"] is None else "the random-effects estimate"
            yield compose(
                "{} of {} is withheld: with {} sites it would show their own estimates ({}, and one more for "
                "that estimate)",
                what,
                name,
                members,
                Wording(f"min_sites = {plan.min_sites}", f"the plan asks for {plan.min_sites} sites"),
            )


def _make_ph_test_rows(fit: Regression, table: Table) -> Iterator[Row]:
    """Yield the test of each term and of all; in later plans, a spline has one for all its terms."""
    *term_tests, global_test = table["ph_test"]
    rows = {
        position: (fit.terms[position].name, *_read_test(test)) for position, test in enumerate(term_tests)
    }
    for spline, test in zip(fit.splines, table.get("ph_splines", ()), strict=False):
        rows = {position: row for position, row in rows.items() if position not in spline.terms[1:]}
        has_no_blank_piece = set(spline.terms).isdisjoint(table.get("blank", ()))
        figures = _read_test(test) if has_no_blank_piece else _NO_TEST
        rows[spline.terms[0]] = f"rcs({spline.column})", *figures
    yield from rows.values()
    yield "GLOBAL", *_read_test(global_test)


def _read_test(test: Table) -> Row:
    statistic, df = float(test["chi2"]), test["df"]
    return (statistic, df, chi_square_tail(statistic, df)) if df else _NO_TEST


def _split_arms(table: Table) -> tuple[list[float], list[float]]:
    """Return the `balance` sums of the controls, and those of the treated.

    Each has the number of rows and their total weight; then the sum of each slope of the propensity model,
    the sum of the squares of each, and the weighted sum of each.
    """
    totals = [float(total) for total in table["balance"]]
    half = len(totals) // 2
    return totals[:half], totals[half:]


def _measure_balance(
    propensity: Regression, table: Table
) -> Iterator[tuple[str, float | None, float | None]]:
    """Yield each term's difference between the arms, without and with weights, both in the unweighted SD."""
    arms, slopes = _split_arms(table), len(propensity.slopes)
    for slope, term in enumerate(propensity.slopes):
        means, weighted_means, variances = [], [], []
        for rows, weight, *sums in arms:
            total, squares, weighted_total = sums[slope::slopes]
            mean = total / max(rows, 1)
            means.append(mean)
            weighted_means.append(weighted_total / weight if weight > 0 else mean)
            divisor = rows if term.is_indicator else rows - 1  # an indicator has the variance p (1 - p)
            variances.append((squares - total * mean) / max(divisor, 1))
        sd = sqrt(max(0, sum(variances) / 2))
        if sd:
            yield term.name, (means[1] - means[0]) / sd, (weighted_means[1] - weighted_means[0]) / sd
        else:
            yield term.name, None, None


def release_balance(part: Part, table: Table, show_count: Counter) -> Part:
    """Return the differences with two decimals, and none of a term with a small cell in either arm."""
    arms, slopes = _split_arms(table), len(part.rows)
    counted_cells = cells_by_arm(table["propensity"])
    released_rows: list[Row] = []
    for slope, (term, *differences) in enumerate(part.rows):
        cells: list[float] = list(counted_cells.get(slope, ()))
        # The sums show whether a term has only two values in an arm, and then how many rows have each.
        for rows, _, *sums in arms:
            total, squares, _ = sums[slope::slopes]
            if abs(squares - total) < 1e-6:  # all are 0 or 1
                cells += total, rows - total
            elif abs(squares - rows) < 1e-6:  # all are at the ends of the range, which are scaled to -1 and 1
                cells += (rows + total) / 2, (rows - total) / 2
        is_small = any(show_count(round(cell)) is None for cell in cells)
        rounded = [None if is_small or value is None else round(float(value), 2) for value in differences]
        released_rows.append((term, *rounded))
    return replace(part, rows=tuple(released_rows))
