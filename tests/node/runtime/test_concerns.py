"""What holds a federation up now, and what could: the rules behind health and `ledgerfed status`."""

from __future__ import annotations

from dataclasses import replace

import pytest

from ledgerfed.node.runtime.chain.watch import ChainSight
from ledgerfed.node.runtime.health.concerns import concerns
from ledgerfed.node.runtime.health.standing import Attends, LedgerSummary, NodeSight, RosterSummary, Turnout
from ledgerfed.node.runtime.health.takeover import Takeover
from ledgerfed.node.runtime.health.weak_points import Dependencies, weak_points
from ledgerfed.protocol.replay.words import namer

NAME = namer(("north", "south", "east", "west", "isle"))
STANDING = LedgerSummary(
    3, True, 0, 4, "open", 3, (0, 1, 2, 3, 4), (0, 1, 2, 3), 3, 3, "0x" + "11" * 20, False
)
CHAIN = ChainSight(looked=99.0, block=7, moved=99.0, patience=20.0, error="", is_away=False)
NODE = NodeSight(1, True, CHAIN, STANDING, frozenset(), "", {})
SOUND = Dependencies(
    None, 2, ("north", "south"), replace(STANDING, owner=None), None, frozenset(), 60.0, True, 10**11
)


def said(node: NodeSight | None, chain: ChainSight | None = None, motions: tuple = ()) -> dict[str, str]:
    return {one.kind: f"{one.what} {one.remedy}" for one in concerns(node, chain, None, motions, NAME, 100.0)}


def test_members_that_can_be_spared_hold_no_round_up() -> None:
    assert said(None) == said(replace(NODE, away=frozenset({3, 4}))) == {}


def test_a_missing_quorum_names_those_of_the_committee_that_are_not_heard() -> None:
    found = said(replace(NODE, away=frozenset({1, 3})))
    assert "only 2 of the committee can take part. Not heard: south, west." in found["quorum-missing"]


def test_only_a_node_that_hears_nobody_suspects_its_own_connection() -> None:
    node, hint = replace(NODE, note={"index": 0}), "this machine's own network connection"
    assert hint in said(replace(node, away=frozenset({1, 2, 3, 4})))["quorum-missing"]
    assert hint not in said(replace(node, away=frozenset({1, 2, 3})))["quorum-missing"]


def test_an_absent_relayer_is_named_with_the_time_of_the_takeover() -> None:
    node = replace(NODE, away=frozenset({3}), takeover=Takeover(round=4, relayer=3, block=607, seconds=150))
    (concern,) = concerns(node, None, None, (), NAME, 100.0)
    assert not concern.stops
    assert concern.what == (
        "Round 4 waits for its relayer west, which is not heard; the others take over at block 607, in "
        "about 150 s."
    )


def test_members_of_a_release_before_the_oldest_peer_are_told_to_upgrade() -> None:
    versions = ["0.10.0", "0.4.0", "0.5.0", None, "0.1.0"]
    peers = [{"index": index, "version": version} for index, version in enumerate(versions)]
    node = replace(NODE, note={"peers": peers})
    (concern,) = concerns(node, None, None, (), NAME, 100.0)
    assert (concern.kind, concern.members, concern.stops) == ("members-outdated", ("south", "isle"), False)
    assert concern.what.startswith("south (runs 0.4.0), isle (runs 0.1.0) must upgrade to ledgerfed 0.5.0")
    assert "members-outdated" not in said(replace(node, runs=False))


def test_the_plain_status_does_not_refer_to_itself_for_who_runs_the_chain() -> None:
    assert "--study" not in said(None, replace(CHAIN, is_away=True))["chain-away"]


def test_too_few_members_for_the_updates_are_a_missing_quorum_too() -> None:
    node = replace(NODE, standing=replace(STANDING, min_updates=5), away=frozenset({4}))
    assert "needs 5 updates" in said(node)["quorum-missing"]


def test_what_a_stopped_node_once_saw_is_not_told_as_the_present() -> None:
    node = replace(NODE, runs=False, age=7200, away=frozenset({1, 2}), chain=replace(CHAIN, is_away=True))
    assert said(node) == {
        "node-stopped": "This member's node last ran 2 hours ago. `ledgerfed up` starts it again."
    }


@pytest.mark.parametrize(
    ("change", "words"),
    [
        ({"moved": 70.0}, "has made no block after 7 for 30 s"),
        ({"looked": 70.0}, "has not answered for 30 s."),
        ({"looked": None, "error": "refused"}, "has not answered yet: refused"),
    ],
)
def test_node_and_server_each_can_find_the_chain_away(change: dict, words: str) -> None:
    away = replace(CHAIN, is_away=True, **change)
    assert said(NODE, away) == said(replace(NODE, chain=away), CHAIN)
    assert words in said(None, away)["chain-away"]


