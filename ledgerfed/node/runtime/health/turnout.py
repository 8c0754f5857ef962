"""Finds out who sits out, and whether too few members send for a round to be certified.

Rules:
- a member sits out if it says so. Of one that says nothing, the last certified round tells;
- a round is wanted once more than f members have committed in it, since then all others join who can. The
  round for the first model, and each round of a task that trains in every round, is always wanted;
- updates lack if a wanted round has had too few for PATIENCE_SECONDS. Members of such a task, and those that
  gather a batch for a further secure sum, are still counted on;
- they lack too if so many members are held back that no round can begin, or none be sealed;
- a round that is aborted before its seal is a pause. It has failed if it was wanted and updates lacked, or if
  UNSEALED_IN_A_ROW end so on a contract whose pauses need no abort.
"""

from __future__ import annotations

from typing import Final

from ledgerfed.node.runtime.health.standing import Abort, Attends, LedgerSummary, Turnout
from ledgerfed.protocol.quorum import at_least
from ledgerfed.protocol.versions import CONTRACT_3

PATIENCE_SECONDS: Final = 40.0
"""The length of a commit window at the founding. Blocks are no measure: an idle chain slows down."""
UNSEALED_IN_A_ROW: Final = 3


def lacking_since(
    standing: LedgerSummary, turnout: Turnout, away: frozenset[int], now: float
) -> float | None:
    """Return since when a wanted round lacks updates; None if none does."""
    if turnout.since is None or now - turnout.since < PATIENCE_SECONDS:
        return None
    counted_on = {*turnout.sent, *({*turnout.coming} - away)}
    return None if at_least(standing.min_updates, standing.senders).is_met(counted_on) else turnout.since


def are_too_many_held(standing: LedgerSummary, turnout: Turnout, away: frozenset[int]) -> bool:
    """Return whether the members that can send are too few to seal a round, or to begin one."""
    if standing.phase != "open":
        return False
    able = {*standing.senders} - (away - {*turnout.sent}) - turnout.saying(Attends.HELD)
    with_news = able - turnout.saying(Attends.OLD_DATA)
    may_begin = turnout.since is not None or at_least(turnout.faults + 1, able).is_met(with_news)
    return not (may_begin and at_least(standing.min_updates, standing.senders).is_met(able))


def sitting_out(
    standing: LedgerSummary, turnout: Turnout, away: frozenset[int], *, is_lacking: bool
) -> dict[int, Attends]:
    """Return the members that are heard and send no update, each with what is known of its reason."""
    found = {index: Attends.MISSED for index in standing.absent if index not in turnout.said}
    if is_lacking:
        found |= {index: Attends.MISSED for index in standing.senders if index not in turnout.coming}
    found |= {
        index: word
        for index, word in turnout.said.items()
        if word is not Attends.READY and (word is not Attends.WAITING or index in found)
    }
    here = {*standing.senders} - away - {*turnout.sent}
    return {index: found[index] for index in sorted(found.keys() & here)}


def failed_rounds(standing: LedgerSummary, lacking: float | None = None) -> tuple[Abort, ...]:
    """Return the rounds that have failed since the last certified one; updates are `lacking` since then."""
    unsealed = sum(abort.phase == "open" for abort in standing.aborts)
    if standing.contract_version >= CONTRACT_3.version and unsealed >= UNSEALED_IN_A_ROW:
        return standing.aborts
    return tuple(
        abort for abort in standing.aborts if abort.phase != "open" or (lacking and abort.at >= lacking)
    )
