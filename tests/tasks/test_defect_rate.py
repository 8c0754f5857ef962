"""The plug-in in examples/, on the scheme `sum`: in memory, and on node processes that fail and leave."""

import ast
import json
import signal
import tomllib
from pathlib import Path

import httpx
import numpy as np
import pandas as pd
import pytest
from support.harness.command_line import PROGRAM
from support.harness.node_processes import Running, called
from support.harness.waiting import PATIENCE, until
from support.histories.second_verifier import verify_bundle

import ledgerfed as lf
from ledgerfed.data.tables.source import Source
from ledgerfed.membership.declared_sizes import with_roster
from ledgerfed.membership.federation_file import FOUNDED
from ledgerfed.membership.own_client import OwnClient
from ledgerfed.membership.settings_file import read_founder
from ledgerfed.node.runtime.proposal import Request
from ledgerfed.node.runtime.site import Site
from ledgerfed.node.runtime.summing import totals_of
from ledgerfed.node.runtime.task import task_named
from ledgerfed.node.simulation.loop import Until, play_rounds
from ledgerfed.node.simulation.sum_run import SumRun
from ledgerfed.node.training.answers import AnsweringTask
from ledgerfed.protocol.totals import DeclaredSize, progress_of

EXAMPLE = Path(__file__).parents[2] / "examples" / "defect_rate"
LOTS = {"north": 40, "south": 3, "east": 64, "west": 100, "hill": 20}
FOUR = tuple(LOTS)[:4]
SECONDS = 240


@pytest.fixture(autouse=True)
def plants(tmp_path, monkeypatch, installed):
    """Register the example as pip would from its pyproject.toml, and write generated lots."""
    project = tomllib.loads((EXAMPLE / "pyproject.toml").read_text())["project"]
    ((name, place),) = project["entry-points"]["ledgerfed.tasks"].items()
    (info := tmp_path / "packages" / "ledgerfed_defect_rate-1.0.dist-info").mkdir(parents=True)
    (info / "METADATA").write_text(f"Metadata-Version: 2.1\nName: {project['name']}\nVersion: 1.0\n")
    (info / "entry_points.txt").write_text(f"[ledgerfed.tasks]\n{name} = {place}\n")
    installed(EXAMPLE)
    installed(info.parent)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    rng = np.random.default_rng(45)
    for plant, lots in LOTS.items():
        parts = rng.integers(500, 2001, lots)
        defects = rng.binomial(parts, rng.uniform(0.01, 0.05))
        pd.DataFrame({"parts": parts, "defects": defects}).to_csv(f"{plant}.csv", index=False)


def pooled(*names):
    lots = pd.concat(pd.read_csv(f"{name}.csv") for name in names)
    rate = lots.defects.sum() / lots.parts.sum()
    spread = np.sqrt(((lots.defects / lots.parts - rate) ** 2).mean())
    return {"lots": len(lots), **lots.sum(), "rate": rate, "spread": pytest.approx(spread, rel=1e-9)}


def done(line):
    ended = called(*line.split())
    assert ended.code == 0, ended.err
    return ended.out + ended.err


def refusal(line):
    ended = called(*line.split())
    assert ended.code != 0
    assert "Traceback" not in ended.err
    return ended.err.splitlines()[-1]


def site(name, **options):
    return Site(home=Path(name), source=Source(f"{name}.csv"), tell=None, client=OwnClient(options=options))


def stake(**options):
    task = task_named("defect_rate")
    return task.stake(site("north", **options), task.settings(name="defects", members=4))


def test_the_example_imports_only_public_names():
    source = ast.walk(ast.parse((EXAMPLE / "defect_rate.py").read_text()))
    modules = {node.module for node in source if isinstance(node, ast.ImportFrom)}
    assert {name for name in modules if "ledgerfed" in name} == {"ledgerfed", "ledgerfed.tasks.interface"}


def test_the_example_hides_by_default_and_gives_the_pooled_figures():
    done("init north.csv --task defect_rate")
    task, settings = task_named("defect_rate"), read_founder(Path("federation.toml")).decisions
    planned = settings.configuration(4, 1.0)
    config = with_roster(planned, (task.stake(site(name), settings) for name in FOUR), planned.committee)
    assert config.privacy is not None
    assert [stake.size for stake in config.roster] == [64, 4, 64, 128]

    run = SumRun(config, [AnsweringTask(task.answers(site(name), config)) for name in FOUR])
    model = play_rounds(run, Until(spent=True, aborted=True), lambda *_: None).model
    ([lots], [parts], [defects]), [[squares]] = totals_of(config.plan, progress_of(model))
    found = {"lots": lots, "parts": parts, "defects": defects, "rate": defects / parts}
    assert found | {"spread": (squares / lots) ** 0.5} == pooled(*FOUR)


