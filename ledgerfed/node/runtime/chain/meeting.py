"""Keeps a node among the others while it follows no chain, so that it can vote or take the chain over."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Final

from ledgerfed.membership.federation_file import own_index
from ledgerfed.node.runtime.chain.move import ChainNotes, chain_address
from ledgerfed.node.runtime.chain.replica import Blocks
from ledgerfed.node.runtime.control import Control
from ledgerfed.node.runtime.node_setup import NodeSetup
from ledgerfed.node.runtime.running import Again
from ledgerfed.store.chain_place import (
    ChainPlace,
    keep,
    read_ballot,
    remember_chain,
)
from ledgerfed.transport.crowd import new_session
from ledgerfed.transport.zenoh_transport import ZenohTransport

if TYPE_CHECKING:
    from ledgerfed.node.runtime.chain.hosting import Hosting

POLL_SECONDS: Final = 0.5


class Meeting:
    """A node among the others while it follows no chain; its links last as long as `network`."""

    def __init__(self, home: Path, setup: NodeSetup, control: Control, network: ExitStack) -> None:
        file, signer = setup.file, setup.signer
        self._home, self._setup, self._control = home, setup, control
        self.index = own_index([peer.address for peer in file.members], file, signer.address)
        transport = ZenohTransport(
            federation=file.federation,
            index=self.index,
            signer=signer,
            peers=file.members,
            session=new_session(),
            url=setup.url,
            bind=setup.bind,
            links=setup.links,
        )
        self.transport = network.enter_context(transport)
        self._notes = ChainNotes(home, signer, self.transport, index=self.index, tell=control.tell)

    def step(self, place: ChainPlace, copy: Callable[[], Blocks]) -> ChainPlace:
        """Exchange notes once, or take the chain over if it is this node's; return where it is then."""
        self.transport.require_sound()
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
            copy=copy(),
            file=self._setup.file,
            index=self.index,
            network=self.transport,
            tell=self._control.tell,
            pause=pause,
        )
        # First: a host's readers believe the chain that they find, and must not find the former host's.
        hosting, _ = hosting_after_move(self._home, self._setup, place)
        remember_chain(self._home, hosting.own_url)
        built = replace(place, built=True)
        keep(self._home, built)
        return built


def hosting_after_move(home: Path, setup: NodeSetup, place: ChainPlace) -> tuple[Hosting, str]:
    """Return the chain that a move has brought to this node, not yet started, and its address."""
    from ledgerfed.node.runtime.chain.hosting import Hosting

    ballot = read_ballot(home)
    address = chain_address(home, setup.url, "" if ballot is None else ballot.listen)
    return Hosting(home, address, number=place.number, file=setup.file, signer=setup.signer), address
