"""The embedded chain of a federation of f92c6ee is read from a copy, closed, and moved to a partner."""

from __future__ import annotations

import pytest
from released.clinics import FOUNDER, NAMES, ROUND_SECONDS, TODAY, running
from released.old_contracts import move_to_contract_3
from released.stored_clinics import unpack
from released.test_stored_studies_go_on import round_of_all
from support.harness.ports import reserved_port

from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.ledger.rpc_errors import RpcError
from ledgerfed.node.runtime.chain.access import endpoints_for_partners
from ledgerfed.store.privacy import keep_private

pytestmark = [pytest.mark.slow, pytest.mark.integration, pytest.mark.timeout(1800)]


def certified(home):
    bundle = home.with_suffix(".zip")
    TODAY("audit", "export", "--dir", home, "-o", bundle)
    report = TODAY("audit", "verify", bundle)
    assert report["passed"]
    return [entry["manifest_hash"] for entry in report["rounds"] if entry["admitted"]]


def test_a_stored_chain_is_read_alone_closed_and_moved(tmp_path):
    unpack(tmp_path)
    assert len(certified(tmp_path / "west")) == 2
    move_to_contract_3(tmp_path, tmp_path / "program")
    for name in (FOUNDER, "east"):
        keep_private(tmp_path / name)
    with running(tmp_path) as clinics:
        for name in NAMES:
            clinics.start(name, TODAY)
        clinics.await_started()  # the partners knew the founder's chain by its http:// URL
        number = round_of_all(clinics, 0)
        before = certified(tmp_path / FOUNDER)
        closed = JsonRpc(endpoints_for_partners(tmp_path / "west"))
        with pytest.raises(RpcError, match="switched off"):
            closed.call("evm_mine")
        address = f"127.0.0.1:{reserved_port()}"
        TODAY("chain", "move", "east", "--dir", tmp_path / "east", "--listen", address)
        for name in ("south", "west"):
            TODAY("chain", "move", "east", "--dir", tmp_path / name)
        for name in NAMES:
            clinics.nodes[name].expect(lambda line: line["event"] == "moved", ROUND_SECONDS)
        round_of_all(clinics, number)
        assert endpoints_for_partners(tmp_path / FOUNDER).startswith(f"https://{address}#sha256=")
        after = certified(tmp_path / FOUNDER)
    assert after[: len(before)] == before
    assert len(after) > len(before)
