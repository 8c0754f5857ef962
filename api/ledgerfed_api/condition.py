"""What holds the served federation up now: the one source of health, metrics and the dashboard's banner."""

from __future__ import annotations

from ledgerfed.runtime.concerns import Concern, concerns_in
from ledgerfed.runtime.standing import Standing
from ledgerfed_api.view import Desk


def concerns_of(desk: Desk) -> tuple[Concern, ...]:
    """Return the concerns now, the worst first; also before anything is indexed. It asks no chain.

    Raises:
        StoreError: the index cannot be read.
    """
    with desk.store.database.read() as connection:
        served = desk.served(connection)
        standing = Standing.of(desk.view(connection, served[-1]).state) if served else None
    return concerns_in(desk.settings.workspace, desk.chain(), standing)
