"""A founder chooses secure sums, partners are shown them, and nobody is led into open updates."""

from __future__ import annotations

import shlex
from dataclasses import replace
from pathlib import Path

import pytest
from support.harness.node_processes import called
from support.risk.risk_files import write_site

import ledgerfed as lf
from ledgerfed.data.tables.source import Source
from ledgerfed.errors import ConfigurationError, ConflictError
from ledgerfed.membership import join_client
from ledgerfed.membership.endpoint_note import EndpointNote, write_endpoint_note
from ledgerfed.membership.epochs import with_newcomer, without_place
from ledgerfed.membership.federation_file import FOUNDED, FederationFile, write_federation_file
from ledgerfed.membership.invitation import Invitation
from ledgerfed.membership.secure_settings import SecureSettings, hides_less
from ledgerfed.membership.settings_file import read_founder
from ledgerfed.node.runtime.members.owner import require_next_epoch
from ledgerfed.node.runtime.progress import CallbackReporter
from ledgerfed.node.runtime.storage.directory import Startup, own_signer, remember
from ledgerfed.protocol.federation import Federation
from ledgerfed.tasks.risk.founding import settled_basis, shown_basis
from ledgerfed.tasks.risk.settings import RiskDecisions
from ledgerfed.transport import Links, Peer

INIT = "init outcomes.csv --task risk --modality patients=patients.csv --publish-units"
SECURE = f"{INIT} --privacy secure-sum"
FILE, HOME = Path("federation.toml"), Path("ledgerfed-node")
TABLE = Path(__file__).parents[2] / "docs" / "tutorial" / "north.csv"

pytestmark = pytest.mark.integration  # `init` looks for free ports


@pytest.fixture(autouse=True)
def _site(tmp_path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    write_site(tmp_path, 0)


def run(line: str):
    ended = called(*shlex.split(line))
    assert ended.code == 0, ended.err
    return ended


def refusal(line: str) -> str:
    ended = called(*shlex.split(line))
    assert (ended.code != 0, ended.err.count("\n")) == (True, 1), ended.err
    return ended.err


def edit(old: str, new: str) -> None:
    assert old in FILE.read_text()
    FILE.write_text(FILE.read_text().replace(old, new))


def decided(members: int = 7) -> RiskDecisions:
    run(f"{SECURE} --members {members}")
    founder = read_founder(FILE)
    return replace(founder.decisions, basis=shown_basis(HOME, founder, CallbackReporter(lambda _: None)))


@pytest.mark.parametrize(("privacy", "min_units"), [("secure-sum", 2), ("open", 5)])
def test_a_basis_with_the_min_units_of_0_5_0_is_kept_until_the_founding_only_if_hidden(privacy, min_units):
    run(f"{INIT} --privacy {privacy} --members 4")
    founder, quiet = read_founder(FILE), CallbackReporter(lambda _: None)
    HOME.mkdir(exist_ok=True)
    settled_basis(HOME, replace(founder, plan=replace(founder.plan, min_units=2)), quiet)
    assert settled_basis(HOME, founder, quiet).min_units == min_units


def peer(index: int) -> Peer:
    return Peer(bytes([index + 1]) * 20, name=f"m{index}")


def file_of(decisions: RiskDecisions) -> FederationFile:
    config = decisions.configuration(decisions.members, 1.0)
    peers = tuple(map(peer, range(decisions.members)))
    return FederationFile(Federation(1337, b"\x09" * 20), 1, bytes(32), config, peers)


def test_updates_are_hidden_unless_the_founder_chooses_and_init_names_the_price() -> None:
    said = run(INIT).out
    assert "an adaptive poisoner, which passes that test, is limited and not named" in said
    assert run("config show --json").document["privacy"]["mode"] == "secure-sum"
    FILE.unlink()
    assert "read each member's update" in run(f"{INIT} --privacy open").out
    assert "privacy" not in run("config show --json").document
    assert read_founder(FILE).decisions.document()["privacy"] is None
    notes = lf.init(TABLE, target="visits", file="shop.toml")
    assert any("nobody is rejected or named for its values" in note for note in notes)


@pytest.mark.slow_after_first
@pytest.mark.parametrize(("members", "holders", "least"), [(4, 4, 3), (6, 6, 3), (7, 7, 5), (20, 7, 5)])
def test_seven_members_hold_the_shares_and_fewer_are_told_what_is_left(members, holders, least) -> None:
    said = run(f"{SECURE} --members {members}").out
    shown = run("config show --json").document
    assert (len(shown["committee"]), shown["min_updates"]) == (holders, least)
    assert "declares in public its cases, its rounded curvature" in said
    assert "one more sum shows how the features vary together" in said
    assert (f"any 2 of the {holders} holders together can read every update" in said) == (members < 7)


def test_forecasts_take_the_mode_and_its_settings_from_python_too() -> None:
    lf.init(TABLE, target="visits", members=12, privacy="secure-sum")
    edit('holders = "auto"', "holders = 10")
    edit('min_members = "auto"', "min_members = 9")
    edit('min_cases = "auto"', "min_cases = 40")
    shown = run("config show --json").document
    assert (len(shown["committee"]), shown["min_updates"], shown["privacy"]["min_cases"]) == (10, 9, 40)


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    ("old", "new", "words"),
    [
        ('= "secure-sum"', '= "secure"', "got 'secure'"),
        ('= "secure-sum"', "= true", "got True"),
        ('privacy = "secure-sum"', "privacy_mode = 'secure-sum'", "privacy_mode"),
        ("[own]", '[own]\nprivacy = "secure-sum"', "move it above [own]"),
        ('holders = "auto"', "holders = 14", "from 2 to 13, got 14"),
        ('holders = "auto"', "holders = 8", "there are 7 members"),
        ('min_members = "auto"', "min_members = 4", "from 5 to 7, got 4"),
        ('min_cases = "auto"', 'min_cases = "many"', "got 'many'"),
    ],
)
def test_a_mistake_in_the_settings_gets_one_line(old: str, new: str, words: str) -> None:
    run(f"{SECURE} --members 7")
    edit(old, new)
    assert words in refusal("config show")


