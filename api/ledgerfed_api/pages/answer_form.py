"""A custodian's forms on a study's page: the mapping of columns, and a button for each next command.

Internal: it may change in any release.
"""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any

from fastapi import Request

from ledgerfed.errors import InvalidValueError, LedgerFedError
from ledgerfed.membership.studies.record import Stage, StudyRecord
from ledgerfed.membership.wanted_columns import WantedColumn
from ledgerfed.node.runtime.studies.exposure import Exposures
from ledgerfed.node.runtime.studies.overview import Part, StudySummary
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.sdk.datasets import OUTCOMES, MappedColumn
from ledgerfed.sdk.drafts import TASKS
from ledgerfed_api.site_desk import SiteDesk


@dataclass(frozen=True, slots=True)
class MappingRow:
    """A `wanted` column, the `own` ones to choose from, and how it is `mapped` so far."""

    wanted: WantedColumn
    own: Sequence[str]
    mapped: MappedColumn


@dataclass(frozen=True, slots=True)
class Button:
    """It sends `body` to the study's resource `route`."""

    label: str
    route: str
    body: dict[str, Any] = field(default_factory=dict)


def mapping_rows(site: SiteDesk, data: str, wanted: Sequence[WantedColumn]) -> list[MappingRow]:
    """Return a row for each wanted column: as it is remembered, or else the own one of its name."""
    tables = site.columns(data) if wanted else {}
    known = {(one.table, one.name): one for one in site.data(data).remembered(wanted)}
    rows = []
    for one in wanted:
        own = [*tables.get(one.table, tables[OUTCOMES] if one.table == "statistics" else ())]
        same = next((name for name in own if name.casefold() == one.name.casefold()), "")
        usual = MappedColumn(table=one.table, name=one.name, column=one.name if one.name in own else same)
        rows.append(MappingRow(one, own, known.get((one.table, one.name), usual)))
    return rows


def answer_form(request: Request, study: StudySummary, record: StudyRecord) -> dict[str, Any]:
    """Return the context of a custodian's part of a study's page."""
    site, proposal = SiteDesk(request), to_hex(record.proposal.hash())
    sets, is_asked = [*site.site.datasets], study.part is Part.ASKED and bool(study.waits)
    chosen = request.query_params.get("data") or (sets[0] if len(sets) == 1 else "")
    exposures = [] if study.has_ended else Exposures(site.home).of(record)
    own = study.own.member if study.own else ""
    awaited = {one.site: one.earlier for one in exposures if own in one.awaited}
    rows, columns, trouble = list[MappingRow](), list[str](), ""
    if is_asked and chosen and study.task in TASKS:
        try:
            rows = mapping_rows(site, chosen, site.site.studies[study.name].wanted())
            columns = [] if study.task == "statistics" else [*site.columns(chosen)[OUTCOMES]]
        except LedgerFedError as error:
            trouble = str(error)
    return {
        "is_asked": is_asked,
        "runs_code": study.task not in TASKS,
        "sets": sets,
        "chosen": chosen,
        "trouble": trouble,
        "mapping": rows,
        "columns": columns,
        "proposal": proposal,
        "exposed": {one.site: one.earlier for one in exposures},
        "buttons": [] if is_asked else [*_buttons(study, proposal, awaited)],
        "may_leave": study.part in (Part.APPROVED, Part.MEMBER) and not study.has_ended,
        "may_close": not study.has_ended
        and (study.part is Part.MEMBER or (study.state == Stage.PROPOSED and study.proposer == own)),
    }


def _buttons(study: StudySummary, proposal: str, awaited: dict[str, str]) -> Iterator[Button]:
    for site, earlier in awaited.items():
        label = f"Accept that the difference from {earlier} shows the figures of {site}"
        yield Button(label, "approval", {"proposal": proposal, "expose": [site]})
    if study.wait is not None and (button := button_for(study.wait.command, proposal)) is not None:
        yield button


def button_for(command: str, proposal: str) -> Button | None:
    """Return the button that does what a waiting study's command does; None if that only shows something."""
    match shlex.split(command)[1:]:
        case ["study", "start", _]:
            return Button("Start it now with those who have approved", "start")
        case ["study", "invite", _, *members]:
            return Button(f"Invite {', '.join(members)}", "invitations", {"members": members})
        case ["study", "approve", _, "--least", least]:
            return Button(
                f"Go on with {least} members", "approval", {"proposal": proposal, "least": int(least)}
            )
        case ["study", "close", _]:
            return Button("Vote to close it", "close")
        case ["remove", member, "--study", _]:
            return Button(f"Vote to go on without {member}", "removals", {"members": [member]})
        case ["study", "show", _] | ["status", *_]:
            return None
    raise InvalidValueError(f"`{command}` has no button; run it in a terminal")
