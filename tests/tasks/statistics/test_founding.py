"""A study from `init` to a node's directory, as its founder and a partner go about it."""

from __future__ import annotations

import json
import re
import stat
import threading
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

import pytest
from support.chain.keyed_endpoint import answering
from support.harness.node_processes import called

import ledgerfed as lf
from ledgerfed.data.tables.source import Source
from ledgerfed.errors import ConfigurationError, InvalidValueError, NotFoundError
from ledgerfed.ledger.keys import demo_key
from ledgerfed.membership.declared_sizes import founding_roster
from ledgerfed.membership.federation_file import FOUNDED, FederationFile, write_federation_file
from ledgerfed.membership.invitation import Invitation
from ledgerfed.membership.invitees import Invitee, Invitees
from ledgerfed.membership.join_server import Host
from ledgerfed.membership.settings_file import read_founder
from ledgerfed.node.runtime.progress import CallbackReporter
from ledgerfed.node.runtime.site import Site
from ledgerfed.node.runtime.storage.directory import own_signer
from ledgerfed.node.runtime.storage.withdrawal_record import read_record
from ledgerfed.node.runtime.studies.running.limits import SiteLimits
from ledgerfed.node.runtime.task import task_named
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.statistics.analysis_plan import read_plan
from ledgerfed.protocol.totals import DeclaredSize
from ledgerfed.tasks.statistics.snapshot import SNAPSHOT, settle_rows, snapshot_rows
from ledgerfed.transport import Peer

TABLE = "age,arm,days,dead,ward\n" + "".join(
    f"{41.25 + n},{('control', 'treated')[n % 2]},{7 * n},{('yes', 'no')[n % 3 > 0]},Zinnia\n"
    for n in range(11)
)
PLAN = """\
min_cell = 3
[columns]
age = {range = [18, 110.5]}
arm = {levels = ["control", "treated"]}
days = {range = [0, 400]}
dead = {levels = ["no", "yes"]}
[[analysis]]
name = "table1"
kind = "describe"
columns = ["age"]
by = "arm"
[[analysis]]
name = "hazards"
kind = "cox"
formula = "days ~ age + C(arm)"
event = "dead"
"""
FILE, HOME = Path("federation.toml"), Path("ledgerfed-node")
INIT = ("init", "north.csv", "--task", "statistics")


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("north.csv").write_text(TABLE)
    Path("plan.toml").write_text(PLAN)


def ok(*arguments: str):
    ended = called(*arguments)
    assert ended.code == 0, ended.err
    return ended


def refusal(*arguments: str) -> str:
    ended = called(*arguments)
    assert (ended.code != 0, ended.err.count("\n")) == (True, 1), ended.err
    return ended.err


def found_by_hand() -> FederationFile:
    """Write the federation file that the founding would, with three more members."""
    ok(*INIT, "--option", "plan=plan.toml")
    addresses = [own_signer(HOME).address, *(demo_key(5, index).address for index in range(3))]
    peers = [Peer(address, name=f"site{index}") for index, address in enumerate(addresses)]
    planned = read_founder(FILE).decisions.configuration(4, 1.0)
    config = founding_roster(planned, [replace(peer, stake=DeclaredSize(16)) for peer in peers])
    file = FederationFile(Federation(31337, b"\x07" * 20), 3, b"\x01" * 32, config, tuple(peers))
    write_federation_file(HOME / FOUNDED, file)
    return file


def test_a_template_says_that_its_column_names_were_read_as_windows_1252():
    Path(INIT[1]).write_text(TABLE.replace("age", "âge"), "cp1252")
    assert "was read as Windows-1252" in ok(*INIT).out
    assert '# "âge" = {range = []}' in FILE.read_text("utf-8")


def test_the_template_has_the_founders_column_names_and_no_value_and_its_examples_work():
    assert "FILL IN" in ok(*INIT).out
    text = FILE.read_text()
    assert "# age = {range = []}\n# arm = {levels = []}\n" in text
    assert not re.search(r"41\.25|51\.25|Zinnia", text)
    assert "the plan has no analysis yet; fill in" in refusal("config", "show")

    head, examples = text.split("# [[analysis]]", 1)
    codebook = PLAN.split("[columns]\n")[1].split("[[analysis]]")[0]
    examples = "[[analysis]]" + re.sub(r"(?m)^# ", "", examples).replace(', "sex"', "")
    FILE.write_text(head.replace("\n[columns]\n", f"\n[columns]\n{codebook}") + examples)
    assert [one.name for one in read_founder(FILE).decisions.plan.analyses] == [
        *("table1", "survival", "odds", "hazards")
    ]


