"""Real nodes behind the relay wait for a member whose line is slow."""

import time

import pytest
from support.lines.sites import Sites
from support.lines.studies import start_network_study

pytestmark = [pytest.mark.ci, pytest.mark.integration]

VALUES, SLOW_MBIT = 1_000_000, 0.25
"""One copy of an update needs 32 s."""
SLOW_SECONDS = 25
"""Validators of 0.2.0 gave an update up about 10 s after most others had arrived."""


def test_an_update_that_arrives_long_after_the_others_is_admitted(tmp_path):
    with Sites(tmp_path, 4) as sites:
        founder, slow = sites[0], sites[3]
        sites.found()
        start_network_study(sites, "net", values=VALUES, rounds=1)
        slow.wait("commit", study="net")
        slow.line.mbit = SLOW_MBIT
        founder.wait("open", study="net")
        time.sleep(SLOW_SECONDS)
        slow.line.mbit = 100
        certified = sites.wait("certified", study="net")
    assert [(event["round"], event["detail"]) for event in certified] == [(1, "4 admitted")] * 4
