"""A member's part in moving the embedded chain: it votes, and its node exchanges notes with the others.

`runtime.chain.votes` has the rules. Notes travel on the members' network, which needs no chain.
"""

from __future__ import annotations

import time
from contextlib import suppress
from dataclasses import dataclass, replace
from math import inf
from pathlib import Path
from typing import TYPE_CHECKING, Final
from urllib.parse import urlsplit

from ledgerfed.errors import ConfigurationError, InvalidValueError, NotFoundError
from ledgerfed.ledger.keys import Signer
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.network.in_process import ASIDE
from ledgerfed.network.peer import peer_url
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.quorum import quorum
from ledgerfed.released import keep_released
from ledgerfed.runtime.chain.embedded import known_place
from ledgerfed.runtime.chain.votes import (
    Note,
    newest_place,
    number_to_follow,
    vote_digest,
    votes_for,
)
from ledgerfed.runtime.own_port import usual_address
from ledgerfed.runtime.progress import Reporter
from ledgerfed.runtime.storage.directory import bound, own_signer, remembered, require_founded, require_home
from ledgerfed.store.chain_place import BALLOT, Ballot, ChainPlace, keep, read_ballot
from ledgerfed.store.lock import locked
from ledgerfed.store.port_note import read_port_note
from ledgerfed.tunnel.address import is_one_port, place_of

if TYPE_CHECKING:
    from ledgerfed.network import InProcessTransport

TOPIC: Final = f"{ASIDE}chain place"
AFTER_FOUNDERS_NODE, AFTER_PARTNERS_NODE = 1, 2
"""How far after its node's port a host serves the chain by default; a partner's door lies between."""
SHORTEST_PAUSE, VOTING_PAUSE, LONGEST_PAUSE = 1.0, 4.0, 32.0
"""Seconds between a node's notes: while the chain is away, while its vote is open, and otherwise."""
MANY: Final = 10
"""With more members than this, these pauses grow in proportion."""
VOTED, THERE, WITHDRAWN, NO_SEAT = "voted", "there", "withdrawn", "no seat"


@dataclass(frozen=True, slots=True)
class HostVote:
    """What came of a member's wish that the member `host` runs the chain.

    `state` is "voted", "there" (that member runs it already), "withdrawn" (it does, and the member's vote for
    another one no longer counts) or "no seat" (the vote is not needed). `number` is that of the move,
    `quorum` how many committee members must vote, and `listen` where this member would serve the chain.
    """

    state: str
    host: str
    number: int
    quorum: int
    listen: str | None = None


def vote_for_host(home: Path, name: str, listen: str | None = None) -> HostVote:
    """Write the member's signed vote that the member `name` runs the embedded chain; its node does the rest.

    `listen` is where that member serves it, as HOST:PORT; only it may say so.
    Raises:
        ConfigurationError: the chain is not embedded, or the new host cannot listen.
        NotFoundError: no member has that name.
    """
    require_home(home)
    file = require_founded(home)
    signer = own_signer(home)
    host = _address_of(file, name)
    needed = file.config.quorum
    with locked(home / f"{BALLOT}.lock"):
        place = known_place(home, file)
        last = read_ballot(home)
        if place is None:
            raise ConfigurationError(
                f"the federation of {home} is not on an embedded chain, so there is none to move; name other "
                "endpoints of its chain with `ledgerfed up --rpc`"
            )
        if listen is not None and host != signer.address:
            raise ConfigurationError(f"only {name} says where it listens; leave out --listen")
        last = last or Ballot(0, place.host, b"", None)
        last = replace(last, listen=usual_address(home, listen) if listen else last.listen)
        is_open = last.after == place.number
        address = None
        if host == signer.address:
            address = chain_address(home, _node_url(home, file, host), last.listen)
            if host != place.host and not _is_open(home, address):
                _require_free(place_of(address))
        if host == place.host:
            keep(home, replace(last, after=None))
            state = WITHDRAWN if is_open else THERE
            return HostVote(state, host=name, number=place.number, quorum=needed, listen=address)
        if signer.address not in (host, *file.validators[1]):
            return HostVote(NO_SEAT, host=name, number=place.number + 1, quorum=needed)
        is_repeated = is_open and last.host == host
        number = last.number if is_repeated else max(place.number, last.number) + 1
        keep(home, _signed(replace(last, number=number, host=host, after=place.number), file, signer))
        return HostVote(VOTED, host=name, number=number, quorum=needed, listen=address)


