"""A site's consent to appear by name beside its own estimates: the option, and what it opens.

It holds for one study. The member signs it with its size, and the roster records it.
"""

from __future__ import annotations

from typing import Final

from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan

NAMED: Final = "named"
WHAT_NAMING_OPENS: Final = (
    "where the plan compares sites, this site's own estimates and standard errors appear under its name, "
    "also in reports for the public. Members and auditors see them even if they rest on few patients, whose "
    "outcomes they can then show. The consent holds for this study, and is final once it starts"
)


def can_name_sites(plan: object) -> bool:
    """Return whether a configuration's plan has an analysis in which consenting sites are named."""
    if not isinstance(plan, AnalysisPlan) or not plan.rule_set.names_sites:
        return False
    return bool(plan.validations) or any(fit.methods.heterogeneity for fit in plan.regressions)
