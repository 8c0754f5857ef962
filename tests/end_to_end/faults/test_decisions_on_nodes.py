"""On four real nodes, no founder stands above the members, and no change stalls a study for good."""

import re
import shlex
import shutil

import pytest
from support.faults import machine, rewriting_host
from support.faults.sites import consortium_in
from support.faults.studies import NETWORK, Studies
from support.harness.waiting import until

from ledgerfed.membership.federation_file import FOUNDED, read_federation_file
from ledgerfed.node.runtime.health.standing import read_sight

pytestmark = [pytest.mark.slow, pytest.mark.threat("C9")]


@pytest.fixture
def consortium(tmp_path):
    with consortium_in(tmp_path, has_disks=False, has_clocks=False, has_certificate=False) as consortium:
        yield consortium


def owner_at(site):
    return until(lambda: (sight := read_sight(site.directory)) and sight.standing).owner


def members_at(site):
    return [*read_federation_file(site.directory / FOUNDED).places]


def stopping(site):
    return [concern for concern in site.status()["concerns"] if concern["stops"]]


def restart(site, *command):
    site.kill()
    starts = len(site.reported("started"))
    site.start(*command)
    until(lambda: len(site.reported("started")) > starts)


def go_back_to(snapshot, host):
    host.kill()
    shutil.rmtree(host.directory)
    machine.copy_folder(snapshot, host.directory)
    restart(host)


@pytest.mark.ci
def test_four_have_no_owner_and_a_snapshot_of_the_host_loses_no_vote(consortium, tmp_path):
    consortium.found()
    host, *voters, leaver = consortium.sites
    assert [owner_at(site) for site in consortium.sites] == 4 * [None]
    assert "owner" not in [point["kind"] for point in leaver.status()["single_points_of_failure"]]
    assert "1 of 3" in host.run("remove", leaver.name).out
    host.copy_directory(tmp_path / "snapshot")

    for site in voters:
        site.run("remove", leaver.name)
    until(lambda: all(members_at(site) == ["s0", "s1", "s2"] for site in voters))
    go_back_to(tmp_path / "snapshot", host)
    until(lambda: members_at(host) == ["s0", "s1", "s2"])
    until(lambda: not any(map(stopping, (host, *voters))), pause=1)


def test_a_founder_that_has_renounced_cannot_rebuild_the_chain_and_remove_a_member(consortium, tmp_path):
    consortium.found(keep_owner=True)
    host, partners = consortium.host, consortium.partners
    assert owner_at(partners[0]) is not None
    host.copy_directory(tmp_path / "snapshot")
    host.run("owner", "renounce")
    until(lambda: not any(map(owner_at, consortium.sites)))

    host.patch = rewriting_host.__file__, rewriting_host.rewrite_the_chain.__name__
    go_back_to(tmp_path / "snapshot", host)
    host.run("remove", "s3")
    for site in partners:
        site.wait("rounds lacking")
        (concern,) = stopping(site)
        assert (
            "The chain of s0 lacks the owner's offer of 'faults' and the change of the owner"
            in concern["what"]
        )
        assert "`ledgerfed chain move NAME`" in concern["remedy"]
        assert (owner_at(site), len(members_at(site))) == (None, 4)

    for site in partners:
        site.run("chain", "move", "s1", "--at", f"127.0.0.1:{partners[0].port}")
    for site in partners:
        site.wait("moved")
        until(lambda site=site: "rounds-lacking" not in [one["kind"] for one in stopping(site)], pause=1)
        assert (owner_at(site), len(members_at(site))) == (None, 4)

    # A member that starts while the new host is away names that host's address, and not the founder's.
    for site in (host, *partners[:2]):
        site.kill()
    partners[1].start()
    away = until(lambda: [one for one in stopping(partners[1]) if one["kind"] == "chain-away"], pause=1)[0]
    assert (str(partners[0].port) in away["what"], str(host.port) in away["what"]) == (True, False)
    assert "`ledgerfed chain move NAME`" in away["remedy"]


def test_a_study_whose_change_gets_no_handovers_goes_on_by_the_command_of_status(consortium):
    sites = consortium.sites
    for site in sites:
        site.patch = rewriting_host.__file__, rewriting_host.give_no_handover.__name__
    consortium.found()
    Studies(consortium).start_network()
    for site in sites[:3]:
        site.run("config", "propose", "--study", NETWORK, "--rounds", 2000)

    def printed(site):
        remedies = " ".join(concern["remedy"] for concern in site.status()["concerns"])
        return re.search("`ledgerfed (up [^`]*--next [^`]*)`", remedies)

    commands = {site: until(lambda site=site: printed(site), pause=2)[1] for site in sites}
    assert "3 more committee members hand over to epoch 1" in sites[1].run("status", check=False).out
    for site, command in commands.items():
        restart(site, *shlex.split(command))
    for site in sites:
        until(lambda site=site: site.reported("members", NETWORK))
        seen = len(site.events)
        until(lambda site=site, seen=seen: site.reported("certified", NETWORK, after=seen))
        assert not printed(site)
