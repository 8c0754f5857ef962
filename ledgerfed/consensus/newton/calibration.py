"""What the global model's risks need beside its coefficients, and what overlap of modalities there is.

Rules:
- a member with an intercept of its own has no part in the common one. The *offset* is the change of that
  intercept at which all members together expect as many events as they have (calibration in the large);
- such a member counts with its usual weight at most. Every other one is taken to fit the model as it is,
  so that only a member which the result names can cause an offset;
- two modalities are *apart* if some updates with weight have each, and none has both;
- an update *bridges* two modalities if no other has both. The others' model then counts the evidence that the
  two share twice, and its calibration on that update says nothing against the author.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from itertools import combinations

from ledgerfed.protocol.risk.newton import OFFSETS, Summary
from ledgerfed.protocol.score import ONE


def offset_of(members: Sequence[tuple[Summary, int, int]]) -> int | None:
    """Return the offset, Q16, from summaries with their weights and usual weights; None if none is due."""
    if not any(summary.calibration and summary.calibration.own_intercept for summary, _, _ in members):
        return None
    excess: list[int] = [
        sum(column) for column in zip(*(_excess(*member) for member in members), strict=True)
    ]
    below = sum(value < 0 for value in excess)
    if below in (0, len(OFFSETS)):
        return OFFSETS[-1] if below else OFFSETS[0]
    return OFFSETS[below] - OFFSETS.step * excess[below] // (excess[below] - excess[below - 1])


def apart_among(summaries: Sequence[Summary], modalities: int) -> tuple[tuple[int, int], ...]:
    """Return the pairs of positions that are apart, ascending."""
    held = [{*range(modalities)} - {*summary.absent} for summary in summaries]
    pairs = combinations(sorted({position for own in held for position in own}), 2)
    return tuple(pair for pair in pairs if not any(own.issuperset(pair) for own in held))


def bridging(summaries: Sequence[Summary], modalities: int) -> tuple[bool, ...]:
    """Return for each summary whether it alone has some two modalities together."""
    pairs = [[*combinations(sorted({*range(modalities)} - {*one.absent}), 2)] for one in summaries]
    holders = Counter(pair for own in pairs for pair in own)
    return tuple(any(holders[pair] == 1 for pair in own) for own in pairs)


def offset_after(excess: int, information: int, design_effect: int, *, is_rare: bool) -> int | None:
    """Return the offset of a descent from its observed less expected events; None within two sampling errors.

    All are Q16. It is Halley's step for a likelihood whose information grows with the rarer outcome's count.
    """
    if excess * excess <= 4 * information * design_effect:
        return None
    curvature = max(information, 2 * information + (excess if is_rare else -excess))
    return min(max(2 * excess * ONE // curvature, OFFSETS[0]), OFFSETS[-1])


def _excess(summary: Summary, weight: int, usual: int) -> list[int]:
    """Return a member's weighted expected less observed events at each offset, Q32."""
    said, cases = summary.calibration, summary.events + summary.non_events
    if said is None:
        return [0] * len(OFFSETS)
    if said.own_intercept:
        return [min(weight, usual) * (cases * share - summary.events * ONE) for share in said.expected]
    return [weight * cases * (share - said.expected[OFFSETS.index(0)]) for share in said.expected]
