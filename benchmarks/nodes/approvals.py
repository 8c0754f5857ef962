"""One validator's CPU while the members approve a study, by their number: `approvals.py 25 100`.

Two exchanges run in one process. The proposer's gets one more generated approval at a time, and the
validator's fetches and stores it; only the validator's time counts. It ends with 1 if an approval costs a
quarter more among the most members than among the fewest.
"""

from __future__ import annotations

import sys
import tempfile
import time
from pathlib import Path

from ledgerfed.ledger.keys import demo_key
from ledgerfed.membership.studies.book import SIGNED, StudyBook
from ledgerfed.node.runtime.studies.proposals.exchange import DOSSIER, StudyExchange
from ledgerfed.protocol.charter import (
    Answer,
    SignedAnswer,
    SignedProposal,
    Stance,
    StudyProposal,
    study_digest,
)
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.signature import recover_address
from ledgerfed.store.study_folders import PROPOSAL, STUDIES
from ledgerfed.transport import InProcessTransport

REPEATS = 5
MOST_GROWTH = 1.25


def refuse(_sender: int, error: Exception) -> None:
    raise error


def validators_seconds(members: int, scratch: Path, run: int) -> float:
    """Return the CPU seconds in which a validator takes all approvals; each `run` has other documents."""
    keys = [demo_key(0, index) for index in range(members)]
    addresses = tuple(key.address for key in keys)
    consortium = Federation(31337, bytes(19) + b"\1")
    proposal = StudyProposal(
        federation=consortium,
        name="cox",
        purpose="Survival",
        task="statistics",
        settings="{}",
        planned=bytes(32),
        invited=addresses,
        least=4,
        time=1,
        deadline=2 + run,
        block_millis=500,
        is_embedded=True,
    )
    signed = SignedProposal(proposal, keys[0].sign_digest(study_digest(consortium, proposal)))
    transport, books, exchanges = InProcessTransport(), [], []
    for index in range(2):
        folder = scratch / str(index) / STUDIES / proposal.name
        (folder / SIGNED).mkdir(parents=True)
        (folder / PROPOSAL).write_bytes(signed.to_bytes())
        books.append(StudyBook(scratch / str(index)))
        exchanges.append(
            StudyExchange(books[-1], transport, consortium=consortium, index=index, on_refused=refuse)
        )
    proposer, validator = exchanges
    seconds = 0.0

    def serve(sender: int, question: bytes) -> bytes:
        nonlocal seconds
        began = time.process_time()
        answer = proposer._serve(sender, question)
        seconds -= time.process_time() - began
        return answer

    transport.serve(0, DOSSIER, serve)
    for key in keys:
        answer = Answer(proposal=proposal.hash(), author=key.address, number=1, stance=Stance.APPROVE, time=1)
        approval = SignedAnswer(answer, key.sign_digest(study_digest(consortium, answer)))
        books[0].add_answer(books[0].named(proposal.name), approval)
        proposer.look(addresses)
        recover_address.cache_clear()  # the validator checks the signature itself
        began = time.process_time()
        (record,) = validator.look(addresses)
        taken = time.process_time() - began
        seconds += taken
    assert len(record.answers) == members
    return seconds


def main() -> int:
    sizes = [int(size) for size in sys.argv[1:]] or [25, 100]
    least = dict.fromkeys(sizes, float("inf"))
    for run in range(REPEATS):
        for size in sizes:
            with tempfile.TemporaryDirectory() as scratch:
                least[size] = min(least[size], validators_seconds(size, Path(scratch), run))
    for size, seconds in least.items():
        print(f"{size} members: {seconds:.3f} s, {seconds / least[sizes[0]]:.1f} times the first")  # noqa: T201
    return int(least[sizes[-1]] / sizes[-1] > MOST_GROWTH * least[sizes[0]] / sizes[0])


if __name__ == "__main__":
    sys.exit(main())