def chain_address(home: Path, node_url: str | None, listen: str) -> str:
    """Return where a member serves the chain after a move: `listen`, its node's one port, or next to it."""
    if is_one_port(address := listen or node_url):
        return peer_url(address or "")
    if not listen:
        if node_url is None:
            raise ConfigurationError(
                "this member's node opens no port; say where the others can reach the chain with "
                "--listen HOST:PORT"
            )
        host, _, port = urlsplit(node_url).netloc.rpartition(":")
        after = AFTER_FOUNDERS_NODE if remembered(home) is None else AFTER_PARTNERS_NODE
        listen = f"{host}:{int(port) + after}"
    with suppress(ValueError):
        parts = urlsplit(f"//{listen}")
        is_plain = parts.netloc == listen and listen.isprintable() and not {*listen} & {*"@, "}
        if is_plain and parts.port and parts.hostname not in (None, "0.0.0.0", "::"):
            return listen
    raise InvalidValueError(
        f"{listen!r} is no address at which others can reach the chain; give --listen HOST:PORT, such as "
        "south.example.org:9103"
    )


class ChainNotes:
    """Tells the other nodes where this one takes the chain to be, and learns of moves from them."""

    def __init__(
        self, home: Path, signer: Signer, transport: InProcessTransport, index: int, tell: Reporter
    ) -> None:
        self._home, self._signer, self._transport, self._index = home, signer, transport, index
        self._tell = tell
        self._heard: dict[bytes, Note] = {}  # by key: a replaced key's note is not its successor's
        self._told: Note | None = None
        self._told_at = -inf
        self._pause = SHORTEST_PAUSE
        self._crowd = 1.0
        transport.subscribe(TOPIC, index)

    def look(self, place: ChainPlace, *, away: bool) -> ChainPlace:
        """Exchange notes, without waiting; return where the chain is, which the directory then holds too."""
        own_note = Note.of(place, read_ballot(self._home))
        before = dict(self._heard)
        self._heard[self._signer.address] = own_note
        messages = self._transport.receive(TOPIC, self._index)
        members = require_founded(self._home).addresses if messages else ()
        for message in messages:
            with suppress(InvalidValueError):  # a member's nonsense must not stop this node
                note = Note.from_bytes(message.data)
                if author := message.author(members):
                    self._heard[author] = note
                if self._lacks(note.place, place):
                    self._pause = SHORTEST_PAUSE
        if self._heard != before:
            place = self._decide(place, own_note)
        self._publish(Note.of(place, read_ballot(self._home)), away=away)
        return place

    def _lacks(self, theirs: ChainPlace, known: ChainPlace) -> bool:
        is_host = known.host == self._signer.address
        return theirs.number < known.number or (theirs.url != known.url and (is_host or not theirs.url))

    def _notes(self, file: FederationFile) -> dict[int, Note]:
        """Return the newest notes of the file's members, by registry index."""
        return {index: self._heard[key] for index, key in enumerate(file.addresses) if key in self._heard}

    def _decide(self, place: ChainPlace, own_note: Note) -> ChainPlace:
        file = require_founded(self._home)
        self._crowd = max(1.0, len(file.members) / MANY)
        newest = newest_place(file, place, self._notes(file))
        if newest.host == self._signer.address:  # only this node knows where it serves
            newest = place if newest.number == place.number else replace(newest, url="")
        if newest != place:
            keep(self._home, newest)
        if newest.number == place.number:
            self._tell_votes(file, place)
            self._follow(file, own_note)
            return newest
        host = name_of(file, newest.host)
        self._tell("moving", f"a quorum has moved the chain to {host}", host=host, move=newest.number)
        if own_note.vote is not None and own_note.vote.host != newest.host:
            lapsed = f"this member's vote for {name_of(file, own_note.vote.host)} has lapsed"
            self._tell("move", f"{lapsed}; vote again if the chain is to move once more")
        return newest

    def _follow(self, file: FederationFile, own_note: Note) -> None:
        """Vote for the same host under the higher number that another member has taken."""
        notes = self._notes(file)
        if (
            own_note.vote is None
            or (number := number_to_follow(file, own_note.vote, notes)) == own_note.vote.number
        ):
            return
        with locked(self._home / f"{BALLOT}.lock"):
            ballot = read_ballot(self._home)
            has_voted_anew = Note.of(own_note.place, ballot) != own_note
            if ballot is not None and not has_voted_anew:
                keep(self._home, _signed(replace(ballot, number=number), file, self._signer))

    def _tell_votes(self, file: FederationFile, place: ChainPlace) -> None:
        notes = self._notes(file)
        enough = quorum(file.validators[1])
        votes = [n.vote for n in notes.values() if n.vote is not None and n.vote.number > place.number]
        for vote in {vote.host: vote for vote in sorted(votes, key=lambda vote: vote.number)}.values():
            signed = votes_for(file, vote, notes)
            host = name_of(file, vote.host)
            count, needed = enough.count(signed), enough.needed
            if signed:
                lacking = "" if vote.host in signed else f", and {host} must vote too"
                said = f"votes for move {vote.number} of the chain, to {host}: {count} of {needed}{lacking}"
                self._tell.once("move", said, host=host, move=vote.number, votes=count, needed=needed)

    def _publish(self, note: Note, *, away: bool) -> None:
        """Publish what has changed at once, and repeat it ever less often; not for ever if it is no news."""
        longest = VOTING_PAUSE if note.vote else LONGEST_PAUSE
        if away:
            longest = SHORTEST_PAUSE
        if note.place.number or longest < LONGEST_PAUSE:
            self._pause = min(self._pause, longest)
        is_due = self._pause <= longest and time.monotonic() - self._told_at >= self._crowd * self._pause
        if is_due or note != self._told:
            self._pause = 2 * self._pause if note == self._told else SHORTEST_PAUSE
            self._told, self._told_at = note, time.monotonic()
            self._transport.publish(TOPIC, self._index, note.to_bytes())


