"""The dealer of a node: it hides the member's update in shares, and gives each holder its own.

Rules:
- a batch has one dealing, which is on disk before its leaf is signed: a retry sends the same bytes;
- nothing is dealt to holders that the member has not accepted (`node.rounds.consenting`);
- no share leaves before other members confirm the seal, nor before its values count as spent;
- with a fixed roster, the journal holds the member to its `rows` and to that roster
  (`node.rounds.secure.cohort`);
- a share is encrypted to a key that its holder has signed for this batch. It is never published or stored as
  a blob, and the dealing is erased when the batch is over;
- the values of a sum that is tested, with their blinding, are kept until the test is certified, with or
  without this member.
"""

from __future__ import annotations

import secrets
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from typing import Final

from ledgerfed.consensus.scheme import sum_rules
from ledgerfed.consensus.secagg import deal, open_sum, prove_near
from ledgerfed.consensus.secagg.hpke import seal
from ledgerfed.consensus.secagg.pedersen import POINT_BYTES
from ledgerfed.consensus.secagg.scalars import SCALAR_BYTES, decode, encode, signed
from ledgerfed.errors import InvalidValueError
from ledgerfed.node.rounds.context import NodeContext
from ledgerfed.node.rounds.messages import SHARE, ShareRequest
from ledgerfed.node.rounds.secure.batches import Batch, Batches
from ledgerfed.node.rounds.secure.cohort import Cohort
from ledgerfed.node.rounds.secure.spending import Spending, Spendings
from ledgerfed.node.rounds.task import OwnRows
from ledgerfed.node.training.spent import Spent
from ledgerfed.node.training.sum_task import SumStart, SumTask, checked, nearness, own_blocks
from ledgerfed.protocol.document import Document
from ledgerfed.protocol.entry import Entry, encode_entry
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.opened_sum import key_digest
from ledgerfed.protocol.signature import require_signer
from ledgerfed.protocol.sums import Signed
from ledgerfed.store.shares import ShareStore

DEALING: Final = "dealing"
TESTED: Final = "tested"


@dataclass(frozen=True, slots=True)
class _Declared(Document):
    """The first line of a dealing on disk; its public part, the shares and any proof of nearness follow."""

    cases: int
    votes: tuple[Signed, ...]
    spending: Spending


@dataclass(frozen=True, slots=True, eq=False)
class _Dealt:
    batch: Batch
    entry: Entry
    spending: Spending
    shares: tuple[bytes, ...]

    @classmethod
    def from_bytes(cls, batch: Batch, data: bytes) -> _Dealt:
        line, _, rest = data.partition(b"\n")
        said = _Declared.from_bytes(line)
        public = batch.terms.public_bytes
        size = batch.terms.share_bytes
        end = public + batch.terms.holders * size
        entry = Entry(
            base_model=batch.before.base.hash(),
            n_samples=said.cases,
            terms=batch.name,
            votes=said.votes,
            public=rest[:public],
            proof=rest[end:],
        )
        shares = tuple(rest[k : k + size] for k in range(public, end, size))
        return cls(batch, entry, said.spending, shares)


