"""The public API is one screen, and asking for a name loads it."""

import ledgerfed


def test_every_public_name_exists_and_nothing_else_is_offered():
    assert all(getattr(ledgerfed, name) is not None for name in dir(ledgerfed))
    assert not hasattr(ledgerfed, "Device")


def test_a_star_import_gives_every_name_but_those_that_would_hide_others():
    assert set(dir(ledgerfed)) - set(ledgerfed.__all__) == {"approve", "init", "invite", "join", "open", "up"}
