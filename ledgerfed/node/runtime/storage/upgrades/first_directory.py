"""Opens a directory of the first release, which has a short record where later ones have a federation file.

The file is made from the record, the stored configuration and the events of the deployment. The record stays.
"""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import nullcontext
from dataclasses import dataclass
from itertools import takewhile
from pathlib import Path

from ledgerfed.errors import ChainUnreachableError, ConfigurationError, InvalidValueError
from ledgerfed.ledger.gateway import LedgerGateway
from ledgerfed.membership.federation_file import (
    FOUNDED,
    FederationFile,
    read_federation_file,
    write_federation_file,
)
from ledgerfed.node.runtime.chain.devnet import own_chain
from ledgerfed.node.runtime.storage.upgrades import FIRST_RECORD
from ledgerfed.node.runtime.storage.upgrades.read_only import writable_directory
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.document import Document
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import Hash, to_hex
from ledgerfed.protocol.replay import FederationState, apply
from ledgerfed.protocol.replay.events import LedgerEvent
from ledgerfed.protocol.versions import CONTRACT_1
from ledgerfed.store.blobs import BlobStore
from ledgerfed.store.chain_log import canonical_events, find_federation
from ledgerfed.store.chain_place import OWN_CHAIN
from ledgerfed.store.workspace import Store, open_store
from ledgerfed.transport import Peer


@dataclass(frozen=True, slots=True)
class FirstRecord(Document):
    """Where a federation was deployed, as a directory of the first release remembers it."""

    federation: Federation
    deployed_in: int
    config_hash: Hash


def upgrade_first_directory(home: Path, rpc: str | None) -> Path:
    """Write the federation file of a directory that has only the record; return the directory with that file.

    The events come from the directory's index, else from the chain at `rpc`, else from its own chain.

    Raises:
        ChainUnreachableError: none of them has the events.
        ConfigurationError: the record is damaged, or contradicts the events.
    """
    home = writable_directory(home, *sorted(entry.name for entry in home.iterdir()))
    if not (home / FOUNDED).exists():  # a temporary copy may have it from an earlier call
        write_federation_file(home / FOUNDED, _federation_file(home / FIRST_RECORD, rpc))
    return home


def first_federation(home: Path) -> Federation | None:
    """Return the federation of the first release to which a directory still belongs, without asking a chain.

    Raises:
        ConfigurationError: the record or the federation file is damaged.
    """
    if not (home / FIRST_RECORD).exists():
        return None
    if not (home / FOUNDED).exists():
        return read_record(home / FIRST_RECORD).federation
    # The record stays after a move. And members may keep a federation file under the record's name.
    file = read_federation_file(home / FOUNDED)
    try:
        recorded = FirstRecord.from_bytes((home / FIRST_RECORD).read_bytes()).federation
    except InvalidValueError:
        return None
    return recorded if recorded == file.federation else None


def read_record(path: Path) -> FirstRecord:
    """Return the record in a file.

    Raises:
        ConfigurationError: the file holds none.
    """
    try:
        return FirstRecord.from_bytes(path.read_bytes())
    except InvalidValueError as error:
        raise ConfigurationError(
            f"{path} is not a node's record of its federation ({error}); name a node's directory with --dir"
        ) from error


def _federation_file(path: Path, rpc: str | None) -> FederationFile:
    """Return the federation of the directory whose record is at `path`; the members have no names or URLs."""
    record = read_record(path)
    with open_store(path.parent) as store:
        state = _deployed(record, _indexed(store, record)) or _deployed(record, _on_chain(store, record, rpc))
        if state is None or state.epoch.config_hash != record.config_hash:
            raise ConfigurationError(
                f"no federation with the configuration {to_hex(record.config_hash)} was deployed in block "
                f"{record.deployed_in}, as {path} says; check the chain's URL"
            )
        config = FederationConfig.from_bytes(_configuration(store, record))
    return FederationFile(
        federation=record.federation,
        deployed_in=record.deployed_in,
        genesis_transcript=state.transcript,
        configuration=config,
        members=tuple(map(Peer, state.members)),
    )


def _configuration(store: Store, record: FirstRecord) -> bytes:
    """Return the configuration; an interrupted demonstration has it only in its first node's store."""
    first_node = store.directory / "nodes" / "0" / "blobs"
    if not store.blobs.has(record.config_hash) and first_node.is_dir():
        store.blobs.put(BlobStore(first_node).get(record.config_hash))
    return store.blobs.get(record.config_hash)


def _deployed(record: FirstRecord, events: Iterable[LedgerEvent]) -> FederationState | None:
    """Return the state after the deployment, None if the events do not hold all of it."""
    state = FederationState(record.federation, contract=CONTRACT_1)
    for event in events:
        state = apply(state, event)
        if state.owned:
            return state
    return None


def _indexed(store: Store, record: FirstRecord) -> list[LedgerEvent]:
    with store.database.read() as connection:
        known = find_federation(connection, record.federation)
        events = () if known is None else canonical_events(connection, known.id)
        return list(takewhile(lambda event: event.at.block_number == record.deployed_in, events))


def _on_chain(store: Store, record: FirstRecord, rpc: str | None) -> tuple[LedgerEvent, ...]:
    directory = store.directory
    place = record.federation
    if rpc is None and not (directory / OWN_CHAIN).exists():
        raise ChainUnreachableError(f"no chain is known for {directory}; say where it is with --rpc URL")
    with own_chain(directory) if rpc is None else nullcontext(rpc) as url:
        ledger = LedgerGateway.connect(url, place.contract, chain_id=place.chain_id)
        return ledger.read_events(record.deployed_in, record.deployed_in)
