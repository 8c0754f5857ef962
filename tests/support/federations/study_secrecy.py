"""Looks for a study's plain messages in all that a member outside it has received, routed or stored.

The nodes must have run under `support.federations.recorded_nodes`. What a member routes is part of what the
others have sent, so everything that any node has sent is searched, as it is inside the links' TLS.
"""

from contextlib import suppress

from ledgerfed.errors import VerificationError
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.node.runtime.storage.directory import own_signer, require_founded
from ledgerfed.transport.envelope import MAX_TOPIC_BYTES
from ledgerfed.transport.study_cipher import StudyKey
from support.federations.recorded_nodes import recorded

SHORTEST = 16
"""A shorter message could be found by chance."""
SHORTEST_STORED = 65
"""Shorter ones are hashes, which the chain has too, and so every member's copy of it."""


def assert_unread(directory, study, outsider, member):
    """Fail unless `study` is hidden from the node's directory `outsider`, and open to the directory `member`.

    `directory` is the one that `recorded_nodes.recording` was given.
    """
    record = StudyBook(outsider).named(study)
    sealings = [one for one in recorded(directory, "plain") if record.federation.words() in one[0]]
    plain = {
        content[MAX_TOPIC_BYTES * (not context.endswith(b"answer")) :] for context, content, _ in sealings
    }
    plain = {data for data in plain if len(data) >= SHORTEST}
    assert any(b'"leaves"' in data for data in plain), "no round of the study was recorded"

    index = require_founded(outsider).addresses.index(own_signer(outsider).address)
    heard = [data for receiver, data in recorded(directory, "heard") if receiver == index]
    sent = [topic.encode() + data for _, _, topic, data in recorded(directory, "message")]
    traffic = b"".join([*heard, *sent])
    assert not [data[:80] for data in plain if data in traffic]
    long = {data for data in plain if len(data) >= SHORTEST_STORED}
    assert not _stored(outsider, long)
    assert not _opened(outsider, sealings)

    # The same searches do find what is not hidden.
    assert {sealed for *_, sealed in sealings} & {*heard}, "the outsider has received nothing of the study"
    assert record.proposal.purpose.encode() in traffic
    assert _stored(member, long)
    assert any(b'"leaves"' in content for content in _opened(member, sealings))


def _stored(home, wanted):
    files = [path.read_bytes() for path in home.rglob("*") if _is_lasting(path)]
    return [data[:80] for data in wanted if any(data in file for file in files)]


def _is_lasting(path):
    """Return whether this is a file that a running node does not rename away."""
    return path.is_file() and not path.name.startswith(".")


def _opened(home, sealings):
    key, found = StudyKey(own_signer(home), require_founded(home).federation), []
    for context, _, sealed in sealings:
        with suppress(VerificationError):
            found.append(key.open(context, sealed))
    return found
