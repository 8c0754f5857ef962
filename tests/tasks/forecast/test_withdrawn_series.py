"""A single federation of forecasts takes a withdrawal, as a consortium's study does."""

import pandas as pd
import pytest
from support.harness.node_processes import called

import ledgerfed as lf
from ledgerfed.data.tables.source import Source
from ledgerfed.errors import NotFoundError
from ledgerfed.ledger.keys import demo_key
from ledgerfed.membership.federation_file import FOUNDED, FederationFile, write_federation_file
from ledgerfed.membership.settings_file import read_founder
from ledgerfed.node.runtime.storage.directory import own_signer
from ledgerfed.node.runtime.storage.encoding_work import work_in
from ledgerfed.node.runtime.storage.member_record import MemberData
from ledgerfed.protocol.federation import Federation
from ledgerfed.tasks.forecast.model.training.reading import read_rows
from ledgerfed.transport import Peer


def test_a_withdrawn_series_of_a_single_federation_is_read_no_more(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    home, source = tmp_path / "ledgerfed-node", Source(str(tmp_path / "pulse.csv"))
    days = pd.date_range("2024-01-01", periods=120)
    series = [pd.DataFrame({"ds": days, "unique_id": name, "y": range(120)}) for name in ("P1", "P2", "P3")]
    pd.concat(series).to_csv(source.place, index=False)
    assert called("init", "pulse.csv").code == 0
    decisions = read_founder(tmp_path / "federation.toml").decisions
    addresses = [own_signer(home).address, *(demo_key(5, index).address for index in range(3))]
    peers = tuple(Peer(address, name=f"site{index}") for index, address in enumerate(addresses))
    config = decisions.configuration(4, 1.0)
    write_federation_file(
        home / FOUNDED, FederationFile(Federation(1, b"\x07" * 20), 3, bytes(32), config, peers)
    )
    MemberData(source, index=0).write(home)

    with pytest.raises(NotFoundError, match="nobody was withdrawn"):
        lf.consortium(home).withdraw("P4")
    assert called("withdraw", "P1").code == 0
    assert lf.consortium(home).withdraw("P3").ids == ("P3",)
    rows = read_rows(source, decisions.basis(), {}, work_in(home, None))
    assert [panel.name for panel in rows.panels] == ["P2"]
