"""A test hears of the files that it drops, and not of those that the garbage collector finds."""

import gc
import warnings
from pathlib import Path


def test_the_collector_warns_no_test_of_an_open_file(recwarn):
    filters = [*warnings.filters]
    cycle = [Path(__file__).open("rb")]  # noqa: SIM115
    cycle.append(cycle)
    del cycle
    gc.collect(1)
    assert [*recwarn] == []
    assert warnings.filters == filters


def test_a_file_that_a_test_drops_is_still_warned_of(recwarn):
    Path(__file__).open("rb")  # noqa: SIM115
    assert [warning.category for warning in recwarn] == [ResourceWarning]
