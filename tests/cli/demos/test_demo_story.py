"""What the demonstration tells is on its ledger, and its directory answers as a member's."""

from __future__ import annotations

import re
import shutil
import socket
from dataclasses import replace
from html import unescape
from pathlib import Path
from typing import Any

import httpx
import pytest
from support.harness.command_line import PROGRAM
from support.harness.node_processes import Running, called
from support.harness.waiting import PATIENCE

from chain_devnet import DevnetServer
from ledgerfed.audit.bundle import open_archive
from ledgerfed.audit.verify import verify_bundle
from ledgerfed.cli.demos.checks import check_reputation
from ledgerfed.cli.demos.forecast import _describe_gains
from ledgerfed.cli.demos.text import WIDTH
from ledgerfed.cli.evaluation.demo import TRANSIT, demo_members
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.node.runtime.chain.devnet import own_chain
from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.node.runtime.storage.member_record import remembered
from ledgerfed.protocol.replay.events import Certified
from ledgerfed.protocol.replay.words import namer
from ledgerfed.report.page import report_page

Demonstration = tuple[Path, dict[str, Any]]


def test_the_story_has_the_hashes_and_reputations_of_the_bundle(
    demonstration: Demonstration, tmp_path: Path
) -> None:
    copy, document = Path(shutil.copytree(demonstration[0], tmp_path / "copy")), demonstration[1]
    story = called("demo", "--seed", "3", "--task", "forecast", "--dir", str(copy)).out
    start, *rounds = story.split("\nRound ")
    assert document["contract"] in start
    assert "they cheat on purpose" in start
    updates = verify_bundle(Path(document["bundle"])).updates
    assert (len(rounds), len(updates)) == (3, 24)
    for row in (update.values(namer(require_founded(copy).names)) for update in updates):
        told = " ".join(rounds[row["round"] - 1].split()).replace("REJECTED", "rejected")
        line = (
            "{member} {update_hash:.10}… {verdict} {weight_value:.3f} "
            "{reputation_before_value:.2f} → {reputation_after_value:.2f}"
        )
        assert (line.format(**row) in told) == (row["round"] == 1 or row["verdict"] == "rejected")
        assert told.index(row["commit_transaction"][:10]) < told.index(row["transaction"][:10])
    assert f"{min(document['reputations']):.2f}: CONFIRMED" in story
    assert f"{max(document['reputations']):.2f}: REFUSED" in story


def test_the_story_says_which_models_and_data_are_joined_and_for_whom_that_pays(
    demonstration: Demonstration, tmp_path: Path
) -> None:
    copy = shutil.copytree(demonstration[0], tmp_path / "copy")
    story = called("demo", "--seed", "3", "--task", "forecast", "--dir", str(copy)).out
    first_round = story.split("\nRound ")[1].splitlines()
    assert max(map(len, first_round)) <= WIDTH
    table = [re.split(" {2,}", line.strip())[-2:] for line in first_round[2:11]]
    families = ("AR", "ARX", "ARMA", "local level (state space)") * 2
    modalities = ["riders" if index in TRANSIT.lacking else "riders, weather" for index in range(8)]
    rejected = {entry["node"] for entry in demonstration[1]["rounds"][0]["rejected"]}
    stated = enumerate(zip(families, modalities, strict=True))
    assert table[0] == ["model", "modalities"]
    assert table[1:] == [["-", "-"] if index in rejected else [*model] for index, model in stated]
    told = " ".join(story.split())
    assert "kinds of time series (modalities): riders, which it forecasts, and weather." in told
    assert re.search(r"Joining helps \d of 6 honest members on the test year", told)


def test_the_story_names_those_who_lose_by_joining_and_no_attacker() -> None:
    members = demo_members(0)
    honest = [member for member in members if member.attack is None]
    errors = {member: {"alone": 2.0, "together": 1.0} for member in members if member.attack}
    for member, together in zip(honest, (1.9, 2.2, 2.0), strict=False):
        errors[member] = {"alone": 2.0, "together": together}
    assert _describe_gains(errors, "the test year").startswith(
        "Joining helps 1 of 3 honest members on the test year. It lowers the RMSE of Addison by 5.0 %. "
        "It raises the RMSE of Ashland by 10.0 %. This"
    )


def test_the_report_has_the_models_and_no_section_without_content(demonstration: Demonstration) -> None:
    page = report_page(
        verify_bundle(Path(demonstration[1]["bundle"])), require_founded(demonstration[0]).names
    )
    assert "<td>Ashland</td><td>ARX</td><td>riders</td>" in page
    assert page.count("<td>not known</td><td>not known</td>") == 2, "no update of the cheats was admitted"
    assert "<h3>How good the forecasts were" not in page
    assert "No member has stated how good its forecasts were" in page


def test_the_contract_confirms_no_reputation_under_another_root(demonstration: Demonstration) -> None:
    directory, history = demonstration[0], open_archive(Path(demonstration[1]["bundle"])).history()
    first, *_, last = (event for event in history.events if isinstance(event, Certified))
    forged = replace(history, events=(replace(last, reputations=first.reputations),))
    with own_chain(directory) as url:
        check = check_reputation(JsonRpc(url), require_founded(directory), forged)
    assert check is not None
    assert (check.holds, check.document["confirmed"]) == (False, False)


