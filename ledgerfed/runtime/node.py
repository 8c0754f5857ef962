"""Runs a member's node; `up` and `join` start it."""

from __future__ import annotations

import os
from collections.abc import Sequence
from contextlib import AbstractContextManager, ExitStack, nullcontext, suppress
from dataclasses import dataclass, replace
from functools import cache, partial
from pathlib import Path

from ledgerfed.errors import ChainUnreachableError, ConfigurationError, LedgerFedError
from ledgerfed.ledger.anchors import AnchorChain
from ledgerfed.ledger.gateway import LedgerGateway
from ledgerfed.ledger.keys import require_key_fits_chain
from ledgerfed.ledger.rpc import pausing_by
from ledgerfed.membership.consent import TermsFile
from ledgerfed.membership.door_note import FILE as NOTE
from ledgerfed.membership.door_note import read_door_note
from ledgerfed.membership.federation_file import (
    FOUNDED,
    FederationFile,
    read_federation_file,
)
from ledgerfed.membership.secure_settings import refusal_of_open
from ledgerfed.network.peer import Peer
from ledgerfed.network.zenoh_transport import ZenohTransport
from ledgerfed.node import NodeAgent, NodeService, Ports
from ledgerfed.node.anchoring import Anchoring
from ledgerfed.node.looks import Looks, hurried_pause
from ledgerfed.node.privacy import mode_of
from ledgerfed.node.summing import summing
from ledgerfed.node.task import TaskMaker
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.versions import CONTRACT_1
from ledgerfed.released import keep_released
from ledgerfed.runtime.chain.access import ChainAccess
from ledgerfed.runtime.control import Announce, Control, Stopped
from ledgerfed.runtime.health.state_reporter import StateReporter
from ledgerfed.runtime.members.door import door_duty
from ledgerfed.runtime.members.roster import Roster
from ledgerfed.runtime.node_setup import NodeSetup, Run
from ledgerfed.runtime.progress import tell_privacy
from ledgerfed.runtime.running import Again, Duty, DutyStep, Running
from ledgerfed.runtime.storage.directory import Startup
from ledgerfed.runtime.storage.member_record import signed_statement
from ledgerfed.runtime.studies.agreement import agreement_duty
from ledgerfed.runtime.task import Recorder, Seat, Task, task_for
from ledgerfed.store import Store, open_store
from ledgerfed.store.kept_history import KeptHistory

LINGER_SECONDS = 5.0
"""A node whose rounds are over answers peers so much longer: they may still need documents."""
MEET_SECONDS = 0.4
"""A node waits so long at its start until another one answers: it may tell that its key speaks elsewhere."""


def run_node(
    home: Path,
    startup: Startup | NodeSetup,
    run: Run,
    control: Control,
    chain: ChainAccess | None = None,
    duties: Sequence[Duty] = (),
) -> None:
    """Run the node of a directory until its rounds are over; `chain` is that of a founder.

    `duties` are done besides those of every node.
    Raises:
        Stopped: `control.stop` ended it before.
    """
    setup = startup if isinstance(startup, NodeSetup) else NodeSetup.of(home, startup, control.tell)
    _require_mode_as_told(home, setup.file)
    require_key_fits_chain(setup.signer, setup.file.federation.chain_id)
    with ExitStack() as stack:
        task = task_for(setup.file.config)
        make_task = setup.task or stack.enter_context(_node_task(task, setup))
        stack.enter_context(control.running(control.stop))
        stack.enter_context(pausing_by(control.pause))
        access = chain or stack.enter_context(ChainAccess(home, control))
        condition = stack.enter_context(StateReporter(home, setup, control))
        if setup.site is not None:  # health must answer while the chain is awaited
            announce = cache(stack.enter_context(control.dashboard(home, setup.rpc)))
            duties = (*duties, partial(_announcing, announce))
        process = _NodeProcess(
            home=home,
            run=run,
            control=control,
            chain=access,
            condition=condition,
            duties=duties,
            task=task,
            make_task=make_task,
        )
        while True:
            with suppress(Again):
                process.take_part(setup)
                return
            setup = replace(setup, file=read_federation_file(setup.path))


def _node_task(task: Task, setup: NodeSetup) -> AbstractContextManager[TaskMaker]:
    """Return what makes the member's updates in the federation's privacy mode, once its files are read."""
    config = setup.file.config
    if setup.site is None:
        raise ConfigurationError(
            f"{config.name!r} needs the member's data; start its node with `ledgerfed up`"
        )
    if mode_of(config).hides_updates:
        return nullcontext(summing(task.summands(setup.site, config)))
    return task.learner(setup.site, config)


