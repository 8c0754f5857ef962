"""The standard names of CDISC's Analysis Data Model (ADaM), in which trials are submitted.

ADSL has a row for each subject. ADTTE has one for each subject and endpoint (`PARAMCD`), with the time in
`AVAL`, and in `CNSR` 0 for an event and a positive number for censoring.
"""

from __future__ import annotations

import re
from collections.abc import Collection
from typing import Final

from ledgerfed.data.tables.table import find_name

TIME, CENSORING, ENDPOINT = "AVAL", "CNSR", "PARAMCD"
_AFTER_BASELINE: Final = re.compile(
    r"AVAL\w*|P?CHG|AD[TY]\w?|AEN\w+|CNSR|CNSDTDSC|EVNTDESC|SRC(DOM|VAR|SEQ)|TRTDUR\w*|TRT?\d*E\w*|AVGDD|"
    r"CUMDOSE|COMP\w*FL|DISCON\w+|DSRAEFL|DTH\w+|LDDTH\w+|LSTALV\w+|DC(DECOD|\w*REAS\w*)|EO[ST]\w+|VISNUMEN|"
    r"RFEN\w+|EFFFL|PPROTFL|ANL\d+FL",
    re.IGNORECASE,
)
"""Results, exposure, completion, discontinuation and death."""


def is_adam(columns: Collection[str]) -> bool:
    """Return whether a table has the ids of CDISC, or the two columns of a time to an event."""
    has_times = all(find_name(columns, name) for name in (TIME, CENSORING))
    return has_times or find_name(columns, "USUBJID") is not None


def columns_after_baseline(columns: Collection[str]) -> list[str]:
    """Return the standard columns that are filled in after randomisation; none for another kind of table."""
    return [name for name in columns if _AFTER_BASELINE.fullmatch(name)] if is_adam(columns) else []
