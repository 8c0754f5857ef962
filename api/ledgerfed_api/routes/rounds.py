"""REST routes for a federation's rounds: each one's updates, scores, certificate, model and documents.

`ledgerfed.protocol` lists where the terms of a round are defined. The chain holds only the hashes of a
round's manifest and evidence, so this server may know a round before it has these documents. Members are
numbered by their index in the contract's registry.

A route about one round goes this way:

1. `desk.look` opens a `view`, one snapshot of the index that this server keeps of the chain's events.
2. `view.round` finds the round that the path names: a number, a word such as `latest`, or a hash.
3. `present` turns it into the schema of the answer, and a `cut` function takes the page that was `asked` for.
4. `reply` stores the bytes of an answer about a round that can no longer change, and calls `build` only if it
   has none. `reply_live` stores nothing, and serves lists of rounds and pages that are filtered or cut.
   `reply_document` gives a manifest or the evidence exactly as it was hashed.

`view.decided` gives a round's manifest, with a verdict for each member; None if the round decided nothing or
its documents are not here. An answer's `meta` says up to which block it holds, and whether it is final.
The routes' docstrings are their descriptions in the OpenAPI document.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Annotated, Literal, get_args

from fastapi import APIRouter, Path
from fastapi.responses import Response

from ledgerfed.errors import NotFoundError
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.manifest import Reason
from ledgerfed.protocol.transcript import Phase
from ledgerfed.results.updates import verdict_of
from ledgerfed.store.reading import count_rounds, read_rounds
from ledgerfed.store.records import RoundRecord
from ledgerfed_api import present
from ledgerfed_api.paging import Key, PageAsked, WholeAsked, cut, cut_in_order, cut_list
from ledgerfed_api.patterns import UPDATE_PATTERN
from ledgerfed_api.present_certificates import certificate
from ledgerfed_api.query import filter_query
from ledgerfed_api.replies import reply, reply_document, reply_live
from ledgerfed_api.risk_figures import model_notes
from ledgerfed_api.routes.parameters import DeskOf, FederationId, RoundId
from ledgerfed_api.schemas import (
    CertificateAnswer,
    CertificateList,
    ModelAnswer,
    RoundAnswer,
    RoundList,
    ScoreList,
    Update,
    UpdateAnswer,
    UpdateList,
    Verdict,
)
from ledgerfed_api.view import View

router = APIRouter(prefix="/v1/federations/{federation}/rounds", tags=["rounds"])
PhaseFilter = Annotated[
    tuple[Literal["OPEN", "SEALED", "SCORED", "CERTIFIED", "ABORTED"], ...], filter_query("Only this phase")
]
VerdictFilter = Annotated[
    tuple[Literal[Verdict, "absent"], ...],
    filter_query("Only with this verdict; absent are the missing ones that were never committed"),
]
_REASONS_OF_VERDICT = {
    verdict: frozenset(reason for reason in Reason if verdict_of(reason) == verdict)
    for verdict in get_args(Verdict)
}
"""For each value of the filter `verdict`, the manifest's reasons that it stands for."""
_REASONS_OF_VERDICT["absent"] = frozenset({Reason.ABSENT})
UpdateId = Annotated[
    str,
    Path(
        pattern=UPDATE_PATTERN,
        description="Registry index of the node, or update hash",
        examples=["3"],
    ),
]


@router.get("", response_model=RoundList, summary="Rounds, newest first")
def list_rounds(
    desk: DeskOf, federation: FederationId, asked: PageAsked, phase: PhaseFilter = ()
) -> Response:
    """Aborted rounds stand in the list too; first_round, last_round and count show that none is missing."""
    phases = {Phase[name] for name in phase} or None
    with desk.look(federation) as view:

        def read_page(after: Key | None, limit: int) -> Sequence[RoundRecord]:
            last_shown = int(after[0]) if after else None
            return read_rounds(view.connection, view.id, after=last_shown, limit=limit, phase=phases)

        page = cut(view, desk.cursors, asked, read_page, key_of=lambda record: (record.number,))
        first, last, count = count_rounds(view.connection, view.id)
        document = RoundList(
            items=[present.round_summary(view, record) for record in page.items],
            next_cursor=page.next_cursor,
            next=page.next,
            meta=view.meta(),
            first_round=first,
            last_round=last,
            count=count,
            transcript=to_hex(view.state.transcript) if count else None,  # the contract's running hash
        )
        return reply_live(document)