def test_an_announced_epoch_and_a_motion_wait_and_stop_nothing() -> None:
    node = replace(NODE, standing=replace(STANDING, announced=True))
    motion = {"what": "remove isle", "votes": 1, "needed": 3, "command": "ledgerfed remove isle"}
    motion |= {"note": None, "voters": ["north"], "away": [], "awaited": ["south", "east"]}
    epoch, voted = concerns(node, None, None, [motion], NAME, 100.0)
    assert (epoch.kind, voted.kind, epoch.stops, voted.stops) == (
        "change-waits",
        "change-waits",
        False,
        False,
    )
    assert "Epoch 1 is announced" in epoch.what
    assert "remove isle: 1 of 3 votes (north); south, east must run" in voted.what
    assert voted.what.endswith("ledgerfed remove isle.")


def test_a_sound_federation_has_no_single_point_of_failure() -> None:
    assert weak_points(SOUND, NAME) == ()


@pytest.mark.parametrize(
    ("change", "kind", "words"),
    [
        ({"chain_host": "north", "endpoints": 1}, "chain-host", "node of north"),
        ({"endpoints": 1}, "one-endpoint", "only one endpoint"),
        ({"dialled": ("south",)}, "one-listener", "Only south"),
        ({"standing": STANDING, "owner": "north"}, "owner", "The owner, north, can change"),
        ({"away": frozenset({3})}, "committee", "count on north, south, east"),
        ({"standing": replace(STANDING, min_updates=5, owner=None)}, "min-updates", "5 updates"),
        ({"standing": None}, "unchecked", "not checked"),
        ({"backup_age": None}, "no-backup", "No backup"),
        ({"backup_age": 40 * 86_400}, "old-backup", "40 days"),
        ({"is_private": False}, "not-private", "updates"),
        ({"free_bytes": 5 * 10**6}, "little-room", "5 MB"),
    ],
)
def test_each_single_point_of_failure_is_named(change: dict, kind: str, words: str) -> None:
    (found,) = weak_points(replace(SOUND, **change), NAME)
    assert (found.kind, words in found.what) == (kind, True)


def with_roster(**changes: object) -> LedgerSummary:
    """Return a standing in which isle has size 0, and south allows a restart."""
    return replace(STANDING, min_updates=4, owner=None, roster=RosterSummary((0, 1, 2, 3), (1,), **changes))


def test_a_fixed_roster_waits_for_each_member_with_rows_and_for_no_other() -> None:
    node = replace(NODE, standing=with_roster())
    assert said(replace(node, away=frozenset({4}))) == {}
    (found,) = said(replace(node, away=frozenset({1, 4}))).values()
    assert found.startswith("Every sum needs all 4 members of the roster. Not heard: south. The plan goes on")


def test_a_member_of_size_0_does_not_stand_in_for_one_that_is_held_back() -> None:
    turnout = Turnout(1, said={2: Attends.HELD, 4: Attends.WAITING}, sent=(0, 1, 3), since=0.0)
    found = said(replace(NODE, standing=with_roster(), turnout=turnout))
    assert "Heard, but skipping rounds: east. " in found["too-few-updates"]


def test_a_complete_plan_needs_nobody_and_a_halted_one_says_only_that() -> None:
    node = replace(NODE, away=frozenset({1, 2, 3}), turnout=Turnout(1, said={0: Attends.HELD}))
    assert said(replace(node, standing=with_roster(is_complete=True))) == {}
    (found,) = said(replace(node, standing=with_roster(halted_by=(4,)))).values()
    assert found.startswith("The plan is halted: isle left without having agreed to a restart.")


def test_each_member_that_allows_no_restart_is_a_weak_point_until_the_plan_is_complete() -> None:
    (point,) = weak_points(replace(SOUND, standing=with_roster()), NAME)
    assert point.kind == "fixed-roster"
    assert point.what.endswith("may not start again without north, east, west.")
    assert weak_points(replace(SOUND, standing=with_roster(is_complete=True)), NAME) == ()


def test_a_fit_without_a_spare_member_names_who_is_awaited_and_the_way_out() -> None:
    turnout = Turnout(faults=1, sent=(2, 3), since=10.0, in_fit=(2, 3, 4))
    found = said(replace(NODE, turnout=turnout, away=frozenset({4})))["too-few-updates"]
    assert "needs 3 of its 3 members in each sum" in found
    assert "UTC: isle." in found
    assert "`ledgerfed config propose`" in found


@pytest.mark.parametrize(("seats", "advice"), [(3, "Keep it for now"), (4, "the members need no owner")])
def test_status_says_when_the_committee_has_grown_enough_to_end_the_ownership(
    seats: int, advice: str
) -> None:
    standing = replace(STANDING, committee=tuple(range(seats)))
    found = weak_points(replace(SOUND, standing=standing, owner="north"), NAME)
    assert advice in next(point.remedy for point in found if point.kind == "owner")


def test_a_members_name_is_one_word_of_a_suggested_command() -> None:
    (point,) = weak_points(replace(SOUND, chain_host="north; echo X"), NAME)
    assert "`ledgerfed remove 'north; echo X'`" in point.remedy


def test_a_node_that_has_never_reached_the_chain_asks_whether_its_member_was_removed() -> None:
    refused = ChainSight(looked=None, block=None, moved=0.0, patience=30.0, error="refused", is_away=True)
    (away,) = concerns(None, refused, None, [], NAME, 100.0)
    assert "whether this member was removed" in away.remedy
