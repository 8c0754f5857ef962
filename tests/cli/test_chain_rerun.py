"""`ledgerfed chain init`: what Besu needs in its files, and what a second run keeps."""

import json
import os
import textwrap
import tomllib
from pathlib import Path

import pytest
from support.harness.node_processes import called

from ledgerfed.membership.besu_settings import CONFIG_TEXT
from ledgerfed.protocol.hashing import keccak

RELEASED = json.loads(Path(__file__).with_name("released_besu.json").read_text())
LINES = RELEASED["lines"]
CONFIG_0_4_0 = RELEASED["files"]["config.toml"].replace(
    "rpc-http-enabled",
    "# Besu 26.4.0 to 26.7.0 would mine no transaction of an account without money.\n"
    "tx-pool-enable-balance-check = false\nrpc-http-enabled",
)


def _line(account, key, host):
    return f"0x{account * 20}:enode://{key * 64}@192.0.2.{host}:30303"


def _init(folder, *options):
    return called("chain", "init", *LINES, "-o", str(folder), *options)


def _files(folder):
    return {
        path.name: path.read_text()
        for path in folder.iterdir()
        if path.is_file() and path.name != ".gitignore"
    }


def _allowed(folder):
    lists = tomllib.loads((folder / "permissions.toml").read_text())
    assert lists["nodes-allowlist"] == json.loads((folder / "static-nodes.json").read_text())
    return {*lists["accounts-allowlist"], *lists["nodes-allowlist"]}


def _entries(*lines):
    return {entry for line in lines for entry in line.split(":", 1)}


@pytest.fixture
def running(tmp_path):
    """The folder of a validator that an earlier release has set up, and that has stored blocks."""
    for name, text in RELEASED["files"].items():
        (tmp_path / name).write_text(text)
    (tmp_path / "data").mkdir()
    (tmp_path / "data" / "blocks").touch()
    return tmp_path


def test_a_new_chain_has_a_released_image_bounded_logs_and_the_settings_of_a_private_chain(tmp_path):
    _init(tmp_path)
    files = _files(tmp_path)
    assert "    image: hyperledger/besu:26.8.0\n" in files["compose.yaml"]
    assert "max-size: 20m" in files["compose.yaml"]
    settings = tomllib.loads(files["config.toml"])
    assert settings["data-storage-format"] == "FOREST"
    assert settings["min-gas-price"] == 0
    # Besu refuses the layered pool's options with this pool, and by default keeps 5 transactions of a sender.
    assert {name: value for name, value in settings.items() if name.startswith("tx-pool")} == {
        "tx-pool": "SEQUENCED",
        "tx-pool-min-gas-price": 0,
        "tx-pool-no-local-priority": True,
        "tx-pool-limit-by-account-percentage": 0.15,
    }


@pytest.mark.parametrize("config", [RELEASED["files"]["config.toml"], CONFIG_0_4_0], ids=["0.3", "0.4"])
def test_earlier_settings_are_renewed_only_as_far_as_their_database_allows(running, config):
    (running / "config.toml").write_text(config)
    for _ in range(2):
        assert "for a Bonsai database" in _init(running).out
        assert _files(running)["config.toml"] == CONFIG_0_4_0
    (running / "data" / "blocks").unlink()
    _init(running)
    (running / "data" / "blocks").touch()
    assert "Bonsai" not in _init(running).out
    assert "FOREST" in _files(running)["config.toml"]
    assert "config.toml.new" not in _files(running)


@pytest.mark.parametrize("kind", ["BONSAI", "FOREST"])
@pytest.mark.parametrize("config", [None, CONFIG_0_4_0, CONFIG_TEXT], ids=["lost", "earlier", "new"])
def test_the_settings_follow_a_database_that_tells_its_format(running, config, kind):
    (running / "config.toml").unlink()
    if config:
        (running / "config.toml").write_text(config)
    metadata = json.dumps({"v2": {"format": kind, "version": 3}}, indent=2, separators=(",", " : "))
    (running / "data" / "DATABASE_METADATA.json").write_text(metadata)
    assert _init(running).code == 0
    assert tomllib.loads(_files(running)["config.toml"]).get("data-storage-format", "BONSAI") == kind