def test_a_plan_is_copied_in_and_shown_and_sums_are_secure_unless_the_founder_says_open():
    ok(*INIT, "--option", "plan=plan.toml", "--option", "size=100")
    founder, shown = read_founder(FILE), ok("config", "show").out
    assert (founder.decisions.plan.min_cell, founder.client.options) == (3, {"size": 100})
    assert "hazards: Cox regression days ~ age + C(arm) with the event dead" in shown
    assert "age (18 to 110.5)" in shown
    assert "your size would be 100" in shown
    assert "ward" not in json.dumps(founder.decisions.document())
    FILE.write_text(re.sub(r"(?m)^privacy = .*", "", FILE.read_text()))
    assert read_founder(FILE).decisions.privacy is not None

    ok(*INIT, "--option", "plan=plan.toml", "--privacy", "open", "--file", "open.toml")
    assert "every site's own figures are public" in ok("config", "show", "--file", "open.toml").out


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize(
    ("right", "wrong", "said"),
    [
        ("[[analysis]]", "[[analyses]]", "'analyses' is no setting of a study; write analysis"),
        ('"describe"', "describe", 'a text needs straight quotes, as in "control"'),
        ("\n[columns]", "\n[columns]\n[columns]", "a table begins twice"),
        ("min_cell = 3", "mincell = 3", "'mincell' is no setting of a study; write min_cell"),
        ("min_cell = 3", "min_cases = 3", "has no use for min_cases; remove it"),
        ("min_cell = 3", "epsilon = 3", "has no use for epsilon; remove it"),
        ("min_cell = 3", 'plan = "plan.toml"', "'plan' is no setting of a study"),
        ("\n[columns]", "\nmin_cell = 9\n[columns]", "min_cell concerns all members; move it above [own]"),
        ("\n[columns]", "\n[columns]\nmin_cell = 9", "min_cell holds for the whole plan; move it"),
        (
            "\n[columns]",
            "\nallow_restart = true\n[columns]",
            "write options = {allow_restart = …} below [own]",
        ),
        ("\n[columns]", "\noptions = {sise = 64}\n[columns]", "'sise' is no option of a study; write size"),
        ("\n[columns]", "\noptions = {size = 8}\n[columns]", "size is a whole number from 11"),
        ("\ndays = {range = [0, 400]}", "", "days = {range ="),
        ("\nage = {range = [18, 110.5]}", "\nage = {range = [18, 45]}", "45.25"),
    ],
)
def test_a_mistake_in_the_founders_file_gets_one_line_from_config_show_and_from_up(right, wrong, said):
    ok(*INIT, "--option", "plan=plan.toml")
    assert right in FILE.read_text()
    FILE.write_text(wrong.join(FILE.read_text().rsplit(right, 1)))
    assert said in refusal("config", "show")
    assert said in called("up").err.splitlines()[-1]


@pytest.mark.parametrize(
    ("arguments", "said"),
    [
        (("--task", "risk", "--option", "plan=plan.toml"), "belongs to --task statistics"),
        (("--target", "dead"), "the plan names; leave out --target"),
        (("--modality", "labs=north.csv"), "leave out --modality"),
        (("--client", "a.py:b"), "leave out --client"),
        (("--predictors", "age"), "--predictors belongs to --task risk"),
        (("--epsilon", "1"), "--epsilon belongs to --task risk"),
        (("--option", "plan=nowhere.toml"), "there is no nowhere.toml; correct --option plan=FILE"),
        (("--option", "plan=north.csv"), "north.csv cannot be read"),
        (("--option", "plans=plan.toml"), "'plans' is no option of a study; write plan"),
    ],
)
def test_init_refuses_what_a_study_has_no_use_for_and_writes_nothing(arguments, said):
    assert said in refusal(*INIT, *arguments)
    assert not FILE.exists()


@contextmanager
def door(file: FederationFile | None = None):
    """Yield an invitation to the study of FILE, and its inviter's guest book."""
    founder, secret, book = demo_key(8, 0), bytes(16), Invitees(HOME)
    book.change("south", lambda _: Invitee(secret))
    host = Host(founder, book, read_founder(FILE).decisions, "http://127.0.0.1:1", lambda: file)
    with answering(lambda _, question: (200, json.loads(host.answer(question)))) as url:
        yield Invitation("south", url, founder.address, secret).to_text(), book


def heard_until_asked(invitation: str, table: str, **given) -> dict[str, str]:
    heard, stop = {}, threading.Event()

    def note(event) -> None:
        heard[event.name] = f"{heard.get(event.name, '')} {event.detail}"
        if event.name == "waiting":
            stop.set()

    lf.join(invitation, table, directory="south", stop=stop, on_event=note, **given)
    return heard


