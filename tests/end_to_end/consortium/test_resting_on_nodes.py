"""A finished training rests on real nodes, also after a restart, and a vote resumes it."""

from pathlib import Path

import psutil
import pytest
from support.federations import consortium
from support.harness.waiting import until
from support.statistics import generated_studies as studies

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(900)]
PAIR = consortium.NAMES[:2]
TESTS = Path(__file__).parents[2]


def open_in_studies(sites, name):
    files = psutil.Process(sites.nodes[name].process.pid).open_files()
    return [file.path for file in files if Path(file.path).is_relative_to(sites.home(name) / "studies")]


def test_a_finished_training_holds_no_file_and_goes_on_by_vote_after_a_restart(tmp_path):
    clients = tmp_path / "clients.py"
    clients.write_text(
        f"import sys\nsys.path.insert(0, {str(TESTS)!r})\nfrom support.network.node_clients import *\n"
    )
    with consortium.running(tmp_path, PAIR) as sites:
        client = "--client", f"{clients}:TinyClient", "--option"
        plan = "--rounds", 1, "--privacy", "open"
        sites.done("north", "study", "propose", "tiny", *client, "seed=0", *plan, "--purpose", "Try")
        sites.hear("south", "proposed", "tiny")
        sites.done("south", "study", "approve", "tiny", *client, "seed=1", "--yes")
        studies.reaches(sites, "tiny", "finished", PAIR, certified=1)
        until(lambda: not any(open_in_studies(sites, name) for name in PAIR), "the study to rest", pause=0.5)

        sites.nodes["south"].end()
        sites.start("south")
        sites.hear("south", "started", "tiny")  # its check
        until(lambda: not open_in_studies(sites, "south"), "the study to rest again", pause=0.5)
        assert "The node runs" in sites.done("south", "status", "--study", "tiny")

        sites.done("north", "config", "propose", "--study", "tiny", "--rounds", 2)
        sites.hear("south", "motion", "tiny")
        sites.done("south", "config", "propose", "--study", "tiny", "--rounds", 2)
        studies.reaches(sites, "tiny", "finished", PAIR, certified=2)
        said = [line for node in sites.nodes.values() for line in node.said]
        assert not [line for line in said if line["event"] in ("trouble", "failed")]
