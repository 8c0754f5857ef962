"""The public API is one screen, and asking for a name loads it."""

from importlib import import_module

import pytest
from released.interface import public_names

import ledgerfed


def test_every_public_name_exists_and_nothing_else_is_offered():
    assert all(getattr(ledgerfed, name) is not None for name in dir(ledgerfed))
    assert not hasattr(ledgerfed, "Device")


def test_a_star_import_gives_every_name_but_those_that_would_hide_others():
    hiding = {"approve", "consortium", "init", "invite", "join", "open", "up"}
    assert set(dir(ledgerfed)) - set(ledgerfed.__all__) == hiding


@pytest.mark.parametrize("module", ["ledgerfed", "ledgerfed.tasks.interface"])
def test_the_documentation_lists_every_public_name(module):
    assert set(import_module(module).__all__) <= set(public_names()[module])
