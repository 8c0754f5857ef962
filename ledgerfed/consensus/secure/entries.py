"""The terms of a batch, and the gates that a hidden update passes without being seen.

Rules:
- the terms bind federation, batch, configuration, base model, last manifest and holders, so a proof or a
  share belongs to one batch;
- V1 to V3 are those of open updates. V4: an entry for these terms. V5: enough cases are declared, and the
  proof shows that the update is within its bounds. There are no other gates.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass

from ledgerfed.consensus.absence import absence
from ledgerfed.consensus.authenticate import effective_leaves, equivocators
from ledgerfed.consensus.round_input import RoundInput
from ledgerfed.consensus.secure.rules import BatchStart
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.entry import Block, Entry, decode_entry
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import EMPTY, keccak, word
from ledgerfed.protocol.leaf import Opening
from ledgerfed.protocol.manifest import Manifest, Reason
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.secagg import Terms, valid_proofs


@dataclass(frozen=True, slots=True)
class Examined:
    """The `entries` that pass V3 to V5 by index, and why each other member is `refused`.

    A member that V1 or V2 refuses can have an entry too.
    """

    entries: Mapping[int, Entry]
    refused: Mapping[int, Reason]


def bound_terms(
    config: FederationConfig,
    blocks: tuple[Block, ...],
    *,
    federation: Federation,
    batch: int,
    holders: tuple[bytes, ...],
    base: GlobalModel,
    last: Manifest | None,
) -> Terms:
    """Return the terms that bind updates of these `blocks` to one batch."""
    if len(holders) != len(config.committee):
        raise InvalidValueError(
            f"{len(holders)} holders are named for a committee of {len(config.committee)}"
        )
    standing = config.hash() + base.hash() + (last.hash() if last else EMPTY)
    context = keccak(b"\x02LF1B" + federation.words() + word(batch) + standing + b"".join(holders))
    return Terms(context, blocks, len(holders))


def examine(given: RoundInput, terms: Terms, available: Collection[int]) -> Examined:
    """Apply the gates; `available` are the members whose opening and payload count as shown."""
    openings = {o.index: o for o in given.evidence.openings if o.index in available}
    read = {index: _read(given, terms, opening) for index, opening in openings.items()}
    proved = valid_proofs(terms, {i: e.public for i, e in read.items() if isinstance(e, Entry)})
    entries = {index: e for index, e in read.items() if isinstance(e, Entry) and index in proved}
    leaves, twice = effective_leaves(given.evidence), equivocators(given.evidence)
    refused = {}
    for index in range(len(given.reputations)):
        found = read.get(index, Reason.WITHHELD)
        if reason := absence(given, index, leaves, twice):
            refused[index] = reason
        elif index not in entries:
            refused[index] = found if isinstance(found, Reason) else Reason.FALSE_PROOF
    return Examined(entries, refused)


def _read(given: RoundInput, terms: Terms, opening: Opening) -> Entry | Reason:
    config = given.config
    payload = given.payloads[opening.update_hash]
    try:
        entry = decode_entry(payload, opening)
    except InvalidValueError:
        return Reason.UNDECODABLE
    if len(payload) > config.gates.max_payload_bytes:
        return Reason.UNDECODABLE
    if opening.schema != config.schema:
        return Reason.WRONG_SCHEMA
    if (entry.base_model, entry.terms) != (given.base.hash(), terms.hash()):
        return Reason.WRONG_BASE
    if entry.n_samples < BatchStart.of(config, given.base, given.last).privacy.min_cases:
        return Reason.TOO_FEW_SAMPLES
    return entry
