"""Decides a round whose updates are only added up, and not scored one by one.

Members send entries (`protocol.entry`), and the rows behind one sum are a *batch*. There are two kinds of
round:
- Under secure aggregation, the entries are hidden. The committee, the *holders* of their shares, has opened
  their sum, and the round's evidence has it. `verified_sum` checks that sum.
- The scheme `sum` (statistics and linked outcomes) may have open entries, which `open_sum` adds up. The round
  aborts unless every member of the agreed list, the *roster*, has a valid one.

`conclude` makes the outcome of either. The checks are those of `consensus.secure`; this file passes it the
rules of the federation's scheme, which say how an entry is bounded and what follows from a total. They depend
on the state before the sum (`before_of`). `given` is the round's input: the configuration, the global model,
and the evidence.
"""

from __future__ import annotations

from collections.abc import Collection

from ledgerfed.consensus.history import shown_openings
from ledgerfed.consensus.round_input import RoundInput
from ledgerfed.consensus.scheme import sum_rules
from ledgerfed.consensus.secagg import Terms
from ledgerfed.consensus.secure.entries import Examined, bound_terms, examine
from ledgerfed.consensus.secure.outcome import VerifiedSum, before_of, outcome_of
from ledgerfed.consensus.secure.rules import BatchStart, OpenedTotal
from ledgerfed.consensus.secure.verification import TotalError, verify
from ledgerfed.errors import RoundAbortedError
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.entry import read_open_values
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.manifest import Manifest, Outcome, Reason
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.score import GATED, NOT_HELD, ONE


def batch_terms(
    config: FederationConfig,
    federation: Federation,
    batch: int,
    holders: tuple[bytes, ...],
    base: GlobalModel,
    last: Manifest | None,
) -> Terms:
    """Return the terms of a batch: what all members must agree on to make and check its entries.

    `holders` are addresses by seat, `base` is the global model, and `last` the newest certified outcome.
    """
    before = BatchStart.of(config, base, last)
    blocks = sum_rules(before).blocks(before)  # the parts of an entry, each with its length and its bound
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
    """Return the secure sum in the round's evidence, after checking it against the hidden entries.

    Raises:
        BoundError, RosterError, TotalError: an entry's bound, the list of members, or the total is false.
    """
    config, evidence = given.config, given.evidence
    if evidence.opened is None:
        raise TotalError(f"round {evidence.round}: the evidence holds no sum")
    terms = terms_of(given)
    openings = shown_openings(config, evidence, given.payloads)  # the reveals that an honest validator holds
    entry_hashes = {opening.index: opening.update_hash for opening in openings}
    return verify(given, evidence.opened, terms, entry_hashes, sum_rules(before_of(given)))


def examined(round_input: RoundInput, held: Collection[int]) -> Examined:
    """Return the entries of the members in `held`, with the reasons against those that fail a gate."""
    return examine(round_input, terms_of(round_input), held, sum_rules(before_of(round_input)))


def open_receipts(round_input: RoundInput, held: Collection[int]) -> tuple[int, ...]:
    """Return what a validator that holds these members' open entries reveals in place of scores.

    For each index it is ONE if the entry is valid, GATED if it is not, and NOT_HELD if it has not arrived.
    """
    examination = examined(round_input, held)
    valid = examination.entries.keys() - examination.refused.keys()
    receipts = []
    for index in range(round_input.config.capacity):
        if index in valid:
            receipts.append(ONE)
        elif index in held:
            receipts.append(GATED)
        else:
            receipts.append(NOT_HELD)
    return tuple(receipts)


def open_sum(round_input: RoundInput) -> VerifiedSum:
    """Return the sum of the roster's open entries; RoundAbortedError: one is missing or refused."""
    config, evidence = round_input.config, round_input.evidence
    entry_hashes = {
        opening.index: opening.update_hash
        for opening in shown_openings(config, evidence, round_input.payloads)
    }
    examination = examined(round_input, entry_hashes)
    for index in config.summands:  # the members of the roster
        reason = examination.refused.get(index)
        if reason is None and index not in examination.entries:
            reason = Reason.ABSENT
        if reason is not None:
            raise RoundAbortedError(
                f"node {index} {reason.words} ({reason.label}), and a sum needs the whole roster; "
                "the round aborts"
            )
    entries = [examination.entries[index] for index in config.summands]
    # Where rounds only record messages between members, entries hold no numbers to add.
    values = [read_open_values(entry.public) for entry in entries] if config.message_plan is None else []
    # Beside the total stands what each member declares: its number of cases, and further numbers, its votes.
    total = OpenedTotal(
        total=tuple(map(sum, zip(*values, strict=True))),
        members=len(entries),
        cases=tuple(entry.n_samples for entry in entries),
        votes=tuple(entry.votes for entry in entries),
        payloads=tuple(entry_hashes[index] for index in config.summands),
    )
    return VerifiedSum(config.summands, total, examination.refused)


def conclude(given: RoundInput, found: VerifiedSum) -> Outcome:
    """Return the outcome of a round with the sum `found`, which `verified_sum` or `open_sum` has returned."""
    return outcome_of(given, found, sum_rules(before_of(given)))
