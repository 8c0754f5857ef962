"""The chain that a reader of a directory follows; the embedded chain may move to another member."""

from __future__ import annotations

from pathlib import Path

from ledgerfed.ledger.gateway import LedgerGateway
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.node.runtime.storage.workspace import connect
from ledgerfed.store.chain_place import OWN_CHAIN, read_place, remembered_chain


class ChainSource:
    """The chain at `url`, and later wherever the directory's `chain.url` is changed to, unless `fixed`."""

    def __init__(self, directory: Path, file: FederationFile, url: str, *, fixed: bool = False) -> None:
        self.url = url
        self._directory, self._file, self._fixed = directory, file, fixed
        self._remembered = remembered_chain(directory)
        self._ledger: LedgerGateway | None = None

    @property
    def movable(self) -> bool:
        """Whether it is an embedded chain, which loses its last blocks when it is moved or restored."""
        return read_place(self._directory) is not None or (self._directory / OWN_CHAIN).exists()

    @classmethod
    def of_node(cls, directory: Path, file: FederationFile, url: str) -> ChainSource:
        """Return the chain of a node that was started with `url`; an embedded one may have moved since."""
        source = cls(directory, file, url)
        if read_place(directory) is not None and source._remembered:  # every move notes a place
            source.url = source._remembered
        return source

    def of_study(self, file: FederationFile) -> ChainSource:
        """Return the same chain as the source of another contract."""
        other = ChainSource(self._directory, file, self.url, fixed=self._fixed)
        other._remembered = self._remembered
        return other

    def ledger(self) -> LedgerGateway:
        """Return the connection, a new one if the chain has moved; raises as `workspace.connect`."""
        remembered = self._remembered if self._fixed else remembered_chain(self._directory)
        if remembered and remembered != self._remembered:
            self.url = self._remembered = remembered
            self._ledger = None
        if self._ledger is None:
            self._ledger = connect(self.url, self._file)
        return self._ledger
