"""Finds where censoring speaks against the calibration figures of a validation.

A risk can refer to a time, the *horizon*. A row is *censored* if its follow-up ends earlier without an event.
Other rows are then weighted to stand for it (inverse probability of censoring weights). That can
fail in two ways, for which the result's headline warns and withholds its verdict on calibration:

1. short follow-up: a site followed nobody of a group to the horizon. If other sites' rows stand for these,
   the group's stratum counts them as `short`. Else, as always before rules 11, they are left out, and count
   as `unfollowed` and not among its `rows`;
2. censoring by risk: the weights assume that censoring does not depend on the risk. If it does, they move the
   mean predicted risk, which is known for all rows.
"""

from __future__ import annotations

from collections.abc import Sequence
from math import sqrt
from typing import Final

import numpy as np

from ledgerfed.results.statistics.validation.groups import Groups, Record, design_effect, leading_record
from ledgerfed.results.statistics.words import Z_95, Table

SHORT_FOLLOW_UP, CENSORED_BY_RISK = "short_follow_up", "is_censored_by_risk"
"""The keys of the two findings in a result's table."""
MOST_UNFOLLOWED: Final = 0.03
"""Short follow-up in a larger share of a group's rows can bias its observed risk visibly."""


def censoring_findings(groups: Groups, records: Sequence[Record]) -> Table:
    """Return the names of the groups with short follow-up, and whether the leading one is censored by risk.

    `records` are the result's rows, one for each group; only a group whose estimates are shown there is
    named.
    """
    strata = groups.by_name
    estimated = [record["group"] for record in records if record["observed"] is not None]
    return {
        SHORT_FOLLOW_UP: [name for name in estimated if _has_short_follow_up(strata[name])],
        CENSORED_BY_RISK: _is_censored_by_risk(strata[leading_record(records)["group"]]),
    }


def _has_short_follow_up(stratum: Table) -> bool:
    return bool(
        stratum["unfollowed"] + stratum.get("short", 0)
        > MOST_UNFOLLOWED * (stratum["rows"] + stratum["unfollowed"])
    )


def _is_censored_by_risk(stratum: Table) -> bool:
    """Return whether the weights move the mean risk beyond chance, and by enough to matter.

    It matters if it is more than the standard error of the observed share of events.
    """
    all_rows, censored = stratum["rows"], stratum["censored"]
    if not 0 < censored < all_rows:
        return False

    # The `bins` divide the rows by risk. A bin's `expected` is the sum of its risks; the stratum's, the mean.
    keys = "rows", "expected", "event_weight", "non_event_weight"
    bins = [[float(cell[key]) for key in keys] for cell in stratum["bins"] if cell["rows"]]
    rows, total_risks, event_weights, non_event_weights = np.array(bins).T
    risk_deviations = total_risks / rows - float(stratum["expected"])
    # The weighted mean risk less the plain one; the weights add up to the number of rows.
    shift = risk_deviations @ (event_weights + non_event_weights) / all_rows

    # Weights of mean 1, of which the censored ones are 0, vary by at least the odds of censoring. The design
    # effect, by which they raise the variance of the observed share, can show that they vary more.
    odds_of_censoring = censored / (all_rows - censored)
    variance_of_weights = max(odds_of_censoring, design_effect(stratum) - 1)
    shift_by_chance = Z_95 * sqrt(variance_of_weights * (rows @ risk_deviations**2)) / all_rows
    return bool(shift**2 > max(shift_by_chance**2, float(stratum["observed"]["variance"])))
