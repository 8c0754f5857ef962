"""The results of a federation of the scheme `sum`, read from the index and its documents.

Internal: it may change in any release.
"""

from __future__ import annotations

from contextlib import suppress

from ledgerfed.audit.study import Study
from ledgerfed.errors import NotFoundError, StoreError
from ledgerfed.network.peers_note import read_note
from ledgerfed.protocol.model import decode_model
from ledgerfed.protocol.transcript import Phase
from ledgerfed.runtime.health.standing import STOPPED_SECONDS
from ledgerfed.store.records import RoundRecord
from ledgerfed_api.view import View


def study_of(view: View, *, is_released: bool) -> tuple[RoundRecord, Study]:
    """Return the newest certified round, or genesis, with the plan as far as it had come then.

    Raises:
        NotFoundError: the federation runs no plan, or that round's model is not here yet.
    """
    config = view.newest_config()
    if config.plan is None:
        raise NotFoundError("this federation runs no plan of analyses; see rounds/latest/model")
    found = view.round("latest")
    if not found.number:
        return found, Study(config, config.genesis_model(), is_released)
    if found.model is None or not view.store.blobs.has(found.model):
        raise NotFoundError(f"the tables of round {found.number} are not here yet; try again")
    return found, Study(config, decode_model(view.store.blobs.get(found.model)), is_released)


def study_as_known(view: View) -> Study | None:
    """Return how far the plan is; None if there is none, or it cannot be read here."""
    with suppress(NotFoundError, StoreError):  # the overview must not fail for it; the results say why
        return study_of(view, is_released=True)[1] if view.has_plan else None
    return None


def awaited(view: View, study: Study) -> list[int] | None:
    """Return the members without whom the next sum cannot begin; None if no running node here can tell."""
    if study.state in ("finished", "halted") or view.state.phase != Phase.OPEN:
        return []
    try:
        age, note = read_note(view.store.directory)
        seen = note["under_way"]
        is_current = age < STOPPED_SECONDS and (seen["round"], seen["phase"]) == (
            view.state.round,
            Phase.OPEN,
        )
        return [node for node in study.config.summands if node not in seen["heard"]] if is_current else None
    except (OSError, ValueError, KeyError, TypeError):  # no node has run here, or it has not begun
        return None
