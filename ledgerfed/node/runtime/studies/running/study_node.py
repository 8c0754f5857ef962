"""One study at this site, in a thread of the consortium's node.

Rules:
- a study has its own journal, blobs, shares, results, votes and note. Key, outbox, chain and links are the
  consortium's;
- the signed documents are read before anything is sent from the member's data, so a `leave` or a close holds
  from that moment;
- whatever fails is told, noted, and tried again after a pause;
- a study that is closed keeps its agent for a few seconds, and then completes its bundle (`closed_study`);
- a plan that is complete here, or a network's finished training, keeps its agent for a minute, and then
  rests: it holds no thread, file or worker. A member's new vote or round resumes it;
- a study that was over when the node stopped begins at rest. It needs a `check` then, and after each change
  of its documents or of the members: a short run of its thread, which finds what is still to do;
- with or without a thread, its evidence is served until it is erased (`study_lane`).
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Final

from ledgerfed.errors import (
    ChainAwayError,
    ChainUnreachableError,
    ConfigurationError,
    LedgerFedError,
    NoMemberError,
    NotFoundError,
    StoreError,
)
from ledgerfed.ledger.rpc import JsonRpc, pausing_by
from ledgerfed.membership import ballot_box
from ledgerfed.membership.ballot_box import BallotBox
from ledgerfed.membership.federation_file import FOUNDED, read_federation_file
from ledgerfed.membership.motions import Removal
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.studies.departures import Departures, departures
from ledgerfed.membership.studies.record import Stage, StudyRecord
from ledgerfed.node.rounds.reporting import NO_UPDATE
from ledgerfed.node.rounds.service import missing_rounds
from ledgerfed.node.rounds.stand_in import StandIn
from ledgerfed.node.runtime.chain.block_counting import BlockCounting
from ledgerfed.node.runtime.chain.waiving import WaiverSeat, Waiving
from ledgerfed.node.runtime.control import Stopped
from ledgerfed.node.runtime.health.attendance import roster_summary
from ledgerfed.node.runtime.health.standing import LedgerSummary, read_sight
from ledgerfed.node.runtime.health.state_reporter import StateReporter
from ledgerfed.node.runtime.members.roster import Roster, present_members
from ledgerfed.node.runtime.node_setup import NodeSetup, Run
from ledgerfed.node.runtime.own_task import FIRST_RETRY, Failures, OwnTask
from ledgerfed.node.runtime.rounds import Connected, Rounds, ledger_of, require_same_federation
from ledgerfed.node.runtime.running import DutyStep, Running
from ledgerfed.node.runtime.storage.directory import JOINED, remembered
from ledgerfed.node.runtime.storage.inputs import file_stamp
from ledgerfed.node.runtime.studies.condition import lost_files
from ledgerfed.node.runtime.studies.ending.closed_study import ClosedStudy
from ledgerfed.node.runtime.studies.ending.final_bundle import read_final_note
from ledgerfed.node.runtime.studies.lacking import is_roster_bound
from ledgerfed.node.runtime.studies.running.lost_contract import is_contract_lost
from ledgerfed.node.runtime.studies.running.reporting import StudyReporter
from ledgerfed.node.runtime.studies.running.shrinking import Shrinking
from ledgerfed.node.runtime.studies.running.study_lane import StudyLane
from ledgerfed.node.runtime.studies.running.study_note import StudyNote
from ledgerfed.node.runtime.studies.running.turns import Turns
from ledgerfed.node.runtime.task import task_for
from ledgerfed.store.study_folders import study_held
from ledgerfed.store.workspace import open_store
from ledgerfed.transport.crowd import crowd_factor
from ledgerfed.transport.study_keys import StudyKeys

CLOSING_SECONDS: Final = 5.0
"""The agent of a study that is closed goes on for so long, so that a round under way can end."""
RECORDING_SECONDS: Final = 30.0
"""An agent that only records the results of a closed study gives up after so long without one."""
ANSWERING_SECONDS: Final = 60.0
CHECKING_SECONDS: Final = 2.0
"""The agent of a check rests again after so long, unless it has found work."""
LOOK_SECONDS: Final = 1.0
"""Between two looks at what holds the first sum up."""
_HAS_LEFT: Final = "this member has left the study"


@dataclass(frozen=True, slots=True, kw_only=True)
class Shared:
    """What all studies of a node use of the `consortium`'s; `members` returns its present addresses."""

    consortium: Connected
    note: StateReporter
    keys: StudyKeys
    rpc: JsonRpc
    turns: Turns
    end: Callable[[Exception], None]
    members: Callable[[], frozenset[bytes]]
    waiving: Waiving
    ask_for_blocks: Callable[[], None]
    wake_runner: Callable[[], None]


