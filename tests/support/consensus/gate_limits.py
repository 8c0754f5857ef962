"""The limits of gates that the tests of several packages begin with."""

from __future__ import annotations

from dataclasses import replace

from ledgerfed.protocol.round_limits import Gates
from ledgerfed.protocol.score import ONE

USUAL = Gates(
    max_payload_bytes=4096,
    stale_rounds=2,
    stale_discount=ONE // 2,
    root_bound=2 * ONE,
    noise_band=8 * ONE,
    norm_bound=8 * ONE,
    base_distance=1,
    copy_alignment_bits=20,
    copy_memory=8,
    moment_band=64 * ONE,
    lag_spread=4 * ONE,
    twin_alignment_bits=20,
    twin_distance=0,
    ring_distance=0,
    outlier_factor=8 * ONE,
    score_floor=-ONE // 2,
    regret_limit=4 * ONE,
    regret_scale=4 * ONE,
    trace_cap=4 * ONE,
    sample_cap=2 * ONE,
    model_root_bound=ONE + ONE // 64,
    drift_share=ONE // 4,
)


def limits(**others: int) -> Gates:
    """Return the usual limits, but for those that are named."""
    return replace(USUAL, **others)
