"""From a certificate on the ledger to an answer."""

from __future__ import annotations

from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.replay.rounds import CertifiedRound
from ledgerfed.protocol.typed_data import certificate_digest
from ledgerfed.store.records import RoundRecord
from ledgerfed_api.present import challenge_window
from ledgerfed_api.schemas import Certificate, Signed
from ledgerfed_api.view import View


def certificate(
    view: View, found: RoundRecord, done: CertifiedRound, dispute: int | None = None
) -> Certificate:
    """Return a certificate of a round; `dispute` is the number of the one that took it back."""
    epoch = view.epoch_of(found)
    signed = zip(done.signers, done.signatures, strict=True)
    return Certificate(
        round=found.number,
        attempt=done.attempt,
        void=dispute is not None,
        dispute=dispute,
        challenge=challenge_window(view, found) if dispute is None else None,
        finalized=view.is_final(found),
        transcript=to_hex(done.transcript),
        manifest=to_hex(done.manifest),
        model=to_hex(done.model),
        reputation_root=to_hex(done.reputations),
        digest=to_hex(certificate_digest(view.record.federation, found.number, done.transcript)),
        quorum=epoch.quorum,
        signatures=[
            Signed(
                validator=node,
                member=view.name(node),
                address=to_hex(epoch.members[node]),
                signature=to_hex(signature),
            )
            for node, signature in signed
        ],
    )