@pytest.mark.slow
def test_an_epsilon_asks_for_sums_with_noise_and_partners_read_the_same_terms() -> None:
    assert "epsilon 4 and delta" in run(f"{INIT} --epsilon 4 --members 12").out
    edit('delta = "auto"', "delta = 1e-7")
    shown = run("config show --json").document
    noise = shown["privacy"]["noise"]
    assert (float(noise["epsilon"]), float(noise["delta"]), shown["min_updates"]) == (4, 1e-7, 9)
    founder = read_founder(FILE)
    own = replace(founder.decisions, basis=shown_basis(HOME, founder, CallbackReporter(lambda _: None)))
    file = file_of(own)
    told = RiskDecisions.from_document(own.in_force(file.config, 12).document())
    assert told.configuration(12, 1.0) == file.config
    weaker = replace(told, privacy=replace(told.privacy, epsilon="8"))
    assert hides_less(weaker.configuration(12, 1.0), file.config)
    edit("epsilon = 4.0", "epsilon = 4.0\nbatches = 5")
    assert "remove batches" in refusal("config show")


@pytest.mark.parametrize(
    ("line", "words"),
    [
        (f"{INIT} --privacy secret", "got 'secret'"),
        (f"{INIT} --epsilon 1 --privacy open", "needs --privacy secure-sum"),
        (f"{INIT} --epsilon -1", "got '-1.0'"),
        (f"{INIT} --epsilon 1000", "got 1000"),
        (f"init {TABLE} --target visits --epsilon 1", "belongs to --task risk"),
    ],
)
def test_init_refuses_in_one_line_and_writes_nothing(line: str, words: str) -> None:
    assert words in refusal(line)
    assert not FILE.exists()


