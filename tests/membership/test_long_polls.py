"""A waiting invitee's question is held until its state changes."""

import asyncio

import pytest
from support.harness.waiting import PATIENCE

from ledgerfed.errors import ConfigurationError
from ledgerfed.membership import long_polls
from ledgerfed.membership.long_polls import LongPolls
from ledgerfed.store.wakeups import notify

pytestmark = pytest.mark.integration


@pytest.fixture(autouse=True)
def endless_hold(monkeypatch):
    """No time limit releases a question within a test's patience."""
    monkeypatch.setattr(long_polls, "HOLD_SECONDS", 4 * PATIENCE)


async def is_released(held, seconds=PATIENCE):
    return bool((await asyncio.wait([held], timeout=seconds))[0])


def test_a_change_of_the_directory_releases_only_the_invitee_whose_state_is_new(tmp_path, monkeypatch):
    monkeypatch.setattr(long_polls, "LOOK_SECONDS", 600.0)
    states = {"south": "asked", "east": "asked"}
    polls = LongPolls(states.copy)

    async def wait():
        with polls.running(lambda: tmp_path):
            south, east = (asyncio.ensure_future(polls.hold(name, "asked")) for name in states)
            assert not await is_released(south, 0.5)
            states["south"] = "approved"
            notify(tmp_path)
            assert await is_released(south)
            assert not east.done()
        assert await is_released(east)

    asyncio.run(wait())


def test_an_invitee_that_knows_an_old_state_is_not_held(tmp_path):
    polls = LongPolls(lambda: {"south": "member"})

    async def wait():
        with polls.running(lambda: tmp_path):
            assert await is_released(asyncio.ensure_future(polls.hold("south", "asked")))

    asyncio.run(wait())


def test_one_invitee_holds_one_question(tmp_path):
    polls = LongPolls(lambda: {"south": "asked"})

    async def wait():
        with polls.running(lambda: tmp_path):
            first, second = (asyncio.ensure_future(polls.hold("south", "asked")) for _ in range(2))
            assert await is_released(first)
            assert not await is_released(second, 0.3)

    asyncio.run(wait())


def test_a_list_that_cannot_be_read_releases_all(tmp_path):
    def damaged():
        raise ConfigurationError("guests.json is damaged")

    polls = LongPolls(damaged)

    async def wait():
        with polls.running(lambda: tmp_path):
            assert await is_released(asyncio.ensure_future(polls.hold("south", "asked")))

    asyncio.run(wait())
