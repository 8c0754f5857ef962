"""Under secure sums the owner admits a member only with a quorum's votes, and removes one alone."""

import pytest
from support.federations.typed_federation import FOUNDER, MEMBERS, NEWCOMER, consortium
from support.harness.node_processes import called

pytestmark = [pytest.mark.slow, pytest.mark.integration, pytest.mark.timeout(900)]


@pytest.mark.threat("H1")
def test_a_quorum_admits_a_holder_and_the_sums_go_on(tmp_path):
    founders = MEMBERS[:4]
    with consortium(tmp_path) as members:
        members.found(founders, ("--privacy", "secure-sum"), keep_owner=True)
        members.invite(FOUNDER, NEWCOMER, listens=True)
        members.command(FOUNDER, "approve", NEWCOMER, "--yes")
        members.nodes[FOUNDER].expect(lambda line: line["event"] == "motion")
        assert "1 of 3 votes" in members.command(FOUNDER, "motions").out
        for name in founders[1:3]:
            members.command(name, "approve", NEWCOMER, "--yes")
        members.await_members([*founders, NEWCOMER])

        members.destroy("west")
        members.command(FOUNDER, "remove", "west")
        members.await_members([*founders[:3], NEWCOMER])
        before = members.last_round()
        members.add_rows(days=120)
        members.certified(before)

        assert {"commit", "part"} <= {line["event"] for line in members.nodes[NEWCOMER].said}
        bundle = str(tmp_path / "bundle.zip")
        members.command(NEWCOMER, "audit", "export", "--output", bundle)
    ended = called("audit", "verify", bundle)
    assert ended.code == 0, ended.out + ended.err
