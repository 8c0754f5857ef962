"""How a node reaches its chain: it runs the embedded one, or waits for an endpoint and keeps a copy."""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, closing, contextmanager, nullcontext, suppress
from functools import partial
from pathlib import Path
from typing import Final, Self

from ledgerfed.errors import ChainAwayError
from ledgerfed.ledger.chain import connected_chain_id
from ledgerfed.ledger.keys import DEMO_CHAIN_IDS, Signer
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.membership.settings_file import Founder
from ledgerfed.network.web_server import listen
from ledgerfed.network.zenoh_transport import ZenohTransport
from ledgerfed.runtime.chain_replica import BLOCKS, ChainCopy
from ledgerfed.runtime.control import Control, Pause
from ledgerfed.runtime.directory import BLOCK_SECONDS, CHAIN_PORT, NODE_PORT, bound, own_signer
from ledgerfed.runtime.equipment import Equipment
from ledgerfed.runtime.progress import Reporter
from ledgerfed.runtime.running import Look, Running
from ledgerfed.store.block_copy import FOLDER, BlockCopy
from ledgerfed.store.chain_place import OWN_CHAIN, ChainPlace, keep, read_place, remember_chain

IDLE_SECONDS: Final = 15.0
"""Between two blocks while nobody sends a transaction. Nodes read their tables every ten blocks, so they find
new rows within minutes then."""
ANSWER_SECONDS: Final = 5.0
LOOK_SECONDS: Final = 0.5


class ChainAccess:
    """The chain of the node in the directory `home`; leaving the `with` block ends one that runs here."""

    def __init__(self, home: Path, control: Control) -> None:
        self._home, self._control, self._stack = home, control, ExitStack()
        self._copy: ChainCopy | None = None

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._stack.close()

    def host(self, founder: Founder) -> tuple[str, str]:
        """Run the founder's chain; return its URL for this node, and for partners."""
        chain = _own_chain(self._home, founder, own_signer(self._home), self._control)
        own, told = self._stack.enter_context(chain)
        keep(self._home, ChainPlace(0, own_signer(self._home).address, told, built=True))
        return own, told

    @contextmanager
    def reached(self, own: Equipment) -> Iterator[str]:
        """Yield the chain's endpoints once one of them answers."""
        with _copy(self._home, own.rpc, own.file.federation.chain_id) as self._copy:
            await_chain(
                own.rpc, self._control.tell, partial(_answering, own, self._copy), self._control.pause
            )
            yield own.rpc

    @contextmanager
    def duty(self, running: Running) -> Iterator[Look]:
        """Keep the copy of the chain up, and hand it out."""
        copy, agent = self._copy, running.agent
        remember_chain(self._home, running.own.rpc)
        if copy is None:
            yield lambda: None
            return
        running.transport.serve(agent.index, BLOCKS, copy.answer)
        yield lambda: copy.follow(agent.view.block)

    def while_away(self) -> None:
        """Is called in the node's own thread after each step in which the chain did not answer."""


def endpoints_for_partners(home: Path) -> str:
    """Return where the embedded chain is now, for newcomers; empty on other chains, and during a move."""
    place = read_place(home)
    return "" if place is None else place.url


def chain_host(home: Path) -> bytes | None:
    """Return the address of the member that runs the embedded chain; None on other chains."""
    place = read_place(home)
    return None if place is None else place.host


def block_seconds_in(home: Path) -> float:  # noqa: ARG001
    """Return the time between blocks of the embedded chain that a founder's directory has, or would get."""
    return BLOCK_SECONDS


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
def _own_chain(home: Path, founder: Founder, signer: Signer, control: Control) -> Iterator[tuple[str, str]]:
    """Run the chain; yield its URL for this node, and for partners.

    If it has lost blocks, the members give them back before it makes a new one.
    """
    from chain_devnet import DevnetServer
    from ledgerfed.runtime.chain_recovery import bring_back

    port = founder.port + CHAIN_PORT
    listen(bound(founder.host), port, "change `address` in the founders' file").close()  # the chain says less
    bring_back(home, founder.at(NODE_PORT), founder.links, signer, control.tell, control.pause)
    chain = DevnetServer(
        home / OWN_CHAIN,
        bound(founder.host),
        port,
        block_time=BLOCK_SECONDS,
        idle_time=IDLE_SECONDS,
        clock=lambda: int(time.time()),
        guarded=True,
        durable=True,
    )
    with chain:
        yield f"http://127.0.0.1:{port}", f"http://{founder.at(CHAIN_PORT)}"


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
