"""Studies run side by side in real nodes: one fails, members leave, and the others go on."""

import pytest
from support import consortium
from support import generated_studies as studies

from ledgerfed.runtime.storage.directory import founded

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(900)]
ALL = consortium.NAMES
PARTNERS = ALL[1:]


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    with consortium.running(tmp_path_factory.mktemp("nodes")) as sites:
        yield sites


def members_of(sites, name, study):
    return [*founded(sites.record(name, study).folder).places]


def test_studies_of_three_tasks_run_at_once_and_name_themselves(nodes):
    studies.start(nodes, "line", "statistics", PARTNERS, least=2)
    studies.start(nodes, "riders", "forecast", ALL, least=3)
    studies.start(nodes, "deaths", "risk", ALL, privacy="open")

    studies.reaches(nodes, "line", "finished", PARTNERS, certified=1)
    studies.reaches(nodes, "riders", "running", ALL, certified=1)
    studies.reaches(nodes, "deaths", "finished", ALL, certified=2)
    assert studies.condition(nodes, "north", "line").state == "not here"
    assert {path.name for path in nodes.record("north", "line").folder.iterdir()} == {
        "proposal.json",
        "signed",
    }
    assert nodes.hear("west", "started", "line")["detail"].startswith("line: node 2 of 3")
    said = [line for node in nodes.nodes.values() for line in node.said]
    assert {line.get("study") for line in said if line["event"] == "certified"} == {
        "line",
        "riders",
        "deaths",
    }
    assert not [line for line in said if line["event"] in ("trouble", "failed", "abort")]
