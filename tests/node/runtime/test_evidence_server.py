"""Who gets a study's evidence from the store, on real links."""

import shutil
from contextlib import ExitStack
from types import SimpleNamespace

import pytest
from transport.test_study_transport import Consortium
from transport.test_zenoh_transport import KEYS, patient_members  # noqa: F401  a fixture

from ledgerfed.errors import WaitTimeoutError
from ledgerfed.node.rounds.messages import BLOB, BLOBS
from ledgerfed.node.runtime.studies.evidence_server import serve_evidence
from ledgerfed.store import BlobStore

pytestmark = pytest.mark.integration
EVIDENCE = b"the secret evidence"


def test_only_present_members_get_it_encrypted_and_only_until_it_is_erased(tmp_path):
    digest = BlobStore(tmp_path / "blobs").put(EVIDENCE)
    state = SimpleNamespace(members=[KEYS[1].address, KEYS[2].address])
    with ExitStack() as stack:
        links = Consortium(stack)
        holder, member, removed = links.study(1, 2, 3)
        stranger = links.seat(holder._federation, [1, 2, 3, 0], 0)
        serve_evidence(tmp_path, holder, 0, SimpleNamespace(recent=lambda: state))
        for protocol in (BLOB, BLOBS):
            assert member.request(0, protocol, digest, 1).endswith(EVIDENCE)
            for index, outsider in ((2, removed), (3, stranger)):
                with pytest.raises(WaitTimeoutError):
                    outsider.request(0, protocol, digest, index)
        assert EVIDENCE not in links.recorded
        assert member.request(0, BLOB, b"no hash", 1) == b""
        shutil.rmtree(tmp_path / "blobs")
        assert member.request(0, BLOB, digest, 1) == b""
    assert not (tmp_path / "blobs").exists()
