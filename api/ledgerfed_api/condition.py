"""What holds the served federation up now: the one source of health, metrics and the dashboard's banner."""

from __future__ import annotations

from pathlib import Path
from typing import Final

from ledgerfed.node.runtime.health.concerns import (
    CERTIFICATE_EXPIRES,
    CHAIN_AWAY,
    DISK_FULL,
    HOST_WAITS,
    INVALID_BLOCK,
    LINK_FAILS,
    MAIL_FAILS,
    NODE_STOPPED,
    POLICY_DAMAGED,
    ROUNDS_LACKING,
    STUDY_FAILS,
    STUDY_HELD_UP,
    STUDY_WAITS,
    Concern,
    concerns_in,
)
from ledgerfed.node.runtime.health.standing import LedgerSummary
from ledgerfed.store.reading import read_round
from ledgerfed_api.view import Desk, View

OF_THE_NODE: Final = (
    DISK_FULL,
    NODE_STOPPED,
    INVALID_BLOCK,
    ROUNDS_LACKING,
    HOST_WAITS,
    CHAIN_AWAY,
    CERTIFICATE_EXPIRES,
    LINK_FAILS,
    POLICY_DAMAGED,
    MAIL_FAILS,
)
"""The kinds of concern that bear on every study of a node, and tell nothing of any."""
OF_STUDIES: Final = (STUDY_FAILS, STUDY_HELD_UP, STUDY_WAITS)
"""The kinds that a server tells study by study, so that each reader learns only of its own."""


def concerns_of(desk: Desk, *, at_home: bool = False) -> tuple[Concern, ...]:
    """Return the concerns now, the worst first; also before anything is indexed. It asks no chain.

    Only a reader `at_home` is told why this member sits out.

    Raises:
        StoreError: the index cannot be read.
    """
    with desk.store.database.read() as connection:
        served = desk.served(connection)
        standing = _standing(desk.view(connection, served[-1])) if served else None
    return concerns_in(desk.settings.workspace, desk.chain(), standing, at_home=at_home, with_studies=False)


def study_concerns(folder: Path, *, at_home: bool) -> tuple[Concern, ...]:
    """Return the concerns of a study's rounds that its state does not tell; it opens no index."""
    found = concerns_in(folder, at_home=at_home, with_studies=False)
    return tuple(one for one in found if one.kind not in (*OF_THE_NODE, *OF_STUDIES))


def _standing(view: View) -> LedgerSummary | None:
    """Return how the index stands; to have nothing for a sum is no absence."""
    certified = view.state.certified
    last = read_round(view.connection, view.id, certified[-1].round) if certified else None
    return LedgerSummary.of(view.state, () if last is None or view.has_sums else view.verdicts(last))
