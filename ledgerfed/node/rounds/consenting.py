"""Stops a node from sending while the federation's rules disclose more than its member has accepted.

A new epoch can make the federation's terms (`membership.terms`) laxer, with fewer patients behind an update,
say, or less noise of differential privacy. That becomes an *offer*, which the member's operator may accept by
a command. The member's *consent* is the terms that it has accepted and the offers that are open; node and
command share it in a file. An epoch is announced on the chain before it begins, so its offer can be accepted
in advance.

Rules:
1. While the epoch in force discloses more than was accepted, the node sends nothing that comes from the
   member's data: no update, no scores of others' updates, no model to its neighbours (gossip). It still
   follows the chain, certifies and votes.
2. The same holds while the federation breaks the site's own policy, its `limits`.
3. A member with no consent on file has accepted the terms of the epoch in which its key joined. Where those
   of its own federation file are stricter, they count, since no chain endpoint can forge that file.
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
    """Says whether a node may send what comes from its member's data. The node calls `look` at each step.

    Args:
        chain: has the contract's state (`view`) and the configuration in force. Its `obstacle` is a text
            while the node cannot follow the epoch's configuration, and `config` is then an earlier one.
        fetcher: gets a configuration by its hash, from a peer if need be; its `archive` decodes it.
        reporter: writes the node's log, and keeps its hindrances.
        blobs: the documents that this node has already, by hash.
        file: the consent on disk. Without it, the node keeps to the terms under which it joined.

    Attributes:
        is_given: whether the member has accepted the terms in force (rule 1); False until they are compared.
        limits: returns why the site's policy forbids sending, or None (rule 2). It gets the configuration,
            the members' addresses, and whether any round is certified. The node's runtime sets it.
        objection: the last answer of `limits`.
        is_withheld: says whether the member's data must not be used under any terms, as after it left a
            study. The node's runtime sets it.
    """

    def __init__(
        self, chain: ChainView, fetcher: Fetcher, reporter: Reporter, blobs: BlobStore, file: TermsFile | None
    ) -> None:
        self._chain = chain
        self._fetcher = fetcher
        self._reporter = reporter
        self._blobs = blobs
        self._file = file
        self._own_terms = MemberTerms.of(chain.config)  # no epoch is read yet: those of the federation file
        self._consent = Consent()
        self._reported_offers: tuple[Offer, ...] = ()
        self._compared_inputs: object = None  # all on which the last comparison depended
        self.is_given = False
        self.limits: Callable[[FederationConfig, tuple[bytes, ...], bool], str | None] = lambda *_: None
        self.objection: str | None = None
        self.is_withheld: Callable[[], bool] = lambda: False

    def may_disclose(self) -> bool:
        """Return whether the node may send what comes from the member's data now; any thread may ask."""
        return self.is_given and self.objection is None and not self.is_withheld()

    def covers(self, config: FederationConfig) -> bool:
        """Return whether the node may send under a configuration that need not be in force any more.

        Any thread may ask.
        """
        accepted = self._consent.terms
        is_accepted = accepted is not None and not weakened(accepted, MemberTerms.of(config))
        return is_accepted and self.objection is None and not self.is_withheld()

    def look(self) -> None:
        """Bring `objection` and `is_given` up to date, and report what has changed.

        Raises:
            ConfigurationError: the member's file is damaged.
        """
        earlier_objection, view = self.objection, self._chain.view
        self.objection = self.limits(self._chain.config, view.members, bool(view.certified))
        if earlier_objection != self.objection:
            self._compared_inputs = None  # a new comparison also sets the hindrance anew
            self._reporter.report(TERMS, self.objection or "the study is within this site's limits again")
        self._compare_terms()

    def _compare_terms(self) -> None:
        """Find the open offers and set `is_given`, unless epoch, announcement and file are as before."""
        view = self._chain.view
        announced = view.next_epoch
        has_next_config = announced is not None and self._blobs.has(announced.config_hash)
        inputs = view.epoch, self._chain.obstacle, view.proposed, has_next_config, self._file_version()
        if inputs == self._compared_inputs and self._consent.terms is not None:
            return

        self.is_given = False  # until the comparison has succeeded: other threads read it meanwhile
        default_terms = self._consent.terms or self._terms_at_joining()
        next_config = self._announced_config() if has_next_config else None

        def renew_offers(consent: Consent) -> Consent:
            consent = replace(consent, terms=consent.terms or default_terms)
            return replace(consent, offers=self._open_offers(consent, next_config))

        if self._file is None:
            self._consent = renew_offers(self._consent)
        else:  # read, changed and written under a lock, since the operator may accept an offer meanwhile
            self._consent = self._file.change(renew_offers)
        self.is_given = not any(offer.in_force for offer in self._consent.offers)
        self._compared_inputs = inputs
        self._report_offers()

    def _file_version(self) -> object:
        """Return a value that changes when the file is written; None if there is no file."""
        with suppress(FileNotFoundError):
            if self._file is not None:
                status = self._file.path.stat()
                return status.st_ino, status.st_mtime_ns, status.st_size
        return None

    def _terms_at_joining(self) -> MemberTerms | None:
        """Return the terms on file, or else those of rule 3; None if nobody has that epoch's configuration.

        With None, everything counts as not accepted, and each step tries again.
        """
        if self._file is not None and (terms_on_file := self._file.read().terms) is not None:
            return terms_on_file
        view = self._chain.view
        first_epoch = next(epoch for epoch in view.epochs if view.members[self._chain.index] in epoch.members)
        if not self._fetcher.has(first_epoch.config_hash):
            return None
        try:
            first_config = self._fetcher.archive.config(first_epoch.config_hash)
            return MemberTerms.of(first_config).stricter(self._own_terms)
        except InvalidValueError:  # the configuration is malformed, so no round was run under it
            return self._own_terms

    def _announced_config(self) -> FederationConfig | None:
        """Return the next epoch's configuration; None if this node cannot follow it.

        Such a configuration needs no offer. The node reports it as an `obstacle` once its epoch begins.
        """
        view = self._chain.view
        assert view.next_epoch is not None
        try:
            config = self._fetcher.archive.config(view.next_epoch.config_hash)
            self._chain.config.require_successor(config, view.contract)
        except InvalidValueError, NewerVersionError:
            return None
        return config

    def _open_offers(self, consent: Consent, next_config: FederationConfig | None) -> tuple[Offer, ...]:
        """Return the offer of the epoch in force and that of the announced one, where they have one.

        `Consent.offer` judges the last of the epochs that it gets, and returns None if nothing in it needs
        acceptance. It needs the earlier ones because under secure aggregation new keys and committee members
        need acceptance too, if the contract's owner chose them without a quorum.
        """
        chain, view = self._chain, self._chain.view
        current_offer = None if chain.obstacle else consent.offer(chain.config, view.epochs, in_force=True)
        if next_config is None or view.next_epoch is None:
            return () if current_offer is None else (current_offer,)

        change = view.next_epoch
        announced_epoch = replace(
            view.epoch,
            number=view.epoch.number + 1,
            committee=change.committee,
            min_updates=change.min_updates,
            members=change.apply(view.members),
            signers=view.proposed_by,  # the quorum that announced it; empty if the owner did
        )
        next_offer = consent.offer(next_config, (*view.epochs, announced_epoch), in_force=False)
        if current_offer is not None and next_offer is not None and next_offer.id == current_offer.id:
            return (current_offer,)  # both ask for the same
        return tuple(offer for offer in (current_offer, next_offer) if offer is not None)

    def _report_offers(self) -> None:
        """Set the node's hindrance, log each new offer once, and log when the node may send again."""
        earlier_offers = self._reported_offers
        self._reported_offers = self._consent.offers
        self._reporter.unhindered(TERMS)
        if self.objection is not None:
            self._reporter.hindered(TERMS, self.objection)
        for offer in self._reported_offers:
            text = f"{offer.what} {offer.remedy}"
            if offer.in_force:
                self._reporter.hindered(TERMS, text)
            if offer not in earlier_offers:
                self._reporter.report(TERMS, text)
        was_stopped = any(offer.in_force for offer in earlier_offers)
        if self.may_disclose() and not self._chain.obstacle and was_stopped:
            self._reporter.report(TERMS, "this member has accepted the terms in force, and sends again")
