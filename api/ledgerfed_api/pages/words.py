"""What the pages call the steps of a round, and how long ago something was."""

from __future__ import annotations

from typing import Final

from ledgerfed.protocol.manifest import Reason, Verdict
from ledgerfed.protocol.transcript import Phase
from ledgerfed.results.conduct import conduct_of
from ledgerfed.results.network.checks import harm_in_words
from ledgerfed.results.network.credit import why_unearned
from ledgerfed.store.records import RoundRecord
from ledgerfed_api.present import is_idle

STEPS: Final = (
    ("Train and commit", "Members train on their own tables and commit the hashes of their updates."),
    ("Show and score", "Members show their updates; the committee checks and scores them."),
    ("Decide and sign", "Everybody computes the same result, and most of the committee signs it."),
)
STEPS_OF_NETWORKS: Final = (
    ("Train and commit", "Members train on their own data and commit the hashes of their updates."),
    *STEPS[1:],
)
STEPS_OF_SUMS: Final = (
    ("Train and commit", "Members train on a new batch, and commit to hidden updates with proofs of bounds."),
    ("Deal and check", "Each holder fetches its shares, checks them and the proofs, and gives receipts."),
    ("Open the sum and sign", "Holders sign the roster and open its sum; most of them sign the result."),
)
STEPS_OF_DESCENT: Final = (
    ("Train and commit", "Members commit to a hidden direction or gradient, with proofs of its bounds."),
    *STEPS_OF_SUMS[1:],
)
STEPS_OF_PLANS: Final = (
    ("Answer and commit", "Members answer the plan's next question, and commit to their answers."),
    ("Show and check", "Members show their answers; the committee checks their bounds."),
    ("Add up and sign", "Everybody computes the same totals and tables, and most of the committee signs."),
)
STEPS_OF_MESSAGES: Final = (
    ("Write and commit", "Each member writes its message of this step, and commits to it."),
    ("Show and check", "Members show their messages; the committee checks that each has come whole."),
    ("Sign", "Most of the committee signs the hashes of all messages."),
)
STEPS_OF_HIDDEN_PLANS: Final = (
    ("Answer and commit", "Members commit to hidden answers to the next question, with proofs of bounds."),
    *STEPS_OF_SUMS[1:],
)
NOW: Final = {Phase.OPEN: 0, Phase.SEALED: 1, Phase.SCORED: 2}
"""The step that a round is in."""

_KINDS: Final = {
    "admitted": "good",
    "missing": "wait",
    "refused": "bad",
    "breach": "bad",
    "not-drawn": "none",
}
_PAID_FOR: Final[dict[str | None, str]] = {
    "seal": "hashes of updates",
    "seal_leaves": "hashes of updates",
    "force": "a hash that was left out",
    "scores": "scores",
    "certify": "the result",
    "abort": "closing the round",
}


def outcome(
    found: RoundRecord, *, hidden: bool = False, planned: bool = False, by_messages: bool = False
) -> str:
    """Return how a round ended, or that it has not; its updates may be `hidden`, or `planned`."""
    if found.phase == Phase.CERTIFIED and planned:
        if not found.number:
            return "the plan was fixed"
        return "a message of each member" if by_messages else "a new sum"
    if found.phase == Phase.CERTIFIED:
        is_same = hidden and found.number and found.model == found.base_model
        return "a new sum; the model stays" if is_same else "a new global model"
    if found.phase != Phase.ABORTED:
        return "under way"
    if is_idle(found):
        return "an idle pause: nothing was sealed"
    if hidden and found.score_root is not None:
        return "given up, and its batch with it"
    return "given up; the next round began anew"


def shown_verdict(verdict: Verdict) -> tuple[str, str]:
    """Return the class of a verdict and its sentence."""
    if why := why_unearned(verdict):
        return "unearned", f"took part, and earned no reputation: its update had {why}"
    return verdict_kind(verdict.reason), harm_in_words(verdict) or verdict_words(verdict.reason)


def verdict_kind(reason: Reason) -> str:
    """Return the class of a verdict in page.css."""
    return _KINDS[conduct_of(reason)]


def verdict_words(reason: Reason) -> str:
    """Return a verdict in words, to follow the member's name."""
    return "took part" if reason is Reason.ADMITTED else reason.words


def next_step(found: RoundRecord, block: int) -> str:
    """Return in how many blocks the round's next step can or must come; empty if it can come now."""
    left = found.window_end - block
    unit = "block" if left == 1 else "blocks"
    blocks = f"{left} more {unit} of the chain"
    if left <= 0:
        return ""
    if found.phase == Phase.SCORED:
        return f"The committee has {blocks} to sign, or the round is given up."
    return f"The next step comes not before {blocks}."


def ago(seconds: float) -> str:
    """Return how long ago something was, roughly."""
    for size, unit in ((86_400, "day"), (3_600, "hour"), (60, "minute")):
        if seconds >= size:
            count = int(seconds // size)
            return f"1 {unit} ago" if count == 1 else f"{count} {unit}s ago"
    return "just now"


def paid_for(kind: str | None, *, hidden: bool = False) -> str:
    """Return what a transaction was for; `kind` is the contract's function, None if called indirectly."""
    if kind is not None and kind.startswith("challenge"):
        return "proof of a breach"
    return "receipts" if hidden and kind == "scores" else _PAID_FOR.get(kind, "something else")
