"""REST routes for whole federations: their list, one's state, its contract's ABI, and its audit bundle.

A federation is one deployment of the contract. A path names it by the contract's address, or by its name.
This server only hands out audit bundles that a command or the node has written.

The `desk` holds what all routes share, such as the server's settings and its index of the chain's events.
`desk.look` opens a `view` of one federation on one snapshot of that index, and `view.record` says where the
federation is deployed. `present` makes the schema of the answer, and `reply_live` sends one that may change.

The routes' docstrings are their descriptions in the OpenAPI document.
"""

from __future__ import annotations

import json
import zipfile
from pathlib import Path

from eth_utils.address import to_checksum_address
from fastapi import APIRouter
from fastapi.responses import FileResponse, Response

from ledgerfed.errors import NotFoundError
from ledgerfed.ledger.artifact import round_ledger
from ledgerfed.node.runtime.storage.download_names import BUNDLE
from ledgerfed.node.runtime.studies.ending.final_bundle import FINAL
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
        # While the index is catching up, an empty list would mislead; `desk.read` adds why to the error.
        if not records and desk.pending():
            raise NotFoundError("no federation is known here")
        page = cut_list(None, desk.cursors, asked, records, key_of=lambda record: (record.id,))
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
        deployment, name = view.record.federation, view.download_name(BUNDLE)
    directory = desk.settings.workspace
    # FINAL is the bundle that a node writes by itself when a study ends.
    bundles = sorted((*directory.glob("bundles/*.zip"), *directory.glob(FINAL)), key=_written_at)
    newest = next((path for path in reversed(bundles) if _claims_federation(path, deployment)), None)
    if newest is None:
        command = "ledgerfed audit export"
        if is_study(directory):  # one of a consortium's federations
            command += f" --study {study_name(directory)}"
        raise NotFoundError(f"no audit bundle of {federation} was exported yet; run {command}")
    return FileResponse(newest, media_type=_ZIP, filename=name, headers={"Cache-Control": "no-cache"})


def _written_at(path: Path) -> tuple[int, str]:
    """Return what sorts files from the oldest to the newest; equal times go by name."""
    return path.stat().st_mtime_ns, path.name


def _claims_federation(path: Path, federation: Federation) -> bool:
    """Whether the archive says that it is about a federation; `audit verify` finds out whether it is."""
    try:
        with zipfile.ZipFile(path) as archive:
            manifest = json.loads(archive.read("manifest.json"))
        claimed = manifest["chain_id"], manifest["contract"]
        return claimed == (federation.chain_id, to_hex(federation.contract))
    except OSError, zipfile.BadZipFile, KeyError, ValueError, TypeError:
        return False
