"""The service's proposal: its settings, and the users and keys that are fixed with it."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import Any, Final

from ledgerfed.data.modalities.encoder import Work
from ledgerfed.errors import ConfigurationError, InvalidValueError
from ledgerfed.membership.founder_file import Founder
from ledgerfed.membership.modality_tables import ModalitySettings
from ledgerfed.node.runtime.progress import Reporter
from ledgerfed.node.runtime.proposal import Proposal, Request
from ledgerfed.node.runtime.storage.directory import founded
from ledgerfed.options import given_for
from ledgerfed.tasks.linked.exchange.noise import require_noise
from ledgerfed.tasks.linked.folder import LinkedFolder
from ledgerfed.tasks.linked.model.users import Users, read_user_ids, read_users
from ledgerfed.tasks.linked.options import DELTA, LinkedOptions
from ledgerfed.tasks.linked.own_files import withdrawn_at
from ledgerfed.tasks.linked.progress import progress_lines
from ledgerfed.tasks.linked.service import prepare_service
from ledgerfed.tasks.linked.settings import LinkedSettings, plan_of, terms_of
from ledgerfed.tasks.risk.model.cases.units import decimal

EXPERIMENTAL: Final = "the task linked is experimental: its protocol has had no outside review"


def propose(request: Request, earlier: LinkedSettings | None = None) -> Proposal:
    """Return the settings that a request asks for, by default the `earlier` ones.

    Raises:
        LedgerFedError: an option is wrong, or the table of users cannot be linked or is too long.
    """
    if not request.source.place:
        raise ConfigurationError("name your table of users, with a row for each; add signals with --modality")
    chosen: dict[str, Any] = given_for(LinkedOptions, request.options)
    chosen |= {name: decimal(float(chosen[name])) for name in ("epsilon", "delta") if name in chosen}
    usual = earlier or LinkedSettings(name=request.name or "linked", members=request.members)
    settings = replace(usual, privacy=request.privacy, **chosen)
    _require_budget(settings)
    read_user_ids(request.source)  # it refuses at once what would fail after minutes of encoding
    modalities = {name: ModalitySettings(place) for name, place in request.modalities.items()}
    return Proposal(request.founder(settings, modalities=modalities), table_notes=(EXPERIMENTAL,))


def _require_budget(settings: LinkedSettings) -> None:
    """Raise unless a new study has a usual delta, so that its epsilon stands for one amount of noise."""
    if float(settings.delta or 0) > DELTA:
        raise InvalidValueError(
            f"delta is at most {DELTA:g}, got {settings.delta}; a larger one would weaken the epsilon that "
            f"hospitals agree to. Give --delta {DELTA:g}"
        )
    require_noise(settings.plan())


def read_service(
    home: Path, founder: Founder, settings: LinkedSettings, tell: Reporter
) -> tuple[LinkedSettings, Users]:
    """Return the service's encoded users, and the settings with what follows from them."""
    report = progress_lines(lambda line: tell("note", line), "encoding the signals", "cases")
    work = Work(on_progress=lambda _, done, total: report(done, total), withdrawn=lambda: withdrawn_at(home))
    encoders = {name: modality.chosen for name, modality in founder.modalities.items() if modality.chosen}
    users = read_users(founder.source, founder.places, encoders, work)
    return replace(settings, times=users.times, signals=users.signals), users


def found(home: Path, founder: Founder, settings: LinkedSettings, tell: Reporter) -> LinkedSettings:
    """Fix the service's users and keys, unless that is done; return the settings that follow from them."""
    if (file := founded(home)) is not None:
        terms = terms_of(plan_of(file.config))
        return replace(settings, times=terms.times, signals=terms.signals)
    _require_budget(settings)
    settings, users = read_service(home, founder, settings, tell)
    prepare_service(LinkedFolder(home), users)
    for note in users.notes:
        tell("note", note)
    count, width = users.columns.shape
    tell("table", f"your {count:,} users have {width:,} features; they are fixed with the proposal")
    return settings
