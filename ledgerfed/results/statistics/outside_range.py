"""How a study's results come to say that a site has treated values outside the plan's range as missing.

Rules:
- the site names the columns in the `reason` of its signed approval, which every release keeps and audits;
- the approval says what was chosen, and not how many values it concerned, or whether any;
- these values count among the missing ones. A total of their own would be one site's count whenever only one
  site has made the choice;
- the note follows from the plan and the approvals alone, so it is the same in exact and released results.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace
from typing import Final

from ledgerfed.display.notes import decisive
from ledgerfed.protocol.charter import LONGEST_TEXT, Answer, Charter, Stance
from ledgerfed.results.statistics.labels import column_label
from ledgerfed.results.statistics.result import AnalysisResult

_OPENING: Final = "values outside the plan's range are treated as missing in "
"""Signed approvals have these words, so they never change."""
_ANY_COLUMN: Final = _OPENING + "many columns"


def statement_on(columns: Sequence[str]) -> str:
    """Return what a site signs if it has made the choice for these columns; empty for none."""
    if not columns:
        return ""
    statement = _OPENING + ", ".join(map(repr, columns))
    return statement if len(statement) <= LONGEST_TEXT else _ANY_COLUMN


def signed_statements(charter: Charter | None, answers: Iterable[Answer]) -> frozenset[str]:
    """Return those in the founders' approvals; one that crossed the study's start is among the `answers`."""
    founding = {signed.answer.author: signed.answer for signed in charter.approvals} if charter else {}
    statements = set()
    for answer in (*founding.values(), *answers):
        holds = answer.author in founding and answer.number >= founding[answer.author].number
        if holds and answer.stance is Stance.APPROVE and answer.reason.startswith(_OPENING):
            statements.add(answer.reason)
    return frozenset(statements)


def with_range_note(result: AnalysisResult, statements: Collection[str]) -> AnalysisResult:
    """Return a result with a note on the plan's columns that the statements name; no other text is shown."""
    if result.plan is None or not result.rows:
        return result
    columns = [
        column_label(variable)
        for variable in result.plan.variables
        if not variable.levels and not variable.expression
        if any(text == _ANY_COLUMN or repr(variable.name) in text for text in statements)
    ]
    if not columns:
        return result
    note = decisive(
        f"at one or more sites, values of {', '.join(columns)} outside the plan's range were treated as "
        "missing in this study; they count among the missing values and the incomplete rows"
    )
    return replace(result, notes=(note, *result.notes))