def test_the_examples_setting_is_a_typed_flag_a_keyword_and_a_line_of_the_file():
    assert "--most-parts" not in done("init --help")
    assert "The task defect_rate:\n  --most-parts <int>" in done("init --task defect_rate --help")
    assert "--most-parts" in done("study propose --task=defect_rate --help")
    done("init north.csv --most-parts 3000 --task defect_rate")
    lf.init("north.csv", task="defect_rate", most_parts=3000, file="second.toml")
    for file in map(Path, ("federation.toml", "second.toml")):
        assert "most_parts = 3000  # the most parts that a lot may have\n" in file.read_text()
        assert read_founder(file).decisions.configuration(4, 1.0).plan.sums[0][1].bound == 3000


def test_a_successor_takes_the_examples_setting():
    task = task_named("defect_rate")
    request = Request(
        file=Path("s.toml"), source=Source("north.csv"), name="s", members=4, options={"most_parts": 2500}
    )
    assert task.succeed(request, task.settings(name="s", members=4)).founder.decisions.most_parts == 2500


@pytest.mark.parametrize(
    ("flags", "said"),
    [
        ("--task defect_rate --most-parts many", "Invalid value for '--most-parts'"),
        ("--task defect_rate --most-parts 0", "most_parts is a whole number from 1 on, got 0"),
        ("--task defect_rate --most-parts 600", "north.csv needs lots of 1 to 600 parts"),
        ("--task defect_rate --ridge 1", "--ridge belongs to --task risk, and the task 'defect_rate' has no"),
        ("--most-parts 600", "No such option"),
    ],
)
def test_a_wrong_setting_gets_one_line_and_no_file(flags, said):
    assert said in refusal(f"init north.csv {flags}")
    assert not Path("federation.toml").exists()


def test_options_set_a_members_stake():
    assert stake(size=40, allow_restart=True) == DeclaredSize(40, True)


@pytest.mark.parametrize(
    ("options", "said"),
    [
        ({"size": 39}, "size is a whole number from 40, which holds this member's rows, to 16777216; got 39"),
        ({"size": 1 << 25}, "got 33554432"),
        ({"size": "large"}, "got 'large'"),
        ({"allow_restart": "no"}, "allow_restart is true or false, got 'no'"),
        ({"alow_restart": True}, "no option 'alow_restart'; it takes size, allow_restart, same_rows"),
    ],
)
def test_an_option_without_meaning_is_refused(options, said):
    with pytest.raises(lf.InvalidValueError, match=said):
        stake(**options)


def test_a_setting_of_other_secure_sums_is_refused():
    done("init north.csv --task defect_rate")
    file = Path("federation.toml")
    file.write_text("epsilon = 1\n" + file.read_text())
    assert "has no use for epsilon; remove it" in refusal("up --dir north")


def test_totals_that_are_missing_or_damaged_get_one_line():
    task, path = task_named("defect_rate"), Path("north/totals/model.bin")
    with pytest.raises(lf.NotFoundError, match="has no totals yet"):
        task.kept_model(Path("north"))
    path.parent.mkdir(parents=True)
    path.write_bytes(b"LFT1" + bytes(40))
    with pytest.raises(lf.ConfigurationError, match=r"cannot be read: .*; the node writes it again"):
        task.kept_model(Path("north"))


@pytest.fixture
def nodes():
    running = {}
    yield running
    for node in running.values():
        node.end(signal.SIGKILL)


def started(line):
    return Running(*PROGRAM, *line.split(), "--poll", "0.3", "--json")


def hear(node, event, words=""):
    return node.expect(lambda line: line["event"] == event and words in line["detail"], SECONDS)


def ends(node):
    return until(lambda: node.process.poll() is not None, node.last_words, seconds=SECONDS) and node.end()


def status(name):
    return json.loads(called("status", "--dir", name, "--json").out)


def concern(name, words):
    def found():
        return next((one for one in status(name)["concerns"] if words in one["what"]), None)

    return until(found, lambda: f"{words!r} in {status(name)['concerns']}", seconds=SECONDS)


def after_the_first_sum(nodes, names, privacy, options=""):
    """Found a federation whose last member has these options, and ends after round 1; north serves on."""
    *others, last = partners = names[1:]
    done(f"init north.csv --task defect_rate --members {len(names)} --privacy {privacy}")
    nodes["north"] = started("up --dir north")
    for name, more in {**dict.fromkeys(others, "--rounds 99"), last: f"--rounds 1 {options}"}.items():
        join = called("invite", name, "--dir", "north").out.removeprefix("ledgerfed ")
        nodes[name] = started(f"{join} {name}.csv --task defect_rate --dir {name} {more}")
    for name in partners:
        hear(nodes[name], "asked")
    done(f"approve {' '.join(partners)} --yes --dir north")
    assert ends(nodes[last]) == 0
    waiting = concern("north", f"Every sum needs all {len(names)} members of the roster. Not heard: {last}.")
    assert waiting["stops"]
    assert lf.open("north") == pooled(*names) | {"spread": None}


