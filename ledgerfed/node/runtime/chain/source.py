"""The chain that a reader of a directory follows; the embedded chain may move to another member."""

from __future__ import annotations

import threading
from pathlib import Path
from typing import TYPE_CHECKING

from ledgerfed.errors import ChainAwayError
from ledgerfed.ledger.gateway import LedgerGateway
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.node.runtime.chain.embedded import is_host, known_place
from ledgerfed.node.runtime.storage.upgrades.raw_copy import upgrade_raw_copy
from ledgerfed.node.runtime.storage.workspace import connect
from ledgerfed.store.chain_place import OWN_CHAIN, read_place, remembered_chain
from ledgerfed.store.validator_sight import read_validator_sight

if TYPE_CHECKING:
    from ledgerfed.node.runtime.chain.executed_copy import ExecutedCopy


class ChainSource:
    """The chain at `url`, and later wherever the directory's `chain.url` is changed to, unless `fixed`.

    Of an embedded chain that another member hosts, it gives only what this member's copy has executed.
    """

    def __init__(self, directory: Path, file: FederationFile, url: str, *, fixed: bool = False) -> None:
        self.url = url
        self._directory, self._file, self._fixed = directory, file, fixed
        self._remembered = remembered_chain(directory)
        self._ledger: LedgerGateway | None = None
        self._copies = _Copies(directory, file)

    @property
    def movable(self) -> bool:
        """Whether it is an embedded chain, which loses its last blocks when it is moved or restored."""
        return read_place(self._directory) is not None or (self._directory / OWN_CHAIN).exists()

    @property
    def has_copy(self) -> bool:
        """Whether it is an embedded chain that another member hosts."""
        return self._copies.at(self.url) is not None

    @classmethod
    def of_node(cls, directory: Path, file: FederationFile, url: str) -> ChainSource:
        """Return the chain of a node that was started with `url`; the node may know better ones since."""
        source = cls(directory, file, url)
        may_have_moved = read_place(directory) is not None  # every move notes a place
        if source._remembered and (may_have_moved or read_validator_sight(directory) is not None):
            source.url = source._remembered
        return source

    def of_study(self, file: FederationFile) -> ChainSource:
        """Return the same chain as the source of another contract."""
        other = ChainSource(self._directory, file, self.url, fixed=self._fixed)
        other._remembered, other._copies = self._remembered, self._copies
        return other

    def ledger(self) -> LedgerGateway:
        """Return the connection, a new one if the chain has moved; raises as `workspace.connect`."""
        place = read_place(self._directory)
        if place is not None and not place.built:  # the copy takes nothing more from the former host
            raise ChainAwayError("the chain is moving to another host")
        remembered = self._remembered if self._fixed else remembered_chain(self._directory)
        if remembered and remembered != self._remembered:
            self.url = self._remembered = remembered
            self._ledger = None
        if self._ledger is None:
            copy = self._copies.at(self.url)
            self._ledger = connect(self.url if copy is None else _full_node(self.url, copy), self._file)
        return self._ledger

    def for_one_question(self, seconds: float) -> JsonRpc:
        """Return a connection that is asked once, and answers within so many seconds."""
        copy = self._copies.at(self.url)
        return JsonRpc(self.url, attempts=1, timeout=seconds) if copy is None else copy


class _Copies:
    """Opens a member's copy once for all its studies, and again when the chain has moved."""

    def __init__(self, directory: Path, file: FederationFile) -> None:
        self._directory, self._file = directory, file
        self._lock = threading.Lock()
        self._by_url: dict[str, ExecutedCopy | None] = {}

    def at(self, url: str) -> ExecutedCopy | None:
        """Return the copy while the chain is at this URL; None at its host, and on any other chain."""
        with self._lock:
            if url not in self._by_url:
                self._by_url = {url: self._open()}
            return self._by_url[url]

    def _open(self) -> ExecutedCopy | None:
        copy_home = upgrade_raw_copy(self._directory, self._file)
        place = known_place(copy_home, self._file)
        if place is None or is_host(self._directory, place):
            return None
        from ledgerfed.node.runtime.chain.executed_copy import ExecutedCopy

        return ExecutedCopy(copy_home, self._file.federation.chain_id)


def _full_node(url: str, copy: ExecutedCopy) -> JsonRpc:
    from ledgerfed.node.runtime.chain.full_node import FullNode

    return FullNode(url, copy)
