import pytest
from support.transport.one_port import one_port

from ledgerfed.transport.tunnel import callers, dial


@pytest.fixture(autouse=True)
def _new_process(monkeypatch):
    """No directory of another test is known, and no failure is given again."""
    monkeypatch.setattr(callers, "_callers", {})
    monkeypatch.setattr(dial, "AGAIN_SECONDS", 0.0)


@pytest.fixture
def port():
    with one_port() as made:
        yield made
