"""A damaged chain is refused when it is opened, and left as it is."""

import sqlite3
from contextlib import closing

import pytest
from support.harness.damage import DAMAGES, damage

from chain_devnet.store import FILE_NAME, ChainStore
from ledgerfed.errors import StoreError


@pytest.mark.parametrize("how", DAMAGES)
def test_a_damaged_chain_says_to_move_its_folder_away(tmp_path, how):
    with closing(ChainStore(tmp_path)) as store:
        store.set_meta({f"key {number}": "value" * 20 for number in range(2000)})
    damage(tmp_path / FILE_NAME, how)
    before = (tmp_path / FILE_NAME).read_bytes()
    with pytest.raises(StoreError, match=r"is damaged \(.*\); move that folder away"):
        ChainStore(tmp_path)
    assert (tmp_path / FILE_NAME).read_bytes() == before


def test_a_new_file_that_could_not_be_written_is_not_taken_for_a_damaged_one(tmp_path, monkeypatch):
    def refuse(_store):
        raise sqlite3.OperationalError("disk I/O error")

    with monkeypatch.context() as patch:
        patch.setattr(ChainStore, "_prepare", refuse)
        with pytest.raises(StoreError, match="disk I/O error"):
            ChainStore(tmp_path)
    with closing(ChainStore(tmp_path)) as store:
        assert store.newest_number() == -1
