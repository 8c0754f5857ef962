"""`ledgerfed study cross-site` in members' directories."""

import json
import shutil

import pandas as pd
import pytest
from support.federations.consortium import copied, on_paper, running
from support.federations.site_studies import patients, set_policy, table_one
from support.harness.node_processes import called
from support.harness.waiting import until
from support.network import flower_apps, labelled_sites

import ledgerfed as lf
from ledgerfed.data.safetensors import read_tensors
from ledgerfed.store.site_record import entries

pytestmark = pytest.mark.slow
TERMS = ("--privacy", "open", "--purpose", "To try it")
NAMES = ("north", "south", "east")


def client(name, fault=None, kind="Site"):
    words = ["--client", f"{labelled_sites.__file__}:{kind}", "--option", f"seed={NAMES.index(name)}"]
    return [*words, "--option", f"fault={fault}"] if fault else words


def propose(sites, study="net"):
    sites.done("north", "study", "propose", study, *client("north"), "--rounds", 2, *TERMS)


def cross_site(sites, name, *words, study="net", folder="exchange"):
    return called(
        "study", "cross-site", study, str(sites.root / folder), *words, "--dir", str(sites.home(name))
    )


def take_part(sites, name, *words, fault=None, **where):
    ended = cross_site(sites, name, *client(name, fault), "--yes", "--json", *words, **where)
    assert ended.code == 0, ended.err
    return ended.document


def file_of(sites, name, suffix, study="net"):
    (file,) = (sites.root / "exchange").glob(f"{study}-*{sites.address(name).hex()}.{suffix}")
    return file


def contents(folder):
    return {file: file.read_bytes() for file in folder.rglob("*") if file.is_file() and file.suffix != ".log"}


@pytest.fixture(scope="module")
def proposed(tmp_path_factory):
    sites = on_paper(tmp_path_factory.mktemp("proposed"), NAMES)
    propose(sites)
    sites.share()
    assert cross_site(sites, "north", "--yes").code == 0
    return sites


@pytest.fixture
def sites(proposed, tmp_path):
    return copied(proposed, tmp_path)


def test_members_find_what_the_simulation_finds_and_their_studies_stay_as_they_are(sites):
    before = [contents(sites.home(name) / "studies") for name in NAMES]
    early = take_part(sites, "south", fault="reversed")
    assert early["awaited"] == ["north", "east"]
    assert early["verdicts"] == {"north": "disputed", "south": "not judged", "east": "not judged"}
    take_part(sites, "east")
    take_part(sites, "north")
    result = take_part(sites, "south", fault="reversed")
    clients = map(labelled_sites.Site, range(3), ("", "reversed", ""))
    with pytest.warns(UserWarning, match="model of 'south'"):
        simulated = lf.cross_site_evaluation(dict(zip(NAMES, clients, strict=True)))
    assert result == simulated.document() | {"awaited": []}
    assert cross_site(sites, "east").out.splitlines() == simulated.lines()
    assert read_tensors(file_of(sites, "south", "safetensors"))["0"][0] < -1
    assert [contents(sites.home(name) / "studies") for name in NAMES] == before

    corrected = take_part(sites, "south", "--again")
    assert (corrected["verdicts"]["south"], corrected["awaited"]) == ("not judged", ["north", "east"])
    assert take_part(sites, "north")["verdicts"] == dict.fromkeys(NAMES, "agrees")


def test_a_member_that_has_not_learnt_its_own_rows_is_no_evidence_at_any_site(sites):
    take_part(sites, "south", fault="climbs")
    result = take_part(sites, "north")
    assert result["agreements"]["south"]["north"] < -0.5 < 0.5 < result["agreements"]["north"]["south"]
    assert (result["verdicts"], result["warnings"]) == (dict.fromkeys(NAMES, "not judged"), [])
    assert "does not clearly beat a constant" in result["notes"][1]


def test_nothing_leaves_without_consent(sites):
    before = contents(sites.root)
    ended = cross_site(sites, "south", *client("south"))
    assert (ended.code, contents(sites.root)) == (2, before)
    assert "discloses more than an update" in ended.err
    assert "--yes" in ended.err


