"""Two members found, propose, approve and read studies in Python, with a thread for each node."""

import queue
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

import pytest
from support.harness.node_processes import called
from support.harness.waiting import until

import ledgerfed as lf

TABLES = Path(__file__).parents[4] / "docs" / "tutorial"
SECONDS = 240

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(3 * SECONDS)]


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("no_proxy", "127.0.0.1")


@contextmanager
def founded(*table):
    """Run the founder's node and that of south, which joins with the `table`, if any."""
    keys, started, stop = queue.SimpleQueue(), queue.SimpleQueue(), threading.Event()

    def hear(event):
        if event.name == "key":
            keys.put(event.fields["key"])
        elif event.name == "started":
            started.put(event)

    with ThreadPoolExecutor(2) as pool:
        try:
            nodes = [
                pool.submit(lf.up, stop=stop, on_event=lambda event: event.name != "key" and hear(event))
            ]
            nodes.append(
                pool.submit(lf.join, lf.invite("south"), *table, directory="south", stop=stop, on_event=hear)
            )
            lf.approve("south", keys.get(timeout=SECONDS))
            for _ in nodes:
                started.get(timeout=SECONDS)
            yield lf.consortium(), lf.consortium("south")
        finally:
            stop.set()
    for node in nodes:
        node.result()


def heard_of(site, name):
    until(lambda: name in site.studies, f"the proposal {name}", seconds=SECONDS, pause=0.2)
    return site.studies[name]


def test_a_consortium_without_tables_runs_a_study_that_its_partner_proposes():
    lf.init(consortium=True, members=2)
    with founded() as (north, south):
        assert isinstance(lf.open("south"), lf.Consortium)
        study = south.propose("visits", TABLES / "south.csv", target="visits", privacy="open", purpose="Plan")
        assert heard_of(north, "visits").approve(TABLES / "north.csv").part == "approved"
        assert study.wait(rounds=1, timeout=SECONDS).members == ("south", north.members[0])
        assert called("forecast", "--dir", "south").code == 0
        assert study.forecast(h=3).equals(lf.open("south", study="visits").forecast(h=3))


def test_a_federation_keeps_its_commands_beside_the_successor_of_its_root_study():
    lf.init(TABLES / "north.csv", target="visits", members=2, privacy="open")
    with founded(TABLES / "south.csv") as (north, south):
        north.studies["visits"].wait(rounds=1, timeout=SECONDS)
        south.draft("next", predecessor="visits", privacy="open", write="next.toml")
        Path("next.toml").write_text(Path("next.toml").read_text().replace("horizon = 7", "horizon = 2"))
        south.propose("next", predecessor="visits", file="next.toml", purpose="Look less far ahead")
        study = heard_of(north, "next")
        assert study.show().differences == ("changes horizon to 2; it was 7",)
        study.approve(TABLES / "north.csv")
        study.wait(rounds=1, timeout=SECONDS)
        assert called("forecast", "--study", "next").code == 0
        assert (len(lf.open("ledgerfed-node").forecast()), len(study.forecast())) == (7, 2)
        assert [one["name"] for one in called("status", "--json").document["studies"]] == ["visits", "next"]
