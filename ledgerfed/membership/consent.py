"""The terms that a member has accepted, and the changes that wait for its operator.

Rules:
- a member has accepted the terms under which it joined. Nothing but `TermsFile.accept` lets them disclose
  more: no vote, no proposal of its own, no quorum;
- under secure sums, what the owner alone does to keys, holders or `min_updates` needs acceptance too
  (`membership.owner_limits`);
- an acceptance names its offer by a hash, so it never covers a change that came after the operator looked;
- a change that is undone needs no acceptance.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Final

from ledgerfed.errors import ConfigurationError, InvalidValueError, NotFoundError
from ledgerfed.files import write_whole
from ledgerfed.membership.invitation import fingerprint
from ledgerfed.membership.owner_limits import last_agreed, seating
from ledgerfed.membership.terms import MemberTerms, weakened
from ledgerfed.protocol.canonical import document_hash
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.document import Record
from ledgerfed.protocol.hashing import Hash
from ledgerfed.protocol.privacy import readers_among
from ledgerfed.protocol.replay.epochs import Epoch
from ledgerfed.store.lock import locked
from ledgerfed.store.wakeups import notify

FILE, LOCK = "terms.json", "terms.lock"
ID_DIGITS: Final = 16
"""An owner can try many keys, so two offers with one id must be out of its reach."""
UNKNOWN: Final = (
    "neither this node nor a peer has the rules under which this member joined, to compare these with"
)


@dataclass(frozen=True, slots=True)
class Offer(Record):
    """An epoch, announced or `in_force`, whose `changes` disclose more than the member has accepted.

    To accept it is to accept its `terms` and, if the owner alone chose them, the keys and holders that have
    the hash `seating`.
    """

    epoch: int
    in_force: bool
    changes: tuple[str, ...]
    terms: MemberTerms
    seating: Hash | None = None

    @property
    def id(self) -> str:
        """The digits by which an operator accepts it; they stay when the epoch begins."""
        accepted = {name: value for name, value in self.document().items() if name in ("terms", "seating")}
        return document_hash(accepted).hex()[:ID_DIGITS]

    @property
    def what(self) -> str:
        """The change and its consequence, as sentences."""
        changes = "; ".join(self.changes)
        if self.in_force:
            return (
                f"Epoch {self.epoch} discloses more than this member has accepted: {changes}. Its node sends "
                "no update and no scores."
            )
        return (
            f"Epoch {self.epoch} is announced, and discloses more than this member has accepted: {changes}. "
            "Once it begins, this member's node sends no update and no scores."
        )

    @property
    def remedy(self) -> str:
        """What the operator can do, as a sentence."""
        return (
            f"If you agree, run `ledgerfed terms accept {self.id}`; if not, have the change undone "
            "(`ledgerfed config propose`), or leave."
        )


@dataclass(frozen=True, slots=True)
class Consent(Record):
    """The `terms` and `seatings` that a member has accepted; `offers` are what its node last found open.

    `terms` is None until the node knows those under which the member joined.
    """

    terms: MemberTerms | None = None
    seatings: tuple[Hash, ...] = ()
    offers: tuple[Offer, ...] = ()

    def offer(self, config: FederationConfig, epochs: Sequence[Epoch], *, in_force: bool) -> Offer | None:
        """Return what must be accepted of the last of the `epochs`, whose rules `config` are; or None."""
        epoch, terms = epochs[-1], MemberTerms.of(config)
        agreed = epoch if config.privacy is None else last_agreed(epochs, self.seatings)
        if self.terms is None:
            changes: tuple[str, ...] = (UNKNOWN,)
        elif agreed is epoch:
            changes = weakened(self.terms, terms)
        else:
            readers = readers_among(len(agreed.committee), agreed.min_updates)
            before = replace(terms, min_members=agreed.min_updates, readers=readers)
            changes = weakened(self.terms.stricter(before), terms)
        changes += _newcomers(agreed, epoch)
        if not changes:
            return None
        return Offer(epoch.number, in_force, changes, terms, None if agreed is epoch else seating(epoch))

    def accepting(self, offer: Offer) -> Consent:
        """Return the consent after the operator has accepted an offer."""
        return Consent(
            terms=offer.terms if self.terms is None else self.terms.laxer(offer.terms),
            seatings=self.seatings if offer.seating is None else (*self.seatings, offer.seating),
            offers=tuple(other for other in self.offers if other.id != offer.id),
        )


class TermsFile:
    """The consent in a node's directory; the node and its operator's commands may use it at once."""

    def __init__(self, home: Path) -> None:
        self.path, self._lock = home / FILE, home / LOCK

    def read(self) -> Consent:
        """Return what is kept, or an empty consent; ConfigurationError: the file is damaged."""
        try:
            return Consent.from_document(json.loads(self.path.read_bytes()))
        except FileNotFoundError:
            return Consent()
        except (ValueError, InvalidValueError) as error:
            raise ConfigurationError(
                f"{self.path} is damaged: {error}; copy it from a backup, or move it away: the node then "
                "keeps to the terms under which this member joined"
            ) from error

    def change(self, change: Callable[[Consent], Consent]) -> Consent:
        """Keep what `change` makes of the consent, and return it."""
        with locked(self._lock):
            before = self.read()
            after = change(before)
            if after != before:
                write_whole(self.path, json.dumps(after.document(), indent=1).encode())
                notify(self.path.parent)
        return after

    def join(self, terms: MemberTerms) -> None:
        """Keep the terms under which the member joins, unless it has accepted some already."""
        self.change(lambda kept: replace(kept, terms=kept.terms or terms))

    def accept(self, offer_id: str) -> Offer:
        """Accept the offer with this id, and return it; NotFoundError: no such offer is open."""
        offers = self.read().offers
        offer = next((one for one in offers if one.id == offer_id.strip().lower()), None)
        if offer is None:
            others = "`ledgerfed terms` shows what does" if offers else "nor does any other"
            raise NotFoundError(f"no change with the id {offer_id!r:.80} waits for acceptance; {others}")
        self.change(lambda kept: kept.accepting(offer))
        return offer


def open_offers(home: Path) -> tuple[Offer, ...]:
    """Return the changes that wait for a member's acceptance; ConfigurationError: its file is damaged."""
    return TermsFile(home).read().offers


def _newcomers(agreed: Epoch, epoch: Epoch) -> tuple[str, ...]:
    """Return in words which keys and holders an epoch has that the agreed one lacks."""
    keys = {*epoch.members} - {*agreed.members, VACANT}
    holders = {*epoch.holders} - {*agreed.holders}
    found = []
    for index, address in enumerate(epoch.members):
        who = f"member {index} with the key {fingerprint(address)}"
        if address in keys:
            found.append(f"the owner alone brought in {who}{', as a holder' if address in holders else ''}")
        elif address in holders:
            found.append(f"the owner alone made {who} a holder")
    return tuple(found)
