"""Sweeps over everything there is: `make test` takes a spread sample of it, `make test-all` the whole.

@sweep
def test_no_byte_can_change(some):
    for position in some(range(len(DATA)), 20):
"""

from __future__ import annotations

from collections.abc import Iterable

import pytest


def spread[T](items: Iterable[T], most: int) -> list[T]:
    """Return at most so many of the items, at equal distances."""
    every = list(items)
    return every[:: max(1, -(-len(every) // most))]


def whole[T](items: Iterable[T], _most: int) -> list[T]:
    """Return all items."""
    return list(items)


sweep = pytest.mark.parametrize("some", [spread, pytest.param(whole, marks=pytest.mark.slow)])
