"""A running node's part in motions: it signs its member's votes, counts all, and sends what is carried.

Rules:
- a node signs and sends only while its federation file describes the epoch in force;
- a member's newest ballot replaces its earlier one. The count is kept in the directory, so a vote still
  counts while its member is away, until the next change;
- the voters try to send in the order of their seats, TURN_BLOCKS apart, and then everybody else.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Final

from ledgerfed.errors import (
    ConfigurationError,
    ConflictError,
    LedgerFedError,
    TransactionRevertedError,
    WaitTimeoutError,
)
from ledgerfed.ledger.funding import fund_unpaid, unpaid
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.ledger.transactions import MinedTransaction
from ledgerfed.ledger.views import Notice
from ledgerfed.membership import ballot_box, invitees
from ledgerfed.membership.ballot_box import MOST_VOTES, Ballot, BallotBox, Count, Remark, Vote
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.membership.motions import (
    RENOUNCED,
    Admission,
    Amendment,
    Motion,
    NoOwner,
    has_renounced,
    identity,
)
from ledgerfed.membership.tally import Carried, Tally, planned
from ledgerfed.node.rounds.messages import BALLOT
from ledgerfed.node.runtime.repeating import Repeater
from ledgerfed.node.runtime.running import Running
from ledgerfed.node.runtime.storage.inputs import file_stamp
from ledgerfed.protocol.change import VACANT, Change
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.replay import FederationState

TURN_BLOCKS: Final = 3
RETRY_BLOCKS: Final = 10
LONGEST_PAUSE: Final = 120.0
"""Between two ballots of a node while nothing changes."""


class Voting:
    """The motions that the member of a running node votes for, and those that it hears of."""

    def __init__(self, running: Running) -> None:
        self._running, self._agent = running, running.agent
        self._signer = running.setup.signer
        self._tell = running.control.tell
        self._box = BallotBox(running.home)
        self._ballots = Repeater(running.transport, BALLOT, running.agent.index, LONGEST_PAUSE)
        self._count = self._box.count()
        self._heard: dict[bytes, tuple[Vote, ...]] = {}
        for vote in () if self._count is None else self._count.votes:
            self._heard[vote.voter] = (*self._heard.get(vote.voter, ()), vote)
        self._stamps: dict[str, object] = {}
        self._votes: tuple[Motion, ...] = ()
        self._planned: tuple[object, tuple[FederationFile, ...]] = None, ()
        self._seen: object = None
        self._ballot = b""
        self._carried: Carried | None = None
        self._send_at = 0
        running.transport.subscribe(BALLOT, running.agent.index)

    @property
    def is_sending(self) -> bool:
        """Whether a motion has enough votes, so that the voters take turns to send it."""
        return self._carried is not None

    def planned(self, file: FederationFile) -> tuple[FederationFile, ...]:
        """Read this member's votes, and return the files to which they may lead from `file`."""
        if self._has_changed(ballot_box.OWN):
            self._votes = self._box.own()
        if self._planned[0] != (file, self._votes):
            self._planned = (file, self._votes), planned(file, self._votes)
        return self._planned[1]

    def look(self, file: FederationFile | None, *, is_asked: bool) -> None:
        """Count and act; `file` describes the epoch in force, None while this node has none that does."""
        self._listen()
        if file is None:
            return
        view = self._agent.view
        if self._has_changed(invitees.FILE):
            self._box.change(lambda motions: (*motions, *self._approved(motions, file)))
        if has_renounced(view) and self._agent.node.chain.is_validator and NoOwner() not in self._votes:
            self._box.cast(NoOwner())
        powers = view.epoch, view.proposed, view.removed, view.owner, view.successor, view.owner_nonce
        if (seen := (file, self._votes, dict(self._heard), powers)) != self._seen:
            self._seen = seen  # first: a damaged file is an error once, and holds up no round
            self._recount(file, view)
        if is_asked:
            self._ballots.again()
        if self._ballot:
            self._ballots.say(self._ballot)
        if self._carried is not None and view.block >= self._send_at:
            self._send_at = view.block + RETRY_BLOCKS
            self._send(self._carried, view)

    def _has_changed(self, name: str) -> bool:
        before = self._stamps.get(name)
        self._stamps[name] = file_stamp(self._running.home / name)
        return before != self._stamps[name]

    def _listen(self) -> None:
        for message in self._running.transport.receive(BALLOT, self._agent.index):
            with suppress(LedgerFedError, IndexError):  # a faulty member's, or a later release's
                sender = self._agent.witnesses.members()[message.sender]
                votes = Ballot.from_bytes(message.data).votes[:MOST_VOTES]
                self._heard[sender] = tuple(vote for vote in votes if vote.voter == sender)

    def _approved(self, motions: Sequence[Motion], file: FederationFile) -> Iterator[Motion]:
        """Yield a vote for each invitee that was approved without one, as before the founding."""
        voted = {*map(identity, motions)}
        for name, guest in invitees.Invitees(self._running.home).read().items():
            if guest.approved and guest.node is not None and not guest.arrived and name not in file.places:
                motion = Admission(replace(guest.node, name=name))
                if identity(motion) not in voted and not motion.is_over(self._agent.view):
                    yield motion

    def _recount(self, file: FederationFile, view: FederationState) -> None:
        me = self._signer.address
        motions = self._open(file, view)
        heard = (vote for sender, votes in self._heard.items() if sender in view.members for vote in votes)
        others = [vote for vote in heard if not vote.motion.is_over(view)]
        tally = Tally(file, view, (*(vote.motion for vote in others), *motions))
        digests = [(motion, tally.digest(motion, me)) for motion in motions]
        mine = [Vote(me, motion, digest and self._signer.sign_digest(digest)) for motion, digest in digests]
        others = [*map(tally.checked, others)]
        self._ballot = Ballot(tuple(mine[:MOST_VOTES])).to_bytes() if self._box.has_voted() else b""
        carried = tally.by_quorum([*mine, *others])
        if carried is None and view.owner == me:
            carried = tally.by_owner(motions)
        if carried is not None and carried != self._carried:
            for after in planned(file, motions):  # no node can derive a newcomer's size from the chain
                self._running.store.blobs.put(after.config.to_bytes())
            self._send_at = view.block + TURN_BLOCKS * [*carried.voters, me].index(me)
        self._carried = carried
        asked = [Remark(identity(NoOwner()), RENOUNCED)] if has_renounced(view) else []
        count = Count(me, tally.standing, tuple(others), (*tally.remarks, *asked))
        if count != self._count:
            self._box.keep(count)
            self._count = count
        for one in self._box.waiting(file, count):
            self._tell.once("motion", ballot_box.in_words(one), **one)

    def _open(self, file: FederationFile, view: FederationState) -> list[Motion]:
        """Return this member's votes for motions that are not over, and drop the others."""
        over = [motion for motion in self._votes if motion.is_over(view)]
        if over:
            self._box.drop(over)
        for lapsed in (motion for motion in over if isinstance(motion, Amendment)):
            if (lapsed.file.addresses, lapsed.file.config) != (file.addresses, file.config):
                said = f"the vote to {lapsed.words(file)} has lapsed, because another epoch has begun"
                self._tell.once("motion", f"{said}; change a new copy of founded.json, and propose that")
        return [motion for motion in self._votes if motion not in over]

    def _send(self, carried: Carried, view: FederationState) -> None:
        try:
            mined = self._transact(carried, view)
        except (TransactionRevertedError, ConflictError, WaitTimeoutError, ConfigurationError) as error:
            self._tell.once("motion", f"the motion to {carried.what} is sent again soon: {error}")
            return
        if mined is not None:
            is_epoch = isinstance(carried.step, Change)
            done = "the next epoch is announced" if is_epoch else "the owner is replaced"
            self._tell("carried", f"carried: {carried.what}; {done}", gas=mined.gas_used)

    def _transact(self, carried: Carried, view: FederationState) -> MinedTransaction | None:
        """Send a step, once its newcomers are paid; None if another node was faster."""
        ledger, signer, step = self._running.ledger, self._signer, carried.step
        if not isinstance(step, Change):
            is_open = ledger.owner_digest(step) == view.owner_digest(step)
            return ledger.replace_owner(signer, step, carried.signatures) if is_open else None
        self._pay([address for address in step.addresses if address != VACANT])
        state = ledger.state()
        if state.epoch != view.epoch.number or state.notice is not Notice.NONE:
            return None
        if carried.signatures:
            return ledger.propose_by_quorum(signer, state.epoch + 1, step, carried.signatures)
        return ledger.propose(signer, state.epoch + 1, step)

    def _pay(self, addresses: Sequence[bytes]) -> None:
        """Fund new keys where that costs nothing; elsewhere say which need money."""
        if addresses:
            chain = JsonRpc(self._running.setup.rpc)
            fund_unpaid(chain, addresses)
            if poor := ", ".join(map(to_hex, unpaid(chain, addresses))):
                self._tell.once("unpaid", f"a new member must pay for its transactions; send money to {poor}")
