"""What was computed from a file is kept until the file or the recipe changes."""

import os

import numpy as np
import pytest

from ledgerfed.data.modalities.cache import Cache


@pytest.fixture
def computed(tmp_path):
    """Ask a cache for rows of a file, check them, and return the numbers of those that were computed."""
    source = tmp_path / "source"
    source.write_text("one")

    def ask(*wanted: int, cache: Cache | None = None) -> list[int]:
        asked = []

        def compute(numbers):
            asked.extend(numbers)
            return np.column_stack([numbers / 3, numbers * np.nan])

        found = (cache or Cache(tmp_path / "cache", "recipe", 2)).rows([source], np.array(wanted), compute)
        np.testing.assert_array_equal(found, [[number / 3, np.nan] for number in wanted])
        return asked

    return ask


def test_only_new_rows_are_computed(computed) -> None:
    assert [computed(9, 2, 9), computed(5, 2), computed(2, 5, 9)] == [[2, 9], [5], []]


def test_a_changed_file_or_recipe_is_computed_again(computed, tmp_path) -> None:
    computed(1)
    os.utime(tmp_path / "source", (1, 1))
    assert computed(1) == [1]
    assert len(list((tmp_path / "cache").iterdir())) == 1
    assert computed(1, cache=Cache(tmp_path / "cache", "another", 2)) == [1]


@pytest.mark.parametrize("damage", [lambda b: b"", lambda b: b[:-3], lambda b: b[:45] + b"x" + b[46:]])
def test_a_damaged_entry_is_computed_again(computed, tmp_path, damage) -> None:
    computed(1)
    (entry,) = (tmp_path / "cache").iterdir()
    entry.write_bytes(damage(entry.read_bytes()))
    assert [computed(1), computed(1)] == [[1], []]


def test_a_cache_that_cannot_be_written_is_noted(computed, tmp_path) -> None:
    cache = Cache(tmp_path / "source/cache", "recipe", 2)
    assert computed(1, cache=cache) == [1]
    assert "cannot be written" in cache.notes[0]
