"""Ten studies start together in real nodes; and a federation's own task fails beside a study."""

import signal

import pytest
from support.federations import consortium
from support.harness.node_processes import write_tables
from support.harness.waiting import until
from support.statistics import generated_studies as studies

from ledgerfed.membership.settings_file import read_founder
from ledgerfed.node.runtime.studies.condition import study_condition
from ledgerfed.sdk.functions import init

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(1800)]


def test_ten_studies_that_start_together_all_finish(tmp_path):
    with consortium.running(tmp_path) as sites:
        studies.start_together(sites, studies.TEN)
        studies.await_ends(sites, studies.TEN)
        assert not [line for node in sites.nodes.values() for line in node.said if line["event"] == "failed"]
        assert [node.end() for node in sites.nodes.values()] == [130] * len(sites.names)


def test_the_founders_own_task_fails_and_a_study_goes_on(tmp_path):
    sites, file = consortium.Sites(tmp_path, ("north", "south")), tmp_path / "federation.toml"
    write_tables(tmp_path, sites.names)
    table, home = tmp_path / "north.csv", sites.home("north")
    init(table, target="riders", members=2, privacy="open", file=file)
    assert read_founder(file).member == "north"
    try:
        sites.start("north")
        sites.hear("north", "partners")
        invitation = sites.done("north", "invite", "south", "--file", file).split()[2]
        sites.start("south", "join", invitation, str(tmp_path / "south.csv"))
        sites.hear("south", "asked")
        sites.done("north", "approve", "south", "--yes")
        sites.hear("north", "certified")
        studies.propose(sites, "line", "statistics", sites.names)
        sites.nodes["north"].end()

        moved = table.rename(tmp_path / "moved.csv")
        sites.start("north")
        assert "north.csv" in sites.hear("north", "failed")["reason"]
        studies.approve(sites, "line", "statistics", ["south"])
        studies.reaches(sites, "line", "finished", sites.names, certified=1)
        assert study_condition(home).state == "failed"

        before, said = study_condition(home).certified, len(sites.nodes["north"].said)
        moved.rename(table)
        write_tables(tmp_path, sites.names, 130)
        until(lambda: study_condition(home).certified > before, sites.nodes["north"].last_words, pause=0.5)
        assert study_condition(home).state == "running"
        assert not [line for line in sites.nodes["north"].said[said:] if line["event"] == "started"]
    finally:
        for node in sites.nodes.values():
            node.end(signal.SIGKILL)