@router.get("/{round_id}", response_model=RoundAnswer, summary="One round")
def get_round(desk: DeskOf, federation: FederationId, round_id: RoundId) -> Response:
    """Phase, deadlines, commitments, and what it decided."""
    with desk.look(federation) as view:
        record = view.round(round_id)

        def build() -> RoundAnswer:
            return RoundAnswer(round=present.round_detail(view, record), meta=view.meta(record))

        return reply(view, record, round_id, "round", build)


@router.get("/{round_id}/updates", response_model=UpdateList, summary="Every node's update, with the verdict")
def list_updates(
    desk: DeskOf,
    federation: FederationId,
    round_id: RoundId,
    asked: PageAsked,
    verdict: VerdictFilter = (),
    reason: Annotated[tuple[Reason, ...], filter_query("Only with this reason")] = (),
) -> Response:
    """In registry order: admitted, rejected, missing and absent ones; empty until the documents are here."""
    reasons = set(reason or Reason)  # without the filter, all of them
    if verdict:
        reasons &= {allowed for name in verdict for allowed in _REASONS_OF_VERDICT[name]}
    with desk.look(federation) as view:
        record = view.round(round_id)

        def build() -> UpdateList:
            manifest = view.decided(record)
            verdicts = [] if manifest is None else manifest.verdicts
            wanted = [verdict for verdict in verdicts if verdict.reason in reasons]
            page = cut_list(view, desk.cursors, asked, wanted, key_of=lambda verdict: (verdict.index,))
            updates = []
            if manifest is not None:
                updates = [
                    present.update(view.evidence(manifest), verdict, view.name) for verdict in page.items
                ]
            return UpdateList(
                round=record.number,
                items=updates,
                next_cursor=page.next_cursor,
                next=page.next,
                meta=view.meta(record),
            )

        if not asked.plain:  # `asked` sees the whole query; only the first unfiltered page is stored
            return reply_live(build())
        return reply(view, record, round_id, "updates", build)


@router.get("/{round_id}/updates/{update_id}", response_model=UpdateAnswer, summary="One node's update")
def get_update(desk: DeskOf, federation: FederationId, round_id: RoundId, update_id: UpdateId) -> Response:
    """The leaf, its opening, the verdict and the integers that the gates looked at."""
    with desk.look(federation) as view:
        record = view.round(round_id)
        update = _find_update(view, record, update_id)

        def build() -> UpdateAnswer:
            return UpdateAnswer(round=record.number, update=update, meta=view.meta(record))

        # Stored by the member's index, whether the path has that or the update's hash.
        return reply(view, record, round_id, f"updates/{update.node}", build)


def _find_update(view: View, record: RoundRecord, update_id: str) -> Update:
    """Return the update that a registry index or a hash names in a round; NotFoundError: there is none."""
    manifest = view.decided(record)
    if manifest is not None:
        evidence = view.evidence(manifest)
        if update_id.startswith("0x"):
            # Several members may have sent the same update: the first is meant.
            wanted_hash = update_id.lower()
            senders = (
                opening.index for opening in evidence.openings if to_hex(opening.update_hash) == wanted_hash
            )
            node = next(senders, None)
        else:
            node = int(update_id)
        for verdict in manifest.verdicts:
            if verdict.index == node:
                return present.update(evidence, verdict, view.name)
    raise NotFoundError(f"round {record.number} has no update {update_id}, or its documents are not here yet")


