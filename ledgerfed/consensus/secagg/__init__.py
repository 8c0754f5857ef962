"""Verifiable secure aggregation: sharing, commitments, and the proof that an update is bounded.

Rules:
- a member deals Shamir shares of its update to the holders, and publishes commitments and a proof;
- f holders learn nothing from their shares, and f + 1 open a sum. Of two or three holders, all are needed;
- anybody checks the proofs and the sum;
- seats count from 0, in the order of the committee;
- the `valid_*` functions and `is_sum` refuse malformed bytes without raising;
- everything is a function of its arguments. Only `hpke`, which is not imported here, draws randomness.

Which sums may be opened is the caller's to enforce. The composition has had no outside review.
"""

from ledgerfed.consensus.secagg.dealing import Dealing, deal, is_sum, valid_parts, valid_proofs, valid_shares
from ledgerfed.consensus.secagg.nearness import is_near, prove_near
from ledgerfed.consensus.secagg.roster import choose_roster
from ledgerfed.consensus.secagg.shamir import add_shares, open_sum
from ledgerfed.consensus.secagg.terms import Terms

__all__ = [
    "Dealing",
    "Terms",
    "add_shares",
    "choose_roster",
    "deal",
    "is_near",
    "is_sum",
    "open_sum",
    "prove_near",
    "valid_parts",
    "valid_proofs",
    "valid_shares",
]
