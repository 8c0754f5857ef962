"""Tells what the demo's contract has recorded, from its events and the documents that they name.

A round is told by two of its events:

- `Sealed` has the Merkle root of the hashes by which the members have committed to their updates;
- `Certified` has the signatures of a quorum of the committee, and the hash of the round's manifest. That
  gives each member's verdict, weight and new reputation, and leads to the updates' hashes in the evidence. A
  round without a certificate ends with `Aborted`.

Nothing is taken from the running nodes' own state, so a run that goes on in an earlier workspace tells the
earlier rounds in the same words.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final

from ledgerfed.cli.demos.text import shorten_hash, wrap
from ledgerfed.node.simulation.federation import SimulatedFederation
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.manifest import Manifest, Reason
from ledgerfed.protocol.replay.events import Aborted, Certified, LedgerEvent, Sealed
from ledgerfed.protocol.reputation import Reputation
from ledgerfed.protocol.score import ONE
from ledgerfed.results.member_models import MemberModel, member_models
from ledgerfed.results.updates import PASSED, UpdateRow, round_updates

_HEADER: Final = ("member", "update hash", "verdict", "weight", "reputation", "model", "modalities")


class Story:
    """Follows a federation's events, and remembers how far it has told them.

    Admitted updates are listed in the first round, and with `details` in all; the others always are.
    """

    def __init__(self, federation: SimulatedFederation, *, details: bool) -> None:
        self._federation = federation
        self._file = file = federation.file  # members, contract and configuration
        self._details = details
        self._last_block_told = file.deployed_in
        self._reputations: Sequence[Reputation] = file.config.genesis_reputations(len(file.members))
        self._round_events: list[LedgerEvent] = []  # from the newest `Sealed` on
        self._first_author: dict[bytes | None, str] = {}  # of each admitted update, by its hash
        self._models: dict[int, MemberModel] = {}  # the newest of each member

    def describe_deployment(self) -> str:
        """Return the sentence that says where the contract is."""
        place = self._file.federation
        return f"The contract is deployed at {to_hex(place.contract)}, on a devnet (chain {place.chain_id})."

    def describe_new_events(self) -> Iterator[str]:
        """Yield the lines of the events that have not been told."""
        ledger = self._federation.ledger
        first_block = self._last_block_told + 1
        self._last_block_told = ledger.block_number()
        for event in ledger.read_events(first_block, self._last_block_told):
            self._round_events.append(event)
            if isinstance(event, Sealed):
                self._round_events = [event]
                yield ""
                yield (
                    f"Round {event.round}: {event.n} update hashes are committed under the Merkle root "
                    f"{shorten_hash(event.root)}, in transaction {shorten_hash(event.at.tx_hash)}"
                )
            elif isinstance(event, Certified):
                yield from self._describe_decision(event)
            elif isinstance(event, Aborted):
                yield f"Round {event.round} is aborted, and the model stays as it was."

    def _describe_decision(self, certificate: Certified) -> Iterator[str]:
        """Yield a certified round's table of updates, and the model that they made."""
        fetch, file = self._federation.fetch, self._file  # `fetch` gives a document for its hash
        manifest = Manifest.from_bytes(fetch(certificate.manifest))
        evidence = RoundEvidence.from_bytes(fetch(manifest.evidence))
        rows = round_updates(
            file.config,
            members=file.addresses,
            events=self._round_events,
            documents=(manifest, evidence),
            before=self._reputations,
        )
        self._reputations = manifest.reputations

        self._models |= member_models(file.config, [(manifest, evidence)], fetch)

        rows = [self._attribute_copy(row) for row in rows]
        cells = [_format_cells(row, file.names) for row in rows]
        if self._details or certificate.round == 1:
            yield "The members reveal their updates, and the committee verifies each one:"
            table = [
                (*line, *_format_model(row, self._models)) for row, line in zip(rows, cells, strict=True)
            ]
            yield from _align([_HEADER, *table])
            for row, (member, *_) in zip(rows, cells, strict=True):
                if row.words != PASSED:
                    yield from wrap(f"{member} {row.words}.", indent="  ")
        else:
            lines = _align([(*line, row.words) for row, line in zip(rows, cells, strict=True)])
            yield from (line for row, line in zip(rows, lines, strict=True) if row.verdict != "admitted")
        admitted = sum(row.verdict == "admitted" for row in rows)
        yield (
            f"The {admitted} admitted updates make model {shorten_hash(certificate.model)}, certified by "
            f"{len(certificate.signatures)} signatures in transaction {shorten_hash(certificate.at.tx_hash)}"
        )

    def _attribute_copy(self, row: UpdateRow) -> UpdateRow:
        """Note the author of an admitted update; return the row, in which a copy of one names that author."""
        if row.verdict == "admitted" and row.node is not None:
            self._first_author.setdefault(row.update_hash, self._file.names[row.node])
        elif row.reason is Reason.COPY and row.update_hash in self._first_author:
            return replace(row, words=f"sent a copy of {self._first_author[row.update_hash]}'s update")
        return row


def _format_cells(row: UpdateRow, names: Sequence[str]) -> tuple[str, ...]:
    """Return an update's member, hash, verdict, weight and reputation."""
    member = "-" if row.node is None else names[row.node]
    update_hash = "-" if row.update_hash is None else shorten_hash(row.update_hash)
    verdict = row.verdict if row.verdict == "admitted" else row.verdict.upper()
    reputation = f"{_format_q16(row.reputation_before, 2)} → {_format_q16(row.reputation_after, 2)}"
    return member, update_hash, verdict, _format_q16(row.weight, 3), reputation


def _format_model(row: UpdateRow, models: Mapping[int, MemberModel]) -> tuple[str, str]:
    """Return the model family that an update's member states, and its modalities."""
    model = None if row.node is None else models.get(row.node)
    return ("-", "-") if model is None else (model.family_words, model.modality_words)


def _align(table: Sequence[Sequence[str]]) -> list[str]:
    """Return the lines of a table in aligned columns."""
    widths = [max(map(len, column)) for column in zip(*table, strict=True)]
    return ["  " + "  ".join(map(str.ljust, cells, widths)).rstrip() for cells in table]


def _format_q16(value: int | None, decimals: int) -> str:
    """Return a fixed-point integer, in which ONE stands for 1, as a decimal number."""
    return "-" if value is None else f"{value / ONE:.{decimals}f}"
