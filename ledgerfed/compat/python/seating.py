"""How released founders registered approved invitees; nodes now carry motions (`runtime.members.voting`)."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace

from ledgerfed.ledger.gateway import LedgerGateway
from ledgerfed.ledger.keys import Signer
from ledgerfed.ledger.views import Notice
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.membership.invitees import Invitee, Invitees
from ledgerfed.protocol.change import MAX_ENTRIES, Change
from ledgerfed.transport import Peer


@dataclass(slots=True)
class Seating:
    """Checks once a block for approved invitees that are not registered yet, and takes their next step.

    `file` is the present federation file; `keep` writes it; `pay` funds the invitees' accounts on a chain
    where that costs nothing.
    """

    book: Invitees
    ledger: LedgerGateway
    signer: Signer
    file: FederationFile
    keep: Callable[[FederationFile], None]
    pay: Callable[[list[bytes]], None]
    looked_at: int = -1

    def look(self) -> None:
        """Take the next step for waiting invitees; after an error of the ledger, call it again."""
        seated = {peer.address for peer in self.file.members}
        waiting = {n: g for n, g in self.book.read().items() if g.approved and g.address not in seated}
        if not waiting or (block := self.ledger.block_number()) == self.looked_at:
            return
        self.looked_at = block
        members = self.ledger.members()
        if len(members) > len(self.file.members):
            self.file = with_members(self.file, members, waiting)
            self.keep(self.file)
            return
        state = self.ledger.state()
        if state.notice is Notice.NONE:
            addresses = [guest.address for guest in waiting.values() if guest.address is not None]
            self.pay(addresses[:MAX_ENTRIES])
            self.ledger.propose(self.signer, state.epoch + 1, self._change(addresses[:MAX_ENTRIES]))

    def _change(self, addresses: list[bytes]) -> Change:
        """Return the change that adds members under the present rules, which may not be the founding ones."""
        ledger, first = self.ledger, len(self.file.members)
        places = tuple(range(first, first + len(addresses)))
        fewest, committee = ledger.state().min_updates, ledger.committee()
        return Change(ledger.config_hash(), fewest, committee, places, tuple(addresses))


def with_members(
    file: FederationFile, members: tuple[bytes, ...], guests: Mapping[str, Invitee]
) -> FederationFile:
    """Return the file with the members on the chain; `guests` gives the names and URLs of new ones."""
    known = {g.node.address: replace(g.node, name=name) for name, g in guests.items() if g.node}
    new = tuple(known.get(address, Peer(address)) for address in members[len(file.members) :])
    return replace(file, members=(*file.members, *new))