@router.get("/{round_id}/scores", response_model=ScoreList, summary="The committee's scores")
def list_scores(desk: DeskOf, federation: FederationId, round_id: RoundId, asked: WholeAsked) -> Response:
    """Commitments in committee order, with what was revealed."""
    with desk.look(federation) as view:
        record = view.round(round_id)

        def build() -> ScoreList:
            manifest = view.decided(record)
            # Each validator commits to one vector of scores, with an entry for each member.
            vectors = [] if manifest is None else present.score_vectors(view.evidence(manifest), view.name)
            root = None if record.score_root is None else to_hex(record.score_root)
            # The transcript, the contract's running hash, changes with the round, and a cursor is tied to it.
            page = cut_in_order(view, desk.cursors, asked, vectors, record.transcript.hex())
            return ScoreList(
                round=record.number,
                score_root=root,
                receipts=view.has_sums,  # where updates are added up, a vector only says which arrived
                items=[*page.items],
                next_cursor=page.next_cursor,
                next=page.next,
                meta=view.meta(record),
            )

        return reply(view, record, round_id, "scores", build) if asked.is_whole else reply_live(build())


@router.get("/{round_id}/certificate", response_model=CertificateAnswer, summary="Who signed the outcome")
def get_certificate(desk: DeskOf, federation: FederationId, round_id: RoundId) -> Response:
    """The quorum's signatures, which the contract checked, and whether a dispute can still void them."""
    with desk.look(federation) as view:
        record = view.round(round_id)
        standing = view.state.certificate(record.number)
        if standing is None:
            raise NotFoundError(f"round {record.number} has no certificate that stands; see certificates")

        def build() -> CertificateAnswer:
            return CertificateAnswer(certificate=certificate(view, record, standing), meta=view.meta(record))

        return reply(view, record, round_id, "certificate", build)


@router.get(
    "/{round_id}/certificates",
    response_model=CertificateList,
    summary="Every certificate, void ones too",
)
def list_certificates(
    desk: DeskOf, federation: FederationId, round_id: RoundId, asked: WholeAsked
) -> Response:
    """Oldest first. A void one is kept with its signatures: it is what a dispute was about."""
    with desk.look(federation) as view:
        record = view.round(round_id)

        def build() -> CertificateList:
            # A dispute that proves a fault voids a certificate; `fallen` lists those, each with its dispute.
            items = [
                certificate(view, record, void, dispute) for dispute, void in present.fallen(view, record)
            ]
            standing = view.state.certificate(record.number)
            if standing is not None:
                items.append(certificate(view, record, standing))
            page = cut_in_order(view, desk.cursors, asked, items, record.transcript.hex())
            return CertificateList(
                items=[*page.items], next_cursor=page.next_cursor, next=page.next, meta=view.meta(record)
            )

        return reply(view, record, round_id, "certificates", build) if asked.is_whole else reply_live(build())


@router.get("/{round_id}/model", response_model=ModelAnswer, summary="The model that the round left")
def get_round_model(desk: DeskOf, federation: FederationId, round_id: RoundId) -> Response:
    """Coefficients by column, and the exact integers behind them; of a network, tensors and shards."""
    with desk.look(federation) as view:
        record = view.round(round_id)
        model_hash = record.model
        if model_hash is None:
            raise NotFoundError(
                f"round {record.number} left no model; its base is {to_hex(record.base_model)}"
            )

        def build() -> ModelAnswer:
            model = present.model(view, record, model_hash)
            notes = model_notes(view, record)  # what weights, limits and the ridge did to a risk model
            return ModelAnswer(model=model, notes=notes, meta=view.meta(record))

        return reply(view, record, round_id, "model", build)


@router.get("/{round_id}/manifest", response_model=dict, summary="The manifest, as it was hashed")
def get_manifest(desk: DeskOf, federation: FederationId, round_id: RoundId) -> Response:
    """Canonical JSON (RFC 8785): keccak-256 of the body is the manifest hash of the certificate."""
    with desk.look(federation) as view:
        record = view.round(round_id)
        if record.manifest is None:
            raise NotFoundError(f"round {record.number} has no manifest; see its phase")
        return reply_document(view, record, round_id, record.manifest)


@router.get("/{round_id}/evidence", response_model=dict, summary="The evidence, as it was hashed")
def get_evidence(desk: DeskOf, federation: FederationId, round_id: RoundId) -> Response:
    """Canonical JSON (RFC 8785): keccak-256 of the body is the evidence hash of the manifest."""
    with desk.look(federation) as view:
        record = view.round(round_id)
        if record.evidence is None:
            raise NotFoundError(f"the evidence of round {record.number} is not here; see its phase")
        return reply_document(view, record, round_id, record.evidence)
