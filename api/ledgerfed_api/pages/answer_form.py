"""A custodian's forms on a study's page: a button for each next command.

Internal: it may change in any release.
"""

from __future__ import annotations

import shlex
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.studies.record import Stage, StudyRecord
from ledgerfed.node.runtime.studies.exposure import Exposures
from ledgerfed.node.runtime.studies.overview import Part, StudySummary
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.sdk.datasets import SiteData
from ledgerfed.store.site_record import entries
from ledgerfed.store.study_folders import consortium_home
from ledgerfed_api.pages.review import may_approve_anew


@dataclass(frozen=True, slots=True)
class Button:
    """It sends `body` to the study's resource `route`."""

    label: str
    route: str
    body: dict[str, Any] = field(default_factory=dict)


def answer_form(study: StudySummary, record: StudyRecord) -> dict[str, Any]:
    """Return the context of a custodian's part of a study's page."""
    home = consortium_home(record.folder)
    exposures = [] if study.has_ended else Exposures(home).of(record)
    own = study.own.member if study.own else ""
    awaited = {exposure.site: exposure.earlier for exposure in exposures if own in exposure.awaited}
    return {
        "buttons": [*_buttons(study, to_hex(record.proposal.hash()), awaited)],
        "may_approve_anew": may_approve_anew(study),
        "approved_data": _approved_data(home, study.name) if may_approve_anew(study) else "",
        "may_leave": study.part in (Part.APPROVED, Part.MEMBER) and not study.has_ended,
        "may_close": not study.has_ended
        and (study.part is Part.MEMBER or (study.state == Stage.PROPOSED and study.proposer == own)),
    }


def _approved_data(home: Path, study: str) -> str:
    """Return the name of the data set in the site's newest approval; nothing for a table without one."""
    names = [entry["data"] for entry in entries(home) if entry.get("study") == study and "data" in entry]
    return str(names[-1]) if names and names[-1] in SiteData.all(home) else ""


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
