"""Collects the updates of earlier rounds, with which gate V6 compares new ones to find copies.

A round's evidence (`protocol.evidence`) has the opening of each revealed update, with its payload's hash. The
validators' revealed scores there also say which updates each of them held (`protocol.score`). At most f
validators are Byzantine.

Rules, so that every node and every auditor collects the same updates:
1. Only certified rounds count, whose outcome a quorum has signed, because only their evidence is agreed on.
   Round r uses the rounds from r - `copy_memory` to r - 1.
2. Of their openings, only those count that f + 1 validators held (gate V3). Others may be unknown to every
   honest node.
3. Of these, only the payloads count that decode and have the federation's features (gate V4).
4. An update that was rejected as a copy of an earlier round's counts as its author's, so a copier that
   repeats it never becomes the author.
5. The updates stand in ascending order of round and sender.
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

    Args:
        config: the configuration of that round.
        rounds: the evidence of certified rounds in any order, each with the configuration that decided it.
        payloads: the bytes of their updates, by hash.
        copies: the result of `authors_of_copies` for each earlier round, by its number.

    Raises:
        InvalidValueError: one round has two evidences, or a payload that f + 1 validators held is missing.
    """
    if config.has_sums:  # updates that are only added up are not compared
        return ()

    oldest = round_number - config.gates.copy_memory
    remembered = [
        (its_config, evidence) for its_config, evidence in rounds if oldest <= evidence.round < round_number
    ]
    numbers = [evidence.round for _, evidence in remembered]
    if len(set(numbers)) != len(numbers):
        raise InvalidValueError(f"a round has two evidences among {numbers}")

    updates = []
    for its_config, evidence in sorted(remembered, key=lambda pair: pair[1].round):
        openings = shown_openings(its_config, evidence, payloads)
        its_payloads = tuple(payloads[opening.update_hash] for opening in openings)
        for past in _decode_updates(its_config, openings, its_payloads):
            authors = (copies or {}).get(past.round, {})
            if past.index in authors:
                updates.append(replace(past, index=authors[past.index]))
            else:
                updates.append(past)
    return tuple(updates)


def authors_of_copies(verdicts: Iterable[Verdict]) -> Mapping[int, int]:
    """Return the author for each member whose update was rejected as a copy of an earlier round's."""
    authors = {}
    for verdict in verdicts:
        author = dict(verdict.measures).get(COPY_OF)  # among the named numbers that the gates have recorded
        if author is not None:
            authors[verdict.index] = author
    return authors


def held_indices(config: FederationConfig, evidence: RoundEvidence) -> frozenset[int]:
    """Return the members whose update at least f + 1 validators held, whether or not the evidence has it."""
    members = range(min((len(reveal.scores) for reveal in evidence.reveals), default=0))
    # Pairs of a validator and a member whose update it held; `agreed` keeps those with f + 1 validators.
    holdings = (
        (reveal.index, member)
        for reveal in evidence.reveals
        for member in members
        if reveal.scores[member] != NOT_HELD
    )
    return frozenset(one_honest(config.committee).agreed(holdings))


def held_openings(config: FederationConfig, evidence: RoundEvidence) -> tuple[Opening, ...]:
    """Return the openings that at least f + 1 validators held, so that an honest one has the payload."""
    held = held_indices(config, evidence)
    return tuple(opening for opening in evidence.openings if opening.index in held)


def shown_openings(
    config: FederationConfig, evidence: RoundEvidence, payloads: Mapping[bytes, bytes]
) -> tuple[Opening, ...]:
    """Return the `held_openings`, after a check that `payloads` has the bytes of each.

    Raises:
        InvalidValueError: a payload is missing.
    """
    openings = held_openings(config, evidence)
    for opening in openings:
        if opening.update_hash not in payloads:
            raise InvalidValueError(
                f"round {evidence.round}: the payload 0x{opening.update_hash.hex()} of node {opening.index} "
                "is missing here; pull it by its hash"
            )
    return openings


@lru_cache(maxsize=16)
def _decode_updates(
    config: FederationConfig, openings: Sequence[Opening], payloads: Sequence[bytes]
) -> tuple[PastUpdate, ...]:
    """Return those updates of one round that pass gate V4; cached, as the next rounds need them too."""
    updates = []
    for opening, payload in zip(openings, payloads, strict=True):
        candidate = decoded(config, opening, payload)
        if candidate.update is not None and candidate.reason is None:
            updates.append(PastUpdate(opening.round, opening.index, candidate.update))
    return tuple(updates)
