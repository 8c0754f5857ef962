"""What a running node notes down about its state, for whoever looks into its directory."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Self

from ledgerfed.errors import LedgerFedError
from ledgerfed.network.peers_note import PeersNote
from ledgerfed.runtime.control import Control
from ledgerfed.runtime.equipment import Equipment
from ledgerfed.runtime.running import Look, Running


class Condition:
    """The state of the node in the directory `home`, from before its chain answers until it ends."""

    def __init__(self, home: Path, own: Equipment, control: Control) -> None:
        self._home, self._own, self._control = home, own, control

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        pass

    @contextmanager
    def duty(self, running: Running) -> Iterator[Look]:
        """Note what the node sees of the others."""
        note = PeersNote(self._home, running.transport)
        yield lambda: note.look(running.agent.under_way())

    def failed(self, error: LedgerFedError) -> None:
        """Is called in the node's own thread after each step that has failed."""
