"""Checks that other members see the same history as this node's chain endpoint (ADR 35).

A node reads the chain through one endpoint, and a dishonest one can make up blocks. Two events carry no
member's signature, and are worth forging:
- a seal. After a false one, the node would reveal its update while others can still commit to a copy;
- a new epoch. After a false one, it would accept a false committee's models.

So the node acts on them only after f + 1 other validators *confirm* them. At most f are Byzantine, so one of
these is honest. What they compare is the transcript. Rules:
- each validator publishes a transcript when it is final ("settled") on its chain: that of the seal, once no
  member that was left out can add its leaf any more; and the one with which the next epoch will begin;
- the validators that count are those of the last confirmed epoch, whatever the endpoint lists. At first that
  is the epoch of the federation file that a person gave to the node. Later ones are recorded in the node's
  journal on disk;
- of three validators, both others must confirm a seal. One is enough for an epoch, since that epoch may be
  the one that replaces the other;
- a confirmation counts for the key that made it, and not for a key that replaces it.

A node that was away when an epoch began has missed the confirmations. It catches up in either of two ways:
- it asks its peers, and enough validators that it trusts see the same transcript as it does now. The caller,
  `node.rounds.recovery`, then calls `remember`;
- it follows *handovers*: each committee's signatures of the transcript with which the next epoch began. Any
  peer can pass them on, so this works even if the signers have all left (`follow_handovers`).
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Callable, Collection
from functools import partial
from typing import TYPE_CHECKING, Final

from ledgerfed.errors import ConfigurationError, shown_url
from ledgerfed.membership.federation_file import Validators
from ledgerfed.node.rounds.chain_view import ChainView
from ledgerfed.node.rounds.inbox import Inbox
from ledgerfed.node.rounds.messages import SETTLED
from ledgerfed.node.rounds.publishing import Publisher
from ledgerfed.node.rounds.reporting import Reporter
from ledgerfed.node.rounds.signing import Signing
from ledgerfed.node.rounds.timing import Timing
from ledgerfed.protocol.hashing import EMPTY
from ledgerfed.protocol.quorum import Threshold, one_honest, quorum
from ledgerfed.protocol.replay import FederationState
from ledgerfed.protocol.replay.epochs import Epoch
from ledgerfed.protocol.transcript import Phase
from ledgerfed.protocol.transition import EpochOpening
from ledgerfed.transport.node_transport import NodeTransport

if TYPE_CHECKING:
    from ledgerfed.ledger.gateway import LedgerGateway
    from ledgerfed.node.rounds.context import NodeContext
    from ledgerfed.transport import InProcessTransport

SURE: Final = "sure of epoch"
"""The journal step that says that an epoch was confirmed."""
AWAY_SECONDS: Final = 3.0
"""The endpoint is suspected only in a moment when all validators have spoken within this time."""
MAX_KEPT: Final = 4
"""Transcripts kept per validator: an honest one publishes one or two a round."""


class Witnesses:
    """Collects which transcripts the validators confirm. Members are named by their index in the registry.

    Args:
        chain: the ledger's state as the endpoint shows it (`view`), and its newest block (`head`).
        inbox: holds the evidence pool.
        timing: is told since when a quorum is present, since waits for slow members count from then.
        signing: the journal; `record` writes an entry and `recalled` loads it.
        publisher: sends a message once, and again if the round stalls.
        reporter: tells the member what waits.
        ledger: gives the endpoint's address, for warnings.
        transport: brings the others' confirmations.
        named: for each federation file, the hash of its rules and its validators' addresses. Without any, the
            node believes its endpoint about who founded the federation.
    """

    def __init__(
        self,
        chain: ChainView,
        inbox: Inbox,
        timing: Timing,
        signing: Signing,
        publisher: Publisher,
        reporter: Reporter,
        ledger: LedgerGateway,
        transport: InProcessTransport,
        named: Collection[Validators] = (),
    ) -> None:
        self._chain = chain
        self._inbox = inbox
        self._timing = timing
        self._signing = signing
        self._publisher = publisher
        self._reporter = reporter
        self._ledger = ledger
        self._transport = transport
        self._named = frozenset(named)
        # The newest transcripts that each member has published as final, by the address of its key.
        self._heard: defaultdict[bytes, deque[bytes]] = defaultdict(partial(deque, maxlen=MAX_KEPT))

    @classmethod
    def of(cls, node: NodeContext, named: Collection[Validators]) -> Witnesses:
        """Return the witnesses of a node, wired to the node's shared parts."""
        return cls(
            chain=node.chain,
            inbox=node.inbox,
            timing=node.timing,
            signing=node.signing,
            publisher=node.publisher,
            reporter=node.reporter,
            ledger=node.ports.ledger,
            transport=node.ports.transport,
            named=named,
        )

    def listen(self) -> None:
        """Record the transcripts that other validators publish as final, and since when a quorum is here.

        Messages from before the first read of the chain do not count: the network then knew the members from
        the endpoint alone, not from `members`.
        """
        transport, view = self._transport, self._chain.view
        # After a seal, `view.end` is the block in which it became final; validators confirm it at once.
        is_late = self._chain.head > view.end + view.window // 8
        transport.subscribe(SETTLED, self._chain.index)
        for message in transport.receive(SETTLED, self._chain.index):
            author, transcript = message.author(self.members()), message.data
            is_hash = len(transcript) == len(EMPTY)
            if not author or not is_hash or transcript in self._heard[author]:
                continue
            self._heard[author].append(transcript)
            if is_late and transcript == view.sealed_transcript:
                self._publisher.repeat_for(message.sender)  # it was away, and has missed what others sent
        if not self._is_quorum_here():
            self._timing.quorum_since = self._chain.head  # moves on until a quorum is here, and then stays

    def _is_quorum_here(self) -> bool:
        """Return whether over two thirds of the committee, this node included, are present after the seal.

        A validator is present if it has confirmed the seal and revealed the update that it committed to.
        One that did only the first may have been killed in between.
        """
        view, pool = self._chain.view, self._inbox.pool
        with_leaf_on_ledger = pool.effective_leaves().keys()
        unrevealed = with_leaf_on_ledger - pool.openings.keys()  # an opening reveals an update
        present = (self.seeing(view.sealed_transcript) - unrevealed) | {self._chain.index}
        # Validators that were removed for a proven fault do not count, and the quorum stays as large.
        return quorum(view.committee).without(view.removed).is_met(present)

    def publish_settled(self) -> None:
        """Publish the transcript that is final on this validator's chain, if there is one now."""
        transcript = settled_transcript(self._chain.view, self._chain.head)
        if transcript != EMPTY and self._chain.is_validator:
            self._publisher.publish_with_backoff(SETTLED, f"settled {transcript.hex()}", transcript)

    def confirm(self, transcript: bytes) -> bool:
        """Return whether enough validators have published this transcript as final."""
        return self.missing(self.seeing(transcript)) == 0

    def confirm_seal(self) -> bool:
        """Return whether enough validators have published the transcript of this round's seal as final."""
        return self.of_seal().is_met(self.seeing(self._chain.view.sealed_transcript))

    def of_seal(self) -> Threshold[int]:
        """Return which other validators can confirm a seal, and how many of them must."""
        epoch = self._last_confirmed_epoch()
        others = frozenset(epoch.committee) - {self._chain.index}
        if self._chain.config.is_unanimous and epoch == self._chain.view.epoch:  # a committee of two or three
            return Threshold(others, len(others))
        return Threshold(others, self.missing(agreeing=()))  # f + 1

    def seeing(self, transcript: bytes) -> set[int]:
        """Return the members, by index, that have published this transcript as final."""
        authors = {author for author, transcripts in self._heard.items() if transcript in transcripts}
        if not authors:
            return set()
        return {index for index, address in enumerate(self.members()) if address in authors}

    def missing(self, agreeing: Collection[int]) -> int:
        """Return how many more validators must confirm, if the members `agreeing` (by index) already do."""
        others = one_honest(self._last_confirmed_epoch().committee).without([self._chain.index])
        return others.missing(agreeing) if others.entitled else 0  # a committee of one has nobody to ask

    def confirm_epoch(self) -> bool:
        """Return whether the epoch in force is confirmed; a new confirmation is written to the journal."""
        epoch = self._chain.view.epoch
        if not self._is_in_journal(epoch) and self.confirm(epoch.transcript):
            self.remember()
        return self._is_in_journal(epoch)

    def remember(self) -> None:
        """Write to the journal that enough validators confirm the epoch in force."""
        epoch = self._chain.view.epoch
        if not self._is_in_journal(epoch):
            self._signing.record(SURE, epoch.transcript, epoch.transcript, epoch.round)

    def follow_handovers(self, signers: Callable[[Epoch], Collection[int]]) -> None:
        """Confirm the epochs that this node has missed, oldest first, as far as their handovers reach.

        Say that epoch 3 is the last confirmed one. If f + 1 of its validators have signed the transcript with
        which epoch 4 began, that is confirmed. Then epoch 4's validators count in the same way for epoch 5.

        Args:
            signers: returns the validators of the epoch before a given one whose handovers to it are here.
        """
        for epoch in self._chain.view.epochs[self._last_confirmed_epoch().number + 1 :]:
            if self.missing(signers(epoch)):  # counts among the committee that was confirmed last
                return
            self._signing.record(SURE, epoch.transcript, epoch.transcript, epoch.round)

    def trust(self, validators: Validators) -> None:
        """Count a committee that this member has voted for as one that a federation file names."""
        self._named |= {validators}

    def members(self) -> tuple[bytes, ...]:
        """Return the address of each member's key, by index.

        Until the epoch in force is confirmed, the validators of the last confirmed one keep their places, so
        that their messages still count.
        """
        confirmed, own = self._last_confirmed_epoch(), self._chain.index
        validators = {index: confirmed.members[index] for index in confirmed.committee if index != own}
        return tuple(validators.get(index, address) for index, address in enumerate(self._chain.view.members))

    def warn(self, what_waits: str, needed: int | None = None) -> None:
        """Report once a round that something waits for confirmations, with the likely cause and a remedy.

        Args:
            what_waits: begins the sentence, as "the update stays closed" does.
            needed: how many validators must confirm; by default f + 1.
        """
        remedy, endpoint = "name another chain endpoint with --rpc", shown_url(self._ledger.endpoint)
        if self._last_confirmed_epoch() != self._chain.view.epoch:
            remedy += ", or the federation file of now with --next if most validators were lost"
        elif not self._chain.config.has_rounds:  # a contract that only keeps members: nothing waits
            return
        cause = f"Unless they are away, {endpoint} shows another history than theirs: {remedy}"
        if away := self._silent_validators():
            cause = f"Not heard lately: {', '.join(away)}"
        self._reporter.note(
            "unconfirmed",
            f"{what_waits} until {needed or self.missing(())} other validators see the same as this node. "
            f"{cause}",
            self._chain.view.opened_at,
        )

    def _silent_validators(self) -> list[str]:
        """Return the names of the validators that have been silent for AWAY_SECONDS; none in a simulation."""
        peers = self._transport.sights() if isinstance(self._transport, NodeTransport) else ()
        committee = self._last_confirmed_epoch().committee
        # `peer.silent` is the seconds since its last message, or None if there has been none.
        silent = (peer for peer in peers if peer.silent is None or peer.silent > AWAY_SECONDS)
        return [peer.name for peer in silent if peer.index in committee]

    def _last_confirmed_epoch(self) -> Epoch:
        """Return the newest epoch that was confirmed, or whose configuration and validators a file lists."""
        epochs = self._chain.view.epochs
        for epoch in reversed(epochs):
            validators = epoch.config_hash, tuple(epoch.members[index] for index in epoch.committee)
            if validators in self._named or self._is_in_journal(epoch):
                return epoch
        if self._named:
            raise ConfigurationError(
                f"{self._ledger.endpoint} shows no epoch with the rules and validators of the "
                "federation file; name another chain endpoint with --rpc, or ask for the file as it is now"
            )
        return epochs[0]

    def _is_in_journal(self, epoch: Epoch) -> bool:
        """Return whether the journal says that this epoch was confirmed."""
        return self._signing.recalled(SURE, epoch.transcript, epoch.round) == epoch.transcript


def settled_transcript(view: FederationState, head: int) -> bytes:
    """Return the final transcript that members act on next; EMPTY if none is final at block `head`.

    It is that of the seal, or between rounds the one with which an announced epoch will begin.
    """
    # Both an open and a sealed phase begin with some blocks for objections, which last until `view.end`: to
    # challenge the last certificate, or to add a leaf that the seal lacks. Either changes the transcript.
    may_object = view.phase is not Phase.SCORED and head < view.end
    if may_object:
        return EMPTY
    if view.phase is not Phase.OPEN:
        return view.sealed_transcript
    if view.due and view.next_epoch is not None:  # an announced epoch begins before the next seal
        return EpochOpening(view.round, view.epoch.number + 1, view.next_epoch.hash()).after(view.transcript)
    return EMPTY
