"""Finds a member's model family and modalities in its newest admitted update that this server has."""

from __future__ import annotations

from contextlib import suppress

from ledgerfed.errors import NotFoundError, StoreError
from ledgerfed.results.member_models import MemberModel, has_modalities, read_model
from ledgerfed.store.reading import read_round, read_salts
from ledgerfed_api.statements import LOOK_BACK
from ledgerfed_api.view import View


def newest_model(view: View, node: int) -> MemberModel | None:
    """Return what a member's newest admitted update tells; None without one, or if updates do not tell."""
    config = view.config
    if config is None or not has_modalities(config):
        return None
    for record in read_salts(view.connection, view.id, node, limit=LOOK_BACK):  # rounds with its update
        with suppress(NotFoundError, StoreError):  # one lost or damaged file must not spoil a list of members
            found = read_round(view.connection, view.id, record.round)
            manifest = None if found is None else view.decided(found)
            if manifest is None:
                continue
            for opening in view.evidence(manifest).openings:
                if opening.index == node and (
                    model := read_model(config, manifest, opening, view.store.blobs.get)
                ):
                    return model
    return None
