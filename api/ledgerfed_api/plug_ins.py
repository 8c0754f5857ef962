"""Refuses forecasts and risks where a federation runs a plug-in task, without loading the plug-in.

Internal: it may change in any release.
"""

from __future__ import annotations

from ledgerfed.errors import NotFoundError
from ledgerfed.membership.federation_file import FOUNDED, read_federation_file
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.store.directory_version import require_known
from ledgerfed_api.view import Desk


def refuse_plug_in(config: FederationConfig | None) -> None:
    """Raise NotFoundError if the configuration names a plug-in task."""
    if config is not None and config.plug_in is not None:
        raise NotFoundError(
            f"this federation runs the plug-in task {config.plug_in}, so ledgerfed has no forecasts or "
            "risks of it; see rounds/latest/model for the certified model, or use the plug-in's own package"
        )


def refuse_plug_in_at(desk: Desk) -> None:
    """As `refuse_plug_in`, for the federation of the served directory, or else the newest that is indexed."""
    file = desk.settings.workspace / FOUNDED
    if file.is_file():
        require_known(file.parent)
        refuse_plug_in(read_federation_file(file).config)
        return
    with desk.read() as connection:
        for record in desk.served(connection)[-1:]:
            refuse_plug_in(desk.view(connection, record).config)
