"""How a node reaches its chain: it runs the embedded one, or waits for an endpoint and keeps a copy.

Rules for the embedded chain, whose host a quorum can replace (`runtime.chain.votes`):
- a node that learns of a move leaves the former host's chain for good. Only then does it hand its copy to the
  new host, so no round that it signs later can be missing there;
- a former host stops its chain, keeps it aside, and goes on with a copy like any member;
- the new host makes no block before it has the best history of the members' copies (`runtime.chain.replica`).
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext, suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Final, Self

from ledgerfed.errors import ChainAwayError, LedgerFedError, shown_url
from ledgerfed.ledger.block_feed import Polling
from ledgerfed.ledger.chain import connected_chain_id
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.ledger.shared_rpc import SharedRpc
from ledgerfed.membership.federation_file import own_index
from ledgerfed.membership.founder_file import Founder
from ledgerfed.node.runtime.chain.embedded import (
    ANSWER_SECONDS,
    BLOCK_SECONDS,
    EARLIER_ID,
    EMBEDDED_ID,
    first_place,
    is_current,
    known_place,
    move_at,
)
from ledgerfed.node.runtime.chain.move import ChainNotes, chain_address, name_of
from ledgerfed.node.runtime.chain.replica import BLOCKS, Blocks, ChainCopy, after_move, hand_out
from ledgerfed.node.runtime.chain.waiver_links import exchanging
from ledgerfed.node.runtime.chain.waiving import Waiving
from ledgerfed.node.runtime.control import Control, Pause
from ledgerfed.node.runtime.members.addresses import AddressWatch
from ledgerfed.node.runtime.node_setup import NodeSetup
from ledgerfed.node.runtime.own_port import opened_port
from ledgerfed.node.runtime.progress import Reporter
from ledgerfed.node.runtime.running import Again, DutyStep, Running
from ledgerfed.node.runtime.storage.directory import (
    CHAIN_PORT,
    NODE_PORT,
    founded,
    own_signer,
    require_founded,
)
from ledgerfed.released import keep_released
from ledgerfed.store.block_copy import FOLDER, BlockCopy
from ledgerfed.store.chain_place import (
    OWN_CHAIN,
    ChainPlace,
    keep,
    read_ballot,
    read_place,
    remember_chain,
)
from ledgerfed.transport import Links
from ledgerfed.transport.crowd import new_session
from ledgerfed.transport.node_transport import NodeTransport
from ledgerfed.transport.tunnel.session import last_failure
from ledgerfed.transport.zenoh_transport import ZenohTransport

if TYPE_CHECKING:
    from ledgerfed.node.runtime.chain.hosting import Hosting

POLL_SECONDS: Final = 0.5
AWAKE: Final = "chain awake"
"""Asks the host not to let the chain rest; it does not say for which study."""


class ChainAccess:
    """The chain of the node in the directory `home`; leaving the `with` block ends one that runs here."""

    def __init__(self, home: Path, control: Control) -> None:
        self._home, self._control = home, control
        self._hosting: Hosting | None = None
        self._copy: BlockCopy | None = None
        self._place: ChainPlace | None = None
        self._notes: ChainNotes | None = None
        self._url_tried = ""
        self._addresses: AddressWatch | None = None
        self._follower: ChainCopy | None = None
        self._copying = threading.Lock()
        self._rpc: SharedRpc | None = None
        self.waiving = Waiving()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._stop_hosting()

    def host(self, founder: Founder, public: str | None = None) -> tuple[str, str]:
        """Run the founder's chain; return its URL for this node, and for partners, who are told `public`.

        If it has lost blocks, the members give them back before it makes a new one. After a move nothing is
        started here: `reached` finds the chain.
        """
        from ledgerfed.node.runtime.chain.hosting import Hosting
        from ledgerfed.node.runtime.chain.recovery import bring_back, clear_for_founding

        home, control = self._home, self._control
        signer = own_signer(home)
        place = read_place(home)
        file = founded(home)
        hosting = Hosting(home, founder.serving(CHAIN_PORT), number=0, file=file, signer=signer)
        if place is not None and place.number:
            return place.url or hosting.own_url, place.url or hosting.url
        hosting.require_port("change `address` in the founders' file")
        if file is None:
            clear_for_founding(home)
        bring_back(
            home,
            address=founder.serving(NODE_PORT),
            links=founder.links,
            signer=signer,
            tell=control.tell,
            pause=control.pause,
        )
        hosting.start()
        self._hosting = hosting
        keep(home, ChainPlace(0, signer.address, public or hosting.url, built=True))
        return hosting.own_url, hosting.url

    @contextmanager
    def reached(self, setup: NodeSetup, polling: Polling | None = None) -> Iterator[str]:
        """Yield the chain's endpoints once one of them answers.

        The node's one port is open from before then: the others may have to meet there to bring it back.
        """
        port = opened_port(self._home, setup.signer, setup.url, "give another --listen, or --bind")
        with port, self._awaited(setup) as url:
            self._rpc = SharedRpc(url, may_feed=self._place is not None, polling=polling)
            try:
                yield url
            finally:
                self._rpc.close_feed()

    @property
    def rpc(self) -> SharedRpc | None:
        """The one connection of all contracts to an embedded chain that was `reached`; else None."""
        return self._rpc

    @contextmanager
    def _awaited(self, setup: NodeSetup) -> Iterator[str]:
        self._place = self._embedded(setup)
        if self._place is not None:
            if read_place(self._home) is None:
                keep(self._home, self._place)
            self._addresses = AddressWatch(self._home, setup)
        try:
            yield setup.rpc if self._place is None else self._await_host(setup, self._place)
        except ChainAwayError as error:  # the line broke or the host stopped while this node connected
            self._control.tell.once("waiting", f"connecting to the chain again: {error}")
            self._control.pause(POLL_SECONDS)
            raise Again from None
        finally:
            self._close_copy()

    @contextmanager
    def duty(self, running: Running) -> Iterator[DutyStep]:
        """Keep the copy of the embedded chain up and hand it out, or tend the chain; and follow its moves."""
        setup, agent = running.setup, running.agent
        place, hosting = self._place, self._hosting
        remember_chain(self._home, setup.rpc)
        if place is None:
            yield lambda: None
            return
        rpc = self._rpc or JsonRpc(setup.rpc)
        copy = None if hosting is not None else ChainCopy(rpc, self._opened_copy())
        blocks = self._opened_copy() if hosting is None else hosting
        _hand_out(running.transport, agent.index, blocks, place)
        if hosting is not None:
            running.transport.serve(agent.index, AWAKE, self._stay_awake)
        self._notes = ChainNotes(
            self._home, setup.signer, running.transport, index=agent.index, tell=self._control.tell
        )

        def look() -> None:
            if copy is not None:
                self._align(copy)
                self._follower = copy
                self.keep_blocks(agent.view.block)
            if hosting is not None:
                hosting.look(agent, has_released_member=running.transport.has_released_member)
            self._follow_moves(away=False)

        try:
            yield look
        finally:
            self._notes = None
            with self._copying:
                self._follower = None

    def waivers_sent(self, links: ZenohTransport) -> AbstractContextManager[None]:
        """Exchange waivers with the host meanwhile, on an embedded chain of the new kind."""
        if self._place is None or links.federation.chain_id != EMBEDDED_ID:
            return nullcontext()
        skipping = None if self._hosting is None else self._hosting.skipping()
        return exchanging(self.waiving, links, links.index, self._place.host, skipping)

    def keep_blocks(self, head: int) -> None:
        """Copy the embedded chain up to a block that this node, or one of its studies, has seen."""
        with self._copying:
            if self._follower is not None:
                self._follower.follow(head)

    def keep_awake(self, links: ZenohTransport) -> None:
        """Keep the embedded chain from resting for a while, wherever it runs; for any thread."""
        place, seats = self._place, [peer.address for peer in links.peers]
        if place is not None and place.host in seats:
            with suppress(LedgerFedError):  # then the chain is away, which the node reports
                if (host := seats.index(place.host)) == links.index:
                    self._stay_awake(host, b"")
                else:
                    links.request_bulk(host, AWAKE, b"", links.index, POLL_SECONDS)

    def _stay_awake(self, _sender: int, _data: bytes) -> bytes:
        if (hosting := self._hosting) is not None:
            hosting.stay_awake()
        return b""

    def while_away(self) -> None:
        """Is called in the node's own thread after each step in which the chain did not answer."""
        self._follow_moves(away=True)

    def _follow_moves(self, *, away: bool) -> None:
        """Raise Again if the chain has moved, or is away and has another URL now, or the node has."""
        if self._notes is None or self._place is None:
            return
        before = self._place
        self._place = self._notes.look(before, away=away)
        if self._place.number != before.number:
            self._stop_hosting()
            raise Again
        if away and self._place.url != self._url_tried:
            raise Again
        self._follow_addresses()

    def _follow_addresses(self) -> None:
        """Raise Again if `chain move --at` has told the node where to listen or to dial."""
        if self._addresses is not None:
            self._addresses.look()

    def _embedded(self, setup: NodeSetup) -> ChainPlace | None:
        """Return where the embedded chain is; on any other chain None, once it answers."""
        place = known_place(self._home, setup.file, setup.rpc)
        is_founders = (self._home / OWN_CHAIN).exists() and (place is None or not place.number)
        if place is not None and (self._hosting is not None or not is_founders):
            return place
        await_chain(setup.rpc, self._control.tell, pause=self._control.pause)
        if is_founders or setup.file.federation.chain_id != EARLIER_ID or move_at(setup.rpc) is None:
            return None  # a founder that is given a URL hosts nothing
        return first_place(setup.file, setup.rpc)

    def _await_host(self, setup: NodeSetup, place: ChainPlace) -> str:
        """Return the URL of the present host's chain once it answers; that host may be this node.

        Meanwhile the node hears the others and hands out its copy: the host may be waiting for just that.
        """
        with ExitStack() as network:
            meeting: _Meeting | None = None
            while not self._is_host(setup, place):
                self._follow_addresses()
                self._retire(place)
                if url := _answering(place, setup):
                    self._place, self._url_tried = place, place.url
                    return url
                for why in filter(None, map(last_failure, dict.fromkeys((setup.rpc, place.url)))):
                    self._control.tell.once("waiting", why)
                if meeting is None:
                    self._tell_waiting(setup, place)
                    meeting = _Meeting(self._home, setup, self._control, network)
                place = meeting.step(place, self._opened_copy())
        self._close_copy()
        return self._serve(setup, place)

    def _is_host(self, setup: NodeSetup, place: ChainPlace) -> bool:
        """Return whether this node runs the chain, or has made it after a move."""
        may_host = self._hosting is not None or place.number > 0
        return may_host and place.built and place.host == setup.signer.address

    def _serve(self, setup: NodeSetup, place: ChainPlace) -> str:
        """Run the chain that a move has brought here, unless it runs; return its URL for this node."""
        if self._hosting is None:
            from ledgerfed.node.runtime.chain.hosting import Hosting
            from ledgerfed.node.runtime.chain.recovery import bring_back

            home, tell = self._home, self._control.tell
            ballot = read_ballot(home)
            address = chain_address(home, setup.url, "" if ballot is None else ballot.listen)
            hosting = Hosting(home, address, number=place.number, file=setup.file, signer=setup.signer)
            name = name_of(setup.file, place.host)
            hosting.require_port(f"name another with `ledgerfed chain move {name} --listen HOST:PORT`")
            bring_back(
                home,
                address=setup.url,
                links=setup.links or Links(),
                signer=setup.signer,
                tell=tell,
                pause=self._control.pause,
            )
            hosting.start()
            self._hosting = hosting
            place = replace(place, url=hosting.url)
            keep(home, place)
            tell("moved", f"this node runs the chain, at {address}", host=name, move=place.number)
        self._place, self._url_tried = place, place.url
        return self._hosting.own_url

    def _retire(self, place: ChainPlace) -> None:
        """Turn a chain that this node ran before a move into its copy, and keep it aside."""
        if (self._home / OWN_CHAIN).exists():
            from ledgerfed.node.runtime.chain.recovery import set_aside

            aside = set_aside(self._home, place.number, self._opened_copy())
            self._control.tell("moving", f"this node's chain has stopped, and is kept in {aside}")

    def _align(self, copy: ChainCopy) -> None:
        """After a move, give up the copied blocks that the new host's chain lacks."""
        place, tell = self._place, self._control.tell
        if place is None or place.built:
            return
        aside = self._home / FOLDER / f"dropped-in-move-{place.number}.rlp"
        if dropped := copy.align(aside):
            tell("moved", f"the new chain lacks {dropped} blocks with transactions; they are kept in {aside}")
        self._place = replace(place, built=True)
        keep(self._home, self._place)
        host = name_of(require_founded(self._home), place.host)
        tell("moved", f"following the chain of {host}", host=host, move=place.number)

    def _tell_waiting(self, setup: NodeSetup, place: ChainPlace) -> None:
        if place.url or not place.number:
            where = f"the chain of {name_of(setup.file, place.host)} does not answer at"
            remedy = "if it is lost, a quorum moves it with `ledgerfed chain move NAME --at HOST:PORT`"
            said = f"{where} {shown_url(place.url or setup.rpc)}. Trying again until it answers; {remedy}"
            self._control.tell("waiting", said)
        elif place.host != setup.signer.address:
            self._control.tell("waiting", f"waiting until {name_of(setup.file, place.host)} runs the chain")

    def _opened_copy(self) -> BlockCopy:
        if self._copy is None:
            self._copy = BlockCopy(self._home / FOLDER)
        return self._copy

    def _close_copy(self) -> None:
        copy, self._copy = self._copy, None
        if copy is not None:
            copy.close()

    def _stop_hosting(self) -> None:
        hosting, self._hosting = self._hosting, None
        if hosting is not None:
            hosting.stop()


