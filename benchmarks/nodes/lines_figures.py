"""The figures of a network study behind the relay, read from the nodes' events, files and processes."""

from __future__ import annotations

import re
import time
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

import numpy as np
import psutil
from support.lines.sites import Event, Site, Sites

import ledgerfed as lf
from ledgerfed.consensus import needed_shards
from ledgerfed.consensus.history import held_openings
from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.reputation import ONE

STUDY = "net"


@dataclass(frozen=True, slots=True)
class Transfers:
    """What the lines carried in one certified round.

    Attributes:
        update_bytes: the mean size of an update's shards.
        seconds: from the first opening until every site has stored every shard; infinite if one has not.
        needed_seconds: what the busiest line needs if it carries each shard once for each receiver.
        certified_seconds: from the first opening until the founder has the certified round.
        updates_sent: all bytes of each uplink until the next round's first opening, over `update_bytes`.
    """

    round: int
    update_bytes: float
    seconds: float
    needed_seconds: float
    certified_seconds: float
    updates_sent: tuple[float, ...]


@dataclass(frozen=True, slots=True)
class Figures:
    """One study; memory, disk and reputation are those of the worst site.

    Attributes:
        rejections: for each certified round, the updates that were due and not admitted.
    """

    finished_sites: int
    aborts: int
    rejections: tuple[int, ...]
    reputation_lost: float
    memory_bytes: int
    disk_bytes: int
    transfers: tuple[Transfers, ...]


def read_figures(sites: Sites, *, all_listen: bool) -> Figures:
    """Return the figures so far; the nodes must still run."""
    manifests = lf.open(sites[0].directory, study=STUDY).manifests()
    return Figures(
        finished_sites=count_finished(sites),
        aborts=count_aborts(sites),
        rejections=tuple(sum(verdict.is_left_out for verdict in manifest.verdicts) for manifest in manifests),
        reputation_lost=_reputation_lost(sites, manifests),
        memory_bytes=max(map(_peak_memory, sites)),
        disk_bytes=max(map(_disk, sites)),
        transfers=tuple(_transfers(sites, manifest, all_listen) for manifest in manifests),
    )


def count_finished(sites: Sites) -> int:
    return sum(1 for site in sites if site.events("finished", study=STUDY))


def count_aborts(sites: Sites) -> int:
    """Return the number of aborted rounds, each of which several nodes may report."""
    return len({event["round"] for event in _events(sites, "abort")})


def _transfers(sites: Sites, manifest: Manifest, all_listen: bool) -> Transfers:
    founder = sites[0]
    config = require_founded(_study_directory(founder)).config
    evidence = RoundEvidence.from_bytes(_blob(founder, manifest.evidence).read_bytes())
    update_bytes, copies = {}, []
    for opening in held_openings(config, evidence):
        shards = needed_shards(config, opening, _blob(founder, opening.update_hash).read_bytes())
        update_bytes[opening.index] = sum(_blob(founder, shard).stat().st_size for shard in shards)
        copies += [_blob(site, shard) for site in sites for shard in shards]
    total_bytes = sum(update_bytes.values())
    mean_bytes = total_bytes / len(update_bytes)
    downloads = [total_bytes - update_bytes.get(index, 0) for index in range(len(sites))]
    busiest_bytes = max(downloads) if all_listen else sum(downloads[1:])  # the founder's uplink

    first_opening = _events(sites, "open", round=manifest.round)[0]
    later_openings = [event for event in _events(sites, "open") if event["round"] > manifest.round]
    if later_openings:
        sent_at_end = later_openings[0]["bytes_sent"]
    else:
        sent_at_end = [site.line.uplink.carried for site in sites]
    certified = founder.events("certified", study=STUDY, round=manifest.round)[0]
    return Transfers(
        round=manifest.round,
        update_bytes=mean_bytes,
        seconds=max(map(_stored_at, copies)) - first_opening["at"],
        needed_seconds=8 * busiest_bytes / (founder.line.mbit * 1e6),
        certified_seconds=certified["at"] - first_opening["at"],
        updates_sent=tuple(np.subtract(sent_at_end, first_opening["bytes_sent"]) / mean_bytes),
    )


def _reputation_lost(sites: Sites, manifests: tuple[Manifest, ...]) -> float:
    """Return the deepest fall of a site below an earlier reputation of its own, as trainer or validator."""
    genesis = require_founded(_study_directory(sites[0])).config.genesis_reputations(len(sites))
    rounds = genesis, *(manifest.reputations for manifest in manifests)
    values = np.array([[(site.trainer.value, site.validator.value) for site in row] for row in rounds]) / ONE
    return float(np.max(np.maximum.accumulate(values) - values))


def _peak_memory(site: Site) -> int:
    """Return the sum of the peak resident bytes of a node and of its workers; 0 if it has ended."""
    total = 0
    with suppress(psutil.NoSuchProcess):
        node = psutil.Process(site.process.pid)
        for process in (node, *node.children(recursive=True)):
            with suppress(FileNotFoundError):  # a worker has just ended
                status = Path(f"/proc/{process.pid}/status").read_text()
                total += sum(1024 * int(kilobytes) for kilobytes in re.findall(r"VmHWM:\s+(\d+)", status))
    return total


def _disk(site: Site) -> int:
    total = 0
    for path in site.directory.rglob("*"):
        with suppress(FileNotFoundError):  # the node has just deleted it
            total += path.stat().st_size
    return total


def _stored_at(file: Path) -> float:
    """Return when a file was written, on the events' clock; infinite if it is missing."""
    if not file.exists():
        return np.inf
    return file.stat().st_mtime - time.time() + time.monotonic()


def _events(sites: Sites, name: str, **fields: object) -> list[Event]:
    events = (event for site in sites for event in site.events(name, study=STUDY, **fields))
    return sorted(events, key=lambda event: event["at"])


def _blob(site: Site, digest: bytes) -> Path:
    name = digest.hex()
    return _study_directory(site) / "blobs" / name[:2] / name[2:4] / name


def _study_directory(site: Site) -> Path:
    return site.directory / "studies" / STUDY
