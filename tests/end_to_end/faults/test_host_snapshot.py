"""One short seed of `make test-faults`, which needs neither root nor namespaces."""

import sys

import pytest
from support.faults.play import play
from support.faults.schedule import HOST, Fault

pytestmark = [pytest.mark.slow, pytest.mark.ci, pytest.mark.threat("C9", "K9")]


@pytest.mark.skipif(sys.platform != "linux", reason="nodes are forked from a preloaded process")
def test_no_certified_round_is_lost_when_the_host_is_reverted_to_a_snapshot(tmp_path):
    assert play(seed=1, faults=[Fault("snapshot", HOST)], folder=tmp_path), "its output names the invariant"
