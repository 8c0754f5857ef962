"""Five real nodes: three start a study for a proposer that is down, and then remove it, as they are told."""

import pytest
from support.federations import consortium
from support.harness.node_processes import called
from support.harness.waiting import until
from support.statistics import generated_studies as studies

from ledgerfed.node.runtime.studies.overview import summary_named
from ledgerfed.node.runtime.studies.review.exposure import Exposures
from ledgerfed.node.runtime.studies.running import rosters

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(1200)]
FOUR = consortium.NAMES
ALL = (*FOUR, "coast")


def propose(sites, study):
    (plan := sites.root / "plan.toml").write_text(studies.PLAN)
    table = studies.write_table(sites, study, "statistics", "coast")
    sites.propose("coast", study, table, task="statistics", options={"plan": str(plan)})
    for name in FOUR:
        sites.hear(name, "proposed", study)


def approve(sites, study):
    for name in FOUR:
        sites.approve(name, study, studies.write_table(sites, study, "statistics", name))


def all_are_told(sites, study, words):
    def details():
        return [summary_named(sites.home(name), study).detail for name in FOUR]

    until(lambda: all(words in one for one in details()), lambda: str(details()), seconds=studies.SECONDS)


def test_three_starts_give_one_contract_and_a_removed_site_is_not_exposed(tmp_path):
    with consortium.running(tmp_path, ALL) as sites:
        propose(sites, "one")
        approve(sites, "one")
        studies.reaches(sites, "one", "finished", ALL, certified=1)
        propose(sites, "two")
        sites.nodes["coast"].end()
        approve(sites, "two")
        all_are_told(sites, "two", "study start two")
        for name in FOUR[1:]:
            sites.done(name, "study", "start", "two")
        assert len({sites.hear(name, "study started", "two")["contract"] for name in FOUR}) == 1

        all_are_told(sites, "two", "remove coast --study two")
        for name in FOUR:
            ended = called("remove", "coast", "--study", "two", "--dir", str(sites.home(name)))
            said = ended.out + ended.err
            assert "`ledgerfed study approve two --expose coast`" in said
            assert "its studies too" not in said
            assert "terms accept" not in said
        all_are_told(sites, "two", "its difference from 'one' would show the figures of coast")
        assert summary_named(sites.home("south"), "two").last_round is None
        for name in FOUR:
            sites.done(name, "study", "approve", "two", "--expose", "coast", "--yes")
        studies.reaches(sites, "two", "finished", FOUR, certified=1)

        (note := sites.home("coast") / rosters.FILE).write_text("damaged")
        sites.start("coast")
        until(lambda: note.read_text() != "damaged", seconds=studies.SECONDS)
        propose(sites, "three")
        for name in ALL:
            found = until(lambda name=name: Exposures(sites.home(name)).of(sites.record(name, "three")))
            assert [(one.earlier, one.site) for one in found] == [("two", "coast")]
        logs = str([(node.said, node.errors) for node in sites.nodes.values()])
        assert "two starts" not in logs
        assert "cannot be read" not in logs
