"""Weights have a bounded total."""

from __future__ import annotations

from hypothesis import given
from hypothesis import strategies as st

from ledgerfed.consensus.aggregation.rules.weights import TOTAL_BITS, WEIGHT_ONE, bounded, even
from ledgerfed.protocol.fixedpoint import shift_half_even


@given(st.lists(st.integers(0, 1 << 52), min_size=1, max_size=50))
def test_weights_are_bounded_alike(weights):
    found = bounded(weights)
    assert sum(found) < 1 << TOTAL_BITS
    shift = max(0, (sum(weights) + len(weights)).bit_length() - TOTAL_BITS)
    assert list(found) == [shift_half_even(weight, shift) for weight in weights]
    assert list(bounded(found)) == list(found)


def test_even_weights_are_one_or_nothing():
    assert even(4, [2, 0]) == (WEIGHT_ONE, 0, WEIGHT_ONE, 0)