def test_the_founders_size_is_published_only_to_a_power_of_two() -> None:
    decisions = replace(decided(), fit="one-pass")
    sized, of_few_events = (decisions.sized(219, 33, events).privacy for events in (33, 2))
    assert (sized.cases, sized.patients, sized.batches, of_few_events.batches) == (256, 32, 3, 1)


def test_status_backup_and_restore_say_what_the_mode_means() -> None:
    secure = file_of(decisions := decided())
    own_signer(HOME)
    write_federation_file(HOME / FOUNDED, secure)
    assert run("status --json").document["privacy"] == "secure-sum"
    assert "any 3 of the 7 holders" in run("status").out
    assert run("status --json").document["fit"] is None
    assert "used in every fit so far" in run("backup kept --no-passphrase").out
    assert "used in every fit so far" in run("restore kept --dir again").out
    write_federation_file(HOME / FOUNDED, file_of(replace(decisions, fit=None)))
    assert "fit" not in run("status --json").document
    assert "sends none of the values" in run("backup one-pass --no-passphrase").out
    assert "sends none of the values" in run("restore one-pass --dir third").out
    opened = replace(secure, configuration=replace(secure.config, privacy=None))
    with pytest.raises(ConfigurationError, match="found a new federation"):
        require_next_epoch(Path("next.json"), opened, secure)


def test_the_invitation_names_the_mode() -> None:
    run(SECURE)
    assert Invitation.from_text(lf.invite("south")).is_secure
    edit('= "secure-sum"', '= "open"')
    assert not Invitation.from_text(lf.invite("south")).is_secure


@pytest.mark.slow_after_first
@pytest.mark.parametrize("lie", ["open terms", "open file", "fewer holders", "one pass"])
def test_a_partner_refuses_a_federation_that_hides_less_than_it_was_told(lie: str, monkeypatch) -> None:
    secure = decided()
    real = replace(secure, privacy=SecureSettings(holders=4) if lie == "fewer holders" else None)
    if lie == "one pass":
        real = replace(secure, fit=None)
    told = real if lie == "open terms" else secure
    welcome = join_client.Welcome("member", told, "http://127.0.0.1:1", file_of(real))
    monkeypatch.setattr(join_client, "ask", lambda *_, **__: welcome)
    events: list[lf.NodeEvent] = []
    with pytest.raises(ConfigurationError, match=r"sends nothing|Nothing was sent"):
        lf.join(
            lf.invite("south"),
            "outcomes.csv",
            modalities={"patients": "patients.csv"},
            directory="south",
            on_event=events.append,
        )
    assert not Path("south", FOUNDED).exists()
    assert [event.name for event in events[:1]] == ([] if lie == "open terms" else ["privacy"])


def test_a_node_whose_settings_say_secure_does_not_start_in_an_open_federation() -> None:
    secure = decided()
    for home in (HOME, Path("south")):
        own_signer(home)
        write_federation_file(home / FOUNDED, file_of(replace(secure, privacy=None)))
    assert 'founded with privacy = "open"' in refusal("up")
    remember(Path("south"), Startup("http://127.0.0.1:1", None, Source("outcomes.csv"), 1, 1, Links()))
    write_endpoint_note(Path("south"), EndpointNote(secure, ""))
    assert "sends nothing" in refusal("up --dir south")


def test_the_holders_grow_to_seven_and_sums_never_shrink_by_themselves() -> None:
    file = file_of(decided(4))
    assert without_place(file, 1).config.min_updates == 3
    sizes = []
    for index in range(4, 9):
        file = with_newcomer(file, peer(index))
        sizes.append((len(file.config.committee), file.config.min_updates))
    assert sizes == [(5, 3), (6, 3), (7, 5), (7, 5), (7, 5)]
    file = without_place(file, 2)
    assert file.config.committee == (0, 1, 3, 4, 5, 6, 7)
    file = without_place(without_place(file, 3), 4)
    assert (len(file.config.committee), file.config.min_updates) == (6, 5)
    with pytest.raises(ConflictError, match="lower min_updates"):
        without_place(file, 5)
