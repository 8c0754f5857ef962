"""How a model's performance differs between sites, and what a new site can expect.

The certified table has under `heterogeneity` one line for each `measure` (`statistics.sites`). It says how
many sites (`members`) have an estimate of their own, and has Cochran's `q`, the variance between sites
`tau2`, and the random-effects mean `coef` with its `variance`. These four are None where so few sites stand
behind them that a site's own estimate could show.

The prediction interval is that of Higgins, Thompson and Spiegelhalter (2009), with Student's t on k - 2
degrees of freedom for k sites. The AUROC is pooled on the logit scale; `tau2` stays there, and the rest is
transformed back.
"""

from __future__ import annotations

from math import sqrt, tanh
from typing import Any, Final

from ledgerfed.results.statistics.curves import chi_square_tail
from ledgerfed.results.statistics.methods import HETEROGENEITY
from ledgerfed.results.statistics.parts import Part
from ledgerfed.results.statistics.student import student_bound
from ledgerfed.results.statistics.words import Z_95, Row, Table

MEASURE_NAMES: Final = {"auroc": "AUROC", "intercept": "calibration intercept", "slope": "calibration slope"}
_HEADER: Final = (
    *("measure", "sites", "Q", "df", "p", "I2", "tau2"),
    *("estimate", "lower", "upper", "new_site_lower", "new_site_upper"),
)


def spread_part(table: Table) -> Part:
    """Return Cochran's test, the random-effects mean and the prediction interval of each measure."""
    rows = tuple(_make_row(line) for line in table["heterogeneity"])
    return Part(HETEROGENEITY, "Heterogeneity between sites, in all patients", _HEADER, rows)


def _make_row(line: Table) -> Row:
    """Return a measure's row under the _HEADER, with None for each figure that the line does not give."""
    sites = line["members"]
    record: dict[str, Any] = {"measure": line["measure"], "sites": sites}
    if line["q"] is not None:
        q, df = float(line["q"]), sites - 1
        record |= {"Q": q, "df": df, "p": chi_square_tail(q, df), "tau2": float(line["tau2"])}
        record["I2"] = 1 - df / q if q > df else 0.0  # the share of the variation that is beyond chance
    if line["coef"] is not None:
        mean, variance = float(line["coef"]), max(0.0, float(line["variance"]))
        half_width = Z_95 * sqrt(variance)
        values = {"estimate": mean, "lower": mean - half_width, "upper": mean + half_width}
        if sites > 2:
            prediction_half_width = student_bound(sites - 2) * sqrt(record["tau2"] + variance)
            values["new_site_lower"] = mean - prediction_half_width
            values["new_site_upper"] = mean + prediction_half_width
        if line["measure"] == "auroc":  # the inverse of the logit, in a form that cannot overflow
            values = {name: (1 + tanh(logit / 2)) / 2 for name, logit in values.items()}
        record |= values
    return tuple(record.get(column) for column in _HEADER)
