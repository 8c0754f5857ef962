"""`key new` and `key show` with keystores and variables, and what help says of released spellings."""

from __future__ import annotations

import json
import shutil
from pathlib import Path

import pytest
from support.federations.keystore_nodes import address, key, says
from support.harness.node_processes import called

from ledgerfed.ledger.keys import demo_key, write_keystore


@pytest.fixture(autouse=True)
def elsewhere(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("password").write_text("correct horse\nthe second line does not count\n")


@pytest.mark.ci
def test_a_new_key_is_private_hard_to_guess_at_and_never_overwritten() -> None:
    made = called("key", "new", "keys/north.json", "--password-file", "password", "--json")
    path = Path("keys/north.json")
    assert (made.code, made.document["keystore"]) == (0, str(path))
    assert path.stat().st_mode & 0o777 == 0o600
    before = path.read_text()
    assert json.loads(before)["crypto"]["kdfparams"]["n"] == 1 << 18
    shown = called("key", "show", str(path), LEDGERFED_KEY_PASSWORD_FILE="password")
    assert shown.out == made.document["address"] + "\n"
    for existing in (str(path), "password"):
        says(called("key", "new", existing, "--password-file", "password"), 2, "never overwritten")
    assert path.read_text() == before


def test_a_keystore_that_does_not_open_is_one_line_and_no_key_is_made() -> None:
    write_keystore(Path("key.json"), demo_key(5, 1).private_key, "correct horse")
    shown = called("key", "show", "key.json", "--password-file", "password", "--json", **key(0))
    assert shown.document["address"] == address(1)
    says(called("key", "show", "none.json", "--password-file", "password"), 4, "no key file none.json")
    says(called("key", "show", "key.json", "--password-file", "none"), 2, "password file none")
    says(called("key", "show", "key.json"), 2, "--password-file")
    says(called("key", "show", "--password-file", "password"), 2, "no key to sign with")
    says(called("key", "show", "key.json", "--dir", "node"), 2, "two keys")
    shutil.copyfile("key.json", "open.json")
    Path("open.json").chmod(0o644)
    says(called("key", "show", "open.json", "--password-file", "password"), 2, "chmod 600")
    Path("password").write_text("wrong")
    says(called("key", "show", "key.json", "--password-file", "password"), 3, "does not open")
    assert {path.name for path in Path().iterdir()} == {"key.json", "open.json", "password"}


def test_the_key_in_the_environment_is_shown_unless_a_directory_is_named() -> None:
    assert called("key", "show", **key(2)).out == address(2) + "\n"
    wrong = called("key", "show", LEDGERFED_PRIVATE_KEY="0xsecret")
    says(wrong, 2, "LEDGERFED_PRIVATE_KEY is no private key")
    assert "0xsecret" not in wrong.err
    assert not Path("ledgerfed-node").exists()
    today = called("key", "show", "--dir", "ledgerfed-node", **key(2))
    assert (today.code, today.err, address(2) in today.out) == (0, "", False)
    assert called("key", "show").out == today.out


@pytest.mark.parametrize(
    ("command", "hidden"),
    [
        ("", ("  deploy ", "  node  ", "  epoch ")),
        ("key", ("  new ",)),
        ("key show", ("keystore", "--password-file")),
        ("owner propose", ("--keystore", "--password-file", "--federation")),
        ("owner accept", ("--keystore", "--password-file", "--federation")),
        ("audit verify", ("--html",)),
    ],
)
def test_help_names_no_released_spelling(command: str, hidden: tuple[str, ...]) -> None:
    shown = called(*command.split(), "--help")
    assert shown.code == 0
    assert [word for word in hidden if word in shown.out.lower()] == []
