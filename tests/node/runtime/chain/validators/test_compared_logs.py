"""Another member's port confirms an event only at the same place of the chain."""

from types import SimpleNamespace

import pytest

from ledgerfed.node.runtime.chain.validators.cross_check import _agrees

LOG = {"address": "0xAB", "data": "0x", "blockHash": "0x01", "blockNumber": "0x7", "logIndex": "0x0"}
WITNESS = SimpleNamespace(batch=lambda _: [[LOG | {"address": "0xab", "removed": False}]])


def test_the_same_log_is_confirmed_in_another_clients_spelling():
    assert _agrees(WITNESS, [], [[LOG]])


@pytest.mark.parametrize("field", ["blockNumber", "logIndex", "blockHash"])
def test_a_log_at_another_place_is_not_confirmed(field):
    assert not _agrees(WITNESS, [], [[LOG | {field: "0x8"}]])
