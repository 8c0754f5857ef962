"""Says why the predictors or outcomes of a validation may be at fault, and not its model.

A site that codes a column in another way makes a good model look bad. Such *doubts* open the findings, and
then calibration gets no verdict. They come from:
1. the result's `own_doubts`, which a site has found in its own rows, and which only that site sees;
2. the predictors. A validation on one site's table has ready sentences, its `doubts`. Across sites there are
   only the result's `inputs`, whose keys say how well the predictors could be read (`PredictorsRead`);
3. the outcome: a named site has an AUROC below chance, or the sites' AUROCs differ widely.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from ledgerfed.consensus.totals.statistics.named_sites import SITES
from ledgerfed.protocol.statistics.certified_model import PredictorsRead
from ledgerfed.protocol.statistics.validation import Validation
from ledgerfed.results.statistics.methods import HETEROGENEITY
from ledgerfed.results.statistics.result import AnalysisResult

_SIGNIFICANCE_LEVEL: Final = 0.001
"""For the test that the sites differ; strict, since small sites give a wide tau by chance, and a doubt
withholds the verdict."""
_WIDE_TAU: Final = 0.4
"""Tau is the SD of the sites' true AUROCs, on the logit scale. Around an AUROC of 0.75, sites then range from
0.58 to 0.87."""
_FAULTS: Final = {
    PredictorsRead.LACKING: "lacks a predictor of the model, or cannot read it",
    PredictorsRead.SUSPECTED: "may record a predictor in another unit or coding",
    PredictorsRead.SPARSE: "has no usable value of a predictor in many of its rows",
}


def doubts_of(result: AnalysisResult, analysis: Validation) -> list[str]:
    """Return the sentences with which the findings start; none if the inputs seem sound."""
    predictor_doubts = result.doubts or [
        f"At least one site {fault}; that site's own results name it."
        for how_read, fault in _FAULTS.items()
        if how_read in result.inputs
    ]
    doubts = (*result.own_doubts, *predictor_doubts, *_doubt_outcomes(result, analysis))
    return list(dict.fromkeys(doubts))  # a site may have found in its own rows what the result shows too


def on_reversed_site(site: str, analysis: Validation) -> str:
    """Return the sentence on a site whose AUROC has its whole interval below one half."""
    return f"At {site}, the AUROC is clearly below 0.5: check which value of {analysis.outcome} is the event."


def _doubt_outcomes(result: AnalysisResult, analysis: Validation) -> Iterator[str]:
    """Yield the signs, in the result's further tables, that a site codes the outcome in another way."""
    if named_sites := result.part(SITES):  # a row for each named site and measure (`term`)
        for estimate in named_sites.records():
            if estimate["term"] == "auroc" and estimate["upper"] < 0.5:
                yield on_reversed_site(estimate["site"], analysis)
    if heterogeneity := result.part(HETEROGENEITY):  # a row for each measure; too few sites give no `p`
        for row in heterogeneity.records():
            sites_differ = row["p"] is not None and row["p"] < _SIGNIFICANCE_LEVEL
            if row["measure"] == "auroc" and sites_differ and row["tau2"] > _WIDE_TAU**2:
                yield f"The AUROC differs widely between sites: check that all code {analysis.outcome} alike."