def assert_complete(nodes, names):
    for name in names[1:]:
        hear(nodes[name], "converged", "the plan is complete")
        assert ends(nodes[name]) == 0
    hear(nodes["north"], "converged")
    assert lf.open("north") == lf.open("east") == pooled(*names)
    until(lambda: len(status("north")["not_heard"]) >= 3, lambda: str(status("north")), seconds=SECONDS)
    assert (status("north")["ok"], status("north")["concerns"]) == (True, [])
    assert "the plan is complete" in done("status --dir north")
    done("audit export --dir north -o bundle.zip")
    assert "task defect_rate 1 is a plug-in" in done("audit verify bundle.zip")
    assert verify_bundle(Path("bundle.zip")).failure is None
    assert_shown(names)


def assert_shown(names):
    """The example's table is in `results` and on the dashboard, and the report has certified totals only."""
    own, *totals = called("results", "--dir", "north", "--json").document["results"]
    assert dict(zip(own["header"], *own["rows"], strict=True)) == pooled(*names)
    assert totals == called("results", "--bundle", "bundle.zip", "--json").document["results"]
    with Running(*PROGRAM, "serve", "--dir", "north", "--port", "0", "--json") as server:
        url = server.expect(lambda line: "url" in line, SECONDS)["url"]
        until(lambda: own["title"] in httpx.get(f"{url}/results", timeout=PATIENCE).text, server.last_words)
    done("audit report --dir north -o report.html")
    report = Path("report.html").read_text()
    assert (totals[0]["title"] in report, own["title"] in report) == (True, False)


@pytest.mark.slow
@pytest.mark.integration
@pytest.mark.parametrize("privacy", ["secure-sum", "open"])
def test_nodes_wait_for_a_member_that_is_down_has_other_rows_or_is_killed(nodes, privacy):
    after_the_first_sum(nodes, FOUR, privacy)
    file = Path("west.csv")
    rows = file.read_text()
    file.write_text(rows + "900,7\n")
    nodes["west"] = started("up --dir west")
    assert "the plan waits for it" in concern("west", "rows differ from those of its earlier")["remedy"]
    assert concern("north", "Heard, but skipping rounds: west.")["stops"]
    nodes["west"].kill()

    file.write_text(rows)
    nodes["west"] = started("up --dir west")
    hear(nodes["west"], "commit")
    nodes["west"].kill()
    nodes["west"] = started("up --dir west --rounds 99")
    assert_complete(nodes, FOUR)


@pytest.mark.slow
@pytest.mark.integration
def test_nodes_start_again_without_a_member_that_has_agreed_once_all_accept(nodes):
    after_the_first_sum(nodes, tuple(LOTS), "secure-sum", "--option allow_restart=true")
    for name in FOUR:
        assert "the plan starts again without hill, which has agreed" in done(f"remove hill --dir {name}")
    for name in FOUR:
        hear(nodes[name], "terms", "falls from 5 to 4")
        (offer,) = json.loads(called("terms", "--dir", name, "--json").out)["changes"]
        done(f"terms accept {offer['id']} --dir {name}")
    assert_complete(nodes, FOUR)


@pytest.mark.slow
@pytest.mark.integration
def test_nodes_halt_without_a_member_that_has_not_agreed(nodes):
    after_the_first_sum(nodes, tuple(LOTS), "open")
    weak_points = status("north")["single_points_of_failure"]
    assert [one["kind"] for one in weak_points if "whole roster" in one["what"]] == ["fixed-roster"]
    founded = Path("north", FOUNDED).read_bytes()
    assert "remove it all the same with --halt" in refusal("remove hill --dir north")
    assert not Path("next.json").exists()
    assert Path("north", FOUNDED).read_bytes() == founded

    for name in FOUR:
        assert "without hill the plan halts for good" in done(f"remove hill --halt --dir {name}")
    halted = concern("east", "The plan is halted: hill left without having agreed to a restart.")
    assert status("east")["concerns"] == [halted]
    hear(nodes["east"], "no update", "the plan is halted: hill left")

    nodes["east"].kill()
    (kept := Path("east/totals/model.bin")).unlink()
    nodes["east"] = started("up --dir east")
    until(kept.exists, nodes["east"].last_words, seconds=SECONDS)
    assert lf.open("east") == pooled(*LOTS) | {"spread": None}
