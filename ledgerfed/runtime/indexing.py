"""Keeps a directory's index in step with its chain while a server runs, and knows when that chain is away."""

from __future__ import annotations

import logging
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Final

from ledgerfed.errors import LedgerFedError
from ledgerfed.ledger.keys import DEMO_CHAIN_IDS
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.observer import Finality, Observer, follow, observe
from ledgerfed.runtime.chain_watch import ChainWatch
from ledgerfed.runtime.directory import KEY
from ledgerfed.runtime.workspace import connect
from ledgerfed.store import Store
from ledgerfed.store.chain_log import checkpoint, find_federation
from ledgerfed.store.chain_place import remembered_chain

RETRY_SECONDS: Final = 2.0
END_SECONDS: Final = 10.0
_log = logging.getLogger(__name__)


class Indexing:
    """The indexer of one server; `looked` is set once the index has caught up for the first time.

    It asks the chain at `url`, and later where the directory says that the chain is, unless `url` is `fixed`.
    """

    def __init__(
        self, store: Store, file: FederationFile, url: str | None, finality: Finality, *, fixed: bool
    ) -> None:
        self._store, self._file, self._finality, self._is_fixed = store, file, finality, fixed
        self._remembered = remembered_chain(store.directory)
        is_development = file.federation.chain_id in DEMO_CHAIN_IDS
        on_demand = (
            is_development and not (store.directory / KEY).exists()
        )  # a demonstration, or a simulation
        self.watch = ChainWatch(url or self._remembered, is_development=is_development, on_demand=on_demand)
        self.looked = threading.Event()
        self._observer: Observer | None = None

    @property
    def url(self) -> str:
        """The chain's endpoints now; empty if none is known."""
        if not self._is_fixed and (now := remembered_chain(self._store.directory)) != self._remembered:
            self._remembered = self.watch.url = now
        return self.watch.url or ""

    def connect(self) -> Observer:
        """Return the observer, once it is connected; raises what is wrong with the chain."""
        if self._observer is None:
            file, ledger = self._file, connect(self.url, self._file)
            self._finality.newest_final(ledger, ledger.head().number)  # says if the chain lacks the tag
            self._observer = observe(self._store, ledger, file.federation, file.deployed_in, self._finality)
        return self._observer

    def is_begun(self) -> bool:
        """Return whether the index knows the federation."""
        with self._store.database.read() as connection:
            return find_federation(connection, self._file.federation) is not None

    def pending(self) -> str | None:
        """Return why the index may lack what the chain has, None once it has caught up."""
        if self.looked.is_set():
            return None
        error = self.watch.sight().error
        return f"the index waits for the chain: {error}" if error else "the chain is being indexed"

    def await_first_look(self, seconds: float) -> None:
        """Return once the index has caught up or a look has failed, and after `seconds` at the latest."""
        deadline = time.monotonic() + seconds
        while not (self.looked.wait(0.05) or self.watch.sight().error or time.monotonic() > deadline):
            pass

    @contextmanager
    def running(self, seconds: float, tell: Callable[[], None]) -> Iterator[None]:
        """Follow the chain in a thread, as soon as it answers; `tell` is called after each look at it."""
        stop = threading.Event()
        follower = threading.Thread(target=self._follow, args=(stop, seconds, tell), daemon=True)
        with self.watch.running():
            follower.start()
            try:
                yield
            finally:
                stop.set()
                if self._observer is not None:  # else it may hang with the chain, and has written nothing
                    follower.join(END_SECONDS)

    def _follow(self, stop: threading.Event, seconds: float, tell: Callable[[], None]) -> None:
        def told() -> None:
            with self._store.database.read() as connection:
                record = find_federation(connection, self._file.federation)
                reached = record and checkpoint(connection, record.id)
            if reached:
                self.watch.saw(reached.head)
            self.looked.set()
            tell()

        if (observer := self._awaited(stop)) is not None:
            follow(observer, stop, seconds, told)

    def _awaited(self, stop: threading.Event) -> Observer | None:
        """Return the observer once the chain answers; None if `stop` is set before."""
        said = ""
        while not stop.is_set():
            try:
                return self.connect()
            except LedgerFedError as error:
                self.watch.failed(error)
                if said != str(error):
                    _log.warning("the index waits: %s", said := str(error))
            stop.wait(RETRY_SECONDS)
        return None
