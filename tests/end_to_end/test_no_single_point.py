"""Five members with default settings: whichever is destroyed, the rest go on, remove it and admit one."""

import json

import pytest
from support.chain.anvil_process import running_anvil
from support.federations.typed_federation import FOUNDER, LISTENER, MEMBERS, NEWCOMER, consortium
from support.harness.node_processes import called

pytestmark = [pytest.mark.slow, pytest.mark.integration, pytest.mark.timeout(1200)]


def _replace(members, lost):
    """Remove a member and admit the newcomer, with no restart; five have no owner, so the rest vote."""
    rest = [name for name in MEMBERS if name != lost]
    for name in rest:
        members.command(name, "remove", lost)
    members.await_members(rest)
    members.invite(rest[0], NEWCOMER, listens=True)
    for name in rest:
        members.command(name, "approve", NEWCOMER, "--yes")
    members.await_members([*rest, NEWCOMER])
    members.next_round()
    said = [line for line in members.nodes[NEWCOMER].said if line["event"] == "commit"]
    assert said, "the newcomer has sent no update"


def _require_verified(members, name):
    """Export a member's bundle, and replay it from the genesis of its federation file."""
    bundle, file = (
        members.place / "bundle.zip",
        json.loads((members.place / name / "founded.json").read_text()),
    )
    assert len(MEMBERS) in file["configuration"]["committee"], "the newcomer has no seat"
    members.command(name, "audit", "export", "--output", str(bundle))
    ended = called("audit", "verify", str(bundle), "--genesis", file["genesis_transcript"])
    assert ended.code == 0, ended.out + ended.err


@pytest.mark.parametrize("lost", MEMBERS)
def test_on_anvil_any_member_can_be_lost(tmp_path, lost):
    with running_anvil("--block-time", "1") as url, consortium(tmp_path, url) as members:
        members.found()
        members.destroy(lost)
        members.next_round()
        _replace(members, lost)
        _require_verified(members, NEWCOMER)


def test_the_embedded_chain_outlives_its_founder_and_then_another_member(tmp_path):
    with consortium(tmp_path) as members:
        members.found()
        windows = json.loads((tmp_path / "east" / "founded.json").read_text())["configuration"]["windows"]
        assert (windows["force"], windows["challenge"]) == (6, 12)
        members.destroy(FOUNDER)
        for name in MEMBERS[1:]:
            members.command(name, "chain", "move", LISTENER)
        members.next_round()
        _replace(members, FOUNDER)
        members.destroy("east")
        members.next_round()
        _require_verified(members, "west")
