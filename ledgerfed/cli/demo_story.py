"""Tells what the demo's contract has recorded, from its events and the documents that they name.

A run that goes on in an earlier workspace therefore tells the earlier rounds in the same words.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from ledgerfed.audit.updates import UpdateRow, round_updates
from ledgerfed.cli.demo_text import short
from ledgerfed.node.simulation.federation import SimulatedFederation
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.manifest import Manifest, Reason
from ledgerfed.protocol.replay.events import Aborted, Certified, LedgerEvent, Sealed
from ledgerfed.protocol.reputation import Reputation
from ledgerfed.protocol.score import ONE


class Story:
    """The rounds of a federation. Admitted updates are listed in the first, and with `details` in all."""

    def __init__(self, federation: SimulatedFederation, *, details: bool) -> None:
        file = federation.file
        self._federation, self._file, self._details = federation, file, details
        self._told_block = file.deployed_in
        self._reputations: Sequence[Reputation] = file.config.genesis_reputations(len(file.members))
        self._since_seal: list[LedgerEvent] = []
        self._admitted: dict[bytes | None, str] = {}

    def deployment(self) -> str:
        """Return the sentence that says where the contract is."""
        place = self._file.federation
        return f"The contract is deployed at {to_hex(place.contract)}, on a devnet (chain {place.chain_id})."

    def news(self) -> Iterator[str]:
        """Yield the lines of the events that have not been told."""
        ledger = self._federation.ledger
        first, self._told_block = self._told_block + 1, ledger.block_number()
        for event in ledger.read_events(first, self._told_block):
            self._since_seal.append(event)
            if isinstance(event, Sealed):
                self._since_seal = [event]
                yield ""
                yield (
                    f"Round {event.round}: {event.n} update hashes are committed under the Merkle root "
                    f"{short(event.root)}, in transaction {short(event.at.tx_hash)}"
                )
            elif isinstance(event, Certified):
                yield from self._decision(event)
            elif isinstance(event, Aborted):
                yield f"Round {event.round} is aborted, and the model stays as it was."

    def _decision(self, certificate: Certified) -> Iterator[str]:
        fetch, file = self._federation.fetch, self._file
        manifest = Manifest.from_bytes(fetch(certificate.manifest))
        rows = round_updates(
            file.config,
            members=file.addresses,
            events=self._since_seal,
            documents=(manifest, RoundEvidence.from_bytes(fetch(manifest.evidence))),
            before=self._reputations,
        )
        self._reputations = manifest.reputations
        header, *lines = _table([*map(self._with_original, rows)], file.names)
        if self._details or certificate.round == 1:
            yield "The members reveal their updates, and the committee verifies each one:"
            yield from (header, *lines)
        else:
            yield from (line for row, line in zip(rows, lines, strict=True) if row.verdict != "admitted")
        admitted = sum(row.verdict == "admitted" for row in rows)
        yield (
            f"The {admitted} admitted updates make model {short(certificate.model)}, certified by "
            f"{len(certificate.signatures)} signatures in transaction {short(certificate.at.tx_hash)}"
        )

    def _with_original(self, row: UpdateRow) -> UpdateRow:
        """Return the row; that of a copy names the member whose admitted update has the same hash."""
        if row.verdict == "admitted" and row.node is not None:
            self._admitted.setdefault(row.update_hash, self._file.names[row.node])
        elif row.reason is Reason.COPY and row.update_hash in self._admitted:
            return replace(row, words=f"sent a copy of {self._admitted[row.update_hash]}'s update")
        return row


def _table(rows: Sequence[UpdateRow], names: Sequence[str]) -> list[str]:
    """Return the table of a certified round's updates, with its header."""
    table = [("member", "update hash", "verdict", "weight", "reputation", "reason")]
    table += (
        (
            "-" if row.node is None else names[row.node],
            "-" if row.update_hash is None else short(row.update_hash),
            row.verdict if row.verdict == "admitted" else row.verdict.upper(),
            _real(row.weight, 3),
            f"{_real(row.reputation_before, 2)} → {_real(row.reputation_after, 2)}",
            row.words,
        )
        for row in rows
    )
    widths = [max(map(len, column)) for column in zip(*table, strict=True)]
    return ["  " + "  ".join(map(str.ljust, cells, widths)).rstrip() for cells in table]


def _real(q16: int | None, decimals: int) -> str:
    return "-" if q16 is None else f"{q16 / ONE:.{decimals}f}"
