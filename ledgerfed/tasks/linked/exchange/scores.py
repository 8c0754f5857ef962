"""Seals each user's score, so that only a hospital that has asked for the user's id can read it.

A score is one byte: log odds in steps of 1/16, clipped to the range from -10 to 5.9375, which is a risk from
0.005 % to 99.7 %. The rounding moves the odds by 3.2 % at most. A hospital can steer the model, and so choose
what the scores show: with enough users in its list, much of any one row.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from math import isnan
from typing import Final

from ledgerfed.consensus.intersection.layout import SCORES_PER_PART
from ledgerfed.consensus.intersection.lists import join_items
from ledgerfed.consensus.intersection.scores import EFFECT_UNITS, MOST_EFFECT, FitSummary, require_scores
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.messages import Content
from ledgerfed.tasks.linked.exchange.keys import ServiceKeys
from ledgerfed.tasks.linked.exchange.matching import AnsweredIds, pseudonyms_of

STEP: Final = 1 / 16
LOWEST: Final = -10.0
"""Events are the rarer outcome, so the range reaches further down than up."""
HIGHEST: Final = LOWEST + 255 * STEP
_DITHER: Final = b"ledgerfed: the dither of a score"


def summarize_fit(model_hash: bytes, used: Iterable[int], own_event_effect: float) -> FitSummary:
    """Return the summary of a fit; InvalidValueError: the effect is no number."""
    effect_units = round(_clip(own_event_effect * EFFECT_UNITS, -MOST_EFFECT, MOST_EFFECT))
    return FitSummary(model_hash, tuple(sorted(used)), effect_units)


def own_event_effect(summary: FitSummary) -> float:
    """Return by how much a linked patient's own event has raised its log odds, as the service says."""
    return summary.effect_units / EFFECT_UNITS


def seal_scores(
    keys: ServiceKeys, summary: FitSummary, names: Sequence[bytes], log_odds: Sequence[float]
) -> Content:
    """Return the service's last message; InvalidValueError: a name is repeated, or a score is no number."""
    if len(log_odds) != len(names):
        raise InvalidValueError(f"each of the {len(names):,} users needs one score, got {len(log_odds):,}")
    entries = []
    for pseudonym, score in zip(pseudonyms_of(keys, names), log_odds, strict=True):
        level = round((_clip(score, LOWEST, HIGHEST) - LOWEST) / STEP)
        entries.append(pseudonym.tag + bytes([level ^ pseudonym.pad]))
    return Content(summary.to_bytes(), join_items(sorted(entries), SCORES_PER_PART))


def open_scores(answered: AnsweredIds, names: Sequence[bytes], content: Content) -> list[float | None]:
    """Return each patient's log odds, or None if it has no score; InvalidValueError: malformed scores."""
    sealed = require_scores(content)
    return [
        LOWEST + STEP * (sealed[pseudonym.tag] ^ pseudonym.pad) if pseudonym.tag in sealed else None
        for pseudonym in answered.unblind(names)
    ]


def dither(scores: Sequence[float | None], names: Sequence[bytes], secret: bytes) -> list[float | None]:
    """Return each patient's score at a place within its step that only the hospital's `secret` gives.

    Scores on a grid would show in their decimals any correction by the patient's own outcome.
    """
    shares = (int.from_bytes(keccak(_DITHER + secret + name)[:6]) / 2**48 for name in names)
    return [
        None if score is None else score + STEP * (share - 0.5)
        for score, share in zip(scores, shares, strict=True)
    ]


def _clip(value: float, lowest: float, highest: float) -> float:
    if isnan(value):
        raise InvalidValueError("the model gives log odds that are no number")
    return min(max(value, lowest), highest)
