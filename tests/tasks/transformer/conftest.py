import pytest


@pytest.fixture(autouse=True)
def without_own_cycles(monkeypatch):
    """Keep members from finding the generated cycle by themselves, so that a network has something to add."""
    monkeypatch.setattr("ledgerfed.tasks.forecast.model.own_cycle.STRONG", 2.0)
