"""The released `ledgerfed node` only forecasts."""

from __future__ import annotations

from types import SimpleNamespace

import pytest
from support.consensus.shards import Shelf

from ledgerfed.compat.node_rows import read_rows
from ledgerfed.errors import ConfigurationError
from ledgerfed.tasks.network.defaults import network_config


def test_a_network_federation_is_sent_to_up(tmp_path):
    file = SimpleNamespace(config=network_config("digits", Shelf(8).basis, 4))
    with pytest.raises(
        ConfigurationError, match="'digits' trains a network; start its nodes with `ledgerfed up`"
    ):
        read_rows(file, tmp_path / "rows.csv", (), None, None)