@pytest.mark.parametrize(
    "limit", ['tasks = ["risk"]', 'privacy = "secure-sum"', "min_patients = 5", "min_partners = 2"]
)
def test_nothing_leaves_against_the_sites_policy(sites, limit):
    sites.done("east", "study", "decline", "net")
    sites.share()
    set_policy(sites, limit, "south")
    before = contents(sites.root / "exchange")
    ended = cross_site(sites, "south", *client("south"), "--yes")
    assert (ended.code, contents(sites.root / "exchange")) == (5, before)
    assert f"({limit.split()[0]})" in ended.err


def test_the_sites_record_says_what_has_left(sites):
    (sites.home("south") / "site.toml").write_text('url = "https://node.example"\n')
    take_part(sites, "south", "--ethics", "EK 7")
    model, scores = entries(sites.home("south"))
    assert (model["action"], scores["action"]) == ("share a cross-site model", "share cross-site scores")
    assert json.loads(file_of(sites, "south", "json").read_text())["report"]["model"][2:] in model["what"]
    assert model["ethics"] == "EK 7"


def test_a_clients_error_stays_at_its_site_and_the_next_call_tries_again(sites):
    (note, *_) = take_part(sites, "south", fault="evaluate fails")["notes"]
    log = sites.record("south", "net").folder / "cross-site.log"
    assert str(log) in note
    assert "P023" in log.read_text()
    assert b"P023" not in b"".join(contents(sites.root / "exchange").values())
    assert take_part(sites, "south")["verdicts"]["north"] == "agrees"


@pytest.mark.parametrize("damage", ["score", "empty", "model", "author", "study"])
def test_a_file_that_its_author_has_not_signed_counts_for_nothing(sites, damage):
    take_part(sites, "south")
    report, model = file_of(sites, "south", "json"), file_of(sites, "south", "safetensors")
    if damage == "score":
        report.write_text(report.read_text().replace('"thousandths": ', '"thousandths": -'))
    elif damage == "empty":
        report.write_text("")
    elif damage == "model":
        model.write_bytes(model.read_bytes()[:-4] + bytes(4))
    elif damage == "author":
        shutil.copy(file_of(sites, "north", "json"), report)
    else:
        propose(sites, "other")
        sites.share()
        take_part(sites, "north", study="other")
        take_part(sites, "south", study="other")
        shutil.copy(file_of(sites, "south", "json", "other"), report)
    result = take_part(sites, "north")
    assert result["verdicts"] == dict.fromkeys(NAMES, "not judged")
    assert "is not what its author signed" in result["notes"][1]


def test_each_mistake_gets_its_remedy_and_writes_nothing(sites):
    table_one(sites, "table", patients(sites.root / "patients.csv", range(200)))
    sites.done("east", "study", "decline", "net")
    before = contents(sites.root / "exchange")
    for said, ended in {
        "--client FILE.py:NAME": cross_site(sites, "south", "--yes"),
        "let its proposer run": cross_site(sites, "south", *client("south"), "--yes", folder="empty"),
        "is a file": cross_site(sites, "south", folder="patients.csv"),
        "has the task 'statistics'": cross_site(sites, "south", study="table"),
        "takes no part": cross_site(sites, "east", *client("east"), "--yes"),
        "personal layers": cross_site(sites, "south", *client("south", kind="PersonalSite"), "--yes"),
        "cross-site.log": cross_site(sites, "south", *client("south", "fit fails"), "--yes"),
    }.items():
        assert ended.code in (2, 4, 5)
        assert said in ended.err.splitlines()[-1]
    assert contents(sites.root / "exchange") == before


def test_running_nodes_pass_the_files_on_and_then_train(tmp_path):
    with running(tmp_path, NAMES) as sites:
        propose(sites)
        until(lambda: all("net" in lf.consortium(sites.home(name)).studies for name in NAMES))
        for turn, name in enumerate((*NAMES, "north", "south")):
            result = take_part(sites, name, fault="reversed" if name == "east" else None, folder=str(turn))
            shutil.copytree(tmp_path / str(turn), tmp_path / str(turn + 1))
        assert result["verdicts"] == {"north": "agrees", "south": "agrees", "east": "disagrees"}
        for name in NAMES[1:]:
            sites.done(name, "study", "approve", "net", *client(name), "--yes")
        lf.consortium(sites.home("east")).studies["net"].wait(2, timeout=240)
        assert take_part(sites, "east", "--again", folder="5")["agreements"]["north"]["east"] > 0.5


