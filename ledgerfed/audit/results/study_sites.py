"""The own estimates of the sites that consent to be named, with their random-effects summary.

Rules:
- where all estimates are named, they give the summary of DerSimonian and Laird from three sites on;
- a release has no estimate that rests on a small cell. It names the others only if no hidden one follows by
  subtraction: all sites are named, or more than `min_sites` estimates are not;
- a site without an estimate is in no moment. It counts as hidden where the pooled fit gives a cross table;
- a released estimate ends at the second digit of its standard error.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from math import exp, floor, log10, sqrt
from typing import Final

import numpy as np

from ledgerfed.audit.results.study_fits import ratio_name
from ledgerfed.audit.results.study_guards import redacted_terms
from ledgerfed.audit.results.study_parts import Part
from ledgerfed.audit.results.study_words import Z_95, Row, Table, min_sites_words
from ledgerfed.audit.results.validation.spread import MEASURE_NAMES, student_95
from ledgerfed.consensus.totals.statistics.named_sites import SITES
from ledgerfed.display.wording import compose
from ledgerfed.protocol.analysis_plan import Analysis, AnalysisPlan, Regression

SITE_SUMMARY: Final = "site_summary"
AUROC: Final = MEASURE_NAMES["auroc"]
COEFFICIENT: Final = "coefficient"
_FEWEST_SUMMARISED: Final = 3
"""A prediction interval has two degrees of freedom fewer than there are sites."""
_LARGEST_EXPONENT: Final = 700


def add_summaries(table: Table) -> Table:
    """Return a certified table with the heterogeneity that follows from its named estimates."""
    if "heterogeneity" not in table:
        return table
    return {**table, "heterogeneity": [*map(_summarise, table["heterogeneity"])]}


def _summarise(line: Table) -> Table:
    sites = line.get(SITES, ())
    if line["coef"] is not None or not _FEWEST_SUMMARISED <= len(sites) == line["members"]:
        return line
    values, errors = np.array([(site["coef"], site["se"]) for site in sites], float).T
    if not errors.all():  # only a false slot rounds to 0
        return line
    precisions = errors**-2
    q = precisions @ (values - np.average(values, weights=precisions)) ** 2
    pairs = 2 * precisions[1:] @ precisions.cumsum()[:-1]
    tau2 = max(0, q - (len(sites) - 1)) * precisions.sum() / pairs
    weights = 1 / (errors**2 + tau2)
    figures = {
        "q": q,
        "tau2": tau2,
        "coef": np.average(values, weights=weights),
        "variance": 1 / weights.sum(),
    }
    return {**line, **{key: str(value) for key, value in figures.items()}}


def redact_sites(analysis: Analysis, table: Table, plan: AnalysisPlan) -> Table:
    """Return the table with only those estimates, and those summaries of them, that may be released."""
    if "heterogeneity" not in table:
        return table
    blank = redacted_terms(analysis, table, plan) if isinstance(analysis, Regression) else ()
    lines = [dict(line) for line in table["heterogeneity"] if line.get("term") not in blank]
    for line in lines:
        if SITES not in line:
            continue
        kept = _releasable_sites(analysis, table, line, plan)
        line["is_redacted"] = len(kept) < len(line[SITES])
        line[SITES] = kept
        if not kept and line["members"] <= plan.min_sites:
            line.update(coef=None, variance=None)
        if not kept and line["members"] < plan.min_sites:
            line.update(q=None, tau2=None)
    return {**table, "heterogeneity": lines}


def _releasable_sites(analysis: Analysis, table: Table, line: Table, plan: AnalysisPlan) -> list[Table]:
    kept = [site for site in line[SITES] if not site["is_small"]]
    needed = max(line["members"], len(line[SITES]))
    if isinstance(analysis, Regression) and plan.min_cell > 1:
        binary = table.get("cross", {}).get("terms", ())
        if all(term.is_indicator or at in binary for at, term in enumerate(analysis.slopes)):
            needed = max(needed, table["members"])
    return kept if len(kept) == needed or line["members"] - len(kept) > plan.min_sites else []


def round_site_part(analysis: Analysis, part: Part) -> Part:
    """Return named estimates or their summaries up to the second digit of their errors; others stay."""
    if part.name not in (SITES, SITE_SUMMARY):
        return part
    rows = []
    for row in part.records():
        rounded = dict(row)
        for name in part.header[2:]:
            scale = (row["estimate"] - row["lower"]) / Z_95
            if name in ("coef", "se"):
                scale = row["se"]
            elif is_ratio(analysis, row["term"]):  # which must stay above 0
                scale = min(scale, row[name])
            rounded[name] = round(row[name], 1 - floor(log10(scale or 1))) or 0.0
        rows.append(tuple(rounded.values()))
    return replace(part, rows=tuple(rows))


def site_parts(analysis: Analysis, table: Table, names: Mapping[int, str]) -> Iterator[Part]:
    """Yield the named estimates and their summaries, if there are any; `names` are by registry index."""
    rows: list[Row] = []
    summaries: list[Row] = []
    for line in table.get("heterogeneity", ()):
        term = _term_of(analysis, line)
        for site in line.get(SITES, ()):
            value, error = float(site["coef"]), float(site["se"])
            interval = _interval(analysis, term, value, Z_95 * error)
            rows.append((term, names[site["member"]], *interval, value, error))
        if line.get(SITES) and line["coef"] is not None:
            summaries.append(_summary(analysis, term, line))
    estimate = ("estimate", "lower", "upper")
    if rows:
        yield Part(SITES, "Sites' own estimates", ("term", "site", *estimate, "coef", "se"), tuple(rows))
    if summaries:
        header = ("term", "sites", *estimate, "prediction_lower", "prediction_upper")
        yield Part(SITE_SUMMARY, "Random-effects summary of the sites", header, tuple(summaries))


def _summary(analysis: Analysis, term: str, line: Table) -> Row:
    """Return the mean, and the interval for a new site (Higgins, Thompson and Spiegelhalter 2009)."""
    mean, variance = float(line["coef"]), float(line["variance"])
    reach = student_95(line["members"] - 2) * sqrt(variance + float(line["tau2"]))
    _, *prediction = _interval(analysis, term, mean, reach)
    return term, line["members"], *_interval(analysis, term, mean, Z_95 * sqrt(variance)), *prediction


def scale_name(analysis: Analysis | None, term: str) -> str:
    """Return what the estimates of a term or a measure are, such as "odds ratio"."""
    if not isinstance(analysis, Regression):
        return MEASURE_NAMES[term]
    is_piece = any(analysis.terms[at].name == term for at in analysis.spline_terms)
    return COEFFICIENT if is_piece else ratio_name(analysis) or COEFFICIENT


def is_ratio(analysis: Analysis | None, term: str) -> bool:
    """Return whether the estimates of a term are shown as ratios."""
    return isinstance(analysis, Regression) and scale_name(analysis, term) != COEFFICIENT


def _interval(analysis: Analysis, term: str, value: float, reach: float) -> list[float]:
    """Return a value and the ends of its interval, on the scale on which they are shown."""
    ends = [value, value - reach, value + reach]
    ratios = [exp(min(end, _LARGEST_EXPONENT)) for end in ends]
    if scale_name(analysis, term) == AUROC:
        return [odds / (1 + odds) for odds in ratios]
    return ratios if is_ratio(analysis, term) else ends


def _term_of(analysis: Analysis, line: Table) -> str:
    return str(analysis.terms[line["term"]].name if isinstance(analysis, Regression) else line["measure"])


def site_notes(
    analysis: Analysis, table: Table, plan: AnalysisPlan, consenting: Mapping[int, str]
) -> Iterator[str]:
    """Yield why sites are not named, once for all terms with the same reason."""
    terms_by_note: dict[str, list[str]] = {}
    for line in table.get("heterogeneity", ()):
        for note in _notes_on_line(analysis, table, line, plan, consenting):
            terms_by_note.setdefault(note, []).append(_term_of(analysis, line))
    for note, terms in terms_by_note.items():
        yield f"for {', '.join(terms)}, {note}"


def _notes_on_line(
    analysis: Analysis, table: Table, line: Table, plan: AnalysisPlan, consenting: Mapping[int, str]
) -> Iterator[str]:
    if not line["members"]:
        yield "no site is named, since none has an estimate of its own"
        return
    if SITES not in line:
        yield compose(
            "no site is named, since the figures of those that do not consent would follow by subtraction. "
            "All sites must consent, or those with an estimate ({}) must outnumber those that consent ({}) "
            "by more than {}",
            line["members"],
            len(consenting),
            min_sites_words(plan.min_sites),
        )
        return
    sites = line[SITES]
    if 0 < len(sites) < line["members"]:
        yield f"the forest plot names {len(sites)} of {line['members']} estimates; its summary is of all"
    if "is_redacted" in line:  # a release does not say which site is small
        if line["is_redacted"] and not sites:
            yield "no site is named, since a small cell of one could follow by subtraction"
        return
    if lacking := sorted(consenting.keys() - {site["member"] for site in sites}):
        yield f"the rows of {', '.join(consenting[member] for member in lacking)} give no estimate"
    kept = _releasable_sites(analysis, table, line, plan)
    small = ", ".join(consenting[site["member"]] for site in sites if site["is_small"])
    if small and kept:
        yield f"a release leaves out {small}, for too few patients or a small cell"
    elif small:
        yield f"a release names no site, since the small cells of {small} would follow by subtraction"
    elif sites and not kept:
        yield "a release names no site, since the cells of one without an estimate could be worked out"
