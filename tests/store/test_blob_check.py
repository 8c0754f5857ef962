"""The check of a whole blob store."""

from __future__ import annotations

import pytest

from ledgerfed.store import blob_check
from ledgerfed.store.blob_check import BlobCheck
from ledgerfed.store.blobs import BlobStore


@pytest.fixture
def blobs(tmp_path, monkeypatch):
    monkeypatch.setattr(blob_check, "REST_SECONDS", 0)
    return BlobStore(tmp_path)


def overwrite(directory, digest, data):
    name = digest.hex()
    (directory / name[:2] / name[2:4] / name).write_bytes(data)


@pytest.mark.parametrize("is_read_only", [False, True])
def test_later_damage_is_found_and_its_repair_too(tmp_path, blobs, monkeypatch, is_read_only):
    if is_read_only:
        monkeypatch.setattr(BlobStore, "_set_aside", lambda *_: None)
    digest, check = blobs.put(b"an update"), BlobCheck(blobs, tmp_path)
    assert check.find_damaged() == []
    overwrite(tmp_path, digest, b"another update")
    assert check.find_damaged() == check.find_damaged() == [digest]
    overwrite(tmp_path, digest, b"an update")
    assert check.find_damaged() == []


def test_a_look_goes_on_where_the_last_one_ran_out_of_time(tmp_path, blobs, monkeypatch):
    monkeypatch.setattr(blob_check, "WORK_SECONDS", 0)
    for data in (b"a", b"b", b"c"):
        overwrite(tmp_path, blobs.put(data), b"")
    check = BlobCheck(blobs, tmp_path)
    assert [len(check.find_damaged()) for _ in range(3)] == [1, 2, 3]


def test_an_unchanged_file_is_read_once_and_a_deleted_one_is_no_damage(tmp_path, blobs, monkeypatch):
    digest, check, read = blobs.put(b"a"), BlobCheck(blobs, tmp_path), []
    monkeypatch.setattr(blobs, "get", read.append)
    assert check.find_damaged() == check.find_damaged() == []
    blobs.delete(digest)
    assert (check.find_damaged(), read) == ([], [digest])
