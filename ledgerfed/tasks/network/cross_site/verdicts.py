"""Judges each site by how its own model agrees with the other sites' labels.

Rules:
0. A site counts only if its model has learnt its own rows: the agreement there is clearly positive, and the
   model beats a constant. Otherwise neither its model nor its scores are evidence.
1. A site is outvoted if its model has a negative agreement at more than half of the sites that scored it.
2. Agreements are pooled by rows. The result is clear if it is over two standard errors from 0; by chance, a
   correlation on n rows has the standard error 1 / sqrt(n).
3. An outvoted site with a clearly negative result *disagrees* if two of its opponents are not outvoted.
4. Without two such opponents, as with two sites or two equal camps, nobody knows which side is right. The
   site and its outvoted opponents are *disputed*.
5. A site *agrees* if, without the scores of those that disagree, it is not outvoted and its result is clearly
   positive. Any other site is *not judged*.
6. Two sites have unlike scales if either's model is far off at the other. A site that is unlike most others
   *disagrees* or is *disputed*, as in rules 3 and 4, whatever its agreements.
"""

from __future__ import annotations

import math
from collections.abc import Mapping
from enum import StrEnum
from typing import Final

from ledgerfed.tasks.network.cross_site.local import Score

type Scores = Mapping[str, Score]
"""The scores of one model, by the site that has evaluated it."""
STANDARD_ERRORS: Final = 2
LEAST_OPPONENTS: Final = 2


class SiteVerdict(StrEnum):
    """What a cross-site evaluation says of a site."""

    AGREES = "agrees"
    DISAGREES = "disagrees"
    DISPUTED = "disputed"
    NOT_JUDGED = "not judged"


def has_learnt(own: Score) -> bool:
    """Return whether a site counts, from its score of its own model (rule 0)."""
    is_clear = own.agreement * math.sqrt(own.rows) > STANDARD_ERRORS
    return own.gap is None and is_clear and not own.fits_poorly


def find_unlike_scales(matrix: Mapping[str, Scores]) -> dict[str, list[str]]:
    """Return the sites whose scale is unlike that of most others, each with those others (rule 6)."""
    far_off = [{site, other} for site in matrix for other, score in matrix[site].items() if score.is_far_off]
    unlike = {}
    for site, scores in matrix.items():
        opponents = [other for other in scores if {site, other} in far_off]
        if 2 * len(opponents) > len(scores):
            unlike[site] = opponents
    return unlike


def judge_scales(unlike: Mapping[str, list[str]]) -> dict[str, SiteVerdict]:
    """Return the verdicts of the sites that `find_unlike_scales` has returned."""
    verdicts = {}
    for site, opponents in unlike.items():
        is_outnumbered = len(opponents - unlike.keys()) >= LEAST_OPPONENTS
        verdicts[site] = SiteVerdict.DISAGREES if is_outnumbered else SiteVerdict.DISPUTED
    return verdicts


def judge_sites(matrix: Mapping[str, Scores]) -> dict[str, SiteVerdict]:
    """Return each site's verdict by rules 1 to 5, from the other sites' scores that count."""
    outvoted = {site for site, scores in matrix.items() if _is_outvoted(scores)}
    contradicted = {site for site in outvoted if _z_score(matrix[site]) < -STANDARD_ERRORS}
    disagreeing, disputed = set[str](), set[str]()
    for site in contradicted:
        opponents = negative_scores(matrix[site]).keys()
        if len(opponents - outvoted) >= LEAST_OPPONENTS:  # rule 3
            disagreeing.add(site)
        else:  # rule 4
            disputed |= {site, *(opponents & outvoted)}

    verdicts = {}
    for site, scores in matrix.items():
        trusted = {other: score for other, score in scores.items() if other not in disagreeing}
        if site in disagreeing:
            verdicts[site] = SiteVerdict.DISAGREES
        elif site in disputed and _is_outvoted(trusted):
            verdicts[site] = SiteVerdict.DISPUTED
        elif trusted and not _is_outvoted(trusted) and _z_score(trusted) > STANDARD_ERRORS:  # rule 5
            verdicts[site] = SiteVerdict.AGREES
        else:
            verdicts[site] = SiteVerdict.NOT_JUDGED
    return verdicts


def negative_scores(scores: Scores) -> Scores:
    """Return the scores of the sites whose labels a model points against."""
    return {site: score for site, score in scores.items() if score.agreement < 0}


def total_rows(scores: Scores) -> int:
    """Return on how many rows a model was scored."""
    return sum(score.rows for score in scores.values())


def pooled_agreement(scores: Scores) -> float:
    """Return the mean of one or more agreements, weighted by rows."""
    return sum(score.agreement * score.rows for score in scores.values()) / total_rows(scores)


def _is_outvoted(scores: Scores) -> bool:
    return 2 * len(negative_scores(scores)) > len(scores)


def _z_score(scores: Scores) -> float:
    return pooled_agreement(scores) * math.sqrt(total_rows(scores))
