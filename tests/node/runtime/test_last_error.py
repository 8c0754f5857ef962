"""`status` has the error on which `up` or `join` ended, and no refusal of a command line."""

import json
import time

import pytest
from support.federations import consortium
from support.harness.node_processes import called

from ledgerfed.data.tables.source import Source
from ledgerfed.errors import StoreError
from ledgerfed.node.runtime import partner, start
from ledgerfed.node.runtime.control import Control, Stopped
from ledgerfed.node.runtime.health.concerns import concerns_in
from ledgerfed.node.runtime.health.last_error import noting_error
from ledgerfed.node.runtime.storage.directory import Startup, held, remember
from ledgerfed.transport import Links
from ledgerfed.transport.peers_note import FILE


@pytest.fixture(scope="module")
def founded(tmp_path_factory):
    return consortium.on_paper(tmp_path_factory.mktemp("consortium"), consortium.NAMES)


@pytest.fixture
def home(founded, tmp_path):
    home = consortium.copied(founded, tmp_path).home("south")
    remember(home, Startup("http://127.0.0.1:1", None, Source(""), 1, 1, Links()))
    return home


def stopped(home):
    concerns = called("status", "--dir", str(home), "--json").document["concerns"]
    return [f"{one['what']} {one['remedy']}" for one in concerns if one["kind"] == "node-stopped"]


def raising(error):
    def fail(*_):
        raise error

    return fail


@pytest.mark.parametrize(
    ("error", "words"),
    [
        (
            StoreError("/srv/a is damaged; move it away"),
            ": /srv/a is damaged. Move it away. Then `ledgerfed up`",
        ),
        (PermissionError(13, "Permission denied", "/srv/a"), "Permission denied: '/srv/a'. Mend that."),
        (MemoryError(), "too little memory. Give this process"),
    ],
)
def test_the_error_is_told_at_once_and_only_at_home(home, monkeypatch, error, words):
    (home / FILE).write_text(json.dumps({"at": int(time.time()), "url": None, "peers": []}))  # just killed
    monkeypatch.setattr(start, "run_node", raising(error))
    assert called("up", "--dir", str(home)).code
    (said,) = stopped(home)
    assert words in said
    (remote,) = (one for one in concerns_in(home, at_home=False) if one.kind == "node-stopped")
    assert (remote.what, "/srv" in remote.remedy) == ("This member's node does not run.", False)


def test_an_unexpected_error_is_kept_without_secrets_and_a_stop_is_no_error(home):
    with pytest.raises(KeyError), noting_error(home):
        raise KeyError("https://chain.example/v3/0123456789abcdef")
    with pytest.raises(Stopped), noting_error(home):
        raise Stopped
    assert "KeyError('https://chain.example')" in stopped(home)[0]


def test_a_lost_key_is_told(home):
    (home / "key.password").unlink()
    assert called("up", "--dir", str(home)).code == 4
    assert "key.password is missing" in stopped(home)[0]


def test_a_refused_flag_and_a_second_node_leave_no_error(home):
    assert "is for the founder" in called("up", "--dir", str(home), "--public-rpc", "http://127.0.0.1:1").err
    with held(home):
        assert "another process" in called("up", "--dir", str(home)).err
    assert stopped(home) == []


def test_an_error_of_join_is_told_before_there_is_a_federation(tmp_path, monkeypatch):
    monkeypatch.setattr(partner, "_admitted", raising(StoreError("the invitation is used; ask for another")))
    invitation = partner.Invitation.__new__(partner.Invitation)  # only `_admitted` reads it
    newcomer = partner.Partner(invitation, Source(""), None, None, (), None, None, False)
    with pytest.raises(StoreError):
        partner.run_partner(tmp_path, newcomer, None, Control(tell=None))
    ended = called("status", "--dir", str(tmp_path))
    assert (ended.code, "the invitation is used; ask for another" in ended.err) == (4, True)
