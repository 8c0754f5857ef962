"""`audit export` and `serve` find the chain of a directory without being told where it is."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest
from support.harness.node_processes import federation

from ledgerfed.errors import ChainUnreachableError
from ledgerfed.membership.federation_file import FOUNDED, read_federation_file, write_federation_file
from ledgerfed.node.runtime.chain.devnet import own_chain
from ledgerfed.node.runtime.storage.workspace import chain_of, connect
from ledgerfed.store.chain_place import OWN_CHAIN, remember_chain

pytestmark = pytest.mark.integration


@pytest.mark.slow
def test_a_chain_is_found_where_it_runs_then_on_disk_and_else_the_remedy_is_named(tmp_path: Path) -> None:
    founder, partner = tmp_path / "founder", tmp_path / "partner"
    with own_chain(founder) as url, federation(url, tmp_path) as made:
        made.found()
        file = read_federation_file(made.file)
        for home in (founder, partner):
            home.mkdir(exist_ok=True)
            write_federation_file(home / FOUNDED, file)
            remember_chain(home, url)
            with chain_of(home, None) as found:
                assert found == url
    with chain_of(founder, None) as found:
        assert connect(found, file).state().round == 1
    shutil.rmtree(founder / OWN_CHAIN)
    for home in (founder, partner):
        with (
            pytest.raises(ChainUnreachableError, match=r"does not answer at http.* --rpc URL"),
            chain_of(home, None),
        ):
            pass