@dataclass(frozen=True, slots=True, kw_only=True)
class _NodeProcess:
    """What a node keeps when it connects anew; `duties` are done besides those of every node."""

    home: Path
    run: Run
    control: Control
    chain: ChainAccess
    condition: StateReporter
    duties: Sequence[Duty]
    task: Task
    make_task: TaskMaker

    def take_part(self, setup: NodeSetup) -> None:
        """Connect to the chain and to the members, and take part in rounds."""
        stop = self.control.stop
        roster = Roster(self.home, setup, self.run)
        with ExitStack() as stack:
            running, seat = self._connect(stack, setup, roster)
            duties = (self.chain.duty, roster.duty, door_duty, self.condition.duty, *self.duties)
            duties = (*duties, agreement_duty)
            steps = [stack.enter_context(duty(running)) for duty in duties]
            if setup.anchor_chain:
                second = partial(AnchorChain, setup.anchor_chain, store=running.store.outbox)
                stack.enter_context(Anchoring(running.agent.node, second).running())
            recorder = None
            if setup.site is not None:
                recorder = self.task.recorder(setup.site, setup.file.config, seat)
            service = self._service(running, roster, steps, recorder)
            _tell_start(running)
            service.run(self.run.rounds)
            running.transport.require_sound()
            if stop.is_set():
                raise Stopped
            stop.wait(LINGER_SECONDS)

    def _connect(self, stack: ExitStack, setup: NodeSetup, roster: Roster) -> tuple[Running, Seat]:
        """Open store, chain and links, and make the agent; all end with the `stack`."""
        home, file = self.home, setup.file
        store = stack.enter_context(open_store(home))
        _require_same_federation(home, store, file)
        setup = replace(setup, rpc=stack.enter_context(self.chain.reached(setup)))
        ledger = _connected(setup, self.run, self.control, store)
        index, peers = roster.seat(ledger, store)
        ledger.reconcile(setup.signer.address)
        transport = stack.enter_context(_transport(setup, index, peers))
        transport.require_sound(MEET_SECONDS)

        def names() -> dict[int, str]:
            return roster.names(agent.view.members)

        def awaited() -> dict[int, str]:
            return {index: name for index, name in names().items() if index in agent.awaited()}

        on_progress = self.control.tell.steps(lambda: agent.last_heard(), awaited)
        ports = Ports(
            signer=setup.signer,
            ledger=ledger,
            transport=transport,
            journal=store.journal,
            blobs=store.blobs,
            history=KeptHistory(home, file.federation),
            shares=store.shares,
            terms=TermsFile(home),
        )
        agent = NodeAgent(
            config=file.config,
            index=index,
            ports=ports,
            task=self.make_task,
            deployed_in=file.deployed_in,
            on_progress=on_progress,
            named=roster.named,
            statement=partial(signed_statement, home),
        )
        stack.callback(agent.task.close)  # work beside the agent ends before the links and the store do
        running = Running(
            home=home,
            setup=setup,
            run=self.run,
            control=self.control,
            store=store,
            ledger=ledger,
            transport=transport,
            agent=agent,
            names=names,
        )
        return running, Seat(index=index, names=names, on_progress=on_progress)

    def _service(
        self, running: Running, roster: Roster, steps: Sequence[DutyStep], recorder: Recorder | None
    ) -> NodeService:
        """Return what runs the agent, and takes the duties' `steps` after each of its own."""
        agent, transport = running.agent, running.transport

        def after_step() -> None:
            for step in steps:
                step()
            if recorder is not None:
                recorder.look(agent)
            if transport.trouble is not None:
                self.control.stop.set()

        service = NodeService(
            agent=agent,
            wait=transport.wait,
            stop=self.control.stop,
            poll_seconds=self.run.poll,
            on_members=roster.on_members,
            on_look=after_step,
            on_failure=self._failed,
            looks=Looks(agent, self.run.poll, agent.task.has_changed),
        )
        if recorder is not None:
            service.on_certified = recorder.after_round
        return service

    def _failed(self, error: LedgerFedError) -> None:
        self.condition.failed(error)
        if isinstance(error, ChainUnreachableError):
            self.chain.while_away()


def _transport(setup: NodeSetup, index: int, peers: Sequence[Peer]) -> ZenohTransport:
    return ZenohTransport(
        federation=setup.file.federation,
        index=index,
        signer=setup.signer,
        peers=peers,
        session=os.urandom(32),
        url=setup.url,
        bind=setup.bind,
        links=setup.links,
    )


def _announcing(announce: Announce, _: Running) -> AbstractContextManager[DutyStep]:
    """Tell the dashboard's address at the first look, so that the line of the start stays the first."""
    return nullcontext(announce)


def _require_mode_as_told(home: Path, file: FederationFile) -> None:
    note = read_door_note(home)
    if note is not None and note.decisions.privacy is not None and file.config.privacy is None:
        raise refusal_of_open(file.config, f"the terms in {home / NOTE} say")


def _require_same_federation(home: Path, store: Store, file: FederationFile) -> None:
    link = file.config.predecessor
    upgraded = {read_federation_file(path).federation for path in home.glob("founded-*.json")}
    if store.journal.federations() - {file.federation, link and link.federation, *upgraded}:
        raise ConfigurationError(
            f"the node of {home} has signed for another federation than {FOUNDED} names; bring that file "
            "back, or choose another directory with --dir"
        )


def _connected(setup: NodeSetup, run: Run, control: Control, store: Store) -> LedgerGateway:
    federation = setup.file.federation
    ledger = LedgerGateway.connect(
        setup.rpc,
        federation.contract,
        store.outbox,
        chain_id=federation.chain_id,
        poll_interval=hurried_pause(setup.file.config, run.poll),
        sleep=control.pause,
    )
    if ledger.contract == CONTRACT_1:
        flawed = f"contract version {ledger.contract.version} has known flaws (docs/upgrading.md)"
        control.tell("warning", f"{flawed}; `ledgerfed upgrade` moves the federation to today's")
    return ledger


def _tell_start(running: Running) -> None:
    file = running.setup.file
    index = running.agent.index
    url = running.transport.url
    contract = to_hex(file.federation.contract)
    where = "dialling others" if url is None else f"listening on {url}"
    running.control.tell(
        "started",
        f"node {index} of {len(file.members)} in the federation {contract}, {where}",
        node=index,
        contract=contract,
        chain_id=file.federation.chain_id,
        address=to_hex(running.setup.signer.address),
        block=running.ledger.block_number(),
        listening=url,
    )
    if mode_of(file.config).hides_updates:
        tell_privacy(running.control.tell, file.config)


keep_released(__name__)
