"""The gates V1-V6: whether an update may be scored at all.

Rules, in this order; the first that fails gives the reason:
- V1 the node is registered, not quarantined, and has no fault proven since the last outcome that stands;
- V2 one leaf, sealed or forced; two different ones are an equivocation;
- the node is drawn for the round (`consensus.draw`), whether or not it has a leaf;
- V3 opened and available (the caller decides what that means: held here, or held by f + 1 validators);
- V4 canonical bytes of bounded size, the federation's schema, and as base model the round's or one of the
  last `stale_rounds` before it;
- V5 values that real rows can give, and V6 no copy: both are the scheme's (`consensus.scheme`).

V7 (robust distance) and V8 (scores) need all updates that pass these gates and are in the scheme's decision.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import lru_cache

from ledgerfed.consensus.absence import absence
from ledgerfed.consensus.aggregation.information import ExactInformation
from ledgerfed.consensus.authenticate import effective_leaves, equivocators
from ledgerfed.consensus.copies import Copied
from ledgerfed.consensus.draw import carried_measures, drawn
from ledgerfed.consensus.round_input import (
    MEASURE_MAX,
    Candidate,
    PastUpdate,
    RoundInput,
    information_of,
    measured,
    order_key,
)
from ledgerfed.consensus.scheme import open_rules, scheme_of
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.leaf import Opening
from ledgerfed.protocol.manifest import Reason
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.payload import Update
from ledgerfed.protocol.transition import Force
from ledgerfed.protocol.update import read_payload

__all__ = [
    "COPY_OF",
    "Candidate",
    "RoundInput",
    "absence",
    "decoded",
    "needed_shards",
    "pass_gates",
    "refusal",
]
__all__ += ["MEASURE_MAX", "PastUpdate", "information_of", "order_key"]  # released under this module

COPY_OF = "copy_of"
"""The measure with the index of the member whose earlier data was copied."""


def pass_gates(given: RoundInput, available: frozenset[int]) -> tuple[Candidate, ...]:
    """Return one candidate per registry index, in order, after the gates V1-V6.

    An index outside `available` did not arrive in time, even if its payload is in `given`.
    """
    forced = tuple(step for step in given.evidence.history if isinstance(step, Force))
    shown = replace(given.evidence, history=forced, commitments=(), reveals=())
    return _passed(replace(given, evidence=shown), available)


@lru_cache(maxsize=2)
def _passed(given: RoundInput, available: frozenset[int]) -> tuple[Candidate, ...]:
    """Return every member's update with the reason if a gate refused it; scores play no part yet.

    Cached: a validator needs them when it scores and again when it decides.
    """
    leaves, twice = effective_leaves(given.evidence), equivocators(given.evidence)
    openings = {o.index: o for o in given.evidence.openings if o.index in available}
    trainers = drawn(given.config, given.evidence.round, len(given.reputations), given.last)
    candidates = []
    for index in range(len(given.reputations)):
        reason = absence(given, index, leaves, twice)
        if index not in trainers and reason in (None, Reason.ABSENT):
            candidates.append(
                Candidate(index, Reason.NOT_DRAWN, measures=carried_measures(given.last, index))
            )
        elif reason:
            candidates.append(Candidate(index, reason))
        else:
            candidates.append(_examine(given, index, openings.get(index)))
    return tuple(_check_copies(given, candidates))


def refusal(config: FederationConfig, base: GlobalModel, update: Update) -> Reason | None:
    """Return why gates V5 and V6 would refuse an update for its own values, whatever others send."""
    candidate = Candidate(0, None, None, update, ExactInformation(update))
    return open_rules(config).check_values(config, base, candidate).reason


def _examine(given: RoundInput, index: int, opening: Opening | None) -> Candidate:
    if opening is None:
        return Candidate(index, Reason.WITHHELD)
    candidate = decoded(given.config, opening, given.payloads[opening.update_hash])
    if candidate.reason or candidate.update is None:
        return candidate
    staleness = given.staleness(opening.base_model)
    if staleness is None:
        return replace(candidate, reason=Reason.WRONG_BASE)
    examined = replace(candidate, staleness=staleness)
    if (examine := scheme_of(given.config).examine) is not None:
        examined = examine(given, examined)
    if examined.reason is not None:
        return examined
    return open_rules(given.config).check_values(given.config, given.base, examined)


def decoded(config: FederationConfig, opening: Opening, payload: bytes) -> Candidate:
    """Return the update in a payload, or why it is none of this federation's (gate V4)."""
    undecodable = Candidate(opening.index, Reason.UNDECODABLE, opening, measures=(("bytes", len(payload)),))
    if len(payload) > config.gates.max_payload_bytes:
        return undecodable
    try:
        update = read_payload(payload, opening, config.exchange)
    except InvalidValueError:
        return undecodable
    check_form = scheme_of(config).check_form
    reason = None if check_form is None else check_form(config, update)
    if reason is Reason.UNDECODABLE:
        return undecodable
    if (opening.schema, update.width) != (config.schema, config.width):
        reason = Reason.WRONG_SCHEMA
    return Candidate(opening.index, reason, opening, update)


def needed_shards(config: FederationConfig, opening: Opening, payload: bytes) -> tuple[bytes, ...]:
    """Return the hashes of the shards without which a validator does not hold this update.

    There are none in a scheme without shards, or if `decoded` refuses the update. So no payload makes a node
    fetch more than the model's number of shards, of `shard_limit` bytes each.
    """
    shards = scheme_of(config).shards
    if shards is None:
        return ()
    found = decoded(config, opening, payload)
    return shards.of_update(found) if found.reason is None else ()


def _check_copies(given: RoundInput, candidates: Sequence[Candidate]) -> list[Candidate]:
    """Refuse copies of another member's data; the verdict on each names the author."""
    passed = [c for c in candidates if c.reason is None]
    copied = open_rules(given.config).copies(given, passed, lambda index: _claim(given, index))
    return [_refuse_copy(c, copied[c.index]) if c.index in copied else c for c in candidates]


def _refuse_copy(candidate: Candidate, copied: Copied) -> Candidate:
    measures = dict(candidate.measures) | ({COPY_OF: copied.author} if copied.earlier else {})
    return replace(candidate, reason=Reason.COPY, measures=measured(measures))


def _claim(given: RoundInput, index: int) -> tuple[int, bytes]:
    """Return the sort key of a node among those that show the same data at once: best reputation first.

    Nobody sees an update before the seal, but an aborted round reveals updates that no evidence records.
    """
    return -given.reputations[index].trainer.value, order_key(given.evidence.opened_at, index)
