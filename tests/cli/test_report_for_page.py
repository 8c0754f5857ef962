"""A study's report on a page does not pass a damaged file off as a round that never arrived."""

from types import SimpleNamespace

import pytest

from ledgerfed.cli.audit import report_for_page
from ledgerfed.errors import NotFoundError
from ledgerfed.store.blobs import BlobStore


def test_a_history_that_a_damaged_file_cuts_short_gives_no_report(tmp_path, monkeypatch):
    blobs = BlobStore(tmp_path / "blobs")
    digest = blobs.put(b"an update")
    next(tmp_path.glob(f"blobs/*/*/{digest.hex()}")).write_bytes(b"an updatd")
    with pytest.raises(NotFoundError):
        blobs.get(digest)  # which sets the file aside
    monkeypatch.setattr("ledgerfed.node.runtime.storage.workspace.connect", lambda *_: None)
    monkeypatch.setattr("ledgerfed.node.runtime.storage.audit_export.read_stored", lambda *_: (None, 1))

    # The route adds the file's place and the remedy to any NotFoundError.
    with pytest.raises(NotFoundError, match="round 1 are not whole, and a stored file is damaged"):
        report_for_page("", SimpleNamespace(directory=tmp_path), None, "html", None, {})
