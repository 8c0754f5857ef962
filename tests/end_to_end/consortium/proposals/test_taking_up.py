"""A member checks a study's contract before it takes the study up."""

from types import SimpleNamespace

import pytest
from support.federations.site_studies import patients, started, table_one

from ledgerfed.errors import NotFoundError
from ledgerfed.ledger.gateway import LedgerGateway
from ledgerfed.node.runtime.studies.proposals.deploying import take_up


@pytest.mark.slow
def test_an_endpoint_without_the_events_of_the_deployment_gives_no_verdict(sites, tmp_path, monkeypatch):
    table = patients(tmp_path / "patients.csv", range(200))
    table_one(sites, "ages", table)
    record = started(sites, "ages", table, partners=("south", "east", "west", "coast"), block=9)
    expired = SimpleNamespace(rpc=None, block_number=lambda: 1000, read_events=lambda *_: ())
    monkeypatch.setattr(LedgerGateway, "connect", lambda *_, **__: expired)
    with pytest.raises(NotFoundError, match="no event of 'ages' in block 9; use one with the whole history"):
        take_up(SimpleNamespace(ledger=expired), record)
