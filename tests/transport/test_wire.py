"""A node that has heard others, and then nobody for long, connects again."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from ledgerfed.transport import wire
from ledgerfed.transport.wire import Plan, Wire


def test_the_longer_all_are_silent_the_more_rarely_links_are_made_anew(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    now, links = [0.0], Wire()
    monkeypatch.setattr(wire, "time", SimpleNamespace(monotonic=lambda: now[0]))

    def relinked(until: int) -> list[int]:
        found = []
        while now[0] < until:
            now[0] += 10
            before = links.identity
            links.follow(Plan(None))
            found += [int(now[0])] * (links.identity != before)
        return found

    try:
        assert relinked(100) == [10], "nobody was there yet"
        links._take("a message")
        assert relinked(500) == [130, 190, 310]
        links._take("a message")
        assert relinked(560) == [530]
        assert relinked(1500) == [590, 710, 950, 1190, 1430], "four minutes at most"
    finally:
        links.close()
