"""Runs a member's node; `up` and `join` start it."""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, ExitStack, closing, contextmanager, nullcontext, suppress
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

from ledgerfed.errors import ChainAwayError, ConfigurationError
from ledgerfed.forecasting.selection import named_family
from ledgerfed.ledger.anchors import AnchorChain
from ledgerfed.ledger.chain import connected_chain_id
from ledgerfed.ledger.gateway import LedgerGateway
from ledgerfed.ledger.keys import DEMO_CHAIN_IDS, Signer, require_key_fits_chain
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.membership.federation_file import (
    FOUNDED,
    AddressBook,
    FederationFile,
    own_index,
    peers_of,
    read_federation_file,
)
from ledgerfed.models import Family
from ledgerfed.network import Links
from ledgerfed.network.peers_note import PeersNote
from ledgerfed.network.zenoh_transport import ZenohTransport
from ledgerfed.node import NodeAgent, NodeService, Ports, Progress
from ledgerfed.node.anchoring import Anchoring
from ledgerfed.node.task import TaskMaker
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.versions import NEWEST_CONTRACT
from ledgerfed.runtime.chain_replica import BLOCKS, ChainCopy
from ledgerfed.runtime.control import Control, Pause, Stopped
from ledgerfed.runtime.directory import Startup, own_signer
from ledgerfed.runtime.forecast_refresh import Renewing
from ledgerfed.runtime.member import MemberData, continued, signed_statement
from ledgerfed.runtime.own_table import OwnTable
from ledgerfed.runtime.progress import Reporter
from ledgerfed.runtime.risk_record import RiskRecord
from ledgerfed.store import open_store
from ledgerfed.store.block_copy import FOLDER, BlockCopy
from ledgerfed.store.chain_place import OWN_CHAIN, remember_chain
from ledgerfed.training.local import Reading

LINGER_SECONDS = 5.0
"""A node whose rounds are over answers peers so much longer: they may still need documents."""
ANSWER_SECONDS = 5.0
LOOK_SECONDS = 0.5
MEET_SECONDS = 0.4
"""A node waits so long at its start until another one answers: it may tell that its key speaks elsewhere."""


@dataclass(frozen=True, slots=True)
class Run:
    """What `up` and `join` are told each time about the run that they begin.

    It ends after the round `rounds`, or never; `poll` is the seconds between looks at the chain. `following`
    are the federation files of epochs to come. With `page` the browser shows the node's page.
    """

    rounds: int | None
    poll: float
    page: bool = False
    following: tuple[Path, ...] = ()


@dataclass(frozen=True, slots=True)
class Equipment:
    """What a node runs with; `of` takes it from a member's directory.

    `file` is the federation file at `path`, and `rows` reads the member's rows. With `data` the node keeps
    forecasts and shows its page. A `task` stands in place of `rows` and `family`, which is None where it is
    selected. The others are as in `Startup`.
    """

    path: Path
    file: FederationFile
    signer: Signer
    rows: Callable[[], Reading]
    family: Family | None
    rpc: str
    url: str | None
    bind: str | None
    news_rows: int
    links: Links | None = None
    anchor_chain: str = ""
    data: MemberData | None = None
    task: TaskMaker | None = None

    @classmethod
    def of(cls, home: Path, startup: Startup, tell: Reporter | None = None) -> Equipment:
        """Return what the node of a directory that `up` or `join` has made runs with."""
        file, family = read_federation_file(home / FOUNDED), named_family(startup.family)
        source, places = startup.source, startup.modalities
        return cls(
            home / FOUNDED,
            file,
            own_signer(home),
            OwnTable(home, source, file.config.basis, places, tell),
            family,
            startup.rpc,
            startup.url,
            startup.bind,
            startup.news_rows,
            startup.links,
            startup.anchor_chain,
            MemberData(source, horizon=startup.horizon, modalities=places, family=startup.family),
        )


