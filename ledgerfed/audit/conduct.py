"""What a verdict says about a member: reports, the API and the dashboard tell a crash from cheating by it."""

from __future__ import annotations

from typing import Literal

from ledgerfed.protocol.manifest import Reason

Conduct = Literal["admitted", "missing", "refused", "breach", "not-drawn"]


def conduct_of(reason: Reason) -> Conduct:
    """Return the kind of a verdict.

    `missing`: no update came, with or without a commitment, or too few of its shares did; a node that crashed
    looks just so, and one that a fit has left out has none to send. `refused`: it failed a check, by mistake
    or on purpose. `breach`: the member's own signatures prove a fault. `not-drawn`: no update was due.
    """
    if reason is Reason.ADMITTED:
        return "admitted"
    if reason is Reason.NOT_DRAWN:
        return "not-drawn"
    if reason in (Reason.ABSENT, Reason.WITHHELD, Reason.OFF_ROSTER, Reason.EXCLUDED):
        return "missing"
    return "breach" if reason in (Reason.FAULT, Reason.EQUIVOCATION, Reason.FALSE_PROOF) else "refused"


def is_refusal(reason: Reason) -> bool:
    """Return whether an update was turned down for what it is, or for what its member has done."""
    return conduct_of(reason) in ("refused", "breach")
