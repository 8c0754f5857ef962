"""What a simulation leaves of each round besides its result: in a workspace, and with MLflow."""

from __future__ import annotations

import secrets
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Final

from ledgerfed.node.simulation.loop import NAME
from ledgerfed.node.simulation.record import PlayedRound
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.store.round_metrics import by_round, weighted_means
from ledgerfed.tasks.network.files import note_certified
from ledgerfed.tasks.network.metrics import MetricsLog
from ledgerfed.tasks.network.tracking import TrackedRun, Tracker

MEAN: Final = "weighted mean"
"""The name of the run under which the members' runs stand."""


@contextmanager
def recording(
    metrics: MetricsLog, names: Sequence[str], *, workspace: Path | None, mlflow: str | None
) -> Iterator[Callable[[PlayedRound], None]]:
    """Yield what takes each round when it is over; raises as `Tracker`."""
    tracker = None if mlflow is None else Tracker(mlflow, NAME, metrics.note)
    mean = TrackedRun(secrets.token_hex(16), MEAN)
    runs = [TrackedRun(f"{mean.key}/{index}", name, mean) for index, name in enumerate(names)]
    certified: dict[int, bytes] = {}

    def record(played: PlayedRound) -> None:
        if workspace is not None and isinstance(played.result, Manifest):
            certified[played.number] = played.result.hash()
            note_certified(workspace, certified)
        if tracker is None:
            return
        entries = (one for one in metrics.entries() if one.round == played.number)
        for (number, stage), group in by_round(entries).items():
            tracker.send(mean, number, stage, weighted_means(group))
            for one in group:
                tracker.send(runs[one.member], number, stage, one.values)

    try:
        yield record
    finally:
        if tracker is not None:
            tracker.close()