def test_the_altered_copy_differs_in_one_update_and_is_refused(demonstration: Demonstration) -> None:
    bundle, copy = demonstration[1]["bundle"], demonstration[1]["altered"]["bundle"]
    honest, altered = open_archive(Path(bundle)).files, open_archive(Path(copy)).files
    (changed,) = (name for name in honest if honest[name] != altered[name])
    assert bytes.fromhex(changed[-64:]) in {row.update_hash for row in verify_bundle(Path(bundle)).updates}
    ended = called("audit", "verify", copy, "--json")
    assert (ended.code, changed[-64:] in ended.document["verdict"]) == (3, True)


def test_commands_answer_for_the_first_member(demonstration: Demonstration) -> None:
    directory, document = demonstration
    forecast = called("forecast", "--dir", str(directory), "--json").document["forecast"]
    assert forecast["ledgerfed"] == pytest.approx(document["forecasts"]["Addison"], rel=1e-5)
    assert "forecasts: riders" in called("results", "--dir", str(directory)).out
    risks = called("predict", "--dir", str(directory / "risk"), "--json").document
    assert (risks["model"], len(risks["risks"]["risk"])) == (document["risk"]["rounds"][-1]["model_hash"], 35)


def test_a_copy_answers_from_its_own_tables(demonstration: Demonstration, tmp_path: Path) -> None:
    copy = Path(shutil.copytree(demonstration[0], tmp_path / "copy"))
    series = copy / "member-tables" / "series.csv"
    series.write_text(series.read_text().replace("Addison", "Renamed"))
    forecast = called("forecast", "--dir", str(copy), "--json").document["forecast"]
    assert {*forecast["unique_id"]} == {"Renamed"}
    data = remembered(copy / "risk")
    assert {Path(place).parents[2] for place in (data.source.place, *data.modalities.values())} == {copy}


def test_the_command_in_the_risk_report_verifies_the_bundle_beside_it(demonstration: Demonstration) -> None:
    report = Path(demonstration[1]["risk"]["report"])
    text = " ".join(unescape(re.sub(r"<[^>]*>|\\", " ", report.read_text("utf-8"))).split())
    name, flags = re.findall(r"audit verify (\S+) (--genesis 0x\w+ --checkpoint 0x\w+)", text)[0]
    ended = called("audit", "verify", str(report.with_name(name)), *flags.split(), "--json")
    assert (ended.code, ended.document["trusted"]) == (0, True)


def test_it_goes_on_to_serve_its_federations_and_their_chains(
    demonstration: Demonstration, tmp_path: Path
) -> None:
    copy = shutil.copytree(demonstration[0], tmp_path / "copy", ignore=shutil.ignore_patterns("chain.url"))
    shown = ("--seed", "3", "--task", "forecast,risk", "--dir", str(copy))
    with Running(*PROGRAM, "demo", *shown, "--serve", "--port", "0", "--json") as demo:
        said = demo.expect(lambda line: "url" in line)
        assert [int(JsonRpc(url).call("eth_chainId"), 16) for url in said["chains"].values()] == [31337] * 2
        with httpx.Client(base_url=said["url"], timeout=PATIENCE) as client:
            studies = client.get("/v1/studies").json()["items"]
            for study, part in zip(studies, (said, said["risk"]), strict=True):
                last, links = part["rounds"][-1], study["links"]
                assert (study["state"], study["last_round"]) == ("finished", last["number"])
                assert last["model_hash"] in client.get(links["results"]).text
                assert client.get(links["page"]).status_code == 200
            for name, status in (("risk", 200), ("simulation", 200), ("forecast", 404)):
                assert client.get(f"/studies/risk/v1/federations/{name}").status_code == status
            page = client.get("/").text
            assert 'href="/studies/risk/overview"' in page
            assert ("simulated members and dates" in page, "just now" in page) == (True, False)
            assert f"Certified in round 3: the global model {said['rounds'][-1]['model_hash'][:10]}…" in page
            assert "<td>ARX</td><td>riders</td>" in client.get("/peers").text
            clinic = client.get("/studies/risk/v1/federations/risk/nodes/clinic-5").json()["node"]
            assert (clinic["family"], clinic["modalities"]) == (None, None)  # its updates are hidden
            risk_page = client.get("/studies/risk/overview").text
            assert ("Modalities" in risk_page, "Model family" in risk_page) == (False, False)
            assert client.get("/studies/risk/studies/forecast/overview").status_code == 404
        assert demo.end() in (0, 130)


@pytest.mark.integration
def test_a_port_that_is_taken_is_named_before_any_work(tmp_path: Path) -> None:
    with socket.create_server(("127.0.0.1", 0)) as taken:
        ended = called("demo", "--serve", "--port", str(taken.getsockname()[1]), "--dir", str(tmp_path / "w"))
    assert (ended.code, "another --port" in ended.err) == (2, True)
    assert not (tmp_path / "w").exists()


@pytest.mark.slow
def test_it_runs_on_a_chain_that_makes_blocks_by_itself(tmp_path: Path) -> None:
    with DevnetServer(block_time=2) as chain:
        ended = called("demo", "--rpc", chain.url, "--rounds", "1", "--dir", str(tmp_path / "w"), "--json")
    assert (ended.code, ended.document["verified"]) == (0, True), ended.err
