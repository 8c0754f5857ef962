"""Verifies the sum in a round's evidence, from public data alone.

Rules; a failure names the one that does not hold:
1. the roster has at least `min_updates` members, each with a valid entry that f + 1 holders have receipted.
   Of two or three holders, all have. A fixed roster has exactly the configuration's `summands`;
2. a quorum of the holders has signed this roster for this batch;
3. the total and its blinding open the sum of the roster's commitments;
4. every accusation holds: a second signed roster, or a signed share of the sum that is false.

Rules 1 and 3 hold even if every holder lies: the total is the sum of bounded updates. That the roster is the
largest possible one rests on the honest holders in the quorum.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping

from ledgerfed.consensus.round_input import RoundInput
from ledgerfed.consensus.secagg import Terms, is_sum, valid_parts
from ledgerfed.consensus.secagg.pedersen import POINT_BYTES
from ledgerfed.consensus.secure.entries import Examined, examine
from ledgerfed.consensus.secure.outcome import VerifiedSum
from ledgerfed.consensus.secure.rules import OpenedTotal, SumRules
from ledgerfed.errors import VerificationError
from ledgerfed.protocol.manifest import Reason
from ledgerfed.protocol.opened_sum import OpenedSum, part_digest, roster_digest, roster_hash
from ledgerfed.protocol.quorum import at_least, quorum
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.signature import require_signer


class BoundError(VerificationError):
    """A member on the roster has not proved that its update for this batch is bounded."""


class RosterError(VerificationError):
    """The roster lacks members, receipts or signatures."""


class TotalError(VerificationError):
    """The total is not the sum over the roster, or a right share of it is called false."""


def verify(
    given: RoundInput,
    opened: OpenedSum,
    terms: Terms,
    shown: Mapping[int, bytes],
    rules: SumRules | None = None,
) -> VerifiedSum:
    """Return the `opened` sum of a batch with these `terms`, once all rules hold.

    `shown` has the hashes of the entries that pass gate V3, by index. A fixed roster needs the `rules`.
    Raises:
        BoundError, RosterError or TotalError: a rule does not hold.
    """
    examined = examine(given, terms, shown, rules)
    _fail_as(BoundError, lambda: _check_entries(given, opened, examined))
    roster = roster_hash([(index, shown[index]) for index in opened.roster])
    _fail_as(RosterError, lambda: _check_roster(given, terms, opened))
    _fail_as(RosterError, lambda: _check_votes(given, terms, opened, roster))
    entries = [examined.entries[index] for index in opened.roster]
    publics = {index: entry.public for index, entry in zip(opened.roster, entries, strict=True)}
    if not is_sum(terms, publics, opened.total, opened.blinding):
        raise TotalError(
            f"round {given.evidence.round}: the total is not the sum of what the roster has committed to"
        )
    _fail_as(TotalError, lambda: _check_false_parts(given, terms, opened, roster, publics))
    total = OpenedTotal(
        total=opened.total,
        members=len(entries),
        cases=tuple(entry.n_samples for entry in entries),
        votes=tuple(entry.votes for entry in entries),
        roster=opened.roster,
        commitments=tuple(entry.public[:POINT_BYTES] for entry in entries),
    )
    off_roster = dict.fromkeys(examined.entries.keys() - publics.keys(), Reason.OFF_ROSTER)
    accused = [vote.index for vote in opened.double_votes] + [part.index for part in opened.false_parts]
    return VerifiedSum(
        roster=opened.roster,
        opened=total,
        refused=off_roster | dict(examined.refused),
        false_holders=frozenset(accused),
    )


def _fail_as(kind: type[VerificationError], check: Callable[[], None]) -> None:
    try:
        check()
    except VerificationError as error:
        raise kind(str(error)) from error


def _check_entries(given: RoundInput, opened: OpenedSum, examined: Examined) -> None:
    for index in opened.roster:
        has_entry = index in examined.entries
        reason = examined.refused.get(index, None if has_entry else Reason.ABSENT)
        convicted_since = reason is Reason.FAULT and has_entry
        if reason is not None and not convicted_since:
            why = "sent an entry for another batch or model" if reason is Reason.WRONG_BASE else reason.words
            _require(given, False, f"node {index} is on the roster despite {reason.label}: it {why}")


def _check_roster(given: RoundInput, terms: Terms, opened: OpenedSum) -> None:
    config = given.config
    size = len(opened.roster)
    is_agreed = not config.roster or opened.roster == config.summands
    _require(given, is_agreed, f"the roster is {list(opened.roster)}, and must be {list(config.summands)}")
    is_full = given.enough_updates.is_met(opened.roster)
    _require(given, is_full, f"the roster has {size} members, {config.min_updates} are needed")
    for index in opened.roster:
        holders = [reveal.index for reveal in given.evidence.reveals if reveal.scores[index] == ONE]
        is_held = at_least(terms.threshold, config.committee).is_met(holders)
        _require(given, is_held, f"node {index} is on the roster with {len(holders)} receipts")


def _check_votes(given: RoundInput, terms: Terms, opened: OpenedSum, roster: bytes) -> None:
    enough = quorum(given.config.committee)
    signers = {vote.index for vote in opened.votes}
    for vote in opened.votes:
        _require(given, vote.roster == roster, f"holder {vote.index} signed another roster")
    for vote in opened.double_votes:
        is_second = vote.index in signers and vote.roster != roster
        _require(given, is_second, f"holder {vote.index} is accused of two rosters, and one is shown")
    for vote in (*opened.votes, *opened.double_votes):
        digest = roster_digest(given.evidence.federation, terms.hash(), vote.roster)
        _require_holder(given, vote.index, digest, vote.signature, "the roster")
    too_few = f"{len(signers)} holders signed the roster, {enough.needed} are needed"
    _require(given, enough.is_met(signers), too_few)


def _check_false_parts(
    given: RoundInput, terms: Terms, opened: OpenedSum, roster: bytes, publics: Mapping[int, bytes]
) -> None:
    for part in opened.false_parts:
        digest = part_digest(given.evidence.federation, terms.hash(), roster, part.share)
        seat = _require_holder(given, part.index, digest, part.signature, "the share of the sum")
        is_whole = len(part.share) == terms.share_bytes
        _require(given, is_whole, f"holder {part.index} is accused of a share of {len(part.share)} bytes")
        is_right = valid_parts(terms, publics, {seat: part.share})
        _require(given, not is_right, f"holder {part.index} is accused of a false share, and it is right")


def _require_holder(given: RoundInput, index: int, digest: bytes, signature: bytes, what: str) -> int:
    """Return the seat of the holder that has signed."""
    _require(given, index in given.config.committee, f"{what} is signed by node {index}, which is no holder")
    seat = given.config.committee.index(index)
    whose = f"round {given.evidence.round}: {what} of holder {index}"
    require_signer(digest, signature, given.holders[seat], whose)
    return seat


def _require(given: RoundInput, holds: bool, otherwise: str) -> None:
    if not holds:
        raise VerificationError(f"round {given.evidence.round}: {otherwise}")
