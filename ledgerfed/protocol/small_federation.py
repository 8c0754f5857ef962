"""What a federation of two or three members cannot count on, in words.

Members are told once: when they found it, join it, or become so few. Simulations, `status` and the audit
report say it too. Like notes, the sentences begin in lower case and have no full stop.
"""

from __future__ import annotations

from ledgerfed.display.notes import decisive, routine
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.quorum import FEWEST_TOLERANT, PAIR


def caveats(config: FederationConfig) -> tuple[str, ...]:
    """Return that no fault is tolerated, and what a sum cannot hide; nothing for a larger committee."""
    if not config.is_unanimous:
        return ()
    seats = len(config.committee)
    if config.privacy is None:  # the updates are open, so no sum is meant to hide them
        return (_no_tolerance(seats),)
    has_noise = config.privacy.noise is not None
    return _no_tolerance(seats), _unhidden(config.min_updates, has_noise)


def planned_caveats(members: int, *, has_noise: bool = False, is_open: bool = False) -> tuple[str, ...]:
    """Return the `caveats` of a federation that is yet to be founded, and may still lack its basis."""
    if members >= FEWEST_TOLERANT:
        return ()
    if is_open:
        return (_no_tolerance(members),)
    return _no_tolerance(members), _unhidden(members, has_noise)


def _no_tolerance(seats: int) -> str:
    who = "both members" if seats == PAIR else f"all {seats} members"
    return routine(
        f"no fault is tolerated: {who} of the committee must sign, so one that is away or refuses stops the "
        f"rounds, and a dishonest one cannot be outvoted; {FEWEST_TOLERANT} members tolerate one fault"
    )


def _unhidden(summands: int, has_noise: bool) -> str:
    if summands == PAIR:
        said = "a sum of two hides nothing from its members: each can work out the other's update"
        noise = " with its noise, so each adds all the noise that epsilon needs"
    else:
        said = "a sum of three hides little: any two members together can work out the third's update"
        noise = " with its noise, which alone is too little for epsilon"
    return decisive(said + noise if has_noise else said, "small sum")
