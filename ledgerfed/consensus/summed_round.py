"""A round with hidden updates: hands the rules of the federation's scheme to `consensus.secure`.

Internal: it may change in any release.
"""

from __future__ import annotations

from ledgerfed.consensus.history import shown_openings
from ledgerfed.consensus.round_input import RoundInput
from ledgerfed.consensus.scheme import sum_rules
from ledgerfed.consensus.secure.entries import bound_terms
from ledgerfed.consensus.secure.outcome import VerifiedSum, before_of, outcome_of
from ledgerfed.consensus.secure.rules import BatchStart
from ledgerfed.consensus.secure.verification import TotalError, verify
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.manifest import Manifest, Outcome
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.secagg import Terms


def batch_terms(
    config: FederationConfig,
    federation: Federation,
    batch: int,
    holders: tuple[bytes, ...],
    base: GlobalModel,
    last: Manifest | None,
) -> Terms:
    """Return the terms of a batch; `holders` are addresses by seat, `last` is the newest manifest."""
    before = BatchStart.of(config, base, last)
    blocks = sum_rules(before).blocks(before)
    return bound_terms(
        config, blocks, federation=federation, batch=batch, holders=holders, base=base, last=last
    )


def terms_of(given: RoundInput) -> Terms:
    """Return the terms of a round's batch."""
    return batch_terms(
        given.config,
        federation=given.evidence.federation,
        batch=given.batch,
        holders=given.holders,
        base=given.base,
        last=given.last,
    )


def verified_sum(given: RoundInput) -> VerifiedSum:
    """Return the round's sum; BoundError, RosterError or TotalError: a rule does not hold."""
    evidence = given.evidence
    if evidence.opened is None:
        raise TotalError(f"round {evidence.round}: the evidence holds no sum")
    terms = terms_of(given)
    shown = {o.index: o.update_hash for o in shown_openings(given.config, evidence, given.payloads)}
    return verify(given, evidence.opened, terms, shown)


def conclude(given: RoundInput, found: VerifiedSum) -> Outcome:
    """Return the outcome of a round with this sum."""
    return outcome_of(given, found, sum_rules(before_of(given)))
