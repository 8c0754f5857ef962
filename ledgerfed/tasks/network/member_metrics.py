"""A node's log of metrics, with the tracker that its member has named."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from ledgerfed.files import require_spared
from ledgerfed.membership.federation_file import FOUNDED, read_federation_file
from ledgerfed.membership.tracking_uri import OFF, SQLITE
from ledgerfed.node.runtime.site import Site
from ledgerfed.node.runtime.storage.inputs import node_inputs
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.store.round_metrics import RoundMetrics, name_of
from ledgerfed.store.study_folders import consortium_home
from ledgerfed.tasks.network.metrics import MetricsLog
from ledgerfed.tasks.network.tracking import TrackedRun, Tracker


@contextmanager
def member_metrics(site: Site) -> Iterator[MetricsLog]:
    """Yield the log in a member's directory; if the member names a tracker, that gets each new entry."""
    uri = site.client.mlflow
    if uri is None or uri == OFF:
        yield MetricsLog(site.home)
        return
    if uri.startswith(SQLITE):
        require_spared(node_inputs(consortium_home(site.home)), [Path(uri.removeprefix(SQLITE))])
    file = read_federation_file(site.home / FOUNDED)
    place = f"{file.federation.chain_id}/{to_hex(file.federation.contract)}"

    def track(entry: RoundMetrics) -> None:
        run = TrackedRun(f"{place}/{entry.member}", name_of(entry.member, file.names))
        tracker.send(run, entry.round, entry.stage, entry.values)

    log = MetricsLog(site.home, track)
    tracker = Tracker(uri, file.config.name, log.note)
    try:
        yield log
    finally:
        tracker.close()
        for line in log.new_notes():
            site.tell("note", line)