def test_a_database_that_an_edited_compose_file_keeps_elsewhere_keeps_its_format(running):
    (running / "data" / "blocks").unlink()
    compose = running / "compose.yaml"
    compose.write_text(compose.read_text().replace("- .:/chain", "- .:/chain\n      - /blocks:/chain/data"))
    _init(running)
    assert _files(running)["config.toml"] == CONFIG_0_4_0


def test_the_code_that_cancun_calls_in_each_block_writes_nothing(tmp_path):
    _init(tmp_path)
    ((address, account),) = json.loads(_files(tmp_path)["genesis.json"])["alloc"].items()
    assert (address, account["code"]) == ("0x000F3df6D732807Ef1319fB7B8bB8522d0Beac02", "0x00")  # STOP


@pytest.mark.parametrize("has_started", [True, False])
def test_an_earlier_chain_keeps_its_genesis_and_gets_the_new_settings(running, has_started):
    if not has_started:
        (running / "data" / "blocks").unlink()
    ended, genesis = _init(running), RELEASED["files"]["genesis.json"]
    _init(running / "new")
    kept = {"genesis.json": genesis} | ({"config.toml": CONFIG_0_4_0} if has_started else {})
    assert _files(running) == _files(running / "new") | kept != _files(running / "new")
    assert keccak(genesis.encode()).hex()[:16] in ended.out
    assert "a later member copies it" in ended.out


def test_no_genesis_is_written_where_a_chain_may_have_run_on_another(running):
    def refusal(*options):
        before, ended = _files(running), _init(running, *options)
        assert (ended.code, ended.err.count("\n"), _files(running)) == (5, 1, before)
        return ended.err

    assert "has run a chain" in refusal("--block-time", "5")
    (running / "genesis.json").rename(running / "moved")
    assert "copy another member's" in refusal()
    (running / "moved").rename(running / "genesis.json")
    (running / "data" / "blocks").unlink()
    (running / "config.toml").write_text('data-path = "/elsewhere"\n')
    assert "may keep a chain elsewhere" in refusal("--chain-id", "7")
    (running / "config.toml").unlink()
    assert "replaced genesis.json" in _init(running, "--chain-id", "7").out


def test_an_image_that_was_chosen_stays_until_another_is(running):
    compose = running / "compose.yaml"
    compose.write_text(compose.read_text().replace("26.3.0", "26.7.1"))
    mirrored = "mirror.example:5000/besu@sha256:" + "0" * 64
    for options, image in (
        ((), "hyperledger/besu:26.7.1"),
        (("--image", mirrored), mirrored),
        ((), mirrored),
    ):
        assert _init(running, *options).code == 0
        assert f"    image: {image}\n" in compose.read_text()
        assert "max-size" in compose.read_text()


@pytest.mark.parametrize("name", ["compose.yaml", "config.toml"])
def test_an_edited_file_is_kept_and_the_new_one_put_beside_it(running, name):
    (running / name).write_text(edited := RELEASED["files"][name] + "# ours\n")
    assert f"kept {name}, which you have edited" in _init(running).out
    assert json.loads(_init(running, "--json").out)["edited"] == [str(running / name)]
    _init(running / "new")
    new = _files(running / "new") | {"config.toml": CONFIG_0_4_0}
    assert (_files(running)[name], _files(running)[f"{name}.new"]) == (edited, new[name])


@pytest.mark.parametrize(
    "newer",
    [_line("a1", "11", 1), "0x" + "b1" * 20 + LINES[0][42:], LINES[0].replace("192.0.2.1", "192.0.2.9")],
    ids=["validator key", "account", "address"],
)
def test_a_later_line_replaces_the_members_earlier_one(running, newer):
    ended = _init(running, "--later", newer)
    assert _allowed(running) == _entries(newer, *LINES[1:])
    (lost,) = _entries(LINES[0]) - _entries(newer)
    assert f"no longer allowed: {lost}" in ended.out
    assert ("counts as failed" in ended.out) == ("enode://1111" in newer)
    assert _files(running)["genesis.json"] == RELEASED["files"]["genesis.json"]


