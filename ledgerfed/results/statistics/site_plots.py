"""The named sites' estimates as forest plots and as tables for people.

A site may consent that its own estimate of a regression's term, or of a validation's measure, is shown under
its name. The analysis's result then has up to two further tables, which `statistics.sites` has made:
- SITES, with a row for each `term` and `site`: its `estimate`, and the `lower` and `upper` end of its 95 %
  interval. In a validation, the `term` is the measure, such as "auroc";
- SITE_SUMMARY, with a row for each `term`: the number of `sites`, their random-effects mean with its
  interval in the same three columns, and the prediction interval for a new site.

Both are already on the scale on which they are shown, such as that of odds ratios.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from typing import Final

from ledgerfed.consensus.totals.statistics.named_sites import SITES
from ledgerfed.results.statistics.kinds.table import compared_terms, labels_of
from ledgerfed.results.statistics.parts import Part
from ledgerfed.results.statistics.result import AnalysisResult
from ledgerfed.results.statistics.sites import SITE_SUMMARY
from ledgerfed.results.statistics.text import with_interval
from ledgerfed.results.value import Estimate, ForestPlot, Grid

_CAPTION_OF_SITES: Final = "Each site's estimate from its own rows, with its 95 % interval."
_CAPTION_OF_SUMMARY: Final = (
    "Below them are the random-effects mean, and the 95 % prediction interval for a new site."
)


def site_forests(result: AnalysisResult) -> Iterator[ForestPlot]:
    """Yield a plot for each term or measure with named sites: their estimates, and below any summary."""
    compared = compared_terms(result.analysis)
    sites_part, summary_part = result.part(SITES), result.part(SITE_SUMMARY)
    if compared is None or sites_part is None:
        return
    sites = sites_part.records()
    summaries = summary_part.records() if summary_part else []
    labels = labels_of(result)  # readable names of a regression's terms
    terms_in_order = dict.fromkeys(row["term"] for row in sites)
    for term in terms_in_order:
        site_estimates = [
            Estimate(row["site"], row["estimate"], row["lower"], row["upper"])
            for row in sites
            if row["term"] == term
        ]
        pooled = []
        if summary := next((row for row in summaries if row["term"] == term), None):
            mean = summary["estimate"]
            pooled = [
                Estimate(f"Mean of {summary['sites']} sites", mean, summary["lower"], summary["upper"]),
                Estimate("A new site", mean, summary["prediction_lower"], summary["prediction_upper"]),
            ]

        title = f"By site: {compared.describe(term, labels.get(term, term))}"
        caption = f"{title}. {_CAPTION_OF_SITES}"
        if pooled:
            caption += f" {_CAPTION_OF_SUMMARY}"
        yield ForestPlot(
            title=title,
            x_title=compared.scale_name(term),
            estimates=[*site_estimates, *pooled],
            caption=caption,
            of_ratios=compared.is_ratio(term),
            reference=compared.reference(term),
            summaries=len(pooled),
        )


def site_grid(result: AnalysisResult, part: Part) -> Grid | None:
    """Return the named estimates or their summary with each cell as a text; None for another part."""
    compared = compared_terms(result.analysis)
    if compared is None or part.name not in (SITES, SITE_SUMMARY):
        return None
    site_column = part.header[1]  # the site's name, or in the summary the number of sites
    header = ["measure", site_column, "estimate (95 % CI)"]
    if part.name == SITE_SUMMARY:
        header.append("at a new site (95 % prediction interval)")
    rows = []
    for row in part.records():
        format_estimate = partial(with_interval, row["estimate"], is_ratio=compared.is_ratio(row["term"]))
        cells = [
            compared.describe(row["term"], row["term"]),
            str(row[site_column]),
            format_estimate(row["lower"], row["upper"]),
        ]
        if part.name == SITE_SUMMARY:
            cells.append(format_estimate(row["prediction_lower"], row["prediction_upper"]))
        rows.append(tuple(cells))
    return Grid(tuple(header), tuple(rows), part.title)
