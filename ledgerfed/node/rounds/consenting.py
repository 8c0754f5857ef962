"""Holds each epoch against the terms that the node's member has accepted (`membership.consent`).

Rules:
- while the epoch in force discloses more, the node sends nothing that comes from the member's data: no
  update, no scores, no gossip. It still follows the chain, certifies and votes;
- the same holds while the federation breaks the site's own `limits`;
- a member without a record has accepted the terms of the epoch in which its key joined, and at least those of
  its own federation file, which no endpoint can change.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING

from ledgerfed.errors import InvalidValueError, NewerVersionError
from ledgerfed.membership.consent import Consent, Offer, TermsFile
from ledgerfed.membership.terms import MemberTerms, weakened
from ledgerfed.node.rounds.chain_view import ChainView
from ledgerfed.node.rounds.fetching import Fetcher
from ledgerfed.node.rounds.reporting import TERMS, Reporter
from ledgerfed.protocol.configuration import FederationConfig

if TYPE_CHECKING:
    from ledgerfed.store.blobs import BlobStore


class Consenting:
    """Says whether a node may send. Without a `file`, it keeps to the terms under which it joined."""

    def __init__(
        self, chain: ChainView, fetcher: Fetcher, reporter: Reporter, blobs: BlobStore, file: TermsFile | None
    ) -> None:
        self._chain, self._fetcher, self._reporter, self._blobs = chain, fetcher, reporter, blobs
        self._file = file
        self._own_terms = MemberTerms.of(chain.config)
        self._consent = Consent()
        self._told: tuple[Offer, ...] = ()
        self._seen: object = None
        self.is_given = False
        self.limits: Callable[[FederationConfig, tuple[bytes, ...], bool], str | None] = lambda *_: None
        """Says at each poll why the site sends nothing: given rules, members, and if a round is certified."""
        self.objection: str | None = None
        self.is_withheld: Callable[[], bool] = lambda: False
        """Says whether the member's data must not be used under any terms, as after it left a study."""

    def may_disclose(self) -> bool:
        """Return whether the node may send what comes from the member's data now; for any thread."""
        return self.is_given and self.objection is None and not self.is_withheld()

    def covers(self, config: FederationConfig) -> bool:
        """Return whether the member has accepted the terms of a configuration; for any thread."""
        accepted = self._consent.terms
        is_accepted = accepted is not None and not weakened(accepted, MemberTerms.of(config))
        return is_accepted and self.objection is None and not self.is_withheld()

    def look(self) -> None:
        """Ask the site's limits; compare again if the epoch, the announcement or the consent has changed.

        Raises:
            ConfigurationError: the member's file is damaged.
        """
        before, view = self.objection, self._chain.view
        self.objection = self.limits(self._chain.config, view.members, bool(view.certified))
        if before != self.objection:
            self._seen = None
            self._reporter.report(TERMS, self.objection or "the study is within this site's limits again")
        self._compare()

    def _compare(self) -> None:
        view, coming = self._chain.view, self._chain.view.next_epoch
        has_next_rules = coming is not None and self._blobs.has(coming.config_hash)
        seen = view.epoch, self._chain.obstacle, view.proposed, has_next_rules, self._stamp()
        if seen == self._seen and self._consent.terms is not None:
            return
        self.is_given = False
        joined = self._consent.terms or self._joined_terms()
        following = self._next_rules() if has_next_rules else None

        def renewed(kept: Consent) -> Consent:
            kept = replace(kept, terms=kept.terms or joined)
            return replace(kept, offers=self._offers(kept, following))

        self._consent = renewed(self._consent) if self._file is None else self._file.change(renewed)
        self.is_given = not any(offer.in_force for offer in self._consent.offers)
        self._seen = seen
        self._tell()

    def _stamp(self) -> object:
        with suppress(FileNotFoundError):
            if self._file is not None:
                found = self._file.path.stat()
                return found.st_ino, found.st_mtime_ns, found.st_size
        return None

    def _joined_terms(self) -> MemberTerms | None:
        """Return the terms of a member without a record; None if nobody has the rules of its first epoch."""
        if self._file is not None and (kept := self._file.read().terms) is not None:
            return kept
        view = self._chain.view
        first = next(epoch for epoch in view.epochs if view.members[self._chain.index] in epoch.members)
        if not self._fetcher.has(first.config_hash):
            return None
        try:
            return MemberTerms.of(self._fetcher.archive.config(first.config_hash)).stricter(self._own_terms)
        except InvalidValueError:  # no round was played under them
            return self._own_terms

    def _next_rules(self) -> FederationConfig | None:
        """Return the announced rules; None for such that no node follows, which their epoch will report."""
        view = self._chain.view
        assert view.next_epoch is not None
        try:
            config = self._fetcher.archive.config(view.next_epoch.config_hash)
            self._chain.config.require_successor(config, view.contract)
        except (InvalidValueError, NewerVersionError):
            return None
        return config

    def _offers(self, consent: Consent, following: FederationConfig | None) -> tuple[Offer, ...]:
        chain, view = self._chain, self._chain.view
        now = None if chain.obstacle else consent.offer(chain.config, view.epochs, in_force=True)
        if following is None or view.next_epoch is None:
            return () if now is None else (now,)
        change = view.next_epoch
        announced = replace(
            view.epoch,
            number=view.epoch.number + 1,
            committee=change.committee,
            min_updates=change.min_updates,
            members=change.apply(view.members),
            signers=view.proposed_by,
        )
        soon = consent.offer(following, (*view.epochs, announced), in_force=False)
        if now is not None and soon is not None and soon.id == now.id:
            return (now,)
        return tuple(offer for offer in (now, soon) if offer is not None)

    def _tell(self) -> None:
        told, self._told = self._told, self._consent.offers
        self._reporter.unhindered(TERMS)
        if self.objection is not None:
            self._reporter.hindered(TERMS, self.objection)
        for offer in self._told:
            said = f"{offer.what} {offer.remedy}"
            if offer.in_force:
                self._reporter.hindered(TERMS, said)
            if offer not in told:
                self._reporter.report(TERMS, said)
        if self.may_disclose() and not self._chain.obstacle and any(offer.in_force for offer in told):
            self._reporter.report(TERMS, "this member has accepted the terms in force, and sends again")
