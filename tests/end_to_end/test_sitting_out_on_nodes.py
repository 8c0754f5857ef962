"""On real nodes, every member's health and `status` name those who sit out, until they send again."""

from __future__ import annotations

import httpx
import pytest
from support.harness.node_processes import called, federation, running_devnet, write_tables
from support.harness.waiting import PATIENCE, until

pytestmark = [pytest.mark.integration, pytest.mark.slow]


def test_two_members_with_too_few_rows_fail_everybodys_health(tmp_path) -> None:
    with running_devnet(0.5) as url, federation(url, tmp_path) as members:
        members.found(0.5)
        short = members.names[2:]
        write_tables(tmp_path, short, days=12)
        nodes = [members.start(index).process for index in range(4)]

        def concerns(index):
            found = called("status", "--dir", str(members.home(index)), "--json").document["concerns"]
            return {one["kind"]: one for one in found}

        def health(index):
            port = (members.home(index) / "page.port").read_text()
            return httpx.get(f"http://127.0.0.1:{port}/v1/node/health", timeout=PATIENCE).status_code

        def names_them(index):
            return concerns(index).get("too-few-updates", {}).get("members") == [*short]

        for index in range(4):
            until(lambda index=index: names_them(index), needs=nodes, pause=1)
            assert health(index) == 503
            assert ("node-sits-out" in concerns(index)) is (index >= 2)
        assert "Nothing holds" not in called("status", "--dir", str(members.home(0))).out

        write_tables(tmp_path, short)
        members.certified(0, 1)
        until(lambda: health(0) == 200 and not concerns(0), needs=nodes, pause=1)
