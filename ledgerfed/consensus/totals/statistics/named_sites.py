"""The own estimates of the sites that consent to be named, for a forest plot.

Rules:
- consent is in the roster, so it is fixed before any result;
- named estimates can be subtracted from the totals. So they are asked for only if all summands consent, or
  if the others have more than `min_sites` estimates, as a random-effects estimate needs. Every consenting
  site is taken to have one, since this is decided before any slot is opened;
- each consenting site has a slot, in which all others prove the bound 0 (`quantities`).
"""

from __future__ import annotations

from collections.abc import Generator
from dataclasses import dataclass
from typing import Final

from ledgerfed.consensus.totals.statistics.figures import pieces
from ledgerfed.consensus.totals.statistics.linear import widened
from ledgerfed.consensus.totals.steps import Consent, Reply
from ledgerfed.protocol.totals import MAX_BLOCKS, MAX_NUMBERS, REAL, Ask, Quantity

SITES: Final = "sites"
"""The step, and the key that it adds to a line of heterogeneity."""
LARGEST_FIGURE: Final = 1 << 16
"""With figures up to this, the slot of the widest model keeps its bound."""
_SLOT_BOUND: Final = 1 << 20
_FIGURES: Final = 3
"""The estimate, its standard error, and whether it rests on a small cell."""


@dataclass(frozen=True, slots=True)
class SiteEstimate:
    """A `member`'s `value` and standard `error`, with 128 places; one that `is_small` is not released."""

    member: int
    value: int
    error: int
    is_small: bool


def may_name(consent: Consent, estimating: int, min_sites: int) -> bool:
    """Return whether the consenting sites are asked for an estimate that so many sites have."""
    if not consent.named or not estimating:
        return False
    return not consent.others or min(consent.others, estimating - len(consent.named)) > min_sites


def site_estimates(
    index: int, consent: Consent, compared: int, numbers: tuple[str, ...]
) -> Generator[Ask, Reply, list[list[SiteEstimate]]]:
    """Open the slots of the analysis `index`; return the estimates for each of so many `compared` terms."""
    if not compared:
        return []
    size = _FIGURES * compared
    estimates: list[list[SiteEstimate]] = [[] for _ in range(compared)]
    for owners in pieces(consent.named, min(MAX_NUMBERS // size, MAX_BLOCKS) // 2):
        slots = tuple(Quantity(REAL, size, _SLOT_BOUND, owner) for owner in owners)
        reply = yield Ask(index, SITES, slots, numbers)
        for owner, slot in zip(owners, reply.values, strict=True):
            for term, (value, error, small) in enumerate(pieces(widened(slot), _FIGURES)):
                if error > 0:
                    estimates[term].append(SiteEstimate(owner, value, error, small != 0))
    return estimates
