"""Who the members are, as a running node knows them, and how it lets in new ones."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from pathlib import Path

from ledgerfed.errors import ConfigurationError
from ledgerfed.ledger.funding import fund, is_development
from ledgerfed.ledger.gateway import LedgerGateway
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.membership.epochs import Seating
from ledgerfed.membership.federation_file import (
    FOUNDED,
    AddressBook,
    FederationFile,
    Validators,
    own_index,
    peers_of,
    read_federation_file,
    write_federation_file,
)
from ledgerfed.membership.invitees import GuestBook
from ledgerfed.network import Peer
from ledgerfed.protocol.change import VACANT
from ledgerfed.runtime.equipment import Equipment, Run
from ledgerfed.runtime.running import Look, Running
from ledgerfed.store import Store


class Roster:
    """The federation files that the node in the directory `home` follows."""

    def __init__(self, home: Path, own: Equipment, run: Run) -> None:
        self._home, self._own, self._run = home, own, run
        self._files = own.file, *following_files(run, own.file)
        self._book: AddressBook | None = None

    @property
    def named(self) -> Sequence[Validators]:
        """The committees that the files name."""
        return [file.validators for file in self._files]

    def seat(self, ledger: LedgerGateway, store: Store) -> tuple[int, tuple[Peer, ...]]:
        """Return this node's registry index, and all members."""
        own = self._own
        for later in self._files[1:]:
            store.blobs.put(later.config.to_bytes())
        members = checked_members(ledger, own.file, own.path)
        return own_index(members, own.file, own.signer.address), peers_of(members, self._files)

    def names(self, members: Sequence[bytes]) -> dict[int, str]:
        """Return the names of the members with these addresses by registry index."""
        return present_names(self._own.file.names, members)

    def on_members(self, members: tuple[bytes, ...]) -> None:
        """Tell the network who the members are; `duty` has been entered."""
        if self._book is not None:
            self._book.look(members)

    @contextmanager
    def duty(self, running: Running) -> Iterator[Look]:
        """As the owner, let in who was approved meanwhile."""
        own, ledger = self._own, running.ledger
        self._book = AddressBook(running.transport, (own.path, *self._run.following))
        if ledger.owner() != own.signer.address:  # closed, or handed on
            yield lambda: None
            return
        chain, keep = JsonRpc(own.rpc), partial(write_federation_file, self._home / FOUNDED)
        pay = partial(fund, chain) if is_development(chain) else lambda _: None
        yield Seating(GuestBook(self._home), ledger, own.signer, own.file, keep, pay).look


def checked_members(ledger: LedgerGateway, file: FederationFile, path: Path) -> tuple[bytes, ...]:
    """Return the members on chain; ConfigurationError: the first epoch is not that of the file at `path`."""
    members = ledger.members()
    founded = file.config.hash(), {peer.address for peer in file.members}
    if not ledger.state().epoch and founded != (ledger.config_hash(), {*members}):
        raise ConfigurationError(
            f"the contract was founded with other rules or members than {path} names; "
            "ask the founder for the right file"
        )
    return members


def following_files(run: Run, file: FederationFile) -> tuple[FederationFile, ...]:
    """Return the federation files of epochs to come: their rules and peers must be known when they begin."""
    files = tuple(read_federation_file(path) for path in run.following)
    for path, later in zip(run.following, files, strict=True):
        if later.federation != file.federation:
            raise ConfigurationError(f"{path} is for another federation than this node's")
    return files


def present_names(names: Sequence[str], members: Sequence[bytes]) -> dict[int, str]:
    """Return the members' names by registry index, without those who have left."""
    pairs = enumerate(zip(names, members, strict=False))  # who has just joined has no name here yet
    return {index: name for index, (name, address) in pairs if address != VACANT}
