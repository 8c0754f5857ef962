"""Keeps a node's note of all studies' rosters current (`runtime.studies.running.rosters`).

Rules:
- it asks the chain after a study's documents have changed, while a study here awaits its first sum, and once
  when that sum has come. It has a thread of its own, so that a chain that is away holds up no answer;
- it reads a contract's events again only if the contract's state allows a further roster;
- contracts are read in the order of their starts, and noted together. So a note that has a study's removal
  has all that later studies had sealed by then;
- a contract that cannot be read is told, and holds up no other: any approver can sign a false start.
"""

from __future__ import annotations

import threading
from contextlib import suppress
from pathlib import Path
from typing import Final

from ledgerfed.errors import ChainAwayError, LedgerFedError, NotFoundError, StoreError
from ledgerfed.ledger.gateway import LedgerGateway
from ledgerfed.ledger.rpc import JsonRpc, pausing_by
from ledgerfed.membership.federation_file import FOUNDED
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.studies.record import Stage, StudyRecord
from ledgerfed.node.runtime.control import Control, Stopped
from ledgerfed.node.runtime.health.standing import read_sight
from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.node.runtime.studies.running.lost_contract import is_contract_lost
from ledgerfed.node.runtime.studies.running.rosters import Rosters, read_rosters, write_rosters
from ledgerfed.protocol.task import CONSORTIUM
from ledgerfed.transport.crowd import crowd_factor

LOOK_SECONDS: Final = 5.0


class RosterWatch:
    """Reads the contracts of the consortium whose directory is `home`."""

    def __init__(self, home: Path, rpc: JsonRpc, control: Control) -> None:
        self._home, self._rpc, self._control = home, rpc, control
        self._book, self._lock = StudyBook(home), threading.Lock()
        self._rosters = self._noted() or {}
        self._ledgers: dict[bytes, LedgerGateway] = {}
        self._states: dict[bytes, object] = {}

    def run(self) -> None:
        """Look whenever that is due, until the node stops."""
        seen: list[StudyRecord] = []
        was_awaited = False
        with suppress(Stopped), pausing_by(self._control.pause):
            while True:
                try:
                    records = [*self._book.read().values()]
                    is_awaited = any(map(_awaits_first_sum, records))
                    # A round may be sealed and certified between two looks.
                    if records != seen or is_awaited or was_awaited:
                        with suppress(ChainAwayError):  # the consortium's node tells and notes that
                            self.look()
                            seen, was_awaited = records, is_awaited
                except (LedgerFedError, OSError) as error:
                    self._control.tell.once("trouble", f"the studies' rosters cannot be noted: {error}")
                self._control.pause(
                    LOOK_SECONDS * crowd_factor(max((len(one.founders) for one in seen), default=0))
                )

    def look(self) -> None:
        """Bring the note up to date, from any thread; ChainAwayError: the chain does not answer."""
        file, records = require_founded(self._home), self._book.read().values()
        starts: list[tuple[int, bytes, str]] = []
        lost: set[bytes] = set()
        for record in records:
            if record.start is not None and is_contract_lost(record.folder):
                lost.add(record.start.start.contract)
            elif record.start is not None:
                starts.append((record.start.start.block, record.start.start.contract, record.name))
        if file.config.task_name != CONSORTIUM:
            starts.append((file.deployed_in, file.federation.contract, file.config.name))
        with self._lock:
            for block, contract, name in sorted(starts):
                if contract in lost and contract not in self._states:  # the note may be the lost study's
                    self._rosters.pop(contract, None)
                try:
                    self._read(self._ledger(file.federation.chain_id, contract), block)
                except ChainAwayError:
                    raise
                except LedgerFedError as error:
                    said = f"removals from {name!r} cannot be read from the chain: {error}"
                    self._control.tell.once("trouble", said, study=name)
            if self._rosters != self._noted():
                write_rosters(self._home, self._rosters)

    def _ledger(self, chain_id: int, contract: bytes) -> LedgerGateway:
        if contract not in self._ledgers:
            self._ledgers[contract] = LedgerGateway.connect(self._rpc, contract, chain_id=chain_id)
        return self._ledgers[contract]

    def _read(self, ledger: LedgerGateway, deployed_in: int) -> None:
        contract, state = ledger.federation.contract, ledger.state()
        known, now = self._rosters.get(contract), (state.epoch, state.round, state.phase)
        is_settled = known is not None and known.epoch == state.epoch and known.members in known.sealed
        if is_settled or self._states.get(contract) == now:
            return
        found = Rosters.of(contract, ledger.read_events(deployed_in, ledger.block_number()))
        if not found.members or found.epoch < state.epoch:
            raise NotFoundError(f"the endpoint lacks events up to its epoch {state.epoch}")
        self._rosters[contract], self._states[contract] = found, now

    def _noted(self) -> dict[bytes, Rosters] | None:
        """Return what the note has; None if it is damaged, and must be written anew."""
        try:
            return read_rosters(self._home)
        except StoreError:
            return None


def _awaits_first_sum(record: StudyRecord) -> bool:
    if record.stage is not Stage.STARTED or not (record.folder / FOUNDED).exists():
        return False
    sight = read_sight(record.folder)
    return sight is None or not (sight.certified or sight.is_out)
