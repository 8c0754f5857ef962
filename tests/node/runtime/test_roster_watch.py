"""When a node reads the studies' rosters from the chain."""

from support.federations import consortium
from support.statistics import generated_studies as studies

from ledgerfed.node.runtime.control import Control, Stopped
from ledgerfed.node.runtime.studies.running import roster_watch
from ledgerfed.node.runtime.studies.running.roster_watch import RosterWatch


def test_a_first_round_that_passes_between_two_looks_is_read_once(tmp_path, monkeypatch):
    sites = consortium.on_paper(tmp_path)
    (plan := tmp_path / "plan.toml").write_text(studies.PLAN)
    table = studies.write_table(sites, "one", "statistics", "north")
    sites.propose("north", "one", table, task="statistics", options={"plan": str(plan)})
    turns, looks = ["awaited", "certified", "later", "still later"], []

    def next_turn(_control, _seconds):
        del turns[0]
        if not turns:
            raise Stopped

    monkeypatch.setattr(Control, "pause", next_turn)
    monkeypatch.setattr(roster_watch, "_awaits_first_sum", lambda _: turns[0] == "awaited")
    monkeypatch.setattr(RosterWatch, "look", lambda _: looks.append(turns[0]))
    RosterWatch(sites.home("north"), None, Control(consortium.QUIET)).run()
    assert looks == ["awaited", "certified"]