@pytest.mark.integration
def test_a_partner_hears_plan_terms_and_size_before_it_asks_and_the_approver_sees_the_size():
    ok(*INIT, "--option", "plan=plan.toml")
    own_signer(HOME)
    with door() as (invitation, book):
        heard = heard_until_asked(invitation, "north.csv", options={"allow_restart": True})
    before = [*heard][: [*heard].index("asked")]
    assert {"privacy", "analysis", "codebook", "disclosure", "size"} <= {*before}
    assert "table1: Table 1 of age, by arm" in heard["analysis"]
    assert "counts below 3 are redacted" in heard["disclosure"]
    assert "your size is 16" in heard["size"]
    assert book.read()["south"].node.stake == DeclaredSize(16, allows_restart=True)
    approved = ok("approve", "south", "--yes", "--json")
    assert "south states the size 16, and allows a restart without it" in approved.err
    assert approved.document["guests"]["size"] == ["16"]


@pytest.mark.integration
def test_a_partner_that_waits_for_the_founding_withdraws_by_its_own_table():
    Path("south.csv").write_text("".join(write_table_with_ids()).replace("\nP", "\nS"))
    ok(*INIT, "--option", "plan=plan.toml")
    own_signer(HOME)
    with door() as (invitation, _):
        heard_until_asked(invitation, "south.csv")
    assert "your table has no 'P4'" in called("withdraw", "P4", "--dir", "south").err
    assert "reached; it is not founded yet" in ok("withdraw", "S4", "--dir", "south").out
    assert read_record(Path("south")).has("S4")


@pytest.mark.integration
def test_a_partner_whose_table_does_not_fit_asks_for_nothing():
    ok(*INIT, "--option", "plan=plan.toml")
    Path("south.csv").write_text(TABLE.replace("treated", "placebo", 1))
    with door() as (invitation, book):
        ended = called("join", invitation, "south.csv", "--dir", "south")
        assert ended.code != 0
        assert "'placebo'" in ended.err.splitlines()[-1]
        assert "name your table" in called("join", invitation, "--task", "statistics", "--dir", "south").err
    assert book.read()["south"].node is None


@pytest.mark.integration
@pytest.mark.parametrize("table", ["north.csv", ""])
def test_a_later_member_hears_that_its_size_is_0_states_none_and_needs_no_table(table):
    with door(found_by_hand()) as (invitation, book):
        heard = heard_until_asked(invitation, table)
    assert "your size is 0" in heard["size"]
    assert "totals over all 4 members" in heard["privacy"]
    assert book.read()["south"].node.stake is None


def digest_in(home: Path, file: FederationFile, heard: list) -> bytes:
    site = Site(home=home, source=Source("north.csv"), tell=CallbackReporter(heard.append))
    return task_named("statistics").answers(site, file.config).digest


def test_a_node_answers_from_its_private_snapshot_whatever_becomes_of_the_table():
    file, heard = found_by_hand(), []
    first = digest_in(HOME, file, [])
    assert stat.S_IMODE((HOME / SNAPSHOT).stat().st_mode) == 0o600
    assert (digest_in(HOME, file, heard), heard) == (first, [])
    Path("north.csv").write_text(TABLE.replace("41.25", "41.5"))
    assert digest_in(HOME, file, heard) == first
    Path("north.csv").unlink()
    assert digest_in(HOME, file, heard) == first
    assert [event.detail[:22] for event in heard] == ["your table has changed", "your table cannot be u"]


def test_a_table_that_has_outgrown_its_size_makes_no_snapshot():
    file = found_by_hand()
    Path("north.csv").write_text(TABLE + TABLE.partition("\n")[2])
    with pytest.raises(InvalidValueError, match="22 rows by now, and you joined with the size 16"):
        digest_in(HOME, file, [])
    assert not (HOME / SNAPSHOT).exists()


def test_a_backup_has_the_snapshot_and_no_command_overwrites_it():
    file = found_by_hand()
    first = digest_in(HOME, file, [])
    assert "the snapshot of the member's rows" in ok("backup", "backup.zip", "--no-passphrase").out
    assert SNAPSHOT in refusal("backup", str(HOME / SNAPSHOT))
    Path("north.csv").write_text(TABLE.replace("41.25", "41.5"))
    ok("restore", "backup.zip", "--dir", "again")
    assert digest_in(Path("again"), file, []) == digest_in(HOME, file, []) == first
    assert stat.S_IMODE(Path("again", SNAPSHOT).stat().st_mode) == 0o600