def test_after_the_rounds_each_site_checks_the_last_model_without_sharing_its_own(tmp_path, monkeypatch):
    def confirm(question):
        if not next(answers):
            raise lf.ConfigurationError("nothing was signed or changed")

    faults = {"east": "reversed"}
    with running(tmp_path, NAMES) as sites:
        propose(sites)
        for name in NAMES[1:]:
            sites.hear(name, "proposed", "net")
            sites.done(name, "study", "approve", "net", *client(name, faults.get(name)), "--yes")
        for name in NAMES:
            lf.consortium(sites.home(name)).studies["net"].wait(2, timeout=240)
    monkeypatch.setattr("ledgerfed.cli.studies.cross_site.confirm", confirm)
    answers = iter([False])
    assert cross_site(sites, "south").code == 2
    assert not (tmp_path / "exchange").exists()

    for at, name in enumerate(NAMES, 1):
        answers = iter([True, False])
        check = cross_site(sites, name, "--json").document["last_model"]
        assert (check["round"], check["awaited"]) == (2, [*NAMES[at:]])
    (warning,) = check["warnings"]
    assert warning.startswith("the last model does not work at 'east'")
    assert {file.name.split(".", 1)[1] for file in (tmp_path / "exchange").iterdir()} == {"last.json"}

    report, answers = file_of(sites, "east", "last.json"), iter([False])
    report.write_text(report.read_text().replace('"thousandths": -', '"thousandths": '))
    printed = cross_site(sites, "north").out
    assert "is not what its author signed" in printed
    assert "east must still score" in printed


@flower_apps.needs_flower
def test_a_flower_app_takes_part_and_keeps_no_state(tmp_path):
    app = flower_apps.edited(
        flower_apps.CLIENT,
        ('"val_losses": [1.0, 2.0]', '"agreement": 0.5 if msg.content["config"].get("cross_site") else 0.0'),
    )
    sites, folder = on_paper(tmp_path, NAMES), flower_apps.write_app(tmp_path, app)
    words = ["--client", str(folder), "--python", str(flower_apps.flower_python())]
    sites.done("north", "study", "propose", "net", *words, "--option", "partition-id=0", *TERMS)
    sites.share()
    before = contents(sites.home("north") / "studies")
    for name in NAMES[:2]:
        ended = cross_site(
            sites, name, *words, "--option", f"partition-id={NAMES.index(name)}", "--yes", "--json"
        )
        assert ended.code == 0, ended.err
    assert ended.document["agreements"]["north"] == {"south": 0.5}
    assert {call["member"] for call in flower_apps.calls(folder, "train")} == {0, 1}
    assert not flower_apps.calls(folder, "save")
    assert contents(sites.home("north") / "studies") == before


@pytest.mark.torch
def test_the_transformer_finds_a_table_with_reversed_outcomes(tmp_path):
    sites = on_paper(tmp_path, NAMES)
    files = {}
    for at, name in enumerate(NAMES):
        outcomes, labs = tmp_path / f"{name}.csv", tmp_path / f"{name}-labs.csv"
        table = pd.read_csv(patients(outcomes, range(at, 1000, 3), heading="unique_id"))
        if name == "north":
            table["dead"] = 1 - table["dead"]
        table[["unique_id", "dead"]].to_csv(outcomes, index=False)
        table.drop(columns="dead").to_csv(labs, index=False)
        files[name] = str(outcomes), "--modality", f"labs={labs}"
    settings = "--task", "risk", "--target", "dead", "--client", "transformer", "--publish-units"
    sites.done("north", "study", "propose", "net", *files["north"], *settings, *TERMS)
    sites.share()
    for name in NAMES:
        ended = cross_site(sites, name, "--data", *files[name], "--yes", "--json")
        assert ended.code == 0, ended.err
    assert ended.document["verdicts"] == {"north": "disagrees", "south": "agrees", "east": "not judged"}
