"""`chain key` and `chain init`: the user in `.env` can use the folder, whoever has run them.

Run by root, these tests read as other users. Run by anybody else, the validator's user is the tests' own.
"""

import json
import os
import subprocess
from pathlib import Path

import pytest
from support.harness.node_processes import called

from ledgerfed.node.runtime.chain import validator_user

LINES = json.loads(Path(__file__).with_name("released_besu.json").read_text())["lines"]
USE = "ls . && cat .env *.* && : >> permissions.toml && : >> data/blocks"


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    return tmp_path_factory.mktemp("node")


@pytest.fixture(params=[0o022, 0o077], ids=["usual umask", "strict umask"])
def folder(request, tmp_path):
    before = os.umask(request.param)
    yield tmp_path / "besu"
    os.umask(before)


def _is_root():
    return os.geteuid() == 0


def _key(folder, node):
    return called("chain", "key", "192.0.2.1", "-o", str(folder), "--dir", str(node))


def _init(folder):
    return called("chain", "init", *LINES, "-o", str(folder))


def _user(folder):
    values = dict(line.split("=") for line in (folder / ".env").read_text().split())
    return tuple(map(int, values["VALIDATOR_USER"].split(":")))


def _can(user, script, folder):
    """The shell starts within the folder, as a container does that has it mounted."""
    identity = {"user": user[0], "group": user[1], "extra_groups": []} if _is_root() else {}
    ended = subprocess.run(["/bin/sh", "-c", script], cwd=folder, capture_output=True, **identity)
    return ended.returncode == 0


@pytest.mark.integration
@pytest.mark.parametrize("is_key_first", [True, False])
def test_the_validators_user_can_use_the_folder_after_every_run(folder, node, is_key_first):
    if not is_key_first:
        _init(folder)
    for _ in range(2):
        told = [_key(folder, node).err, _init(folder).err]
        user = _user(folder)
        assert user[0] == (1000 if _is_root() else os.geteuid())
        assert _can(user, USE, folder)
        assert ["as user 1000:1000" in said for said in told] == [_is_root()] * 2
        (folder / "config.toml").write_text("# ours\n")
    assert (folder / "validator.key").stat().st_mode & 0o077 == 0
    if _is_root():
        assert not _can((1001, user[1]), "cat validator.key", folder)
        assert not _can(user, "echo >> compose.yaml || echo >> .env || mv compose.yaml other", folder)


@pytest.mark.integration
def test_a_folder_keeps_its_owner_as_the_user_and_data_that_was_copied_is_that_users(folder, node):
    _key(folder.with_name("first"), node)
    (folder / "data").mkdir(parents=True)
    (folder / "data" / "blocks").touch()
    (folder / "validator.key").write_bytes((folder.with_name("first") / "validator.key").read_bytes())
    _init(folder.with_name("first"))
    (folder / "genesis.json").write_bytes((folder.with_name("first") / "genesis.json").read_bytes())
    (outside := folder.with_name("outside")).touch()
    (folder / "data" / "link").symlink_to(outside)
    owner = (4321, 4322) if _is_root() else (os.geteuid(), folder.stat().st_gid)
    os.chown(folder, *owner)
    assert (_key(folder, node).code, _init(folder).code, _user(folder)) == (0, 0, owner)
    assert _can(owner, USE, folder)
    assert outside.stat().st_uid == os.geteuid()


def test_a_root_that_may_not_give_files_away_is_told_so_and_gets_its_line(tmp_path, node, monkeypatch):
    def refuse(path, *_):
        raise PermissionError(1, "Operation not permitted", str(path))

    monkeypatch.setattr(validator_user, "_is_root", lambda: True)
    monkeypatch.setattr(validator_user, "_give", refuse)
    ended = _key(tmp_path, node)
    assert (ended.code, ended.out.count("enode://")) == (0, 1)
    assert "validator.key could not be opened to it (Operation not permitted)" in ended.err
