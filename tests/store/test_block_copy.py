from __future__ import annotations

from pathlib import Path

import pytest

from ledgerfed.errors import StoreError
from ledgerfed.store.block_copy import BlockCopy

BLOCKS = [b"genesis" * 50, *(b"genesis" * 50 + bytes([number]) for number in range(1, 9))]


def test_blocks_are_read_as_they_were_written_by_the_next_process_too(tmp_path: Path) -> None:
    copy = BlockCopy(tmp_path / "copy")
    assert (len(copy), copy.read(0, 9)) == (0, [])
    copy.append(BLOCKS[:3])
    copy.append(BLOCKS[3:])
    assert copy.read(2, 4) == BLOCKS[2:6]
    copy.close()
    copy = BlockCopy(tmp_path / "copy")
    assert (len(copy), copy.read(0, 99)) == (9, BLOCKS)


def test_what_is_cut_off_makes_room_for_others(tmp_path: Path) -> None:
    copy = BlockCopy(tmp_path)
    copy.append(BLOCKS)
    copy.cut(4)
    copy.append([b"another"])
    assert copy.read(0, 99) == [*BLOCKS[:4], b"another"]
    copy.cut(0)
    copy.append([b"another beginning", b"and so on"])
    assert copy.read(0, 99) == [b"another beginning", b"and so on"]


def test_a_damaged_file_is_named(tmp_path: Path) -> None:
    (tmp_path / "blocks.sqlite").write_bytes(b"no database" * 100)
    with pytest.raises(StoreError, match="move it away, and the node copies the chain again"):
        BlockCopy(tmp_path)