class StudyNode:
    """The study in `folder`, until `stop`; it has a `thread` while it has work.

    `counts_blocks`: the study needs the chain awake. `is_over`: it has stopped, and holds nothing any more.
    `needs_check`: it waits for the runner to call `check`.
    """

    def __init__(self, folder: Path, shared: Shared) -> None:
        self._folder, self._shared, self._book = folder, shared, StudyBook(folder)
        self._me = shared.consortium.setup.signer.address
        tell = StudyReporter(shared.consortium.control.tell, folder.name)
        self._control = replace(shared.consortium.control, tell=tell, stop=threading.Event())
        self._joined = file_stamp(folder / JOINED)
        self._lane: StudyLane | None = None
        self._rest: ExitStack | None = None
        self._waiver_seat: WaiverSeat | None = None
        self._departures: tuple[object, Departures] = None, Departures()
        self._seen: object = None
        self._rested_with: object = None
        self._votes = file_stamp(folder / ballot_box.OWN)
        self._is_waiting = self._has_closed = self._has_ended = self.counts_blocks = self.is_over = False
        self.thread = threading.Thread()
        self.needs_check = self._begins_at_rest()
        if not self.needs_check:
            self._start()

    def check(self) -> None:
        """Run the thread of a study that rests or is closed, for as long as it finds work."""
        self._start(CHECKING_SECONDS)

    def stop(self) -> None:
        """Let the thread end soon; if it has ended, close the lane."""
        self._control.stop.set()
        self.needs_check = False
        self._wake()
        if not self.thread.is_alive() and not self.is_over:
            self.is_over = True
            self._end_rest()
            if self._lane is not None:
                self._lane.close()

    def tend(self, record: StudyRecord | None) -> None:
        """Let the study know of what has changed in its folder."""
        if self._has_ended:
            self.thread.join()
        is_closed = record is not None and record.stage is Stage.CLOSED
        is_gone = (record is not None and record.is_erased) or is_contract_lost(self._folder)
        has_other_files = file_stamp(self._folder / JOINED) != self._joined
        if self._control.stop.is_set() or is_gone or has_other_files or (is_closed and self._is_waiting):
            self.stop()
            return
        if self._lane is not None:
            self._lane.answer_command()
            self._lane.repair.look()
        votes = file_stamp(self._folder / ballot_box.OWN)
        seen = record, self._shared.members(), votes
        if self.thread.is_alive():
            if is_closed or seen != self._seen:
                self._seen = seen
                self._wake()
        elif (is_closed and not self._has_closed) or self._is_called_at_rest(votes):
            self._start()
        elif self._rest is not None and (record, self._shared.members()) != self._rested_with:
            self.needs_check = True

    def _is_called_at_rest(self, own_votes: object) -> bool:
        if self._rest is None or self._lane is None:
            return False
        return self._lane.has_new_call() or own_votes != self._votes

    def _begins_at_rest(self) -> bool:
        """If the study was over when the node stopped, serve it without a thread, and return True."""
        try:
            is_closed = self._record().stage is Stage.CLOSED
            if not _was_over(self._folder, is_closed=is_closed):
                return False
            self._open_lane()
        except OSError, LedgerFedError:  # its thread meets the error again, and tells it
            return False
        self._has_closed = is_closed
        if not is_closed:
            noting = ExitStack()
            self._begin_rest(noting.enter_context(self._new_note(rests=True)), noting)
        return True

    def _begin_rest(self, note: StudyNote, noting: ExitStack) -> None:
        """Keep the `note` that `noting` ends, and listen for what needs an agent."""
        note.rests = True
        noting.enter_context(self._open_lane().hearing_calls(self._shared.wake_runner))
        self._rest = noting

    def _start(self, linger: float = ANSWERING_SECONDS) -> None:
        """Start the thread; an agent that has no work rests after `linger` seconds."""
        self._end_rest()
        self._linger = linger
        self._may_rest = self._has_ended = self.needs_check = False
        self.thread = threading.Thread(target=self._run, name=f"study {self._folder.name}", daemon=True)
        self.thread.start()

    def _wake(self) -> None:
        if self._lane is not None:
            self._lane.transport.wake(self._lane.index)

    def _end_rest(self) -> None:
        if self._rest is not None:
            self._rest.close()
            self._rest = None

    def _run(self) -> None:
        try:
            with suppress(Stopped), pausing_by(self._control.pause):
                self._work()
        except Exception as error:  # noqa: BLE001 - not even a failure can be told, as when output is closed
            self._shared.end(error)
        finally:
            self._has_ended = True
            self._shared.wake_runner()

    def _work(self) -> None:
        """Play the rounds under the study's lock, or complete a closed study."""
        with ExitStack() as lock:
            with self._starting_anew_on_failure():
                if self._record().stage is Stage.CLOSED:  # a command with the lock may need the lane
                    self._open_lane()
                lock.enter_context(study_held(self._folder))
                record = self._record()
            if not is_due(record, self._me):
                self._control.stop.set()
                return
            if record.stage is Stage.STARTED:
                with ExitStack() as noting:
                    note = noting.enter_context(self._new_note())
                    self._try_until_over(note)
                    self._control.pause(0)
                    if self._may_rest:
                        self._begin_rest(note, noting.pop_all())
                        return
            with self._starting_anew_on_failure():
                if self._record().stage is not Stage.CLOSED:
                    return
                lane = self._open_lane()
            self._has_closed = True
            ClosedStudy(
                folder=self._folder,
                lane=lane,
                rpc=self._shared.consortium.setup.rpc,
                control=self._control,
                record_results=self._record_results,
                lock=lock,
            ).complete()

    @contextmanager
    def _starting_anew_on_failure(self) -> Iterator[None]:
        """Tell of a folder that cannot be used, and stop, so that the runner starts the study again."""
        try:
            yield
        except (OSError, LedgerFedError) as error:
            said = f"this study fails here, and is tried again: {error}"
            self._control.tell.once("failed", said, reason=str(error))
            self._control.pause(FIRST_RETRY)
            self._control.stop.set()
            raise Stopped from error

    def _open_lane(self) -> StudyLane:
        if self._lane is None:
            self._lane = StudyLane(self._record(), self._shared.keys, self._shared.rpc, self._control)
        return self._lane

    def _new_note(self, *, rests: bool = False) -> StudyNote:
        shared = self._shared
        note = StudyNote(self._folder, shared.consortium.setup, self._control, consortium=shared.note)
        note.rests = rests
        return note

    def _try_until_over(self, note: StateReporter) -> None:
        failures = Failures(self._control.tell, note)
        with suppress(Stopped), self._shared.waiving.seat() as self._waiver_seat:
            while not self._has_taken_part(note, failures):
                self._is_waiting = True
                self._control.pause(failures.pause())
                self._is_waiting = False
        self._waiver_seat = None

    def _record_results(self) -> None:
        """Record the results of the rounds that were certified while this site was away."""
        with suppress(Stopped), self._new_note() as note:
            self._has_taken_part(note, Failures(self._control.tell, note))

    def _has_taken_part(self, note: StateReporter, failures: Failures) -> bool:
        """Take part; return False after a failure."""
        try:
            if self._has_closed or self._record().stage is Stage.STARTED:
                self._take_part(note, failures)
        except ChainAwayError:  # the consortium's node tells and notes that
            self._control.pause(FIRST_RETRY)
            return False
        except NoMemberError:
            if not note.is_out:
                self._control.tell("study left", "this member is out of the study; its results stay")
            note.is_out = True
        except (Exception, SystemExit) as error:  # noqa: BLE001 - a study must not end the others
            failures.add(error)
            return False
        finally:
            self.counts_blocks = False
        return True

    def _take_part(self, note: StateReporter, failures: Failures) -> None:
        def on_failure(error: LedgerFedError) -> None:
            is_the_chains = isinstance(error, ChainUnreachableError | NotFoundError)
            if not is_the_chains:
                note.failure = str(error)
            if self._record().stage is Stage.CLOSED:
                raise Stopped

        with ExitStack() as stack:
            connected = self._connect(stack)
            note.is_out = False
            own = OwnTask(
                partial(self._with_site, connected.setup),
                failures,
                may_fail=lambda: True,
                excuse=lambda: _HAS_LEFT if self._me in self._record().leavers else "",
            )
            own_duty = _recording_duty if self._has_closed else self._members_duty
            Rounds(
                connected=connected,
                task=stack.enter_context(own),
                chain_duty=self._chain_duty,
                duties=(own_duty, note.duty, self._shared.turns.duty),
                on_failure=on_failure,
                is_study=True,
                waiver_seat=self._waiver_seat,
                ask_for_blocks=self._shared.ask_for_blocks,
            ).play()

    def _connect(self, stack: ExitStack) -> Connected:
        """Open the study's lane and contract, and its store, which ends with the `stack`."""
        consortium, folder, record = self._shared.consortium, self._folder, self._record()
        lane, file = self._open_lane(), read_federation_file(folder / FOUNDED)
        setup = replace(consortium.setup, path=folder / FOUNDED, file=file, site=None)
        rounds = 0 if self._has_closed else None
        run = Run(rounds=rounds, poll=consortium.run.poll, following=consortium.run.following)
        ledger = ledger_of(setup, run, self._control, consortium.store.outbox, self._shared.rpc)
        if self._me not in present_members(ledger, file):
            raise NoMemberError(f"this member is out of {record.name!r}")
        store = stack.enter_context(open_store(folder))
        require_same_federation(folder, store, file)
        index, peers = Roster(folder, setup, run).seat(ledger, store)
        lane.transport.set_members(peers)
        lane.transport.renew_key()
        return Connected(
            home=folder,
            setup=setup,
            run=run,
            control=self._control,
            store=store,
            ledger=ledger,
            transport=lane.transport,
            index=index,
            finality=consortium.finality,
        )

    def _with_site(self, setup: NodeSetup) -> NodeSetup:
        if (upgrade := self._shared.consortium.run.upgrade_study) is not None:
            upgrade(self._record())
        startup = remembered(self._folder)
        if startup is None:
            raise ConfigurationError(
                f"{lost_files(self._folder)}; name them again with "
                f"`ledgerfed study approve {self._folder.name} TABLE`"
            )
        return replace(setup, site=startup.site(self._folder, self._control.tell))

    def _record(self) -> StudyRecord:
        return self._book.record_in(self._folder)

    def _gone(self) -> Departures:
        """Return what follows from the members that have left, as things are now; for any thread."""
        record, members, path = self._record(), self._shared.members(), self._folder / FOUNDED
        seen, found = self._departures
        if (now := (record, members, file_stamp(path))) != seen:
            found = departures(record, read_federation_file(path), members, self._me)
            self._departures = now, found
        return found

    def _is_withheld(self) -> bool:
        try:
            return not self._record().runs_at(self._me) or bool(self._gone().paused)
        except StoreError, ConfigurationError:  # the next step of `_members_duty` reports it
            return True

    @contextmanager
    def _members_duty(self, running: Running) -> Iterator[DutyStep]:
        """Vote on those who have gone, send nothing while that is not allowed, and end what is over."""
        agent, node, tell = running.agent, running.agent.node, running.control.tell
        is_stand_in, shrinking = node.consenting.is_withheld, Shrinking(self._folder, self._me, tell)
        node.consenting.is_withheld = lambda: is_stand_in() or self._is_withheld()
        rests_when_finished = task_for(node.chain.config).RESTS_WHEN_FINISHED
        closed_at: float | None = None
        rest_at: float | None = None
        looked_at = time.monotonic()
        overdue: tuple[Removal, ...] = ()

        def look() -> None:
            nonlocal closed_at, rest_at, looked_at, overdue
            record, now = self._record(), time.monotonic()
            if record.stage is Stage.CLOSED:
                closed_at = closed_at or now
                if now - closed_at >= CLOSING_SECONDS:
                    raise Stopped
                return
            roster, members = roster_summary(node), self._shared.members()
            is_complete = roster is not None and roster.is_complete
            is_finished = is_complete or (rests_when_finished and agent.is_finished())
            if not is_finished or self._has_work(running):
                rest_at = now + ANSWERING_SECONDS
            elif rest_at is None:
                rest_at = now + self._linger
            elif now >= rest_at:
                self._may_rest, self._rested_with = True, (record, members)
                raise Stopped
            if is_complete:
                shrinking.vote(())
                return
            gone = self._gone()
            standing = LedgerSummary.of(agent.view, roster=roster)
            if standing is None or is_roster_bound(standing):
                overdue = ()
            elif now - looked_at >= LOOK_SECONDS * crowd_factor(len(agent.view.members)) ** 2:
                looked_at, overdue = now, shrinking.overdue(record)
                shrinking.accept_as_approved(record)
            shrinking.vote((*gone.removals, *overdue))
            if gone.paused:
                node.reporter.hindered(NO_UPDATE, f"the study is paused: {gone.paused}")
                remedy = f"`ledgerfed study show {record.name}` has the way out"
                tell.once("paused", f"the study is paused: {gone.paused}; {remedy}", reason=gone.paused)

        yield look

    def _has_work(self, running: Running) -> bool:
        """Return whether a finished study still lacks documents or results here, or has a vote to carry."""
        agent, self._votes = running.agent, file_stamp(self._folder / ballot_box.OWN)
        lacks_evidence = bool(missing_rounds(agent)) or agent.node.fetcher.lacks_old_updates
        awaits_own_task = isinstance(agent.task, StandIn) and not agent.is_finished()
        is_recorded = not awaits_own_task or self._me in self._record().leavers
        is_recorded = is_recorded and not agent.has_more_to_tell()
        return lacks_evidence or not is_recorded or bool(BallotBox(self._folder).own())

    @contextmanager
    def _chain_duty(self, running: Running) -> Iterator[DutyStep]:
        """Say whether the study counts blocks."""
        counting = BlockCounting()

        def look() -> None:
            chain, counted = running.agent.node.chain, self.counts_blocks
            self.counts_blocks = counting.goes_on(running.agent) and not chain.is_light
            if self.counts_blocks and not counted:
                self._shared.wake_runner()

        yield look


@contextmanager
def _recording_duty(running: Running) -> Iterator[DutyStep]:
    """Send nothing from the member's data, and stop an agent that records no further result."""
    agent = running.agent
    agent.node.consenting.is_withheld = lambda: True
    missing, recorded_at = -1, time.monotonic()

    def look() -> None:
        nonlocal missing, recorded_at
        if (count := len(missing_rounds(agent))) != missing:
            missing, recorded_at = count, time.monotonic()
        if time.monotonic() - recorded_at >= RECORDING_SECONDS:
            raise Stopped

    yield look


def _was_over(folder: Path, *, is_closed: bool) -> bool:
    """Return whether a closed study has its whole final bundle, or another's note has no round due."""
    if is_closed:
        final = read_final_note(folder)
        return final is not None and final.lacking is None
    sight = read_sight(folder)
    return sight is not None and sight.standing is not None and sight.standing.is_complete


def is_due(record: StudyRecord, member: bytes) -> bool:
    """Return whether this member's node has a study to run, or its evidence to serve."""
    if is_contract_lost(record.folder):  # its address, and so its lane, may become another study's
        return False
    return member in record.founders and not record.is_erased and (record.folder / FOUNDED).exists()
