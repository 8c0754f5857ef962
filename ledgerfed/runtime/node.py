"""Runs a member's node; `up` and `join` start it."""

from __future__ import annotations

import os
from collections.abc import Callable, Collection, Sequence
from contextlib import AbstractContextManager, ExitStack, nullcontext, suppress
from dataclasses import replace
from functools import cache, partial
from pathlib import Path
from typing import TYPE_CHECKING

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
    Validators,
    read_federation_file,
)
from ledgerfed.membership.secure_settings import refusal_of_open
from ledgerfed.network.zenoh_transport import ZenohTransport
from ledgerfed.node import NodeAgent, NodeService, Ports, Progress
from ledgerfed.node.anchoring import Anchoring
from ledgerfed.node.context import NodeContext
from ledgerfed.node.looks import Looks, hurried_pause
from ledgerfed.node.secure.sums import NodeSums
from ledgerfed.node.task import NodeTask, TaskMaker
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.versions import CONTRACT_1
from ledgerfed.runtime.chain.access import ChainAccess
from ledgerfed.runtime.control import Announce, Control, Stopped
from ledgerfed.runtime.health.condition import Condition
from ledgerfed.runtime.members.door import door_duty
from ledgerfed.runtime.members.roster import Roster
from ledgerfed.runtime.node_setup import NodeSetup as Equipment
from ledgerfed.runtime.node_setup import Run
from ledgerfed.runtime.progress import Reporter, tell_privacy
from ledgerfed.runtime.running import Again, Duty, Running
from ledgerfed.runtime.running import DutyStep as Look
from ledgerfed.runtime.storage.directory import Startup
from ledgerfed.runtime.storage.member_record import continued, signed_statement
from ledgerfed.runtime.task import Recorder
from ledgerfed.store import Store, open_store
from ledgerfed.store.kept_history import KeptHistory
from ledgerfed.tasks.forecast.local_data import WatchedRows
from ledgerfed.tasks.forecast.refresh import ForecastRecord as Renewing
from ledgerfed.tasks.risk.record import RiskRecord

if TYPE_CHECKING:
    from ledgerfed.risk.cohort import Cohort

BATCHES = "risk batches"
"""The purpose of the secret that decides which patients go into which sum."""
LINGER_SECONDS = 5.0
"""A node whose rounds are over answers peers so much longer: they may still need documents."""
MEET_SECONDS = 0.4
"""A node waits so long at its start until another one answers: it may tell that its key speaks elsewhere."""


