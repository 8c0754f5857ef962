"""Real nodes close studies: final bundles, a leaver's shorter one, erasing, and exports without a node."""

import json
import zipfile

import pytest
from support import consortium
from support import generated_studies as studies
from support.node_processes import write_tables
from support.second_verifier import verify_bundle
from support.waiting import until

from ledgerfed.runtime.storage.directory import founded
from ledgerfed.runtime.studies.final_bundle import FINAL

pytestmark = [pytest.mark.integration, pytest.mark.slow]
ALL = "north", "south", "west"
STAYING = ALL[:2]
KEPT = {"proposal.json", "signed", "study.lock"}


def close(sites, name, study, *words):
    return json.loads(sites.done(name, "study", "close", study, *words, "--json"))


def verified(path):
    report = verify_bundle(path)
    assert report.passed, report.verdict
    return report


def certified(report):
    return sum(one.phase == "certified" for one in report.rounds)


def test_studies_end_with_bundles_that_verify_and_an_erased_one_stays_erased(tmp_path):
    with consortium.running(tmp_path, ALL) as sites:
        studies.start(sites, "line", "statistics", ALL, privacy="open")
        studies.start(sites, "riders", "forecast", ALL, least=2, privacy="open")
        studies.reaches(sites, "line", "finished", ALL, certified=1)
        studies.reaches(sites, "riders", "running", ALL, certified=1)

        sites.done("west", "study", "leave", "riders", "--reason", "no staff")
        before = studies.reaches(sites, "riders", "left", ["west"])["west"].certified
        write_tables(tmp_path / "tables" / "riders", ALL, days=130)
        studies.reaches(sites, "riders", "running", STAYING, certified=before + 1)
        left = close(sites, "west", "riders")
        assert (left["state"], left["final"]["rounds"]) == ("closed here", before)
        assert left["final"]["lacking"] is not None
        assert certified(verified(sites.record("west", "riders").folder / FINAL)) == before

        assert close(sites, "south", "riders")["state"] == "voted"
        until(lambda: sites.record("north", "riders").closers, lambda: "north to hear south's vote")
        assert close(sites, "north", "riders")["state"] == "closed"
        sites.hear("south", "final bundle", "riders")
        whole = verified(sites.record("south", "riders").folder / FINAL)
        assert certified(whole) > before
        assert sorted(act.did for act in whole.charter.acts[4:]) == ["left", *["voted to close"] * 2]
        assert sites.done("south", "forecast", "--study", "riders")

        folder, copy = sites.record("west", "line").folder, tmp_path / "line.zip"
        assert "ledgerfed.sqlite" in close(sites, "west", "line", "--erase", "--yes", "-o", copy)["erased"]
        assert verified(copy).study is not None
        sites.nodes["west"].end()
        sites.start("west")
        sites.hear("west", "started")
        assert close(sites, "south", "line")["state"] == "closed here"
        until(lambda: len(sites.record("west", "line").closers) == 2, lambda: "west to hear south's vote")
        assert {path.name for path in folder.iterdir()} == KEPT
        assert (tmp_path / "tables" / "line" / "west.csv").exists()
        assert "line" in sites.done("south", "results", "--study", "line")
        said = [line for node in sites.nodes.values() for line in node.said]
        assert not [line for line in said if line["event"] in ("trouble", "failed")]

        for node in sites.nodes.values():
            node.end()
        other = founded(sites.record("north", "riders").folder)
        for name in ("south", "north"):  # from a copy of the chain, then from the host's
            sites.done(name, "audit", "export", "--study", "line", "-o", path := tmp_path / f"{name}.zip")
            assert certified(verified(path)) == certified(verified(copy))
            with zipfile.ZipFile(path) as archive:
                held = b"".join(map(archive.read, archive.namelist()))
            for foreign in (other.federation.contract, other.config.charter):
                assert foreign.hex().encode() not in held
            assert b"riders" not in held
        sites.done("north", "audit", "export", "--study", "consortium", "-o", tmp_path / "members.zip")
        assert verified(tmp_path / "members.zip").personal_data.holds == "members"