def name_of(file: FederationFile, address: bytes) -> str:
    """Return the name of the member with an address, or the address if the file lacks it."""
    names = {peer.address: name for peer, name in zip(file.members, file.names, strict=True)}
    return names.get(address, to_hex(address))


def _address_of(file: FederationFile, name: str) -> bytes:
    pairs = zip(file.names, file.members, strict=True)
    present = {known: peer.address for known, peer in pairs if peer.address != VACANT}
    if name not in present:
        raise NotFoundError(f"no member is called {name!r}; choose one of {', '.join(present)}")
    return present[name]


def _node_url(home: Path, file: FederationFile, address: bytes) -> str | None:
    if (startup := remembered(home)) is not None:
        return startup.url
    return next(peer.url for peer in file.members if peer.address == address)


def _is_open(home: Path, address: str) -> bool:
    """Return whether an address is that of a one port which the member's node opens anyway."""
    note = read_port_note(home)
    return is_one_port(address) and (bool(note.bind) or note.near.endswith(f":{address.rpartition(':')[2]}"))


def _require_free(address: str) -> None:
    from ledgerfed.network.web_server import listen

    host, _, port = address.rpartition(":")
    listen(bound(host.strip("[]")), int(port), "name another port with --listen HOST:PORT").close()


def _signed(ballot: Ballot, file: FederationFile, signer: Signer) -> Ballot:
    digest = vote_digest(file.federation, ballot.number, ballot.host)
    return replace(ballot, signature=signer.sign_digest(digest))


keep_released(__name__)
