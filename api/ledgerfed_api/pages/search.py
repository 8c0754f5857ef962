"""Finds rounds, members and hashes.

Rules:
- a number, `round 7` or `#7` is a round; `member 2` is a member by its registry index;
- any text is a part of a member's name, in either case;
- at least SHORTEST hex digits, with or without 0x, are the beginning of a hash or an address;
- only what the chain and the rounds' public documents hold is searched, never a member's own files.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from difflib import get_close_matches
from itertools import chain, islice
from typing import Any, Final

from ledgerfed.errors import InvalidValueError, NotFoundError, StoreError
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.replay.words import told
from ledgerfed.store.reading import count_rounds, read_round, read_rounds, read_trail
from ledgerfed.store.records import RoundRecord
from ledgerfed_api.pages.words import outcome
from ledgerfed_api.view import View

MOST: Final = 50
SHORTEST: Final = 4
_ALL: Final = 1 << 30
_ROUND: Final = re.compile(r"(?:round\s*|#)?([0-9]{1,9})")
_MEMBER: Final = re.compile(r"(?:member|node)\s*([0-9]{1,7})")
_HEX: Final = re.compile(r"(?:0x)?([0-9a-f]*)(?:…|\.\.\.)?")
_OF_ROUNDS: Final = {
    "model": "Model",
    "manifest": "Manifest",
    "evidence": "Evidence",
    "root": "Root of the commitments",
    "score_root": "Root of the scores",
    "reputation_root": "Root of the reputations",
    "transcript": "Transcript",
}


@dataclass(frozen=True, slots=True)
class Hit:
    """Something that was found, its page, and the hash or address that matched."""

    what: str
    link: str
    value: bytes = b""


class Search:
    """One search in one snapshot of a federation."""

    def __init__(self, view: View, name: Callable[[int], str], text: str) -> None:
        self._view, self._name, self._text = view, name, text.strip().casefold()
        self._names = [name(node) for node in range(len(view.state.members))]
        digits = _HEX.fullmatch(self._text)
        self._digits = digits[1] if digits else ""
        self._unread = 0

    def answer(self) -> dict[str, Any]:
        """Return the first MOST `hits`, whether there are `more`, and `advice` if there are none."""
        found = chain(self._round(), self._members(), self._hashes()) if self._text else ()
        hits = [*islice(found, MOST + 1)]
        advice = [] if hits or not self._text else [*self._advice()]
        return {"hits": hits[:MOST], "more": len(hits) > MOST, "advice": advice, "unread": self._unread}

    def _round(self) -> Iterator[Hit]:
        asked = _ROUND.fullmatch(self._text)
        if asked and (found := read_round(self._view.connection, self._view.id, int(asked[1]))):
            view = self._view
            ended = outcome(
                found, hidden=view.is_hidden, planned=view.has_plan, by_messages=view.has_messages
            )
            yield Hit(f"Round {found.number}: {ended}", f"/rounds/{found.number}")

    def _members(self) -> Iterator[Hit]:
        asked = _MEMBER.fullmatch(self._text)
        for node, name in enumerate(self._names):
            if self._text in name.casefold() or (asked and int(asked[1]) == node):
                yield Hit(f"The member {name}", f"/members/{node}")

    def _hashes(self) -> Iterator[Hit]:
        if len(self._digits) < SHORTEST:
            return
        rounds = read_rounds(self._view.connection, self._view.id, after=None, limit=_ALL)
        known = chain(self._of_federation(), *map(_of_round, rounds), self._of_events())
        for hit in chain(known, *map(self._of_updates, rounds)):
            if hit.value.hex().startswith(self._digits) and any(hit.value):
                yield hit

    def _of_federation(self) -> Iterator[Hit]:
        state = self._view.state
        yield Hit("The federation's contract", "/", self._view.record.federation.contract)
        yield Hit("The federation's owner", "/trail?kind=OwnershipTransferred", state.owner)
        for node, name in enumerate(self._names):
            for key in dict.fromkeys(key for _, key in state.keys_of(node) if key != VACANT):
                which = "Address" if key == state.members[node] else "Former address"
                yield Hit(f"{which} of {name}", f"/members/{node}", key)
        for epoch in state.epochs:
            link = f"/v1/federations/{to_hex(self._view.record.federation.contract)}/epochs/{epoch.number}"
            yield Hit(f"Configuration of epoch {epoch.number}", link, epoch.config_hash)
        if state.genesis is not None:
            yield Hit("Model that the federation began with", "/rounds/0", state.genesis.model)

    def _of_events(self) -> Iterator[Hit]:
        for event in read_trail(self._view.connection, self._view.id, after=None, limit=_ALL):
            if event.tx_hash.hex().startswith(self._digits):
                words = told(
                    event.kind,
                    event.arguments,
                    self._name,
                    hidden=self._view.is_hidden,
                    planned=self._view.has_plan,
                )
                back = "" if event.canonical else " The chain took it back."
                link = f"/trail?kind={event.kind}&of_round={event.round or ''}"
                yield Hit(f"Transaction in block {event.block_number}: {words}{back}", link, event.tx_hash)

    def _of_updates(self, found: RoundRecord) -> Iterator[Hit]:
        if found.evidence is None:
            self._unread += found.manifest is not None
            return
        try:
            document = self._view.store.blobs.get(found.evidence)
            if f'"0x{self._digits}'.encode() not in document:  # parsing every round would take long
                return
            evidence = RoundEvidence.from_bytes(document)
        except NotFoundError, StoreError, InvalidValueError:
            self._unread += 1
            return
        where, proof = f"in round {found.number}", f"/rounds/{found.number}#proof-"
        for opening in evidence.openings:
            node = opening.index
            yield Hit(f"Update of {self._name(node)} {where}", f"{proof}{node}", opening.update_hash)
        opened = {opening.index for opening in evidence.openings}
        sealed = {one.leaf: one.index for one in evidence.leaves}
        for leaf, node in (sealed | {one.leaf: one.index for one in evidence.forced}).items():
            link = f"{proof}{node}" if node in opened else f"/rounds/{found.number}"
            yield Hit(f"Commitment of {self._name(node)} {where}", link, leaf)

    def _advice(self) -> Iterator[str]:
        if _ROUND.fullmatch(self._text):
            yield f"The rounds here are 1 to {count_rounds(self._view.connection, self._view.id)[1]}."
        elif self._text.startswith("0x") and not SHORTEST <= len(self._digits) <= 64:
            yield f"Give {SHORTEST} to 64 digits of a hash or an address: 0 to 9, and a to f."
        elif len(self._digits) >= SHORTEST:
            yield (
                "No model, manifest, update, transaction or address of this federation begins so. "
                "An update is known once its round is certified. Check the first digits, or give fewer."
            )
        else:
            names = {name.casefold(): name for name in self._names}
            close = [names[found] for found in get_close_matches(self._text, names, cutoff=0.7)]
            yield f"Did you mean {' or '.join(close)}?" if close else "No member has such a name."
        if self._view.syncing():
            yield "This server has not read all blocks and documents yet; try again in a moment."


def _of_round(found: RoundRecord) -> Iterator[Hit]:
    for field, what in _OF_ROUNDS.items():
        if (value := getattr(found, field)) is not None and value != found.opened_at:
            yield Hit(f"{what} of round {found.number}", f"/rounds/{found.number}", value)
