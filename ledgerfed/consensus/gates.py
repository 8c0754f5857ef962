"""Applies the gates V1 to V6: the checks that an update must pass before validators score it.

The gates work on each member's leaf, sealed or forced (`protocol.transition`), and on the opening and payload
that the member has revealed (`protocol.update`). A validator applies these gates when it scores, and again
when it decides the round.

Rules, in this order; the first that fails gives the reason of the verdict:
- V1, eligibility: the member has no fault proven since the last certified round, and is not in quarantine;
- V2, one commitment: it has one leaf, sealed or forced. Two different ones are an equivocation;
- it is drawn to train, where only a share of the members trains in a round. One that is not drawn gets that
  verdict whether or not it has a leaf;
- V3, availability: its update is revealed and available. The caller says what that means: held by this
  validator when it scores, held by enough validators to include an honest one when it decides;
- V4, format: the payload is canonical and of bounded size, and has the federation's features (its *schema*).
  It was trained from the current global model, or from one of the `stale_rounds` models before it;
- V5, plausibility: real rows can give its values;
- V6, no copy: it repeats neither the global model nor another member's update.

V5 and V6 depend on the federation's scheme (`consensus.scheme`). `rules_for_open_updates` looks up its two
checks. The result is a `Candidate` for each member: its update, the `reason` if that is rejected, and the
measures that its verdict records. V7 (distance from the other updates) and V8 (scores) follow in a later
step.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import lru_cache

from ledgerfed.consensus.absence import absence
from ledgerfed.consensus.aggregation.information import ExactInformation
from ledgerfed.consensus.authenticate import effective_leaves, equivocators
from ledgerfed.consensus.draw import drawn, measures_while_not_drawn
from ledgerfed.consensus.round_input import (
    Candidate,
    RoundInput,
    measured,
    order_key,
)
from ledgerfed.consensus.scheme import rules_for_open_updates, scheme_of
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.leaf import Opening
from ledgerfed.protocol.manifest import Reason
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.payload import Update
from ledgerfed.protocol.transition import Force
from ledgerfed.protocol.update import read_payload

COPY_OF = "copy_of"
"""The name under which a verdict records the index of the member whose earlier data was copied."""


def pass_gates(given: RoundInput, available: frozenset[int]) -> tuple[Candidate, ...]:
    """Return one candidate for each member, in the order of their indices, after the gates V1 to V6.

    A candidate's `reason` is None if its update has passed. The update of a member outside `available` did
    not arrive in time, even if the input has its payload.
    """
    # These gates read no scores. So drop the scores' commitments and reveals, and of the chain's `history`
    # since the seal keep only the forced leaves. The input is then the same at scoring and at deciding, and
    # the second call finds the first one's result in the cache.
    forced_leaves = tuple(step for step in given.evidence.history if isinstance(step, Force))
    before_scores = replace(given.evidence, history=forced_leaves, commitments=(), reveals=())
    return _apply_gates(replace(given, evidence=before_scores), available)


@lru_cache(maxsize=2)
def _apply_gates(round_input: RoundInput, available: frozenset[int]) -> tuple[Candidate, ...]:
    """Return the result of `pass_gates` for an input without scores."""
    evidence = round_input.evidence  # the round's signed messages
    last_outcome = round_input.last  # of the last certified round
    members = len(round_input.reputations)
    leaves = effective_leaves(evidence)  # by member; a forced leaf takes the place of a sealed one
    with_two_leaves = equivocators(evidence)
    openings = {opening.index: opening for opening in evidence.openings if opening.index in available}
    trainers = drawn(round_input.config, evidence.round, members, last_outcome)

    candidates = []
    for index in range(members):
        reason = absence(round_input, index, leaves, with_two_leaves)  # V1 and V2
        if index not in trainers and reason in (None, Reason.ABSENT):
            # Its verdict repeats whether its last update failed, or said that its loss had stalled. The next
            # draw and the early stop of a network read that from the newest outcome alone.
            measures = measures_while_not_drawn(last_outcome, index)
            candidates.append(Candidate(index, Reason.NOT_DRAWN, measures=measures))
        elif reason is not None:
            candidates.append(Candidate(index, reason))
        else:
            candidates.append(_examine(round_input, index, openings.get(index)))
    return _reject_copies(round_input, candidates)


def refusal(config: FederationConfig, base: GlobalModel, update: Update) -> Reason | None:
    """Return why gates V5 and V6 would reject an update for its own values, or None if they would not.

    The answer does not depend on what others send, so a member can try its update before it commits to it.
    `base` is the global model from which it was trained.
    """
    # The checks read `information`, the update's numbers at one common scale, and not the member's index.
    candidate = Candidate(index=0, reason=None, update=update, information=ExactInformation(update))
    return rules_for_open_updates(config).check_values(config, base, candidate).reason


def _examine(round_input: RoundInput, index: int, opening: Opening | None) -> Candidate:
    """Return one member's candidate after the gates that look at its update alone."""
    config = round_input.config

    # V3: the update has arrived.
    if opening is None:
        return Candidate(index, Reason.WITHHELD)

    # V4: it can be read, and starts from a recent global model.
    candidate = decoded(config, opening, round_input.payloads[opening.update_hash])
    if candidate.reason is not None or candidate.update is None:
        return candidate
    staleness = round_input.staleness(opening.base_model)  # models behind; None if too many, or unknown
    if staleness is None:
        return replace(candidate, reason=Reason.WRONG_BASE)
    candidate = replace(candidate, staleness=staleness)

    # The scheme adds what its checks work on: a regression's exact integers, or a network's squared norm.
    # For that norm it reads the update's shards, and so may find a malformed one.
    add_exact_values = scheme_of(config).examine
    if add_exact_values is not None:
        candidate = add_exact_values(round_input, candidate)
    if candidate.reason is not None:
        return candidate

    # V5, and V6 for a copy of the global model, `base`.
    return rules_for_open_updates(config).check_values(config, round_input.base, candidate)


