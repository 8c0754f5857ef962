"""A running node's part in agreeing on studies. It has a thread of its own, so no training delays it.

Rules:
- the proposer's node deploys a study once its charter is due. Another approver's does in its turn, if its
  member says so or the proposer's has not for an hour (`studies.waiting`);
- a node declines what is against its site's policy, and starts no such study of its own;
- a node takes a study up only if its member has approved it here, and after a look at all rosters;
- a study whose contract the embedded chain has lost is marked (`studies.running.lost_contract`);
- what fails for one study is told, tried again after a pause, and holds up no other.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import partial
from typing import Final

from ledgerfed.errors import ChainAwayError
from ledgerfed.ledger.rpc import pausing_by
from ledgerfed.membership.federation_file import FOUNDED
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.studies.record import Stage, StudyRecord
from ledgerfed.membership.studies.waiting import has_turn, may_deploy
from ledgerfed.node.rounds.finality import is_embedded
from ledgerfed.node.runtime.control import Stopped
from ledgerfed.node.runtime.running import DutyStep, Running
from ledgerfed.node.runtime.storage.directory import JOINED, require_founded
from ledgerfed.node.runtime.studies.condition import lost_files
from ledgerfed.node.runtime.studies.proposals.deploying import deploy_study, take_up
from ledgerfed.node.runtime.studies.proposals.exchange import INVENTORY, StudyExchange
from ledgerfed.node.runtime.studies.review.declining import Declining
from ledgerfed.node.runtime.studies.running.lost_contract import (
    REASON,
    note_contract,
    remedy_for_lost_contract,
)
from ledgerfed.node.runtime.studies.running.restored import may_start
from ledgerfed.node.runtime.studies.running.roster_watch import RosterWatch
from ledgerfed.node.runtime.studies.running.start_failure import noting_start_failure
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.charter import Charter, Stance, Start
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.store.study_folders import study_held
from ledgerfed.store.wakeups import LONGEST_WAIT, watching
from ledgerfed.transport.crowd import burst_seconds

SOON: Final = 0.25
"""After so many seconds the thread goes on with work that it has begun."""
FIRST_RETRY, LONGEST_RETRY = 0.5, 60.0
_SAID: Final = {
    Stance.APPROVE: "approves",
    Stance.DECLINE: "declines",
    Stance.LEAVE: "leaves",
    Stance.CLOSE: "votes to close",
}


@contextmanager
def agreement_duty(running: Running) -> Iterator[DutyStep]:
    """Exchange the studies' documents, start those that are due, and take up those that it has approved."""
    agreement = _Agreement(running)
    thread = threading.Thread(target=agreement.run, name="study agreement", daemon=True)
    watch = threading.Thread(target=agreement.rosters.run, name="study rosters", daemon=True)
    thread.start()
    watch.start()
    try:
        with watching(running.home, agreement.woken.set):
            yield agreement.note_members
    finally:
        agreement.over.set()
        agreement.woken.set()
        thread.join()
        watch.join(2 * SOON)  # it only reads the chain, which may hang


