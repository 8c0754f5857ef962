"""Serves the evidence of a study that rests or is closed from its store, without an agent or a thread.

Rules:
- it answers on the study's own transport, so only the study's members are heard, and all is encrypted;
- the chain must have shown lately that the asker is still a member;
- a member that was away needs the handovers of each epoch before it uses its rounds;
- a member that starts needs validators' `word` before it signs. A node that hears no round gives it only if
  the study is over for all, so that nothing more is signed;
- it takes no lock and writes nothing, so the study can be erased under it.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from pathlib import Path

from ledgerfed.errors import NoMemberError
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.node.rounds.blob_server import answer_blob, answer_blobs
from ledgerfed.node.rounds.handovers import answer_handovers
from ledgerfed.node.rounds.messages import BLOB, BLOBS, HANDOVERS, WORD
from ledgerfed.node.runtime.health.standing import read_sight
from ledgerfed.node.runtime.members.handovers import read_handovers
from ledgerfed.node.runtime.storage.served_blobs import ServedBlobs
from ledgerfed.node.runtime.studies.running.contract_state import ContractState
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.transport.study_transport import StudyTransport


def serve_evidence(folder: Path, transport: StudyTransport, index: int, contract: ContractState) -> None:
    """Let the member `index` answer from the store in `folder`, until its transport is closed."""
    blobs, book = ServedBlobs(folder), StudyBook(folder)
    addresses = [peer.address for peer in transport.peers]

    def answer_member(answer: Callable[[bytes], bytes], sender: int, question: bytes) -> bytes:
        reply = answer(question)
        if reply and addresses[sender] not in contract.recent().members:
            raise NoMemberError(f"member {sender} is out of {folder.name!r}")
        return reply

    def answer_word(transcript: bytes) -> bytes:
        record, sight = book.record_in(folder), read_sight(folder)
        standing = None if sight is None else sight.standing
        complete_in = standing.round if standing is not None and standing.is_complete else None
        is_closed = record.closing.is_met(record.closers)
        if not is_closed and complete_in is None:
            return b""
        state = contract.recent()
        has_resumed = not is_closed and state.round != complete_in
        if has_resumed or transcript != state.transcript:
            return b""
        return RoundEvidence(state.federation, state.round, state.opened_at, (), (), (), (), ()).to_bytes()

    def pass_on_handovers(transcript: bytes) -> bytes:
        return answer_handovers(read_handovers(folder), transcript)

    transport.serve(index, HANDOVERS, partial(answer_member, pass_on_handovers))
    transport.serve(index, BLOB, partial(answer_member, partial(answer_blob, blobs)))
    transport.serve(index, BLOBS, partial(answer_member, partial(answer_blobs, blobs, most=len(addresses))))
    transport.serve(index, WORD, partial(answer_member, answer_word))
