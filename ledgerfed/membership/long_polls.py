"""Holds a waiting invitee's question until its state changes, so that it need not ask again and again.

One thread reads all states after a change of the inviter's directory, however many invitees wait.
"""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import Future, InvalidStateError
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Final

from ledgerfed.errors import LedgerFedError
from ledgerfed.store.wakeups import watching

KNOWN_HEADER: Final = "LedgerFed-Known-State"
"""The state that the invitee was last told."""
HOLD_SECONDS: Final = 25.0
LOOK_SECONDS, SHORTEST_PAUSE = 1.0, 0.1


class LongPolls:
    """The questions that are held; `states` returns every invitee's by name."""

    def __init__(self, states: Callable[[], Mapping[str, str]]) -> None:
        self._states = states
        self._held: dict[str, tuple[str, Future[None]]] = {}
        self._changed, self._over = threading.Event(), threading.Event()

    async def hold(self, name: str, known: str) -> None:
        """Return when the invitee's state is not the `known` one, or after HOLD_SECONDS."""
        released = Future[None]()
        self._release(name)
        self._held[name] = known, released
        self._changed.set()
        if not self._over.is_set():
            await asyncio.wait([asyncio.wrap_future(released)], timeout=HOLD_SECONDS)
        if self._held.get(name, ("", None))[1] is released:
            self._release(name)

    @contextmanager
    def running(self, directory: Callable[[], Path]) -> Iterator[None]:
        """Release questions while the block lasts, and all at its end."""
        thread = threading.Thread(target=self._run, args=(directory,), name="long polls", daemon=True)
        thread.start()
        try:
            yield
        finally:
            self._over.set()
            self._changed.set()
            thread.join()

    def _run(self, directory: Callable[[], Path]) -> None:
        with ExitStack() as stack:
            is_watching = False
            while not self._over.wait(SHORTEST_PAUSE):
                self._changed.wait(LOOK_SECONDS if self._held else None)
                self._changed.clear()
                states: Mapping[str, str] = {}
                with suppress(LedgerFedError):  # all are released, and each answer tells the error
                    if self._held and not is_watching:
                        stack.enter_context(watching(directory(), self._changed.set))
                        is_watching = True
                    states = self._states() if self._held else {}
                for name, (known, _) in self._held.copy().items():
                    if states.get(name) != known:
                        self._release(name)
        for name in self._held.copy():
            self._release(name)

    def _release(self, name: str) -> None:
        if (held := self._held.pop(name, None)) is not None:
            with suppress(InvalidStateError):  # its connection has ended
                held[1].set_result(None)
