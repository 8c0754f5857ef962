"""What holds the served federation up now: the one source of health, metrics and the dashboard's banner."""

from __future__ import annotations

from ledgerfed.runtime.health.concerns import Concern, concerns_in
from ledgerfed.runtime.health.standing import LedgerSummary
from ledgerfed.store.reading import read_round
from ledgerfed_api.view import Desk, View


def concerns_of(desk: Desk, *, at_home: bool = False) -> tuple[Concern, ...]:
    """Return the concerns now, the worst first; also before anything is indexed. It asks no chain.

    Only a reader `at_home` is told why this member sits out.

    Raises:
        StoreError: the index cannot be read.
    """
    with desk.store.database.read() as connection:
        served = desk.served(connection)
        standing = _standing(desk.view(connection, served[-1])) if served else None
    return concerns_in(desk.settings.workspace, desk.chain(), standing, at_home=at_home)


def _standing(view: View) -> LedgerSummary | None:
    """Return how the index stands; to have nothing for a sum is no absence."""
    certified = view.state.certified
    last = read_round(view.connection, view.id, certified[-1].round) if certified else None
    return LedgerSummary.of(view.state, () if last is None or view.has_sums else view.verdicts(last))
