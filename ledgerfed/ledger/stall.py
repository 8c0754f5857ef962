"""What to do about a chain that makes no blocks."""

from __future__ import annotations

from ledgerfed.ledger.keys import DEMO_CHAIN_IDS


def stall_advice(chain_id: int) -> str:
    """Return the advice; it holds on the embedded chain, the members' validators and a public chain."""
    if chain_id in DEMO_CHAIN_IDS:
        return "a development chain needs a block time"
    return (
        "the chain has stopped. If members run its validators, it needs more than two thirds of them: "
        "`ledgerfed status` names those that do not answer. QBFT's timeout doubles, so restart them all if "
        "no block comes soon after they are back"
    )
