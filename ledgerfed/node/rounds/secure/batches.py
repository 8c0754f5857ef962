"""The batch that the present round carries, as a node reads it from the ledger and its archive."""

from __future__ import annotations

from dataclasses import dataclass

from ledgerfed.consensus.secagg import Terms
from ledgerfed.consensus.secure.rules import BatchStart
from ledgerfed.consensus.summed_round import batch_terms
from ledgerfed.errors import NotFoundError
from ledgerfed.node.rounds.archive import Archive
from ledgerfed.node.rounds.chain_view import ChainView
from ledgerfed.node.training.answers import is_complete
from ledgerfed.node.training.spent import Spent
from ledgerfed.node.training.sum_task import SumStart
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.quorum import Threshold, at_least


@dataclass(frozen=True, slots=True, eq=False)
class Batch:
    """A batch's `number` and `terms`, their hash as its `name`, and the `holders`' addresses by index."""

    number: int
    before: BatchStart
    terms: Terms
    name: bytes
    holders: dict[int, bytes]

    @property
    def openers(self) -> Threshold[int]:
        """The threshold of holders whose parts open the sum."""
        return at_least(self.terms.threshold, self.holders)

    def seat(self, index: int) -> int:
        """Return the seat of a holder."""
        return self.before.config.committee.index(index)


class Batches:
    """Reads batches; every method raises NotFoundError while a document has not arrived."""

    def __init__(self, chain: ChainView, archive: Archive) -> None:
        self._chain = chain
        self._archive = archive
        self._current: tuple[bytes, Batch] | None = None

    def current(self) -> Batch:
        """Return the batch of the present round."""
        config = self._chain.config
        view = self._chain.view
        if self._current is None or self._current[0] != view.opened_at:
            number = view.batch_of(view.round)
            holders = view.epoch.holders
            base = self._archive.base_model(view)
            last = self._archive.last(view)
            terms = batch_terms(config, view.federation, number, holders, base, last)
            by_index = dict(zip(config.committee, holders, strict=True))
            before = BatchStart.of(config, base, last)
            batch = Batch(number=number, before=before, terms=terms, name=terms.hash(), holders=by_index)
            self._current = view.opened_at, batch
        return self._current[1]

    def start(self, spent: Spent) -> SumStart:
        """Return what the member's task makes the present batch from."""
        batch = self.current()
        return SumStart(
            before=batch.before,
            blocks=batch.terms.blocks,
            index=self._chain.index,
            spent=spent,
            earlier=self._earlier,
            name=self._chain.name,
        )

    def are_over(self) -> bool:
        """Return whether a fixed roster has had all sums of its plan; False while a document is missing."""
        config = self._chain.config
        try:
            return bool(config.roster) and is_complete(config, self.current().before.base)
        except NotFoundError:
            return False

    def _earlier(self) -> list[tuple[BatchStart, tuple[int, ...], int]]:
        """Return each certified sum as `training.sum_task.Earlier` describes it."""
        archive = self._archive
        found = []
        last: Manifest | None = None
        for done in self._chain.view.certified:
            manifest = archive.manifest(done.manifest)
            opened = archive.evidence(done.manifest).opened
            if opened is not None:
                before = BatchStart.of(
                    archive.config(done.config_hash), archive.model(manifest.base_model), last
                )
                found.append((before, opened.total, len(opened.roster)))
            last = manifest
        return found
