"""The member's ranked list of risks as a page; nobody but its owner may see it."""

from __future__ import annotations

import re
from typing import Any, Final
from urllib.parse import urlencode

from ledgerfed.display.wording import error_wording
from ledgerfed.errors import LedgerFedError
from ledgerfed.report.page_reader import PageReader
from ledgerfed_api.own_risks import OwnRisks

ROWS: Final = 50
_OPERATOR: Final = PageReader()
_NO_LIST: Final = "there is no certified model yet, or this site's data cannot be read"


def ranked_list(
    own: OwnRisks,
    search: str,
    start: int,
    *,
    everybody: bool,
    of_round: int | None = None,
    reader: PageReader = _OPERATOR,
) -> dict[str, Any]:
    """Return ROWS risks from the place `start` on, of the ids that contain `search`, or why there are none.

    Units whose outcome is known are left out, unless they are asked for or there are no others.
    """
    try:
        ranking = own.ranking_in_words(of_round, reader.labels)
    except LedgerFedError as error:
        return {"problem": error_wording(error, _NO_LIST), "reader": reader}
    found = [risk for risk in ranking.risks if search.casefold() in risk.unique_id.casefold()]
    shown = found if search or everybody else [risk for risk in found if not risk.outcome_known] or found

    pinned = {} if of_round is None else {"round": of_round}

    def link(to: int) -> str:
        return "/risks?" + urlencode({"search": search, "everybody": int(everybody), "start": to, **pinned})

    return {
        "problem": None,
        "reader": reader,
        "ranking": ranking,
        "search": search,
        "pinned": "" if of_round is None else f"&round={of_round}",
        "start": start,
        "rows": shown[start : start + ROWS],
        "count": len(shown),
        "left_out": len(found) - len(shown),
        "doubtful": [risk.unique_id for risk in shown if risk.doubts and risk.risk is not None],
        "without_risk": [risk.unique_id for risk in shown if risk.risk is None],
        "timed": any(risk.ds is not None for risk in shown),
        "higher": link(max(0, start - ROWS)) if start else None,
        "lower": link(start + ROWS) if start + ROWS < len(shown) else None,
        "when": _when,
    }


def _when(ds: str | float | None) -> str:
    """Return a time without a midnight, or seconds that are zero."""
    if not isinstance(ds, str):
        return f"{ds:.15g}"
    return re.sub(r"T00:00:00$|(?<=T\d\d:\d\d):00(?!\.)", "", ds).replace("T", " ")
