"""The keys under which a consortium's members read their studies, as one node collects them.

Rules:
- a pass is signed by its member and never changes, so it is taken from anybody, and kept while links last;
- a node asks a member for its pass when it first has something to encrypt for it, and a crowd all at
  once. Each request in a study
  carries the asker's pass, so a node that starts late is known at once.
"""

from __future__ import annotations

import time
from collections.abc import Collection
from contextlib import suppress
from math import inf
from typing import Final

from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PublicKey

from ledgerfed.errors import LedgerFedError
from ledgerfed.transport.crowd import CROWD
from ledgerfed.transport.peer import Signs
from ledgerfed.transport.study_cipher import StudyKey, read_pass
from ledgerfed.transport.zenoh_transport import ZenohTransport

KEY: Final = "study key"
"""The request for a member's pass."""
ASK_SECONDS: Final = 0.5
"""The least time between two such requests to one member."""


class StudyKeys:
    """This node's key (`own`) and the other members', for all studies on the consortium's `links`."""

    def __init__(self, links: ZenohTransport, signer: Signs) -> None:
        self.links = links
        self.own = StudyKey(signer, links.federation)
        self._known: dict[bytes, X25519PublicKey] = {}
        self._asked: dict[bytes, float] = {}
        links.serve(links.index, KEY, lambda _sender, _data: self.own.vouched)

    def seats(self) -> dict[bytes, int]:
        """Return the registry indices of the consortium's present members, by address."""
        return {peer.address: index for index, peer in enumerate(self.links.peers)}

    def learn(self, member: bytes, vouched: bytes) -> None:
        """Keep a member's key, if the pass is its own and its first; VerificationError: it is malformed."""
        if member not in self._known:
            address, key = read_pass(self.links.federation, vouched)
            if address == member:
                self._known[member] = key

    def of(self, members: Collection[bytes]) -> dict[bytes, X25519PublicKey]:
        """Return the keys of these members by address, without those that are unknown and do not answer."""
        unknown = [member for member in members if member not in self._known and self._is_due(member)]
        if len(unknown) >= CROWD:
            self._ask_all(unknown)
        else:
            for member in unknown:
                self._ask(member)
        return {member: self._known[member] for member in members if member in self._known}

    def _is_due(self, member: bytes) -> bool:
        return time.monotonic() - self._asked.get(member, -inf) >= ASK_SECONDS

    def _ask_all(self, wanted: Collection[bytes]) -> None:
        for seat, vouched in self.links.request_all(KEY, b"", self.links.index):
            with suppress(LedgerFedError):  # a faulty member's
                self.learn(self.links.peers[seat].address, vouched)
            if self._known.keys() >= {*wanted}:
                break
        self._asked |= dict.fromkeys(wanted, time.monotonic())

    def _ask(self, member: bytes) -> None:
        if member not in self._known and (seat := self.seats().get(member)) is not None:
            with suppress(LedgerFedError):  # it is away, and gets what matters when it asks for it
                self.learn(member, self.links.request(seat, KEY, b"", self.links.index))
            self._asked[member] = time.monotonic()
