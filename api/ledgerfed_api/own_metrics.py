"""The metrics that the member's own client has reported, from the file in the served directory."""

from __future__ import annotations

from functools import lru_cache
from pathlib import Path

from ledgerfed.node.runtime.storage.inputs import file_stamp
from ledgerfed.store.metrics import METRICS, StoredMetrics, read_metrics
from ledgerfed.store.round_metrics import standing
from ledgerfed_api.view import View


def metrics_of(view: View) -> StoredMetrics:
    """Return the entries of the indexed branch, by round, stage and member; raises as `read_metrics`."""
    directory = view.store.directory
    stored = _read(directory, file_stamp(directory / METRICS))
    certified = {done.round: done.model for done in view.state.certified}
    return StoredMetrics(tuple(standing(stored.entries, view.begun().model, certified)), stored.notes)


@lru_cache(maxsize=4)
def _read(directory: Path, _stamp: tuple[int, int] | None) -> StoredMetrics:
    return read_metrics(directory)
