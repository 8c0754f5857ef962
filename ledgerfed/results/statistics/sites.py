"""The own estimates of the sites that consent to be named, with their random-effects summary.

The certified table of a regression or a validation can have a list `heterogeneity`, with one *line* for each
term or measure on which the sites are compared:
- `term`, the position of a regression's term, or `measure`, such as "auroc";
- `members`: how many sites have an estimate of their own;
- `q` and `tau2`, Cochran's Q and the variance between sites, and `coef` and `variance`, the random-effects
  mean and its variance. The first two need the plan's `min_sites` estimates and the others one more, so that
  no site's own figure shows; otherwise they are None;
- `sites`, only if the named estimates were opened: for each its `member` (the site's index in the registry),
  `coef`, `se`, and whether it `is_small`: it rests on a cell with fewer rows than the plan's `min_cell`.

Members see all of that. Rules:
1. where all estimates are named, they give the summary of DerSimonian and Laird from three sites on. They
   give no Q where that needs a score test, since their errors are too uncertain;
2. a release has no estimate that rests on a small cell. It names the others only if no hidden one follows by
   subtraction: all sites are named, or more than `min_sites` estimates are not;
3. a site without an estimate is in no summary. But "all sites" in rule 2 includes it where the pooled fit
   gives away a cross table of counts, from which those of the named sites could be subtracted;
4. a released estimate ends at the second digit of its standard error.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace
from math import exp, floor, log10, sqrt
from typing import Final, Protocol

import numpy as np

from ledgerfed.consensus.totals.statistics.named_sites import SITES
from ledgerfed.display.wording import compose
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan
from ledgerfed.results.statistics.parts import Part
from ledgerfed.results.statistics.student import student_bound
from ledgerfed.results.statistics.validation.spread import MEASURE_NAMES
from ledgerfed.results.statistics.words import Z_95, Row, Table, min_sites_words

SITE_SUMMARY: Final = "site_summary"
"""The name of the further table with the summaries; that with the estimates is called SITES."""
AUROC: Final = MEASURE_NAMES["auroc"]
_FEWEST_SUMMARISED: Final = 3
"""A prediction interval has two degrees of freedom fewer than there are sites."""
_LARGEST_EXPONENT: Final = 700
"""`exp` overflows a float a little above 709."""


class ComparedTerms(Protocol):
    """The terms or measures of one analysis on which its sites are compared."""

    def name_term(self, line: Table, /) -> str:
        """Return the name of the term, or the measure, that a line is about."""

    def scale_name(self, term: str, /) -> str:
        """Return what the estimates of a term are, such as "odds ratio"."""

    def describe(self, term: str, label: str, /) -> str:
        """Return the same for a table or a plot, such as "odds ratio of age"; `label` stands for the term."""

    def is_ratio(self, term: str, /) -> bool:
        """Return whether the estimates of a term are shown as ratios."""

    def reference(self, term: str, /) -> float | None:
        """Return where a plot draws its line; None puts it at no effect."""

    def find_blank(self, table: Table, plan: AnalysisPlan, /) -> Collection[int]:
        """Return the positions of the terms that a release leaves blank."""

    def gives_cross_table(self, table: Table, /) -> bool:
        """Return whether the pooled result gives away a cross table of counts (rule 3)."""


def add_summaries(table: Table) -> Table:
    """Return a certified table with the heterogeneity that follows from its named estimates (rule 1)."""
    if "heterogeneity" not in table:
        return table
    lines = [_add_summary(line) for line in table["heterogeneity"]]
    if table.get("is_score_test"):
        certified = table["heterogeneity"]
        lines = [{**line, "q": given["q"]} for line, given in zip(lines, certified, strict=True)]
    return {**table, "heterogeneity": lines}


def _add_summary(line: Table) -> Table:
    """Return the line with Q, tau² and the mean, if it has no mean yet and names all its estimates."""
    sites = line.get(SITES, ())
    if line["coef"] is not None or len(sites) < _FEWEST_SUMMARISED or len(sites) != line["members"]:
        return line
    estimates, errors = np.array([(site["coef"], site["se"]) for site in sites], float).T
    if not errors.all():  # only an error that a site has stated falsely rounds to 0
        return line

    precisions = errors**-2
    q = precisions @ (estimates - np.average(estimates, weights=precisions)) ** 2
    # This is sum(w)² - sum(w²), written without a subtraction that could cancel.
    products_of_pairs = 2 * precisions[1:] @ precisions.cumsum()[:-1]
    tau2 = max(0, q - (len(sites) - 1)) * precisions.sum() / products_of_pairs
    weights = 1 / (errors**2 + tau2)
    figures = {
        "q": q,
        "tau2": tau2,
        "coef": np.average(estimates, weights=weights),
        "variance": 1 / weights.sum(),
    }
    # A certified table writes its numbers as decimal texts.
    return {**line, **{key: str(value) for key, value in figures.items()}}


def redact_sites(compared: ComparedTerms, table: Table, plan: AnalysisPlan) -> Table:
    """Return the table with only those estimates, and those summaries of them, that may be released.

    A term that the release leaves blank loses its whole line. A line with the key `sites` gains
    `is_redacted`, which says whether it has lost an estimate.
    """
    if "heterogeneity" not in table:
        return table
    blank_terms = compared.find_blank(table, plan)
    lines = [dict(line) for line in table["heterogeneity"] if line.get("term") not in blank_terms]
    for line in lines:
        if SITES not in line:
            continue
        releasable = _select_releasable_sites(compared, table, line, plan)
        line["is_redacted"] = len(releasable) < len(line[SITES])
        line[SITES] = releasable
        if releasable:
            continue
        # With nobody named, the limits of `min_sites` hold again for what `add_summaries` has filled in.
        if line["members"] <= plan.min_sites:
            line.update(coef=None, variance=None)
        if line["members"] < plan.min_sites:
            line.update(q=None, tau2=None)
    return {**table, "heterogeneity": lines}


def _select_releasable_sites(
    compared: ComparedTerms, table: Table, line: Table, plan: AnalysisPlan
) -> list[Table]:
    """Return the estimates without a small cell, or none if they give a hidden one away (rules 2, 3)."""
    large_sites = [site for site in line[SITES] if not site["is_small"]]
    sites_in_totals = max(line["members"], len(line[SITES]))
    if plan.min_cell > 1 and compared.gives_cross_table(table):
        # The table's own `members` are all sites with rows, also those without an estimate.
        sites_in_totals = max(sites_in_totals, table["members"])
    all_are_named = len(large_sites) == sites_in_totals
    enough_are_hidden = line["members"] - len(large_sites) > plan.min_sites
    return large_sites if all_are_named or enough_are_hidden else []


def round_site_part(compared: ComparedTerms, part: Part) -> Part:
    """Return a table of `site_parts` with its figures rounded (rule 4); any other table stays as it is."""
    if part.name not in (SITES, SITE_SUMMARY):
        return part
    figure_columns = part.header[2:]  # after the term, and the site or the number of sites
    rows = []
    for row in part.records():
        rounded = dict(row)
        for column in figure_columns:
            # A ratio or an AUROC is not on the scale of `se`, so its error is read off its interval.
            error = (row["estimate"] - row["lower"]) / Z_95
            if column in ("coef", "se"):
                error = row["se"]
            elif compared.is_ratio(row["term"]):  # a ratio must not be rounded to 0
                error = min(error, row[column])
            decimals = 1 - floor(log10(error or 1))
            rounded[column] = round(row[column], decimals) or 0.0  # never -0.0
        rows.append(tuple(rounded.values()))
    return replace(part, rows=tuple(rows))


def site_parts(compared: ComparedTerms, table: Table, names: Mapping[int, str]) -> Iterator[Part]:
    """Yield a table of the named estimates and one of their summaries, each only if it has rows.

    `estimate` and the 95 % intervals are on the scale of `scale_name`; `coef` and `se` stay on that of the
    fit. `names` are the sites' names by registry index.
    """
    site_rows: list[Row] = []
    summary_rows: list[Row] = []
    for line in table.get("heterogeneity", ()):
        term = compared.name_term(line)
        for site in line.get(SITES, ()):
            coefficient, error = float(site["coef"]), float(site["se"])
            interval = _make_interval(compared, term, coefficient, Z_95 * error)
            site_rows.append((term, names[site["member"]], *interval, coefficient, error))
        if line.get(SITES) and line["coef"] is not None:
            summary_rows.append(_make_summary_row(compared, term, line))

    if site_rows:
        site_header = ("term", "site", "estimate", "lower", "upper", "coef", "se")
        yield Part(SITES, "Sites' own estimates", site_header, tuple(site_rows))
    if summary_rows:
        header = ("term", "sites", "estimate", "lower", "upper", "prediction_lower", "prediction_upper")
        yield Part(SITE_SUMMARY, "Random-effects summary of the sites", header, tuple(summary_rows))


def _make_summary_row(compared: ComparedTerms, term: str, line: Table) -> Row:
    """Return the mean, and the interval for a new site (Higgins, Thompson and Spiegelhalter 2009)."""
    mean, variance = float(line["coef"]), float(line["variance"])
    half_width = student_bound(line["members"] - 2) * sqrt(variance + float(line["tau2"]))
    _, *prediction_interval = _make_interval(compared, term, mean, half_width)
    mean_with_interval = _make_interval(compared, term, mean, Z_95 * sqrt(variance))
    return term, line["members"], *mean_with_interval, *prediction_interval


def _make_interval(compared: ComparedTerms, term: str, value: float, half_width: float) -> list[float]:
    """Return a value and the ends of its interval, on the scale on which they are shown."""
    figures = [value, value - half_width, value + half_width]
    exponentials = [exp(min(figure, _LARGEST_EXPONENT)) for figure in figures]
    if compared.scale_name(term) == AUROC:  # the sites' AUROCs are compared as logits
        return [odds / (1 + odds) for odds in exponentials]
    return exponentials if compared.is_ratio(term) else figures


def site_notes(
    compared: ComparedTerms, table: Table, plan: AnalysisPlan, consenting: Mapping[int, str]
) -> Iterator[str]:
    """Yield why sites are not named, once for all terms with the same reason.

    The `table` is the exact one, or that of `redact_sites`. `consenting` has the names of the sites that
    consent, by registry index.
    """
    terms_by_note: dict[str, list[str]] = {}
    for line in table.get("heterogeneity", ()):
        for note in _note_unnamed_sites(compared, table, line, plan, consenting):
            terms_by_note.setdefault(note, []).append(compared.name_term(line))
    for note, terms in terms_by_note.items():
        yield f"for {', '.join(terms)}, {note}"


def _note_unnamed_sites(
    compared: ComparedTerms, table: Table, line: Table, plan: AnalysisPlan, consenting: Mapping[int, str]
) -> Iterator[str]:
    if not line["members"]:
        yield "no site is named, since none has an estimate of its own"
        return
    if SITES not in line:  # the estimates were never opened, not even to the members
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

    is_release = "is_redacted" in line
    if is_release:  # a release does not say which site is small
        if line["is_redacted"] and not sites:
            yield "no site is named, since a small cell of one could follow by subtraction"
        return

    # The members learn which sites are missing, and which ones a release will leave out.
    if without_estimate := sorted(consenting.keys() - {site["member"] for site in sites}):
        yield (
            f"there is no estimate for {', '.join(consenting[member] for member in without_estimate)} alone; "
            "a site may have no rows in the analysis, too few, or too little variation"
        )
    releasable = _select_releasable_sites(compared, table, line, plan)
    small_sites = ", ".join(consenting[site["member"]] for site in sites if site["is_small"])
    if small_sites and releasable:
        yield f"a release leaves out {small_sites}, for too few patients or a small cell"
    elif small_sites:
        yield f"a release names no site, since the small cells of {small_sites} would follow by subtraction"
    elif sites and not releasable:
        yield "a release names no site, since the cells of one without an estimate could be worked out"