class _Meeting:
    """A node among the others while there is no chain; its links last as long as `network`."""

    def __init__(self, home: Path, setup: NodeSetup, control: Control, network: ExitStack) -> None:
        file, signer = setup.file, setup.signer
        self._home, self._setup, self._control = home, setup, control
        self._index = own_index([peer.address for peer in file.members], file, signer.address)
        transport = ZenohTransport(
            federation=file.federation,
            index=self._index,
            signer=signer,
            peers=file.members,
            session=new_session(),
            url=setup.url,
            bind=setup.bind,
            links=setup.links,
        )
        self._transport = network.enter_context(transport)
        self._notes = ChainNotes(home, signer, self._transport, index=self._index, tell=control.tell)

    def step(self, place: ChainPlace, copy: BlockCopy) -> ChainPlace:
        """Exchange notes once, or take the chain over if it is this node's; return where it is then."""
        self._transport.require_sound()
        _hand_out(self._transport, self._index, copy, place)
        if place.host != self._setup.signer.address or place.built:
            self._control.pause(POLL_SECONDS)
            return self._notes.look(place, away=True)
        from ledgerfed.node.runtime.chain.recovery import take_over

        def pause(seconds: float) -> None:
            self._control.pause(seconds)
            if self._notes.look(place, away=True).number != place.number:
                raise Again

        take_over(
            self._home,
            number=place.number,
            copy=copy,
            file=self._setup.file,
            index=self._index,
            network=self._transport,
            tell=self._control.tell,
            pause=pause,
        )
        built = replace(place, built=True)
        keep(self._home, built)
        return built


