"""Federations, with their contract's ABI and their bundle."""

from __future__ import annotations

import json
import zipfile
from pathlib import Path

from eth_utils.address import to_checksum_address
from fastapi import APIRouter
from fastapi.responses import FileResponse, Response

from ledgerfed.errors import NotFoundError
from ledgerfed.ledger.artifact import round_ledger
from ledgerfed.node.runtime.studies.final_bundle import FINAL
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.store.study_folders import is_study, study_name
from ledgerfed_api import present
from ledgerfed_api.paging import WholeAsked, cut_list
from ledgerfed_api.replies import reply_live
from ledgerfed_api.routes.parameters import DeskOf, FederationId
from ledgerfed_api.schemas import ContractAbi, FederationAnswer, FederationList

router = APIRouter(prefix="/v1/federations", tags=["federations"])
_ZIP = "application/zip"


@router.get("", response_model=FederationList, summary="Every federation that this server indexes")
def list_federations(desk: DeskOf, asked: WholeAsked) -> Response:
    """In the order in which they were entered."""
    with desk.read() as connection:
        records = desk.served(connection)
        if not records and desk.pending():
            raise NotFoundError("no federation is known here")
        page = cut_list(None, desk.cursors, asked, records, lambda record: (record.id,))
        items = [present.federation(desk.view(connection, record)) for record in page.items]
    return reply_live(FederationList(items=items, next_cursor=page.next_cursor, next=page.next))


@router.get("/{federation}", response_model=FederationAnswer, summary="One federation")
def get_federation(desk: DeskOf, federation: FederationId) -> Response:
    """What it was deployed with, and where it stands."""
    with desk.look(federation) as view:
        return reply_live(FederationAnswer(federation=present.federation(view), meta=view.meta()))


@router.get("/{federation}/abi", response_model=ContractAbi, summary="The contract's address and ABI")
def get_abi(desk: DeskOf, federation: FederationId) -> Response:
    """For web3.py, ethers or viem, in the version that this federation has deployed."""
    with desk.look(federation) as view:
        record = view.record
    document = ContractAbi(
        chain_id=record.federation.chain_id,
        address=to_checksum_address(record.federation.contract),
        contract_version=record.contract.version,
        first_block=record.first_block,
        abi=[*round_ledger(record.contract).abi],
    )
    return reply_live(document)


@router.get(
    "/{federation}/bundle",
    response_class=FileResponse,
    responses={200: {"content": {_ZIP: {"schema": {"type": "string", "format": "binary"}}}}},
    summary="The newest audit bundle",
)
def get_bundle(desk: DeskOf, federation: FederationId) -> Response:
    """All that a third party needs to replay the federation offline: `ledgerfed audit verify BUNDLE`."""
    with desk.look(federation) as view:
        about = view.record.federation
    directory = desk.settings.workspace
    bundles = sorted((*directory.glob("bundles/*.zip"), *directory.glob(FINAL)), key=_age)
    newest = next((path for path in reversed(bundles) if _is_about(path, about)), None)
    if newest is None:
        command = "ledgerfed audit export" + (
            f" --study {study_name(directory)}" if is_study(directory) else ""
        )
        raise NotFoundError(f"no audit bundle of {federation} was exported yet; run {command}")
    name = f"ledgerfed-{about.chain_id}-{to_hex(about.contract)}.zip"
    return FileResponse(newest, media_type=_ZIP, filename=name, headers={"Cache-Control": "no-cache"})


def _age(path: Path) -> tuple[int, str]:
    return path.stat().st_mtime_ns, path.name


def _is_about(path: Path, federation: Federation) -> bool:
    """Whether the archive says that it is about a federation; `audit verify` finds out whether it is."""
    try:
        with zipfile.ZipFile(path) as archive:
            manifest = json.loads(archive.read("manifest.json"))
        return (manifest["chain_id"], manifest["contract"]) == (
            federation.chain_id,
            to_hex(federation.contract),
        )
    except (OSError, zipfile.BadZipFile, KeyError, ValueError, TypeError):
        return False
