"""Sorts verdicts into five kinds, by which reports, the API and the dashboard tell a crash from cheating.

A certified round has a verdict on each member, whose `Reason` says what became of the member's update:

- `admitted`: it passed every check;
- `not-drawn`: none was due, because the round drew only some of the members to train;
- `missing`: none came. A node that crashed looks just so;
- `refused`: it failed a check, by mistake or on purpose;
- `breach`: the member's own signatures prove a fault.
"""

from __future__ import annotations

from typing import Literal

from ledgerfed.protocol.manifest import Reason

Conduct = Literal["admitted", "missing", "refused", "breach", "not-drawn"]

_MISSING = (
    Reason.ABSENT,  # the member did not commit to an update
    Reason.WITHHELD,  # it committed, and the update did not arrive in time
    Reason.OFF_ROSTER,  # under secure aggregation, too few of its secret shares arrived to be in the sum
    Reason.EXCLUDED,  # it is left out of this fit for its first update, and has no other to send
)
_BREACHES = (
    Reason.FAULT,  # a fault of the member was proved to the contract
    Reason.EQUIVOCATION,  # it signed commitments to two different updates
    Reason.FALSE_PROOF,  # the proof that its hidden update is bounded does not hold
)


def conduct_of(reason: Reason) -> Conduct:
    """Return the kind of a verdict with this reason."""
    if reason is Reason.ADMITTED:
        return "admitted"
    if reason is Reason.NOT_DRAWN:
        return "not-drawn"
    if reason in _MISSING:
        return "missing"
    if reason in _BREACHES:
        return "breach"
    return "refused"


def is_refusal(reason: Reason) -> bool:
    """Return whether an update was turned down for what it is, or for what its member has done."""
    return conduct_of(reason) in ("refused", "breach")
