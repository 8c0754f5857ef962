"""Refuses forecasts and risks where a federation runs a plan or a plug-in task, without loading the task."""

from __future__ import annotations

from ledgerfed.errors import NotFoundError
from ledgerfed.membership.federation_file import FOUNDED, read_federation_file
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.task import CONSORTIUM, LINKED
from ledgerfed.store.directory_version import require_known
from ledgerfed_api.view import Desk


def refuse_plug_in(config: FederationConfig | None) -> None:
    """Raise NotFoundError if the configuration names a plug-in task."""
    if config is not None and config.plug_in is not None:
        certified = "rounds/latest/model for the certified model"
        raise NotFoundError(
            f"this federation runs the plug-in task {config.plug_in}, so ledgerfed has no forecasts or "
            f"risks of it; see {'results for the totals' if config.plan else certified}, or use the "
            "plug-in's own package"
        )


def _require_predictions(config: FederationConfig | None) -> None:
    refuse_plug_in(config)
    if config is not None and config.task_name == CONSORTIUM:
        raise NotFoundError(
            "a consortium has no forecasts or risks of its own; /v1/studies links its studies'"
        )
    if config is not None and config.task_name == LINKED:
        raise NotFoundError(
            "this study runs the task linked; its service gets risks by POST /v1/linked-risks, and a "
            "hospital's scores are among the results",
            plain="this study has no forecasts or risk list; see its results",
        )
    if config is not None and config.plan is not None:
        raise NotFoundError("this federation computes statistics, and has no forecasts or risks; see results")


def refuse_plug_in_at(desk: Desk) -> None:
    """Raise NotFoundError for a plug-in or a plan in the served directory, or else in the newest index."""
    file = desk.settings.workspace / FOUNDED
    if file.is_file():
        require_known(file.parent)
        _require_predictions(read_federation_file(file).config)
        return
    with desk.read() as connection:
        for record in desk.served(connection)[-1:]:
            _require_predictions(desk.view(connection, record).config)