def decoded(config: FederationConfig, opening: Opening, payload: bytes) -> Candidate:
    """Return a candidate with the payload's update, and with a reason if its format fails gate V4."""
    undecodable = Candidate(opening.index, Reason.UNDECODABLE, opening, measures=(("bytes", len(payload)),))
    if len(payload) > config.gates.max_payload_bytes:
        return undecodable
    try:
        update = read_payload(payload, opening, config.exchange)  # `exchange` names the scheme
    except InvalidValueError:
        return undecodable

    check_form = scheme_of(config).check_form  # the scheme's own demands on the format, if it has any
    reason = None if check_form is None else check_form(config, update)
    if reason is Reason.UNDECODABLE:
        return undecodable
    if (opening.schema, update.width) != (config.schema, config.width):
        reason = Reason.WRONG_SCHEMA
    return Candidate(opening.index, reason, opening, update)


def needed_shards(config: FederationConfig, opening: Opening, payload: bytes) -> tuple[bytes, ...]:
    """Return the hashes of the shards without which a validator does not hold this update.

    A neural network's update travels in shards, which its payload names by hash. There are none in other
    schemes, or if the payload fails gate V4. So no payload makes a node fetch more than the model's number of
    shards, of `shard_limit` bytes each.
    """
    shards = scheme_of(config).shards
    if shards is None:
        return ()
    candidate = decoded(config, opening, payload)
    return shards.of_update(candidate) if candidate.reason is None else ()


def _reject_copies(round_input: RoundInput, candidates: Sequence[Candidate]) -> tuple[Candidate, ...]:
    """Return the candidates after V6 has compared those that are left with each other and earlier updates."""

    def rank(index: int) -> tuple[int, bytes]:
        # Of members that show the same data at once, the best reputation counts as its author. Nobody sees an
        # update before the seal, but an aborted round reveals updates that no evidence records.
        tie_break = order_key(round_input.evidence.opened_at, index)  # a hash that differs in each round
        return -round_input.reputations[index].trainer.value, tie_break

    survivors = [candidate for candidate in candidates if candidate.reason is None]
    copies = rules_for_open_updates(round_input.config).copies(round_input, survivors, rank)

    checked = []
    for candidate in candidates:
        copy = copies.get(candidate.index)
        if copy is None:
            checked.append(candidate)
            continue
        measures = dict(candidate.measures)
        if copy.earlier:  # of an earlier round's update: later rounds then credit this one to its author too
            measures[COPY_OF] = copy.author
        checked.append(replace(candidate, reason=Reason.COPY, measures=measured(measures)))
    return tuple(checked)
