"""Collects the updates of earlier rounds that gate V6 compares new ones with.

Rules, so that every node and every auditor collects the same:
- only certified rounds count, because only their evidence is agreed on; round r uses the rounds r -
  copy_memory to r - 1;
- of their openings, those that f + 1 reveals hold (gate V3): others may be unknown to an honest node;
- of these, the payloads that decode on the federation's basis;
- an update refused as a copy of an earlier round counts as its author's, so a copier that repeats it never
  becomes the author;
- in ascending order of round and index.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from functools import lru_cache

from ledgerfed.consensus.gates import COPY_OF, decoded
from ledgerfed.consensus.round_input import PastUpdate
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.leaf import Opening
from ledgerfed.protocol.manifest import Verdict
from ledgerfed.protocol.quorum import one_honest
from ledgerfed.protocol.score import NOT_HELD


def past_updates(
    config: FederationConfig,
    rounds: Sequence[tuple[FederationConfig, RoundEvidence]],
    payloads: Mapping[bytes, bytes],
    round_number: int,
    copies: Mapping[int, Mapping[int, int]] | None = None,
) -> tuple[PastUpdate, ...]:
    """Return the earlier updates for round `round_number`, as `RoundInput.history` expects them.

    `rounds` is the evidence of certified rounds in any order, each with the configuration that decided it;
    those outside `copy_memory` are ignored. `copies` has `authors_of_copies` by round.
    Raises:
        InvalidValueError: one round has two evidences, or a payload that f + 1 validators held is missing.
    """
    if config.has_sums:  # entries are not compared
        return ()
    kept = [(c, e) for c, e in rounds if _remembers(config, round_number, e.round)]
    remembered = {e.round: (c, e) for c, e in kept}
    if len(remembered) != len(kept):
        raise InvalidValueError(f"a round has two evidences among {[e.round for _, e in kept]}")
    shown = (past for number in sorted(remembered) for past in _opened(*remembered[number], payloads))
    return tuple(_as_authors(past, (copies or {}).get(past.round, {})) for past in shown)


def authors_of_copies(verdicts: Iterable[Verdict]) -> Mapping[int, int]:
    """Return the author for each index that was refused as a copy of an earlier round's update."""
    found = {v.index: dict(v.measures).get(COPY_OF) for v in verdicts}
    return {index: author for index, author in found.items() if author is not None}


def held_openings(config: FederationConfig, evidence: RoundEvidence) -> tuple[Opening, ...]:
    """Return the openings that at least f + 1 reveals hold, so that an honest validator has the payload."""
    held = held_indices(config, evidence)
    return tuple(opening for opening in evidence.openings if opening.index in held)


def held_indices(config: FederationConfig, evidence: RoundEvidence) -> frozenset[int]:
    """Return the indices whose opening at least f + 1 reveals hold, opened in the evidence or not."""
    positions = range(min((len(reveal.scores) for reveal in evidence.reveals), default=0))
    held = ((one.index, k) for one in evidence.reveals for k in positions if one.scores[k] != NOT_HELD)
    return frozenset(one_honest(config.committee).agreed(held))


def _remembers(config: FederationConfig, now: int, then: int) -> bool:
    return now - config.gates.copy_memory <= then < now


def _as_authors(past: PastUpdate, authors: Mapping[int, int]) -> PastUpdate:
    return replace(past, index=authors[past.index]) if past.index in authors else past


def shown_openings(
    config: FederationConfig, evidence: RoundEvidence, payloads: Mapping[bytes, bytes]
) -> tuple[Opening, ...]:
    """Return `held_openings`; InvalidValueError: one of their payloads is missing here."""
    openings = held_openings(config, evidence)
    for opening in openings:
        if opening.update_hash not in payloads:
            raise InvalidValueError(
                f"round {evidence.round}: the payload 0x{opening.update_hash.hex()} of node {opening.index} "
                "is missing here; pull it by its hash"
            )
    return openings


def _opened(
    config: FederationConfig, evidence: RoundEvidence, payloads: Mapping[bytes, bytes]
) -> tuple[PastUpdate, ...]:
    openings = shown_openings(config, evidence, payloads)
    return _decoded(config, openings, tuple(payloads[opening.update_hash] for opening in openings))


@lru_cache(maxsize=16)
def _decoded(
    config: FederationConfig, openings: Sequence[Opening], payloads: Sequence[bytes]
) -> tuple[PastUpdate, ...]:
    """Return the decoded updates of a round; cached, as the next rounds need them too."""
    found = (decoded(config, opening, data) for opening, data in zip(openings, payloads, strict=True))
    return tuple(
        PastUpdate(opening.round, opening.index, candidate.update)
        for opening, candidate in zip(openings, found, strict=True)
        if candidate.update is not None and candidate.reason is None
    )