def run_node(
    home: Path,
    startup: Startup | Equipment,
    run: Run,
    control: Control,
    duties: Callable[[LedgerGateway, Signer], Callable[[], None]] = lambda *_: lambda: None,
) -> None:
    """Run the node of a directory until its rounds are over.

    `duties` returns what its owner does on the chain besides, after each look at it.
    Raises:
        Stopped: `control.stop` ended it before.
    """
    say, stop = control.tell, control.stop
    own = startup if isinstance(startup, Equipment) else Equipment.of(home, startup, say)
    own = _with_task(home, own, say)
    file, signer = own.file, own.signer
    following = following_files(run, file)
    require_key_fits_chain(signer, file.federation.chain_id)
    with ExitStack() as stack:
        store = stack.enter_context(open_store(home))
        link = file.config.predecessor
        if store.journal.federations() - {file.federation, link and link.federation}:
            raise ConfigurationError(
                f"the node of {home} has signed for another federation than {FOUNDED} names; bring that file "
                "back, or choose another directory with --dir"
            )
        contract, chain_id = file.federation.contract, file.federation.chain_id
        copy = stack.enter_context(_copy(home, own.rpc, chain_id))
        await_chain(own.rpc, say, partial(_answering, own, copy), control.pause)
        stack.enter_context(control.running(stop))
        looks = {"poll_interval": run.poll, "sleep": control.pause}
        ledger = LedgerGateway.connect(own.rpc, contract, store.outbox, chain_id=chain_id, **looks)
        if ledger.contract != NEWEST_CONTRACT:
            flawed = f"contract version {ledger.contract.version} has known flaws (docs/upgrading.md)"
            say("warning", f"{flawed}; `ledgerfed upgrade` moves the federation to today's")
        for later in following:
            store.blobs.put(later.config.to_bytes())
        members = checked_members(ledger, file, own.path)
        index = own_index(members, file, signer.address)
        remember_chain(home, own.rpc)
        ledger.reconcile(signer.address)
        peers = peers_of(members, (file, *following))
        who = file.federation, index, signer, peers, os.urandom(32), own.url
        transport = stack.enter_context(ZenohTransport(*who, bind=own.bind, links=own.links))
        transport.require_sound(MEET_SECONDS)

        def names() -> dict[int, str]:
            return present_names(file.names, agent.view.members)

        def awaited() -> dict[int, str]:
            return {index: name for index, name in names().items() if index in agent.awaited()}

        tell = say.steps(lambda: agent.last_heard(), awaited)
        ports = Ports(signer, ledger, transport, store.journal, store.blobs)
        agent = _agent(home, own, index, ports, tell, following)
        book = AddressBook(transport, (own.path, *run.following))
        note = PeersNote(home, transport)
        extra = duties(ledger, signer)
        if copy is not None:
            transport.serve(index, BLOCKS, copy.answer)
        if own.anchor_chain:
            second = partial(AnchorChain, own.anchor_chain, store=store.outbox)
            stack.enter_context(Anchoring(agent.node, second).running())

        def look() -> None:
            extra()
            if copy is not None:
                copy.follow(agent.view.block)
            note.look(agent.under_way())
            if renewing is not None:
                renewing.look(agent)
            if transport.trouble is not None:
                stop.set()

        renewing = _keeper(home, own, index, names, tell, say)
        service = NodeService(agent, transport.wait, stop, run.poll, book.look, on_look=look)
        where = "dialling others" if transport.url is None else f"listening on {transport.url}"
        said = f"node {index} of {len(file.members)} in the federation {to_hex(contract)}, {where}"
        about = {"node": index, "contract": to_hex(contract), "chain_id": chain_id}
        about |= {"address": to_hex(signer.address), "block": ledger.block_number()}
        say("started", said, **about, listening=transport.url)
        if renewing is not None:
            service.on_certified = renewing.after_round
            stack.enter_context(control.dashboard(home, own.rpc))
        service.run(run.rounds)
        transport.require_sound()
        if stop.is_set():
            raise Stopped
        stop.wait(LINGER_SECONDS)