def run_node(
    home: Path,
    startup: Startup | Equipment,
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
    own = startup if isinstance(startup, Equipment) else Equipment.of(home, startup, control.tell)
    _require_mode_as_told(home, own.file)
    require_key_fits_chain(own.signer, own.file.federation.chain_id)
    with ExitStack() as stack:
        own = _with_task(home, own, control.tell, stack)
        stack.enter_context(control.running(control.stop))
        stack.enter_context(pausing_by(control.pause))
        access = chain or stack.enter_context(ChainAccess(home, control))
        condition = stack.enter_context(Condition(home, own, control))
        if own.data is not None:  # health must answer while the chain is awaited
            duties = (
                *duties,
                partial(_announcing, cache(stack.enter_context(control.dashboard(home, own.rpc)))),
            )
        while True:
            with suppress(Again):
                _run(home, own, run, control, access, condition, duties)
                return
            own = replace(own, file=read_federation_file(own.path))


def _run(
    home: Path,
    own: Equipment,
    run: Run,
    control: Control,
    chain: ChainAccess,
    condition: Condition,
    more: Sequence[Duty],
) -> None:
    """Connect to the chain and to the members, and take part in rounds."""
    say, stop, roster = control.tell, control.stop, Roster(home, own, run)
    with ExitStack() as stack:
        store = stack.enter_context(open_store(home))
        _require_same_federation(home, store, own.file)
        own = replace(own, rpc=stack.enter_context(chain.reached(own)))
        ledger = _connected(own, run, control, store)
        index, peers = roster.seat(ledger, store)
        ledger.reconcile(own.signer.address)
        who = own.file.federation, index, own.signer, peers, os.urandom(32), own.url
        transport = stack.enter_context(ZenohTransport(*who, bind=own.bind, links=own.links))
        transport.require_sound(MEET_SECONDS)

        def names() -> dict[int, str]:
            return roster.names(agent.view.members)

        def awaited() -> dict[int, str]:
            return {index: name for index, name in names().items() if index in agent.awaited()}

        tell = say.steps(lambda: agent.last_heard(), awaited)
        kept = KeptHistory(home, own.file.federation)
        ports = Ports(
            own.signer,
            ledger,
            transport,
            store.journal,
            store.blobs,
            kept,
            store.shares,
            terms=TermsFile(home),
        )
        own = own if own.task is None else replace(own, task=partial(_closed_with, stack, own.task))
        agent = _agent(home, own, index, ports, tell, roster.named)
        running = Running(home, own, run, control, store, ledger, transport, agent, names)
        duties: tuple[Duty, ...] = chain.duty, roster.duty, door_duty, condition.duty, *more
        looks = [stack.enter_context(duty(running)) for duty in duties]
        if own.anchor_chain:
            second = partial(AnchorChain, own.anchor_chain, store=store.outbox)
            stack.enter_context(Anchoring(agent.node, second).running())

        def look() -> None:
            for one in looks:
                one()
            if renewing is not None:
                renewing.look(agent)
            if transport.trouble is not None:
                stop.set()

        def failed(error: LedgerFedError) -> None:
            condition.failed(error)
            if isinstance(error, ChainUnreachableError):
                chain.while_away()

        renewing = _keeper(home, own, index, names, tell, say)
        service = NodeService(agent, transport.wait, stop, run.poll, roster.on_members, on_look=look)
        service.on_failure = failed
        watched = own.rows if own.task is None and isinstance(own.rows, WatchedRows) else None
        service.looks = Looks(agent, run.poll, lambda: watched is not None and watched.has_changed())
        _tell_start(running)
        if renewing is not None:
            service.on_certified = renewing.after_round
        service.run(run.rounds)
        transport.require_sound()
        if stop.is_set():
            raise Stopped
        stop.wait(LINGER_SECONDS)


def _closed_with(stack: ExitStack, make: TaskMaker, node: NodeContext) -> NodeTask:
    """Return a node's task; one that works beside the agent ends before the links and the store do."""
    task = make(node)
    if (close := getattr(task, "close", None)) is not None:
        stack.callback(close)
    return task


def _announcing(announce: Announce, _: Running) -> AbstractContextManager[Look]:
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


def _connected(own: Equipment, run: Run, control: Control, store: Store) -> LedgerGateway:
    place = own.file.federation
    looks = {"poll_interval": hurried_pause(own.file.config, run.poll), "sleep": control.pause}
    ledger = LedgerGateway.connect(own.rpc, place.contract, store.outbox, chain_id=place.chain_id, **looks)
    if ledger.contract == CONTRACT_1:
        flawed = f"contract version {ledger.contract.version} has known flaws (docs/upgrading.md)"
        control.tell("warning", f"{flawed}; `ledgerfed upgrade` moves the federation to today's")
    return ledger


def _tell_start(running: Running) -> None:
    file, index, url = running.setup.file, running.agent.index, running.transport.url
    contract, where = (
        to_hex(file.federation.contract),
        "dialling others" if url is None else f"listening on {url}",
    )
    about = {"node": index, "contract": contract, "chain_id": file.federation.chain_id}
    about |= {"address": to_hex(running.setup.signer.address), "block": running.ledger.block_number()}
    said = f"node {index} of {len(file.members)} in the federation {contract}, {where}"
    running.control.tell("started", said, **about, listening=url)
    if file.config.privacy is not None:
        tell_privacy(running.control.tell, file.config)


def _with_task(home: Path, own: Equipment, tell: Reporter, stack: ExitStack) -> Equipment:
    """Return the equipment of a risk or network node with its task, once its files are read.

    A network's workers end with the `stack`.
    """
    if own.file.config.network is not None and own.task is None:
        from ledgerfed.tasks.network.node import network_task

        return replace(own, task=stack.enter_context(network_task(home, own, tell)))
    basis, privacy = own.file.config.risk, own.file.config.privacy
    if basis is None or own.data is None:
        return own
    from ledgerfed.tasks.risk.cohort_files import told_files
    from ledgerfed.tasks.risk.learner import NodeRisk

    files = told_files(home, own.data.source, own.data.modalities, basis, tell, hidden=privacy is not None)
    if privacy is None:
        return replace(own, task=lambda node: NodeRisk(node, basis, files))
    if privacy.noise is not None:
        from ledgerfed.risk.noise import require_guarantee

        require_guarantee(privacy.noise)
    return replace(own, task=partial(_risk_sums, home, own.file.config, files))


def _risk_sums(
    home: Path, config: FederationConfig, files: Callable[[], Cohort], node: NodeContext
) -> NodeSums:
    from ledgerfed.risk.sum_choice import sums_of, units_of
    from ledgerfed.runtime.storage.withdrawal_record import read_record
    from ledgerfed.tasks.risk.kept_cohort import KeptCohort

    def has_withdrawn(subjects: Sequence[str]) -> bool:
        return bool(read_record(home).withdrawn.among(units_of(config, subjects)).any())

    cohort = KeptCohort(node.reporter, files)
    task = sums_of(config, cohort, node.signing.lasting_secret(BATCHES))
    return NodeSums(node, task, cohort.renew, has_withdrawn)


def _agent(
    home: Path,
    own: Equipment,
    index: int,
    ports: Ports,
    tell: Callable[[Progress], None],
    named: Collection[Validators],
) -> NodeAgent:
    file, statement = own.file, partial(signed_statement, home)
    place = file.config, index, ports
    if own.task is not None:
        return NodeAgent.for_task(*place, own.task, file.deployed_in, tell, named, statement)
    return NodeAgent(
        *place,
        own.rows,
        own.family,
        file.deployed_in,
        on_progress=tell,
        news_rows=own.news_rows,
        named=named,
        statement=statement,
        horizon=1 if own.data is None else own.data.horizon,
    )


def _keeper(
    home: Path,
    own: Equipment,
    index: int,
    names: Callable[[], dict[int, str]],
    tell: Callable[[Progress], None],
    say: Reporter,
) -> Recorder | None:
    """Return what keeps the results of rounds in the directory; None for a node that keeps none."""
    if own.data is None:
        return None
    if own.file.config.network is not None:
        from ledgerfed.tasks.network.record import NetworkRecord

        return NetworkRecord.of(home, own.file, replace(own.data, index=index), names, tell, say)
    if own.file.config.risk is None:
        return Renewing(home, continued(home, own.data), names, tell, say)
    return RiskRecord(home, continued(home, replace(own.data, index=index)), names, tell)