def test_the_founded_plan_holds_when_the_founder_edits_its_file():
    file, heard = found_by_hand(), []
    FILE.write_text(FILE.read_text().replace("min_cell = 3", "min_cell = 1"))
    founder = task_named("statistics").found(HOME, read_founder(FILE), CallbackReporter(heard.append))
    assert founder.decisions.basis() == file.config.basis
    assert "a new plan needs a new --dir" in heard[0].detail


def write_table_with_ids():
    header, *rows = TABLE.splitlines()
    lines = [f"patient_id,{header}\n", *(f"P{n},{row}\n" for n, row in enumerate(rows))]
    Path("north.csv").write_text("".join(lines))
    return lines


def test_a_single_federation_leaves_out_whoever_withdraws_before_its_first_answer():
    lines = write_table_with_ids()
    config = found_by_hand().config
    site = Site(home=HOME, source=Source("north.csv"), tell=CallbackReporter(lambda _: None))
    SiteLimits(site, config, own_signer(HOME).address)  # as the node does when it starts

    def answered():
        return len(snapshot_rows(site, read_plan(config.basis)))

    assert [answer.reach for answer in lf.consortium(HOME).withdraw("p0").studies] == ["reached"]
    assert answered() == 10
    Path("north.csv").write_text("".join(lines[:-1]))  # its row is deleted first, and is in the snapshot
    assert "reached; none of its sums has the patient" in ok("withdraw", "P10").out
    assert answered() == 9
    settle_rows(site)
    assert "not reached; " in ok("withdraw", "P5").out
    assert "not reached; " in ok("withdraw", "P5").out
    assert "reached; none of its sums has the patient" in ok("withdraw", "P10").out
    assert "cannot be searched" not in called("withdraw", "P50").err
    assert answered() == 9


def test_a_patient_who_withdraws_before_the_founding_is_in_no_answer():
    write_table_with_ids()
    ok(*INIT, "--option", "plan=plan.toml")
    assert "no node has been started in nod" in called("withdraw", "P3", "--dir", "nod").err
    assert not Path("nod").exists()
    own_signer(HOME)
    assert (
        "no 'P30' among the ids in 'patient_id', so nobody was withdrawn"
        in called("withdraw", "P3", "P30").err
    )
    assert "reached; it is not founded yet" in ok("withdraw", "P4").out
    FILE.unlink()
    assert "it is enough to delete the patient's rows" in called("withdraw", "P5").err
    config = found_by_hand().config
    site = Site(home=HOME, source=Source("north.csv"), tell=CallbackReporter(lambda _: None))
    assert len(snapshot_rows(site, read_plan(config.basis))) == 10


def test_before_the_founding_a_withdrawal_goes_by_the_column_that_the_plan_names():
    header, *rows = write_table_with_ids()
    Path("north.csv").write_text("".join([f"child,{header}", *(f"C{n},{row}" for n, row in enumerate(rows))]))
    Path("plan.toml").write_text(f'id_col = "child"\n{PLAN}')
    ok(*INIT, "--option", "plan=plan.toml")
    own_signer(HOME)
    assert "no 'P4' among the ids in 'child', so nobody was withdrawn" in called("withdraw", "P4").err
    ok("withdraw", "C4")
    FILE.unlink()
    site = Site(home=HOME, source=Source("north.csv"), tell=CallbackReporter(lambda _: None))
    assert len(snapshot_rows(site, read_plan(found_by_hand().config.basis))) == 10


def test_before_the_first_sum_a_member_sees_the_sizes_and_that_all_analyses_run():
    found_by_hand()
    member = lf.open(HOME)
    assert member.status == {"table1": "running", "hazards": "running"}
    assert member.sizes == {f"site{index}": 16 for index in range(4)}
    assert dict(member.results) == {}
    with pytest.raises(NotFoundError, match="'hazards' is still running"):
        member.results["hazards"]
    with pytest.raises(ConfigurationError, match=r"use `lf.consortium\(DIRECTORY\).withdraw"):
        member.withdraw("p1")
    assert "site0 16, site1 16" in ok("config", "show").out
    assert "(min_cell) is 3" in ok("terms").out
    assert called("status", "--json").document["roster"][0] == {
        "member": "site0",
        **DeclaredSize(16).document(),
    }


@pytest.mark.parametrize(
    "command",
    [
        ("forecast",),
        ("predict", "north.csv"),
        ("model",),
        ("models", "--dir", str(HOME)),
        ("models", "--export", "m"),
    ],
)
def test_the_commands_of_other_tasks_point_to_the_results(command):
    found_by_hand()
    assert "`ledgerfed results`" in refusal(*command)
