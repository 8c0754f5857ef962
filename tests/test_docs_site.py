"""The site's Python reference describes what the package exports. `make docs` checks the rest of the site."""

from __future__ import annotations

from pkgutil import resolve_name

from docs_site.python_names import homes

import ledgerfed as lf


def test_the_python_reference_has_every_exported_name():
    assert sorted(homes()) == dir(lf)


def test_each_entry_describes_the_object_that_its_name_gives():
    for name, home in homes().items():
        described, exported = resolve_name(home), getattr(lf, name)
        # Not `is`: an adapter for released calls may stand in for a function, under its name.
        assert described.__module__ == exported.__module__, name
        assert described.__qualname__ == exported.__qualname__, name