def _with_task(home: Path, own: Equipment, tell: Reporter) -> Equipment:
    """Return the equipment of a risk node with its task, once its files are read; any other as it is."""
    basis = own.file.config.risk
    if basis is None or own.data is None:
        return own
    from ledgerfed.node.risk_task import NodeRisk
    from ledgerfed.runtime.cohort_files import told_files

    files = told_files(home, own.data.source, own.data.modalities, basis, tell)
    return replace(own, task=lambda node: NodeRisk(node, basis, files))


def _agent(
    home: Path,
    own: Equipment,
    index: int,
    ports: Ports,
    tell: Callable[[Progress], None],
    following: Sequence[FederationFile],
) -> NodeAgent:
    file, statement = own.file, partial(signed_statement, home)
    named, place = [one.validators for one in (file, *following)], (file.config, index, ports)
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
) -> Renewing | RiskRecord | None:
    """Return what keeps the results of rounds in the directory; None for a node that keeps none."""
    if own.data is None:
        return None
    if own.file.config.risk is None:
        return Renewing(home, continued(home, own.data), names, tell, say)
    return RiskRecord(home, continued(home, replace(own.data, index=index)), names, tell)


def checked_members(ledger: LedgerGateway, file: FederationFile, path: Path) -> tuple[bytes, ...]:
    """Return the members on chain; ConfigurationError: the first epoch is not that of the file at `path`."""
    members = ledger.members()
    founded = file.config.hash(), {peer.address for peer in file.members}
    if not ledger.state().epoch and founded != (ledger.config_hash(), {*members}):
        raise ConfigurationError(
            f"the contract was founded with other rules or members than {path} names; "
            "ask the founder for the right file"
        )
    return members


def await_chain(
    url: str,
    tell: Reporter,
    meanwhile: Callable[[], AbstractContextManager[None]] = nullcontext,
    pause: Pause = time.sleep,
) -> None:
    """Return once the chain answers, and say once that it does not.

    It may run on a machine that starts later, such as the founder's. Then `meanwhile` is entered.
    """
    chain = JsonRpc(url, attempts=3, timeout=ANSWER_SECONDS)
    try:
        connected_chain_id(chain, None)
        return
    except ChainAwayError as error:
        tell("waiting", f"{error} Trying again until it answers")
    with meanwhile():
        while True:
            pause(LOOK_SECONDS)
            with suppress(ChainAwayError):
                connected_chain_id(chain, None)
                return


@contextmanager
def _copy(home: Path, rpc: str, chain_id: int) -> Iterator[ChainCopy | None]:
    """Yield this node's copy of a development chain; None if it runs that chain itself, or on others."""
    if (home / OWN_CHAIN).exists() or chain_id not in DEMO_CHAIN_IDS:
        yield None
        return
    with closing(BlockCopy(home / FOLDER)) as blocks:
        yield ChainCopy(JsonRpc(rpc), blocks)


@contextmanager
def _answering(node: Equipment, copy: ChainCopy | None) -> Iterator[None]:
    """Hand out the copy while the chain is away: whoever runs it may be waiting for just that."""
    file, signer = node.file, node.signer
    own = next((index for index, peer in enumerate(file.members) if peer.address == signer.address), None)
    if copy is None or own is None:
        yield
        return
    who = file.federation, own, signer, file.members, os.urandom(32), node.url
    with ZenohTransport(*who, bind=node.bind, links=node.links) as transport:
        transport.serve(own, BLOCKS, copy.answer)
        yield


def following_files(run: Run, file: FederationFile) -> tuple[FederationFile, ...]:
    """Return the federation files of epochs to come: their rules and peers must be known when they begin."""
    files = tuple(read_federation_file(path) for path in run.following)
    for path, later in zip(run.following, files, strict=True):
        if later.federation != file.federation:
            raise ConfigurationError(f"{path} is for another federation than this node's")
    return files


def present_names(names: Sequence[str], members: Sequence[bytes]) -> dict[int, str]:
    """Return the members' names by registry index, without those who have left."""
    pairs = enumerate(zip(names, members, strict=False))  # who has just joined has no name here yet
    return {index: name for index, (name, address) in pairs if address != VACANT}
