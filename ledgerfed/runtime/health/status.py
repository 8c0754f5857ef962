"""A member's state now, read from its directory alone: no chain and no peer is asked, nothing is written."""

from __future__ import annotations

import time
from dataclasses import dataclass
from pathlib import Path
from shutil import disk_usage

from ledgerfed.errors import NotFoundError
from ledgerfed.ledger.endpoint import endpoints
from ledgerfed.membership.federation_file import FOUNDED, FederationFile, read_federation_file
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.replay.words import namer
from ledgerfed.runtime.chain.access import chain_host
from ledgerfed.runtime.health.concerns import Concern, concerns_in
from ledgerfed.runtime.health.standing import NodeSight, read_sight
from ledgerfed.runtime.health.weak_points import Layout, weak_points
from ledgerfed.runtime.storage.directory import remembered, require_home
from ledgerfed.store.chain_place import OWN_CHAIN, remembered_chain
from ledgerfed.store.last_backup import last_backup
from ledgerfed.store.privacy import is_private


@dataclass(frozen=True, slots=True)
class Status:
    """A member's federation `file`, what its `node` last noted down, what is wrong now and what could be."""

    file: FederationFile
    node: NodeSight | None
    concerns: tuple[Concern, ...]
    weak_points: tuple[Concern, ...]


def read_status(home: Path) -> Status:
    """Return the status of a node's directory; NotFoundError: it belongs to no federation yet."""
    if not (home / FOUNDED).exists():
        require_home(home)
        raise NotFoundError(
            f"the federation of {home} is not founded yet; `ledgerfed up` says who is awaited"
        )
    file, node = read_federation_file(home / FOUNDED), read_sight(home)
    return Status(file, node, concerns_in(home), weak_points(_layout(home, file, node), namer(file.names)))


def _layout(home: Path, file: FederationFile, node: NodeSight | None) -> Layout:
    names = {to_hex(peer.address): name for peer, name in zip(file.members, file.names, strict=True)}
    standing, startup = node.standing if node else None, remembered(home)
    away = node.away if node is not None and node.runs else frozenset[int]()
    host, backup = chain_host(home), last_backup(home)
    runs_chain = "this member" if (home / OWN_CHAIN).exists() else None
    rpc = remembered_chain(home) or (startup.rpc if startup else "")
    contacts = (node and node.note.get("contacts")) or (startup.links.contacts if startup else ())
    owner = standing.owner if standing else None
    return Layout(
        runs_chain if host is None else names.get(to_hex(host), to_hex(host)),
        len(endpoints(rpc)) if rpc else 0,
        _dialled(file, node, away, contacts),
        standing,
        owner and names.get(owner, owner),
        away,
        None if backup is None else time.time() - backup,
        is_private(home),
        disk_usage(home).free,
        file.config.privacy is not None,
    )


def _dialled(
    file: FederationFile, node: NodeSight | None, away: frozenset[int], contacts: tuple[str, ...]
) -> tuple[str, ...]:
    """Return the names of the present members that listen, and the places of relays."""
    name, note = namer(file.names), {} if node is None else node.note
    urls = {index: peer.url for index, peer in enumerate(file.members)}
    known = set(urls.values())
    urls |= {peer["index"]: peer["url"] for peer in note.get("peers", ())}
    if note.get("index") is not None:
        urls[note["index"]] = note["url"]
    present = [index for index, peer in enumerate(file.members) if peer.address != VACANT]
    if node is not None and node.standing is not None:
        present = list(node.standing.members)
    relays = {contact.partition("#")[0] for contact in contacts} - known - set(urls.values())
    members = (name(index) for index in present if urls.get(index) and index not in away)
    return (*members, *(f"the relay at {place}" for place in sorted(relays)))
