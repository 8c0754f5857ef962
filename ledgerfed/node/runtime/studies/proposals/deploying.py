"""From a charter to a study's contract, at one approver; and from that to a study's files, at each member."""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import replace
from typing import Final

from ledgerfed.errors import NotFoundError
from ledgerfed.files import write_whole
from ledgerfed.ledger.deployment import KEPT, deploy_self_owned, require_self_owned
from ledgerfed.ledger.gateway import LedgerGateway
from ledgerfed.membership.consent import TermsFile
from ledgerfed.membership.declared_sizes import as_filed
from ledgerfed.membership.federation_file import FOUNDED, FederationFile, peers_of, write_federation_file
from ledgerfed.membership.studies.genesis import configuration_of, first_reputations, require_as_chartered
from ledgerfed.membership.studies.record import StudyRecord
from ledgerfed.membership.terms import MemberTerms
from ledgerfed.node.runtime.progress import tell_caveats
from ledgerfed.node.runtime.running import Running
from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.node.runtime.studies.running.reporting import StudyReporter
from ledgerfed.node.runtime.studies.running.restored import mark_if_in_doubt
from ledgerfed.protocol.charter import Charter, SignedStart, Start, study_digest
from ledgerfed.protocol.federation import Federation
from ledgerfed.store.blobs import BlobStore

CHOSEN: Final = "charter.chosen"
"""The charter whose deployment may be under way, so that a restart pays for no second contract."""


def deploy_study(
    running: Running, record: StudyRecord, charter: Charter, pause: Callable[[float], None]
) -> SignedStart:
    """Deploy the contract of a study that this node's member has approved, and return its signed start.

    Raises what `ledger.deployment.deploy` raises, and InvalidValueError if the settings do not fit.
    """
    signer, consortium, chosen = running.setup.signer, record.proposal.federation, record.folder / CHOSEN
    if chosen.exists():
        before = Charter.from_bytes(chosen.read_bytes())
        if all(record.newest(one.answer.author) == one for one in before.approvals):
            charter = before
    config, members = configuration_of(charter), charter.members
    write_whole(chosen, charter.to_bytes())
    made = deploy_self_owned(
        running.ledger.rpc,
        signer,
        config,
        members,
        reputations=first_reputations(config, len(members)),
        kept=record.folder / KEPT,
        store=running.store.outbox,
        pause=pause,
        what="the study's deployment",
    )
    start = Start(
        proposal=record.proposal.hash(),
        approvals=charter.approvals,
        contract=made.federation.contract,
        block=made.transaction.block_number,
        time=int(time.time()),
    )
    return SignedStart(start, signer.sign_digest(study_digest(consortium, start)))


def take_up(running: Running, record: StudyRecord) -> FederationFile:
    """Write the federation file of a study that has started, if its contract is what the charter says.

    Raises:
        NotFoundError: this node's endpoint does not have the contract's block, or not its events.
        VerificationError: the contract is another.
    """
    if record.start is None:
        raise NotFoundError(f"{record.name!r} has not started")
    start, folder = record.start.start, record.folder
    charter = Charter(record.signed, start.approvals)
    study = Federation(record.proposal.federation.chain_id, start.contract)
    if running.ledger.block_number() < start.block:
        raise NotFoundError(f"the chain has not reached the block {start.block} of {record.name!r} yet")
    config = configuration_of(charter)
    ledger = LedgerGateway.connect(running.ledger.rpc, study.contract, chain_id=study.chain_id)
    events, members = ledger.read_events(start.block, start.block), charter.members
    if not events:
        raise NotFoundError(
            f"the endpoint shows no event of {record.name!r} in block {start.block}; use one with the whole "
            "history, or leave the study if that shows none either"
        )
    transcript = require_as_chartered(events, study, config, members)
    require_self_owned(
        ledger.rpc,
        events[0].at,
        config,
        members,
        reputations=first_reputations(config, len(members)),
        contract=study.contract,
    )
    known = peers_of(charter.members, [require_founded(running.home)])
    stated = zip(known, charter.approvals, strict=True)
    peers = tuple(as_filed(config, replace(peer, url=None, stake=one.answer.stake)) for peer, one in stated)
    file = FederationFile(study, start.block, transcript, config, peers)
    BlobStore(folder / "blobs").put(charter.to_bytes())
    TermsFile(folder).join(MemberTerms.of(config))
    mark_if_in_doubt(running.store.journal, running.setup.file.federation, folder, start.block)
    write_federation_file(folder / FOUNDED, file)
    for name in (CHOSEN, KEPT):
        (folder / name).unlink(missing_ok=True)
    tell_caveats(StudyReporter(running.control.tell, record.name), config)
    return file
