"""Decides what follows from a secure sum that has been verified: the model, verdicts and reputations.

Rules:
- every member on the roster has the same weight, and none is judged by its values unless the scheme tests
  what it has proved of them;
- otherwise reputation means reliability. A member gains by being on the roster, a holder by giving its
  receipts. Both lose by faults that their signatures prove; absence proves nothing, and costs nothing;
- a member whose fault is proven after the roster was signed stays in the sum, and is charged all the same.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from ledgerfed.consensus import reputation
from ledgerfed.consensus.outages import excuse_outages
from ledgerfed.consensus.round_input import RoundInput
from ledgerfed.consensus.secure.rules import BatchStart, OpenedTotal, SumRules
from ledgerfed.protocol.hashing import MAX_NUMBER
from ledgerfed.protocol.manifest import Conduct, Outcome, Reason, Scorer, Verdict
from ledgerfed.protocol.reputation import Reputation
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.sums import Sums


@dataclass(frozen=True, slots=True)
class VerifiedSum:
    """The sum over a `roster`; `refused` has the reason for each other member, and `false_holders` are
    those with a proven false share or a second signature."""

    roster: tuple[int, ...]
    opened: OpenedTotal
    refused: Mapping[int, Reason]
    false_holders: frozenset[int] = field(default_factory=frozenset)


def before_of(given: RoundInput) -> BatchStart:
    """Return what the rounds before this one have left."""
    return BatchStart.of(given.config, given.base, given.last)


def outcome_of(given: RoundInput, found: VerifiedSum, rules: SumRules) -> Outcome:
    """Return the outcome of a round with this sum, under the scheme's `rules` for its batch."""
    before = before_of(given)
    result = rules.advance(before, found.opened)
    judged = {verdict.index: verdict for verdict in result.verdicts}
    verdicts = tuple(_verdict(index, found, judged.get(index)) for index in range(len(given.reputations)))
    faulty = given.faulted | found.false_holders
    holders = {index: _holder(given, index, faulty) for index in given.config.committee}
    cases = min(MAX_NUMBER, sum(found.opened.cases))
    outcome = Outcome(
        federation=given.evidence.federation,
        round=given.evidence.round,
        base_model=given.base.hash(),
        evidence=given.evidence.hash(),
        verdicts=verdicts,
        model=result.model,
        reputations=tuple(_reputation(given, v, holders.get(v.index), faulty) for v in verdicts),
        depth=given.config.depth,
        aggregation=given.config.aggregation,
        scorers=tuple(holders.values()),
        fit=result.fit,
        sums=Sums(
            batch=given.batch,
            roster=found.roster,
            cases=cases,
            opened=before.sums.opened + 1,
            totals=result.totals,
            state=result.state,
            descent=result.descent,
        ),
    )
    return excuse_outages(given, outcome)


def _verdict(index: int, found: VerifiedSum, judged: Verdict | None) -> Verdict:
    reason = found.refused.get(index)
    if reason is None:
        return judged or Verdict(index, Reason.ADMITTED, weight=ONE)
    return judged if judged and reason is Reason.ABSENT else Verdict(index, reason)


def _holder(given: RoundInput, index: int, faulty: frozenset[int]) -> Scorer:
    if index in faulty:
        return Scorer(index, Conduct.FAULT)
    if any(reveal.index == index for reveal in given.evidence.reveals):
        return Scorer(index, Conduct.HEARD, 1, 0)
    return Scorer(index, Conduct.ABSENT)


def _reputation(
    given: RoundInput, verdict: Verdict, holder: Scorer | None, faulty: frozenset[int]
) -> Reputation:
    trained = reputation.train_step(
        given.reputations[verdict.index], verdict.reason, ONE, given.evidence.round
    )
    if verdict.index in faulty:
        return reputation.misconduct_step(trained, Conduct.FAULT)
    if holder is None:
        return trained
    if holder.conduct is Conduct.HEARD:
        return reputation.validate_step(trained, 0)
    return reputation.misconduct_step(trained, holder.conduct)