def test_accounts_alone_change_only_the_allowlist_of_accounts(tmp_path):
    first, second = "0x" + "c1" * 20, "0x" + "c2" * 20
    _init(tmp_path)
    before = _files(tmp_path)
    given = (first, first, LINES[0][:42], "--later", f"{second[:20]}\r\n {second[20:]}".upper())
    assert "4 validators of which 1 may fail, and 2 members without a" in _init(tmp_path, *given).out
    assert _allowed(tmp_path) == _entries(*LINES, first, second)
    assert _files(tmp_path) | {"permissions.toml": before["permissions.toml"]} == before
    told = json.loads(_init(tmp_path, *given, "--remove", second.upper(), "--json").out)
    assert (told["validators"], told["members_without_validator"]) == (4, 1)
    assert (told["no_longer_allowed"], _allowed(tmp_path)) == ([second], _entries(*LINES, first))


@pytest.mark.parametrize(("removed", "left"), [(LINES[0], {LINES[0][:42]}), (LINES[0][:42], set())])
def test_a_member_with_both_kinds_of_line_loses_its_validator_or_all(running, removed, left):
    assert _init(running, "--later", LINES[0][:42], "--remove", removed).code == 0
    assert _allowed(running) == _entries(*LINES[1:]) | left


@pytest.mark.parametrize(
    "saved",
    [
        lambda line: f"{line}\r\n\r\n".encode("utf-8-sig"),
        lambda line: f"{line}\r\n".encode("utf-16"),
        lambda line: f"{line}\r".encode(),
        lambda line: f"{line}\u200b".encode(),
        lambda line: f"{textwrap.fill(line, 42)}\n".encode(),
        lambda line: f"{line[:-2]}\n{line[-2:]}\n".encode(),
    ],
    ids=["marks", "UTF-16", "CR", "no line ends", "broken after the account", "broken in the port"],
)
def test_lines_are_read_as_the_shell_gives_them_from_any_file(tmp_path, saved):
    lines = [*LINES[:2], "0x" + "c1" * 20, *LINES[2:]]
    words = b"".join(map(saved, lines)).replace(b"\0", b"").split(b"\n")
    assert called("chain", "init", *map(os.fsdecode, filter(None, words)), "-o", str(tmp_path)).code == 0
    assert _allowed(tmp_path) == _entries(*lines)


def test_founders_and_later_members_are_removed_without_another_genesis(running):
    first, second, third = _line("b5", "55", 5), _line("b5", "66", 5), _line("b7", "77", 7)
    later = ("--later", first, "--later", second, "--later", third)
    told = json.loads(
        _init(running, *later, "--remove", LINES[0][:42].upper(), "--remove", third, "--json").out
    )
    assert _allowed(running) == _entries(second, *LINES[1:])
    assert set(told["no_longer_allowed"]) == _entries(LINES[0])
    assert told["validators_not_allowed"] == ["0x" + keccak(bytes.fromhex(LINES[0][51:179]))[12:].hex()]
    assert _files(running)["genesis.json"] == RELEASED["files"]["genesis.json"]


def test_a_removed_validator_uses_up_the_one_that_may_fail(running):
    assert "4 validators of which 0 may fail" in _init(running, "--remove", LINES[0]).out


@pytest.mark.parametrize(
    ("options", "words"),
    [
        (["--remove", "0x" + "ff" * 20], "names no member"),
        ([part for line in LINES for part in ("--remove", line)], "no member would be left"),
        (["--later", LINES[0].replace("192.0.2.1", "192.0.2.2")], "the address of another"),
        (["--image", "besu\n    privileged: true"], "no name of an image"),
        (["--later", ""], "a line is empty"),
        (["--later", "north"], "no member's line"),
        (["0x" + "c1" * 19, "0x" + "c2" * 20], "no member's line"),
        (["--image", ""], "no name of an image"),
    ],
)
def test_bad_input_gets_one_line_and_changes_nothing(running, options, words):
    ended = _init(running, *options)
    assert (ended.code, ended.err.count("\n"), _files(running)) == (2, 1, RELEASED["files"])
    assert words in ended.err
