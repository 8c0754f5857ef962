"""A member's forecasts are for its own account, not for everybody who uses the machine (threat D4)."""

import os
import socket
import sys
from pathlib import Path

import pytest
from ledgerfed_api import accounts
from ledgerfed_api.accounts import is_somebody_else, owner_of

TABLE = """\
  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
   0: 0100007F:1F90 0100007F:C350 01 00000000:00000000 00:00000000 00000000  1000        0 1 1 0 20 4 30 10 -1
   1: 0100007F:C350 0100007F:1F90 01 00000000:00000000 00:00000000 00000000  1001        0 2 1 0 20 4 30 10 -1
"""


def test_a_connection_belongs_to_who_opened_it_not_to_the_server():
    assert owner_of(TABLE, 50_000, 8080) == 1001
    assert owner_of(TABLE, 50_001, 8080) is None


@pytest.mark.integration
def test_the_system_names_the_account_behind_a_real_connection(monkeypatch: pytest.MonkeyPatch):
    with socket.create_server(("127.0.0.1", 0)) as server:
        port = server.getsockname()[1]
        with socket.create_connection(("127.0.0.1", port)) as client:
            own = client.getsockname()[1]
            assert not is_somebody_else(own, port)
            monkeypatch.setattr(accounts, "ROOT", -1)
            monkeypatch.setattr(os, "getuid", lambda: -2)
            assert is_somebody_else(own, port)


def test_a_closed_or_unlisted_connection_does_not_pass_for_the_members(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    head, server, client = TABLE.splitlines(keepends=True)
    closed = client.replace("0100007F:C350", "0200007F:C350").replace(" 1001 ", "    0 ")
    monkeypatch.setattr(accounts, "TABLES", (tmp_path / "tcp",))
    monkeypatch.setattr(os, "getuid", lambda: 1000)
    for lines in ((head, server, closed, client), (head, server)):
        (tmp_path / "tcp").write_text("".join(lines))
        assert is_somebody_else(50_000, 8080)


def test_on_windows_no_file_is_taken_for_the_kernels_table(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    (tmp_path / "tcp").write_text(TABLE)
    monkeypatch.setattr(accounts, "TABLES", (tmp_path / "tcp",))
    with monkeypatch.context() as windows:
        windows.setattr(sys, "platform", "win32")
        windows.delattr(os, "getuid")
        assert not is_somebody_else(50_000, 8080)
