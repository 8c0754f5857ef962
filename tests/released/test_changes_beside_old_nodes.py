"""Nodes of 0.4.0 and of today hand over to each other, and finish a study through changes of members."""

import re

import pytest
from support.lines import sites as lines
from support.lines.studies import start_network_study

import ledgerfed as lf

pytestmark = [pytest.mark.slow, pytest.mark.integration, pytest.mark.timeout(900)]
ROUNDS = 6


@pytest.mark.parametrize("old", [(1, 3), (0, 3, 4)], ids=["new founder", "old founder"])
def test_they_admit_one_member_and_remove_another_in_the_middle_of_a_study(tmp_path, monkeypatch, old):
    """No change has a quorum's handovers unless the nodes of both versions count each other's."""
    monkeypatch.setattr(lines, "RELEASE", "4d1742ff")
    with lines.Sites(tmp_path, 5, old=old) as sites:
        founder, leaver, newcomer = sites[0], sites[2], sites._sites.pop()
        sites.found()
        invited = founder.run("invite", newcomer.name)
        newcomer.start("join", re.search(rf"\b{newcomer.name}:lf\S+", invited.out + invited.err)[0])
        newcomer.wait("asked")
        founder.run("approve", newcomer.name, "--yes")
        sites.wait("members", epoch=1)
        newcomer.wait("started")
        sites._sites.append(newcomer)

        start_network_study(sites, "net", values=1000, rounds=ROUNDS, training_seconds=2, proposer=3)
        sites.wait("certified", study="net", round=1)
        leaver.stop()
        founder.run("remove", leaver.name)
        staying = [site for site in sites if site is not leaver]
        for site in staying:
            site.wait("members", epoch=2)
            site.wait("members", epoch=1, study="net")
            site.wait("finished", study="net", seconds=400)
        for site in staying[:2]:
            report = site.audit("net")
            assert report["passed"]
            assert [len(report["rounds"][at]["admitted"]) for at in (0, -1)] == [5, 4]
    assert len({lf.open(site.directory, study="net").model().hash() for site in staying}) == 1
