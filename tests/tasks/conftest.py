from pathlib import Path

import pytest

from ledgerfed.membership import task

PLUG_IN = Path(__file__).parent / "plug_in"


@pytest.fixture
def installed(monkeypatch):
    """Returns what puts a folder of packages on the path of this process and of its children."""

    def install(folder=PLUG_IN):
        monkeypatch.syspath_prepend(folder)
        monkeypatch.setenv("PYTHONPATH", str(folder), prepend=":")
        task._registered.cache_clear()

    yield install
    task._registered.cache_clear()