class Dealer:
    """Makes the member's entries from its task, and answers the holders' requests.

    The shares of an entry never begin to leave once it `has_withdrawn` subjects. A later round gets another.
    """

    def __init__(
        self,
        node: NodeContext,
        shares: ShareStore,
        batches: Batches,
        spendings: Spendings,
        task: SumTask,
        has_withdrawn: Callable[[Sequence[str]], bool] = lambda _subjects: False,
        rows: OwnRows | None = None,
    ) -> None:
        self._cohort = Cohort(node.chain, node.signing, rows)
        self._has_withdrawn = has_withdrawn
        self._node = node
        self._chain = node.chain
        self._shares = shares
        self._batches = batches
        self._spendings = spendings
        self._task = task
        self._dealt: _Dealt | None = None
        self._shown: _Dealt | None = None
        node.ports.transport.serve(node.index, SHARE, self.answer)

    def lacks(self) -> str | None:
        """Return why the member has no entry for the present batch; None if it has or can make one."""
        view = self._chain.view
        dealt = self._recalled()
        if not self._node.consenting.may_disclose():
            unaccepted = "this epoch discloses more than the member has accepted; see `ledgerfed terms`"
            return self._node.consenting.objection or unaccepted
        until = self._node.archive.reputations(self._chain.config, view)[self._chain.index].quarantined_until
        is_convicted = until >= view.round or self._chain.index in view.faulted
        if is_convicted and not self._chain.config.roster:  # no sum of a fixed roster can do without it
            return "this member is left out after a proven fault; its values wait until it may send again"
        if dealt is None:
            return self._task.lacks(self.start(self._spendings.spent())) or self._cohort.refusal()
        if not self._spendings.allows(dealt.spending):
            return "the values of this batch may have been in a sum; this member goes on with the next batch"
        return self._cohort.refusal()

    def start(self, spent: Spent) -> SumStart:
        """Return what the member's task makes the present batch from."""
        tested = self._tested()
        return replace(self._batches.start(spent), tested=None if tested is None else tested[0])

    def entry(self) -> Entry:
        """Return the entry for the present batch; FitError or InvalidValueError: there is none, and why."""
        if why := self.lacks():
            raise InvalidValueError(why)
        batch = self._batches.current()
        if (dealt := self._recalled()) is None:
            data = self._deal(batch)
            self._shares.put(DEALING, batch.number, batch.name, data)
            self._cohort.note_answer()  # after the dealing: without this note, a restart deals again
            dealt = _Dealt.from_bytes(batch, data)
        return dealt.entry

    def may_open(self) -> bool:
        """Return whether the sealed entry may be opened, as `Cohort.may_open` does."""
        return self._cohort.may_open()

    def show(self) -> None:
        """Spend the values of the sealed entry, and from now on answer requests for its shares."""
        dealt = self._recalled()
        if dealt is None or dealt is self._shown:
            return
        if self._spendings.allows(dealt.spending) and self._cohort.bind_roster():
            self._keep_for_test(dealt)
            self._spendings.add(dealt.spending)
            self._shown = dealt

    def forget(self, before: int) -> None:
        """Erase the dealings of the batches before this one."""
        self._dealt = self._shown = None
        self._shares.erase(DEALING, before)

    def forget_tested(self) -> None:
        """Erase the kept values that no test will ask for; NotFoundError: a document has not arrived."""
        batch = self._batches.current()
        self._shares.erase(TESTED, batch.before.sums.batch if self._tested() else batch.number)

    def answer(self, _sender: int, data: bytes) -> bytes:
        """Return a holder's share under its key, or nothing; runs in the network's threads."""
        dealt = self._shown
        asked = ShareRequest.from_bytes(data)
        own_index = self._chain.index
        if dealt is None or asked.terms != dealt.batch.name or own_index not in asked.wanted:
            return b""
        batch = dealt.batch
        if asked.index not in batch.holders:
            return b""
        digest = key_digest(self._chain.view.federation, asked.terms, asked.key)
        require_signer(digest, asked.signature, batch.holders[asked.index], "a request for a share")
        seat = batch.seat(asked.index)
        return seal(batch.terms, own_index, seat, asked.key, dealt.shares[seat])

    def _recalled(self) -> _Dealt | None:
        batch = self._batches.current()
        if self._dealt is None or self._dealt.batch.name != batch.name:
            data = self._shares.get(DEALING, batch.number, batch.name)
            self._dealt = None if data is None else _Dealt.from_bytes(batch, data)
        if self._dealt is not None:
            spending = self._dealt.spending
            is_outdated = self._has_withdrawn(spending.subjects) or not self._cohort.is_answer_current()
            if is_outdated and not self._spendings.has(spending):
                self._dealt = None
        return self._dealt

    def _keep_for_test(self, dealt: _Dealt) -> None:
        """Keep an entry's values if its sum will be tested."""
        batch = dealt.batch
        if sum_rules(batch.before).is_tested(batch.before):
            values, blinding = open_sum(batch.terms, dict(enumerate(dealt.shares)))
            self._shares.put(
                TESTED, batch.number, dealt.entry.public[:POINT_BYTES], blinding + encode(values)
            )

    def _tested(self) -> tuple[tuple[int, ...], bytes] | None:
        """Return the member's values in the last sum and their blinding, if a test asks for them."""
        sums = self._batches.current().before.sums
        if (descent := sums.descent) is None:
            return None
        commitment = dict(zip(descent.members, descent.commitments, strict=False)).get(self._chain.index)
        data = commitment and self._shares.get(TESTED, sums.batch, commitment)
        if not data:
            return None
        values = decode(data[SCALAR_BYTES:], len(data) // SCALAR_BYTES - 1)
        return tuple(map(signed, values)), data[:SCALAR_BYTES]

    def _proof(self, batch: Batch, start: SumStart, votes: tuple[int, ...]) -> bytes:
        claim, tested = nearness(start, votes), self._tested()
        if claim is None or tested is None:
            return b""
        return prove_near(batch.terms, start.index, claim, *tested, secrets.token_bytes(32))

    def _deal(self, batch: Batch) -> bytes:
        start = self.start(self._spendings.spent())
        summand = checked(start, self._task.summand(start))
        terms = replace(batch.terms, blocks=own_blocks(start, summand.votes))
        dealing = deal(terms, start.index, summand.values, secrets.token_bytes(32))
        entry = Entry(
            base_model=batch.before.base.hash(),
            n_samples=summand.cases,
            terms=batch.name,
            votes=summand.votes,
            public=dealing.public,
            proof=self._proof(batch, start, summand.votes),
        )
        spending = Spending.of(batch.number, keccak(encode_entry(entry)), summand.spends)
        line = _Declared(summand.cases, summand.votes, spending).to_bytes()
        return b"".join((line, b"\n", dealing.public, *dealing.shares, entry.proof))
