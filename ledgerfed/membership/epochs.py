"""Members who join or leave after the founding: what the founder proposes as the next epoch.

An epoch begins when the current round has ended; if that round is idle, the nodes end it (ADR 24).
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace

from ledgerfed.errors import ConflictError, NotFoundError
from ledgerfed.ledger.gateway import LedgerGateway
from ledgerfed.ledger.keys import Signer
from ledgerfed.ledger.views import Notice
from ledgerfed.membership.defaults import MAX_COMMITTEE, fewest_updates, hostile_bound
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.membership.invitees import Guest, GuestBook
from ledgerfed.membership.risk_defaults import fewest_steps
from ledgerfed.network import Peer
from ledgerfed.protocol.change import MAX_ENTRIES, VACANT, Change


@dataclass(slots=True)
class Seating:
    """Checks once a block for approved guests that are not registered yet, and takes their next step.

    `file` is the present federation file; `keep` writes it; `pay` funds the guests' accounts on a chain where
    that costs nothing.
    """

    book: GuestBook
    ledger: LedgerGateway
    signer: Signer
    file: FederationFile
    keep: Callable[[FederationFile], None]
    pay: Callable[[list[bytes]], None]
    looked_at: int = -1

    def look(self) -> None:
        """Take the next step for waiting guests; after an error of the ledger, call it again."""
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
    file: FederationFile, members: tuple[bytes, ...], guests: Mapping[str, Guest]
) -> FederationFile:
    """Return the file with the members on the chain; `guests` gives the names and URLs of new ones."""
    known = {g.node.address: replace(g.node, name=name) for name, g in guests.items() if g.node}
    new = tuple(known.get(address, Peer(address)) for address in members[len(file.members) :])
    return replace(file, members=(*file.members, *new))


def without_member(file: FederationFile, present: Sequence[bytes], name: str) -> FederationFile:
    """Return the file without the member of that name; its place stays empty.

    `present` are the members' addresses on the chain, where others may have left already. Those who are left
    form the committee, 13 at most, and as many must take part as in a new federation of their number.
    """
    if len(present) != len(file.members):
        raise ConflictError("a member is joining just now; try again when `ledgerfed peers` shows it")
    pairs = list(zip(file.names, file.members, present, strict=True))
    there = [member for member, _, address in pairs if address != VACANT]
    if name not in there:
        raise NotFoundError(f"no member is called {name!r}; there are {', '.join(there)}")
    members = tuple(
        Peer(VACANT, name=member) if member == name or address == VACANT else replace(peer, address=address)
        for member, peer, address in pairs
    )
    staying = [index for index, peer in enumerate(members) if peer.address != VACANT]
    committee = tuple(staying[:MAX_COMMITTEE])
    fewest = (fewest_updates if file.config.risk is None else fewest_steps)(len(committee))
    if len(staying) <= fewest:
        raise ConflictError(
            f"{len(staying)} members would be left, and a round needs more than {fewest}; let another one "
            "join first (`ledgerfed invite`)"
        )
    aggregation = replace(
        file.config.aggregation, hostile=min(hostile_bound(len(committee)), (fewest - 1) // 2)
    )
    config = replace(file.config, committee=committee, min_updates=fewest, aggregation=aggregation)
    return replace(file, configuration=config, members=members)
