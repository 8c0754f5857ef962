"""A study's settings in words, and what differs from those of its predecessor."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import MISSING, asdict, fields
from pathlib import Path
from typing import Final

from ledgerfed.display.wording import Wording
from ledgerfed.errors import LedgerFedError, NotFoundError
from ledgerfed.membership.endpoint_note import read_endpoint_note
from ledgerfed.membership.message_plan import MESSAGES, MessageSettings
from ledgerfed.membership.secure_settings import mode_of
from ledgerfed.membership.settings import Settings
from ledgerfed.membership.settings_words import in_words
from ledgerfed.membership.studies.genesis import settings_of
from ledgerfed.membership.studies.record import StudyRecord
from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.node.runtime.task import task_named
from ledgerfed.protocol.privacy import SECURE_SUM

_SUBJECTS: Final = {
    "min_cell": "counts are redacted below",
    "round_to": "counts are rounded to",
    "rows_per_column": "rows for each term of a model",
    "min_sites": "fewest sites for a spread between sites",
    "keep_patients": "patients are kept where analyses differ by one or two",
    "id_col": "patients' ids",
    "visit_col": "visits",
    "cluster_col": "rows are clustered by",
    "min_members": "fewest members in a sum",
    "min_cases": "fewest cases behind an update",
    "min_series": "fewest series behind an update",
    "holders": "members that hold shares",
    "most": "most members",
    "units": "centre ± scale",
    "ranges": "rough centre ± scale",
    "cut": "extreme values are cut",
    "ridge": "ridge penalty",
    "short_term": "short-term model",
    "last_week": "it uses the same weekday a week ago",
    "window_seconds": "seconds for each step of a round",
    "anchor_every": "rounds between anchors",
}


def settings_in_words(settings: Settings) -> dict[str, str]:
    """Return finished settings by subject; that loads their task."""
    privacy = {} if settings.privacy is None else asdict(settings.privacy)
    own = task_named(settings.task_name()).settings_in_words(settings)
    mode = MESSAGES if isinstance(settings, MessageSettings) else mode_of(settings.privacy)
    first = {"task": settings.task_name(), "privacy": mode}
    usual = {one.name: one.default for one in fields(Settings) if one.default not in (MISSING, None)}
    unusual = {key: getattr(settings, key) for key in usual if getattr(settings, key) != usual[key]}
    return first | in_words(privacy) | own | in_words(unusual) | first


def for_people(settings: Mapping[str, str]) -> dict[str, str]:
    """Return settings in words as people read them: an ordinary member's size is nobody's exact count.

    A subject that is a setting's key has a plain form.
    """
    rough = ("cases", "patients") if settings.get("privacy") == SECURE_SUM else ()
    texts = {key: f"about {text} for each member" if key in rough else text for key, text in settings.items()}
    if texts.get("privacy") == SECURE_SUM:
        texts["privacy"] = Wording(SECURE_SUM, "secure aggregation")
    return {_word_subject(key): text for key, text in texts.items()}


def _word_subject(key: str) -> str:
    """Return a subject with its plain form; one with a space has a user's name, which stays."""
    return key if " " in key else Wording(key, _SUBJECTS.get(key, key.replace("_", " ")))


def proposed_in_words(record: StudyRecord, *, loads: bool) -> dict[str, str]:
    """Return a proposal's settings by subject; as they are written, unless it `loads` their task."""
    try:
        if loads:
            return settings_in_words(settings_of(record.proposal))
        document = json.loads(record.proposal.settings)
    except (LedgerFedError, ValueError, RecursionError) as error:
        return {"unreadable": Wording(str(error), "your IT can see why", is_for_it=True)}
    return in_words(document if isinstance(document, dict) else {"settings": document})


def root_settings(home: Path) -> Settings:
    """Return the settings in force of the root study; NotFoundError: this site has not kept them."""
    file, note = require_founded(home), read_endpoint_note(home)
    if note is None:
        raise NotFoundError(
            f"{home} has not kept the settings of {file.config.name!r}; run its node once while the "
            "founder's runs"
        )
    return note.decisions.in_force(file.config, len(file.places))