def endpoints_for_partners(home: Path) -> str:
    """Return where the embedded chain is now, for newcomers; empty on other chains, and during a move."""
    place = read_place(home)
    return "" if place is None else place.url


def chain_host(home: Path) -> bytes | None:
    """Return the address of the member that runs the embedded chain; None on other chains."""
    place = read_place(home)
    return None if place is None else place.host


def block_seconds_in(home: Path) -> float:
    """Return the time between blocks of the embedded chain that a founder's directory has, or would get."""
    file = founded(home)
    return BLOCK_SECONDS[EMBEDDED_ID if file is None else file.federation.chain_id]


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
            pause(POLL_SECONDS)
            with suppress(ChainAwayError):
                connected_chain_id(chain, None)
                return


def _answering(place: ChainPlace, setup: NodeSetup) -> str | None:
    """Return an endpoint of the present host that answers: the member's own, or the one that was told."""
    if place.host == setup.signer.address and place.number:
        return None
    urls = (place.url, setup.rpc) if place.number else (setup.rpc, place.url)
    if place.number and not place.url:  # the former host may be lost, and keep each call waiting
        return None
    return next((url for url in dict.fromkeys(urls) if url and is_current(url, place)), None)


def _hand_out(transport: NodeTransport, index: int, blocks: Blocks, place: ChainPlace) -> None:
    for protocol in (BLOCKS, after_move(place.number)):
        transport.serve(index, protocol, partial(hand_out, blocks))


keep_released(__name__)