class _Agreement:
    def __init__(self, running: Running) -> None:
        self.over, self.woken = threading.Event(), threading.Event()
        self._running, self._me = running, running.setup.signer.address
        self._control = replace(running.control, stop=self.over)
        self._book = StudyBook(running.home)
        self.rosters = RosterWatch(running.home, running.ledger.rpc, self._control)
        self._exchange = StudyExchange(
            self._book,
            running.transport,
            consortium=running.setup.file.federation,
            index=running.agent.index,
            on_refused=self._refused,
        )
        running.transport.wake_on(INVENTORY, running.agent.index, self.woken.set)
        self._is_under_way = False
        self._declining = Declining(running.home, self._me, self._control.tell)
        self._present: tuple[bytes, ...] = ()
        self._ever: frozenset[bytes] = frozenset()
        self._asked: set[str] = set()
        self._starts: list[Start] = []
        self._on_chain: set[Start] = set()  # a node connects anew whenever its chain loses blocks
        self._told = {record.name: record for record in self._book.read().values()}
        self._retries: dict[str, tuple[float, float]] = {}
        self._due_since: dict[str, float] = {}

    def note_members(self) -> None:
        """Take the members from the chain; only the node's own thread may read its view."""
        view = self._running.agent.view
        self._exchange.committee = view.committee
        if view.members != self._present:
            self._ever = self._ever.union(*(epoch.members for epoch in view.epochs)) - {VACANT}
            self._present = view.members
            self.woken.set()

    def run(self) -> None:
        with suppress(Stopped), pausing_by(self._control.pause):
            while True:
                self.woken.clear()
                self._guarded("", self._look)
                self._control.pause(burst_seconds(len(self._present)))
                self.woken.wait(self._pause())
                self._control.pause(0)

    def _pause(self) -> float:
        """Return the seconds until something is due that no event announces."""
        if self._is_under_way or self._exchange.is_fetching:
            return SOON
        retries = (due - time.monotonic() for due, _ in self._retries.values())
        # Never zero: the inventory stays due while the members are unknown, or while the exchange fails.
        return max(SOON, min([*retries, self._exchange.pause(), LONGEST_WAIT]))

    def _look(self) -> None:
        self._is_under_way = False
        if not self._present:
            return
        records = self._exchange.look(self._ever)
        for name, error in self._book.damaged.items():
            self._control.tell.once("trouble", str(error), study=name)
        self._declining.look()
        self._starts = [record.start.start for record in records if record.start is not None]
        for record in records:
            self._report_new_data(record)
            self._guarded(record.name, partial(self._advance, record))

    def _guarded(self, study: str, work: Callable[[], None]) -> None:
        due, pause = self._retries.get(study, (0.0, FIRST_RETRY))
        if time.monotonic() < due:
            return
        try:
            work()
        except Exception as error:  # noqa: BLE001 - a task may raise anything, and all studies need this
            self._retries[study] = time.monotonic() + pause, min(2 * pause, LONGEST_RETRY)
            what = f"the study {study!r} cannot start yet" if study else "studies cannot be exchanged"
            self._control.tell.once("trouble", f"{what}: {error}", study=study or None)
        else:
            self._retries.pop(study, None)

    def _advance(self, record: StudyRecord) -> None:
        tell, folder = self._control.tell, record.folder
        record = self._declining.answered(record)
        charter = record.due_charter(self._present, int(time.time()))
        if self._has_turn(record, charter) and charter is not None and self._may_start(record, charter):
            with noting_start_failure(folder):
                start = deploy_study(self._running, record, charter, self._control.pause)
            record = self._book.record_in(folder)
            if record.stage is Stage.PROPOSED:  # its member may have withdrawn it meanwhile
                self._book.add_start(record, start)
                record = self._book.record_in(folder)
        if self._lacks_contract(record) or not self._has_part(record) or (folder / FOUNDED).exists():
            return
        is_own = record.start is not None and record.start.author(record.proposal) == self._me
        if is_own and not self._exchange.is_shared(record, self._me, self._present):
            self._is_under_way = True
            return
        if (folder / JOINED).exists():
            self._is_under_way = True
            self.rosters.look()
            with suppress(BlockingIOError), study_held(folder, wait=False):
                if self._has_part(self._book.record_in(folder)):  # it may have been erased since the poll
                    take_up(self._running, record)
        elif record.runs_at(self._me):
            said = f"you have approved {record.name!r}, but {lost_files(folder)}"
            remedy = f"name them again with `ledgerfed study approve {record.name} TABLE`, or leave the study"
            tell.once("trouble", f"{said}; {remedy}", study=record.name)

    def _lacks_contract(self, record: StudyRecord) -> bool:
        """Return whether the embedded chain has lost the contract of one of this member's studies."""
        if not is_embedded(self._running.agent.node.ports.finality):
            return False
        if record.start is None or self._me not in record.founders or record.is_erased:
            return False
        start = record.start.start
        if start not in self._on_chain:
            with suppress(ChainAwayError):  # the consortium's node tells and notes that
                rpc, is_closed = self._running.ledger.rpc, record.stage is Stage.CLOSED
                if note_contract(record.folder, start, rpc, self._starts, is_closed=is_closed):
                    self._on_chain.add(start)
                elif record.stage is Stage.STARTED:
                    said = f"{record.name!r} cannot go on: {REASON}. {remedy_for_lost_contract(record.name)}"
                    self._control.tell.once("trouble", said, study=record.name)
        return start not in self._on_chain

    def _has_turn(self, record: StudyRecord, charter: Charter | None) -> bool:
        now = int(time.time())
        if charter is None or not may_deploy(record, charter, self._present, self._me, now):
            self._due_since.pop(record.name, None)
            return False
        waited = time.monotonic() - self._due_since.setdefault(record.name, time.monotonic())
        return has_turn(record, self._me, now, int(waited))

    def _may_start(self, record: StudyRecord, charter: Charter) -> bool:
        caught_up = self._exchange.caught_up()
        heard = [address for index, address in enumerate(self._present) if index in caught_up]
        if may_start(self._running.store.journal, charter, [self._me, *heard]):
            return True
        said = f"this directory was restored, and asks the members of {record.name!r} whether it has started"
        self._control.tell.once("waiting", f"{said}; their nodes must run", study=record.name)
        return False

    def _has_part(self, record: StudyRecord) -> bool:
        """Return whether this node has a part in a study; a leaver's is to sign its own removal.

        A member that was away from before the start until the others closed it still gets its evidence.
        """
        if record.stage is Stage.CLOSED and (record.is_closed_here or self._me in record.leavers):
            return False
        return self._me in record.founders and not record.is_erased

    def _report_new_data(self, record: StudyRecord) -> None:
        before, name = self._told.get(record.name), record.name
        tell = partial(self._control.tell, study=name)
        if record.waits_for(self._me) and name not in self._asked:
            self._asked.add(name)
            who = self._name(record.proposal.author)
            said = f"{who} proposes the study {name!r}; `ledgerfed study show {name}` says what it needs"
            tell("proposed", said)
        if record is before:
            return
        self._told[name] = record
        known = () if before is None else {one.answer.hash() for one in before.answers}
        for answer in (one.answer for one in record.answers if one.answer.hash() not in known):
            why = f": {answer.reason}" if answer.reason else ""
            who = self._name(answer.author)
            tell("answered", f"{who} {_SAID[answer.stance]} {name!r}{why}", member=who, stance=answer.stance)
        if before is not None and (record.stage, record.start) == (before.stage, before.start):
            return
        if record.stage is Stage.STARTED and record.start is not None:
            members, contract = [*map(self._name, record.founders)], to_hex(record.start.start.contract)
            said = f"the study {name!r} has started with {', '.join(members)}: contract {contract}"
            tell("study started", said, members=members, contract=contract)
        elif record.stage is not Stage.PROPOSED:
            tell(f"study {record.stage}", f"the study {name!r} is {record.stage}")

    def _refused(self, sender: int, error: Exception) -> None:
        who = self._name(self._present[sender]) if sender < len(self._present) else f"member {sender}"
        self._control.tell.once("trouble", f"a study's document from {who} is rejected: {error}")

    def _name(self, address: bytes) -> str:
        file = require_founded(self._running.home)
        return file.names[file.addresses.index(address)] if address in file.addresses else to_hex(address)
